//! The health of the clusters in a namespace.

use kube::ResourceExt as _;
use pvecm_crds::PveCluster;
use pvecm_crds::problem::Severity;

use super::finding::Finding;
use crate::output::render::{problems, verdict};

/// Names the first problem of each cluster. Only a critical one fails the check.
pub fn health(clusters: &[PveCluster]) -> Finding {
    let statuses = || clusters.iter().filter_map(|it| Some((it.name_any(), it.reported()?)));
    let faults = statuses().flat_map(|(_, status)| problems::faults(status));
    let Some(worst) = faults.min_by_key(|problem| problem.severity) else {
        return Finding::ok("no cluster lists a problem");
    };
    let causes =
        statuses().filter_map(|(name, it)| Some(format!("{name}: {}", problems::cause(it)?)));
    let message = causes.collect::<Vec<_>>().join("; ");
    if worst.severity == Severity::Critical {
        Finding::failed(message, &worst.next)
    } else {
        Finding::warning(message, &worst.next)
    }
}

/// Lists what the clusters hide. That is no warning, because the administrator has chosen it.
pub fn accepted(clusters: &[PveCluster]) -> Finding {
    let entries = clusters.iter().flat_map(verdict::accepted);
    let lines: Vec<_> =
        entries.map(|(entry, command)| format!("{entry} (to list it again: {command})")).collect();
    Finding::ok(if lines.is_empty() { "nothing".to_owned() } else { lines.join("; ") })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake;

    #[test]
    fn what_is_accepted_is_listed_with_its_way_back() {
        let cluster = serde_json::from_value(fake::with_accepted_failure()).unwrap();
        let expected = "SshStopped on n2 (to list it again: `kubectl pvecm accept SshStopped \
                        --node n2 --withdraw --in prod -n pve`)";
        assert_eq!(accepted(&[cluster]), Finding::ok(expected));
    }

    #[test]
    fn a_problem_is_named_with_its_next_step() {
        let of = |cluster| health(&[serde_json::from_value(cluster).unwrap()]);
        let mut cluster = fake::with_dead_node();
        assert_eq!(of(cluster.clone()), Finding::warning("prod: n3 is offline", "switch it on"));
        cluster["status"]["problems"][0]["severity"] = "Critical".into();
        assert_eq!(of(cluster), Finding::failed("prod: n3 is offline", "switch it on"));
    }
}
