//! Asks systemd how a unit has ended.

use std::process::Command;

use pvecm_core::health::evidence::{LogLine, last_burst};
use pvecm_core::health::host::UnitState;

use super::journal;
use crate::adapters::command::output_within;
use crate::ports::Source;

/// More would not fit into a problem's evidence.
const MOST_NEEDS: usize = 2;

/// The output of `systemctl show`.
struct Properties(String);

impl Properties {
    fn of(unit: &str) -> Option<Self> {
        let names =
            "LoadState,ActiveState,Result,ExecMainStatus,Wants,Requires,Requisite,BindsTo,After";
        systemctl(&["show", "--property", names, "--", unit]).map(Self)
    }

    fn value(&self, key: &str) -> Option<&str> {
        self.0.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('='))
    }

    fn lists(&self, key: &str, unit: &str) -> bool {
        self.value(key).is_some_and(|units| units.split(' ').any(|listed| listed == unit))
    }

    /// Proxmox VE's units only want what they need. A unit that starts later, as corosync does for
    /// pve-cluster, is not needed.
    fn needs(&self, unit: &str) -> bool {
        ["Requires", "Requisite", "BindsTo"].iter().any(|key| self.lists(key, unit))
            || self.lists("Wants", unit) && self.lists("After", unit)
    }

    fn ending(&self) -> Option<UnitState> {
        let load = self.value("LoadState")?;
        if load == "not-found" || !["inactive", "failed"].contains(&self.value("ActiveState")?) {
            return None;
        }
        let state = UnitState {
            is_masked: load == "masked",
            // Only a service has an exit status.
            failure: match (self.value("Result")?, self.value("ExecMainStatus").unwrap_or("0")) {
                ("success", _) => None,
                ("signal" | "core-dump", signal) => Some(format!("was killed by signal {signal}")),
                ("exit-code", status) if status != "0" => {
                    Some(format!("exited with status {status}"))
                }
                (result, _) => Some(format!("failed with the result `{result}`")),
            },
            ..UnitState::default()
        };
        Some(state)
    }
}

fn systemctl(arguments: &[&str]) -> Option<String> {
    let mut command = Command::new("systemctl");
    command.args(arguments);
    output_within(command, Source::DEADLINE).ok()
}

/// How an installed unit has ended, with the failed units that it needs. `None` while it starts or runs.
pub(super) fn ended(unit: &str) -> Option<UnitState> {
    let properties = Properties::of(unit)?;
    let mut state = with_log(unit, &properties)?;
    let failed = systemctl(&["list-units", "--failed", "--plain", "--no-legend", "--full"]);
    let failed = failed.unwrap_or_default();
    let failed = failed.lines().filter_map(|line| line.split_whitespace().next());
    for need in failed.filter(|other| properties.needs(other)).take(MOST_NEEDS) {
        let ending = Properties::of(need).and_then(|properties| with_log(need, &properties));
        let name = need.trim_end_matches(".service").to_owned();
        state.failed_needs.extend(ending.map(|ending| (name, ending)));
    }
    Some(state)
}

fn with_log(unit: &str, properties: &Properties) -> Option<UnitState> {
    let mut state = properties.ending()?;
    if state.failure.is_some() {
        state.log = last_run(&journal::read(&["--unit", unit]));
    }
    Some(state)
}

/// The daemon's last lines since systemd last started it. Further attempts that systemd has refused
/// leave lines much later.
fn last_run(log: &[LogLine]) -> Vec<String> {
    let is_start = |line: &LogLine| line.is_of_systemd() && line.text.starts_with("Starting ");
    let run = &log[log.iter().rposition(is_start).unwrap_or(0)..];
    let is_exit = |line: &LogLine| line.is_of_systemd() && line.text.contains(" exited, code=");
    let last = run.iter().rposition(|line| is_exit(line) || !line.is_of_systemd());
    last.map(|last| last_burst(&run[..=last])).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(load: &str, active: &str, result: &str, status: u8) -> Option<UnitState> {
        Properties(format!(
            "Result={result}\nExecMainStatus={status}\nLoadState={load}\nActiveState={active}\n"
        ))
        .ending()
    }

    #[test]
    fn only_an_installed_unit_that_has_ended_has_a_state() {
        assert_eq!(shown("not-found", "inactive", "success", 0), None);
        assert_eq!(shown("loaded", "activating", "exit-code", 1), None);
        assert_eq!(shown("loaded", "inactive", "success", 0), Some(UnitState::default()));
        assert!(shown("masked", "inactive", "success", 0).unwrap().is_masked);
        assert_eq!(
            shown("loaded", "failed", "signal", 9).unwrap().failure.unwrap(),
            "was killed by signal 9"
        );
    }

    #[test]
    fn a_unit_needs_what_it_requires_and_what_it_wants_before_its_start() {
        let unit = Properties("Requires=a\nWants=b c\nAfter=b d\n".to_owned());
        assert_eq!(["a", "b", "c", "d"].map(|it| unit.needs(it)), [true, true, false, false]);
    }

    #[test]
    fn an_error_of_an_earlier_run_or_long_before_the_exit_is_left_out() {
        let log = [
            (1, 0, "Starting a..."),
            (7, 0, "of an earlier run"),
            (1, 1, "Starting a..."),
            (8, 1, "long before"),
            (8, 60, "last"),
            (1, 60, "a.service: Main process exited, code=exited, status=1"),
            (1, 900, "a.service: Start request repeated too quickly."),
        ];
        let log = log.map(|(process, secs, text)| LogLine { process, secs, text: text.to_owned() });
        assert_eq!(last_run(&log), ["last"]);
        assert_eq!(last_run(&log[..4]), ["long before"]);
    }
}
