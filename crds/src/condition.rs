//! The names of condition types and reasons. The reasons of guards are named by the guards.

/// Types of conditions.
pub mod kind {
    /// The spec is in force everywhere and everything is healthy.
    pub const READY: &str = "Ready";
    /// Work is going on.
    pub const RECONCILING: &str = "Reconciling";
    /// A person is needed; the reason says for what.
    pub const STALLED: &str = "Stalled";
    /// The cluster, or this host's part of it, has quorum.
    pub const QUORATE: &str = "Quorate";
    /// The agents of all hosts are heard.
    pub const HOSTS_CONNECTED: &str = "HostsConnected";
    /// What is in force is not what the last change left.
    pub const DRIFTED: &str = "Drifted";
    /// Nothing new is started.
    pub const PAUSED: &str = "Paused";
    /// On a host: the last stage is in force.
    pub const APPLIED: &str = "Applied";
    /// Every configured link is connected and good, between all members or from this host.
    pub const LINKS_HEALTHY: &str = "LinksHealthy";
    /// On a host that has become a member, until it is so: the cluster has its keys.
    pub const KEYS_SHARED: &str = "KeysShared";
    /// On a host, and only while it is false: sshd lets root log in with a key.
    pub const ROOT_LOGIN_ALLOWED: &str = "RootLoginAllowed";
    /// On a host, written by the operator: the agent's heartbeat is fresh.
    pub const CONNECTED: &str = "Connected";
}

/// Makes the constant of each reason, and its page from the same table: no reason without one.
macro_rules! reasons {
    ($($name:ident = $reason:literal { means: $means:literal, act: $act:literal })+) => {
        $(#[doc = $means] pub const $name: &str = $reason;)+
        /// The page of every reason. None of them is a stop by a guard, so none prevents an outage.
        pub const PAGES: &[Page] =
            &[$(Page { reason: $reason, means: $means, prevents: "", act: $act }),+];
    };
}

/// Reasons that are no guard's. Those of guards and blockers are named by `pvecm-core`.
pub mod reason {
    use pvecm_core::explain::Page;

    reasons! {
        AS_WANTED = "AsWanted" {
            means: "All is as wanted.",
            act: "Nothing."
        }
        CHANGE_IN_PROGRESS = "ChangeInProgress" {
            means: "A change is being carried out.",
            act: "Nothing: `kubectl pvecm history CLUSTER` shows how far it got."
        }
        KEYS_NOT_SHARED = "KeysNotShared" {
            means: "The host has become a member, but the cluster does not have its ssh keys and certificates yet.",
            act: "Nothing for two minutes. After that, check that the host is not paused, and look at the agent's log on it."
        }
        KEY_SHARING_FAILED = "KeySharingFailed" {
            means: "The host has become a member, but its certificate and SSH keys could not be set up. Its web interface, consoles and migrations may not work. Other changes continue.",
            act: "The message contains the error of `pvecm updatecerts`. Fix its cause, then run `pvecm updatecerts --force` on the host, or wait for the agent's next attempt. The agent then reloads pvedaemon and pveproxy."
        }
        WAITING_FOR_APPROVAL = "WaitingForApproval" {
            means: "A change waits for approval. No host has begun with it.",
            act: "Look at it with `kubectl pvecm plan CLUSTER --diff`, and approve it with `kubectl pvecm approve CHANGE`, by the name that `plan` shows. If it waits only because of `rollout.maxRisk`, you can also raise that in the spec. To drop the change, change the spec back."
        }
        WAITING_FOR_HOST = "WaitingForHost" {
            means: "A stage has begun, and a host has not confirmed it yet.",
            act: "Nothing until `rollout.confirmTimeoutSeconds` have passed: if the stage does not work, the hosts undo it by themselves. After that, look at the agent's log on the host that is named."
        }
        INVALID_SPEC = "InvalidSpec" {
            means: "The spec breaks a rule that the API server cannot check.",
            act: "Correct the field that the sentence names."
        }
        NAME_TAKEN = "NameTaken" {
            means: "Another PveCluster in this namespace had the same cluster name first. The operator does nothing for this one.",
            act: "Create this one again with another `spec.clusterName`, or in another namespace. If this is the one that you want, delete the other one."
        }
        API_ERROR = "ApiError" {
            means: "The API server failed or refused the operator.",
            act: "Nothing if it passes: it is tried again with growing pauses. If it stays, compare the operator's ClusterRole with the chart's."
        }
        OBJECT_UNREADABLE = "ObjectUnreadable" {
            means: "The PveCluster or one of its changes has a value that the operator cannot \
                read. The operator does nothing for this cluster. Hosts finish or roll back a \
                running stage, and other clusters are not affected.",
            act: "If a newer version wrote the object, upgrade the operator. Otherwise correct the \
                field that the message names with `kubectl edit`, and add `--subresource=status` \
                for a status field. You can also delete a PveChange that has ended or has not \
                started."
        }
        INTERNAL_ERROR = "InternalError" {
            means: "The operator met a defect of its own.",
            act: "Report it with the operator's log. The cluster goes on as it is."
        }
        ROLLED_BACK = "RolledBack" {
            means: "The hosts undid the last change. What was in force before is in force again.",
            act: "The condition's message names the host and what did not work there: fix that. The operator tries the change twice more by itself, and after that when the spec changes or you delete the PveChange."
        }
        FAILED = "Failed" {
            means: "The last change is neither in force nor undone: the hosts found something else in force than what they wrote, or hosts or links were lost without which it cannot be undone.",
            act: "Compare corosync.conf on the hosts with `kubectl pvecm plan CLUSTER --diff`, correct what differs, and then delete that PveChange."
        }
        PAUSED = "Paused" {
            means: "No new change begins: `rollout.paused` of the cluster, or `spec.paused` of the host, is true.",
            act: "Run `kubectl pvecm resume CLUSTER`, or set the field to false where the spec is kept, for example in Git."
        }
        NOT_PAUSED = "NotPaused" {
            means: "Changes are carried out.",
            act: "Nothing."
        }
        HEARTBEAT_FRESH = "HeartbeatFresh" {
            means: "The heartbeat is fresh.",
            act: "Nothing."
        }
        HEARTBEAT_STALE = "HeartbeatStale" {
            means: "An agent has sent no heartbeat for a while.",
            act: "On that host, check that it is up, that `systemctl status pvecm-agent` shows the agent running, and that it reaches the API server."
        }
        NEVER_SEEN = "NeverSeen" {
            means: "No heartbeat was ever seen.",
            act: "Enrol the hosts with `kubectl pvecm host enrol NAME` and start their agents."
        }
        UNKNOWN = "Unknown" {
            means: "Nothing is known yet.",
            act: "Nothing for a minute after the operator's start; then look at the agents."
        }
        NODE_UNHEALTHY = "NodeUnhealthy" {
            means: "The spec is in force, but a node has a problem: its agent is not heard, corosync does not run there, it is not quorate, or it cannot write /etc/pve. Or the node is declared dead and still in the spec.",
            act: "Look at `systemctl status pvecm-agent corosync pve-cluster` on the node that is named. Take a dead node out of `spec.nodes`."
        }
        LINKS_DEGRADED = "LinksDegraded" {
            means: "A link works, but it is slow or loses packets. corosync has to send lost packets again, and the whole cluster waits for them.",
            act: "`kubectl pvecm status CLUSTER --links --measure` measures the links between all hosts once and prints the figures. Check cables, ports and switches between the hosts that are named, and other traffic on the same network card. `links[].limits` in the spec says how slow or lossy a link may be."
        }
        DEVICE_NOT_VOTING = "DeviceNotVoting" {
            means: "The spec is in force, but a member does not count the votes of the QDevice. The cluster survives fewer failures than it should.",
            act: "Look at `systemctl status corosync-qdevice` on the members that are named, and at `systemctl status corosync-qnetd` on the witness. On each member, `corosync-qdevice-tool -s` must say Connected, and the witness must accept connections on TCP port 5403. The agent restarts a daemon that has ended. A daemon that is disabled stays off until you, or a change, enable it."
        }
        HELD = "Held" {
            means: "corosync is not started on this host: while the host was off, the cluster moved on to a corosync.conf that does not list it any more.",
            act: "Nothing if the node was removed: the host puts its cluster files away once it hears from the operator. If the cluster lists the node again, run `pvecm-agent gate` on that host, which asks the others again, and then `systemctl start corosync`."
        }
        OUTRUN = "Outrun" {
            means: "corosync ended by itself, because it was started with a lower `config_version` than the other members run. It exits with code 0 and leaves only one line in its journal.",
            act: "Nothing: the agent asks the other members for their file and starts corosync with it. It tries again each minute. If the problem stays, the agent reached nobody: check the network, and run `pvecm-agent gate` on that host to see what it says."
        }
        NOT_READY = "NotReady" {
            means: "On a member, /etc/pve is not mounted or not writable, or corosync has no \
                    quorum. On a witness, corosync-qnetd is not running or a certificate could \
                    not be issued. The message says which.",
            act: "On a member, check `systemctl status pve-cluster corosync` and `pvecm status`. \
                  On a witness, check `systemctl status corosync-qnetd` and the agent's log."
        }
        DOES_NOT_ANSWER = "DoesNotAnswer" {
            means: "The agent has waited more than 10 seconds for /etc/pve or corosync to \
                    respond. The rest of the host's status is from before that.",
            act: "Check `journalctl -u pve-cluster -u corosync` on that host. If /etc/pve stays \
                  blocked while corosync has quorum, run `systemctl restart pve-cluster`. The \
                  agent continues without a restart."
        }
        LINK_FAULTS = "LinkFaults" {
            means: "A corosync link from this host to another member is not connected.",
            act: "`kubectl pvecm status CLUSTER --links` names the link and the peer. Check that \
                  the peer is running, then the cables, the switches and the firewall rules for \
                  the link's UDP port."
        }
        CHANGE_REFUSED = "ChangeRefused" {
            means: "The agent does not accept a PveChange, for example because it cannot read or \
                    verify the plan. The stage has not started on this host.",
            act: "The condition's message gives the cause. Run `pvecm-agent doctor` on that host, \
                  and upgrade the agent if it is older than the operator."
        }
        REFUSED = "Refused" {
            means: "A check before the last stage failed, so the stage did not start and changed \
                    nothing on this host.",
            act: "Fix the cause that the condition's message names. `kubectl pvecm explain \
                  CLUSTER` shows whether the operator retries the change."
        }
        NOT_FORMED = "NotFormed" {
            means: "There is no cluster yet.",
            act: "Nothing unless the cluster is stalled as well: then that reason says what is missing."
        }
        QUORATE = "Quorate" {
            means: "The cluster has quorum.",
            act: "Nothing."
        }
        SPLIT_BRAIN = "SplitBrain" {
            means: "Two partitions of the cluster have quorum at the same time. Each can write /etc/pve and start the guests of the other.",
            act: "Power off the nodes of all partitions but one. Repair the network before you start them again. `kubectl pvecm whatif CLUSTER` then shows whether corosync.conf allows a split brain; `pvecm expected` can also cause one."
        }
        EDITED_ELSEWHERE = "EditedElsewhere" {
            means: "Somebody changed a setting that the spec manages, or the file or daemon of a single host, without the operator. `kubectl pvecm status CLUSTER` shows each of these settings with its value in the spec, in /etc/pve, on the disk and in the daemon.",
            act: "Nothing, unless `rollout.drift` is Report. The operator puts back what the spec manages by an ordinary change, and gives a host's disk and daemon what /etc/pve has. Settings that the spec does not name stay as they are in /etc/pve. To keep an edit, write it into the spec."
        }
        DRIFT_REPORTED = "DriftReported" {
            means: "Somebody changed a setting that the spec manages, or the file or daemon of a single host, without the operator. `rollout.drift` is Report, so the operator shows the difference and does not put it back.",
            act: "Look at the difference with `kubectl pvecm status CLUSTER`. Then undo the edit by hand, write it into the spec, or set `rollout.drift` to Correct."
        }
    }

    /// The page of a reason that is no guard's.
    #[must_use]
    pub fn page(reason: &str) -> Option<&'static Page> {
        PAGES.iter().find(|page| page.reason == reason)
    }
}
