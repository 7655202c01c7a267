//! A nodelist entry together with its host's report.

use crate::conf::Node;
use crate::ids::HostName;
use crate::situation::observed::HostView;

/// A nodelist entry and its host.
#[derive(Debug, Clone, Copy)]
pub(super) struct Member<'a> {
    pub node: &'a Node,
    pub host: &'a HostName,
    pub view: &'a HostView,
}
