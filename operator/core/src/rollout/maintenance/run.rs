//! A run: the maintenance of one node after the other, with an upgrade or a reboot of each.
//!
//! It only requests permissions, so every rule of a single node's maintenance holds for it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::options::Options;
use super::orders::Order;

const DEFAULT_TIMEOUT_SECS: i64 = 15 * 60;

/// A request for a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RunRequest {
    /// Raise it to request a run. The run checks all nodes, and then waits for approval.
    #[schemars(range(min = 1, max = 9_007_199_254_740_991_i64))]
    pub generation: i64,
    /// `Upgrade`: install the new packages, and reboot the nodes that need it. `Reboot`: reboot each node.
    pub kind: RunKind,
    /// The nodes, in their order. If unset, all that are not declared away or dead.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 63)))]
    pub nodes: Vec<String>,
    /// The harm that you accept. Without an option, a run that would do that harm is refused.
    #[serde(default)]
    pub options: Options,
    /// The run stops after this time without progress. A running task counts as progress. 900 if unset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 30, max = 86_400))]
    pub timeout_seconds: Option<i64>,
}

/// What a run does to each node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum RunKind {
    /// Install the new packages, and reboot if that is needed.
    Upgrade,
    /// Reboot.
    Reboot,
}

impl RunKind {
    /// Its name in a sentence.
    pub const fn noun(self) -> &'static str {
        match self {
            Self::Upgrade => "upgrade",
            Self::Reboot => "rolling reboot",
        }
    }
}

/// The state of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum RunState {
    /// The nodes are being checked.
    Checking,
    /// The plan is ready.
    WaitingForApproval,
    /// It has ended without touching a node.
    Refused,
    /// It was approved.
    Running,
    /// It waits for the administrator.
    Stopped,
    /// The administrator has ended it.
    Aborted,
    /// Every node has had its turn.
    Done,
}

/// The steps of a run. All but the first are repeated for each node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Step {
    /// All nodes download their packages.
    Download,
    /// Nothing speaks against the node's turn.
    Check,
    /// Its guests leave.
    Empty,
    /// It installs its packages.
    Install,
    /// It reboots.
    Reboot,
    /// Its guests come home.
    Return,
}

/// The present or the last run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Run {
    /// What was requested.
    pub request: RunRequest,
    /// `Checking`, `WaitingForApproval`, `Running` or `Stopped`. At its end `Done`, `Refused` or `Aborted`.
    pub state: RunState,
    /// `Download` on all nodes. Then `Check`, `Empty`, `Install`, `Reboot` and `Return` for each node.
    pub step: Step,
    /// What it waits for, or why it has stopped.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 1024))]
    pub message: String,
    /// The value of the annotation `pvecm.io/maintenance-resume`, which approves or resumes the run, and
    /// of `pvecm.io/maintenance-abort`. It grows with each use.
    #[schemars(range(min = 0, max = 9_007_199_254_740_991_i64))]
    pub token: i64,
    /// The last progress, in seconds since 1970.
    #[schemars(range(min = 0, max = 9_007_199_254_740_991_i64))]
    pub since_seconds: i64,
    /// The nodes whose turn has not ended, in their order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 63)))]
    pub remaining: Vec<String>,
    /// The plan until its approval, the obstacles after a refusal, and otherwise the results.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(max = 1024)))]
    pub report: Vec<String>,
    /// The guests that the plan restarts or shuts down. The run stops no other guest.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<i32>", length(max = 16384), inner(range(min = 1, max = i32::MAX)))]
    pub stopped_guests: Vec<u32>,
    /// The guests that ran on the present node before its turn.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<i32>", length(max = 4096), inner(range(min = 1, max = i32::MAX)))]
    pub guests: Vec<u32>,
    /// The boot of that node that the reboot ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub boot_id: Option<String>,
    /// What the agents have to do in this step.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub orders: Vec<Order>,
    /// It ends once the present node's guests are home.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_aborted: bool,
    /// Its result is sent as a notification: it was approved, or the spec has requested it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_announced: bool,
    /// The highest generation that the spec has requested.
    #[serde(default)]
    #[schemars(range(min = 0, max = 9_007_199_254_740_991_i64))]
    pub spec_generation: i64,
    /// The same for the annotation `pvecm.io/maintenance-run`.
    #[serde(default)]
    #[schemars(range(min = 0, max = 9_007_199_254_740_991_i64))]
    pub annotation_generation: i64,
}

/// The administrator's requests for a run, and the replies to it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RunInputs {
    /// The request in the spec.
    pub of_spec: Option<RunRequest>,
    /// The request of a command or a button.
    pub of_annotation: Option<RunRequest>,
    /// The token with which the run is to go on.
    pub resume: Option<i64>,
    /// The token with which it is to end.
    pub abort: Option<i64>,
    /// A run of `maintenance each` has not ended.
    pub has_other_run: bool,
}

impl Run {
    /// Whether it was approved, and has not ended.
    pub const fn is_under_way(&self) -> bool {
        matches!(self.state, RunState::Running | RunState::Stopped)
    }

    /// Whether nothing can continue it.
    pub const fn has_ended(&self) -> bool {
        matches!(self.state, RunState::Refused | RunState::Aborted | RunState::Done)
    }

    /// Whether the operator is working on it.
    pub const fn is_active(&self) -> bool {
        matches!(self.state, RunState::Checking | RunState::Running)
    }

    /// The node for which it requests the permission to go down. A stopped run keeps the guests away
    /// from a node whose upgrade or reboot is unfinished.
    pub fn requested_node(&self) -> Option<&str> {
        let needs_permission = matches!(self.step, Step::Empty | Step::Install | Step::Reboot);
        Some(self.remaining.first().filter(|_| self.is_under_way() && needs_permission)?)
    }

    /// One sentence without a full stop, which begins in lower case.
    pub fn summary(&self) -> String {
        let Self { state, message, .. } = self;
        let noun = self.request.kind.noun();
        match state {
            RunState::Checking => format!("the {noun} is checking the nodes: {message}"),
            RunState::WaitingForApproval => format!("the {noun} waits for approval"),
            RunState::Refused => format!("the {noun} was refused, and no node was changed"),
            RunState::Running if self.is_aborted => format!("the {noun} is ending: {message}"),
            RunState::Running => format!("the {noun} is running: {message}"),
            RunState::Stopped => format!("the {noun} has stopped: {message}"),
            RunState::Aborted => format!("the {noun} was aborted"),
            RunState::Done => format!("the {noun} is done"),
        }
    }

    /// It stops after this time without progress.
    pub fn timeout_secs(&self) -> i64 {
        self.request.timeout_seconds.unwrap_or(DEFAULT_TIMEOUT_SECS)
    }
}
