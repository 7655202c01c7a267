//! What an administrator accepts for a maintenance.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Each option gives up a protection.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub struct Options {
    /// Containers may restart on another node, and again on their own node afterwards.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_restart: bool,
    /// A reboot may shut down the guests that cannot migrate. They are started again afterwards.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_shutdown: bool,
    /// Disks on local storages are copied to the other node, and back.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub with_local_disks: bool,
    /// Of two nodes without a QDevice and without HA, one may go down. The other has no quorum meanwhile.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_quorum_loss: bool,
    /// The guests that HA does not manage are not migrated.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_migration: bool,
    /// HA does not move its guests away.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_ha: bool,
    /// The node's OSDs do not get Ceph's flag `noout`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_noout: bool,
    /// The node may go down although Ceph objects.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ignore_ceph: bool,
    /// The node is emptied for its removal, so all its guests move, and none returns.
    #[serde(skip)]
    pub is_leaving: bool,
}
