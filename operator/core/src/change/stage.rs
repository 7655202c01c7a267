//! One step of a plan in its stored form, and its result on a host.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::action::Action;
use super::host_action::HostAction;
use super::probe::Probe;
use super::repair_action::RepairAction;
use super::tombstone::Tombstone;
use crate::conf::Config;
use crate::ids::{ConfigVersion, Digest, HostName, LinkNumber, NodeId};
use crate::net::link_quality::Limits;
use crate::pve::datacenter::DatacenterWrite;
use crate::pve::guest_import::GuestImport;

/// The contents of corosync.conf, with the version and the digest that identify them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ConfText {
    /// `config_version` in the file.
    pub version: ConfigVersion,
    /// SHA-256 of the file.
    pub digest: Digest,
    /// The whole file.
    pub text: String,
}

impl ConfText {
    /// Computes the digest. `version` must be the `config_version` in `text`.
    pub fn new(version: ConfigVersion, text: String) -> Self {
        Self { version, digest: Digest::of(text.as_bytes()), text }
    }
}

/// The worst impact that a change can have on the cluster's workloads.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub enum Risk {
    /// Nothing stops.
    Live,
    /// corosync restarts on one host at a time.
    NodeRestart,
    /// The whole cluster temporarily loses quorum.
    Outage,
    /// Nodes that were declared dead lose their votes, or a rescue link is added.
    Recovery,
    /// The cluster is dissolved into standalone hosts.
    Dissolution,
}

impl Risk {
    /// The risk of a reload from one configuration to another. `exchanges` means that the authkey
    /// changes too.
    ///
    /// A reload that changes the cipher, the hash or the authkey is not live. The daemons discard
    /// the old keys without waiting for each other. One that misses the reload drops out until the
    /// stage is rolled back (corosync.md 5.5).
    pub fn of_reload(old: &Config, new: &Config, exchanges: bool) -> Self {
        let same_keys = old.crypto() == new.crypto() && !exchanges;
        if same_keys { Self::Live } else { Self::NodeRestart }
    }
}

/// The type of a stage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Course {
    /// Each host in `actions` acts, confirms and rolls back on its own.
    Local,
    /// All participating members prepare, one writes `config` through pmxcfs, and all confirm the
    /// result.
    Write,
    /// The hosts in `joining` start corosync while the running members check that they join. Only a
    /// rollback writes a configuration. In a new cluster, the only member starts in this stage too.
    Start,
    /// The member in `joining` restarts corosync once the other members are prepared for its
    /// absence. Only a rollback writes a configuration.
    Restart,
    /// The members prepare and agree to proceed. Then every member stops corosync, writes `config`
    /// to its local disk and starts corosync again. /etc/pve is updated when all members are back.
    Outage,
    /// The members prepare, one edits datacenter.cfg through pmxcfs, and all confirm that they read
    /// the same file. corosync.conf and the daemons are not touched.
    Datacenter,
}

/// One step that is safe for the whole cluster and is confirmed on every host before the next.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Stage {
    /// A one-sentence description.
    pub summary: String,
    pub risk: Risk,
    /// The stage type.
    pub course: Course,
    /// The members whose agents prepare and confirm the stage over a corosync process group (CPG).
    /// Empty if each host acts on its own.
    pub group: BTreeMap<NodeId, HostName>,
    /// Hosts that start corosync in this stage to join or rejoin. Their agents have no say in
    /// whether the stage starts, and confirm it in the process group once corosync is up.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub joining: BTreeMap<NodeId, HostName>,
    /// corosync.conf at the end of the stage.
    pub config: ConfText,
    /// The rollback configuration: the old contents with a higher `config_version`. `None` if a
    /// rollback leaves the host without a cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub back: Option<ConfText>,
    /// The actions of individual hosts.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub actions: BTreeMap<HostName, Vec<Action>>,
    /// The checks that must pass at the end.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub probes: Vec<Probe>,
    /// Latency and loss limits for links on which the spec overrides the defaults.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub limits: BTreeMap<LinkNumber, Limits>,
    /// Seconds from the first action until the hosts roll back the stage.
    pub confirm_timeout_secs: u32,
}

impl Stage {
    /// Whether so many members have voted to roll back that the stage can no longer be committed.
    pub fn is_voted_down(&self, has_voted: impl Fn(&HostName) -> bool) -> bool {
        let votes = self.group.values().filter(|host| has_voted(host)).count();
        votes > 0 && 2 * votes >= self.group.len()
    }

    /// Whether a host takes part in this stage.
    pub fn concerns(&self, host: &HostName) -> bool {
        self.hosts().any(|h| h == host)
    }

    /// Whether any host has this action in the stage.
    pub fn has_action(&self, action: &Action) -> bool {
        self.actions.values().flatten().any(|other| other == action)
    }

    /// Whether this stage restores quorum votes that are missing or that were taken over from dead
    /// nodes.
    ///
    /// That is the case when a listed host starts, a stopped host leaves the nodelist, a configured
    /// QDevice starts to vote, or a recovery removes dead nodes from the nodelist. Until then
    /// the cluster survives fewer failures than it should, so a change should not pause before such
    /// a stage.
    pub fn restores_votes(&self) -> bool {
        self.starts_hosts() && !self.has_action(&Action::FormCluster {})
            || self.risk == Risk::Recovery && !self.rescues()
            || self.has_action(&Action::StartDevice {})
            || self.removals().next().is_some()
    }

    pub(crate) fn actions_with_hosts(&self) -> impl Iterator<Item = (&HostName, &Action)> {
        self.actions.iter().flat_map(|(host, own)| own.iter().map(move |action| (host, action)))
    }

    /// The actions of the repairs that the health checks lead to, with their hosts.
    pub fn repair_actions(&self) -> impl Iterator<Item = (&HostName, &RepairAction)> {
        self.actions_with_hosts().filter_map(|(host, action)| match action {
            Action::Repair(action) => Some((host, action)),
            _other => None,
        })
    }

    /// The edits of addresses and names, with their hosts.
    pub fn host_actions(&self) -> impl Iterator<Item = (&HostName, &HostAction)> {
        self.actions_with_hosts().filter_map(|(host, action)| match action {
            Action::EditHost(action) => Some((host, action)),
            _other => None,
        })
    }

    /// Whether it edits the addresses or the name of a host.
    pub(crate) fn edits_hosts(&self) -> bool {
        self.host_actions().next().is_some()
    }

    /// The records of the nodes that this stage removes from the nodelist, once per member.
    pub fn removals(&self) -> impl Iterator<Item = &Tombstone> {
        self.actions.values().flatten().filter_map(|action| match action {
            Action::Bury(removed) => Some(removed),
            _other => None,
        })
    }

    /// Whether a member may lose quorum in this stage, so that its HA watchdog could reset it. The
    /// cleanup of a manually removed host has its risk only because it needs approval.
    pub(crate) fn may_stall(&self) -> bool {
        let mut actions = self.actions.values().flatten().peekable();
        let only_cleans = self.is_local()
            && self.risk == Risk::NodeRestart
            && actions.peek().is_some()
            && actions.all(Action::leaves_for_good);
        self.risk > Risk::Live && !only_cleans
    }

    /// The host that joins with its guests in this stage, and what it brings along.
    pub fn guest_import(&self) -> Option<(&HostName, &GuestImport)> {
        self.actions_with_hosts().find_map(|(host, action)| match action {
            Action::ImportGuests(import) => Some((host, import)),
            _other => None,
        })
    }

    /// Whether this stage checks an import. Its summary lists what the joining host loses.
    pub(crate) fn checks_import(&self) -> bool {
        self.actions.values().flatten().any(|action| matches!(action, Action::CheckImport(_)))
    }

    /// The edit of datacenter.cfg in this stage, if any.
    pub fn datacenter_write(&self) -> Option<&DatacenterWrite> {
        self.actions.values().flatten().find_map(|action| match action {
            Action::WriteDatacenterConfig(write) => Some(write),
            _other => None,
        })
    }

    /// Whether a host waits in this stage for an encrypted secret from another host or the
    /// operator.
    pub fn receives_secret(&self, host: &HostName) -> bool {
        let receives = |action: &Action| {
            matches!(
                action,
                Action::ReceiveAuthkey { .. }
                    | Action::LayAuthkey {}
                    | Action::ImportCertificate { .. }
                    | Action::RejoinCluster { generation: Some(_) }
            )
        };
        self.actions.get(host).is_some_and(|actions| actions.iter().any(receives))
    }

    /// Whether a host waits in this stage for a QDevice certificate from the QNetd host (witness).
    pub fn receives_certificate(&self, host: &HostName) -> bool {
        let receives = |action: &Action| matches!(action, Action::TakeCertificate {});
        self.actions.get(host).is_some_and(|actions| actions.iter().any(receives))
    }

    /// The hosts for which the operator encrypts a key and a certificate in this stage. Each comes
    /// with its public key and the CA certificate of the QNetd.
    pub fn imports(&self) -> impl Iterator<Item = (&HostName, &String, &String)> {
        self.actions_with_hosts().filter_map(|(host, action)| match action {
            Action::ImportCertificate { recipient, authority, .. } => {
                Some((host, recipient, authority))
            }
            _other => None,
        })
    }

    /// Whether HA is disarmed after these stages have run in order.
    pub fn disarmed_by<'a>(stages: impl IntoIterator<Item = &'a Self>) -> bool {
        let last = stages.into_iter().filter_map(|stage| {
            let arms = stage.has_action(&Action::ArmHa {});
            (arms || stage.has_action(&Action::DisarmHa {})).then_some(!arms)
        });
        last.last().unwrap_or(false)
    }

    /// The highest risk of these stages.
    pub fn worst(stages: &[Self]) -> Risk {
        stages.iter().map(|stage| stage.risk).max().unwrap_or(Risk::Live)
    }

    /// The hosts that take part in this stage. A host may appear more than once.
    pub fn hosts(&self) -> impl Iterator<Item = &HostName> {
        self.group.values().chain(self.joining.values()).chain(self.actions.keys())
    }
}

/// The result of a stage on one host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum StageResult {
    /// The host has accepted and prepared the stage. Nothing has changed yet.
    Prepared,
    /// The host runs its actions or waits for the stage's final checks (probes) to pass.
    Acting,
    /// The stage is applied on all hosts.
    Confirmed,
    /// The old configuration is active again, with a higher `config_version`.
    RolledBack,
    /// The stage did not start, because this host or another one did not prepare. Nothing changed.
    Refused,
    /// The stage is neither applied nor rolled back. An administrator must intervene.
    Failed,
}

impl StageResult {
    /// Whether a host that reports this result and message has voted to roll the stage back, and
    /// has not finished. An acting host has no other reason for a message.
    pub fn is_rollback_vote(self, message: &str) -> bool {
        self == Self::Acting && !message.is_empty()
    }

    /// Whether the stage has ended on the host without being confirmed.
    pub const fn is_against(self) -> bool {
        match self {
            Self::RolledBack | Self::Refused | Self::Failed => true,
            Self::Prepared | Self::Acting | Self::Confirmed => false,
        }
    }
}
