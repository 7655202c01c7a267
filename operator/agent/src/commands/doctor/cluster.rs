//! The health checks in `doctor`: the problems of this host, and of the cluster as it sees it.

use pvecm_core::health::host::{HostFacts, findings};
use pvecm_core::health::last_boot::{Ending, LastBoot};
use pvecm_core::health::{Problem, Scope, Severity};
use pvecm_core::node::ledger::Ledger;
use pvecm_core::node::state::HostState;
use pvecm_core::plan::adopt::{Kind, read_alone};
use pvecm_core::pve::ha::Unreached;
use pvecm_core::reason::{Program, program};
use pvecm_crds::PveHost;
use pvecm_crds::file_edit::FileEdit;
use pvecm_crds::host::{HostHealth, PveHostStatus};
use pvecm_crds::trials::TrialRow;

use super::line::{Line, SENTENCE_COLUMN};
use super::probes;
use crate::components::status::{build, own_view};
use crate::history::local_time;
use crate::history::recorder::Recorder;
use crate::host::guest_table::{GuestFacts, read_once};
use crate::host::identity::Identity;
use crate::host::inspect::{duplicates, inspect, refusal, stray_arrivals, unloaded_file};
use crate::host::observe::Observation;
use crate::host::outside_copy::{hold, old_machines};
use crate::host::trials::{table_rows, try_members};
use crate::host::warnings::{LONGEST_PERIOD, read_warnings};
use crate::ports::{Host, Source};

/// Runs all checks and tests once. `object` is the host's PveHost, if it could be read. `noted` are
/// the problems that the running agent knows.
pub(super) async fn diagnose(
    host: &Host,
    Observation { state, silent }: &Observation,
    ledger: &Ledger,
    object: Option<&PveHost>,
    last_boot: Option<&LastBoot>,
    noted: Vec<Problem>,
) -> (Vec<Problem>, Vec<TrialRow>) {
    let mut inspection = inspect(host, state).inspection;
    inspection.duplicates = duplicates(host, state);
    inspection.config_refusal = unloaded_file(state).and_then(|file| refusal(host, file));
    inspection.stray_arrivals = stray_arrivals(host, state);
    // One look cannot tell whether HA is stuck in any other state.
    inspection.unreached_resources.retain(Unreached::has_failed);
    let (tests, link_evidence) = probes::test_all_paths(host, state);
    let mut facts = HostFacts::new(state, &inspection, ledger, &tests);
    (facts.corosync_hangs, facts.pmxcfs_hangs) =
        (silent.contains(&Source::Corosync), silent.contains(&Source::Pmxcfs));
    facts.link_evidence = Some(link_evidence.by_path());
    let history = Recorder::read_report(host);
    let details = Recorder::read_details(host);
    (facts.history, facts.loss_details) = (Some(&history), Some(&details));
    let sightings = old_machines::search(host, state);
    let held = inspection.are_guests_held.then(|| hold::ask_for_report(host));
    facts.sightings = Some(&sightings);
    facts.hold = held.as_ref();
    let trials = try_members(host, &facts);
    (facts.trials, facts.last_boot) = (trials.as_ref(), last_boot);
    let guests = read_once(host, state);
    facts.named_nodes = guests.as_ref().map(|it| &it.named_nodes);
    let found = findings(&facts);
    let rows = table_rows(state, trials.as_ref());
    let name = facts.node().map_or(state.hostname.as_str(), |node| node.name.as_str());
    let Ok(name) = name.to_lowercase().parse() else { return (found, rows) };
    let stored = object.and_then(|object| object.status.as_ref());
    let scope = Scope {
        namespace: object.and_then(|object| object.metadata.namespace.clone()),
        cluster: stored.and_then(|status| Some(status.cluster.as_ref()?.name.clone())),
        may_be_managed: object.is_none() && ledger.digest.is_some(),
        answering: probes::answering_peers(host, state, ledger, &tests),
        answering_only_arp: probes::paths_with_only_arp(host, state, &tests),
        relayed: [probes::failures_here(host, state, trials.as_ref()), noted].concat(),
        ..Scope::default()
    };
    let mut status = PveHostStatus {
        device: probes::qdevice(host, state).await,
        health: Some(with_guests_and_warnings(host, guests, HostHealth::new(&found, &tests))),
        ..build::status(state, &Identity::default(), None)
    };
    link_evidence.add_to(&mut status.link_faults);
    (own_view::problems(&name, state, status, &scope), rows)
}

fn with_guests_and_warnings(
    host: &Host,
    guests: Option<GuestFacts>,
    mut health: HostHealth,
) -> HostHealth {
    health.guest_table = guests.map(|it| (&it.report).into());
    let running = host.guests.running_guests();
    health.running_guests =
        running.map(|ids| ids.into_iter().filter_map(|id| id.try_into().ok()).collect());
    health.warnings = read_warnings(host, false, LONGEST_PERIOD).iter().map(Into::into).collect();
    health
}

pub(super) fn problem_line(problem: &Problem) -> Line {
    let code =
        if problem.code.is_event() { String::new() } else { format!(" ({})", problem.code.name()) };
    let text =
        format!("{}{code}\n  Next: {}", problem.description(), problem.next_for(Program::Front));
    let text = text.replace("\n  ", &format!("\n{:SENTENCE_COLUMN$}", ""));
    if problem.code.is_event() {
        Line::note("last boot", text)
    } else if problem.severity == Severity::Risk {
        Line::note("risk", text)
    } else {
        Line::wrong("health", text)
    }
}

pub(super) fn edit_line(edit: &FileEdit) -> Line {
    let time = local_time(edit.time.0.as_second());
    Line::note("recent edit", format!("at {time}, {edit}. To take it back, {}", edit.undo))
}

/// One line for each problem, followed by the lint of corosync.conf.
pub(super) fn lines(state: &HostState, problems: &[Problem]) -> Vec<Line> {
    let mut lines: Vec<Line> = problems.iter().map(problem_line).collect();
    if problems.iter().all(|problem| problem.severity == Severity::Risk) {
        let members = state.corosync.as_ref().map(|corosync| corosync.members.len());
        let place = members.map_or("this host is not in a cluster".to_owned(), |count| {
            format!("quorate, members: {count}")
        });
        lines.insert(0, Line::fine("health", format!("no problem found; {place}")));
    }
    let file = state.pmxcfs_conf.as_ref().or(state.disk_conf.as_ref());
    lines.extend(file.into_iter().flat_map(|file| lint(&String::from_utf8_lossy(file))));
    lines
}

/// A finding fails the check only if corosync or the product cannot read the file.
fn lint(text: &str) -> Vec<Line> {
    let mut lines = Vec::new();
    for finding in read_alone(text) {
        let sentence = program::finding_for_reader(Program::Front, &finding.sentence);
        if finding.kind.refuses() {
            lines.push(Line::wrong("conf", sentence));
        } else if finding.kind == Kind::Trap {
            lines.push(Line::note("conf", sentence));
        }
    }
    if lines.is_empty() {
        lines.push(Line::fine("conf", "the lint of corosync.conf finds nothing"));
    }
    lines
}

/// The line for a boot that is no problem.
pub(super) fn boot_line(LastBoot { ending, at, .. }: &LastBoot) -> Option<Line> {
    match ending {
        Ending::Shutdown => {
            Some(Line::fine("last boot", format!("at {at}, after a clean shutdown")))
        }
        Ending::Unknown => Some(Line::note(
            "last boot",
            format!("at {at}; the journal has nothing of the boot before, so its end is unknown"),
        )),
        Ending::Watchdog | Ending::MaybeWatchdog | Ending::Abrupt => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lint_renames_its_advice_and_not_the_values_of_the_file() {
        let shown = |text| lint(text).iter().map(Line::to_string).collect::<String>();
        let quoting = shown("totem {\n  version: kubectl pvecm x\n}\n");
        assert!(quoting.contains("`kubectl pvecm x`"), "{quoting}");
        assert!(!quoting.replace("`kubectl pvecm x`", "").contains("kubectl"), "{quoting}");
    }
}
