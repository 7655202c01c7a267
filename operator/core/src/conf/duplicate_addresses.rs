//! Detects duplicate node addresses, including different spellings of one address.
//!
//! corosync accepts a file with a duplicate address and isolates one of the two nodes
//! (corosync.md 9.1).

use std::collections::BTreeSet;
use std::net::Ipv6Addr;

use memchr::memchr;

use super::config::Config;
use crate::ids::NodeId;

/// A normalised address, in which `fd00::1` equals `fd00:0::1`. IPv4 addresses have only one
/// spelling, so they are compared literally, as are host names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Normalized<'a> {
    Ipv6(Ipv6Addr),
    Literal(&'a str),
}

impl<'a> Normalized<'a> {
    fn of(spelling: &'a str) -> Self {
        let ipv6 = memchr(b':', spelling.as_bytes()).and_then(|_| spelling.parse().ok());
        ipv6.map_or(Normalized::Literal(spelling), Normalized::Ipv6)
    }
}

/// Finds a new address that another node already uses, in the file or in `new`, and returns it with
/// that node. A node may reuse its own address on another link, because the ports differ
/// (corosync.md 6.1).
///
/// Only the new addresses are sorted, since the file has up to eight times as many.
pub(super) fn taken<'a>(
    config: &Config<&'a str>,
    new: impl Iterator<Item = (&'a str, NodeId)>,
) -> Option<(&'a str, NodeId)> {
    let mut new: Vec<_> =
        new.map(|(spelling, id)| (Normalized::of(spelling), id, spelling)).collect();
    new.sort_unstable();
    let shared = new.windows(2).find(|pair| pair[0].0 == pair[1].0 && pair[0].1 != pair[1].1);
    if let Some(pair) = shared {
        return Some((pair[1].2, pair[0].1));
    }
    // After the check above, equal new addresses belong to the same node, so the binary search may
    // return any of them. A link usually has its own subnet, so the bounds check skips the
    // addresses of all other links.
    let bounds = new.first()?.0..=new.last()?.0;
    let used = config.nodes.iter().flat_map(|node| node.addresses.values().map(|a| (*a, node.id)));
    used.into_iter().find_map(|(address, owner)| {
        let name = Normalized::of(address);
        if !bounds.contains(&name) {
            return None;
        }
        let at = new.binary_search_by_key(&name, |(name, ..)| *name).ok()?;
        let (_, new_owner, spelling) = new[at];
        (new_owner != owner).then_some((spelling, owner))
    })
}

/// Returns the first duplicate address.
pub(super) fn twice<'a>(addresses: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let mut known = BTreeSet::new();
    addresses.into_iter().find(|address| !known.insert(Normalized::of(address)))
}
