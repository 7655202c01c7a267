//! Allows no change but the transport on a cluster that uses udp or udpu.
//!
//! These transports have one link and no link table. A second link or a cipher in the file keeps
//! corosync from starting (corosync.md 11), and other changes are untested on them. So the cluster
//! switches to knet first. `full_restart` plans the switch itself.

use std::collections::BTreeSet;

use super::baseline::{Baseline, Member, MemberState};
use crate::conf::{Cipher, Hash, TRANSPORT, Transport};
use crate::ids::LinkNumber;
use crate::reason::Cause;
use crate::reason::{Cure, Field, Obstacle, STEP};
use crate::situation::desired::DesiredCluster;

/// Whether the file has another transport than knet, or a daemon was started with one.
pub fn is_old(baseline: &Baseline<'_>) -> bool {
    let knet = Transport::Knet.to_string();
    let mut started = baseline.members().filter_map(|(_, m)| m.view.started_with.get(TRANSPORT));
    !baseline.config.transport().is_knet() || started.any(|started| *started != knet)
}

/// Describes a member that could not restart with the others.
pub fn absent(baseline: &Baseline<'_>) -> Option<String> {
    let down = baseline.stopped().chain(baseline.in_state(MemberState::NotStarted)).next();
    let down = down.map(|(_, member)| format!("corosync is not running on {}", member.node.host));
    down.or_else(|| Some(format!("{} differs from /etc/pve", baseline.drifted.keys().next()?)))
}

/// Describes a daemon whose transport differs from the file's. Its next start would isolate it.
pub fn differs(baseline: &Baseline<'_>, member: &Member<'_>) -> Option<String> {
    let host = &member.node.host;
    let written = baseline.config.transport();
    let started = member.view.started_with.get(TRANSPORT)?;
    (*started != written.to_string()).then(|| {
        format!(
            "corosync on {host} was started with {started}, but corosync.conf has {written}, so a \
             host that restarts would be isolated"
        )
    })
}

/// Refuses a switch that the current configuration does not allow.
pub fn refuse_unsupported(
    desired: &DesiredCluster,
    baseline: &Baseline<'_>,
    to: Transport,
) -> Result<(), Obstacle> {
    let config = &baseline.config;
    let wanted = &desired.totem;
    if to.is_knet() {
        let encrypts = wanted.cipher.is_some_and(|cipher| cipher != Cipher::None);
        let lacks = |member: &&Member<'_>| member.view.authkey.is_none();
        let lacks = baseline
            .members()
            .map(|(_, member)| member)
            .find(lacks)
            .filter(|_| !config.key_elsewhere);
        return match lacks.filter(|_| encrypts) {
            Some(Member { node, .. }) => {
                let host = &node.host;
                let message = format!("{host} has no authkey, or has not reported it yet");
                Obstacle::stop(Cause::AuthkeyUnknown, message)
            }
            None => Ok(()),
        };
    }
    if config.links() != BTreeSet::from([LinkNumber::ZERO]) {
        return refuse(
            Field::of_cluster("links").choose(),
            format!("{to} supports only link 0; first {STEP} without the other links"),
        );
    }
    let now = config.crypto();
    let none = (Cipher::None, Hash::None);
    let is_confirmed = (wanted.cipher, wanted.hash) == (Some(none.0), Some(none.1));
    if (now.cipher, now.hash) != none && !is_confirmed {
        let cipher = now.cipher;
        let hash = now.hash;
        let cure = Field::of_cluster("totem.crypto").set("{cipher: None, hash: None}");
        return refuse(
            cure,
            format!(
                "{to} has no encryption, but the cluster uses {cipher} and {hash}; to confirm, {STEP}"
            ),
        );
    }
    Ok(())
}

/// Refuses to create a cluster on a transport other than knet.
pub fn refuse_forming(desired: &DesiredCluster) -> Result<(), Obstacle> {
    match desired.totem.transport {
        Some(Transport::Udp | Transport::Udpu) => {
            refuse(use_knet(), format!("a new cluster must use knet; {STEP}"))
        }
        Some(Transport::Knet) | None => Ok(()),
    }
}

/// The obstacle of a spec that udp or udpu cannot meet. `message` has the place of the cure.
pub fn refuse<T>(cure: Cure, message: String) -> Result<T, Obstacle> {
    Err(Obstacle::new(Cause::OldTransport, message).cured_by([cure]))
}

/// The edit that moves a cluster to knet.
pub fn use_knet() -> Cure {
    Field::of_cluster("totem.transport").set("Knet")
}
