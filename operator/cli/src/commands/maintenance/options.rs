//! The options of a request to go down, which the operator gets as annotations.

use pvecm_crds::maintenance::{
    ALLOW_SHUTDOWN_ANNOTATION, HA_ANNOTATION, IGNORE_CEPH_ANNOTATION, NODE_ANNOTATION,
    NOOUT_ANNOTATION,
};
use serde_json::{Value, json};

/// The options of `maintenance begin` and `maintenance each`. Each gives up a protection.
#[derive(Debug, Clone, Copy, Default, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub struct Options {
    /// Go on although a reboot would shut running guests down.
    #[arg(long)]
    pub allow_shutdown: bool,
    /// Do not let HA move its guests away first.
    #[arg(long)]
    pub no_ha: bool,
    /// Do not set Ceph's flag `noout` on the node's OSDs. Ceph then moves their data after ten minutes.
    #[arg(long)]
    pub no_noout: bool,
    /// Go on although Ceph cannot do without the node.
    #[arg(long)]
    pub ignore_ceph: bool,
    /// Let HA move its guests away first, which is the default.
    #[arg(long, hide = true, conflicts_with = "no_ha")]
    ha: bool,
    /// Set Ceph's flag `noout`, which is the default.
    #[arg(long, hide = true, conflicts_with = "no_noout")]
    noout: bool,
}

impl Options {
    /// The default options, which may allow that guests are shut down.
    pub fn with_shutdown(allow_shutdown: bool) -> Self {
        Self { allow_shutdown, ..Self::default() }
    }

    /// The patch of the annotations that requests the permission for a node. Without a node, the default
    /// options withdraw the request.
    pub fn annotations(self, node: Option<&str>) -> Value {
        json!({
            NODE_ANNOTATION: node,
            ALLOW_SHUTDOWN_ANNOTATION: self.allow_shutdown.then_some("true"),
            HA_ANNOTATION: self.no_ha.then_some("false"),
            NOOUT_ANNOTATION: self.no_noout.then_some("false"),
            IGNORE_CEPH_ANNOTATION: self.ignore_ceph.then_some("true"),
        })
    }
}
