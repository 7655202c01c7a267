//! Converts the edits of a host's addresses and name, and the hosts' reports for their planner.

use std::net::IpAddr;

use pvecm_core::change as core;
use pvecm_core::net::host_files::Settings;

use super::{ConvertError, id, number};
use crate::change::{HostAction, HostEdit};
use crate::host::{HostSettings, InterfaceMtu, KnownName};

const FIELD: &str = "editHost.edit";

fn ip(text: &str) -> Result<IpAddr, ConvertError> {
    text.parse().map_err(|why| ConvertError::Ip(FIELD, why))
}

fn texts(addresses: &[IpAddr]) -> Vec<String> {
    addresses.iter().take(8).map(IpAddr::to_string).collect()
}

pub(super) fn host_action_to_core(action: &HostAction) -> Result<core::HostAction, ConvertError> {
    let all = |texts: &[String]| texts.iter().map(|text| ip(text)).collect::<Result<_, _>>();
    let edit = match &action.edit {
        HostEdit::AddAddress { interface, address, mtu_bytes, replaces, peers, gateway } => {
            core::HostEdit::AddAddress {
                interface: interface.clone(),
                address: address.parse().map_err(|why| ConvertError::Address(FIELD, why))?,
                mtu: mtu_bytes.map(|bytes| number(FIELD, bytes)).transpose()?,
                replaces: replaces.as_deref().map(ip).transpose()?,
                peers: all(peers)?,
                gateway: gateway.as_deref().map(ip).transpose()?,
            }
        }
        HostEdit::UseAddress { node, from, to, gateway } => core::HostEdit::UseAddress {
            node: id(FIELD, node)?,
            from: all(from)?,
            to: ip(to)?,
            gateway: gateway.as_deref().map(ip).transpose()?,
        },
        HostEdit::RemoveAddresses { addresses } => {
            core::HostEdit::RemoveAddresses { addresses: all(addresses)? }
        }
        HostEdit::Rename { from, to } => {
            core::HostEdit::Rename { from: id(FIELD, from)?, to: id(FIELD, to)? }
        }
    };
    Ok(core::HostAction { edit, only_checks: action.only_checks })
}

impl From<&core::HostAction> for HostAction {
    fn from(action: &core::HostAction) -> Self {
        let text = |address: &Option<IpAddr>| address.map(|it| it.to_string());
        let edit = match &action.edit {
            core::HostEdit::AddAddress { interface, address, mtu, replaces, peers, gateway } => {
                HostEdit::AddAddress {
                    interface: interface.clone(),
                    address: address.to_string(),
                    mtu_bytes: mtu.map(i64::from),
                    replaces: text(replaces),
                    peers: texts(peers),
                    gateway: text(gateway),
                }
            }
            core::HostEdit::UseAddress { node, from, to, gateway } => HostEdit::UseAddress {
                node: node.to_string(),
                from: texts(from),
                to: to.to_string(),
                gateway: text(gateway),
            },
            core::HostEdit::RemoveAddresses { addresses } => {
                HostEdit::RemoveAddresses { addresses: texts(addresses) }
            }
            core::HostEdit::Rename { from, to } => {
                HostEdit::Rename { from: from.to_string(), to: to.to_string() }
            }
        };
        Self { edit, only_checks: action.only_checks }
    }
}

impl From<Settings> for HostSettings {
    fn from(
        Settings { name_address, gateways, mtus, moving, is_renaming, known_names }: Settings,
    ) -> Self {
        let mtus = mtus.into_iter().filter(|(interface, _)| interface.len() <= 64).take(64);
        Self {
            name_address: name_address.map(|it| it.to_string()),
            gateways: texts(&gateways),
            mtus: mtus
                .map(|(interface, bytes)| InterfaceMtu { interface, bytes: bytes.into() })
                .collect(),
            moving: texts(&moving),
            renaming: is_renaming,
            known_names: known_names
                .into_iter()
                .map(|(name, address)| KnownName { name, address: address.to_string() })
                .collect(),
        }
    }
}

/// An invalid value is left out. Each host checks an edit against its own files.
impl From<&HostSettings> for Settings {
    fn from(
        HostSettings { name_address, gateways, mtus, moving, renaming, known_names }: &HostSettings,
    ) -> Self {
        let valid = |texts: &[String]| texts.iter().filter_map(|text| text.parse().ok()).collect();
        Self {
            name_address: name_address.as_ref().and_then(|text| text.parse().ok()),
            gateways: valid(gateways),
            mtus: mtus
                .iter()
                .filter_map(|it| Some((it.interface.clone(), it.bytes.try_into().ok()?)))
                .collect(),
            moving: valid(moving),
            is_renaming: *renaming,
            known_names: known_names
                .iter()
                .filter_map(|known| Some((known.name.clone(), known.address.parse().ok()?)))
                .collect(),
        }
    }
}
