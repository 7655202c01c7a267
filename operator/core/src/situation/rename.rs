//! A node's two names.

use crate::ids::NodeName;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rename {
    pub from: NodeName,
    pub to: NodeName,
}

impl Rename {
    pub const fn new(from: NodeName, to: NodeName) -> Self {
        Self { from, to }
    }
}
