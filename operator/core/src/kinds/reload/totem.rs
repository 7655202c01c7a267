//! Changes the totem options that a reload applies: timing, MTU, compression and encryption.
//!
//! Each group gets its own reload, which is verified against the daemon's running values. A new
//! token timeout needs a second reload, because the ping times follow one reload late
//! (corosync.md 5.4).

use crate::change::{Plan, Proposed};
use crate::conf::{Config, Crypto, Document, TotemOptions, edit, token_growth_millis};
use crate::ids::LinkNumber;
use crate::kinds::common::plan::baseline::Baseline;
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::reason::Obstacle;
use crate::situation::desired::DesiredCluster;

/// Returns the desired options that differ from the file. `rolling_restart` handles the link mode.
/// `full_restart` handles the IP version, the transport, and encryption that changes with the
/// transport.
pub fn goal(desired: &DesiredCluster, baseline: &Baseline<'_>) -> TotemOptions {
    let config = &baseline.config;
    let not_here = TotemOptions { link_mode: None, ip_version: None, ..desired.totem };
    let mut wanted = TotemOptions { transport: None, ..not_here };
    wanted.token_millis = wanted.token_millis.map(|base| token(base, &wanted, config));
    let now = config.crypto();
    let crypto = Crypto {
        cipher: wanted.cipher.unwrap_or(now.cipher),
        hash: wanted.hash.unwrap_or(now.hash),
    };
    let moves = desired.totem.transport.is_some_and(|wanted| wanted != config.transport());
    // `secauth: on` can imply the desired cipher and hash. Then there is nothing to write.
    if crypto == now || moves {
        (wanted.cipher, wanted.hash) = (None, None);
    }
    wanted.beyond(config.totem)
}

/// Returns the `token` value to write. Without link 0, corosync does not scale the timeout with the
/// number of nodes, so the file must contain the total (corosync.md 6.2).
fn token(base: u32, wanted: &TotemOptions, config: &Config) -> u32 {
    if config.has_link(LinkNumber::ZERO) {
        return base;
    }
    let coefficient = wanted.token_coefficient_millis.or(config.totem.token_coefficient_millis);
    base.saturating_add(token_growth_millis(coefficient, config.nodes.len()))
}

/// Describes the change for the report. Returns `None` if nothing changes.
pub fn summary(goal: &TotemOptions) -> Option<String> {
    let parts: Vec<_> = groups(*goal).into_iter().map(|(description, _)| description).collect();
    (!parts.is_empty()).then(|| format!("Set {}", parts.join(", ")))
}

/// Plans the change.
pub fn plan(context: PlanContext<'_>, goal: TotemOptions) -> Result<Plan<Proposed>, Obstacle> {
    let mut builder = PlanBuilder::new(context)?;
    let links = builder.links().clone();
    for (description, group) in groups(goal) {
        let before = builder.config().token_in_force_millis();
        let summary = format!("Set {description}");
        let change = |document: &Document| edit::set_totem(document, &group);
        if group.cipher.is_some() || group.hash.is_some() {
            builder.switch_encryption(summary, &links, change)?;
        } else {
            builder.write(summary, &links, change)?;
        }
        builder.follow_token(before, &links)?;
    }
    let members = context.baseline.hosts_up();
    let description = summary(&goal).unwrap_or_default();
    Ok(builder.finish(format!("{description} (on {members})")))
}

/// Splits the options into groups of one stage each, with their descriptions.
fn groups(goal: TotemOptions) -> Vec<(String, TotemOptions)> {
    let none = TotemOptions::default();
    let TotemOptions { token_millis, token_coefficient_millis, consensus_millis, .. } = goal;
    let TotemOptions { mtu_bytes, cipher, hash, .. } = goal;
    let TotemOptions { compression, compression_threshold_bytes, compression_level, .. } = goal;
    let all = [
        TotemOptions { token_millis, token_coefficient_millis, consensus_millis, ..none },
        TotemOptions { mtu_bytes, ..none },
        TotemOptions { compression, compression_threshold_bytes, compression_level, ..none },
        TotemOptions { cipher, hash, ..none },
    ];
    let changed = all.into_iter().filter(|group| *group != none);
    changed.map(|group| (group.to_string(), group)).collect()
}
