//! The QNetd server that provides the vote, and the source of the nodes' certificates for it.

use std::fmt;
use std::net::IpAddr;

use crate::ids::HostName;
use crate::kinds::common::plan::baseline::check_readable;
use crate::reason::Cause;
use crate::reason::{Cure, Field, Obstacle, STEP};
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::ObservedCluster;
use crate::situation::qdevice::{Authority, DeviceView, SecretView, Voter, WitnessView};

/// The QNetd server and the source of its client certificates.
#[derive(Debug)]
pub(crate) enum Source<'a> {
    /// A QNetd host that the operator manages (witness). It signs the nodes' certificate requests.
    Witness(&'a HostName, &'a WitnessView),
    /// An external QNetd, whose administrator has issued a key and a certificate for the cluster.
    Secret {
        /// The name of the Secret with the key and the certificates.
        name: &'a str,
        /// The content of the Secret, if it was read.
        view: Option<&'a SecretView>,
        /// The address of the QNetd.
        address: IpAddr,
    },
}

impl fmt::Display for Source<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Witness(name, _) => name.fmt(f),
            Self::Secret { address, .. } => f.write_str(&at(*address)),
        }
    }
}

/// Names an external QNetd by its address.
pub(crate) fn at(address: IpAddr) -> String {
    format!("the QNetd at {address}")
}

impl<'a> Source<'a> {
    /// Returns the source and the address at which the nodes reach it.
    pub fn of(
        voter: &'a Voter,
        desired: &DesiredCluster,
        observed: &'a ObservedCluster,
    ) -> Result<(Self, IpAddr), Obstacle> {
        match voter {
            Voter::Managed { witness, address } => {
                let view = may_vote(witness, desired, observed)?;
                Ok((Self::Witness(witness, view), reached_at(witness, *address, view)?))
            }
            Voter::External { address, secret } => {
                let view = observed.secret.as_ref();
                let address = *address;
                Ok((Self::Secret { name: secret, view, address }, address))
            }
        }
    }

    /// Returns its CA certificate, if known.
    pub fn authority(&self) -> Option<&'a Authority> {
        match self {
            Self::Witness(_, view) => view.authority.as_ref(),
            Self::Secret { view: Some(SecretView::Usable(authority)), .. } => Some(authority),
            Self::Secret { view: Some(SecretView::Unusable(_)) | None, .. } => None,
        }
    }

    /// Whether the witness refuses the certificate that a node uses. This happens to a node that
    /// was declared dead and came back before its removal finished.
    pub fn has_revoked(&self, device: &DeviceView) -> bool {
        let Self::Witness(_, view) = self else { return false };
        device.issued.as_ref().is_some_and(|issued| view.revoked.contains(issued))
    }

    /// Returns the CA if nodes can get certificates and connect with them.
    pub fn is_ready(&self) -> Result<&'a Authority, Obstacle> {
        match self {
            Self::Witness(name, view) => serves(name, view),
            Self::Secret { view: Some(SecretView::Usable(authority)), .. } => Ok(authority),
            Self::Secret { view: Some(SecretView::Unusable(why)), .. } => {
                Obstacle::stop(Cause::SecretUnusable, why)
            }
            Self::Secret { name, view: None, .. } => {
                let message = format!("the Secret {name} has not been read yet");
                Obstacle::stop(Cause::SecretUnusable, message)
            }
        }
    }
}

fn may_vote<'a>(
    witness: &HostName,
    desired: &DesiredCluster,
    observed: &'a ObservedCluster,
) -> Result<&'a WitnessView, Obstacle> {
    let Some(view) = &observed.witness else {
        let message = format!("there is no PveHost {witness}, which the spec names as witness");
        return Obstacle::stop(Cause::HostMissing, message);
    };
    if !view.is_witness {
        let message = format!(
            "{witness} is named as witness, but its PveHost does not have the role Witness"
        );
        return Obstacle::stop(Cause::NotAWitness, message);
    }
    if let Some(holder) = view.holder(&desired.name) {
        let message = format!(
            "{witness} already votes for a cluster `{}`, which is {holder}; QNetd needs unique \
             cluster names",
            desired.name
        );
        return Obstacle::stop(Cause::DeviceNameTaken, message);
    }
    Ok(view)
}

fn reached_at(
    witness: &HostName,
    stated: Option<IpAddr>,
    view: &WitnessView,
) -> Result<IpAddr, Obstacle> {
    match (stated, &view.addresses[..]) {
        (Some(stated), addresses) if addresses.contains(&stated) => Ok(stated),
        (Some(_), []) if !view.connected => Obstacle::stop(
            Cause::HostNotConnected,
            format!("the agent of the witness {witness} has not reported; enrol it"),
        ),
        (Some(stated), _) => Obstacle::stop(
            Cause::AddressNotOnHost,
            format!(
                "the witness {witness} does not have the address {stated} that is given for it"
            ),
        ),
        (None, [only]) => Ok(*only),
        (None, []) => Obstacle::stop(
            Cause::AddressMissing,
            format!("the witness {witness} has reported no address that the nodes could reach"),
        ),
        (None, several) => {
            let several: Vec<_> = several.iter().map(IpAddr::to_string).collect();
            let cure = Field::of_cluster("quorum.device.address").choose();
            let message = format!(
                "{witness} has the addresses {}; {STEP} to the one that the nodes should use",
                several.join(", ")
            );
            Err(Obstacle::new(Cause::AddressAmbiguous, message).cured_by([cure]))
        }
    }
}

fn serves<'a>(witness: &HostName, view: &'a WitnessView) -> Result<&'a Authority, Obstacle> {
    check_readable(witness, view.unreadable.as_deref())?;
    if !view.connected {
        let message = format!("the agent on the witness {witness} is not connected");
        return Obstacle::stop(Cause::HostNotConnected, message);
    }
    if view.paused {
        let message = format!("the witness {witness} is paused and issues no certificates");
        return Obstacle::stop(Cause::HostPaused, message);
    }
    let authority = view.authority.as_ref().filter(|_| view.serves);
    authority.ok_or_else(|| {
        let cure = Cure::run_on([witness], "apt install corosync-qnetd");
        let message =
            format!("QNetd does not run on {witness} yet; if it is not installed, {STEP}");
        Obstacle::new(Cause::WitnessNotReady, message).cured_by([cure])
    })
}
