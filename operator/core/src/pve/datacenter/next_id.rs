//! The IDs that Proxmox VE accepts for a new guest.

use std::ops::Range;

use super::document::Document;
use super::schema::NEXT_ID;
use super::value::boolean;

/// What `next-id` enforces. Without `enforce=1`, it only affects which ID Proxmox VE suggests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NextId {
    /// The IDs that a new guest may have.
    pub allowed: Range<u32>,
    /// An ID that a guest has had is refused too.
    pub refuses_used: bool,
}

impl NextId {
    /// All guest IDs.
    pub const ALL: Range<u32> = 100..1_000_000_000;
}

impl Document {
    /// Reads `next-id`. `None` if it has an unknown property or value.
    pub fn next_id(&self) -> Option<NextId> {
        let line = self.entry("next-id").map_or(&[][..], |entry| entry.value);
        let values = NEXT_ID.read(std::str::from_utf8(line).ok()?).ok()?;
        let is_on = |key| values.get(key).is_some_and(|value| boolean(value) == Some(true));
        if !is_on("enforce") {
            return Some(NextId { allowed: NextId::ALL, refuses_used: false });
        }
        let bound = |key, default: u32| values.get(key).map_or(Some(default), |it| it.parse().ok());
        let lower = bound("lower", 100)?.max(NextId::ALL.start);
        let upper = bound("upper", 1_000_000)?.min(NextId::ALL.end);
        Some(NextId { allowed: lower..upper, refuses_used: is_on("unique") })
    }
}
