//! Checks hosts, and then installs and enrols their agents in parallel.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use futures::future::join_all;
use jiff::Timestamp;
use kube::ResourceExt as _;
use pvecm_core::ids::HostName;
use pvecm_crds::host::Role;

use super::firewall::{self, Rule};
use super::identity::{Identity, awaiting, identify};
use super::{Failures, HostError, Inventory, Package, progress, remark, spare_package};
use crate::connection::node_server;
use crate::dialogue::wait;
use crate::exit::refuse;
use crate::output::interruption;
use crate::provision::enrolment::{
    Enrolment, Request, Settings, check_permissions, enrol, lifetime_warning,
};
use crate::provision::ssh::{Reach, Session};
use crate::source::live::{allows_edits, is_connected};

/// Three heartbeats of the default period, and the time in which the operator notices.
pub const HEARTBEAT_EXPIRES_WITHIN: Duration = Duration::from_secs(110);

/// Proxmox VE's firewall reads its files every ten seconds.
const FIREWALL_FOLLOWS_WITHIN: Duration = Duration::from_secs(30);

/// Enrols machines with the same settings.
pub struct Enroller<'a> {
    pub inventory: &'a Inventory,
    pub settings: &'a Settings,
    pub package: &'a Package,
    /// The hosts are witnesses.
    pub witness: bool,
    /// Replace the tokens, also those of connected hosts.
    pub renew: bool,
    /// A machine without a cluster may take the `PveHost` of a silent one with its name, and this server
    /// may replace one on a node.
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
    /// A node gets the package of a server on a node, if it has room.
    wants_spare: bool,
    /// The server that this one replaces.
    pub former_server: Option<String>,
    /// The rule without which the firewall of the server's node blocks the host.
    rule: Option<Rule>,
}

/// The firewall rules that these hosts need. The nodes' own network also gets the web page.
pub fn missing_rules(hosts: &[Checked]) -> Vec<Rule> {
    let mut rules = BTreeSet::new();
    for rule in hosts.iter().filter_map(|host| host.rule) {
        let is_network = rule.source.prefix_len() < rule.source.max_prefix_len();
        let for_page = node_server::page_port().map(|port| Rule { port, ..rule });
        rules.insert(rule);
        rules.extend(for_page.filter(|for_page| is_network && for_page.is_missing()));
    }
    rules.into_iter().collect()
}

impl Checked {
    /// Whether anything is to be done on the host.
    pub const fn has_steps(&self) -> bool {
        self.needs_qnetd || self.needs_enrolment || self.needs_consent || self.rule.is_some()
    }

    /// The steps, for the user to confirm.
    pub fn steps(&self) -> Vec<String> {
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
        let spare = self.wants_spare.then(|| "store the server's package".to_owned());
        let steps = [qnetd, agent, qdevice, Some(enrolment.to_owned()), consent, spare];
        steps.into_iter().flatten().collect()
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
                remark(name, format!("{note}: {why}"));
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

    /// Carries out the steps. Ends the command if a host fails.
    pub async fn run(&self, mut hosts: Vec<Checked>) -> anyhow::Result<()> {
        interruption::leaves(
            "corosync is untouched. A package installation that has begun ends by itself; run the command again for the rest",
        );
        if let Err(error) = firewall::add(&missing_rules(&hosts)) {
            refuse!("nothing was changed: {error:#}");
        }
        let results = join_all(hosts.iter_mut().map(|host| Box::pin(self.run_one(host)))).await;
        let mut failures = Failures::default();
        let mut without_spare = Vec::new();
        for (host, result) in hosts.iter_mut().zip(results) {
            if failures.record(&host.name, result).is_some() && host.wants_spare {
                without_spare.push(&mut host.session);
            }
        }
        spare_package::copy_to(without_spare).await;
        failures.require_none("corosync is untouched; fix the cause and run the command again")
    }

    /// Also returns whether the machine takes the `PveHost` of its former installation.
    async fn identify(&self, session: &mut Session) -> Result<(Identity<'_>, bool), HostError> {
        let Inventory { hosts, namespace, .. } = self.inventory;
        match identify(&session.facts, hosts, &self.settings.server, namespace) {
            Err(HostError::NameTaken(name)) if self.replaces && session.facts.conf.is_none() => {
                let object = hosts.iter().find(|host| host.name_any() == name.as_str());
                if object.is_some_and(is_connected) && self.stays_connected(&name).await? {
                    return Err(HostError::NameTaken(name));
                }
                Ok((Identity { name, object, is_connected: false, former_server: None }, true))
            }
            // A member tells the others that their server is replaced, so only `adopt` may begin that.
            Ok(Identity { former_server: Some(server), object: None, .. })
                if !self.replaces
                    && session.facts.conf.is_some()
                    && server != self.settings.server =>
            {
                Err(HostError::EnrolledElsewhere { server, namespace: namespace.clone() })
            }
            Err(HostError::EnrolledElsewhere { server, namespace })
                if let Some(identity) = awaiting(&session.facts, hosts) =>
            {
                // Many clusters have a host of this name, so a working enrolment is never replaced.
                match session.is_accepted().await? {
                    Some(false) => Ok((identity, false)),
                    Some(true) => {
                        Err(HostError::StillManaged { host: identity.name, server, namespace })
                    }
                    None => Err(HostError::EnrolledElsewhere { server, namespace }),
                }
            }
            identity => Ok((identity?, false)),
        }
    }

    async fn check_one(&self, mut session: Session) -> Result<Checked, HostError> {
        let (identity, replaces) = self.identify(&mut session).await?;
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
        if needs_enrolment {
            check_permissions(&self.inventory.client, &identity.name, self.settings).await?;
        }
        // An open connection outlasts the rule that has admitted it.
        let is_tested = needs_enrolment || self.settings.is_server_here;
        let missing_rule = if is_tested { self.check_reach(&mut session).await? } else { None };
        let needs_agent =
            if needs_enrolment { self.package.needed_version(&mut session).await? } else { None };
        let wants_qdevice =
            !is_witness && needs_enrolment && !self.renew && session.facts.lacks_qdevice;
        let has_consent = identity.is_connected && identity.object.is_some_and(allows_edits);
        let needs_consent = self.settings.allows_host_edits && !is_witness && !has_consent;
        let wants_spare = self.settings.is_server_here
            && !is_witness
            && spare_package::is_missing(&session.facts);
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
            wants_spare,
            former_server: identity.former_server,
            rule: missing_rule,
        })
    }

    /// A machine that has just failed counts as connected until its heartbeat has expired.
    async fn stays_connected(&self, name: &HostName) -> anyhow::Result<bool> {
        remark(name, "waiting until the heartbeat of its old machine has expired");
        let read = async || {
            Ok(self.inventory.host(name.as_str()).await?.as_ref().is_some_and(is_connected))
        };
        wait::until("the old heartbeat to expire", HEARTBEAT_EXPIRES_WITHIN, read, |is_connected| {
            !is_connected
        })
        .await
    }

    /// Fails if the host cannot reach the server, unless the returned firewall rule can change that.
    async fn check_reach(&self, session: &mut Session) -> Result<Option<Rule>, HostError> {
        let (host, port) = self.settings.endpoint()?;
        let Reach::Failed { source } = session.reaches(&host, port).await? else { return Ok(None) };
        if self.settings.is_server_here
            && let (Some(source), Ok(server)) = (source, host.parse())
        {
            let rule = Rule::for_host(&session.facts.addresses, source, server, port);
            if rule.is_missing() {
                firewall::ensure_writable()?;
                return Ok(Some(rule));
            }
        }
        Err(HostError::ApiUnreachable(self.settings.server.clone()))
    }

    async fn wait_for_firewall(&self, session: &mut Session) -> Result<(), HostError> {
        let (host, port) = self.settings.endpoint()?;
        let reach = async || session.reaches(&host, port).await;
        if wait::until("the firewall", FIREWALL_FOLLOWS_WITHIN, reach, |it| *it == Reach::Connected)
            .await?
            != Reach::Connected
        {
            return Err(HostError::ApiUnreachable(self.settings.server.clone()));
        }
        Ok(())
    }

    async fn run_one(&self, host: &mut Checked) -> Result<(), HostError> {
        host.install().await?;
        if host.rule.is_some() {
            self.wait_for_firewall(&mut host.session).await?;
        }
        let name = &host.name.clone();
        if host.needs_consent {
            host.session.allow_host_edits().await?;
        }
        if host.needs_enrolment {
            self.enrol(host).await?;
        }
        if host.needs_consent {
            self.wait_for_consent(name).await?;
        }
        progress(name, "connected");
        Ok(())
    }

    /// The next command plans from the host's report, so that must have the consent.
    async fn wait_for_consent(&self, name: &HostName) -> anyhow::Result<()> {
        ensure!(
            self.inventory
                .wait_for_host(name.as_str(), HEARTBEAT_EXPIRES_WITHIN, allows_edits)
                .await?,
            "its agent does not report that it allows edits; run `pvecm-agent doctor` on {name}"
        );
        Ok(())
    }

    async fn enrol(&self, host: &mut Checked) -> Result<(), HostError> {
        let name = &host.name;
        let renew = self.renew || host.replaces;
        progress(name, "enrolling");
        let restart = self.inventory.before_restart(name.as_str()).await?;
        let Self { settings, witness, .. } = *self;
        let request = Request { host: name.clone(), witness, renew, settings: settings.clone() };
        let Enrolment { bootstrap, expiry, is_spare } =
            enrol(&self.inventory.client, &request).await?;
        let file = pvecm_crds::yaml::write(&bootstrap).map_err(anyhow::Error::new)?;
        host.session.enrol(&file, host.former_server.is_some()).await?;
        if !is_spare {
            for warning in lifetime_warning(name, expiry, Timestamp::now()) {
                remark(name, warning);
            }
        }
        self.inventory.wait_for_agent(name.as_str(), restart).await
    }
}
