//! What the hosts are asked before a move or a rename, and what they answer (ADR 31).

use std::collections::BTreeSet;
use std::net::IpAddr;

use ipnet::IpNet;

use super::host_setup::Rename;
use super::input::Situation;
use super::renames::Progress;
use crate::ids::{HostName, NodeName};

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

impl<'a> Situation<'a> {
    /// `None` if no member is to lose an address or a name. It stays the same during a move.
    #[doc(hidden)]
    #[must_use]
    pub fn intent(self) -> Option<Intent> {
        let moves: Vec<_> = self
            .desired
            .nodes
            .iter()
            .filter_map(|node| self.moves_of(&node.host))
            .flatten()
            .collect();
        let is_member = |host| self.observed.hosts.get(host).is_some_and(|view| !view.is_empty());
        let due = self.open_renames().filter(|it| it.progress == Progress::NotBegun);
        let renames: Vec<_> = due
            .filter(|it| is_member(it.host))
            .map(|it| Rename::new(it.from.clone(), it.to.clone()))
            .collect();
        let gateway = self.setup.management.gateway.filter(|_| !moves.is_empty());
        let accepted = self.setup.accepted_uses.clone();
        (!moves.is_empty() || !renames.is_empty()).then_some(Intent {
            moves,
            gateway,
            renames,
            accepted,
        })
    }

    fn moves_of(self, host: &HostName) -> Option<Vec<AddressMove>> {
        let view = self.observed.hosts.get(host).filter(|view| !view.is_empty())?;
        let (to, now) = (self.setup.moving_to(host, view)?, self.setup.name_address(host, view)?);
        let network = self.setup.management.network.unwrap_or(now);
        let (node, to) =
            (view.hostname.parse::<NodeName>().ok()?, IpNet::new(to, network.prefix_len()).ok()?);
        let is_former = |net: &&IpNet| {
            net.addr() != to.addr()
                && (**net == now || self.setup.moving(host).contains(&net.addr()))
        };
        let former = view.addresses.iter().filter(is_former);
        Some(former.map(|from| AddressMove { node: node.clone(), from: *from, to }).collect())
    }

    /// The members whose agents can answer, each with its answer to this intent.
    #[doc(hidden)]
    #[must_use]
    pub fn rehearsals(self, intent: &Intent) -> Vec<(&'a HostName, Option<&'a Rehearsal>)> {
        let answer = |host: &'a HostName| {
            self.observed.hosts.get(host).filter(|view| view.connected && !view.is_empty())?;
            let all = self.health.get(host)?.rehearsals.as_ref()?;
            Some((host, all.iter().find(|it| it.intent == *intent)))
        };
        self.desired.nodes.iter().filter_map(|node| answer(&node.host)).collect()
    }
}
