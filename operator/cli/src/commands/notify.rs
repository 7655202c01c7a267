//! `kubectl pvecm notify test`: makes an agent send a test notification, and reports the result.

use std::time::Duration;

use anyhow::Context as _;
use jiff::SignedDuration;
use kube::api::Patch;
use kube::{Api, Client, ResourceExt as _};
use pvecm_crds::PveHost;
use pvecm_crds::decode::Decoded;
use pvecm_crds::host::NotificationTest;
use serde_json::json;

use super::cluster_arg::ClusterArg;
use crate::connection::Connection;
use crate::connection::field_owner::own_patch;
use crate::dialogue::wait;
use crate::exit::{Verdict, refuse};
use crate::input::duration;
use crate::output::say;
use crate::source::live::{self, ClusterSnapshot};

/// The commands for notifications.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Send a test notification from a node.
    ///
    /// The exit code is 1 if the node's notification system or mail server did not accept it.
    Test(Args),
}

/// The arguments of `notify test`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    cluster: ClusterArg,
    /// The host that sends it [default: the first one that is connected].
    #[arg(long, value_name = "HOST")]
    from: Option<String>,
    /// How long to wait for the result.
    #[arg(long, default_value = "1m", value_name = "DURATION", value_parser = duration::parse)]
    timeout: SignedDuration,
}

/// Runs `notify test`.
pub async fn run(
    Command::Test(args): &Command,
    connection: &Connection,
) -> anyhow::Result<Verdict> {
    let (client, namespace) = connection.connect().await?;
    let name = live::cluster_name(&client, &namespace, args.cluster.name()).await?;
    let snapshot = live::snapshot(&client, &namespace, &name).await?;
    let Some(host) = sender(&snapshot, args.from.as_deref()) else {
        let who = args.from.as_ref().map_or(format!("no host of {name} has"), |it| {
            format!("{it} is not a host of {name} with")
        });
        refuse!(
            "{who} a connected agent that can send notifications; see `kubectl pvecm hosts {name} -o wide -n {namespace}`"
        );
    };
    let host_name = host.name_any();
    let timeout = args.timeout.unsigned_abs();
    let Some(NotificationTest { accepted, message, .. }) =
        ask(&client, &namespace, host, timeout).await?
    else {
        let secs = timeout.as_secs();
        refuse!(
            "{host_name} has reported no result within {secs} s; run `pvecm-agent doctor` there"
        );
    };
    if !accepted {
        refuse!("{host_name} cannot send: {message}");
    }
    say(format!("{host_name} has handed a test notification to {message}"))?;
    if snapshot.cluster.spec.notification_delay_seconds().is_none() {
        say(format!("{name} sends no others until you set `spec.notifications.enabled: true`"))?;
    }
    Ok(Verdict::Fine)
}

/// An agent that reports no health is too old.
fn sender<'a>(snapshot: &'a ClusterSnapshot, wanted: Option<&str>) -> Option<&'a PveHost> {
    let can_send = |host: &&PveHost| {
        live::is_connected(host)
            && host.status.as_ref().is_some_and(|status| status.health.is_some())
    };
    snapshot
        .hosts
        .values()
        .filter(can_send)
        .find(|host| wanted.is_none_or(|it| host.name_any() == it))
}

async fn ask(
    client: &Client,
    namespace: &str,
    host: &PveHost,
    timeout: Duration,
) -> anyhow::Result<Option<NotificationTest>> {
    let result = |host: PveHost| host.status?.health?.notification_test;
    let last = result(host.clone()).map(|test| test.request).max(host.spec.test_notification);
    let name = host.name_any();
    let request = last.unwrap_or(0) + 1;
    let api = Api::<Decoded<PveHost>>::namespaced(client.clone(), namespace);
    let patch = Patch::Merge(json!({"spec": {"testNotification": request}}));
    let patched = api.patch(&name, &own_patch(), &patch).await;
    patched.with_context(|| format!("cannot set `spec.testNotification` of {name}"))?;
    let answer = async || {
        Ok(live::get(&api, &name).await?.and_then(result).filter(|it| it.request >= request))
    };
    wait::until("the test notification", timeout, answer, Option::is_some).await
}
