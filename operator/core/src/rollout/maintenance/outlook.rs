//! What a node's maintenance means for its running guests.

use std::collections::BTreeSet;

use crate::pve::guest_needs::NeedKind;
use crate::situation::guest_table::{Fate, GuestTable, Halt, Recovery};

/// The running guests of one node, by what starts them after a reboot.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Outlook {
    /// Those with `onboot`, and those of HA.
    pub restarted: BTreeSet<u32>,
    /// Those of HA.
    pub of_ha: BTreeSet<u32>,
    /// The others.
    pub staying_off: BTreeSet<u32>,
    /// The guests of HA that another node cannot start, or may be unable to.
    pub unmovable: Vec<Unmovable>,
}

/// Guests of HA with one reason to stay on their node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unmovable {
    /// Their IDs.
    pub guests: BTreeSet<u32>,
    /// A clause that names them and the reason.
    pub message: String,
    /// HA's maintenance mode cannot empty the node.
    pub is_certain: bool,
}

impl Outlook {
    /// `others` are the nodes that stay up. `None` if the node's guests are unknown.
    pub fn new(table: &GuestTable, node: &str, others: &[&str]) -> Option<Self> {
        let mut outlook = Self::default();
        for guest in table.guests_of(node)?.iter().filter(|it| it.is_running() != Some(false)) {
            if guest.is_started_by_ha() {
                outlook.of_ha.insert(guest.id);
            }
            if guest.is_started_by_ha() || guest.is_started_at_boot() {
                outlook.restarted.insert(guest.id);
            } else {
                outlook.staying_off.insert(guest.id);
            }
        }
        outlook.unmovable = table.fates(node, others)?.into_iter().filter_map(unmovable).collect();
        Some(outlook)
    }
}

fn unmovable(Fate { recovery, guests, named }: Fate<'_>) -> Option<Unmovable> {
    let (message, is_certain) = match recovery {
        // Unlike a recovery, a migration by HA tries to copy a local disk.
        Recovery::Impossible(why) => (
            format!("no other node can start HA's {named}, because {why}"),
            why.need.kind != NeedKind::LocalDisk,
        ),
        Recovery::Uncertain(why) => (format!("HA may fail to move {named}, because {why}"), false),
        Recovery::NotKnown(why) => {
            (format!("it is not known whether HA moves {named}, because {why}"), false)
        }
        // HA is disarmed or an LRM restarts. The maintenance has its own checks for both.
        Recovery::Halted(Halt::Frozen) | Recovery::Unmanaged | Recovery::On(_) => return None,
        Recovery::Halted(why) | Recovery::MayHalt(why) => {
            (format!("HA may fail to move {named}, because {why}"), false)
        }
    };
    Some(Unmovable { guests, message, is_certain })
}
