//! Turns the data gathered about this host into the lines that `doctor` prints. No I/O.

use std::fmt::Write as _;

use jiff::SignedDuration;
use pvecm_core::change::StageResult;
use pvecm_core::join_requirements::foreign_address;
use pvecm_core::node::conf_file::ConfFile;
use pvecm_crds::bootstrap::BOOTSTRAP_PATH;
use pvecm_crds::host::Role;

use super::cluster;
use super::facts::{BootstrapFile, Facts, PROGRAMS, Units};
use super::line::Line;
use crate::STATE_FOLDER;
use crate::ports::{InterfaceAddress, Source};
use crate::status::conditions::sharing_failure;

/// A token is renewed after a tenth of its lifetime, so this little time left means that renewals
/// fail.
/// Managed Kubernetes services grant as little as 24 hours.
const ENDS_SOON: SignedDuration = SignedDuration::from_hours(12);

/// Runs all checks, starting with the connection to the API server.
pub fn all(facts: &Facts) -> Vec<Line> {
    let mut lines = vec![bootstrap(facts)];
    lines.extend(api_server(facts));
    lines.extend(token(facts));
    lines.extend(facts.sealing_key.map(|key| Line::fine("sealing key", key.to_string())));
    lines.extend([clock(facts), name(facts)]);
    if is_witness(facts) {
        lines.push(witness(facts));
    } else {
        lines.extend(ssh(facts));
        lines.extend(root_login(facts));
        lines.extend(keys(facts));
        lines.extend([packages(facts), cluster_files(facts), corosync(facts)]);
        if facts.silent.is_empty() {
            lines.extend(versions(facts));
            lines.extend(cluster::problems(facts));
        }
        lines.extend(programs(facts));
    }
    lines.extend(units(facts));
    lines.extend(state(facts));
    lines
}

fn is_witness(facts: &Facts) -> bool {
    let reached = facts.reach.as_ref().and_then(|reach| reach.as_ref().ok());
    reached.is_some_and(|reached| reached.host.spec.role == Role::Witness)
}

fn bootstrap(facts: &Facts) -> Line {
    let what = "bootstrap";
    match &facts.bootstrap {
        BootstrapFile::Missing => Line::wrong(
            what,
            format!(
                "this host is not enrolled ({BOOTSTRAP_PATH} is missing); run `kubectl pvecm host \
                 enrol --one-line {}` on your workstation and paste its output here",
                facts.seen.hostname.to_lowercase()
            ),
        ),
        BootstrapFile::Bad(why) => Line::wrong(what, format!("{why:#}; enrol this host again")),
        BootstrapFile::Read { mode, .. } if mode & 0o077 != 0 => Line::wrong(
            what,
            format!(
                "the token in {BOOTSTRAP_PATH} is not restricted to root (mode {mode:o}); run \
                 `chmod 600 {BOOTSTRAP_PATH}`, and `kubectl pvecm host enrol --renew` if it may \
                 have leaked"
            ),
        ),
        BootstrapFile::Read { bootstrap, .. } => {
            Line::fine(what, format!("PveHost {}/{}", bootstrap.namespace, bootstrap.host))
        }
    }
}

fn api_server(facts: &Facts) -> Vec<Line> {
    let (Some(reach), BootstrapFile::Read { bootstrap, .. }) = (&facts.reach, &facts.bootstrap)
    else {
        return Vec::new();
    };
    let reached = match reach {
        Err(unreached) => return vec![Line::wrong("api server", unreached.to_string())],
        Ok(reached) => reached,
    };
    let mut lines = vec![Line::fine("api server", bootstrap.server.clone())];
    if !reached.lacks.is_empty() {
        lines.push(Line::wrong(
            "RBAC",
            format!(
                "the host's ServiceAccount may not {}; run `kubectl pvecm host enrol {}` to \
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
        None => Line::note("cluster", "no PveCluster names this host, so no change starts here"),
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
    let renew = "run `kubectl pvecm host enrol --renew` and paste its output here";
    Some(if left <= SignedDuration::ZERO {
        Line::wrong("token", format!("expired at {end}; {renew}"))
    } else if left < ENDS_SOON {
        Line::note(
            "token",
            format!(
                "expires at {end} and was not renewed; fix the connection to the API server, or \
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

fn name(facts: &Facts) -> Line {
    let (what, name) = ("hostname", &facts.seen.hostname);
    let own: Vec<_> = facts.seen.addresses.iter().filter_map(InterfaceAddress::ip).collect();
    // A witness (QNetd host) is not a Proxmox VE node, and may be behind NAT.
    let foreign = foreign_address(&facts.name_addresses, &own).filter(|_| !is_witness(facts));
    if let Some(address) = foreign {
        return Line::wrong(
            what,
            format!(
                "{name} resolves to {address}, but no interface has that address: correct \
                 /etc/hosts, then run `systemctl restart pve-cluster`"
            ),
        );
    }
    let mut others = facts.name_addresses.iter().filter(|address| !address.is_loopback());
    if let Some(address) = others.next() {
        return Line::fine(what, format!("{name} is {address}"));
    }
    let seen = if facts.name_addresses.is_empty() {
        "to no address"
    } else {
        "only to a loopback address"
    };
    Line::wrong(
        what,
        format!(
            "{name} resolves {seen}; add a line with this host's address and {name} to /etc/hosts"
        ),
    )
}

fn ssh(facts: &Facts) -> Option<Line> {
    let message = "nothing listens on port 22, which cluster nodes need to reach each other; run \
                   `systemctl enable --now ssh`";
    facts.seen.lacks_ssh.then(|| Line::wrong("ssh", message))
}

fn root_login(facts: &Facts) -> Option<Line> {
    facts.seen.root_login_refusal.as_ref().map(|refusal| Line::wrong("ssh", refusal))
}

fn keys(facts: &Facts) -> Option<Line> {
    let ledger = facts.held.ledger.as_ref().ok().filter(|ledger| ledger.unshared.is_some())?;
    Some(match &ledger.sharing_error {
        Some(error) => Line::wrong("keys", sharing_failure(error)),
        None => Line::note("keys", "the node's certificate and SSH keys are not set up yet"),
    })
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

fn unanswered(what: &'static str, advice: &str) -> Line {
    Line::wrong(what, format!("no answer within {} s; {advice}", Source::DEADLINE.as_secs()))
}

fn cluster_files(facts: &Facts) -> Line {
    let what = "/etc/pve";
    if facts.silent.contains(&Source::Pmxcfs) {
        let advice = if facts.seen.quorate() {
            "if that lasts and no link loses packets, run `systemctl restart pve-cluster`"
        } else {
            "it may wait for corosync, so see the next line"
        };
        return unanswered(what, advice);
    }
    let has_pmxcfs = facts.packages.contains_key("pve-cluster");
    match (facts.seen.mounted, facts.seen.writable) {
        (true, true) => Line::fine(what, "mounted, writable"),
        (true, false) => Line::wrong(
            what,
            "read-only because this host has no quorum; see `pvecm status` and the lines below",
        ),
        (false, _) if has_pmxcfs => {
            Line::wrong(what, "not mounted; check `systemctl status pve-cluster`")
        }
        (false, _) => Line::note(what, "not mounted, because pmxcfs is not installed"),
    }
}

fn corosync(facts: &Facts) -> Line {
    let what = "corosync";
    if facts.silent.contains(&Source::Corosync) {
        return unanswered(what, "look for retransmits in `journalctl -u corosync`");
    }
    let Some(running) = &facts.seen.corosync else {
        return match (facts.idle(), &facts.seen.disk_conf) {
            (Some(why), _) => Line::wrong(what, format!("{why}; see the members guide")),
            (None, Some(_)) => Line::wrong(
                what,
                "not running although corosync.conf exists; check `systemctl status corosync`",
            ),
            (None, None) => Line::note(what, "not running; this host is not in a cluster"),
        };
    };
    let members = running.members.len();
    if running.quorate {
        Line::fine(what, format!("quorate, members: {members}"))
    } else {
        Line::wrong(
            what,
            format!(
                "no quorum, members: {members}; changes wait until the other nodes and the \
                 network are back"
            ),
        )
    }
}

/// Compares corosync.conf on disk, in /etc/pve and in the running corosync.
fn versions(facts: &Facts) -> Option<Line> {
    let seen = &facts.seen;
    let disk = seen.disk_conf.as_ref()?;
    let display =
        |version: Option<u64>| version.map_or("none".to_owned(), |version| version.to_string());
    let of = |file: &ConfFile| file.version().map(|version| version.0);
    let runs = seen.running_version().map(|version| version.0);
    let mut text = format!("version {} on disk", display(of(disk)));
    if let Some(file) = &seen.pmxcfs_conf {
        let _ = write!(text, ", {} in /etc/pve", display(of(file)));
    }
    if seen.corosync.is_some() {
        let _ = write!(text, ", {} running", display(runs));
    }
    let same_file = seen.pmxcfs_conf.as_ref().is_none_or(|file| file == disk);
    let same_daemon = seen.corosync.is_none() || runs == of(disk);
    Some(if same_file && same_daemon {
        Line::fine("conf", text)
    } else {
        let advice = "normal for a few seconds during a change; otherwise run `corosync-cfgtool \
                      -R` on a quorate node to reload";
        Line::wrong("conf", format!("{text}: {advice}"))
    })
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
                "ledger",
                format!(
                    "{why:#}; restore {STATE_FOLDER}/ledger.json from a backup of this host, \
                     because it prevents old changes from running again"
                ),
            ));
            return lines;
        }
    };
    lines.push(match (&ledger.pending, &ledger.last) {
        (Some(pending), _) => {
            let at = pending.attempt;
            Line::note(
                "ledger",
                format!("stage {} of change {} is in progress", at.stage, at.change.0),
            )
        }
        (None, Some(last)) if last.result == StageResult::Failed => Line::wrong(
            "ledger",
            format!("stage {} of change {} failed: {}", last.stage, last.change.0, last.message),
        ),
        (None, Some(last)) => {
            Line::fine("ledger", format!("last change: {}, none in progress", last.change.0))
        }
        (None, None) => Line::fine("ledger", "no change has run on this host"),
    });
    let is_own = |id: &Option<String>| id.is_some() && *id == facts.machine_id;
    if ledger.tombstones.iter().any(|gone| is_own(&gone.machine_id)) {
        lines.push(Line::wrong(
            "removed",
            "this machine was removed from its cluster and can only rejoin as a new node",
        ));
    }
    lines
}
