//! The description of a cluster as it is now.

use anyhow::Context as _;
use pvecm_core::plan::adopt::adopt_broken;
use pvecm_core::situation::observed::ObservedCluster;
use pvecm_crds::convert;
use pvecm_crds::spec::Description;

use super::files;

/// Describes a corosync.conf on these hosts.
pub fn of_file(text: &str, hosts: &files::Facts) -> anyhow::Result<Description> {
    let desired = files::members(text, hosts).and_then(|members| adopt_broken(&members).desired);
    let desired = desired.context("no spec describes this corosync.conf")?;
    let (cluster, _left_out) = convert::adopted(desired.name.as_str(), &desired)?;
    Ok(Description::of_file(cluster.spec))
}

/// Describes the corosync.conf in force, and the lines of datacenter.cfg.
pub fn of_cluster(observed: &ObservedCluster) -> Option<Description> {
    let text = observed.file_in_force()?.text.as_deref()?;
    Some(of_file(text, &observed.hosts).ok()?.with_lines(&observed.hosts))
}
