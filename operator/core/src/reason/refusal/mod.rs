//! Why a plan is refused. Stages are counted from 1.

mod cause;

use ipnet::IpNet;

use super::cause::Cause;
use super::cure::{Cure, Field};
use super::obstacle::Obstacle;
use super::step::{STEP, Step};
use crate::conf::{Cipher, Hash, Transport};
use crate::ids::{ConfigVersion, HostName, LinkNumber, NodeId, NodeName};
use crate::pve::ha::{DisarmObstacle, MAX_CONFIRM_TIMEOUT_SECS, MAX_STALL_MILLIS, STOP_BY_HAND};

/// Why a safety check (guard) refused a plan.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// A plan without stages would count as done at once.
    #[error("the plan has no stages")]
    EmptyPlan,
    /// The plan was made for an older or a newer spec.
    #[error("the plan is for generation {plan}, but the spec is at generation {spec}")]
    WrongGeneration { plan: i64, spec: i64 },
    /// No host has the corosync.conf that the plan starts from.
    #[error("no host has the corosync.conf that the plan starts from")]
    ParentUnknown,
    /// A corosync.conf cannot be parsed unambiguously.
    #[error("stage {stage}: cannot parse its corosync.conf: {why}")]
    TextNotUnderstood {
        stage: usize,
        /// The parser's error.
        why: String,
    },
    /// A planned corosync.conf has a lint error that the current file does not have.
    #[error("{}", self.with_cure())]
    ConfigInvalid {
        stage: usize,
        /// The lint code.
        code: &'static str,
        /// The linter's message.
        message: String,
        /// Whether `ip_version` excludes the IP family of a node address.
        excludes_family: bool,
    },
    /// A digest does not match its corosync.conf.
    #[error("stage {stage}: the digest does not match its corosync.conf")]
    WrongDigest { stage: usize },
    /// A declared version differs from `config_version` in the file.
    #[error("stage {stage} declares version {named}, but its corosync.conf has version {inside}")]
    WrongVersion {
        stage: usize,
        /// The declared version.
        named: ConfigVersion,
        /// `config_version` in the file.
        inside: ConfigVersion,
    },
    /// A corosync.conf belongs to another cluster.
    #[error("stage {stage}: its corosync.conf belongs to another cluster, `{name}`")]
    OtherCluster {
        stage: usize,
        /// `cluster_name` in the file.
        name: String,
    },
    /// A `config_version` is not higher than all earlier ones.
    #[error("stage {stage}: config_version {version} is not above all used or reserved versions")]
    VersionNotAbove { stage: usize, version: ConfigVersion },
    /// A stage that writes nothing carries a configuration other than the current one.
    #[error("stage {stage} writes nothing, but its corosync.conf differs from the current one")]
    OtherText { stage: usize },
    /// A stage could not be rolled back.
    #[error("stage {stage} has no rollback configuration")]
    NoWayBack { stage: usize },
    /// A rollback would not restore the previous configuration.
    #[error("stage {stage}: its rollback configuration does not restore the previous one")]
    WrongWayBack { stage: usize },
    /// A host is not in the state that the plan starts from.
    #[error("{host} {why}")]
    ViewNotSound {
        host: HostName,
        /// What is wrong with it.
        why: &'static str,
    },
    /// A host is in a state for which the planner has a cause.
    #[error("{host} {why}")]
    OfHost {
        cause: Cause,
        host: HostName,
        /// What is wrong with it.
        why: &'static str,
    },
    /// A setting that the spec does not manage would be lost.
    #[error("stage {stage}: its corosync.conf would lose `{key}`, which the spec does not manage")]
    KeyWouldBeLost { stage: usize, key: String },
    /// A node's name is not its host's name.
    #[error("stage {stage}: no host in the spec has the host name `{name}`")]
    WrongName {
        stage: usize,
        /// The node's name in the nodelist.
        name: String,
    },
    /// The hosts that confirm a stage are not the members.
    #[error("stage {stage}: its group of hosts does not match the current members")]
    WrongGroup { stage: usize },
    /// A plan that forms a cluster of several nodes deviates from the safe procedure.
    #[error("it cannot form the cluster safely, because {why}")]
    FormationUnsafe {
        /// The deviation.
        why: &'static str,
    },
    /// A plan does not import exactly the guests and storages that a joining host has.
    #[error("{host} cannot join with its guests, because {why}")]
    ImportUnsafe {
        /// The joining host.
        host: HostName,
        /// The deviation.
        why: &'static str,
    },
    /// A running node would be unlisted, or a listed node would not be started in time.
    #[error(
        "stage {stage}: node {node} would be listed but not running, or running but not listed"
    )]
    MembersMove { stage: usize, node: NodeId },
    /// A host does not have its new address.
    #[error("stage {stage}: {host} does not have the address {address}")]
    AddressNotOnHost { stage: usize, host: HostName, address: String },
    /// Two nodes would have the same address.
    #[error("stage {stage}: two nodes have the address {address}")]
    AddressTwice { stage: usize, address: String },
    /// Votes or members change while the `quorum` section has options other than `provider`.
    #[error("stage {stage} affects votes, but the `quorum` section has options besides `provider`")]
    ArithmeticUnknown { stage: usize },
    /// The members would lose quorum at some point.
    #[error("stage {stage}: the members would have only {present} of {expected} votes")]
    NotQuorate {
        stage: usize,
        /// The votes of the running nodes.
        present: u64,
        /// The expected votes.
        expected: u64,
    },
    /// Two partitions could both have a majority.
    #[error("stage {stage} changes more than one vote at once")]
    VotesMoveTooFar { stage: usize },
    /// An address of an existing link would change.
    #[error("stage {stage} changes the address of node {node} on the existing link {link}")]
    AddressMoves { stage: usize, node: NodeId, link: LinkNumber },
    /// The port of an existing link would change.
    #[error("stage {stage} changes the port of the existing link {link}")]
    PortMoves { stage: usize, link: LinkNumber },
    /// Two links of a node would share a socket.
    #[error("stage {stage}: link {link} of node {node} has the address and port of another link")]
    SharedSocket { stage: usize, node: NodeId, link: LinkNumber },
    /// The cipher or hash would change to a value that is not in the spec.
    #[error("stage {stage} sets cipher {cipher} and hash {hash}, which the spec does not request")]
    CryptoMoves {
        stage: usize,
        /// The cipher after the stage.
        cipher: Cipher,
        /// The hash after the stage.
        hash: Hash,
    },
    /// The token timeout would shrink, so that shorter stalls than before would evict nodes.
    #[error("stage {stage} shortens the token timeout from {from_millis} ms to {to_millis} ms")]
    TokenShrinks {
        stage: usize,
        /// The timeout before the stage.
        from_millis: u32,
        /// The timeout after the stage.
        to_millis: u32,
    },
    /// The ping times would still be derived from the old token timeout.
    #[error("stage {stage} changes the token timeout, but no later stage checks the ping times")]
    PingsLate { stage: usize },
    /// Links would go down between two pings.
    #[error(
        "stage {stage}: the ping interval of link {link} ({interval_millis} ms) must be shorter \
         than its ping timeout ({timeout_millis} ms)"
    )]
    PingsTooRare {
        stage: usize,
        link: LinkNumber,
        /// The time between two pings.
        interval_millis: u32,
        /// The longest time without an answer.
        timeout_millis: u32,
    },
    /// A pair of nodes would have no link that is known to work.
    #[error("stage {stage} leaves nodes {one} and {other} without a verified link")]
    NoVerifiedLink { stage: usize, one: NodeId, other: NodeId },
    /// An action is not allowed for this host in this stage.
    #[error("stage {stage} gives {host} an action that is not allowed there")]
    ActionMisplaced { stage: usize, host: HostName },
    /// Another machine could decrypt a secret.
    #[error("stage {stage}: the secret for {to} is not encrypted with that host's public key")]
    WrongRecipient {
        stage: usize,
        /// The receiving host.
        to: HostName,
    },
    /// A member's authkey differs or is unknown, so a reload could evict it.
    #[error("the authkey of {host} differs from the other members' key, or was not reported")]
    AuthkeysDiffer { host: HostName },
    /// A member would be left with a different authkey.
    #[error("stage {stage} rotates the authkey, but {host} is left out or lacks the new key")]
    ExchangeHalf { stage: usize, host: HostName },
    /// A node that is not leaving would be removed.
    #[error("stage {stage} removes node {node} from the nodelist, but that node is not leaving")]
    DropsMember { stage: usize, node: NodeId },
    /// The plan removes more than one node, or removes one and adds another.
    #[error("stage {stage} removes a second node, or one node joins while another leaves")]
    SeveralMove { stage: usize },
    /// Something still refers to a host that leaves.
    #[error("stage {stage} removes {host}, but guests, jobs, rules or storages still refer to it")]
    LeavesReferenced { stage: usize, host: HostName },
    /// A host that becomes standalone would share a storage without permission.
    #[error("{}", self.with_cure())]
    StorageShared { stage: usize, host: HostName, storage: String },
    /// A member would not keep a record (tombstone) of a removed node.
    #[error("stage {stage}: the members' tombstones do not match the nodes that it removes")]
    NotBuried { stage: usize },
    /// The ID of a removed node would be reused.
    #[error("stage {stage} reuses node ID {node}, which belongs to a removed node")]
    NodeIdBuried { stage: usize, node: NodeId },
    /// A machine that was declared dead is reachable.
    #[error("{host} was declared dead, but is still reachable")]
    DeadIsSeen { host: HostName },
    /// A stage needs all members, but one was declared away (temporarily off).
    #[error(
        "stage {stage} needs all members, but {host} is away; until it returns, only links, \
         timing, logging and datacenter.cfg can change"
    )]
    AwayIsNeeded { stage: usize, host: HostName },
    /// A rescue link would be added to a healthy cluster.
    #[error("a rescue link is not needed: no host reports a fault on one of the links")]
    RescueNotNeeded,
    /// The file of a rescue link has other changes too.
    #[error("stage {stage} adds a rescue link, but changes more than links")]
    RescueChangesMore { stage: usize },
    /// A recovery would run although the survivors are quorate, or could be.
    #[error("quorum recovery is not needed: {host} is quorate, or the survivors have enough votes")]
    RecoveryNotNeeded {
        /// A surviving host.
        host: HostName,
    },
    /// Lost quorum would be recovered while the witness (the QNetd host) may vote for either side.
    #[error(
        "quorum recovery is unsafe: the witness {host} could restore quorum, or is unreachable \
         and was not declared off"
    )]
    WitnessMayVote { host: HostName },
    /// A recovery would affect the wrong nodes, leave out a survivor, or keep a dead node listed.
    #[error("stage {stage} takes votes from nodes that are not dead, or leaves a dead node listed")]
    RecoveryNotWhole { stage: usize },
    /// A joining host would not get the cluster's records of removed nodes (tombstones).
    #[error("stage {stage}: the tombstones given to the joiner {host} differ from the members'")]
    TombstonesNotHandedOn { stage: usize, host: HostName },
    /// The files of a node that has not left would be archived.
    #[error("stage {stage} archives the cluster's files for {node}, which has not left")]
    SweepsMember { stage: usize, node: NodeName },
    /// A node would be removed from storages or rules without the spec's permission, or although it
    /// is not leaving.
    #[error("stage {stage} removes references to {node} that may not be removed")]
    CleansTooMuch { stage: usize, node: NodeName },
    /// The spec does not request a new authkey.
    #[error("stage {stage} rotates the authkey, which the spec does not request")]
    ExchangeUnwanted { stage: usize },
    /// A host would be reset if the change cost it quorum for a minute.
    #[error("{}", self.with_cure())]
    HaActive {
        /// A host whose watchdog runs.
        host: HostName,
    },
    /// Disarming would freeze all HA guests and then time out.
    #[error("{}", self.with_cure())]
    HaCannotDisarm {
        /// The host that reports the obstacle.
        host: HostName,
        /// The cause.
        obstacle: DisarmObstacle,
    },
    /// The failure of one node would get the others reset.
    #[error("{}", self.with_cure())]
    TokenOutlastsWatchdog {
        stage: usize,
        /// A host that uses high availability.
        host: HostName,
        /// The token timeout plus `consensus`.
        stall_millis: u64,
    },
    /// The watchdog would expire before a failed reload is rolled back.
    #[error("{}", self.with_cure())]
    RollbackOutlastsWatchdog {
        stage: usize,
        /// A host whose watchdog is open.
        host: HostName,
        /// The stage's confirm timeout.
        seconds: u32,
    },
    /// High availability would be disarmed and re-armed although no watchdog is open.
    #[error("stage {stage} disarms high availability, which is not active on any host")]
    DisarmNotNeeded { stage: usize },
    /// Not every member would know that high availability is disarmed.
    #[error("stage {stage} disarms or arms high availability on only some of the members")]
    DisarmHalf { stage: usize },
    /// High availability would stay disarmed.
    #[error("the plan disarms high availability but does not re-arm it")]
    StaysDisarmed,
    /// A stage lacks a check (probe) that its change took effect.
    #[error("stage {stage} has no probe for `{what}`")]
    Unproven {
        stage: usize,
        /// The cmap key, link or membership that is not checked.
        what: String,
    },
    /// A member would keep the old value of a key that a reload ignores.
    #[error(
        "stage {stage} changes a setting that needs a restart, but node {node} is not restarted"
    )]
    RestartMissing { stage: usize, node: NodeId },
    /// A member would keep the old value of a key that needs a full restart, or be isolated by it.
    #[error("stage {stage} changes a setting that needs a full restart, but only reloads")]
    StopMissing { stage: usize },
    /// All members would stop for a change that does not require it.
    #[error("stage {stage} stops corosync on all members for a change that does not require it")]
    OutageNotNeeded { stage: usize },
    /// A cluster on udp or udpu would get a change other than a new transport.
    #[error("stage {stage} changes a cluster on udp or udpu; move it to knet first")]
    OldTransport { stage: usize },
    /// The transport would change to one that is not in the spec.
    #[error("stage {stage} changes the transport to {to}, which the spec does not request")]
    TransportUnwanted { stage: usize, to: Transport },
    /// The members would derive different datacenter.cfg files, or the edit could not be rolled
    /// back.
    #[error(
        "stage {stage} must make the same datacenter.cfg edit on all members, and nothing else"
    )]
    DatacenterHalf { stage: usize },
    /// A recent manual edit of datacenter.cfg would be lost.
    #[error("stage {stage}: datacenter.cfg on {host} is not the file that the plan starts from")]
    DatacenterReplaced { stage: usize, host: HostName },
    /// A migration or replication setting would differ from the spec.
    #[error("stage {stage} sets `{key}` in datacenter.cfg to a value that is not in the spec")]
    DatacenterUnwanted { stage: usize, key: &'static str },
    /// No guest could be migrated to or from a node.
    #[error(
        "stage {stage}: {host} needs exactly one unique address in the `{key}` network {network}"
    )]
    TransferAddress {
        stage: usize,
        host: HostName,
        /// The key in datacenter.cfg.
        key: &'static str,
        network: IpNet,
    },
    /// The QDevice would change while corosync-qdevice runs, so two partitions could both be
    /// quorate.
    #[error("stage {stage} changes the QDevice while corosync-qdevice may be voting on {host}")]
    DeviceCasts { stage: usize, host: HostName },
    /// The QDevice's votes would be expected but never provided.
    #[error("stage {stage}: corosync-qdevice cannot start with these QDevice settings")]
    DeviceWrong { stage: usize },
    /// A QDevice that is not in the spec would decide the next split.
    #[error("stage {stage} configures a QDevice that the spec does not request")]
    DeviceUnwanted { stage: usize },
    /// A host would have no certificate, or one for the wrong witness or cluster.
    #[error("stage {stage}: {host} would have no QDevice certificate for this witness and cluster")]
    CertificateForeign { stage: usize, host: HostName },
    /// A stage declares a lower risk than it has.
    #[error("stage {stage} declares a lower risk than it has")]
    RiskHidden { stage: usize },
}

impl Refusal {
    /// The prefix of every refusal message.
    pub const BEGINS: &str = "the plan is refused: ";

    /// A refusal because of the state of a host. `why` continues a sentence that begins with its name.
    pub(crate) fn of_host(cause: Cause, host: &HostName, why: &'static str) -> Self {
        Self::OfHost { cause, host: host.clone(), why }
    }

    /// Returns the message, including the prefix.
    pub fn sentence(&self) -> String {
        format!("{}{self}", Self::BEGINS)
    }

    /// The message as a template, with the cure for its `STEP`. Most refusals have no cure, because they
    /// are a bug of the planner or end by themselves.
    pub(crate) fn template(&self) -> (String, Option<Cure>) {
        let (template, cure) = match self {
            Self::ConfigInvalid { stage, code, message, excludes_family } => {
                let error = format!(
                    "stage {stage}: its corosync.conf has the lint error {code}: {message}"
                );
                if !excludes_family {
                    return (error, None);
                }
                let cure = Field::of_cluster("totem.ipVersion").set("IPv4-6");
                (format!("{error}, or first {STEP}"), cure)
            }
            Self::StorageShared { stage, host, storage } => (
                format!(
                    "stage {stage} makes {host} standalone, but it shares the storage {storage}; if \
                     both sides may use it, {STEP}"
                ),
                Field::of_host(host, "sharedStorages").add(vec![storage.clone()]),
            ),
            Self::HaActive { host } => (
                format!(
                    "high availability may reset {host} while corosync stops there: {STEP}; on \
                     Proxmox VE 8, {STOP_BY_HAND}"
                ),
                Field::of_cluster("rollout.highAvailability").set("Disarm"),
            ),
            Self::HaCannotDisarm { host, obstacle } => {
                let cause = obstacle.before_command(host);
                let template = format!("high availability cannot be disarmed: {cause}{STEP}");
                return (template, Cure::of_ha(*obstacle, host));
            }
            Self::TokenOutlastsWatchdog { stage, host, stall_millis } => (
                format!(
                    "after stage {stage}, one failed node would stall the cluster for {stall_millis} \
                     ms, and the HA watchdog on {host} allows {MAX_STALL_MILLIS} ms: {STEP} lower, or \
                     lower `totem.tokenCoefficientMillis` or `totem.consensusMillis`"
                ),
                Field::of_cluster("totem.tokenMillis").choose(),
            ),
            Self::RollbackOutlastsWatchdog { stage, host, seconds } => (
                format!(
                    "stage {stage} is rolled back only after {seconds} s, too late for the HA \
                     watchdog on {host}: {STEP} or less"
                ),
                Field::of_cluster("rollout.confirmTimeoutSeconds").set(MAX_CONFIRM_TIMEOUT_SECS),
            ),
            without_cure => return (without_cure.to_string(), None),
        };
        (template, Some(cure))
    }

    /// The message of a variant that [`Self::template`] lists.
    fn with_cure(&self) -> String {
        let (template, cure) = self.template();
        Step::sentence(&Step::fill_with_verbs(&template, cure))
    }
}

impl From<&Refusal> for Obstacle {
    fn from(refusal: &Refusal) -> Self {
        let (template, cure) = refusal.template();
        Self::new(refusal.cause(), format!("{}{template}", Refusal::BEGINS)).cured_by(cure)
    }
}
