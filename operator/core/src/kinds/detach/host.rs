//! What keeps a node without quorum from becoming standalone.

use std::collections::BTreeSet;

use crate::pve::references::Reference;
use crate::situation::separation::outlasts_removal;

/// The node's guests that the other nodes' HA would start a second time.
pub fn ha_guests(references: &BTreeSet<Reference>) -> impl Iterator<Item = &str> {
    references.iter().filter(|it| outlasts_removal(it)).map(|it| it.name.as_str())
}
