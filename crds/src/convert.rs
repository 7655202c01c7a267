//! Conversion between API objects and the validated types of `pvecm-core`.

mod absence;
mod adopted;
mod catalog;
mod change_record;
mod changed_settings;
mod claim;
mod cluster_state;
mod counters;
mod desired;
mod file_history;
mod guest_import;
mod guest_table;
mod health;
mod host;
mod host_edit;
mod limits;
mod maintenance;
mod maintenance_run;
mod migration;
mod name_conflict;
mod observed;
mod past_configs;
mod plan;
mod qdevice;
mod rehearsal;
mod removal;
mod repair;
mod step;
mod temporary_votes;
mod unreadable;
mod variants;

use pvecm_core::ids::IdError;

pub use adopted::{LeftOut, adopted};
pub use catalog::host_catalog;
pub use change_record::{InvalidObject, open_change};
pub use changed_settings::ChangedSettings;
pub use claim::Claims;
pub use cluster_state::{ClusterObjects, HostObject, WitnessObject, witness_entry};
pub use desired::{desired, dissolves};
pub use health::host_health;
pub use host::host_view;
pub use limits::{limits_to_core, stated_limits};
pub use observed::{HostNotUnderstood, met, observed, observed_with_unreadable};
pub use past_configs::{left, texts, was_in_force};
pub use plan::{plan_from_core, plan_stages, stage_from_core, stage_to_core};
pub use pvecm_core::situation::desired::InvalidSpec;
pub use qdevice::{Holder, witness_view};
pub use unreadable::host_view_or_unreadable;

/// Why an object that the API server accepted could not be read or written.
#[derive(Debug, thiserror::Error)]
pub enum ConvertError {
    /// A name, ID or digest is invalid.
    #[error("{0} has an invalid value")]
    Id(&'static str, #[source] IdError),
    /// A number does not fit into the target type.
    #[error("{0} has a number that is out of range")]
    Number(&'static str),
    /// An address in CIDR form is invalid.
    #[error("{0} has an invalid network address")]
    Address(&'static str, #[source] ipnet::AddrParseError),
    /// An IP address is invalid.
    #[error("{0} has an invalid IP address")]
    Ip(&'static str, #[source] std::net::AddrParseError),
    /// A digest does not match the file next to it.
    #[error("{0} has a digest that does not match its contents")]
    Digest(&'static str),
    /// A list names the same thing twice.
    #[error("{0} names `{1}` twice")]
    Twice(&'static str, String),
    /// A field could not be decoded. The string has its path and the cause.
    #[error("{0}")]
    Undecodable(String),
    /// One host reports a change number or `config_version` far above the rest of its cluster.
    #[error("{counter} is {value}, but the cluster's hosts and changes allow at most {limit}")]
    Implausible {
        /// The counter's name.
        counter: &'static str,
        /// The reported value.
        value: u64,
        /// The highest plausible value.
        limit: u64,
    },
}

/// Refuses a partial object.
fn complete(host: &crate::PveHost) -> Result<(), ConvertError> {
    crate::decode::check(host).map_err(|error| ConvertError::Undecodable(error.cause))
}

/// Converts a number between its API type and its core type.
fn number<From, To: TryFrom<From>>(field: &'static str, value: From) -> Result<To, ConvertError> {
    To::try_from(value).map_err(|_| ConvertError::Number(field))
}

/// Converts a counter to the range that the schemas accept.
fn counter(field: &'static str, value: u64) -> Result<i64, ConvertError> {
    match i64::try_from(value) {
        Ok(fits) if fits <= crate::LARGEST => Ok(fits),
        _ => Err(ConvertError::Number(field)),
    }
}

/// Parses a name or digest.
fn id<T: std::str::FromStr<Err = IdError>>(
    field: &'static str,
    text: &str,
) -> Result<T, ConvertError> {
    text.parse().map_err(|why| ConvertError::Id(field, why))
}

/// Validates a node ID or a link number.
fn id_number<T: TryFrom<u32, Error = IdError>>(
    field: &'static str,
    value: i64,
) -> Result<T, ConvertError> {
    T::try_from(number(field, value)?).map_err(|why| ConvertError::Id(field, why))
}
