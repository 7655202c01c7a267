//! Plans that change the settings of a running cluster.

pub mod authkey;
pub mod datacenter;
pub mod full_restart;
pub mod logging;
pub mod obsolete_keys;
pub mod rolling_restart;
pub mod totem;
pub mod transport;
