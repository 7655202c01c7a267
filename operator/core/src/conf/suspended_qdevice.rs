//! Where the QDevice's settings wait while the cluster has no QDevice (ADR 15).
//!
//! The section `quorum.device` moves unchanged into a top-level section that neither corosync nor
//! Proxmox VE interprets. Proxmox VE keeps unknown sections when it rewrites the file, but drops
//! comments.

use super::document::{Document, SectionView};
use super::values::from_text;

/// The top-level section that holds the `device` section.
pub(super) const SUSPENDED: &str = "pvecm_suspended";

/// The default of `quorum.device.net.port`.
pub const QNETD_PORT: u16 = 5403;

impl Document {
    /// The `device` section that corosync uses.
    pub(super) fn active_qdevice(&self) -> Option<SectionView<'_>> {
        self.top("quorum")?.sections("device").next()
    }

    /// The `device` section of a suspended QDevice. One that was set up by hand since replaces it.
    pub(crate) fn suspended_qdevice(&self) -> Option<SectionView<'_>> {
        let device = self.top(SUSPENDED)?.sections("device").next();
        device.filter(|_| self.active_qdevice().is_none())
    }

    fn qnetd_value(&self, key: &str) -> Option<&[u8]> {
        let device = self.active_qdevice().or_else(|| self.suspended_qdevice())?;
        Some(device.sections("net").next()?.value(key)?.bytes)
    }

    /// The TCP port of QNetd, for an active or a suspended QDevice.
    pub fn qnetd_port(&self) -> u16 {
        self.qnetd_value("port").and_then(from_text).unwrap_or(QNETD_PORT)
    }

    /// Whether an active or a suspended QDevice refuses a QNetd without TLS.
    pub(crate) fn qdevice_requires_tls(&self) -> bool {
        self.qnetd_value("tls") == Some(b"required")
    }
}
