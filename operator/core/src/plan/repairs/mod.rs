//! Repairs that start from the running configuration, because the hosts' files give no consistent
//! baseline. They take nothing away from any daemon that has quorum.

mod members;
pub(super) mod rejoin;
pub(super) mod rescue;
pub(super) mod restore;
mod stage;
mod unmanaged;
