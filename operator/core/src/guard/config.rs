//! Guards on each corosync.conf's digest, cluster name, version and rollback configuration.

use super::input::{GuardInput, ParsedConfig, Step};
use super::refusal::Refusal;
use crate::change::Course;
use crate::conf::Config;
use crate::conf::edit::{self, with_votes};
use crate::ids::Digest;

/// Prevents a host from confirming a configuration that it does not run. Hosts identify a
/// configuration by version and digest, so both must match its content.
pub(super) fn check_digests(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        for parsed in step.configs() {
            let stage = step.number;
            if parsed.conf.digest != Digest::of(parsed.conf.text.as_bytes()) {
                return Err(Refusal::WrongDigest { stage });
            }
            let (named, inside) = (parsed.conf.version, parsed.config.version);
            if named != inside {
                return Err(Refusal::WrongVersion { stage, named, inside });
            }
        }
    }
    Ok(())
}

/// Prevents two clusters from merging at the next restart. corosync refuses to change
/// `cluster_name` at run time, but silently lets nodes with different names join (corosync.md 9.2).
pub(super) fn check_cluster_name(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let parent = case.parent.iter().map(|parsed| (0, parsed));
    let configs =
        case.steps.iter().flat_map(|step| step.configs().map(|parsed| (step.number, parsed)));
    for (stage, parsed) in parent.chain(configs) {
        let name = &parsed.config.cluster_name;
        if *name != case.desired.name {
            return Err(Refusal::OtherCluster { stage, name: name.to_string() });
        }
    }
    Ok(())
}

/// Prevents hosts from ending up with different files that each considers current. A reused or
/// lower `config_version` causes that: pmxcfs keeps the file with the higher version, and corosync
/// exits if it joins with a lower one (pmxcfs.md 2, corosync.md 9.2).
pub(super) fn check_versions_increase(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let mut highest = case.observed.highest_version();
    let mut listed_here = false;
    for step in case.steps.iter().filter(|step| !step.stage.prepares_formation()) {
        let carried = keeps_current_config(step)?;
        listed_here |= step.writes();
        let known = match step.stage.course {
            Course::Local | Course::Datacenter => true,
            Course::Start => listed_here,
            Course::Write | Course::Restart | Course::Outage => false,
        };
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
    let Some(before) = &step.before else {
        return Ok(false);
    };
    match step.stage.course {
        Course::Write | Course::Outage => Ok(false),
        Course::Local | Course::Start | Course::Restart | Course::Datacenter
            if step.config.conf == before.conf =>
        {
            Ok(true)
        }
        Course::Local | Course::Start | Course::Restart | Course::Datacenter => {
            Err(Refusal::OtherText { stage: step.number })
        }
    }
}

/// Prevents a failed stage from ending in an unverified state. Hosts may be isolated when they roll
/// back, so the stage must carry the previous configuration under a new version.
pub(super) fn check_rollback_configs(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let mut written: Option<&Step<'_>> = None;
    for step in &case.steps {
        let stage = step.number;
        match step.stage.course {
            // datacenter.cfg is rolled back to its previous content, which every host has.
            Course::Local | Course::Datacenter => continue,
            // The rollback of a new cluster leaves no configuration.
            Course::Start if step.forms() => continue,
            Course::Restart => {
                check_restart_rollback(case, step)?;
                continue;
            }
            Course::Write | Course::Outage => written = Some(step),
            // A stage that starts a joining node shares the rollback configuration of the stage
            // that added the node to the nodelist.
            Course::Start => {
                let lists = |written: &&Step<'_>| {
                    let old = written.before.as_ref().map(ParsedConfig::ids);
                    old.is_none_or(|old| step.stage.joining.keys().all(|id| !old.contains(id)))
                };
                let rollback_matches = match written.filter(lists) {
                    Some(written) => written.stage.back == step.stage.back,
                    None => rollback_removes_joiner(step),
                };
                if !rollback_matches {
                    return Err(Refusal::WrongWayBack { stage });
                }
                continue;
            }
        }
        let back = step.back.as_ref().ok_or(Refusal::NoWayBack { stage })?;
        let old = step.before.as_ref().ok_or(Refusal::NoWayBack { stage })?;
        let renumbered = edit::set_version(&old.document, back.conf.version);
        if !renumbered.is_ok_and(|document| document.as_bytes() == back.document.as_bytes()) {
            return Err(Refusal::WrongWayBack { stage });
        }
    }
    Ok(())
}

/// Whether the rollback removes the joiner from the nodelist. Applies if an earlier change listed
/// the joiner.
fn rollback_removes_joiner(step: &Step<'_>) -> bool {
    let (Some(old), Some(back)) = (&step.before, &step.back) else { return false };
    let Some(id) = step.stage.joining.keys().next() else { return false };
    let document = edit::shorten_list(&old.document, [*id]);
    let document = document.and_then(|document| edit::set_version(&document, back.conf.version));
    document.is_ok_and(|document| document.as_bytes() == back.document.as_bytes())
}

/// Checks that a restart rolls back to the configuration from before the plan, with two exceptions.
/// It keeps the stage's votes, because a temporary extra vote keeps the other hosts quorate during
/// the restart. It does not restore a removed QDevice, whose daemons were stopped.
fn check_restart_rollback(case: &GuardInput<'_>, step: &Step<'_>) -> Result<(), Refusal> {
    let stage = step.number;
    let back = step.back.as_ref().ok_or(Refusal::NoWayBack { stage })?;
    let parent = case.parent.as_ref().ok_or(Refusal::NoWayBack { stage })?;
    let has_qdevice = |config: &Config| config.quorum.device.is_some();
    let qdevice_removed = has_qdevice(&parent.config) && !has_qdevice(&step.config.config);
    let origin = if qdevice_removed {
        edit::remove_device(&parent.document)
    } else {
        Ok(parent.document.clone())
    };
    let document = origin
        .and_then(|origin| with_votes(&origin, &step.config.config))
        .and_then(|document| edit::set_version(&document, back.conf.version));
    if document.is_ok_and(|document| document.as_bytes() == back.document.as_bytes()) {
        Ok(())
    } else {
        Err(Refusal::WrongWayBack { stage })
    }
}
