//! The last edits of the files in /etc/pve that hold the cluster's settings.

use std::fmt;

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::KubeSchema;
use pvecm_core::health::Code;
use pvecm_core::pve::history::related::Topic;
use serde::{Deserialize, Serialize};

/// One edit of a file in /etc/pve, from a host's file history.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
pub struct FileEdit {
    /// The file's path below /etc/pve.
    #[schemars(length(max = 128))]
    pub path: String,
    /// The time of the edit.
    pub time: Time,
    /// The node on which the file was written.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub node: Option<String>,
    /// `created`, `changed`, `deleted` or `restored`.
    #[schemars(length(max = 16))]
    pub change: String,
    /// The keys or entries that it has changed. Those of corosync.conf have their values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8), inner(length(max = 128)))]
    pub keys: Vec<String>,
    /// For corosync.conf, the SHA-256 of the new file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 64, max = 64))]
    pub digest: Option<String>,
    /// How to take it back. Commands are between backticks.
    #[schemars(length(max = 512))]
    pub undo: String,
}

impl FileEdit {
    /// The most edits that a host reports.
    pub const MOST: usize = 12;
    /// A problem lists the edits of this time before it began.
    pub const LEAD: SignedDuration = SignedDuration::from_mins(15);

    /// What the file sets.
    pub fn topic(&self) -> Option<Topic> {
        Topic::of(&self.path)
    }

    /// The last three edits in a period that may have led to a problem. `edits` has the newest first.
    pub fn related(edits: &[Self], code: Code, from: Timestamp, to: Timestamp) -> Vec<Self> {
        let is_related = |edit: &&Self| {
            (from..=to).contains(&edit.time.0) && edit.topic().is_some_and(|it| code.can_follow(it))
        };
        edits.iter().filter(is_related).take(3).cloned().collect()
    }
}

/// A clause without the time.
impl fmt::Display for FileEdit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "/etc/pve/{} was {}", self.path, self.change)?;
        if let Some(node) = &self.node {
            write!(f, " on {node}")?;
        }
        if self.keys.is_empty() { Ok(()) } else { write!(f, " ({})", self.keys.join(", ")) }
    }
}
