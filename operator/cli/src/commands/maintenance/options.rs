//! The options of a request to go down, which the operator gets as annotations.

use pvecm_core::rollout::maintenance as core;
use pvecm_crds::maintenance::{NODE_ANNOTATION, option_annotations};
use serde_json::{Value, json};

/// The options of the commands that take nodes down. Each gives up a protection.
#[derive(Debug, Clone, Copy, Default, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub struct Options {
    /// Restart containers on another node, and again on their own node afterwards.
    #[arg(long)]
    allow_restart: bool,
    /// Let a reboot shut down the guests that cannot migrate. They are started again afterwards.
    #[arg(long)]
    allow_shutdown: bool,
    /// Copy disks on local storages to the other node, and back. That node needs the room.
    #[arg(long)]
    with_local_disks: bool,
    /// Take one of two nodes down although the other then has no quorum. Not possible with HA.
    #[arg(long)]
    allow_quorum_loss: bool,
    /// Migrate none of the guests that HA does not manage.
    #[arg(long)]
    no_migration: bool,
    /// Do not let HA move its guests away first.
    #[arg(long)]
    no_ha: bool,
    /// Do not set Ceph's flag `noout` on the node's OSDs. Ceph then moves their data after ten minutes.
    #[arg(long)]
    no_noout: bool,
    /// Go on although Ceph cannot do without the node.
    #[arg(long)]
    ignore_ceph: bool,
    /// Let HA move its guests away first, which is the default.
    #[arg(long, hide = true, conflicts_with = "no_ha")]
    ha: bool,
    /// Set Ceph's flag `noout`, which is the default.
    #[arg(long, hide = true, conflicts_with = "no_noout")]
    noout: bool,
}

impl From<Options> for core::Options {
    fn from(given: Options) -> Self {
        Self {
            allow_restart: given.allow_restart,
            allow_shutdown: given.allow_shutdown,
            with_local_disks: given.with_local_disks,
            allow_quorum_loss: given.allow_quorum_loss,
            no_migration: given.no_migration,
            no_ha: given.no_ha,
            no_noout: given.no_noout,
            ignore_ceph: given.ignore_ceph,
            is_leaving: false,
        }
    }
}

/// The patch of the annotations that requests the permission for a node. Without a node, the default
/// options withdraw the request.
pub fn request(mut options: core::Options, node: Option<&str>) -> Value {
    let mut patch = json!({NODE_ANNOTATION: node});
    for (is_on, annotation, value) in option_annotations(&mut options) {
        patch[annotation] = json!(is_on.then_some(value));
    }
    patch
}
