//! Whether corosync has restarted, and with which configuration.

use crate::change::{ConfText, Stage, StageKind};
use crate::conf::values_at_start;
use crate::ids::NodeId;
use crate::node::conf_file::ConfFile;
use crate::node::failure::CheckFailure;
use crate::node::ledger::Pending;
use crate::node::state::HostState;
use crate::node::verify::{read_config, which};
use crate::protocol::WhichConfig;

/// While corosync restarts on all nodes at once, identifies the configuration that is both on the
/// local disk and running.
pub fn running_config(stage: &Stage, parent: Option<&str>, observed: &HostState) -> WhichConfig {
    if stage.kind() != StageKind::RestartAll {
        return WhichConfig::Other;
    }
    let on_disk = which(stage, parent, observed.disk_conf.as_deref());
    let version = observed.disk_conf.as_ref().and_then(ConfFile::version);
    let runs = version.is_some() && version == observed.running_version();
    if runs && was_started_with(stage, on_disk, observed) { on_disk } else { WhichConfig::Other }
}

/// Whether the values that corosync reads only at startup match this configuration. A reload
/// triggered by pmxcfs does not change them (facts/corosync.md 5.6). Values are assumed to match if
/// the agent did not see the start.
fn was_started_with(stage: &Stage, text: WhichConfig, observed: &HostState) -> bool {
    let values =
        |conf: &ConfText| read_config(conf).as_ref().map(values_at_start).unwrap_or_default();
    let new = values(&stage.config);
    let old = stage.back.as_ref().map(values).unwrap_or_default();
    let expected = if text == WhichConfig::New { &new } else { &old };
    let mut changed = expected.iter().filter(|(key, _)| new.get(*key) != old.get(*key));
    changed.all(|(key, value)| observed.started.get(key).is_none_or(|started| started == value))
}

/// Checks that corosync was restarted, if the stage restarts it on this host. The stage's success
/// checks (probes) alone do not prove it: they pass early if the host rebooted while the change
/// waited for approval.
pub fn has_restarted(
    pending: &Pending,
    me: NodeId,
    observed: &HostState,
) -> Result<(), CheckFailure> {
    let restarts = pending.stage.kind().restarts_only(me);
    if restarts && !is_restarted(pending.daemon, observed) {
        return Err(CheckFailure::NotRestartedYet);
    }
    Ok(())
}

/// Whether corosync is another process than the one that started at `before`.
pub fn is_restarted(before: Option<u64>, observed: &HostState) -> bool {
    let started = observed.corosync.as_ref().and_then(|corosync| corosync.started);
    started.is_some() && started != before
}
