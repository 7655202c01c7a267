//! Chooses what becomes of each running guest of a node that is to go down.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::moves::{Method, Move};
use super::options::Options;
use super::orders::{Capacity, WorkReport};
use super::outlook::Outlook;
use crate::pve::guest_needs::NeedKind;
use crate::situation::guest_table::{Guest, GuestTable, Hindrance, Recovery};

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
pub struct Placement<'a> {
    table: &'a GuestTable,
    node: String,
    fates: BTreeMap<Fate, BTreeSet<u32>>,
    /// The guests that HA's maintenance mode would leave on the node, as messages.
    unmovable: Vec<String>,
    /// No guest comes back.
    is_final: bool,
}

const RESTARTS: &str = "a container moves only with a restart";
const TO_STOP_OR_CHANGE: &str = "shut such guests down, or change them";
const TO_CHANGE: &str = "change or remove such guests";
const TO_SHUT_DOWN: &str = "to let the reboot shut such guests down, pass --allow-shutdown";
const TO_RESTART: &str = "to restart containers on another node, pass --allow-restart";
const TO_COPY: &str = "to copy such disks, pass --with-local-disks, or else --allow-shutdown";
const FOR_HA: &str = "shut such guests down first, or pass --no-ha --allow-shutdown";
const NOT_APPROVED: &str = "the approved plan does not stop such guests, so migrate or stop them";

impl<'a> Placer<'a> {
    /// Places these guests of a node on the `others`, the largest first.
    pub fn place(&self, node: &'a str, ids: &BTreeSet<u32>, others: &[&'a str]) -> Placement<'a> {
        let is_final = self.options.is_leaving;
        let mut placement = Placement {
            table: self.table,
            node: node.to_owned(),
            fates: BTreeMap::new(),
            unmovable: Vec::new(),
            is_final,
        };
        let mut guests = self.table.guests_of(node).unwrap_or_default();
        guests.retain(|guest| ids.contains(&guest.id));
        let sizes = self.capacity(node).into_iter().flat_map(|it| &it.guests);
        let sizes: BTreeMap<u32, u32> = sizes.map(|it| (it.guest, it.mebibytes)).collect();
        // HA's guests come first, because nothing here decides where they go.
        guests.sort_by_key(|it| (!it.is_started_by_ha(), Reverse(sizes.get(&it.id))));
        let takes_guests = |other: &&&str| !self.table.in_ha_maintenance().contains(**other);
        let room = |other: &str| self.capacity(other).map_or(u32::MAX, |it| it.free_mebibytes);
        let free = others.iter().filter(takes_guests);
        let mut free: BTreeMap<&str, u32> =
            free.map(|it| (*it, room(it).saturating_sub(RESERVED_MIB))).collect();
        for guest in &guests {
            let size = sizes.get(&guest.id).copied().unwrap_or(0);
            let choose = if is_final { Self::final_fate } else { Self::fate };
            placement
                .fates
                .entry(choose(self, guest, size, &mut free))
                .or_default()
                .insert(guest.id);
        }
        for id in ids - &guests.iter().map(|guest| guest.id).collect() {
            let why = format!("{node} reports no configuration");
            let fate = match free.keys().next().filter(|_| is_final) {
                // The table has no templates.
                Some(target) => Fate::Moves(Method::Offline, (*target).to_owned()),
                None => self.shut_down(id, Method::Shutdown, why, TO_SHUT_DOWN),
            };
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
        let restarts = || RESTARTS.to_owned();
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

    /// The fate of a guest whose node leaves. Its local disks go with it, and HA is told its target.
    fn final_fate(&self, guest: &Guest<'a>, size: u32, free: &mut BTreeMap<&'a str, u32>) -> Fate {
        let hindrance = |node| guest.unmet_need(node, |kind| kind != NeedKind::LocalDisk);
        let is_stopped = guest.is_running() == Some(false);
        let target = if is_stopped {
            let rank =
                |node: &&'a str| (hindrance(*node).is_some(), guest.hindrance_on(node).is_some());
            free.keys().copied().min_by_key(rank).ok_or(Mismatch::NoNode)
        } else {
            self.target(guest, size, free)
        };
        let target = match target {
            Ok(target) => target,
            Err(why) => return Fate::Refused(why.to_string(), TO_STOP_OR_CHANGE),
        };
        let apart = match guest.recovery(&free.keys().copied().collect::<Vec<_>>()) {
            Recovery::Impossible(why) if why.need.kind == NeedKind::SeparationRule => Some(why),
            _placeable => None,
        };
        if let Some(why) = hindrance(target).or(apart) {
            return Fate::Refused(why.to_string(), TO_CHANGE);
        }
        let method = if is_stopped {
            Method::Offline
        } else if !guest.is_container() {
            if guest.has_need(NeedKind::LocalDisk) { Method::LiveWithDisks } else { Method::Live }
        } else if self.options.allow_restart {
            Method::Restart
        } else {
            return Fate::Refused(RESTARTS.to_owned(), TO_RESTART);
        };
        free.entry(target).and_modify(|room| *room = room.saturating_sub(size));
        Fate::Moves(method, target.to_owned())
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

impl Placement<'_> {
    /// Why the node must stay up. Each message has a next step.
    pub fn obstacles(&self) -> Vec<String> {
        let refusal = |(fate, ids): (&Fate, &BTreeSet<u32>)| {
            let Fate::Refused(why, step) = fate else { return None };
            let node = &self.node;
            let guests = self.table.named(ids);
            Some(if self.is_final {
                format!("{guests} cannot leave {node}, because {why}; {step}")
            } else {
                format!("{node} runs {guests}, which cannot migrate live, because {why}; {step}")
            })
        };
        self.unmovable.iter().cloned().chain(self.fates.iter().filter_map(refusal)).collect()
    }

    /// One line for each effect. It names no target, because the free memory at the node's turn decides.
    pub fn effects(&self) -> Vec<String> {
        let back = if self.is_final { "" } else { ", and back" };
        let mut effects: BTreeMap<[String; 2], BTreeSet<u32>> = BTreeMap::new();
        for (fate, ids) in &self.fates {
            let (before, after) = match fate {
                Fate::Moves(Method::Restart, _) => ("restart", format!("on another node{back}")),
                Fate::Moves(Method::LiveWithDisks, _) => {
                    ("migrate", format!("live with local disks{back}"))
                }
                Fate::Moves(Method::Offline, _) => ("migrate", "offline".into()),
                Fate::Moves(..) => ("migrate", format!("live{back}")),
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
            format!("{}: {before} {} {after}", self.node, self.table.named(&ids))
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
