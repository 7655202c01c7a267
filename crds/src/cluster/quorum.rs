//! The `quorum` section of the spec: the QDevice.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::rules;
use crate::reference::{HostRef, SecretRef};

/// Votes from outside the cluster. Unset fields are not managed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Quorum {
    /// The QDevice, which adds votes from a machine outside the cluster. Not managed if unset.
    /// While corosync.conf has an unmanaged QDevice, members and votes cannot be changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub device: Option<Device>,
}

impl Quorum {
    /// The name of the `PveHost` that runs QNetd (the witness).
    pub fn witness(&self) -> Option<&str> {
        let device = self.device.as_ref().filter(|device| device.kind == DeviceType::Managed)?;
        device.host_ref.as_ref().map(|host| host.name.as_str())
    }

    /// The name of the `Secret` with the certificates for an external QNetd.
    pub fn secret(&self) -> Option<&str> {
        let device = self.device.as_ref().filter(|device| device.kind == DeviceType::External)?;
        device.certificates_secret_ref.as_ref().map(|secret| secret.name.as_str())
    }
}

/// A QDevice, which adds votes from a machine outside the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = rules::managed_device(),
    validation = rules::external_device(),
    validation = rules::address_has_device(),
    validation = rules::algorithm_has_device(),
    validation = rules::certificates_have_device()
)]
pub struct Device {
    /// `Managed`: use a witness, a host that runs pvecm-agent and corosync-qnetd. Needs `hostRef`.
    /// `External`: use a QNetd that the operator does not manage. Needs `address` and
    /// `certificatesSecretRef`. `None`: no QDevice; an existing one is removed.
    #[serde(rename = "type")]
    pub kind: DeviceType,
    /// For `type: Managed`: the witness, a `PveHost` with the role `Witness`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host_ref: Option<HostRef>,
    /// IP address at which the nodes reach QNetd on TCP port 5403. Optional with `type: Managed` if
    /// the witness has only one address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 45))]
    #[x_kube(validation = Rule::new("isIP(self)").message("must be an IP address"))]
    pub address: Option<String>,
    /// For `type: External`: a `Secret` with two keys. `qnetd-cacert.crt` is the CA certificate of
    /// QNetd. `qdevice-net-node.p12` is the cluster's key and certificate as PKCS#12 without a
    /// password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificates_secret_ref: Option<SecretRef>,
    /// The voting algorithm. Defaults to `Auto`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub algorithm: Option<DeviceAlgorithm>,
    /// Raise it to replace the certificates. With `type: Managed`, every node generates a new key
    /// and gets a new certificate from the witness. With `type: External`, every node installs the
    /// current contents of the `Secret`. A lower value is ignored. Defaults to 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 2_147_483_647_i64))]
    pub certificate_generation: Option<i32>,
}

/// The source of the QDevice's votes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum DeviceType {
    /// No QDevice.
    None,
    /// A host that runs pvecm-agent and corosync-qnetd (a witness).
    Managed,
    /// A QNetd that the operator does not manage.
    External,
}

/// The voting algorithm. `Auto` (default): `FFSplit` with an even number of nodes, and no QDevice
/// with an odd number. `FFSplit`: one vote, given to one of two halves; refused with an odd number
/// of nodes. `LMS`: one vote less than the number of nodes. Even the last node keeps quorum, but no
/// node may fail while the QDevice is down.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum DeviceAlgorithm {
    /// `FFSplit` with an even number of nodes, and no QDevice with an odd number.
    Auto,
    /// Fifty-fifty split: one vote, given to one of two halves.
    FFSplit,
    /// Last man standing: one vote less than the number of nodes, so the last node keeps quorum.
    LMS,
}
