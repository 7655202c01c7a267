//! Self-repair: what the agent corrects on its host without a change.

pub(crate) mod authkey_cleanup;
pub(crate) mod backoff;
pub(crate) mod missed_reload;
pub(crate) mod outdated_config;
pub(crate) mod pause;
pub(crate) mod rearm_ha;
pub(crate) mod rejoin;
pub(crate) mod release_lock;
pub(crate) mod restart_qdevice;
pub(crate) mod restore_expected_votes;
pub(crate) mod ssh_keys;
