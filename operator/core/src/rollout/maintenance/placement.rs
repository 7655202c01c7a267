//! Chooses what becomes of each running guest of a node that is to go down.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::moves::{Method, Move};
use super::options::Options;
use super::orders::{Capacity, WorkReport};
use super::outlook::Outlook;
use crate::pve::guest_needs::NeedKind;
use crate::situation::guest_table::{Guest, GuestTable, Hindrance, Recovery, named_guests};

/// A node keeps this much memory free for itself.
const RESERVED_MIB: u32 = 256;
/// From this version on, guests get an identity that older nodes refuse.
const HAS_GUEST_IDENTITY: [u32; 3] = [9, 2, 33];

/// What a maintenance needs to know of a node, besides its guests.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NodeFacts {
    /// `None` until its agent has learnt of the maintenance.
    pub work: Option<WorkReport>,
    /// The numbers in its version of Proxmox VE. Empty if that is unknown.
    pub version: Vec<u32>,
    pub boot_id: Option<String>,
    /// The server runs on it.
    pub runs_server: bool,
}

/// Everything that the choice reads.
#[derive(Debug, Clone, Copy)]
pub struct Placer<'a> {
    pub table: &'a GuestTable,
    /// A node without a capacity is taken to have room.
    pub nodes: &'a BTreeMap<String, NodeFacts>,
    pub options: Options,
    /// HA is active, and moves its own guests.
    pub moves_ha_guests: bool,
    /// The only guests that may be stopped, if the administrator has approved a list.
    pub may_stop: Option<&'a [u32]>,
    /// The nodes that will be upgraded before this one's turn.
    pub upgraded: &'a [String],
}

/// What becomes of a guest. The texts are clauses that give the reason.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Fate {
    Moves(Method, String),
    MovedByHa,
    RestartedByHa,
    ShutDown(Method, String),
    /// With the step that the administrator can take.
    Refused(String, &'static str),
}

/// Why a node is no target for a guest.
#[derive(Debug, thiserror::Error)]
enum Mismatch<'a> {
    #[error("{0}")]
    Need(Hindrance<'a>),
    #[error("{0} has a version of Proxmox VE before 9.2.33")]
    Version(&'a str),
    #[error("{0} has a processor of another vendor")]
    Vendor(&'a str),
    #[error("the CPU type is that of the host, and {0} has another processor")]
    Processor(&'a str),
    #[error("{0} has too little free memory")]
    Memory(&'a str),
    #[error("no other node takes guests")]
    NoNode,
}

/// The fates of the guests of one node.
#[derive(Debug, Clone)]
pub struct Placement {
    node: String,
    fates: BTreeMap<Fate, BTreeSet<u32>>,
    /// The guests that HA's maintenance mode would leave on the node, as messages.
    unmovable: Vec<String>,
}

const TO_SHUT_DOWN: &str = "to let the reboot shut such guests down, pass --allow-shutdown";
const TO_RESTART: &str = "to restart containers on another node, pass --allow-restart";
const TO_COPY: &str = "to copy such disks, pass --with-local-disks, or else --allow-shutdown";
const FOR_HA: &str = "shut such guests down first, or pass --no-ha --allow-shutdown";
const NOT_APPROVED: &str = "the approved plan does not stop such guests, so migrate or stop them";

impl<'a> Placer<'a> {
    /// Places these guests of a node on the `others`, the largest first.
    pub fn place(&self, node: &'a str, ids: &BTreeSet<u32>, others: &[&'a str]) -> Placement {
        let mut placement =
            Placement { node: node.to_owned(), fates: BTreeMap::new(), unmovable: Vec::new() };
        let mut guests = self.table.guests_of(node).unwrap_or_default();
        guests.retain(|guest| ids.contains(&guest.id));
        let sizes = self.capacity(node).into_iter().flat_map(|it| &it.guests);
        let sizes: BTreeMap<u32, u32> = sizes.map(|it| (it.guest, it.mebibytes)).collect();
        // HA's guests come first, because nothing here decides where they go.
        guests.sort_by_key(|it| (!it.is_started_by_ha(), Reverse(sizes.get(&it.id))));
        let takes_guests = |other: &&&str| !self.table.in_ha_maintenance().contains(**other);
        let room = |other: &str| self.capacity(other).map_or(u32::MAX, |it| it.free_mebibytes);
        let free = others.iter().filter(takes_guests);
        let mut free = free.map(|it| (*it, room(it).saturating_sub(RESERVED_MIB))).collect();
        for guest in &guests {
            let size = sizes.get(&guest.id).copied().unwrap_or(0);
            placement.fates.entry(self.fate(guest, size, &mut free)).or_default().insert(guest.id);
        }
        for id in ids - &guests.iter().map(|guest| guest.id).collect() {
            let why = format!("{node} reports no configuration");
            let fate = self.shut_down(id, Method::Shutdown, why, TO_SHUT_DOWN);
            placement.fates.entry(fate).or_default().insert(id);
        }
        let outlook = Outlook::new(self.table, node, others).filter(|_| self.moves_ha_guests);
        let unmovable = outlook.into_iter().flat_map(|it| it.unmovable).filter(|it| it.is_certain);
        placement.unmovable = unmovable.map(|it| format!("{}; {FOR_HA}", it.message)).collect();
        placement
    }

    fn fate(&self, guest: &Guest<'a>, size: u32, free: &mut BTreeMap<&'a str, u32>) -> Fate {
        let Options { allow_restart, allow_shutdown, with_local_disks, no_migration, .. } =
            self.options;
        let is_of_ha = guest.is_started_by_ha();
        let stays = |why: String, step| self.shut_down(guest.id, Method::Shutdown, why, step);
        if is_of_ha && !self.moves_ha_guests {
            let why = "HA's maintenance mode is not used".to_owned();
            return self.shut_down(guest.id, Method::ShutdownByHa, why, TO_SHUT_DOWN);
        }
        if !is_of_ha && no_migration {
            return stays("migration is switched off".to_owned(), TO_SHUT_DOWN);
        }
        let target = match self.target(guest, size, free) {
            Ok(target) => target,
            Err(why) if is_of_ha => return Fate::Refused(why.to_string(), FOR_HA),
            Err(why) => return stays(why.to_string(), TO_SHUT_DOWN),
        };
        let restarts = || "a container moves only with a restart".to_owned();
        let may_restart = allow_restart || is_of_ha && allow_shutdown;
        let fate = match guest.hindrance_on(target) {
            Some(disk) if !is_of_ha && !with_local_disks => {
                return stays(disk.to_string(), TO_COPY);
            }
            _ if guest.is_container() && !may_restart => return stays(restarts(), TO_RESTART),
            _ if guest.is_container() && !self.is_approved(guest.id) => {
                return Fate::Refused(restarts(), NOT_APPROVED);
            }
            _ if is_of_ha && guest.is_container() => Fate::RestartedByHa,
            _ if is_of_ha => Fate::MovedByHa,
            _ if guest.is_container() => Fate::Moves(Method::Restart, target.to_owned()),
            _ if guest.has_need(NeedKind::LocalDisk) => {
                Fate::Moves(Method::LiveWithDisks, target.to_owned())
            }
            _ => Fate::Moves(Method::Live, target.to_owned()),
        };
        free.entry(target).and_modify(|room| *room -= size);
        fate
    }

    fn shut_down(&self, id: u32, method: Method, why: String, step: &'static str) -> Fate {
        match (self.options.allow_shutdown, self.is_approved(id)) {
            (true, true) => Fate::ShutDown(method, why),
            (true, false) => Fate::Refused(why, NOT_APPROVED),
            (false, _) => Fate::Refused(why, step),
        }
    }

    fn is_approved(&self, id: u32) -> bool {
        self.may_stop.is_none_or(|approved| approved.contains(&id))
    }

    /// The best node for a guest, or why the best one cannot take it. That node may lack its disks.
    /// A guest cannot always migrate to an older QEMU, so older nodes come late.
    fn target(
        &self,
        guest: &Guest<'a>,
        size: u32,
        free: &BTreeMap<&'a str, u32>,
    ) -> Result<&'a str, Mismatch<'a>> {
        let mut targets: Vec<&str> = free.keys().copied().collect();
        if let Recovery::On(choices) = guest.recovery(&targets) {
            targets = choices;
        }
        targets.sort_by_key(|it| {
            let is_older = self.version(it) < self.version(guest.node);
            (guest.hindrance_on(it).is_some(), is_older, Reverse(free[it]))
        });
        let mut first_reason = None;
        for target in targets {
            let why = self.mismatch(guest, target);
            match why.or_else(|| (free[target] < size).then_some(Mismatch::Memory(target))) {
                Some(why) => _ = first_reason.get_or_insert(why),
                None => return Ok(target),
            }
        }
        Err(first_reason.unwrap_or(Mismatch::NoNode))
    }

    /// Why a guest cannot migrate to a node, apart from its memory and its local disks.
    fn mismatch(&self, guest: &Guest<'a>, target: &'a str) -> Option<Mismatch<'a>> {
        if let Some(hindrance) = guest.migration_hindrance(target) {
            return Some(Mismatch::Need(hindrance));
        }
        let has_identity = |node| self.version(node) >= &HAS_GUEST_IDENTITY[..];
        if has_identity(guest.node) && !has_identity(target) {
            return Some(Mismatch::Version(target));
        }
        let own = self.capacity(guest.node)?;
        let other = self.capacity(target)?;
        if !guest.is_container() && own.vendor != other.vendor {
            return Some(Mismatch::Vendor(target));
        }
        (guest.has_need(NeedKind::HostProcessor) && own.processor != other.processor)
            .then_some(Mismatch::Processor(target))
    }

    fn capacity(&self, node: &str) -> Option<&'a Capacity> {
        self.nodes.get(node)?.work.as_ref()?.capacity.as_ref()
    }

    fn version(&self, node: &str) -> &'a [u32] {
        if self.upgraded.iter().any(|it| it == node) {
            return &[u32::MAX];
        }
        self.nodes.get(node).map_or(&[], |facts| &facts.version)
    }
}

impl Placement {
    /// Why the node must stay up. Each message has a next step.
    pub fn obstacles(&self) -> Vec<String> {
        let refusal = |(fate, ids): (&Fate, &BTreeSet<u32>)| {
            let Fate::Refused(why, step) = fate else { return None };
            let node = &self.node;
            let guests = named_guests(ids);
            Some(format!("{node} runs {guests}, which cannot migrate live, because {why}; {step}"))
        };
        self.unmovable.iter().cloned().chain(self.fates.iter().filter_map(refusal)).collect()
    }

    /// One line for each effect. It names no target, because the free memory at the node's turn decides.
    pub fn effects(&self) -> Vec<String> {
        let mut effects: BTreeMap<[String; 2], BTreeSet<u32>> = BTreeMap::new();
        for (fate, ids) in &self.fates {
            let (before, after) = match fate {
                Fate::Moves(Method::Restart, _) => ("restart", "on another node, and back".into()),
                Fate::Moves(Method::LiveWithDisks, _) => {
                    ("migrate", "live with local disks, and back".into())
                }
                Fate::Moves(..) => ("migrate", "live, and back".into()),
                Fate::MovedByHa => ("let HA migrate", "live, and back".into()),
                Fate::RestartedByHa => ("let HA restart", "on another node, and back".into()),
                Fate::ShutDown(_, why) => {
                    ("a reboot shuts down", format!("until the node is back, because {why}"))
                }
                Fate::Refused(..) => continue,
            };
            effects.entry([before.to_owned(), after]).or_default().extend(ids);
        }
        let line = |([before, after], ids): ([String; 2], _)| {
            format!("{}: {before} {} {after}", self.node, named_guests(&ids))
        };
        effects.into_iter().map(line).collect()
    }

    /// The guests that do not run throughout.
    pub fn stopped(&self) -> impl Iterator<Item = u32> {
        let stops = |fate: &Fate| {
            matches!(
                fate,
                Fate::Moves(Method::Restart, _) | Fate::RestartedByHa | Fate::ShutDown(..)
            )
        };
        self.fates.iter().filter(move |(fate, _)| stops(fate)).flat_map(|(_, ids)| ids).copied()
    }

    /// The guests that HA does not move.
    pub(super) fn moves(&self) -> Vec<Move> {
        let mut moves = Vec::new();
        for (fate, ids) in &self.fates {
            let (method, target) = match fate {
                Fate::Moves(method, target) => (*method, Some(target)),
                Fate::ShutDown(method, _) => (*method, None),
                Fate::MovedByHa | Fate::RestartedByHa | Fate::Refused(..) => continue,
            };
            moves.extend(ids.iter().map(|id| Move { guest: *id, method, target: target.cloned() }));
        }
        moves
    }
}
