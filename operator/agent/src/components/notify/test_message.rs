//! Sends a test notification each time that `spec.testNotification` is raised.

use pvecm_crds::host::NotificationTest;
use pvecm_crds::limited;

use crate::components::env::Env;
use crate::host::job::Job;
use crate::ports::{Channel, Notification};

/// The last test and the running one.
#[derive(Debug, Default)]
pub(super) struct TestMessage {
    result: Option<NotificationTest>,
    job: Job<NotificationTest>,
}

impl TestMessage {
    pub const fn result(&self) -> Option<&NotificationTest> {
        self.result.as_ref()
    }

    pub async fn ended(&self) {
        self.job.ended().await;
    }

    /// Starts a requested test, or collects its result.
    pub fn update(&mut self, env: &Env, can_read_targets: bool) {
        let published = || env.api.status()?.health.as_ref()?.notification_test.clone();
        self.result = self.job.collect().or_else(|| self.result.take()).or_else(published);
        let Some(request) = env.api.host().and_then(|host| host.spec.test_notification) else {
            return;
        };
        if self.job.is_running() || self.result.as_ref().is_some_and(|it| it.request >= request) {
            return;
        }
        let node = &env.state.hostname;
        let cluster = env.api.cluster().map_or(node, |claim| &claim.name);
        let notification = Notification::test(cluster, node, can_read_targets);
        let notifier = env.host.notifier.clone();
        self.job.start(&env.host, async move {
            let sent = notifier.notify(&notification);
            let accepted = sent.as_ref().is_ok_and(Channel::has_recipient);
            let message = sent
                .map_or_else(|error| limited(&error.to_string()), |channel| channel.to_string());
            NotificationTest { request, accepted, message }
        });
    }
}
