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

impl Notification {
    /// The test that a node sends for a cluster, or for itself.
    pub(crate) fn test(cluster: &str, node: &str, can_read_targets: bool) -> Self {
        Self {
            severity: None,
            subject: format!("{cluster}: test notification"),
            body: format!(
                "This test was sent by {node}. Notifications about the cluster's problems arrive in the same way.\n"
            ),
            can_read_targets,
        }
    }
}

/// What has accepted a notification.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Channel {
    /// Proxmox VE's notification system, with the result of each target. There is none if no matcher
    /// has passed the notification on.
    Proxmox(Vec<String>),
    /// Proxmox VE's queue of notifications, whose worker has logged no result that can be read.
    Queue,
    /// The local mail server, for this recipient.
    Mail(String),
}

impl Channel {
    /// Whether the notification is on its way to a target.
    pub(crate) fn has_recipient(&self) -> bool {
        *self != Self::Proxmox(Vec::new())
    }
}

impl fmt::Display for Channel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Proxmox(results) if results.is_empty() => f.write_str(
                "Proxmox VE's notification system, where no matcher passes it to a target",
            ),
            Self::Proxmox(results) => {
                write!(f, "Proxmox VE's notification system: {}", results.join("; "))
            }
            Self::Queue => f.write_str(
                "Proxmox VE's queue of notifications; `journalctl -u pve-notify-worker` shows its result",
            ),
            Self::Mail(recipient) => write!(f, "the local mail server, as mail to {recipient}"),
        }
    }
}

/// Sends notifications.
pub trait Notifier: Send + Sync {
    /// Sends one. It may take a minute, so it runs in a job.
    fn notify(&self, notification: &Notification) -> Result<Channel, HostError>;
    /// Keeps the mail address of root@pam on disk, for a time when /etc/pve does not work.
    fn remember_recipient(&self) {}
}
