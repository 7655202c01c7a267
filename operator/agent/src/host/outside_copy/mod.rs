//! What the agent and its `copy` commands share: the settings, the hold after a restore, and the search
//! for old system disks (ADR 40).

pub(crate) mod database;
pub(crate) mod hold;
pub(crate) mod old_machines;
pub(crate) mod record;
pub(crate) mod settings;

/// The agent's files from a restored copy. `pvecmctl rebuild` reads this directory.
pub(crate) const RESTORED: &str = "/var/lib/pvecm-agent/restored";
