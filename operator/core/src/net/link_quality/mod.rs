//! Link quality: measurements of network paths, their limits, and the classes derived from them.

pub mod advice;
mod class;
mod firewall;
mod limits;
mod loss;
mod path;
mod watch;

pub use class::LinkClass;
pub use firewall::Passage;
pub use limits::Limits;
pub use loss::Loss;
pub use path::{Large, Measured, RoundTrips};
pub(crate) use watch::KEEPS_GOING_DOWN;
pub use watch::{LinkWatch, Pings};

/// The words that follow the path or address in the refusal of a stage by a measurement. The operator
/// does not retry such a stage. They never change, because agents pass a refusal on as text.
pub const UNFIT: &str = "is unfit for corosync";
