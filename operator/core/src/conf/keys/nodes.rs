//! `nodelist.node`.

use super::key::{Key, Section, live, refused, silent};
use super::kind::{Kind, Number, Unit, Width};

pub(super) const SECTIONS: &[Section] = &[Section { path: "nodelist.node", keys: NODE }];

const NODE: &[Key] = &[
    // A link can be added to or removed from all nodes live. Changing a node's address on an
    // existing link makes corosync reject the whole file.
    Key::new(
        "ringX_addr",
        Kind::Address,
        "none: the node is not on this link",
        refused("corosync.md 5.2"),
    ),
    // udp and udpu accept all 32 bits. knet requires an ID of at most 65535. After a change, the
    // node keeps its old ID until it restarts, and the other nodes drop it (corosync.md 5.1).
    Key::new(
        "nodeid",
        Kind::Number(Number::of(Width::U32).accepts(1, 65_535)),
        "none (required by knet); derived from the address with udp and udpu",
        silent("corosync.md 5.1"),
    ),
    Key::new(
        "name",
        Kind::Text("the machine's host name"),
        "none (required by Proxmox VE, and with multiple links)",
        live("corosync.md 5.1"),
    ),
    Key::new(
        "quorum_votes",
        Number::of(Width::U32).unit(Unit::Votes).any(),
        "1",
        live("corosync.md 5.7"),
    ),
];
