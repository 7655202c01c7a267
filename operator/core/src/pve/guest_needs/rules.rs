//! What HA's rules and groups demand of each guest's node.

use std::collections::{BTreeMap, BTreeSet};

use super::report::{Need, NeedKind};
use crate::pve::schema::{HA_GROUPS, HA_RULES, Unknown};
use crate::pve::sections::Section;

/// An enabled rule or group.
#[derive(Debug)]
pub(super) struct Rule {
    pub need: Need,
    pub guests: BTreeSet<u32>,
}

/// HA's files, and the nodelist.
pub(super) struct RuleFiles<'a> {
    pub rules: Vec<Section<'a>>,
    pub groups: Vec<Section<'a>>,
    pub resources: &'a BTreeMap<u32, Section<'a>>,
    pub nodes: &'a BTreeSet<String>,
}

impl RuleFiles<'_> {
    /// HA applies a guest's rules to all guests that are kept together with it.
    pub fn rules(&self) -> Vec<Rule> {
        let mut rules: Vec<Rule> = self.groups.iter().map(|group| self.of_group(group)).collect();
        let mut together = Vec::new();
        for section in &self.rules {
            let guests = listed_guests(section);
            if let Some(unknown) = unknown_in_rule(section) {
                // A new kind of rule may choose its guests in another way.
                let all = || self.resources.keys().copied().collect();
                let need = Need::unknown(format_args!("the HA rule {}", section.name), unknown);
                rules.push(Rule { need, guests: if guests.is_empty() { all() } else { guests } });
                continue;
            }
            if section.flag("disable") {
                continue;
            }
            if section.kind == "node-affinity" {
                rules.push(Rule { need: self.node_rule(section, "strict"), guests });
            } else if section.value("affinity") == Some("negative") {
                let need = Need::new(NeedKind::SeparationRule, section.name);
                rules.push(Rule { need, guests });
            } else {
                together.push(guests);
            }
        }
        let mut doubts = self.infeasible(&rules, &together);
        for rule in rules.iter_mut().chain(&mut doubts) {
            extend_by_companions(&mut rule.guests, &together);
        }
        doubts.extend(overlapping(&rules));
        rules.append(&mut doubts);
        rules
    }

    /// Only Proxmox VE 8 has groups.
    fn of_group(&self, group: &Section<'_>) -> Rule {
        let members = self.resources.iter().filter(|(_, it)| it.value("group") == Some(group.name));
        let need = match HA_GROUPS.unknown_in(group).or_else(|| unknown_priority(group)) {
            Some(unknown) => Need::unknown(format_args!("the HA group {}", group.name), unknown),
            None => self.node_rule(group, "restricted"),
        };
        Rule { need, guests: members.map(|(id, _)| *id).collect() }
    }

    /// A negative rule lists the nodes to avoid. HA treats it as a positive rule for all others.
    fn node_rule(&self, section: &Section<'_>, strict_key: &str) -> Need {
        let is_strict = section.flag(strict_key);
        let kind = if is_strict { NeedKind::StrictRule } else { NeedKind::PreferenceRule };
        let need = Need::new(kind, section.name);
        let listed = section.nodes();
        if section.value("affinity") != Some("negative") {
            return need.on(listed);
        }
        let others = self.nodes.iter().map(String::as_str).filter(|node| !listed.contains(node));
        let need = need.on(others);
        let has_priority = listed.iter().any(|node| node.contains(':'));
        if need.nodes.is_empty() || has_priority { Need::of_dropped_rule(&need.name) } else { need }
    }

    /// HA drops the rules that contradict each other or the nodelist. Its API refuses them, but an edit
    /// by hand or the removal of a node does not.
    fn infeasible(&self, rules: &[Rule], together: &[BTreeSet<u32>]) -> Vec<Rule> {
        let separations = rules.iter().filter(|it| it.need.kind == NeedKind::SeparationRule);
        let mut doubts = Vec::new();
        for rule in rules.iter().filter(|rule| rule.has_several_priorities()) {
            let groups = separations.clone().map(|it| &it.guests).chain(together);
            for group in groups.filter(|group| !group.is_disjoint(&rule.guests)) {
                doubts.push(rule.dropped_for(&rule.guests | group));
            }
        }
        for separation in separations {
            let guests = &separation.guests;
            let bound: Vec<&Rule> = rules
                .iter()
                .filter(|it| it.names_nodes() && !it.guests.is_disjoint(guests))
                .collect();
            let bound_guests: BTreeSet<u32> =
                bound.iter().flat_map(|it| &it.guests).copied().collect();
            let allowed: BTreeSet<&str> =
                bound.iter().flat_map(|it| it.need.node_names()).collect();
            let is_contradicted = guests.iter().any(|id| {
                let mut companions = BTreeSet::from([*id]);
                extend_by_companions(&mut companions, together);
                companions.intersection(guests).count() > 1
            });
            if guests.len() > self.nodes.len()
                || bound_guests.intersection(guests).count() > allowed.len()
                || is_contradicted
            {
                doubts.push(separation.dropped_for(guests | &bound_guests));
            }
        }
        doubts
    }
}

impl Rule {
    fn names_nodes(&self) -> bool {
        matches!(self.need.kind, NeedKind::StrictRule | NeedKind::PreferenceRule)
    }

    fn has_several_priorities(&self) -> bool {
        let priorities = self.need.node_names().map(|node| self.need.priority(node));
        priorities.collect::<BTreeSet<_>>().len() > 1
    }

    fn dropped_for(&self, guests: BTreeSet<u32>) -> Self {
        Self { need: Need::of_dropped_rule(&self.need.name), guests }
    }
}

/// HA drops all node rules that share a guest.
fn overlapping(rules: &[Rule]) -> Vec<Rule> {
    let node_rules = rules.iter().filter(|rule| rule.names_nodes());
    let mut counts: BTreeMap<u32, usize> = BTreeMap::new();
    for id in node_rules.clone().flat_map(|rule| &rule.guests) {
        *counts.entry(*id).or_default() += 1;
    }
    let shared = node_rules.filter(|rule| rule.guests.iter().any(|id| counts[id] > 1));
    shared.map(|rule| rule.dropped_for(rule.guests.clone())).collect()
}

fn extend_by_companions(guests: &mut BTreeSet<u32>, together: &[BTreeSet<u32>]) {
    while let Some(more) =
        together.iter().find(|it| !it.is_disjoint(guests) && !it.is_subset(guests))
    {
        guests.extend(more);
    }
}

fn listed_guests(rule: &Section<'_>) -> BTreeSet<u32> {
    let resources = rule.value("resources").unwrap_or_default().split([',', ';', ' ']);
    resources.filter_map(|it| it.rsplit(':').next()?.parse().ok()).collect()
}

/// HA takes `disable 0` for `disable 1`, and its API writes no such line.
fn unknown_in_rule<'a>(rule: &Section<'a>) -> Option<Unknown<'a>> {
    if rule.value("disable") == Some("0") {
        return Some(Unknown::Value("disable"));
    }
    if rule.kind == "resource-affinity" && rule.value("affinity").is_none() {
        return Some(Unknown::Value("affinity"));
    }
    HA_RULES.unknown_in(rule).or_else(|| unknown_priority(rule))
}

fn unknown_priority(section: &Section<'_>) -> Option<Unknown<'static>> {
    let nodes = section.nodes();
    let mut priorities = nodes.iter().filter_map(|node| Some(node.split_once(':')?.1));
    priorities.any(|it| it.parse::<u32>().is_err()).then_some(Unknown::Value("nodes"))
}
