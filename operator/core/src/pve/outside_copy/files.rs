//! What a hold reads from /etc/pve, and what it writes there.

use crate::pve::guest_config::GuestConfig;

/// A guest's present configuration.
#[derive(Debug)]
pub(super) struct Guest<'a> {
    pub id: u32,
    pub node: &'a str,
    pub is_container: bool,
    pub config: GuestConfig,
}

/// A file's new text. `None` removes it.
pub type Write = (String, Option<String>);
