//! Checks hosts, and then installs and enrols their agents in parallel.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use futures::future::join_all;
use jiff::Timestamp;
use kube::{Api, ResourceExt as _};
use pvecm_core::ids::HostName;
use pvecm_crds::PveHost;
use pvecm_crds::host::Role;
use tokio::time::{Instant, sleep};

use super::identity::{Identity, identify};
use super::{Failures, HostError, Inventory, Package, progress};
use crate::enrolment::{Enrolment, Request, Settings, enrol, lifetime_warning};
use crate::exit::Verdict;
use crate::interruption;
use crate::source::live::{self, allows_edits, is_connected};
use crate::ssh::{Installed, Session};

/// Three heartbeats of the default period, and the time in which the operator notices.
const HEARTBEAT_EXPIRES_WITHIN: Duration = Duration::from_secs(110);

/// Enrols machines with the same settings.
pub struct Enroller<'a> {
    pub inventory: &'a Inventory,
    pub settings: &'a Settings,
    pub package: &'a Package,
    /// The hosts are witnesses.
    pub witness: bool,
    /// Replace the tokens, also those of connected hosts.
    pub renew: bool,
    /// A machine without a cluster may take the `PveHost` of a silent one with its name.
    pub replaces: bool,
}

/// A host that has passed the checks, with the steps that it needs.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent steps")]
pub struct Checked {
    pub session: Session,
    pub name: HostName,
    needs_qnetd: bool,
    /// A node gets corosync-qdevice at its first enrolment, if apt can download it.
    wants_qdevice: bool,
    /// The version to install.
    needs_agent: Option<String>,
    pub needs_enrolment: bool,
    /// The `PveHost` belongs to the machine before its reinstallation.
    replaces: bool,
    needs_consent: bool,
}

impl Checked {
    /// Whether anything is to be done on the host.
    pub const fn has_steps(&self) -> bool {
        self.needs_qnetd || self.needs_enrolment || self.needs_consent
    }

    /// The steps, for the user to confirm.
    pub fn steps(&self) -> String {
        let qnetd = self.needs_qnetd.then(|| "install corosync-qnetd".to_owned());
        let agent = self.needs_agent.as_ref().map(|it| format!("install pvecm-agent {it}"));
        let qdevice = self.wants_qdevice.then(|| "install corosync-qdevice if possible".to_owned());
        let enrolment = match (self.replaces, self.needs_enrolment) {
            (true, _) => "enrol in place of the old machine",
            (false, true) => "enrol",
            (false, false) => "already enrolled",
        };
        let consent =
            self.needs_consent.then(|| "allow edits of its addresses and name".to_owned());
        let steps = [qnetd, agent, qdevice, Some(enrolment.to_owned()), consent];
        steps.into_iter().flatten().collect::<Vec<_>>().join(", ")
    }

    async fn install(&mut self) -> Result<(), HostError> {
        let name = &self.name;
        if self.needs_qnetd {
            progress(name, "installing corosync-qnetd");
            self.session.install_qnetd().await?;
        }
        if let Some(version) = &self.needs_agent {
            progress(name, format!("installing pvecm-agent {version}"));
            self.session.install_agent().await?;
        }
        if self.wants_qdevice {
            progress(name, "installing corosync-qdevice");
            if let Some(why) = self.session.try_install_qdevice().await? {
                let note = "corosync-qdevice is not installed, and only a QDevice needs it";
                progress(name, format!("{note}: {why}"));
            }
        }
        Ok(())
    }
}

impl Enroller<'_> {
    /// Finds a missing namespace or a malformed `--server` before the first login.
    pub async fn check_settings(&self) -> anyhow::Result<()> {
        let Inventory { client, namespace, .. } = self.inventory;
        self.settings.endpoint()?;
        let bundle = self.settings.authority.bundle(client, namespace).await;
        bundle.map(drop).with_context(|| format!("cannot enrol in the namespace {namespace}"))
    }

    /// Checks the hosts without changing them, and leaves out those that fail.
    pub async fn check(&self, sessions: Vec<Session>, failures: &mut Failures) -> Vec<Checked> {
        let checks = sessions.into_iter().map(|session| async move {
            let hostname = session.facts.hostname.clone();
            progress(&hostname, "checking");
            (hostname, self.check_one(session).await)
        });
        let mut names = BTreeSet::new();
        let mut unique = |host: Checked| {
            if names.insert(host.name.clone()) {
                Ok(host)
            } else {
                Err(HostError::Duplicate(host.name))
            }
        };
        let results = join_all(checks).await.into_iter();
        results.filter_map(|(name, it)| failures.record(name, it.and_then(&mut unique))).collect()
    }

    /// Carries out the steps. Returns the command's verdict if a host fails.
    pub async fn run(&self, hosts: Vec<Checked>) -> Option<Verdict> {
        interruption::leaves(
            "corosync is untouched. A package installation that has begun ends by itself; run the command again for the rest",
        );
        let runs = hosts.into_iter().map(|mut host| async move {
            let result = Box::pin(self.run_one(&mut host)).await;
            (host.name, result)
        });
        let mut failures = Failures::default();
        for (name, result) in join_all(runs).await {
            failures.record(name, result);
        }
        failures.verdict("corosync is untouched; fix the cause and run the command again")
    }

    async fn check_one(&self, mut session: Session) -> Result<Checked, HostError> {
        let Inventory { hosts, namespace, .. } = self.inventory;
        let (identity, replaces) =
            match identify(&session.facts, hosts, &self.settings.server, namespace) {
                Err(HostError::NameTaken(name))
                    if self.replaces && session.facts.conf.is_none() =>
                {
                    let object = hosts.iter().find(|host| host.name_any() == name.as_str());
                    if object.is_some_and(is_connected) && self.stays_connected(&name).await? {
                        return Err(HostError::NameTaken(name));
                    }
                    (Identity { name, object, is_connected: false }, true)
                }
                identity => (identity?, false),
            };
        let role = identity.object.map(|host| host.spec.role);
        if self.witness && role == Some(Role::Member) {
            return Err(HostError::NotWitness(identity.name));
        }
        if self.renew && identity.object.is_none() {
            return Err(HostError::NotEnrolled);
        }
        let is_witness = self.witness || role == Some(Role::Witness);
        let needs_qnetd = is_witness && !session.facts.has_qnetd;
        let needs_enrolment = self.renew || !identity.is_connected;
        let needs_agent = if needs_enrolment { self.prepare(&mut session).await? } else { None };
        let wants_qdevice =
            !is_witness && needs_enrolment && !self.renew && session.facts.lacks_qdevice;
        let has_consent = identity.is_connected && identity.object.is_some_and(allows_edits);
        let needs_consent = self.settings.allows_host_edits && !is_witness && !has_consent;
        let name = identity.name;
        Ok(Checked {
            session,
            name,
            needs_qnetd,
            wants_qdevice,
            needs_agent,
            needs_enrolment,
            replaces,
            needs_consent,
        })
    }

    /// A machine that has just failed counts as connected until its heartbeat has expired.
    async fn stays_connected(&self, name: &HostName) -> anyhow::Result<bool> {
        progress(name, "waiting until the heartbeat of its old machine has expired");
        let api = Api::namespaced(self.inventory.client.clone(), &self.inventory.namespace);
        let until = Instant::now() + HEARTBEAT_EXPIRES_WITHIN;
        while live::get::<PveHost>(&api, name.as_str()).await?.as_ref().is_some_and(is_connected) {
            if Instant::now() >= until {
                return Ok(true);
            }
            sleep(Duration::from_secs(1)).await;
        }
        Ok(false)
    }

    /// Checks what an enrolment needs. Returns the agent's version if it has to be installed.
    async fn prepare(&self, session: &mut Session) -> Result<Option<String>, HostError> {
        let (host, port) = self.settings.endpoint()?;
        if !session.reaches(&host, port).await? {
            return Err(HostError::ApiUnreachable(self.settings.server.clone()));
        }
        if session.facts.agent_version.is_some() && !self.package.exists() {
            return Ok(None);
        }
        let upload = self.package.upload(session).await?;
        Ok(match upload.installed {
            Installed::Missing | Installed::Outdated => Some(upload.version),
            Installed::Same | Installed::Newer => None,
        })
    }

    async fn run_one(&self, host: &mut Checked) -> Result<(), HostError> {
        host.install().await?;
        let name = &host.name;
        if host.needs_consent {
            host.session.allow_host_edits().await?;
        }
        if host.needs_enrolment {
            self.enrol(name, &mut host.session, self.renew || host.replaces).await?;
        }
        if host.needs_consent {
            self.wait_for_consent(name).await?;
        }
        progress(name, "connected");
        Ok(())
    }

    /// The next command plans from the host's report, so that must have the consent.
    async fn wait_for_consent(&self, name: &HostName) -> anyhow::Result<()> {
        let api = Api::namespaced(self.inventory.client.clone(), &self.inventory.namespace);
        let until = Instant::now() + HEARTBEAT_EXPIRES_WITHIN;
        while !live::get::<PveHost>(&api, name.as_str()).await?.as_ref().is_some_and(allows_edits) {
            ensure!(
                Instant::now() < until,
                "its agent does not report that it allows edits; run `pvecm-agent doctor` on {name}"
            );
            sleep(Duration::from_millis(500)).await;
        }
        Ok(())
    }

    async fn enrol(
        &self,
        name: &HostName,
        session: &mut Session,
        renew: bool,
    ) -> Result<(), HostError> {
        progress(name, "enrolling");
        let restart = self.inventory.before_restart(name.as_str()).await?;
        let Self { settings, witness, .. } = *self;
        let request = Request { host: name.clone(), witness, renew, settings: settings.clone() };
        let Enrolment { bootstrap, expiry } = enrol(&self.inventory.client, &request).await?;
        let file = pvecm_crds::yaml::write(&bootstrap).map_err(anyhow::Error::new)?;
        session.enrol(&file).await?;
        for warning in lifetime_warning(name, expiry, Timestamp::now()) {
            progress(name, warning);
        }
        self.inventory.wait_for_agent(name.as_str(), restart).await
    }
}
