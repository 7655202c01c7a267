//! The list of all kinds of change.

macro_rules! kinds {
    ($($kind:ident,)+) => {
        /// A kind of change. Each has a folder in `kinds`, and a file in the agent's `kinds`. A plan
        /// combines stages of several kinds: a join also sends the authkey.
        ///
        /// The agent matches on it exhaustively, so it is not part of the stable API.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Kind { $($kind,)+ }

        impl Kind {
            /// In the order in which their guards run.
            pub(crate) const ALL: &[Self] = &[$(Self::$kind),+];
        }
    };
}

kinds! {
    Restore, Rejoin, Rescue, Reunite, Detach, Pmxcfs, Trust, Files, Form, Join, Remove,
    Recover, Qdevice, Reload, Restart, Authkey, Datacenter, Ha, Address, Rename, Refresh,
}

impl Kind {
    /// Whether it starts without a consistent cluster.
    pub(crate) const fn is_repair(self) -> bool {
        match self {
            Self::Restore
            | Self::Rejoin
            | Self::Rescue
            | Self::Reunite
            | Self::Detach
            | Self::Pmxcfs
            | Self::Trust
            | Self::Files => true,
            Self::Form
            | Self::Join
            | Self::Remove
            | Self::Recover
            | Self::Qdevice
            | Self::Reload
            | Self::Restart
            | Self::Authkey
            | Self::Datacenter
            | Self::Ha
            | Self::Address
            | Self::Rename
            | Self::Refresh => false,
        }
    }
}
