//! A plan: numbered, immutable, and split into stages that are each safe for the whole cluster.
//!
//! The planner makes a [`Plan`]`<`[`Proposed`]`>`, the safety checks (guards) turn it into a
//! [`Plan`]`<`[`Proven`]`>`, and only that one can be sent to the hosts. Agents carry out its
//! [`Stage`]s. A stage's group is the set of members whose agents agree on it over a corosync
//! process group (CPG).

use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::conf::Config;
use crate::datacenter::DatacenterWrite;
use crate::ids::{ClusterName, ConfigVersion, Digest, HostName, LinkNumber, NodeId, NodeName};
use crate::join_requirements::Release;
use crate::link_quality::Limits;
use crate::references::Reference;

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
    #[must_use]
    pub fn new(version: ConfigVersion, text: String) -> Self {
        Self { version, digest: Digest::of(text.as_bytes()), text }
    }
}

/// The configuration that a plan starts from. It acts as a compare-and-set for the whole cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Parent {
    /// The current `config_version`.
    pub version: ConfigVersion,
    /// Digest of the current corosync.conf.
    pub digest: Digest,
}

/// The worst impact that a change can have on the cluster's workloads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Risk {
    /// Nothing stops.
    Live,
    /// corosync restarts on one host at a time.
    NodeRestart,
    /// The whole cluster temporarily loses quorum.
    Outage,
    /// Quorum is lost, and nodes that were declared dead lose their votes.
    Recovery,
    /// The cluster is dissolved into standalone hosts.
    Dissolution,
}

impl Risk {
    /// The risk of a reload from one configuration to another. `exchanges` means that the authkey
    /// changes too.
    ///
    /// A reload that changes the cipher, the hash or the authkey is not live. The requesting host
    /// switches all daemons to the new keys as soon as its own daemon has read them. A daemon that
    /// is milliseconds late misses the reload and drops out until the stage is rolled back
    /// (measured: three times in twelve on two busy cores).
    #[must_use]
    pub fn of_reload(old: &Config, new: &Config, exchanges: bool) -> Self {
        let same_keys = old.crypto() == new.crypto() && !exchanges;
        if same_keys { Self::Live } else { Self::NodeRestart }
    }
}

/// The maximum number of hosts that one plan restarts. Each restart carries a new and a rollback
/// corosync.conf, and all must fit into one Kubernetes object.
pub const MOST_RESTARTS: usize = 16;

/// The type of a stage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Course {
    /// Each host in `actions` acts, confirms and rolls back on its own.
    Local,
    /// All participating members prepare, one writes `config` through pmxcfs, and all confirm the
    /// result.
    Write,
    /// The hosts in `joining` start corosync while the running members check that they join. Only a
    /// rollback writes a configuration.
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

/// An action of one host in a stage. Every action is idempotent and detects that it is already
/// done.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Action {
    /// Generate the authkey if there is none, install `config`, and start corosync, then pmxcfs.
    FormCluster {},
    /// Encrypt the authkey with a joining host's public key and publish the result.
    SealAuthkey {
        /// The host that can decrypt it.
        to: HostName,
        /// That host's public key (age recipient) at planning time.
        recipient: String,
    },
    /// Decrypt the authkey that was sent to this host and install it for corosync.
    ReceiveAuthkey {
        /// The generation of that key.
        #[serde(default)]
        generation: u32,
    },
    /// Generate a new authkey, store it next to the current one for later use, and encrypt it for
    /// the other members.
    MakeAuthkey {
        /// The other members, with their public keys (age recipients) at planning time.
        receivers: BTreeMap<HostName, String>,
    },
    /// Decrypt the authkey that was sent to this host and store it next to the current one for
    /// later use.
    LayAuthkey {},
    /// Replace the current authkey with the new one stored next to it. All participating members do
    /// this before the configuration is written.
    ExchangeAuthkey {
        /// The generation of the new key, a counter that grows with each rotation.
        generation: u32,
    },
    /// Write `config` to this host's disk, back up its configuration database, and start corosync.
    /// Start pmxcfs once the host is quorate.
    Join {
        /// Nodes that left the cluster earlier. This host records them once it is a member.
        #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
        tombstones: BTreeSet<Tombstone>,
    },
    /// Overwrite the local corosync.conf with the cluster's (`config`), under the lock that all its
    /// writers use.
    RefreshStaleConfig {},
    /// Reload corosync on all members until this host's daemon matches its file.
    Reload {},
    /// Disarm HA, which releases the watchdogs in the whole cluster, and record that it must be
    /// re-armed.
    DisarmHa {},
    /// Re-arm HA.
    ArmHa {},
    /// Restart corosync with the configuration on the local disk.
    RestartCorosync {},
    /// Stop corosync and pmxcfs on a leaving host, provided that all other members are online.
    StopCorosync {},
    /// Move this host's cluster files to a backup directory, so that it cannot start as a member
    /// again.
    LeaveCluster {},
    /// Stop corosync and pmxcfs on a host that becomes standalone with its guests, provided that
    /// all other members are online.
    StopToSeparate {
        /// Storages that the administrator allows both sides to keep using.
        #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
        shared_storages: BTreeSet<String>,
    },
    /// Remove the cluster and the other nodes' data from this host's database, and continue
    /// standalone with that database.
    Separate {
        /// Storages that the administrator allows both sides to keep using.
        #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
        shared_storages: BTreeSet<String>,
    },
    /// Lower corosync's expected votes to those of the remaining members, without QDevice votes. No
    /// member may see a node that is declared dead.
    SetExpectedVotes {
        /// The votes of the remaining members.
        votes: u32,
        /// The nodes in the nodelist that were declared dead.
        dead: BTreeSet<NodeId>,
    },
    /// Store the record of a removed node (tombstone), once the configuration without it is active.
    Bury(Tombstone),
    /// Clean up a removed node's directory and keys in /etc/pve.
    Sweep(Tombstone),
    /// Remove a leaving node from these node lists in /etc/pve.
    CleanReferences {
        /// The node.
        node: NodeName,
        /// The entries that name this node together with other nodes.
        references: BTreeSet<Reference>,
    },
    /// Change these lines of datacenter.cfg. All members of the stage take part.
    WriteDatacenterConfig(DatacenterWrite),
    /// Generate a QDevice key and a certificate request for the QNetd host (witness), and store
    /// them next to the current ones for later use.
    RequestCertificate {
        /// The cluster name for the certificate.
        cluster: ClusterName,
        /// The CA certificate of the QNetd host, in PEM.
        authority: String,
        /// The address of the witness.
        witness: IpAddr,
        /// The generation of the node's certificate.
        generation: u32,
    },
    /// Store the certificate that the QNetd host issued next to the current one, for later use.
    TakeCertificate {},
    /// Decrypt the cluster-wide QDevice key and certificate that were sent to this host, and store
    /// them next to the current ones for later use.
    ImportCertificate {
        /// The cluster name in the certificate.
        cluster: ClusterName,
        /// The CA certificate of the QNetd, in PEM.
        authority: String,
        /// The address of the QNetd.
        witness: IpAddr,
        /// The generation of the node's certificate.
        generation: u32,
        /// This host's public key (age recipient) at planning time.
        recipient: String,
    },
    /// Start corosync-qdevice with the newest certificate, and wait until corosync counts its
    /// votes.
    StartDevice {},
    /// Stop corosync-qdevice, and wait until corosync no longer counts its votes.
    StopDevice {},
    /// Move all QDevice certificates to a backup directory.
    PutDeviceAway {},
}

/// The record of a node that has left the cluster. Every member keeps it in its agent's state file
/// (ledger), so that the node ID is never reused and the machine cannot rejoin by accident.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Tombstone {
    /// The node's name.
    pub name: NodeName,
    /// Its corosync node ID.
    pub node_id: NodeId,
    /// /etc/machine-id of its machine, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub machine_id: Option<String>,
    /// The generation of the authkey that is still on the removed machine because it could not be
    /// deleted there. The members must rotate their authkey.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keeps_key: Option<u32>,
    /// The node became standalone and kept its guests, so the cluster's copies of their
    /// configuration are obsolete.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lives_alone: bool,
}

impl Action {
    /// Whether this action stops the host's cluster services permanently.
    #[must_use]
    pub const fn stops_for_good(&self) -> bool {
        matches!(self, Self::StopCorosync {} | Self::StopToSeparate { .. })
    }

    /// Whether the host has no cluster configuration after this action.
    #[must_use]
    pub const fn leaves_for_good(&self) -> bool {
        matches!(self, Self::LeaveCluster {} | Self::Separate { .. })
    }

    /// The first agent version that supports this action. An older agent cannot read a change that
    /// contains it, even if the action is for another host.
    #[must_use]
    pub const fn since(&self) -> Release {
        match self {
            Self::ImportCertificate { .. } => [0, 1, 0],
            Self::FormCluster {}
            | Self::SealAuthkey { .. }
            | Self::MakeAuthkey { .. }
            | Self::ReceiveAuthkey { .. }
            | Self::LayAuthkey {}
            | Self::ExchangeAuthkey { .. }
            | Self::Join { .. }
            | Self::RefreshStaleConfig {}
            | Self::Reload {}
            | Self::DisarmHa {}
            | Self::ArmHa {}
            | Self::RestartCorosync {}
            | Self::StopCorosync {}
            | Self::LeaveCluster {}
            | Self::StopToSeparate { .. }
            | Self::Separate { .. }
            | Self::SetExpectedVotes { .. }
            | Self::Bury(_)
            | Self::Sweep(_)
            | Self::CleanReferences { .. }
            | Self::WriteDatacenterConfig(_)
            | Self::RequestCertificate { .. }
            | Self::TakeCertificate {}
            | Self::StartDevice {}
            | Self::StopDevice {}
            | Self::PutDeviceAway {} => [0, 0, 0],
        }
    }

    /// The hosts for which this action encrypts a secret, with their public keys.
    pub fn receivers(&self) -> impl Iterator<Item = (&HostName, &String)> {
        let (one, several) = match self {
            Self::SealAuthkey { to, recipient } => (Some((to, recipient)), None),
            Self::MakeAuthkey { receivers } => (None, Some(receivers)),
            Self::FormCluster {}
            | Self::ReceiveAuthkey { .. }
            | Self::LayAuthkey {}
            | Self::ExchangeAuthkey { .. }
            | Self::Join { .. }
            | Self::RefreshStaleConfig {}
            | Self::Reload {}
            | Self::DisarmHa {}
            | Self::ArmHa {}
            | Self::RestartCorosync {}
            | Self::StopCorosync {}
            | Self::LeaveCluster {}
            | Self::StopToSeparate { .. }
            | Self::Separate { .. }
            | Self::SetExpectedVotes { .. }
            | Self::Bury(_)
            | Self::Sweep(_)
            | Self::CleanReferences { .. }
            | Self::WriteDatacenterConfig(_)
            | Self::RequestCertificate { .. }
            | Self::TakeCertificate {}
            | Self::ImportCertificate { .. }
            | Self::StartDevice {}
            | Self::StopDevice {}
            | Self::PutDeviceAway {} => (None, None),
        };
        one.into_iter().chain(several.into_iter().flatten())
    }
}

/// A check that must pass on every participating host before a stage is confirmed. Every stage also
/// requires quorum, a writable /etc/pve, and `config` in /etc/pve, on disk and in the daemon.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Probe {
    /// The running daemon has this value for this cmap key. Without a value, the key must be
    /// absent.
    RunningValue {
        /// The cmap key.
        key: String,
        /// The value as cmap prints it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        value: Option<String>,
    },
    /// This link is connected to every other host that takes part in the stage.
    LinkConnected {
        /// The link.
        link: LinkNumber,
    },
    /// The daemons that start in this stage were started with this value of a key that a reload
    /// cannot change.
    StartedWith {
        /// The cmap key.
        key: String,
        /// The value.
        value: String,
    },
    /// The new authkey is installed where corosync read it, and every link has since stayed up long
    /// enough for a key mismatch to be detected.
    AuthkeyTaken {},
    /// The membership consists of exactly these nodes.
    Membership {
        /// The node IDs.
        nodes: Vec<NodeId>,
    },
}

/// One step that is safe for the whole cluster and is confirmed on every host before the next.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Stage {
    /// A one-sentence description.
    pub summary: String,
    /// The risk of this stage.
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
    /// Whether a host takes part in this stage.
    #[must_use]
    pub fn concerns(&self, host: &HostName) -> bool {
        self.hosts().any(|h| h == host)
    }

    /// Whether any host has this action in the stage.
    #[must_use]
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
    #[must_use]
    pub fn restores_votes(&self) -> bool {
        let records_removal = |action: &Action| matches!(action, Action::Bury(_));
        self.course == Course::Start
            || self.risk == Risk::Recovery
            || self.has_action(&Action::StartDevice {})
            || self.actions.values().flatten().any(records_removal)
    }

    /// Whether the members rotate their authkey in this stage.
    #[must_use]
    pub fn exchanges_authkey(&self) -> bool {
        let exchanges = |action: &Action| matches!(action, Action::ExchangeAuthkey { .. });
        self.actions.values().flatten().any(exchanges)
    }

    /// The edit of datacenter.cfg in this stage, if any.
    #[must_use]
    pub fn datacenter_write(&self) -> Option<&DatacenterWrite> {
        self.actions.values().flatten().find_map(|action| match action {
            Action::WriteDatacenterConfig(write) => Some(write),
            _other => None,
        })
    }

    /// Whether a host waits in this stage for an encrypted secret from another host or the
    /// operator.
    #[must_use]
    pub fn receives_secret(&self, host: &HostName) -> bool {
        let receives = |action: &Action| {
            matches!(
                action,
                Action::ReceiveAuthkey { .. }
                    | Action::LayAuthkey {}
                    | Action::ImportCertificate { .. }
            )
        };
        self.actions.get(host).is_some_and(|actions| actions.iter().any(receives))
    }

    /// Whether a host waits in this stage for a QDevice certificate from the QNetd host (witness).
    #[must_use]
    pub fn receives_certificate(&self, host: &HostName) -> bool {
        let receives = |action: &Action| matches!(action, Action::TakeCertificate {});
        self.actions.get(host).is_some_and(|actions| actions.iter().any(receives))
    }

    /// The hosts for which the operator encrypts a key and a certificate in this stage. Each comes
    /// with its public key and the CA certificate of the QNetd.
    pub fn imports(&self) -> impl Iterator<Item = (&HostName, &String, &String)> {
        let all = self.actions.iter().flat_map(|(host, own)| own.iter().map(move |a| (host, a)));
        all.filter_map(|(host, action)| match action {
            Action::ImportCertificate { recipient, authority, .. } => {
                Some((host, recipient, authority))
            }
            _other => None,
        })
    }

    /// Whether HA is disarmed after these stages have run in order.
    #[must_use]
    pub fn disarmed_by<'a>(stages: impl IntoIterator<Item = &'a Self>) -> bool {
        let last = stages.into_iter().filter_map(|stage| {
            let arms = stage.has_action(&Action::ArmHa {});
            (arms || stage.has_action(&Action::DisarmHa {})).then_some(!arms)
        });
        last.last().unwrap_or(false)
    }

    /// The highest risk of these stages.
    #[must_use]
    pub fn worst(stages: &[Self]) -> Risk {
        stages.iter().map(|stage| stage.risk).max().unwrap_or(Risk::Live)
    }

    /// The hosts that take part in this stage. A host may appear more than once.
    pub fn hosts(&self) -> impl Iterator<Item = &HostName> {
        self.group.values().chain(self.joining.values()).chain(self.actions.keys())
    }
}

/// The result of a stage on one host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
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
    /// Whether the stage has ended on the host without being confirmed.
    #[must_use]
    pub const fn is_against(self) -> bool {
        match self {
            Self::RolledBack | Self::Refused | Self::Failed => true,
            Self::Prepared | Self::Acting | Self::Confirmed => false,
        }
    }
}

/// Marks a plan that has not been through the safety checks (guards) yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Proposed;

/// Marks a plan whose stages have all passed the safety checks (guards).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Proven;

/// The next change, with all its stages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan<State> {
    /// The configuration that the plan starts from, or `None` if there is no cluster yet.
    pub parent: Option<Parent>,
    /// `metadata.generation` of the spec that requested the change.
    pub generation: i64,
    /// A one-sentence description.
    pub summary: String,
    /// Never empty.
    pub stages: Vec<Stage>,
    state: PhantomData<State>,
}

impl Plan<Proposed> {
    /// Creates an unchecked plan. `stages` must not be empty.
    #[must_use]
    pub const fn proposed(
        parent: Option<Parent>,
        generation: i64,
        summary: String,
        stages: Vec<Stage>,
    ) -> Self {
        Self { parent, generation, summary, stages, state: PhantomData }
    }

    /// Marks the plan as checked. Only the safety checks in [`crate::guard`] may call this.
    #[must_use]
    pub(crate) fn proven(self) -> Plan<Proven> {
        let Self { parent, generation, summary, stages, state: _ } = self;
        Plan { parent, generation, summary, stages, state: PhantomData }
    }
}

impl<State> Plan<State> {
    /// The highest risk of all stages.
    #[must_use]
    pub fn risk(&self) -> Risk {
        Stage::worst(&self.stages)
    }

    /// Whether a host takes part in any stage.
    #[must_use]
    pub fn concerns(&self, host: &HostName) -> bool {
        self.stages.iter().any(|stage| stage.concerns(host))
    }
}
