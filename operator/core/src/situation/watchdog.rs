//! Limits that the HA watchdog sets for corosync's timers and for changes.

use crate::change::{Stage, StageKind};
use crate::conf::Config;
pub use crate::pve::ha::MAX_CONFIRM_TIMEOUT_SECS;
use crate::situation::observed::{HostView, ObservedCluster};

/// The first corosync package in which a node that joins with an outdated corosync.conf and exits
/// cannot hang /etc/pve on the other nodes: the upstream version and Proxmox's revision.
const OUTDATED_JOIN_FIXED: ([u32; 3], u32) = ([3, 1, 10], 3);

/// How long the failure of one node stalls the others: the token timeout plus `consensus`.
pub fn stall_millis(config: &Config) -> u64 {
    let token = u64::from(config.token_in_force_millis());
    let consensus = config.totem.consensus_millis.filter(|millis| *millis > 0);
    token + consensus.map_or(token * 6 / 5, u64::from)
}

/// Whether these stages leave a member that is declared temporarily off (away) with an outdated
/// corosync.conf, and its return could get the cluster fenced.
pub fn endangers_return(stages: &[Stage], observed: &ObservedCluster) -> bool {
    let is_away = |view: &&HostView| !view.connected && view.declared_away().is_some();
    let is_running = |view: &&HostView| view.connected && view.running_version.is_some();
    let is_affected = |view: &HostView| !has_join_fix(view.fitness.corosync_version.as_deref());
    let hosts = || observed.hosts.values();
    let writes = |stage: &Stage| {
        stage.restores_config()
            || stage.rescues()
            || matches!(stage.kind(), StageKind::Reload { .. })
    };
    stages.iter().any(writes)
        && hosts().any(|view| is_away(&view))
        && hosts().filter(is_running).any(|view| view.ha.is_in_use())
        && hosts().filter(|view| is_away(view) || is_running(view)).any(is_affected)
}

/// Whether this corosync version has the fix for /etc/pve hanging when an outdated node joins.
/// False if the version is unknown.
fn has_join_fix(version: Option<&str>) -> bool {
    let parse = |version: &str| {
        let (upstream, revision) = version.rsplit_once('-')?;
        let numbers: Option<Vec<u32>> = upstream.split('.').map(|part| part.parse().ok()).collect();
        let mut parts = revision.strip_prefix("pve")?.split(|c: char| !c.is_ascii_digit());
        Some((<[u32; 3]>::try_from(numbers?).ok()?, parts.next()?.parse::<u32>().ok()?))
    };
    version.and_then(parse).is_some_and(|version| version >= OUTDATED_JOIN_FIXED)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_proxmox_packages_from_3_1_10_pve3_have_the_fix() {
        for version in ["3.1.10-pve3", "3.1.10-pve12", "3.1.10-pve3+b1", "3.1.11-pve1"] {
            assert!(has_join_fix(Some(version)), "{version}");
        }
        for version in ["3.1.10-pve2", "3.1.9-pve4", "3.1.10-4", "3.1.10", ""] {
            assert!(!has_join_fix(Some(version)), "{version}");
        }
        assert!(!has_join_fix(None));
    }
}
