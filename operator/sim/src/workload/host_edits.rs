//! Edits of the hosts' addresses and names (ADR 28), on a cluster that matches its spec. Agents and
//! operators may crash meanwhile, and hosts may lose power.

use std::collections::BTreeSet;

use pvecm_agent::ports::DiskFile;
use pvecm_core::net::host_files::{INTERFACES, OWN_INTERFACES, RENAMING};

use crate::model::settings::{PRINTER, ROUTER};
use crate::model::{Host, Shared, World};
use crate::run::{converge, pause};
use crate::workload::faults::Rates;
use crate::workload::features::Feature;
use crate::workload::repairs::approve_under_faults;
use crate::workload::spec_edits::{DesiredSpec, LinkSpec};

/// The networks in which no host has an address at first.
const MANAGEMENT: u8 = 4;
const FREE: u8 = 5;
/// The longest stage and the unit's margin.
const RESTORED_WITHIN_MS: u64 = 140_000;

/// An edit of the spec.
#[derive(Debug, Clone, Copy)]
pub enum Edit {
    /// A link on a free interface.
    AddLink,
    /// A new name for a node that has a guest.
    Rename,
    /// Another management network.
    Move {
        /// The last byte of its gateway.
        gateway: u8,
    },
}

/// Makes one edit, and waits for its end.
pub async fn play(shared: &Shared, desired: &mut DesiredSpec) {
    let members: Vec<usize> = desired.nodes.keys().copied().collect();
    let Some(kind) = shared.with(|world| world.draw_host_edit(&members)) else { return };
    pause(shared, 5_000).await;
    shared.with(|world| {
        let at = members[world.feature_rng.index(members.len())];
        world.edit_hosts(desired, kind, at);
    });
    approve_under_faults(shared, &members).await;
    shared.with(|world| world.rates = Rates::default());
    if let Some((_, gateway @ PRINTER)) = &mut desired.options.management {
        pause(shared, RESTORED_WITHIN_MS).await;
        shared.with(|world| match members.iter().find(|at| !world.hosts[**at].is_routed()) {
            Some(at) => world.broken(format!("n{} stays cut off by a wrong gateway", at + 1)),
            None => world.record("wrong gateway survived", 0),
        });
        *gateway = ROUTER;
        shared.with(|world| world.apply_spec(desired));
    }
    converge(shared, desired).await;
    pause(shared, 20_000).await;
    converge(shared, desired).await;
    shared.with(|world| {
        // An earlier violation has ended the run in the middle of the edit.
        if world.checks.broken.is_some() {
            return;
        }
        match members.iter().find_map(|at| world.host_fault(*at, desired, &members)) {
            Some(fault) => world.broken(fault),
            None => world.record("converged after a host edit", 0),
        }
    });
}

impl World {
    /// Prepares the members and draws the edit, if the run has one.
    fn draw_host_edit(&mut self, members: &[usize]) -> Option<Edit> {
        // The models of these features know a host by its first name and its first addresses.
        let conflicts = [Feature::Qdevice, Feature::Imports];
        // The HA guests of a node need another one during its rename.
        let is_due = self.features.has(Feature::HostEdits)
            && !conflicts.iter().any(|it| self.features.has(*it))
            && (members.len() > 1 || !self.features.has(Feature::Ha));
        if !is_due || self.ends || self.checks.broken.is_some() {
            return None;
        }
        self.allow_host_edits(members);
        let edits = [
            Edit::AddLink,
            Edit::Rename,
            Edit::Move { gateway: ROUTER },
            Edit::Move { gateway: PRINTER },
        ];
        self.feature_rng.pick(&edits).copied()
    }

    /// Gives the members the installer's files.
    pub fn allow_host_edits(&mut self, members: &[usize]) {
        let line =
            |at: &usize| format!("{} {}\n", self.hosts[*at].addresses[&0], self.hosts[*at].name);
        let names = members.iter().map(line).collect::<String>().into_bytes();
        for at in members {
            let host = &mut self.hosts[*at];
            let stanza = |(network, address): (&u8, &String)| {
                let gateway = if *network == 0 {
                    format!("\tgateway 10.0.0.{ROUTER}\n")
                } else {
                    String::new()
                };
                format!(
                    "auto eth{network}\niface eth{network} inet static\n\taddress {address}/24\n{gateway}\n"
                )
            };
            let stanzas: String = host.addresses.iter().map(stanza).collect();
            let text = format!(
                "{stanzas}iface eth{FREE} inet manual\n\nsource /etc/network/interfaces.d/*\n"
            );
            host.settings.files.insert(INTERFACES.to_owned(), text);
            host.settings.allows_edits = true;
            host.disk.insert(DiskFile::Hosts, names.clone());
            host.start_networking();
        }
    }

    /// Puts an edit into the spec. A rename is that of the host `at`.
    pub fn edit_hosts(&mut self, desired: &mut DesiredSpec, kind: Edit, at: usize) {
        self.disturb("a host edit", at);
        match kind {
            Edit::AddLink => {
                self.record("link on a free interface", at);
                desired.options.assigned = Some(FREE);
                let number = (1..8).find(|number| !desired.links.contains_key(number)).unwrap_or(7);
                desired
                    .links
                    .insert(number, LinkSpec { network: FREE, priority: None, port: None });
            }
            Edit::Rename => {
                self.record("node renamed", at);
                self.create_guest(at);
                self.hosts[at].settings.new_name = Some(format!("r{}", at + 1));
                desired.options.renamed = Some(at);
                self.evacuate_for_rename(desired);
            }
            Edit::Move { gateway } => {
                self.record("management network moved", at);
                desired.options.management = Some((MANAGEMENT, gateway));
                desired
                    .links
                    .values_mut()
                    .filter(|link| link.network == 0)
                    .for_each(|link| link.network = MANAGEMENT);
            }
        }
        self.apply_spec(desired);
    }

    /// Invariant: the kernel has what the next boot would give it, and nothing of the old state is left.
    pub fn host_fault(
        &self,
        at: usize,
        desired: &DesiredSpec,
        members: &[usize],
    ) -> Option<String> {
        let host = &self.hosts[at];
        let (configured, gateway) = host.configured();
        let configured: BTreeSet<_> =
            configured.iter().map(|(_, address)| address.to_string()).collect();
        let network = desired.options.management.map_or(0, |(network, _)| network);
        let is_found = |other: &Host| {
            host.resolve(&other.hostname).map(|ip| ip.to_string()).as_ref()
                == other.addresses.get(&network)
        };
        let name = host.settings.new_name.as_ref();
        let faults = [
            (
                !configured.iter().eq(host.addresses.values().collect::<BTreeSet<_>>())
                    || gateway != host.settings.gateway,
                "would boot with another network",
            ),
            (!host.is_routed(), "has no gateway"),
            (network != 0 && host.addresses.contains_key(&0), "has kept its old address"),
            (
                [OWN_INTERFACES, RENAMING]
                    .iter()
                    .any(|path| host.settings.files.contains_key(*path)),
                "has an unfinished edit",
            ),
            (
                !members.iter().all(|other| is_found(&self.hosts[*other])),
                "has a wrong line in /etc/hosts",
            ),
            (name.is_some_and(|name| *name != host.hostname), "has kept its name"),
            (name != host.db.renamed.get(&at), "has its guests in another directory"),
        ];
        faults.into_iter().find(|(is_so, _)| *is_so).map(|(_, why)| format!("{} {why}", host.name))
    }
}
