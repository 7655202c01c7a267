//! `spec.migration` and `spec.replication` as lines of datacenter.cfg.

use std::collections::BTreeMap;

use ipnet::IpNet;
use pvecm_core::pve::datacenter::{self as core, Traffic, TransferWish};
use pvecm_core::situation::desired::InvalidSpec;

use crate::cluster::{PveClusterSpec, Transfer, TransferType, UnencryptedTraffic};

/// Converts both lines. This repeats the CRD's validation rules, because a spec from a local file
/// has not passed the API server.
pub(super) fn desired_lines(
    spec: &PveClusterSpec,
) -> Result<BTreeMap<Traffic, TransferWish>, InvalidSpec> {
    let fields = [(Traffic::Migration, &spec.migration), (Traffic::Replication, &spec.replication)];
    let managed =
        fields.into_iter().filter_map(|(traffic, field)| Some((traffic, field.as_ref()?)));
    managed.map(|(traffic, transfer)| Ok((traffic, desired_line(traffic, transfer)?))).collect()
}

fn desired_line(traffic: Traffic, transfer: &Transfer) -> Result<TransferWish, InvalidSpec> {
    let field = format!("spec.{}", traffic.key());
    let Transfer { kind, network, unencrypted_traffic } = transfer;
    let kind = match (kind, unencrypted_traffic) {
        (TransferType::Default, _) if network.is_some() => {
            let message = "`network` needs `type` Secure or Insecure";
            return Err(InvalidSpec::new(field, message));
        }
        (TransferType::Default, _) => return Ok(TransferWish::NoLine),
        (TransferType::Secure, _) => core::TransferType::Secure,
        (TransferType::Insecure, Some(UnencryptedTraffic::Accepted)) => {
            core::TransferType::Insecure
        }
        (TransferType::Insecure, None) => {
            let message = "`type` Insecure needs `unencryptedTraffic: Accepted`";
            return Err(InvalidSpec::new(field, message));
        }
    };
    Ok(match network.as_deref() {
        None => TransferWish::Type(kind),
        Some(Transfer::NO_NETWORK) => TransferWish::Line(core::Transfer { kind, network: None }),
        Some(text) => {
            let network = Some(parsed(&format!("{field}.network"), text)?);
            TransferWish::Line(core::Transfer { kind, network })
        }
    })
}

/// Parses a network with Proxmox VE's rules, which allow host bits.
fn parsed(field: &str, text: &str) -> Result<IpNet, InvalidSpec> {
    let network = text.parse().ok().filter(|network: &IpNet| network.prefix_len() >= 8);
    network.ok_or_else(|| {
        let message = format!("`{text}` must be None, or a network with a mask of at least 8 bits");
        InvalidSpec::new(field, message)
    })
}
