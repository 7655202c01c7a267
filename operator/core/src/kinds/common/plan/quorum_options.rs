//! The options in the `quorum` section that alter the majority.
//!
//! The vote arithmetic only covers a plain nodelist. A plan that adds a node or a QDevice first
//! removes the options that small clusters use instead. A plan that removes a node or restarts
//! corosync first removes `two_node`. Other changes of members or votes are refused.

use super::baseline::{Baseline, MemberState};
use super::builder::PlanBuilder;
use super::context::PlanContext;
use super::qdevice_takeover;
use crate::change::Probe;
use crate::conf::quorum::{expected, is_quorate, needed_by};
use crate::conf::{Document, SectionPath, edit};
use crate::reason::Cause;
use crate::reason::Obstacle;
use crate::situation::Situation;
use crate::situation::observed::{HostView, ObservedCluster};

/// The options that a new node or a QDevice replaces.
const REMOVABLE: [&str; 3] = ["two_node", "wait_for_all", "expected_votes"];

/// Refuses a `quorum` section with options other than `provider`.
///
/// A QDevice that the spec manages is accepted, because it is removed first. So is `two_node` when
/// one of the two nodes is dead, because it is removed with that node.
pub(crate) fn refuse(context: PlanContext<'_>) -> Result<(), Obstacle> {
    refuse_except(context, |name| {
        name == b"two_node" && is_two_node_with_one_dead(context.baseline)
    })
}

/// Like [`refuse`], for a plan that calls [`remove`].
pub(crate) fn refuse_unremovable(context: PlanContext<'_>) -> Result<(), Obstacle> {
    refuse_except(context, |name| REMOVABLE.iter().any(|option| option.as_bytes() == name))
}

/// Like [`refuse`], for a plan that calls [`remove_two_node`].
///
/// `wait_for_all: 0` only undoes what `two_node` implies, and goes with it. Any other value would
/// stay in force in the running daemons (corosync.md 5.7).
pub(crate) fn refuse_all_but_two_node(context: PlanContext<'_>) -> Result<(), Obstacle> {
    let baseline = context.baseline;
    let is_override = baseline.config.quorum.two_node && !waits_for_all(&baseline.document);
    refuse_except(context, |name| name == b"two_node" || name == b"wait_for_all" && is_override)
}

/// Adds a stage that removes `two_node`, if it is set. Returns the words that say so at the end of
/// the plan's summary.
pub(crate) fn remove_two_node(builder: &mut PlanBuilder<'_>) -> Result<&'static str, Obstacle> {
    let words = if builder.config().quorum.two_node {
        "; this removes `two_node`, so quorum then needs a majority of the votes"
    } else {
        ""
    };
    remove(builder)?;
    Ok(words)
}

fn refuse_except(
    PlanContext { situation: Situation { desired, .. }, baseline }: PlanContext<'_>,
    is_removed: impl Fn(&[u8]) -> bool,
) -> Result<(), Obstacle> {
    let options = unknown(baseline, |name| name == b"device" || is_removed(name));
    let manual = (!options.is_empty()).then(|| {
        format!(
            "corosync.conf has {} in `quorum`, with which pvecm-operator cannot count the votes \
             during this change; edit /etc/pve/corosync.conf to remove that, and raise \
             `config_version`",
            quoted(&options)
        )
    });
    let is_unmanaged = baseline.config.quorum.device.is_some() && desired.device.is_none();
    let takeover = is_unmanaged.then(|| qdevice_takeover::template(&baseline.config));
    let reasons: Vec<_> = manual.into_iter().chain(takeover).collect();
    if reasons.is_empty() {
        return Ok(());
    }
    let cure = is_unmanaged.then(|| qdevice_takeover::cure(&baseline.config));
    Err(Obstacle::new(Cause::QuorumOptionsNotSupported, reasons.join("; also, ")).cured_by(cure))
}

/// Adds a stage that removes `two_node`, `wait_for_all` and `expected_votes`, if the configuration
/// has any of them. Call it as late as possible, because two nodes then survive no failure until
/// the new voter runs.
pub(crate) fn remove(builder: &mut PlanBuilder<'_>) -> Result<(), Obstacle> {
    let quorum = SectionPath::top("quorum");
    let is_set = |option: &&str| builder.document().value(&quorum, option).is_some();
    let options: Vec<_> = REMOVABLE.into_iter().filter(is_set).collect();
    if options.is_empty() {
        return Ok(());
    }
    let names = quoted(&options);
    refuse_loss_of_quorum(builder, &names)?;
    let remark = if waits_for_all(builder.document()) {
        " (corosync keeps `wait_for_all` until its next restart)"
    } else {
        ""
    };
    let links = builder.links().clone();
    builder.write(format!("Remove {names} from corosync.conf{remark}"), &links, |document| {
        let unset = |edited: Document, option: &&str| edit::unset(&edited, &quorum, option);
        options.iter().try_fold(document.clone(), unset)
    })?;
    for option in options {
        builder.probe(Probe::RunningValue { key: format!("quorum.{option}"), value: None });
    }
    Ok(())
}

/// Refuses unless the running nodes have quorum without the options, and after a rollback.
fn refuse_loss_of_quorum(builder: &PlanBuilder<'_>, options: &str) -> Result<(), Obstacle> {
    let config = builder.config();
    let running = builder.group();
    let mut votes = config.node_votes();
    let listed = expected(&votes) + config.qdevice_votes();
    votes.retain(|id, _| running.contains_key(id));
    let present = expected(&votes);
    if !is_quorate(present, listed) {
        let advice = if builder.context().baseline.stopped().next().is_some() {
            "start corosync on the node that is to leave, or declare it dead if it is lost"
        } else {
            "run `pvecm delnode` for the node that is not running, and pvecm-operator joins it as a \
             new node"
        };
        let message = format!(
            "without {options}, the running nodes would have only {present} of {listed} votes; \
             {advice}"
        );
        return Obstacle::stop(Cause::QuorumOptionsNotSupported, message);
    }
    let configured = config.quorum.expected_votes.map_or(listed, u64::from);
    if present < needed_by(running.len(), configured, config.quorum.two_node) {
        let message = format!(
            "with `expected_votes: {configured}` and {present} votes present, a rollback would \
             lose quorum; remove the key from /etc/pve/corosync.conf, and raise `config_version`"
        );
        return Obstacle::stop(Cause::QuorumOptionsNotSupported, message);
    }
    Ok(())
}

/// Returns a note on the daemons that still use a `wait_for_all` that the file no longer has. A
/// reload only clears the one that `two_node` implies (corosync.md 5.7). The operator does not
/// restart them, because the option has no effect while they have quorum.
pub(crate) fn remark(observed: &ObservedCluster) -> Option<String> {
    let waits = |view: &HostView| view.connected && view.started_with_wait_for_all();
    let hosts = observed.hosts.iter().filter(|(_, view)| waits(view));
    let hosts: Vec<_> = hosts.map(|(host, _)| host.as_str()).collect();
    let text = observed.file_in_force().filter(|_| !hosts.is_empty())?.text.as_ref()?;
    (!waits_for_all(&Document::parse(text.as_bytes()))).then(|| {
        format!(
            "corosync on {} still uses `wait_for_all`, so after a loss of quorum it waits for \
             every node; run `systemctl restart corosync` there, on one node at a time",
            hosts.join(", ")
        )
    })
}

fn waits_for_all(document: &Document) -> bool {
    let value = document.value(&SectionPath::top("quorum"), "wait_for_all");
    value.is_some_and(|value| value.bytes != b"0")
}

/// Returns the entries of the `quorum` section that are neither `provider` nor known.
pub(crate) fn unknown(baseline: &Baseline<'_>, is_known: impl Fn(&[u8]) -> bool) -> Vec<String> {
    let Some(section) = baseline.document.top("quorum") else { return Vec::new() };
    let keys = section.keys().map(|(key, _)| key).filter(|key| *key != b"provider");
    let names = keys.chain(section.all_sections().map(|inner| inner.name()));
    let names = names.filter(|name| !is_known(name));
    names.map(|name| String::from_utf8_lossy(name).into_owned()).collect()
}

fn quoted(options: &[impl AsRef<str>]) -> String {
    options.iter().map(|option| format!("`{}`", option.as_ref())).collect::<Vec<_>>().join(", ")
}

/// Whether one node of a `two_node` cluster is dead. The survivor has quorum both with that option
/// and as the only node, so one write can remove the other node and the option.
pub(crate) fn is_two_node_with_one_dead(baseline: &Baseline<'_>) -> bool {
    let votes = baseline.config.node_votes();
    baseline.config.quorum.two_node
        && baseline.config.quorum.device.is_none()
        && votes.len() == 2
        && votes.values().all(|votes| *votes == 1)
        && baseline.stopped().count() == 1
        && baseline.has(MemberState::Dead)
}
