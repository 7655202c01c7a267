//! Finds hosts that report an implausible change number or `config_version`.

use pvecm_core::change::counters::highest_plausible;

use super::{ConvertError, texts};
use crate::change::PveChange;
use crate::host::PveHost;

/// The highest values that a host of one cluster may report.
#[derive(Debug)]
pub(super) struct CounterLimits {
    change: u64,
    version: u64,
}

impl CounterLimits {
    pub fn new(hosts: &[&PveHost], changes: &[&PveChange]) -> Self {
        let limit = |recorded: Option<i64>, of: fn(&PveHost) -> Option<i64>| {
            let present = hosts.iter().filter(|host| host.spec.absence.is_none());
            let reported = present.filter_map(|host| of(host)).map(unsigned).collect();
            highest_plausible(recorded.map_or(0, unsigned), reported)
        };
        let number = changes.iter().map(|change| change.spec.number).max();
        let version = texts(changes.iter().copied()).values().map(|text| text.version).max();
        Self { change: limit(number, highest_change), version: limit(version, highest_version) }
    }

    pub fn check(&self, host: &PveHost) -> Result<(), ConvertError> {
        let check = |counter, value: Option<i64>, limit| match value.map(unsigned) {
            Some(value) if value > limit => {
                Err(ConvertError::Implausible { counter, value, limit })
            }
            Some(_) | None => Ok(()),
        };
        check("status.ledger.highestChange", highest_change(host), self.change)?;
        check("config_version", highest_version(host), self.version)
    }
}

fn highest_change(host: &PveHost) -> Option<i64> {
    Some(host.status.as_ref()?.ledger.as_ref()?.highest_change)
}

fn highest_version(host: &PveHost) -> Option<i64> {
    let status = host.status.as_ref()?;
    let files = status.files.iter().flat_map(|files| files.pmxcfs.iter().chain(&files.disk));
    let running = status.running.as_ref().map(|running| running.config_version);
    files.filter_map(|file| file.version).chain(running).max()
}

fn unsigned(value: i64) -> u64 {
    u64::try_from(value).unwrap_or(0)
}
