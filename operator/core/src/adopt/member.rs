//! A nodelist entry together with its host's report.

use crate::conf::Node;
use crate::ids::HostName;
use crate::observed::HostView;

/// A nodelist entry and its host.
#[derive(Debug, Clone, Copy)]
pub(super) struct Member<'a> {
    pub node: &'a Node,
    pub host: &'a HostName,
    pub view: &'a HostView,
}

impl Member<'_> {
    /// Whether the report describes the host as it is now.
    pub(super) const fn is_current(&self) -> bool {
        self.view.connected && self.view.unreadable.is_none()
    }
}
