//! What the hosts are asked before a move or a rename, and what they answer (ADR 31).

use std::collections::BTreeSet;
use std::net::IpAddr;

use ipnet::IpNet;

use super::rename::Rename;
use crate::ids::NodeName;

/// The addresses and names that the spec takes away from members.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Intent {
    pub moves: Vec<AddressMove>,
    pub gateway: Option<IpAddr>,
    pub renames: Vec<Rename>,
    /// The places that the administrator has accepted.
    pub accepted: Vec<String>,
}

/// A management address and its successor, each with its prefix length.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AddressMove {
    pub node: NodeName,
    pub from: IpNet,
    pub to: IpNet,
}

/// What a host has found when it tried an intent on copies of its files, and searched for other users.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Rehearsal {
    pub intent: Intent,
    /// Why the host would refuse its edits.
    pub refusals: Vec<String>,
    /// Why the host cannot keep its gateway, if the intent has no other.
    pub gateway_refusal: Option<String>,
    /// The uses that are not accepted.
    pub uses: BTreeSet<Use>,
    /// The firewall admits the host's former network only because that is its management network.
    pub shuts_out_former_network: bool,
}

/// A place that has an address or a name which is to go.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Use {
    /// A file and its line, or an entry of the kernel such as `socket:ceph-osd`.
    pub place: String,
    /// The address, network or name, as it stands there.
    pub what: String,
}

impl Use {
    /// Whether this is the accepted place, or a line of the accepted file.
    pub(crate) fn is_accepted_by(&self, accepted: &str) -> bool {
        self.place
            .strip_prefix(accepted)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with(':'))
    }
}
