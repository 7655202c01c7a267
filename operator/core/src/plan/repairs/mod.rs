//! Repairs that start from the running configuration, because the hosts' files give no consistent
//! baseline. They change no value in any daemon that has quorum.

pub(super) mod rejoin;
pub(super) mod restore;
mod stage;
mod unmanaged;
