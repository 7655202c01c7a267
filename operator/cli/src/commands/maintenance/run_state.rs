//! What a run of `maintenance each` keeps in the annotations of the `PveCluster`, to be resumed.

use kube::ResourceExt as _;
use pvecm_crds::PveCluster;
pub use pvecm_crds::maintenance::REMAINING_ANNOTATION as REMAINING;
use serde_json::{Value, json};

use super::permission::Gate;
use crate::output;

/// The digest of the command that the finished nodes have run. The command itself may have a secret.
pub const COMMAND: &str = "pvecm.io/maintenance-command";
/// The guests that a run of 0.3.0 has left off.
const STAYING_OFF: &str = "pvecm.io/maintenance-staying-off";

/// At the end of the line, the option would become a word of the administrator's command.
pub const RESUME: &str = "repeat the command with --resume after `each`";

pub fn is_open(cluster: &PveCluster) -> bool {
    cluster.annotations().contains_key(REMAINING)
}

fn forgotten() -> Value {
    json!({REMAINING: null, COMMAND: null, STAYING_OFF: null})
}

/// Ends the run, unless another one has begun.
pub async fn finish(gate: &Gate) -> anyhow::Result<()> {
    output::say("all nodes are done and healthy")?;
    if let Some(ids) = gate.cluster().await?.annotations().get(STAYING_OFF) {
        output::say(format!("These guests have no `onboot`, and may still be off: {ids}"))?;
    }
    gate.annotate(|cluster| {
        let is_over = cluster.annotations().get(REMAINING).is_none_or(String::is_empty);
        Ok(if is_over { forgotten() } else { json!({}) })
    })
    .await
}

/// Forgets the run, and ends the maintenance of its present node.
pub async fn abort(gate: &Gate) -> anyhow::Result<()> {
    gate.annotate(|_| Ok(forgotten())).await?;
    let cluster = gate.cluster().await?;
    if cluster.maintenance_request().is_some() || cluster.maintenance().is_some() {
        gate.end_current(&[]).await?;
    }
    output::say("the run of `maintenance each` was aborted")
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
            assert_eq!(cluster.annotations()[STAYING_OFF], "104");
        }
    }
}
