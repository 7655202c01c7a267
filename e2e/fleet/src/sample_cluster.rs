//! The cluster of three lab hosts with which several benchmarks begin.

use anyhow::{Result, ensure};
use pvecm_e2e::Lab;

const SAMPLE: &str = "manifests/samples/three-nodes.yaml";

/// Forms the sample cluster.
pub fn form(lab: &Lab) -> Result<()> {
    let sample = pvecm_e2e::operator::repository().join(SAMPLE);
    kubectl(lab, &["apply", "-f", &sample.display().to_string()])?;
    kubectl(
        lab,
        &["wait", "-f", &sample.display().to_string(), "--for=condition=Ready", "--timeout=120s"],
    )
}

/// Runs kubectl and expects it to succeed.
pub fn kubectl(lab: &Lab, arguments: &[&str]) -> Result<()> {
    let output = lab.control_plane()?.kubectl(arguments)?;
    ensure!(output.success(), "kubectl {}: {}", arguments.join(" "), output.stderr.trim());
    Ok(())
}
