//! Sending notifications.

use std::fmt;

use pvecm_core::health::Severity;

use super::error::HostError;

/// One notification. Its texts may come from other hosts, and can contain anything.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notification {
    /// `None` for good news.
    pub severity: Option<Severity>,
    /// One line.
    pub subject: String,
    /// Plain text.
    pub body: String,
    /// Whether /etc/pve, which has the notification targets, can be read.
    pub can_read_targets: bool,
}

/// What has accepted a notification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Channel {
    /// Proxmox VE's notification system.
    Proxmox,
    /// The local mail server.
    Mail,
}

impl fmt::Display for Channel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Proxmox => "Proxmox VE's notification system",
            Self::Mail => "the local mail server, as mail to root",
        })
    }
}

/// Sends notifications.
pub trait Notifier: Send + Sync {
    /// Sends one. It may take a minute, so it runs in a job.
    fn notify(&self, notification: &Notification) -> Result<Channel, HostError>;
}
