//! Reads what the product says of its clusters.

use anyhow::Result;
use serde_json::Value;

use super::Site;

/// The list of a site's clusters.
pub(super) fn clusters(site: &impl Site) -> Result<Value> {
    Ok(serde_json::from_str(&site.kubectl(&["get", "pveclusters", "--output=json"])?)?)
}

/// The problems other than risks in one list of each cluster's status.
pub fn faults(clusters: &Value, list: &str) -> Vec<Value> {
    let clusters = clusters["items"].as_array().into_iter().flatten();
    let all = clusters.flat_map(|cluster| cluster["status"][list].as_array().into_iter().flatten());
    all.filter(|problem| problem["severity"] != "Risk").cloned().collect()
}

/// The status, reason and message of a cluster's condition. They are empty if it is outdated.
pub fn condition(cluster: &Value, kind: &str) -> (String, String, String) {
    let generation = cluster["metadata"]["generation"].as_i64();
    let mut conditions = cluster["status"]["conditions"].as_array().into_iter().flatten();
    let found =
        conditions.find(|it| it["type"] == kind && it["observedGeneration"].as_i64() == generation);
    let text = |key: &str| found.and_then(|it| it[key].as_str()).unwrap_or_default().to_owned();
    (text("status"), text("reason"), text("message"))
}
