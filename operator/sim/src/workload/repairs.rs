//! Faults that need a repair (ADR 27), on a cluster that matches its spec. The administrator only
//! approves changes. Agents and operators may crash meanwhile, and hosts may lose power.

use std::collections::BTreeSet;

use pvecm_agent::ports::DiskFile;

use crate::model::api::{Kind, Write};
use crate::model::{Host, Mode, Shared, World};
use crate::run::{converge, pause};
use crate::workload::faults::Rates;
use crate::workload::features::Feature;
use crate::workload::spec_edits::DesiredSpec;

/// For how many seconds the crashes go on.
const TROUBLE_SECS: u64 = 90;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fault {
    Hang,
    Damage,
    /// Only a node that is powered off has the same writes as the damaged database.
    DamageOfNewest,
    RenumberOne,
    RenumberAll,
    Reinstall,
    Detach,
}

/// Each fault with its event, and whether it needs a member that the others can do without.
const FAULTS: [(&str, Fault, bool); 7] = [
    ("pmxcfs hangs", Fault::Hang, false),
    ("database damaged", Fault::Damage, true),
    ("newest database damaged", Fault::DamageOfNewest, true),
    ("one node renumbered", Fault::RenumberOne, true),
    ("all nodes renumbered", Fault::RenumberAll, false),
    ("node reinstalled", Fault::Reinstall, true),
    ("node cut off for good", Fault::Detach, true),
];

/// Injects one fault, and waits for its repair.
pub async fn play(shared: &Shared, desired: &mut DesiredSpec) {
    let members: Vec<usize> = desired.nodes.keys().copied().collect();
    let Some((at, (event, fault, _))) = shared.with(|world| world.draw_fault(desired, &members))
    else {
        return;
    };
    desired.options.repairs = true;
    shared.with(|world| world.apply_spec(desired));
    pause(shared, 5_000).await;
    shared.with(|world| {
        world.record(event, at);
        world.disturb("a fault that needs a repair", at);
    });
    match fault {
        Fault::Hang => {
            shared.with(|world| world.hosts[at].stall.pmxcfs_in_boot = Some(world.hosts[at].boot));
        }
        Fault::Damage => shared.with(|world| world.damage_database(at)),
        Fault::DamageOfNewest => damage_newest(shared, at, &members).await,
        Fault::RenumberOne => shared.with(|world| world.renumber(&[at], &members)),
        Fault::RenumberAll => shared.with(|world| world.renumber(&members, &members)),
        Fault::Reinstall => shared.with(|world| world.reinstall(at)),
        Fault::Detach => shared.with(|world| world.cut_off_for_good(at, desired)),
    }
    // A slow administrator finds the problem listed, and may be offered another repair.
    pause(shared, shared.with(|world| world.feature_rng.below(2) * 40_000)).await;
    approve_under_faults(shared, &members).await;
    shared.with(|world| {
        world.rates = Rates::default();
        for at in &members {
            world.power_on(*at);
        }
    });
    converge(shared, desired).await;
    // The agents inspect nothing during a stage, so the next problem is listed a little later.
    pause(shared, 20_000).await;
    converge(shared, desired).await;
    shared.with(|world| {
        let stale = |host: &&Host| {
            world.hosts.iter().any(|it| {
                host.resolve(&it.name).is_some_and(|ip| ip.to_string() != it.addresses[&0])
            })
        };
        match members.iter().map(|at| &world.hosts[*at]).find(stale) {
            Some(host) => world.broken(format!("/etc/hosts of {} has an old address", host.name)),
            None => world.record("converged after a repair", 0),
        }
    });
}

async fn damage_newest(shared: &Shared, at: usize, members: &[usize]) {
    let mut others = members.iter().copied().filter(|other| *other != at);
    let (Some(outdated), Some(current)) = (others.next(), others.next()) else { return };
    shared.with(|world| world.power_off(outdated));
    pause(shared, 15_000).await;
    shared.with(|world| {
        world.create_guest(at);
        world.damage_database(at);
        world.power_off(current);
        world.power_on(outdated);
    });
}

pub(super) async fn approve_under_faults(shared: &Shared, members: &[usize]) {
    let mut cuts_power = shared.with(|world| {
        if world.feature_rng.chance(500) {
            world.rates = Rates { agent_crash: 40, operator_crash: 60, ..Rates::default() };
        }
        world.feature_rng.chance(400)
    });
    for _ in 0..TROUBLE_SECS {
        pause(shared, 1_000).await;
        shared.with(|world| {
            let waits = world.ready_summary().contains("WaitingForApproval");
            world.approve_waiting_change();
            if waits && std::mem::take(&mut cuts_power) {
                let at = members[world.feature_rng.index(members.len())];
                let wait = world.feature_rng.below(6_000);
                world.record("power cut during a repair", at);
                world.later(wait, move |world| world.power_cut(at));
            }
        });
    }
}

impl World {
    fn draw_fault(
        &mut self,
        desired: &DesiredSpec,
        members: &[usize],
    ) -> Option<(usize, (&'static str, Fault, bool))> {
        let is_due = self.features.has(Feature::Repairs);
        if !is_due || self.ends || self.checks.broken.is_some() || members.len() < 2 {
            return None;
        }
        let at = members[self.feature_rng.index(members.len())];
        let drawn @ (_, fault, needs_others) = FAULTS[self.feature_rng.index(FAULTS.len())];
        let conf = self.hosts[at].db.conf.clone()?;
        let fits = match fault {
            // The administrator would have to take its guests out of HA, and to allow the storage.
            Fault::Detach => {
                !self.features.has(Feature::Ha)
                    && !self.has_shared_storage
                    && desired.options.device.is_none()
            }
            Fault::DamageOfNewest => members.len() > 2 && !self.features.has(Feature::Ha),
            _others => true,
        };
        (fits && (!needs_others || self.is_quorate_without(at, &conf))).then_some((at, drawn))
    }

    fn damage_database(&mut self, at: usize) {
        self.end_pmxcfs(at);
        self.hosts[at].db.is_damaged = true;
        self.checks.lost_database.insert(at);
    }

    /// Gives hosts other addresses in the same networks, and reboots them. /etc/hosts keeps the old ones.
    fn renumber(&mut self, moved: &[usize], members: &[usize]) {
        let lines = members
            .iter()
            .map(|at| format!("{} {}\n", self.hosts[*at].addresses[&0], self.hosts[*at].name));
        let file = lines.collect::<Vec<_>>().concat().into_bytes();
        for at in members {
            self.hosts[*at].disk.insert(DiskFile::Hosts, file.clone());
        }
        for at in moved {
            self.power_off(*at);
            for (network, address) in &mut self.hosts[*at].addresses {
                *address = format!("10.0.{network}.{}", at + 101);
            }
        }
        for at in moved {
            self.power_on(*at);
        }
    }

    fn reinstall(&mut self, at: usize) {
        self.power_off(at);
        let old = &self.hosts[at];
        let Host { boot, last_heartbeat, connected_since, .. } = *old;
        let new = Host {
            addresses: old.addresses.clone(),
            boot,
            last_heartbeat,
            connected_since,
            ..Host::new(at, 0)
        };
        self.hosts[at] = Host { up: false, mode: Mode::Down, is_reinstalled: true, ..new };
        self.checks.lost_database.insert(at);
        self.later(30_000, move |world| world.power_on(at));
    }

    /// Cuts a member off. Later, the administrator takes one of its guests, if it has any, and asks
    /// for it to become standalone.
    pub fn cut_off_for_good(&mut self, at: usize, desired: &mut DesiredSpec) {
        let networks: BTreeSet<u8> = self.hosts[at].addresses.keys().copied().collect();
        for (network, other) in
            networks.iter().flat_map(|it| desired.nodes.keys().map(move |other| (*it, *other)))
        {
            self.network.set(network, at, other, at == other);
        }
        self.settle();
        self.detached = Some(at);
        let name = self.hosts[at].name.clone();
        let body = self.host_object(at);
        let _refused = self.api.apply(Write {
            key: (Kind::Host, &name),
            manager: "user",
            status: false,
            body,
        });
        desired.nodes.remove(&at);
        let desired = desired.clone();
        self.later(15_000, move |world| world.take_guest_from(at));
        self.later(30_000, move |world| world.apply_spec(&desired));
    }
}
