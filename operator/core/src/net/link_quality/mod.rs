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
pub use watch::{LinkWatch, Pings};
