//! Removes the keys of settings that have left the spec, and were not set before (ADR 34). It also
//! removes the ping intervals of an interrupted key switch.
//!
//! corosync checks timers against each other. So the same reload also writes the pending values of the
//! timers that belong to a removed one.

use std::collections::{BTreeMap, BTreeSet};

use super::totem;
use crate::change::{Plan, Proposed};
use crate::conf::{Config, Document, EditError, LinkOptions, TotemOptions, UnsetKey, edit};
use crate::ids::LinkNumber;
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::kinds::common::plan::temporary_timers;
use crate::reason::Obstacle;

/// The keys to remove, and the values that change with them.
#[derive(Debug, Default)]
pub struct Goal {
    keys: BTreeSet<UnsetKey>,
    timers: TotemOptions,
    links: BTreeMap<LinkNumber, LinkOptions>,
}

/// Returns the pending change, if any.
pub fn goal(PlanContext { situation, baseline }: PlanContext<'_>) -> Option<Goal> {
    let desired = situation.desired;
    let config = &baseline.config;
    let mut goal = Goal::default();
    let left_over = temporary_timers::left_by_key_switch(desired, &baseline.document, config);
    for key in situation.unset_keys.iter().filter(|key| key.is_set_in(config)).chain(&left_over) {
        goal.keys.insert(*key);
        match *key {
            UnsetKey::Token | UnsetKey::TokenCoefficient | UnsetKey::Consensus => {
                let pending = totem::goal(desired, baseline);
                goal.timers.token_millis = pending.token_millis;
                goal.timers.token_coefficient_millis = pending.token_coefficient_millis;
                goal.timers.consensus_millis = pending.consensus_millis;
            }
            UnsetKey::Link(link, _) => {
                let pending = desired.link_options(link).beyond(config.link_options(link));
                goal.links.insert(link, LinkOptions { port: None, ..pending });
            }
            UnsetKey::Totem(_) | UnsetKey::Logging(_) => {}
        }
    }
    (!goal.keys.is_empty()).then_some(goal)
}

impl Goal {
    /// Describes the change for the report.
    pub fn summary(&self) -> String {
        let keys: Vec<String> = self.keys.iter().map(ToString::to_string).collect();
        let mut parts = vec![format!("Reset {} to corosync's default", keys.join(", "))];
        if self.timers != TotemOptions::default() {
            parts.push(format!("set {}", self.timers));
        }
        for (link, options) in &self.links {
            for (key, value) in options.pairs() {
                parts.push(format!("set {key} {value} of link {link}"));
            }
        }
        parts.join(", ")
    }

    fn apply_to(&self, document: &Document) -> Result<Document, EditError> {
        let mut edited = edit::set_totem(document, &self.timers)?;
        for (link, options) in &self.links {
            if *options != LinkOptions::default() {
                edited = edit::set_link_options(&edited, *link, options)?;
            }
        }
        for key in &self.keys {
            edited = key.remove_from(&edited)?;
        }
        if !self.keys.contains(&UnsetKey::Token) {
            return Ok(edited);
        }
        // Without link 0, the timeout would not grow with the nodes.
        edit::hold_token(&edited, Config::read(&edited)?.default_token_millis())
    }
}

/// Plans the change.
pub fn plan(context: PlanContext<'_>, goal: &Goal) -> Result<Plan<Proposed>, Obstacle> {
    let mut builder = PlanBuilder::new(context)?;
    let links = builder.links().clone();
    let token = builder.config().token_in_force_millis();
    builder.write(goal.summary(), &links, |document| goal.apply_to(document))?;
    builder.follow_token(token, &links)?;
    let members = context.baseline.hosts_up();
    Ok(builder.finish(format!("{} (on {members})", goal.summary())))
}
