//! The problems of the cluster as one host sees them, without the API server.

use pvecm_core::health::{Problem, Scope, find_problems, without_symptoms};
use pvecm_core::ids::HostName;
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::state::HostState;
use pvecm_core::situation::Situation;
use pvecm_core::situation::observed::ObservedCluster;
use pvecm_crds::convert::{host_health, host_view_or_unreadable};
use pvecm_crds::host::PveHostStatus;
use pvecm_crds::{PveHost, PveHostSpec};

/// Runs the operator's checks on the host's own status. Outside a cluster, only its findings count.
pub(crate) fn problems(
    name: &HostName,
    state: &HostState,
    status: PveHostStatus,
    scope: &Scope,
) -> Vec<Problem> {
    let files = [&state.disk_conf, &state.pmxcfs_conf].into_iter().flatten();
    let is_listed = |config: &&pvecm_core::conf::Config| {
        config.nodes.iter().any(|node| {
            node.name.as_str() == state.hostname
                || node.name.as_str().eq_ignore_ascii_case(name.as_str())
        })
    };
    let Some(config) = files.filter_map(ConfFile::config).find(is_listed) else {
        return without_symptoms(host_health(&status).findings);
    };
    let host =
        PveHost { status: Some(status), ..PveHost::new(name.as_str(), PveHostSpec::default()) };
    let view = host_view_or_unreadable(&host, true, jiff::Timestamp::UNIX_EPOCH, "");
    let observed =
        ObservedCluster { hosts: [(name.clone(), view)].into(), ..ObservedCluster::default() };
    find_problems(config, Situation::of_hosts(&observed), scope)
}
