//! Installs and enrols agents over SSH, for `adopt`, `host enrol --ssh` and `host upgrade`.
//!
//! Every host is checked before any host is changed. The steps for a host follow from its state,
//! so a command that failed or was interrupted can simply be run again.

mod enroller;
pub mod enrolment;
mod error;
pub mod firewall;
pub mod host_files;
pub mod identity;
mod package;
pub mod spare_package;
pub mod ssh;

use std::fmt::Display;
use std::time::Duration;

use anyhow::{Context as _, bail};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{ConfigMap, Namespace};
use kube::api::{ListParams, ObjectMeta, PostParams};
use kube::{Api, Client};
use pvecm_crds::PveHost;
use pvecm_crds::decode::Decoded;
use tokio::time::sleep;

pub use self::enroller::{Checked, Enroller, HEARTBEAT_EXPIRES_WITHIN, missing_rules};
pub use self::error::HostError;
pub use self::package::{Package, PackageArg};
use crate::connection::Connection;
use crate::dialogue::wait;
use crate::exit::refuse;
use crate::output::{self, note};
use crate::provision::ssh::{Destination, Session};
use crate::source::{live, liveness};

/// Covers the change of leader after a restart of the operator.
const OPERATOR_TIMEOUT: Duration = Duration::from_secs(20);
const AGENT_TIMEOUT: Duration = Duration::from_secs(90);

/// A namespace with a running operator, and its hosts when the command started.
pub struct Inventory {
    pub client: Client,
    pub namespace: String,
    pub hosts: Vec<PveHost>,
}

/// The token expiry that an agent had reported before it was restarted. An agent renews its token
/// when it starts, so a new expiry proves that the new process can log in and write its status.
/// `Connected` alone would stay true for three heartbeats after a failed start.
#[derive(Debug, Clone, Copy)]
pub struct Restart(Option<Timestamp>);

impl Inventory {
    /// Connects. Only the operator reports an agent as connected, so one must be running.
    pub async fn read(connection: &Connection) -> anyhow::Result<Self> {
        let (client, namespace) = connection.connect().await?;
        let api = Api::<Decoded<PveHost>>::namespaced(client.clone(), &namespace);
        let hosts = live::list(&api, &ListParams::default()).await?;
        let outage = async || anyhow::Ok(liveness::outage_if_known(&client, None).await);
        if wait::until("pvecm-operator", OPERATOR_TIMEOUT, outage, Option::is_none).await?.is_some()
        {
            bail!("{}; `kubectl pvecm check` shows the fix", output::terms::no_operator());
        }
        Ok(Self { client, namespace, hosts })
    }

    /// Creates the namespace if it is missing, and waits until Kubernetes has published its CA there.
    pub async fn create_namespace(&self) -> anyhow::Result<()> {
        let all: Api<Namespace> = Api::all(self.client.clone());
        let name = &self.namespace;
        // A user who may not read namespaces works in one that exists.
        if !matches!(all.get_opt(name).await, Ok(None)) {
            return Ok(());
        }
        let new = Namespace {
            metadata: ObjectMeta { name: Some(name.clone()), ..ObjectMeta::default() },
            ..Namespace::default()
        };
        all.create(&PostParams::default(), &new)
            .await
            .with_context(|| format!("cannot create the namespace {name}"))?;
        note(format!("created the namespace {name}"));
        let maps = Api::<ConfigMap>::namespaced(self.client.clone(), name);
        wait::until(
            "pvecm-operator",
            OPERATOR_TIMEOUT,
            || maps.get_opt("kube-root-ca.crt"),
            Option::is_some,
        )
        .await?;
        Ok(())
    }

    /// Call this just before a step that restarts the agent.
    pub async fn before_restart(&self, name: &str) -> Result<Restart, HostError> {
        let expiry = self.host(name).await?.as_ref().and_then(token_expiry);
        if expiry.is_some() {
            // The expiry has a resolution of one second.
            sleep(Duration::from_secs(1)).await;
        }
        Ok(Restart(expiry))
    }

    /// Waits until the restarted agent has reported and is connected.
    pub async fn wait_for_agent(&self, name: &str, restart: Restart) -> Result<(), HostError> {
        progress(name, "waiting for the agent");
        let is_back = |host: &PveHost| {
            live::is_connected(host) && token_expiry(host).is_some_and(|at| Some(at) != restart.0)
        };
        let has_reported = self.wait_for_host(name, AGENT_TIMEOUT, is_back).await?;
        has_reported.then_some(()).ok_or(HostError::NotConnected(AGENT_TIMEOUT.as_secs()))
    }

    /// Returns whether the host has reached this state in time.
    async fn wait_for_host(
        &self,
        name: &str,
        timeout: Duration,
        is_wanted: impl Fn(&PveHost) -> bool,
    ) -> anyhow::Result<bool> {
        let read = async || Ok(self.host(name).await?.as_ref().is_some_and(&is_wanted));
        wait::until("the agent to connect", timeout, read, |is_reached| *is_reached).await
    }

    async fn host(&self, name: &str) -> anyhow::Result<Option<PveHost>> {
        let api = Api::<Decoded<PveHost>>::namespaced(self.client.clone(), &self.namespace);
        let found = api.get_opt(name).await.context("cannot read the PveHost")?;
        // A new agent is the usual fix for a status that cannot be decoded.
        Ok(found.map(Decoded::or_partial))
    }
}

fn token_expiry(host: &PveHost) -> Option<Timestamp> {
    Some(host.status.as_ref()?.token_expiry.as_ref()?.0)
}

/// Prints a host's next step or its success.
pub fn progress(host: impl Display, step: impl Display) {
    output::step(format!("{host}: {step}"));
}

/// Prints what a host has not done, or a long wait.
pub fn remark(host: impl Display, text: impl Display) {
    note(format!("{host}: {text}"));
}

/// Counts the hosts that have failed, so that one run shows the problems of all hosts.
#[derive(Debug, Default)]
pub struct Failures(usize);

impl Failures {
    /// Prints and counts a host's error, or passes its result on.
    pub fn record<T>(&mut self, host: impl Display, result: Result<T, impl Display>) -> Option<T> {
        let count = |error| {
            self.0 += 1;
            remark(host, format!("failed: {error}"));
        };
        result.map_err(count).ok()
    }

    /// Logs in to the hosts, and leaves out those that fail.
    pub async fn log_in(&mut self, destinations: &[Destination]) -> Vec<Session> {
        let mut sessions = Vec::new();
        for destination in destinations {
            progress(destination, "logging in");
            sessions.extend(self.record(destination, Session::open(destination).await));
        }
        sessions
    }

    /// Ends the command if a host has failed.
    pub fn require_none(&self, consequence: &str) -> anyhow::Result<()> {
        match self.0 {
            0 => Ok(()),
            1 => refuse!("1 host failed; {consequence}"),
            count => refuse!("{count} hosts failed; {consequence}"),
        }
    }
}
