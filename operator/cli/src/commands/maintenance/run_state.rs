//! What a run of `maintenance each` keeps in the annotations of the `PveCluster`, to be resumed.

use std::collections::BTreeSet;

use kube::ResourceExt as _;
use pvecm_crds::PveCluster;
use serde_json::json;

use super::guests::{comma_list, start_advice};
use super::permission::{Gate, staying_off};
use crate::output;

/// The nodes whose command has not succeeded yet. It exists until the run has ended.
pub const REMAINING: &str = "pvecm.io/maintenance-remaining";
/// The guests that ran on a node at its turn, and that nothing starts after a boot.
const STAYING_OFF: &str = "pvecm.io/maintenance-staying-off";

fn noted_guests(cluster: &PveCluster) -> BTreeSet<u32> {
    let noted = cluster.annotations().get(STAYING_OFF).into_iter().flat_map(|it| it.split(','));
    noted.filter_map(|id| id.parse().ok()).collect()
}

/// Call while a node has the permission. The operator forgets its guests when it is back.
pub async fn note_guests(gate: &Gate) -> anyhow::Result<()> {
    gate.annotate(|cluster| {
        let all = &noted_guests(cluster) | &staying_off(cluster);
        Ok(json!({STAYING_OFF: (!all.is_empty()).then(|| comma_list(all))}))
    })
    .await
}

/// Lists the guests that the run has left off, or will once a node is `going_down`.
pub async fn list_stopped_guests(gate: &Gate, going_down: Option<&str>) -> anyhow::Result<()> {
    let snapshot = gate.snapshot().await?;
    let lines = start_advice(&snapshot, &noted_guests(&snapshot.cluster), going_down);
    lines.into_iter().try_for_each(output::say)
}

/// Ends the run, unless another one has begun.
pub async fn finish(gate: &Gate) -> anyhow::Result<()> {
    output::say("all nodes are done and healthy")?;
    list_stopped_guests(gate, None).await?;
    gate.annotate(|cluster| {
        let is_over = cluster.annotations().get(REMAINING).is_none_or(String::is_empty);
        Ok(if is_over { json!({REMAINING: null, STAYING_OFF: null}) } else { json!({}) })
    })
    .await
}

#[cfg(test)]
mod tests {
    use pvecm_compat::{MEMORY_RELEASES, stored};
    use pvecm_crds::cases::lost;
    use pvecm_crds::maintenance::NOOUT_ANNOTATION;

    use super::*;

    /// The command of a turn may upgrade the server, so another version resumes the run.
    #[test]
    fn the_run_of_a_released_plugin_is_read_whole() {
        for release in MEMORY_RELEASES {
            let released = stored(release, "cluster-in-maintenance.json");
            let cluster: PveCluster = serde_json::from_str(&released).unwrap();
            assert_eq!(lost(&serde_json::from_str(&released).unwrap(), &json!(cluster)), [""; 0]);
            assert_eq!(cluster.maintenance_request(), Some("n3"));
            assert_eq!(cluster.annotations()[NOOUT_ANNOTATION], "true");
            assert_eq!(cluster.annotations()[REMAINING], "n3,n2");
            assert_eq!(noted_guests(&cluster), [104].into());
            assert_eq!(staying_off(&cluster), [104].into());
        }
    }
}
