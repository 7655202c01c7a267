//! Rotates the authkey of a running cluster.
//!
//! corosync reads the key at every reload, and a node with a different key drops out of the
//! membership (corosync.md 5.5). So the new key is first staged next to the old one on every host.
//! Then all hosts install it together, and a single reload follows.

use std::collections::BTreeMap;

use crate::change::{Action, Departure, Plan, Proposed, Tombstone};
use crate::conf::{Cipher, Hash};
use crate::ids::HostName;
use crate::kinds::common::plan::baseline::{Baseline, Member, sealing_key};
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::reason::Cause;
use crate::reason::Obstacle;
use crate::situation::Situation;
use crate::situation::removed_nodes::is_key_lost;

/// Returns the generation (rotation counter) of the current authkey. A host that only received the
/// key may not know that number.
pub fn generation(baseline: &Baseline<'_>) -> u32 {
    let keys = baseline.members().filter_map(|(_, member)| member.view.authkey);
    keys.map(|key| key.generation).max().unwrap_or(0)
}

/// Returns the generation to rotate to, if the spec asks for a newer one or a removed machine still
/// has the current key.
pub fn goal(context: PlanContext<'_>) -> Option<u32> {
    let PlanContext { situation: Situation { desired, observed, .. }, baseline } = context;
    let now = generation(baseline);
    let tombstones = baseline.up().flat_map(|(_, member)| &member.view.tombstones);
    let is_kept = tombstones.map(Tombstone::departure).any(
        |gone| matches!(gone, Departure::Dead { authkey_generation } if authkey_generation >= now),
    );
    let current = baseline.up().find_map(|(_, member)| member.view.authkey);
    let is_lost =
        current.is_some_and(|key| is_key_lost(observed, &baseline.config, key.fingerprint));
    let required = (is_kept || is_lost).then(|| now.saturating_add(1));
    let wanted = Some(desired.key_generation).filter(|wanted| *wanted > now);
    wanted.max(required)
}

/// Refuses any change while authkeys differ, because the next reload would split the cluster.
pub fn refuse_differing(context: PlanContext<'_>) -> Result<(), Obstacle> {
    let PlanContext { situation: Situation { desired, .. }, baseline } = context;
    let now = baseline.config.crypto();
    let cipher = desired.totem.cipher.unwrap_or(now.cipher);
    let is_used = [now.cipher, cipher].iter().any(|cipher| *cipher != Cipher::None)
        || now.hash != Hash::None
        || baseline.up().any(|(_, member)| member.view.fitness.enforces_encryption())
        || goal(context).is_some();
    if !is_used || baseline.config.key_elsewhere {
        return Ok(());
    }
    let key = |member: &&Member<'_>| member.view.authkey.map(|key| key.fingerprint);
    let running = baseline.up().map(|(_, member)| member);
    let known: Vec<_> = running.filter(|member| key(member).is_some()).collect();
    let Some(first) = known.first() else { return Ok(()) };
    match known.iter().find(|member| key(member) != key(first)) {
        Some(other) => {
            let host = &other.node.host;
            let first = &first.node.host;
            let message = format!(
                "{host} and {first} have different authkeys; the next reload would drop one of \
                 them from the cluster"
            );
            Obstacle::stop(Cause::AuthkeysDiffer, message)
        }
        None => Ok(()),
    }
}

/// Plans the rotation.
pub fn plan(context: PlanContext<'_>, generation: u32) -> Result<Plan<Proposed>, Obstacle> {
    let baseline = context.baseline;
    refuse_unknown(baseline)?;
    let mut builder = PlanBuilder::new(context)?;
    stage_key(&mut builder, baseline)?;
    let links = builder.links().clone();
    let members = baseline.member_hosts();
    let summary = format!("Switch to the new authkey on {members} at the same time");
    builder.exchange(summary, &links, generation)?;
    Ok(builder.finish(format!("Rotate the authkey to generation {generation} (on {members})")))
}

fn refuse_unknown(baseline: &Baseline<'_>) -> Result<(), Obstacle> {
    if baseline.config.key_elsewhere {
        let message = "cannot rotate the authkey: corosync.conf has its own `key` or `keyfile`, \
                       which is not managed";
        return Obstacle::stop(Cause::AuthkeyElsewhere, message);
    }
    match baseline.members().map(|(_, member)| member).find(|member| member.view.authkey.is_none())
    {
        Some(member) => {
            let host = &member.node.host;
            let message = format!("{host} has no authkey, or has not reported it yet");
            Obstacle::stop(Cause::AuthkeyUnknown, message)
        }
        None => Ok(()),
    }
}

/// Adds a stage in which the member with the lowest ID generates the new authkey. The others
/// receive it encrypted and store it next to the old one.
fn stage_key(builder: &mut PlanBuilder<'_>, baseline: &Baseline<'_>) -> Result<(), Obstacle> {
    let mut members = baseline.members().map(|(_, member)| member);
    let Some(maker) = members.next().map(|member| member.node.host.clone()) else {
        return Ok(());
    };
    let key = |Member { node, view }: &Member<'_>| {
        Ok((node.host.clone(), sealing_key(&node.host, Some(view))?))
    };
    let receivers: BTreeMap<HostName, String> =
        members.map(key).collect::<Result<_, Obstacle>>()?;
    let summary = if receivers.is_empty() {
        format!("Generate and stage a new authkey on {maker}")
    } else {
        format!("Generate a new authkey on {maker}, send it encrypted and stage it on all nodes")
    };
    let staging = receivers.keys().map(|host| (host.clone(), vec![Action::LayAuthkey {}]));
    let mut actions: BTreeMap<_, _> = staging.collect();
    actions.insert(maker, vec![Action::MakeAuthkey { receivers }]);
    builder.local(summary, actions);
    Ok(())
}
