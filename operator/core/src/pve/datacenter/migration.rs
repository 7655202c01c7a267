//! The `migration` and `replication` settings (pve.md 6.2).

use std::fmt;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};

use super::document::Document;
use super::schema::TRANSFER;
use super::value::{ValueError, boolean, network};

/// The kind of traffic that a setting applies to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Traffic {
    /// Guest migration.
    Migration,
    /// Storage replication.
    Replication,
}

impl Traffic {
    /// Both kinds.
    pub const ALL: [Self; 2] = [Self::Migration, Self::Replication];

    /// The key in datacenter.cfg.
    pub const fn key(self) -> &'static str {
        match self {
            Self::Migration => "migration",
            Self::Replication => "replication",
        }
    }
}

/// Whether traffic is tunnelled through SSH. The Proxmox guides say "unsafe", but Proxmox VE only
/// accepts `insecure` (pve.md 9.18).
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub enum TransferType {
    /// `secure`: through SSH. Proxmox VE's default.
    #[default]
    Secure,
    /// `insecure`: unencrypted, including any secrets in guest memory. Storage content is still
    /// encrypted.
    Insecure,
}

impl TransferType {
    /// The value as spelled in datacenter.cfg.
    pub const fn word(self) -> &'static str {
        match self {
            Self::Secure => "secure",
            Self::Insecure => "insecure",
        }
    }
}

/// A value of `migration` or `replication`. The default matches Proxmox VE without either key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transfer {
    /// The type. Proxmox VE drops a line without it.
    pub kind: TransferType,
    /// The network in which every node has one address, or `None` for the address of its host name. Host
    /// bits are kept. The prefix length is 8 to 32 for IPv4, and 8 to 128 for IPv6.
    pub network: Option<IpNet>,
}

impl Transfer {
    /// Reads a value as Proxmox VE does.
    pub fn read(text: &str) -> Result<Self, ValueError> {
        let values = TRANSFER.read(text)?;
        let insecure = values.get("type") == Some(&TransferType::Insecure.word());
        Ok(Self {
            kind: if insecure { TransferType::Insecure } else { TransferType::Secure },
            network: values.get("network").and_then(|value| network(value)),
        })
    }
}

impl fmt::Display for Transfer {
    /// Writes the type without its key, then the network, as Proxmox VE does. Unlike Proxmox VE, it
    /// normalises the network's spelling.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.kind.word())?;
        self.network.map_or(Ok(()), |network| write!(f, ",network={network}"))
    }
}

impl Document {
    /// Returns the setting for this traffic, if present. An error means that Proxmox VE ignores the
    /// line.
    pub fn transfer(&self, traffic: Traffic) -> Result<Option<Transfer>, ValueError> {
        let value = self.entry(traffic.key()).map(|entry| String::from_utf8_lossy(entry.value));
        value.map(|value| Transfer::read(&value)).transpose()
    }

    /// Returns `migration_unsecure`, which Proxmox VE 4.3 replaced with `migration`. Returns `None`
    /// if it is missing or not a boolean.
    pub fn migration_unsecure(&self) -> Option<bool> {
        boolean(&String::from_utf8_lossy(self.entry("migration_unsecure")?.value))
    }

    /// Returns the effective setting for this traffic. If its line is missing or invalid,
    /// replication falls back to `migration`, and migration to `migration_unsecure`.
    pub fn in_force(&self, traffic: Traffic) -> Transfer {
        if let Ok(Some(transfer)) = self.transfer(traffic) {
            return transfer;
        }
        match traffic {
            Traffic::Replication => self.in_force(Traffic::Migration),
            Traffic::Migration if self.migration_unsecure() == Some(true) => {
                Transfer { kind: TransferType::Insecure, network: None }
            }
            Traffic::Migration => Transfer::default(),
        }
    }
}
