//! Decides whether an agent's server was replaced, and at which addresses it may be (ADR 32).

use std::collections::BTreeSet;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::change::HostEdit;

/// What an administrator does if the server's node is lost.
pub const REPLACEMENT_STEPS: &str = "If the server's node stays down, replace the server. On another \
    node, run `apt install /var/lib/pvecm-agent/pvecm-server.deb` and then `pvecmctl adopt`. That \
    needs no quorum. If that file is missing, install your own copy of the package";

/// The server that an agent obeys. The agent stores this, and tells it to the other agents.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EnrolledServer {
    /// The digest of the public key of the server's CA.
    pub id: String,
    /// Its URL at the enrolment.
    pub url: String,
    /// The time of the enrolment, in seconds since 1970.
    pub enrolled_seconds: i64,
    /// The IDs of the servers that it has replaced.
    pub replaced: BTreeSet<String>,
}

impl EnrolledServer {
    /// The record after an enrolment. `former` is the server that the new one replaces.
    pub fn new(id: String, url: String, enrolled_seconds: i64, former: Option<Self>) -> Self {
        let mut replaced = BTreeSet::new();
        if let Some(former) = former {
            replaced = former.replaced;
            replaced.insert(former.id);
            replaced.remove(&id);
        }
        Self { id, url, enrolled_seconds, replaced }
    }

    /// Whether another agent's server has replaced this one. Clocks matter only if each has replaced
    /// the other, which takes a restored backup.
    pub fn is_replaced_by(&self, other: &Self) -> bool {
        let is_mutual = self.replaced.contains(&other.id);
        other.replaced.contains(&self.id)
            && (!is_mutual || other.enrolled_seconds > self.enrolled_seconds)
    }
}

/// Updates the addresses of the server's node, in the order in which an agent tries them. No address is
/// forgotten, because the edit may be undone.
pub fn follow_edit(addresses: &mut Vec<IpAddr>, edit: &HostEdit) {
    let (former, new) = match edit {
        HostEdit::AddAddress { address, replaces, .. } => (replaces.as_slice(), address.addr()),
        HostEdit::UseAddress { from, to, .. } => (from.as_slice(), *to),
        HostEdit::RemoveAddresses { addresses: removed } => {
            return addresses.sort_by_key(|address| removed.contains(address));
        }
        HostEdit::Rename { .. } => return,
    };
    if addresses.first().is_some_and(|in_use| former.contains(in_use) && *in_use != new) {
        addresses.retain(|address| *address != new);
        addresses.insert(1, new);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(id: &str, seconds: i64, former: Option<&EnrolledServer>) -> EnrolledServer {
        EnrolledServer::new(id.to_owned(), String::new(), seconds, former.cloned())
    }

    #[test]
    fn every_successor_replaces_a_server_whatever_the_clocks_say() {
        let first = server("a", 9, None);
        let second = server("b", 2, Some(&first));
        let third = server("c", 1, Some(&second));
        assert!(first.is_replaced_by(&second) && first.is_replaced_by(&third));
        assert!(!second.is_replaced_by(&first));
        assert!(!first.is_replaced_by(&server("a", 10, Some(&first))), "a renewal");
        assert!(!first.is_replaced_by(&server("d", 10, None)), "a stranger");
    }

    #[test]
    fn a_restored_server_takes_the_cluster_back() {
        let second = server("b", 2, Some(&server("a", 1, None)));
        let restored = server("a", 3, Some(&second));
        assert!(second.is_replaced_by(&restored) && !restored.is_replaced_by(&second));
    }

    #[test]
    fn the_addresses_follow_only_the_moves_of_the_servers_node() {
        let ip = |last: u8| IpAddr::from([10, 0, 0, last]);
        let mut addresses = vec![ip(1)];
        for (from, to, expected) in
            [(2, 22, &[1][..]), (1, 11, &[11, 1]), (11, 21, &[21, 1, 11]), (21, 11, &[11, 1, 21])]
        {
            let node = "n".parse().unwrap();
            let used =
                HostEdit::UseAddress { node, from: vec![ip(from)], to: ip(to), gateway: None };
            let removed = HostEdit::RemoveAddresses { addresses: vec![ip(from)] };
            for edit in [&used, &used, &removed, &removed] {
                follow_edit(&mut addresses, edit);
            }
            assert_eq!(addresses, expected.iter().copied().map(ip).collect::<Vec<_>>());
        }
    }
}
