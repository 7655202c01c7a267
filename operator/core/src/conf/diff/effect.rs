//! Determines how each change takes effect, and whether it interrupts the cluster.

use super::super::dialect::Dialect;
use super::super::effective::{Encryption, Timers, Votes};
use super::super::keys::{Kind, TakesEffect, Width, find};
use super::change::{Change, What};
use super::display::parts;
use super::sides::Sides;

/// Properties of the old and the new file that are needed to assess a single change.
pub(super) struct Context {
    /// Whether the cluster runs corosync 2, which cannot add or remove links live (pve.md 2.6).
    is_corosync2: bool,
    /// Whether nodes of the new file differ in their links.
    is_uneven: bool,
    /// Whether the new file has a cipher without a hash.
    is_unsigned: bool,
    /// Links that both files have.
    staying_links: usize,
    old_votes: Votes,
    new_votes: Votes,
    /// The old file's token plus consensus timeouts, for which a node failure stalls the cluster.
    stall_millis: u64,
}

impl Context {
    pub(super) fn of(sides: &Sides<'_>) -> Self {
        let links = sides.new.links();
        let is_even = sides.new.nodes.iter().all(|node| node.addresses().len() == links.len());
        let crypto = Encryption::of(sides.new);
        let timers = Timers::of(sides.old);
        Self {
            is_corosync2: sides.old.dialect == Dialect::Corosync2,
            is_uneven: !is_even,
            is_unsigned: crypto.cipher != "none" && crypto.hash == "none",
            staying_links: sides.old.links().intersection(&links).count(),
            old_votes: Votes::of(sides.old),
            new_votes: Votes::of(sides.new),
            stall_millis: timers.token_effective_millis + timers.consensus_millis.value,
        }
    }

    fn votes(&self) -> String {
        let old = &self.old_votes;
        let new = &self.new_votes;
        format!(
            "expected votes change from {} to {} (quorum: {}) at the reload",
            old.expected.value, new.expected.value, new.needed
        )
    }
}

pub(super) fn change(what: What, context: &Context) -> Change {
    let (takes_effect, consequence) = judge(&what, context);
    Change { summary: what.to_string(), what, takes_effect, consequence }
}

pub(super) fn text_only() -> Change {
    let consequence = "corosync ignores this; Proxmox VE drops comments when it rewrites the file";
    let what = What::TextOnly;
    let takes_effect = TakesEffect::Never;
    Change { summary: what.to_string(), what, takes_effect, consequence: consequence.to_owned() }
}

type Judgement = (TakesEffect, String);

fn judge(what: &What, context: &Context) -> Judgement {
    let live = |message: String| (TakesEffect::Live, message);
    match what {
        What::NodeAdded { .. } if context.is_uneven => uneven(),
        What::NodeAdded { .. } => live(format!(
            "{}, even before the new node runs; there is no interruption if quorum is kept",
            context.votes()
        )),
        What::NodeRemoved { .. } => live(format!(
            "{}; stop corosync on the node first, or the others stall for about {} s until they \
             drop it",
            context.votes(),
            seconds(context.stall_millis)
        )),
        What::NodeIdChanged { .. } => (
            TakesEffect::RestartSilent,
            "the other nodes drop this node at the reload; it keeps its old ID and stays isolated \
             until its corosync is restarted"
                .to_owned(),
        ),
        What::LinkAdded { .. } | What::LinkRemoved { .. } | What::AddressChanged { .. } => {
            link(what, context)
        }
        What::TransportChanged { .. } => (
            TakesEffect::FullStop,
            "a reload keeps the old transport and logs a message; a node restarted with the new \
             transport is isolated, so stop all nodes before starting any"
                .to_owned(),
        ),
        What::EncryptionChanged { to, .. } => encryption(to, context),
        What::Key { key, to, .. } => key_change(key, to.as_deref(), context),
        What::TextOnly => (TakesEffect::Never, String::new()),
    }
}

/// Formats milliseconds as seconds with one decimal.
fn seconds(millis: u64) -> String {
    format!("{}.{}", millis / 1000, millis % 1000 / 100)
}

/// Assesses a change that corosync rejects with `Not all nodes have the same number of links`
/// (corosync.md 5.2).
fn uneven() -> Judgement {
    let message = "every node rejects the file, because the nodes do not all have the same links";
    (TakesEffect::RefusesFile, message.to_owned())
}

fn link(what: &What, context: &Context) -> Judgement {
    if context.is_corosync2 {
        let message =
            "corosync 2 only reads rings and addresses at startup; restart it on all nodes";
        return (TakesEffect::RestartSilent, message.to_owned());
    }
    match what {
        What::AddressChanged { from: Some(_), to: Some(_), .. } => (
            TakesEffect::RefusesFile,
            "every node rejects the whole file, unless both values resolve to the same address, \
             and a rolling restart would split the cluster; add a new link, check that it is \
             connected, then remove the old one"
                .to_owned(),
        ),
        _ if context.is_uneven => uneven(),
        What::LinkRemoved { .. } if context.staying_links == 0 => (
            TakesEffect::Live,
            "none of the current links remains; every node is isolated unless the new links \
             connect within the token timeout"
                .to_owned(),
        ),
        What::LinkRemoved { .. } => (
            TakesEffect::Live,
            "no interruption if another link connects all nodes; check this on every node first"
                .to_owned(),
        ),
        _ => (
            TakesEffect::Live,
            "no interruption; the link connects within a few seconds, but check it on every node \
             before relying on it"
                .to_owned(),
        ),
    }
}

fn encryption(to: &Encryption, context: &Context) -> Judgement {
    if context.is_unsigned {
        let message = "every node rejects the file: a cipher requires a hash other than none";
        return (TakesEffect::RefusesFile, message.to_owned());
    }
    if context.is_corosync2 {
        let message = "corosync 2 only reads this at startup, and nodes with different settings \
                       cannot communicate; stop all nodes first";
        return (TakesEffect::FullStop, message.to_owned());
    }
    let message = if to.is_plain() {
        "takes effect at the reload without interruption; anyone on the network can then read and \
         forge cluster traffic"
    } else {
        "takes effect at the reload without interruption; a node that lacks the new file is \
         isolated within seconds"
    };
    (TakesEffect::Live, message.to_owned())
}

fn key_change(key: &str, to: Option<&str>, context: &Context) -> Judgement {
    let (section, name, _) = parts(key);
    let Some(known) = find(&section, name) else {
        return (TakesEffect::Never, "corosync stores this key but does not use it".to_owned());
    };
    let takes_effect = match known.change.takes_effect {
        TakesEffect::Never if context.is_corosync2 => TakesEffect::RestartLogged,
        _ if context.is_corosync2 && section == "totem.interface" => TakesEffect::RestartSilent,
        other => other,
    };
    if let Some(refused) = to.and_then(|value| unreadable(&known.kind, value)) {
        return refused;
    }
    let mut message =
        consequence(&section, name, context).unwrap_or_else(|| takes_effect.sentence().to_owned());
    if to.is_some_and(|value| !is_accepted(&known.kind, value)) {
        message.push_str(". corosync does not start with this value");
    }
    (takes_effect, message)
}

/// Returns a key-specific explanation, where the generic one for its effect is not enough.
fn consequence(section: &str, name: &str, context: &Context) -> Option<String> {
    let message = match (section, name) {
        ("totem", "config_version") => {
            "every node reports the new version after the reload, which does not prove that the \
             rest of the file was applied"
        }
        ("totem", "token" | "token_coefficient") => {
            return Some(format!(
                "{}. A node failure is handled after the token and consensus timeouts, currently \
                 {} s",
                TakesEffect::LiveAfterSecondReload.sentence(),
                seconds(context.stall_millis)
            ));
        }
        ("totem", "cluster_name") => {
            "a reload logs that it cannot be changed; corosync-qdevice and udp identify the \
             cluster by this name, so keep it"
        }
        ("totem", "link_mode") => {
            "takes effect on each node when corosync is restarted, although cmap shows the new \
             value at once; nodes may differ in the meantime"
        }
        ("totem.interface", "mcastport") => {
            "the old port stays in use until a restart, which isolates the restarted node; remove \
             the link and add it again with the new port"
        }
        ("totem.interface", "knet_transport") => {
            "every node rejects the whole file; remove the link and add it again"
        }
        ("nodelist.node", "name") => {
            "takes effect at the reload; it must be the host name, or the node cannot find its own \
             entry"
        }
        ("nodelist.node", "quorum_votes")
        | ("quorum", "expected_votes" | "votes" | "two_node")
        | ("quorum.device", "votes") => return Some(context.votes()),
        ("quorum.device", "model") => {
            "the QDevice votes change at the reload; start or stop corosync-qdevice on every node"
        }
        ("quorum.device.net", "algorithm") => {
            "running corosync-qdevice daemons exit at the reload, and the QDevice votes are lost; \
             remove the QDevice and add it again"
        }
        _ => return None,
    };
    Some(message.to_owned())
}

/// Assesses a number that corosync cannot parse, which invalidates the whole file.
fn unreadable(kind: &Kind, value: &str) -> Option<Judgement> {
    let Kind::Number(number) = kind else { return None };
    if number.width.read(value.as_bytes()).is_some() {
        return None;
    }
    let message = match number.width {
        Width::Text => return None,
        // corosync.md 1.10.
        Width::U64 => {
            "every running corosync aborts when it reloads the file: the value is not a valid \
             number"
        }
        Width::U8 | Width::U16 | Width::U32 | Width::I32 => {
            "every node rejects the file: the value is not a valid number"
        }
    };
    Some((TakesEffect::RefusesFile, message.to_owned()))
}

/// Returns whether corosync accepts the value at startup. A reload checks less (corosync.md
/// 4, 5.3).
fn is_accepted(kind: &Kind, value: &str) -> bool {
    match kind {
        Kind::Number(number) => {
            number.width.read(value.as_bytes()).is_none_or(|value| number.accepts_value(value))
        }
        Kind::OneOf(words) => words.contains(&value),
        Kind::Words { .. } | Kind::Address | Kind::Text(_) => true,
    }
}
