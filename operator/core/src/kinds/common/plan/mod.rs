//! What the planners of all kinds share: the starting point (`baseline`, `context`), the stages
//! (`builder`, `vote_steps`), and the reasons not to plan (`preflight`).

pub(crate) mod addresses;
pub(crate) mod baseline;
pub(crate) mod builder;
pub(crate) mod context;
pub(crate) mod corosync_build;
pub(crate) mod host_stage;
pub(crate) mod managed_keys;
pub(crate) mod name_resolution;
pub(crate) mod preflight;
pub(crate) mod qdevice_takeover;
pub(crate) mod quorum_options;
pub(crate) mod repair_stage;
pub(crate) mod temporary_timers;
pub(crate) mod transport;
pub(crate) mod vote_steps;
