//! Derives from the spec what the hosts have to rehearse.

use ipnet::IpNet;

use super::host_setup::Rename;
use super::input::Situation;
use super::rehearsal::{AddressMove, Intent, Rehearsal};
use super::renames::Progress;
use crate::ids::{HostName, NodeName};

impl<'a> Situation<'a> {
    /// `None` if no member is to lose an address or a name. It stays the same during a move.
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
        let to = self.setup.moving_to(host, view)?;
        let now = view.name_address()?;
        let network = self.setup.management.network.unwrap_or(now);
        let node = view.hostname.parse::<NodeName>().ok()?;
        let to = IpNet::new(to, network.prefix_len()).ok()?;
        let is_former = |net: &&IpNet| {
            net.addr() != to.addr() && (**net == now || view.moving().contains(&net.addr()))
        };
        let former = view.addresses.iter().filter(is_former);
        Some(former.map(|from| AddressMove { node: node.clone(), from: *from, to }).collect())
    }

    /// The members whose agents can answer, each with its answer to this intent.
    pub fn rehearsals(self, intent: &Intent) -> Vec<(&'a HostName, Option<&'a Rehearsal>)> {
        let answer = |host: &'a HostName| {
            let view = self.observed.hosts.get(host).filter(|it| it.connected && !it.is_empty())?;
            let all = view.health.rehearsals.as_ref()?;
            Some((host, all.iter().find(|it| it.intent == *intent)))
        };
        self.desired.nodes.iter().filter_map(|node| answer(&node.host)).collect()
    }
}
