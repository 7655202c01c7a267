//! Guards on each corosync.conf's digest, cluster name, version and rollback configuration.

use super::input::{GuardInput, Step};
use crate::change::StageKind;
use crate::ids::Digest;
use crate::reason::refusal::Refusal;

/// Prevents a host from confirming a configuration that it does not run. Hosts identify a
/// configuration by version and digest, so both must match its content.
pub(crate) fn check_digests(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        for parsed in step.configs() {
            let stage = step.number;
            if parsed.conf.digest != Digest::of(parsed.conf.text.as_bytes()) {
                return Err(Refusal::WrongDigest { stage });
            }
            let named = parsed.conf.version;
            let inside = parsed.config.version;
            if named != inside {
                return Err(Refusal::WrongVersion { stage, named, inside });
            }
        }
    }
    Ok(())
}

/// Prevents two clusters from merging at the next restart. corosync refuses to change
/// `cluster_name` at run time, but silently lets nodes with different names join (corosync.md 9.2).
pub(crate) fn check_cluster_name(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let parent = case.parent.iter().map(|parsed| (0, parsed));
    let configs =
        case.steps.iter().flat_map(|step| step.configs().map(|parsed| (step.number, parsed)));
    for (stage, parsed) in parent.chain(configs) {
        let name = &parsed.config.cluster_name;
        if *name != case.situation.desired.name {
            return Err(Refusal::OtherCluster { stage, name: name.to_string() });
        }
    }
    Ok(())
}

/// Prevents hosts from ending up with different files that each considers current. A reused or
/// lower `config_version` causes that: pmxcfs keeps the file with the higher version, and corosync
/// exits if it joins with a lower one (pmxcfs.md 2, corosync.md 9.2).
pub(crate) fn check_versions_increase(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let mut highest = case.situation.observed.highest_version();
    let mut listed_here = false;
    for step in case.steps.iter().filter(|step| !step.stage.prepares_formation()) {
        let carried = keeps_current_config(step)?;
        listed_here |= step.writes();
        let is_known = step.stage.is_local() || step.stage.kind() == StageKind::Datacenter;
        let known = is_known || step.stage.starts_hosts() && listed_here;
        if carried && known {
            continue;
        }
        for parsed in step.configs().skip(usize::from(carried)) {
            let version = parsed.conf.version;
            if version <= highest {
                return Err(Refusal::VersionNotAbove { stage: step.number, version });
            }
            highest = version;
        }
    }
    Ok(())
}

/// Whether a stage keeps the current configuration. Refuses a stage that writes nothing but carries
/// a different one.
fn keeps_current_config(step: &Step<'_>) -> Result<bool, Refusal> {
    match step.before.as_ref().filter(|_| !step.writes()) {
        Some(before) if step.config.conf != before.conf => {
            Err(Refusal::OtherText { stage: step.number })
        }
        before => Ok(before.is_some()),
    }
}

/// Checks that the rollback configuration is the previous one under a new version.
pub(crate) fn check_returns_to_previous(
    _: &GuardInput<'_>,
    step: &Step<'_>,
) -> Result<(), Refusal> {
    let stage = step.number;
    let (old, back) =
        step.before.as_ref().zip(step.back.as_ref()).ok_or(Refusal::NoWayBack { stage })?;
    back.is_renumbered(Ok(old.document.clone()))
        .then_some(())
        .ok_or(Refusal::WrongWayBack { stage })
}
