//! The pvecm-server that this host may run.

use super::error::HostError;

/// Access to this host's own server.
pub trait LocalServer: Send + Sync {
    /// The ID of the server, if one is installed and not retired.
    fn id(&self) -> Option<String>;
    /// Stops the server for good. Its commands then print the reason.
    fn retire(&self, reason: &str) -> Result<(), HostError>;
}
