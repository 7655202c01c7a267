//! The [`Reason`] enum, and the help texts of the reasons that are no [`Cause`].

use std::fmt;

use super::cause::Cause;
use super::page::Page;

/// Defines the variants and their help texts from one table, so that every reason has a text.
macro_rules! reasons {
    ($($name:ident { means: $means:literal, act: $act:literal })+) => {
        /// The reason of a condition of a `PveCluster` or `PveHost`. The variant's name appears in
        /// the API, so it can never change.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Reason {
            /// A change cannot start.
            Cause(Cause),
            $(#[doc = $means] $name,)+
        }

        impl Reason {
            /// The help texts of the reasons that are no cause. Their `prevents` is empty.
            pub const PAGES: &'static [Page] = &[$(*Self::$name.page()),+];

            /// The help text.
            pub const fn page(self) -> &'static Page {
                match self {
                    Self::Cause(cause) => cause.page(),
                    $(Self::$name => {
                        &Page { reason: stringify!($name), means: $means, prevents: "", act: $act }
                    })+
                }
            }
        }
    };
}

impl Reason {
    /// The reason as it appears in a condition.
    pub const fn as_str(self) -> &'static str {
        self.page().reason
    }
}

impl From<Cause> for Reason {
    fn from(cause: Cause) -> Self {
        Self::Cause(cause)
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

reasons! {
    AsWanted {
        means: "The actual state matches the spec.",
        act: "Nothing."
    }
    ChangeInProgress {
        means: "A change is in progress.",
        act: "Nothing. `kubectl pvecm history CLUSTER` shows its progress."
    }
    KeysNotShared {
        means: "The host has joined, but the cluster does not have its SSH keys and \
                certificates yet.",
        act: "Wait two minutes. Then check that the host is not paused, and read its agent's \
              log."
    }
    KeySharingFailed {
        means: "The host has become a member, but its certificate and SSH keys could not be \
                set up. Its web interface, consoles and migrations may not work. Other changes \
                continue.",
        act: "The message contains the error of `pvecm updatecerts`. Fix its cause, then run \
              `pvecm updatecerts --force` on the host, or wait for the agent's next attempt. \
              The agent then reloads pvedaemon and pveproxy."
    }
    WaitingForApproval {
        means: "A change waits for approval. No host has started it.",
        act: "Review it with `kubectl pvecm plan CLUSTER --diff`, which also shows its name. \
              Approve it with `kubectl pvecm approve CHANGE`. If it waits only because of \
              `rollout.maxRisk`, you can raise that instead. To drop a change that the spec asks \
              for, revert the spec. A repair is proposed for as long as its fault exists."
    }
    WaitingForHost {
        means: "A host has not confirmed the current stage yet, or the next stage cannot start \
                yet.",
        act: "If the message says that a stage waits, no timeout applies. Remove the cause that it \
              names, such as a pause, an active HA watchdog or an unfinished upgrade. Or delete \
              the PveChange, and pvecm-operator plans again from the current state. Otherwise wait \
              until `rollout.confirmTimeoutSeconds` have passed. If the stage fails, the hosts \
              roll it back automatically. After that time, read the agent's log on the host that \
              the message names."
    }
    InvalidSpec {
        means: "The spec breaks a rule that is not checked when it is stored.",
        act: "Correct the field that the message names."
    }
    NameTaken {
        means: "An older PveCluster in this namespace has the same cluster name. pvecm-operator \
                ignores this one.",
        act: "Recreate this PveCluster with another `spec.clusterName`, or in another namespace. \
              To use this one instead, delete the older one. Before you delete either, check that \
              its `deletionPolicy` is Orphan."
    }
    ApiError {
        means: "A request from pvecm-operator to the API server failed or was denied.",
        act: "pvecm-operator retries with backoff. If the error persists, compare pvecm-operator's \
              ClusterRole with the one in the chart."
    }
    ObjectUnreadable {
        means: "The PveCluster or one of its changes has a value that pvecm-operator cannot \
            read. pvecm-operator does nothing for this cluster. Hosts finish or roll back a \
            running stage, and other clusters are not affected.",
        act: "If a newer version wrote the object, upgrade pvecm-operator. Otherwise correct the \
            field that the message names with `kubectl edit`, and add `--subresource=status` \
            for a status field. You can also delete a PveChange that has ended or has not \
            started."
    }
    InternalError {
        means: "pvecm-operator hit a bug.",
        act: "Report it with pvecm-operator's log. The cluster keeps running unchanged."
    }
    RolledBack {
        means: "The hosts rolled back the last change. The previous configuration is active \
                again. The change is planned twice more, unless a network path was measured and \
                exceeded its limits.",
        act: "If your edit was wrong, take it back with `kubectl pvecm undo --in CLUSTER`, or \
              revert its commit in Git. Otherwise fix the failure that the message names, and run \
              `kubectl pvecm retry CLUSTER`."
    }
    Failed {
        means: "The last change is neither applied nor rolled back. Either the hosts found a \
                different configuration than they wrote, or hosts or links that the rollback \
                needs were lost.",
        act: "Fix the failure that the message names, and bring back lost hosts and links. \
              `kubectl pvecm status CLUSTER` shows where the hosts differ. Then run \
              `kubectl pvecm retry CLUSTER`."
    }
    Paused {
        means: "No new change starts, because the cluster's `rollout.paused` is true.",
        act: "Run `kubectl pvecm resume CLUSTER`, or set the field to false where the spec is \
              kept, for example in Git."
    }
    NotPaused {
        means: "Changes are not paused.",
        act: "Nothing."
    }
    HeartbeatFresh {
        means: "The heartbeat is fresh.",
        act: "Nothing."
    }
    HeartbeatStale {
        means: "An agent's heartbeat has expired.",
        act: "Check that the host is up, that `systemctl status pvecm-agent` shows the agent \
              running, and that the host can reach the server. If the machine is off, declare \
              that with `kubectl pvecm host away NAME --because REASON` or `kubectl pvecm host \
              dead NAME --because REASON`, so that \
              changes can continue."
    }
    NeverSeen {
        means: "The agent has never sent a heartbeat, or no host of the cluster is enrolled yet.",
        act: "Enrol the hosts with `kubectl pvecm host enrol NAME` and start their agents."
    }
    Unknown {
        means: "The state is not known yet.",
        act: "Wait for a minute after pvecm-operator starts. Then check the agents. If pvecm-operator \
              cannot observe the cluster, the reason of `Ready` says why."
    }
    NodeUnhealthy {
        means: "The spec is applied, but a node has a problem: its agent is disconnected, \
                corosync is not running, it has no quorum, or /etc/pve is not writable. A node \
                that is declared dead but still in the spec also has this reason.",
        act: "Check `systemctl status pvecm-agent corosync pve-cluster` on the node that the \
              message names, and start what is not running. Remove a dead node from `spec.nodes`."
    }
    LinksDegraded {
        means: "A link is connected, but has high latency or packet loss. corosync retransmits \
                lost packets, which delays the whole cluster.",
        act: "Run `kubectl pvecm status CLUSTER --links --measure` to measure latency and loss \
              between all hosts. Check the cables, ports and switches between the affected \
              hosts, and other traffic on the same network interface. The limits are set in \
              `links[].limits` of the spec. If every link loses packets, add one on another \
              network to the spec and approve the change."
    }
    DeviceNotVoting {
        means: "The spec is applied, but a member does not count the QDevice's votes. The \
                cluster survives fewer failures than it should.",
        act: "Check `systemctl status corosync-qdevice` on the affected members, and \
              `systemctl status corosync-qnetd` on the witness. On each member, \
              `corosync-qdevice-tool -s` must show Connected. The witness must accept \
              connections on TCP port 5403. The agent restarts a daemon that has exited. A \
              disabled daemon stays off until you or a change enable it."
    }
    Held {
        means: "The boot check blocks corosync on this host. While the host was off, the \
                cluster switched to a corosync.conf that no longer lists it.",
        act: "If pvecm-operator removed the node, the host archives its cluster files once it is in \
              contact with pvecm-operator. After `pvecm delnode`, remove the node from the spec and \
              approve the change. If pvecm-operator has forgotten the host, first add it to the spec \
              again. If the cluster lists the node again, run `pvecm-agent gate` on \
              the host to repeat the boot check, and then `systemctl start corosync`."
    }
    Outrun {
        means: "corosync exited because its `config_version` is lower than that of the other \
                members. It exits with code 0 and logs only one line about it.",
        act: "Wait: the agent fetches corosync.conf from the other members and starts corosync \
              with it, retrying every minute. If the problem persists, check that the host is not \
              paused, that pvecm-agent-gate.service is not masked, and that a member is reachable. \
              Run `pvecm-agent gate` on the host to see the details."
    }
    NotReady {
        means: "On a member, /etc/pve is not mounted or not writable, or corosync has no \
                quorum. On a witness, corosync-qnetd is not running or a certificate could \
                not be issued. The message says which.",
        act: "On a member, check `systemctl status pve-cluster corosync` and `pvecm status`. On a \
              witness, check `systemctl status corosync-qnetd` and the agent's log. Start what is \
              not running."
    }
    DoesNotAnswer {
        means: "The agent has waited more than 10 seconds for /etc/pve or corosync to \
                respond. The rest of the host's status is from before that.",
        act: "Check `journalctl -u pve-cluster -u corosync` on that host. If /etc/pve stays \
              blocked while corosync has quorum, run `systemctl restart pve-cluster`. The \
              agent continues without a restart."
    }
    LinkFaults {
        means: "A corosync link from this host to another member is not connected.",
        act: "`kubectl pvecm status CLUSTER --links` names the link and the peer. Check that \
              the peer is running, then the cables, the switches and the firewall rules for \
              the link's UDP port."
    }
    ChangeRefused {
        means: "The agent does not accept a change, for example because it cannot read or \
                verify the plan. The stage has not started on this host.",
        act: "The condition's message gives the cause. Run `pvecm-agent doctor` on that host, and \
              upgrade the agent if it is older than pvecm-operator. If it cannot read the PveHost, \
              correct the field that the message names. A join that missed its deadline is planned \
              again automatically."
    }
    Refused {
        means: "A check before the last stage failed, so the stage did not start and changed \
                nothing on this host.",
        act: "Fix the cause that the condition's message names. `kubectl pvecm explain CLUSTER` \
              shows whether pvecm-operator retries the change. The host keeps this reason until \
              its next stage."
    }
    NotFormed {
        means: "There is no cluster yet.",
        act: "Nothing while the cluster is being created. Otherwise the reason of `Ready` says \
              what is missing."
    }
    Quorate {
        means: "The cluster has quorum.",
        act: "Nothing."
    }
    SplitBrain {
        means: "Two partitions of the cluster have quorum at the same time. Each can write \
                /etc/pve and start the guests of the other.",
        act: "Power off the nodes of all partitions but one. Repair the network before you \
              start them again. `kubectl pvecm whatif CLUSTER` then shows whether \
              corosync.conf allows a split brain; `pvecm expected` can also cause one."
    }
    EditedElsewhere {
        means: "A managed setting, or one host's corosync.conf or running daemon, was changed \
                outside pvecm-operator. `kubectl pvecm status CLUSTER` shows each affected \
                setting with its value in the spec, in /etc/pve, on the disk and in the \
                daemon.",
        act: "Wait, unless the reason of `Ready` asks for something, such as an approval. \
              pvecm-operator reverts managed settings with a normal change, and syncs a host's disk and \
              daemon with /etc/pve. It does not while `rollout.drift` is Report or the cluster is \
              paused. Settings that the spec does not manage keep their values in /etc/pve. To \
              keep an edit, run `kubectl pvecm manual-edit keep`."
    }
    DriftReported {
        means: "A managed setting, or one host's corosync.conf or running daemon, was changed \
                outside pvecm-operator. `rollout.drift` is Report, so pvecm-operator shows the \
                difference and does not revert it.",
        act: "Review the difference with `kubectl pvecm status CLUSTER`. Then revert the edit \
              manually, or set `rollout.drift` to Correct. To keep an edit of /etc/pve that \
              corosync has loaded, add it to the spec."
    }
}
