//! Predicts what HA does with the guests of a node that goes down.
//!
//! HA chooses a node by its rules and by load. It looks at neither storages nor bridges, so it may
//! choose a node that cannot start the guest.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::table::{Guest, GuestTable, Hindrance};
use crate::pve::guest_needs::{Need, NeedKind};
use crate::situation::problem::listed;

/// What becomes of a guest whose node goes down.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Recovery<'a> {
    /// No node that HA would choose can start it.
    Impossible(Hindrance<'a>),
    /// HA's own state keeps it down.
    Halted(Halt<'a>),
    /// HA does not keep it running.
    Unmanaged,
    /// A file or a report has something that is not understood.
    NotKnown(String),
    /// HA's own state may keep it down.
    MayHalt(Halt<'a>),
    /// HA may choose a node that cannot start it.
    Uncertain(Hindrance<'a>),
    /// HA chooses one of these nodes, and each can start it.
    On(Vec<&'a str>),
}

/// A state of HA in which it does not recover a guest that another node could start.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Halt<'a> {
    /// The guest is in the state `freeze`.
    Frozen,
    /// The guest is in the state `error`.
    Failed,
    /// These nodes are in maintenance mode, and the guest has no others.
    InMaintenance(Vec<&'a str>),
    /// HA chooses a node without looking at its LRM, and these have none.
    WithoutLrm(Vec<&'a str>),
    /// No CRM is the master.
    WithoutMaster,
}

/// The guests with the same prediction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fate<'a> {
    /// The prediction.
    pub recovery: Recovery<'a>,
    /// Their IDs.
    pub guests: BTreeSet<u32>,
    /// The words for them.
    pub named: String,
}

impl<'a> Guest<'a> {
    /// What HA does if only these nodes remain. They have quorum, and HA is armed.
    pub fn recovery(&self, remaining: &[&'a str]) -> Recovery<'a> {
        let ha = &self.table.ha;
        // A need that only had no room in the report leaves it certain whether HA has the guest.
        let unknown = self.rules(NeedKind::Unknown).max();
        if let Some(need) = unknown.filter(|it| self.is_started_by_ha() || !it.name.is_empty()) {
            return Recovery::NotKnown(self.hindrance(need, false).to_string());
        }
        if !self.is_started_by_ha() {
            return Recovery::Unmanaged;
        }
        if let Some(why) = &ha.unknown {
            return Recovery::NotKnown(why.clone());
        }
        if ha.frozen.contains(&self.id) {
            return Recovery::Halted(Halt::Frozen);
        }
        if ha.failed.contains(&self.id) {
            return Recovery::Halted(Halt::Failed);
        }
        let (in_maintenance, online): (Vec<&str>, Vec<&str>) =
            remaining.iter().partition(|node| ha.in_maintenance.contains(**node));
        match (self.choices(&online), self.choices(remaining)) {
            (Ok(choices), _) if !choices.is_empty() || in_maintenance.is_empty() => {
                self.recovery_on(choices, remaining)
            }
            (Err(rule), Err(_)) => Recovery::Impossible(self.hindrance(rule, true)),
            (Ok(_) | Err(_), _) => Recovery::Halted(Halt::InMaintenance(in_maintenance)),
        }
    }

    /// What becomes of it if HA takes one of these nodes.
    fn recovery_on(&self, choices: Vec<&'a str>, remaining: &[&str]) -> Recovery<'a> {
        let hindrances: Vec<_> = choices.iter().filter_map(|it| self.hindrance_on(it)).collect();
        let certain = hindrances.iter().filter(|it| it.is_certain).count();
        if let Some(first) = hindrances.first() {
            let is_impossible = certain == choices.len();
            return if is_impossible {
                Recovery::Impossible(*first)
            } else {
                Recovery::Uncertain(*first)
            };
        }
        if let Some(rule) = self.contested_rule(remaining, choices.len()) {
            return Recovery::Uncertain(self.hindrance(rule, false));
        }
        let mut without_lrm = choices.clone();
        without_lrm.retain(|node| self.table.without_lrm.contains(*node));
        match without_lrm.len() {
            0 if self.table.lacks_master => Recovery::MayHalt(Halt::WithoutMaster),
            0 => Recovery::On(choices),
            all if all == choices.len() => Recovery::Halted(Halt::WithoutLrm(without_lrm)),
            _some => Recovery::MayHalt(Halt::WithoutLrm(without_lrm)),
        }
    }

    const fn hindrance(&self, need: &'a Need, is_certain: bool) -> Hindrance<'a> {
        Hindrance { need, node: self.node, is_certain }
    }

    fn rules(&self, kind: NeedKind) -> impl Iterator<Item = &'a Need> + use<'a> {
        self.needs().filter(move |need| need.kind == kind)
    }

    /// The nodes among which HA chooses, or the rule that leaves none. HA takes the nodes with the
    /// highest priority first, and does not fall back if a separation excludes them all.
    fn choices(&self, remaining: &[&'a str]) -> Result<Vec<&'a str>, &'a Need> {
        let mut choices = remaining.to_vec();
        for rule in self.rules(NeedKind::StrictRule).chain(self.rules(NeedKind::PreferenceRule)) {
            let highest = choices.iter().filter_map(|node| rule.priority(node)).max();
            if highest.is_none() && rule.kind == NeedKind::StrictRule {
                return Err(rule);
            }
            choices.retain(|node| rule.priority(node) == highest);
        }
        for rule in self.rules(NeedKind::SeparationRule) {
            choices.retain(|node| self.table.nodes_with(rule).all(|taken| taken != *node));
            if choices.is_empty() {
                return Err(rule);
            }
        }
        Ok(choices)
    }

    /// A separation whose guests on several failed nodes compete for fewer free ones.
    fn contested_rule(&self, remaining: &[&str], free: usize) -> Option<&'a Need> {
        self.rules(NeedKind::SeparationRule).find(|rule| {
            self.table.nodes_with(rule).filter(|node| !remaining.contains(node)).count() > free
        })
    }
}

impl GuestTable {
    /// What becomes of the guests that may run on a node, the worst first. `None` if they are unknown.
    pub fn fates<'a>(&'a self, node: &str, remaining: &[&'a str]) -> Option<Vec<Fate<'a>>> {
        let mut fates: BTreeMap<Recovery<'a>, BTreeSet<u32>> = BTreeMap::new();
        for guest in self.guests_of(node)?.iter().filter(|it| it.is_running() != Some(false)) {
            fates.entry(guest.recovery(remaining)).or_default().insert(guest.id);
        }
        let fate = |(recovery, guests)| Fate { recovery, named: self.named(&guests), guests };
        Some(fates.into_iter().map(fate).collect())
    }
}

/// A sentence without a full stop.
impl fmt::Display for Fate<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let guests = &self.named;
        match &self.recovery {
            Recovery::Impossible(why) => write!(f, "HA cannot recover {guests}, because {why}"),
            Recovery::Halted(why) => write!(f, "HA cannot recover {guests}, because {why}"),
            Recovery::NotKnown(why) => {
                write!(f, "It is not known whether HA recovers {guests}, because {why}")
            }
            Recovery::MayHalt(why) => write!(f, "HA may fail to recover {guests}, because {why}"),
            Recovery::Unmanaged => {
                write!(f, "HA does not start {guests}, which it does not manage or keeps stopped")
            }
            Recovery::Uncertain(why) => write!(f, "HA may fail to recover {guests}, because {why}"),
            Recovery::On(nodes) if nodes.len() > 1 => {
                write!(f, "HA recovers {guests} on one of {}", listed(nodes))
            }
            Recovery::On(nodes) => write!(f, "HA recovers {guests} on {}", listed(nodes)),
        }
    }
}

/// A clause that fits one guest or several.
impl fmt::Display for Halt<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Frozen => write!(f, "a guest in the state `freeze` stays on its node"),
            Self::Failed => write!(f, "a guest in the state `error` stays on its node"),
            Self::InMaintenance(nodes) => {
                write!(f, "HA's maintenance mode is on for {}", listed(nodes))
            }
            Self::WithoutLrm(nodes) => write!(f, "pve-ha-lrm does not run on {}", listed(nodes)),
            Self::WithoutMaster => write!(f, "no CRM is the master"),
        }
    }
}
