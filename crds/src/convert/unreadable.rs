//! Converts hosts whose status may be invalid to the planner's input. One such host must not hide
//! the state of all the others.
//!
//! A host with an invalid status counts as not connected, and only its host name and cluster are
//! kept from that status. Its `spec.absence` is ignored too: the machine may be running, and a
//! disconnected host that is declared dead would be removed.

use std::collections::BTreeSet;
use std::net::IpAddr;

use jiff::Timestamp;
use kube::core::ObjectMeta;
use pvecm_core::situation::observed::HostView;
use pvecm_core::situation::qdevice::WitnessView;

use super::{ConvertError, Holder, host_view, witness_view};
use crate::host::{PveHost, PveHostSpec, PveHostStatus, ServedCluster};

/// Like [`host_view`], but an invalid status gives a view that is marked as unreadable.
pub fn host_view_or_unreadable(
    host: &PveHost,
    connected: bool,
    now: Timestamp,
    cluster_uid: &str,
) -> HostView {
    host_view(host, (connected, now), cluster_uid, None)
        .unwrap_or_else(|error| unreadable_view(host, &error, cluster_uid))
}

/// The view of a host that is invalid for this reason.
pub(super) fn unreadable_view(host: &PveHost, error: &ConvertError, cluster_uid: &str) -> HostView {
    let view = host_view(&without_facts(host), (false, Timestamp::MIN), cluster_uid, None);
    let view = view.expect("a status with only `hostname` and `cluster` always converts");
    HostView { unreadable: Some(error.to_string()), ..view }
}

/// Like [`witness_view`], but an invalid status gives a view that is marked as unreadable.
pub(super) fn witness_view_or_unreadable(
    host: &PveHost,
    connected: bool,
    now: Timestamp,
    holder: impl Fn(&ServedCluster) -> Holder,
    own: &BTreeSet<IpAddr>,
) -> WitnessView {
    witness_view(host, (connected, now), (&holder, own)).unwrap_or_else(|error| {
        let view = witness_view(&without_facts(host), (false, now), (&holder, own));
        let view = view.expect("a status with only `hostname` and `cluster` always converts");
        WitnessView { unreadable: Some(error.to_string()), ..view }
    })
}

/// Keeps only `hostname` and `cluster` of the status, which tie the host to its node and its
/// cluster.
fn without_facts(host: &PveHost) -> PveHost {
    let status = host.status.as_ref().map(|status| PveHostStatus {
        hostname: status.hostname.clone(),
        cluster: status.cluster.clone(),
        ..PveHostStatus::default()
    });
    let spec = PveHostSpec { absence: None, ..host.spec.clone() };
    PveHost { metadata: ObjectMeta::default(), spec, status }
}
