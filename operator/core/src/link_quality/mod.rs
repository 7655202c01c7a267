//! Link quality: measurements of network paths, their limits, and the classes derived from them.

pub mod advice;
mod class;
mod firewall;
mod path;

pub use class::{LinkClass, LinkWatch, Pings};
pub use firewall::Passage;
pub use path::{Large, Limits, Measured, RoundTrips};
