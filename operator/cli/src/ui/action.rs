//! What the buttons do. Each stands for a command, and the page can start no other.

use std::collections::BTreeMap;

use pvecm_core::ids::text::shell;
use pvecm_core::rollout::maintenance::Options;

const FIELDS: [&str; 9] =
    ["at", "because", "code", "interface", "network", "node", "offer", "shared", "without"];

/// The kinds of button.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Repair,
    Restore,
    RestoreGuest,
    Measure,
    Retry,
    Accept,
    Dismiss,
    Withdraw,
    Away,
    Back,
    BeginMaintenance,
    EndMaintenance,
    Upgrade,
    Reboot,
    ResumeRun,
    AbortRun,
    KeepEdit,
    RevertEdit,
    AddLink,
    Undo,
    Decline,
}

impl Kind {
    const ALL: [Self; 21] = [
        Self::Repair,
        Self::Restore,
        Self::RestoreGuest,
        Self::Measure,
        Self::Retry,
        Self::Accept,
        Self::Dismiss,
        Self::Withdraw,
        Self::Away,
        Self::Back,
        Self::BeginMaintenance,
        Self::EndMaintenance,
        Self::Upgrade,
        Self::Reboot,
        Self::ResumeRun,
        Self::AbortRun,
        Self::KeepEdit,
        Self::RevertEdit,
        Self::AddLink,
        Self::Undo,
        Self::Decline,
    ];

    /// The text on the button.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Repair => "Repair",
            Self::Restore | Self::RestoreGuest => "Restore",
            Self::Measure => "Measure the paths",
            Self::Retry => "Retry",
            Self::Accept => "Accept and hide",
            Self::Dismiss => "Dismiss",
            Self::Withdraw => "Show again",
            Self::Away => "Declare away",
            Self::Back => "Declare back",
            Self::BeginMaintenance => "Begin maintenance",
            Self::EndMaintenance => "End maintenance",
            Self::Upgrade => "Upgrade the nodes",
            Self::Reboot => "Reboot the nodes",
            Self::ResumeRun => "Go on with the run",
            Self::AbortRun => "Abort the run",
            Self::KeepEdit => "Keep the edit",
            Self::RevertEdit => "Revert the edit",
            Self::AddLink => "Add a link",
            Self::Undo => "Undo",
            Self::Decline => "Decline",
        }
    }

    /// The text on the button that agrees to the plan.
    pub const fn confirmation(self) -> &'static str {
        match self {
            Self::Repair => "Start the repair",
            Self::RestoreGuest => "Restore the guest",
            Self::AddLink => "Add the link",
            Self::Undo => "Undo the edit",
            Self::Decline => "Decline the change",
            other => other.label(),
        }
    }

    const fn command(self) -> &'static str {
        match self {
            Self::Repair | Self::Restore => "repair",
            Self::RestoreGuest => "edit",
            Self::Measure => "status --links --measure",
            Self::Retry => "retry",
            Self::Accept | Self::Dismiss | Self::Withdraw => "accept",
            Self::Away => "host away",
            Self::Back => "host back",
            Self::BeginMaintenance => "maintenance begin",
            Self::EndMaintenance => "maintenance end",
            Self::Upgrade => "maintenance upgrade",
            Self::Reboot => "maintenance reboot",
            Self::ResumeRun => "maintenance resume",
            Self::AbortRun => "maintenance abort",
            Self::KeepEdit => "manual-edit keep",
            Self::RevertEdit => "manual-edit revert",
            Self::AddLink => "link add",
            Self::Undo | Self::Decline => "undo",
        }
    }

    /// Whether the command needs no input, and changes no node without asking. Every other button
    /// leads to a form first.
    pub const fn asks_by_itself(self) -> bool {
        matches!(
            self,
            Self::Repair
                | Self::Restore
                | Self::RestoreGuest
                | Self::Measure
                | Self::KeepEdit
                | Self::RevertEdit
                | Self::Undo
                | Self::Decline
        )
    }
}

/// The checkboxes of a maintenance, which are named after its options.
pub const CONSENTS: [(&str, &str); 4] = [
    ("allow-restart", "Restart containers on another node, and again on their own"),
    ("with-local-disks", "Copy local disks to another node, and back"),
    ("allow-shutdown", "Let a reboot shut down the guests that cannot migrate"),
    ("allow-quorum-loss", "Go on although the other node has no quorum meanwhile"),
];

/// A button with the values of its fields.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Action {
    pub kind: Kind,
    fields: BTreeMap<&'static str, String>,
}

impl From<Kind> for Action {
    fn from(kind: Kind) -> Self {
        Self { kind, fields: BTreeMap::new() }
    }
}

impl Action {
    /// Sets a field. An empty value clears it.
    pub fn with(mut self, field: &'static str, value: &str) -> Self {
        if value.trim().is_empty() {
            self.fields.remove(field);
        } else {
            self.fields.insert(field, value.trim().to_owned());
        }
        self
    }

    pub fn field(&self, name: &str) -> Option<&str> {
        self.fields.get(name).map(String::as_str)
    }

    /// What the checkboxes of a maintenance accept.
    pub fn options(&self) -> Options {
        let [allow_restart, with_local_disks, allow_shutdown, allow_quorum_loss] =
            CONSENTS.map(|(name, _)| self.field(name).is_some());
        Options {
            allow_restart,
            allow_shutdown,
            with_local_disks,
            allow_quorum_loss,
            ..Options::default()
        }
    }

    /// Reads what [`Self::parameters`] gives.
    pub fn parse(parameter: impl Fn(&str) -> Option<String>) -> Option<Self> {
        let name = parameter("do")?;
        let mut action =
            Self::from(Kind::ALL.into_iter().find(|kind| format!("{kind:?}") == name)?);
        for field in FIELDS.into_iter().chain(CONSENTS.map(|(name, _)| name)) {
            action = action.with(field, &parameter(field).unwrap_or_default());
        }
        // The form hides the typed values while one of the nodes' networks is chosen.
        if let Some(network) = action.fields.remove("shared") {
            action = Self::from(action.kind).with("network", &network);
        }
        Some(action)
    }

    /// The parameters of its address.
    pub fn parameters(&self) -> impl Iterator<Item = (&'static str, String)> {
        self.fields.clone().into_iter().chain([("do", format!("{:?}", self.kind))])
    }

    /// The command with the same effect, for the journal and for the record of an edit.
    pub fn command_line(&self, cluster: &str, namespace: &str) -> String {
        let value = |name| self.field(name).map(shell::word);
        let flag = |name| value(name).map(|value| format!("--{name}={value}"));
        let in_cluster = Some(format!("--in={cluster}"));
        let arguments = match self.kind {
            Kind::Repair | Kind::Restore | Kind::RestoreGuest | Kind::Measure | Kind::Retry => {
                vec![Some(cluster.to_owned())]
            }
            Kind::Accept | Kind::Dismiss => {
                vec![value("code"), in_cluster, flag("node"), flag("at")]
            }
            Kind::Withdraw => {
                vec![value("code"), in_cluster, flag("node"), Some("--withdraw".into())]
            }
            Kind::Away | Kind::Back => {
                vec![value("node"), flag("because").filter(|_| self.kind == Kind::Away)]
            }
            Kind::BeginMaintenance | Kind::Upgrade | Kind::Reboot => {
                let node = value("node").filter(|_| self.kind == Kind::BeginMaintenance);
                let consents = CONSENTS.map(|(name, _)| value(name).map(|_| format!("--{name}")));
                [node, in_cluster].into_iter().chain(consents).collect()
            }
            Kind::AddLink => vec![value("network"), in_cluster, flag("interface")],
            Kind::EndMaintenance => vec![in_cluster, flag("without")],
            Kind::KeepEdit
            | Kind::RevertEdit
            | Kind::Undo
            | Kind::Decline
            | Kind::ResumeRun
            | Kind::AbortRun => vec![in_cluster],
        };
        let arguments: Vec<_> = arguments.into_iter().flatten().collect();
        let program = crate::output::program::current();
        let command = self.kind.command();
        let edit = value("offer")
            .map(|id| format!(" # repairs.restoreGuests: [{id}]"))
            .unwrap_or_default();
        format!("{program} {command} {} -n {namespace}{edit}", arguments.join(" "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_production_scenario_presses_every_button() {
        let files =
            pvecm_compat::advice::files(&["e2e/tests/scenarios/production/page.yaml"], "yaml");
        let (_, steps) = &files[0];
        let pressed =
            |line: &str| Some(line.split_once("press: ")?.1.split([',', '}']).next()?.to_owned());
        let pressed: Vec<_> = steps.lines().filter_map(pressed).collect();
        let kinds = Kind::ALL.map(|kind| format!("{kind:?}"));
        for button in kinds.into_iter().chain(["Approve".to_owned()]) {
            assert!(pressed.contains(&button), "page.yaml has no step that presses {button}");
        }
    }

    #[test]
    fn every_button_has_an_address_and_a_command_that_parses() {
        for kind in Kind::ALL {
            let values = ["2026-01-01T00:00:00Z", "off", "SingleLink", "eno2", "10.1.0.0/24", "n1"];
            let mut action = Action::from(kind).with("allow-shutdown", "on");
            for (field, value) in FIELDS.into_iter().zip(values) {
                action = action.with(field, value);
            }
            let parameters: BTreeMap<_, _> = action.parameters().collect();
            assert_eq!(Action::parse(|key| parameters.get(key).cloned()).unwrap(), action);
            let command = action.command_line("prod", "pve").replace("kubectl ", "");
            assert_eq!(crate::docs_test::parse(&command), None, "{command}");
        }
    }
}
