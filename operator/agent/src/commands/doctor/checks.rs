//! Turns the data gathered about this host into the lines that `doctor` prints. No I/O.

use jiff::SignedDuration;
use pvecm_core::change::StageResult;
use pvecm_core::health::host::UnitState;
use pvecm_core::health::{Code, Problem};
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::succession::REPLACEMENT_STEPS;
use pvecm_core::pve::history::related::Topic;
use pvecm_crds::bootstrap::BOOTSTRAP_PATH;
use pvecm_crds::file_edit::FileEdit;
use pvecm_crds::host::Role;

use super::facts::{BootstrapFile, Facts, PROGRAMS, Units};
use super::line::{Grade, Line};
use super::{cluster, verdict};
use crate::STATE_FOLDER;
use crate::api::ConnectivityError;
use crate::host::no_server::MARKER;

/// A token is renewed after a tenth of its lifetime, so this little time left means that renewals
/// fail.
/// Managed Kubernetes services grant as little as 24 hours.
const ENDS_SOON: SignedDuration = SignedDuration::from_hours(12);

/// Runs all checks. The cluster's problems come first, and the agent's own last.
pub fn all(facts: &Facts) -> Vec<Line> {
    let is_own_disk =
        |it: &&Problem| it.code == Code::OldSystemDisk && it.subject.component.is_none();
    // Any other advice would connect this disk to the rebuilt cluster.
    if let Some(problem) = facts.problems.iter().find(is_own_disk) {
        return vec![cluster::problem_line(problem)];
    }
    let mut lines = Vec::new();
    if is_witness(facts) {
        lines.push(witness(facts));
    } else {
        lines.extend(cluster::lines(&facts.seen, &facts.problems));
        lines.extend(recent_edits(facts).iter().map(cluster::edit_line));
        if let Err(error) = &facts.edits {
            lines.push(Line::note("history", format!("the recent edits are unknown: {error}")));
        }
        lines.extend(verdict::lines(facts));
        lines.extend(facts.last_boot.as_ref().and_then(cluster::boot_line));
        lines.extend(facts.copy.clone());
        lines.push(packages(facts));
        lines.extend(facts.awaits_host_files.then(former_host_files));
    }
    lines.push(clock(facts));
    lines.push(bootstrap(facts));
    if matches!(facts.bootstrap, BootstrapFile::NotEnrolled) {
        lines.extend(facts.units.map(agent_without_server));
        // The other lines about the state concern changes, which need a server.
        lines.extend(state(facts).into_iter().filter(|line| line.grade == Grade::Wrong));
        return lines;
    }
    lines.extend(api_server(facts));
    lines.extend(token(facts));
    lines.extend(facts.sealing_key.map(|key| Line::fine("sealing key", key.to_string())));
    if !is_witness(facts) {
        lines.extend(programs(facts));
    }
    lines.extend(units(facts));
    lines.extend(state(facts));
    lines
}

fn former_host_files() -> Line {
    Line::note(
        "host files",
        "the saved ones are from before the reinstallation; restore or decline them with \
         `pvecmctl host-files restore`, so that the present ones are saved",
    )
}

fn is_witness(facts: &Facts) -> bool {
    let reached = facts.reach.as_ref().and_then(|reach| reach.as_ref().ok());
    let has = |package| facts.packages.contains_key(package);
    reached.map_or(has("corosync-qnetd") && !has("pve-cluster"), |reached| {
        reached.host.spec.role == Role::Witness
    })
}

fn bootstrap(facts: &Facts) -> Line {
    let what = "bootstrap";
    match &facts.bootstrap {
        BootstrapFile::NotEnrolled => {
            Line::note("server", "none; `pvecmctl help` says what one would add")
        }
        BootstrapFile::Missing => Line::wrong(
            what,
            format!(
                "this host is not enrolled any more ({BOOTSTRAP_PATH} is missing); run `pvecmctl \
                 host enrol --one-line {}` on the server and paste its output here",
                facts.seen.hostname.to_lowercase()
            ),
        ),
        BootstrapFile::Bad(why) => Line::wrong(what, format!("{why:#}; enrol this host again")),
        BootstrapFile::Read { mode, .. } if mode & 0o077 != 0 => Line::wrong(
            what,
            format!(
                "the token in {BOOTSTRAP_PATH} is not restricted to root (mode {mode:o}); run \
                 `chmod 600 {BOOTSTRAP_PATH}`, and `pvecmctl host enrol --renew NAME` if it may \
                 have leaked"
            ),
        ),
        BootstrapFile::Read { bootstrap, .. } => {
            Line::fine(what, format!("PveHost {}/{}", bootstrap.namespace, bootstrap.host))
        }
    }
}

/// The edits of the last hour that may have led to a problem, or may keep the server from answering.
fn recent_edits(facts: &Facts) -> Vec<FileEdit> {
    let is_silent = matches!(facts.reach, Some(Err(ConnectivityError::Silent { .. })));
    let codes =
        facts.problems.iter().map(|it| it.code).chain(is_silent.then_some(Code::AgentSilent));
    let from = facts.now - SignedDuration::from_hours(1);
    let edits = facts.edits.as_deref().unwrap_or_default();
    let related: Vec<_> =
        codes.flat_map(|code| FileEdit::related(edits, code, from, facts.now)).collect();
    edits.iter().filter(|edit| related.contains(edit)).cloned().collect()
}

fn api_server(facts: &Facts) -> Vec<Line> {
    let (Some(reach), BootstrapFile::Read { bootstrap, .. }) = (&facts.reach, &facts.bootstrap)
    else {
        return Vec::new();
    };
    let reached = match reach {
        Err(unreached @ ConnectivityError::Silent { .. }) if bootstrap.has_server_on_node() => {
            let next = if recent_edits(facts).iter().any(|it| it.topic() == Some(Topic::Firewall)) {
                "First take back the recent edit of the firewall"
            } else if facts.edits.is_err() {
                "First check the firewall with `pve-firewall compile`"
            } else {
                REPLACEMENT_STEPS
            };
            return vec![Line::wrong("server", format!("{unreached}. {next}"))];
        }
        Err(unreached) => return vec![Line::wrong("server", unreached.to_string())],
        Ok(reached) => reached,
    };
    let mut lines = vec![Line::fine("server", bootstrap.server.clone())];
    if !reached.lacks.is_empty() {
        lines.push(Line::wrong(
            "RBAC",
            format!(
                "the host's ServiceAccount may not {}; run `pvecmctl host enrol {}` to \
                 recreate its Role",
                reached.lacks.join(", "),
                bootstrap.host
            ),
        ));
    }
    let status = reached.host.status.as_ref();
    lines.extend(crds(status.and_then(|status| status.agent_version.as_deref())));
    let claim = status.and_then(|status| status.cluster.as_ref());
    lines.push(match claim {
        Some(cluster) => Line::fine("cluster", format!("managed by PveCluster {}", cluster.name)),
        None => Line::note("cluster", "no cluster lists this host, so no change starts here"),
    });
    if reached.host.spec.paused {
        lines.push(Line::note(
            "paused",
            "`spec.paused` is set on the PveHost, so no change starts here",
        ));
    }
    lines
}

/// The API server rejects a status with a field that its CRD lacks. The host then counts as
/// disconnected.
fn crds(reported_version: Option<&str>) -> Option<Line> {
    let own = env!("CARGO_PKG_VERSION");
    let other = reported_version.filter(|version| *version != own)?;
    Some(Line::wrong(
        "CRDs",
        format!(
            "the PveHost reports agent {other}, but {own} is installed; unless it was just \
             upgraded, the CRDs are too old: upgrade the CRDs and the operator"
        ),
    ))
}

fn token(facts: &Facts) -> Option<Line> {
    let end = facts.token_end?;
    let left = end.duration_since(facts.now);
    let renew = "run `pvecmctl host enrol --renew NAME` and paste its output here";
    Some(if left <= SignedDuration::ZERO {
        Line::wrong("token", format!("expired at {end}; {renew}"))
    } else if left < ENDS_SOON {
        Line::note(
            "token",
            format!(
                "expires at {end} and was not renewed; fix the connection to the server, or \
                 {renew}"
            ),
        )
    } else {
        Line::fine("token", format!("valid until {end}, renewed automatically"))
    })
}

fn clock(facts: &Facts) -> Line {
    match facts.clock_held {
        Some(true) => Line::fine("clock", "synchronized by NTP"),
        Some(false) => Line::note(
            "clock",
            "not synchronized, which can invalidate certificates and tokens; check `timedatectl` \
             and install chrony",
        ),
        None => Line::note("clock", "systemd does not report whether it is synchronized"),
    }
}

fn packages(facts: &Facts) -> Line {
    let version = |package: &str| facts.packages.get(package);
    match (version("corosync"), version("pve-cluster")) {
        (None, _) => Line::wrong(
            "packages",
            "corosync is not installed; run `apt install corosync`, or install Proxmox VE",
        ),
        (Some(corosync), None) => Line::note(
            "packages",
            format!("corosync {corosync} without pve-cluster (a plain corosync host)"),
        ),
        (Some(corosync), Some(cluster)) => {
            Line::fine("packages", format!("corosync {corosync}, pve-cluster {cluster}"))
        }
    }
}

fn witness(facts: &Facts) -> Line {
    let what = "qnetd";
    if !facts.packages.contains_key("corosync-qnetd") {
        Line::wrong(
            what,
            "this host is a witness without corosync-qnetd; run `apt install corosync-qnetd`",
        )
    } else if facts.serves {
        Line::fine(what, "running")
    } else if facts.qnetd_unit.as_ref().is_some_and(|unit| unit.is_masked) {
        Line::wrong(what, "masked; run `systemctl unmask corosync-qnetd`")
    } else if let Some(failure) = facts.qnetd_unit.as_ref().and_then(UnitState::quoted_failure) {
        Line::wrong(what, format!("{failure}; remove that cause, and the agent starts it again"))
    } else {
        Line::note(what, "not running; the agent starts it when a cluster needs its vote")
    }
}

fn programs(facts: &Facts) -> Vec<Line> {
    let missing = PROGRAMS.iter().filter(|(program, _)| facts.missing.contains(program));
    let line = |(program, package): &(&str, &str)| {
        let message = format!("{program} is missing; run `apt install {package}`");
        // corosync-qdevice is only needed with a QDevice, and ssh only for the boot check.
        let need = match *program {
            "ssh" => ", or the boot check cannot query other nodes",
            _qdevice => " before you add a QDevice",
        };
        Line::note("programs", format!("{message}{need}"))
    };
    let lines: Vec<_> = missing.map(line).collect();
    if lines.is_empty() {
        vec![Line::fine("programs", "all required programs are installed")]
    } else {
        lines
    }
}

/// Such a host is healthy without the agent too.
fn agent_without_server(units: Units) -> Line {
    if units.agent_runs {
        return Line::fine("agent", "keeps the history of /etc/pve and sends notifications");
    }
    Line::note(
        "agent",
        format!(
            "not running, so this host has no history of /etc/pve and sends no notifications; run \
             `touch {MARKER} && systemctl enable --now pvecm-agent`"
        ),
    )
}

fn units(facts: &Facts) -> Vec<Line> {
    let Some(Units { agent_runs, boot_check_enabled }) = facts.units else {
        return vec![Line::note("units", "systemd is not running")];
    };
    let agent = if agent_runs {
        Line::fine("agent", "pvecm-agent.service is running")
    } else {
        Line::wrong(
            "agent",
            "pvecm-agent.service is not running; check `systemctl status pvecm-agent`",
        )
    };
    let gate = if boot_check_enabled {
        Line::fine("boot check", "enabled, runs before corosync starts")
    } else {
        Line::wrong(
            "boot check",
            "not enabled, so this host may boot with an outdated corosync.conf; run `systemctl \
             enable pvecm-agent-gate`",
        )
    };
    vec![agent, gate]
}

fn state(facts: &Facts) -> Vec<Line> {
    let mut lines = Vec::new();
    if let Err(why) = &facts.held.writable {
        lines.push(Line::wrong(
            "state",
            format!(
                "{STATE_FOLDER} is not writable ({why}), so no stage can start; check whether the \
                 disk is full or read-only"
            ),
        ));
    }
    let ledger = match &facts.held.ledger {
        Ok(ledger) => ledger,
        Err(why) => {
            lines.push(Line::wrong(
                "changes",
                format!(
                    "{why:#}; run `systemctl restart pvecm-agent`, which replaces a damaged file as soon \
                     as no change is running"
                ),
            ));
            return lines;
        }
    };
    lines.push(match (&ledger.pending, &ledger.last) {
        (Some(pending), _) => {
            let at = pending.attempt;
            Line::note(
                "changes",
                format!("stage {} of change {} is in progress", at.stage, at.change.0),
            )
        }
        (None, Some(last)) if last.result == StageResult::Failed => Line::wrong(
            "changes",
            format!("stage {} of change {} failed: {}", last.stage, last.change.0, last.message),
        ),
        (None, Some(last)) => {
            Line::fine("changes", format!("last change: {}, none in progress", last.change.0))
        }
        (None, None) => Line::fine("changes", "no change has run on this host"),
    });
    let is_own = |id: &Option<String>| id.is_some() && *id == facts.machine_id;
    // A machine that has joined again has a new node ID.
    let nodes =
        facts.seen.disk_conf.iter().filter_map(ConfFile::config).flat_map(|config| &config.nodes);
    let mut own = nodes.filter(|node| node.name.as_str() == facts.seen.hostname);
    let is_removed =
        |id| ledger.tombstones.iter().any(|gone| gone.node_id == id && is_own(&gone.machine_id));
    if own.any(|node| is_removed(node.id)) {
        lines.push(Line::wrong(
            "removed",
            "this machine was removed from its cluster and can only rejoin as a new node",
        ));
    }
    lines
}
