//! Link quality: measurements of network paths, their limits, and the classes derived from them.

pub mod advice;
mod class;
mod firewall;
mod path;
mod watch;

pub use class::LinkClass;
pub use firewall::Passage;
pub use path::{Large, Limits, Measured, RoundTrips};
pub use watch::{LinkWatch, Pings};
