//! A problem of a cluster or of one host, as it appears in a status.

use std::fmt;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::KubeSchema;
use pvecm_core::health::Code;
pub use pvecm_core::health::Severity;
use pvecm_core::health::last_boot::LISTED_SECS;
use serde::{Deserialize, Serialize};

use crate::file_edit::FileEdit;

/// Something that is wrong, with one next step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Problem {
    /// The kind of problem, such as `NodeOffline`. A code never changes, and later versions add more.
    #[schemars(length(min = 1, max = 64))]
    pub code: String,
    /// `Critical`: the cluster has no quorum because of it, or has a split brain. `Warning`:
    /// something does not work. `Risk`: everything works, but fewer failures are survived.
    pub severity: Severity,
    /// The node that it is about. Absent if it is about a whole link or the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub node: Option<String>,
    /// The other node, if it is about a pair.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub peer: Option<String>,
    /// The link that it is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 7))]
    pub link: Option<i32>,
    /// The unit, file, name or port that it is about, or `witness`. For a reboot, its time in seconds
    /// since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 256))]
    pub component: Option<String>,
    /// One line that names the cause.
    #[schemars(length(max = 256))]
    pub headline: String,
    /// The values that were seen. For a reboot, one line for each event that led to it. The history
    /// keeps it only for reboots.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 1024))]
    pub evidence: String,
    /// The lines of a reboot's `evidence`, for programs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 20))]
    pub timeline: Vec<TimelineEntry>,
    /// The node's local time of a reboot, as in `headline`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub local_time: Option<String>,
    /// The next step. Commands are between backticks. The history keeps it only for reboots.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 1024))]
    pub next: String,
    /// The parts of `next`, for programs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub steps: Vec<ProblemStep>,
    /// The edits of related files in the 15 minutes before it began, the newest first. They need not be
    /// its cause. The history does not keep them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 3))]
    pub recent_edits: Vec<FileEdit>,
    /// When the operator first saw it. Absent in a host's status.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<Time>,
    /// When it ended. Present only in the history.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Time>,
}

/// An event that has led to a reboot, or a remark on those events.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
pub struct TimelineEntry {
    /// The node's local time, such as `03:12:20`. Absent for a remark.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 32))]
    pub time: Option<String>,
    /// What has happened.
    #[schemars(length(max = 256))]
    pub text: String,
}

/// A part of a problem's next step. Without a command, it is work that its text describes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProblemStep {
    /// What has to hold first: `Quorum`, `NoRunningChange`, or `WritableDisk` on the problem's node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8), inner(length(max = 64)))]
    pub preconditions: Vec<String>,
    /// The words before the command.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 1024))]
    pub text: String,
    /// The arguments of a `kubectl pvecm` command.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 1024)))]
    pub command: Vec<String>,
    /// A shell command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub shell_command: Option<String>,
    /// The nodes on which to run the shell command. Absent if any member will do.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 1024)))]
    pub nodes: Vec<String>,
}

impl Problem {
    /// How long an ended problem stays in the history, in seconds.
    pub const HISTORY_SECS: i64 = 30 * 86_400;

    /// Whether something does not work, which is not so for a risk.
    pub fn is_fault(&self) -> bool {
        self.severity != Severity::Risk
    }

    /// Whether it tells of a reboot in the past.
    pub fn is_event(&self) -> bool {
        Code::named(&self.code).is_event()
    }
}

/// A kind of warning or risk that the administrator wants to live with.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
pub struct AcceptedProblem {
    /// The problem's code, such as `SshStopped`.
    #[schemars(length(min = 1, max = 64))]
    pub code: String,
    /// The node for which it is accepted. If unset, it is accepted for all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 64))]
    pub node: Option<String>,
    /// For a reboot, such as `NodeCrashed`: its `since` in `status.problems`. Only that reboot is
    /// dismissed. Without it, all later ones are hidden too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<Time>,
}

impl AcceptedProblem {
    /// Whether it has dismissed a reboot that would no longer be listed anyway.
    pub fn has_expired(&self, now: Timestamp) -> bool {
        self.at.as_ref().is_some_and(|Time(at)| now.as_second() - at.as_second() > LISTED_SECS)
    }

    /// The command that lists the problem again, without the program's name.
    pub fn withdrawal(&self, cluster: &str, namespace: &str) -> String {
        let node = self.node.as_ref().map(|node| format!(" --node {node}")).unwrap_or_default();
        format!("accept {}{node} --withdraw --in {cluster} -n {namespace}", self.code)
    }
}

impl fmt::Display for AcceptedProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.code)?;
        if let Some(node) = &self.node {
            write!(f, " on {node}")?;
        }
        match &self.at {
            Some(Time(at)) => write!(f, " at {at}"),
            None if Code::named(&self.code).is_event() => f.write_str(", every time"),
            None => Ok(()),
        }
    }
}
