//! Condition types and reasons, as they appear in API objects.

/// Types of conditions.
pub mod kind {
    /// The spec is applied on all hosts, and their daemons and links are up. [`HEALTHY`] covers the
    /// other problems.
    pub const READY: &str = "Ready";
    /// The operator is working towards the spec.
    pub const RECONCILING: &str = "Reconciling";
    /// An administrator must intervene. The reason says why.
    pub const STALLED: &str = "Stalled";
    /// The cluster, or this host's partition, has quorum.
    pub const QUORATE: &str = "Quorate";
    /// The agents of all hosts are connected.
    pub const HOSTS_CONNECTED: &str = "HostsConnected";
    /// The active configuration differs from the result of the last change.
    pub const DRIFTED: &str = "Drifted";
    /// The cluster has no problem other than risks. If it is false, the reason is the code of the
    /// first problem.
    pub const HEALTHY: &str = "Healthy";
    /// No new change starts.
    pub const PAUSED: &str = "Paused";
    /// On a host: the last stage is applied.
    pub const APPLIED: &str = "Applied";
    /// Every configured link is connected and good, between all members or from this host.
    pub const LINKS_HEALTHY: &str = "LinksHealthy";
    /// On a new member, and only while it is false: the cluster has the host's SSH keys.
    pub const KEYS_SHARED: &str = "KeysShared";
    /// On a host, and only while it is false: sshd lets root log in with a key.
    pub const ROOT_LOGIN_ALLOWED: &str = "RootLoginAllowed";
    /// On a host, written by the operator: the agent's heartbeat is fresh.
    pub const CONNECTED: &str = "Connected";
    /// On a change, and only while it is true: the change waits for approval.
    pub const WAITING: &str = "Waiting";
}

/// Defines a string constant for each of these variants of `Reason`.
macro_rules! names {
    ($($constant:ident = $variant:ident,)+) => {$(
        #[doc = concat!("The name of [`Reason::", stringify!($variant), "`].")]
        pub const $constant: &str = Reason::$variant.as_str();
    )+};
}

/// The names of the reasons, to compare with stored conditions. Code that writes a condition uses
/// [`pvecm_core::reason::Reason`], which also covers blocked and refused plans.
pub mod reason {
    use pvecm_core::reason::{Page, Reason};

    names! {
        AS_WANTED = AsWanted,
        CHANGE_IN_PROGRESS = ChangeInProgress,
        KEYS_NOT_SHARED = KeysNotShared,
        KEY_SHARING_FAILED = KeySharingFailed,
        WAITING_FOR_APPROVAL = WaitingForApproval,
        WAITING_FOR_HOST = WaitingForHost,
        INVALID_SPEC = InvalidSpec,
        NAME_TAKEN = NameTaken,
        API_ERROR = ApiError,
        OBJECT_UNREADABLE = ObjectUnreadable,
        INTERNAL_ERROR = InternalError,
        ROLLED_BACK = RolledBack,
        FAILED = Failed,
        PAUSED = Paused,
        NOT_PAUSED = NotPaused,
        HEARTBEAT_FRESH = HeartbeatFresh,
        HEARTBEAT_STALE = HeartbeatStale,
        NEVER_SEEN = NeverSeen,
        UNKNOWN = Unknown,
        NODE_UNHEALTHY = NodeUnhealthy,
        LINKS_DEGRADED = LinksDegraded,
        DEVICE_NOT_VOTING = DeviceNotVoting,
        HELD = Held,
        OUTRUN = Outrun,
        NOT_READY = NotReady,
        DOES_NOT_ANSWER = DoesNotAnswer,
        LINK_FAULTS = LinkFaults,
        CHANGE_REFUSED = ChangeRefused,
        REFUSED = Refused,
        NOT_FORMED = NotFormed,
        QUORATE = Quorate,
        SPLIT_BRAIN = SplitBrain,
        EDITED_ELSEWHERE = EditedElsewhere,
        DRIFT_REPORTED = DriftReported,
    }

    /// The help texts of these reasons.
    pub const PAGES: &[Page] = Reason::PAGES;

    /// Finds the help text for one of these reasons.
    pub fn page(reason: &str) -> Option<&'static Page> {
        PAGES.iter().find(|page| page.reason == reason)
    }
}
