//! What the buttons do. Each stands for a command, and the page can start no other.

use std::collections::BTreeMap;

const FIELDS: [&str; 6] = ["because", "code", "ha", "interface", "network", "node"];

/// The kinds of button.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Repair,
    Restore,
    Retry,
    Accept,
    Away,
    Back,
    BeginMaintenance,
    EndMaintenance,
    KeepEdit,
    RevertEdit,
    AddLink,
    Undo,
    Decline,
}

impl Kind {
    const ALL: [Self; 13] = [
        Self::Repair,
        Self::Restore,
        Self::Retry,
        Self::Accept,
        Self::Away,
        Self::Back,
        Self::BeginMaintenance,
        Self::EndMaintenance,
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
            Self::Restore => "Restore",
            Self::Retry => "Retry",
            Self::Accept => "Accept and hide",
            Self::Away => "Declare away",
            Self::Back => "Declare back",
            Self::BeginMaintenance => "Begin maintenance",
            Self::EndMaintenance => "End maintenance",
            Self::KeepEdit => "Keep the edit",
            Self::RevertEdit => "Revert the edit",
            Self::AddLink => "Add a link",
            Self::Undo => "Undo",
            Self::Decline => "Decline",
        }
    }

    const fn command(self) -> &'static str {
        match self {
            Self::Repair | Self::Restore => "repair",
            Self::Retry => "retry",
            Self::Accept => "accept",
            Self::Away => "host away",
            Self::Back => "host back",
            Self::BeginMaintenance => "maintenance begin",
            Self::EndMaintenance => "maintenance end",
            Self::KeepEdit => "manual-edit keep",
            Self::RevertEdit => "manual-edit revert",
            Self::AddLink => "link add",
            Self::Undo | Self::Decline => "undo",
        }
    }

    /// Whether the command needs no input, and shows its plan and asks before it writes. Every other
    /// button leads to a form first.
    pub const fn asks_by_itself(self) -> bool {
        matches!(
            self,
            Self::Repair
                | Self::Restore
                | Self::KeepEdit
                | Self::RevertEdit
                | Self::Undo
                | Self::Decline
        )
    }
}

/// A field is empty, or would be taken for a flag.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("The field `{0}` is empty or begins with a dash. Go back and correct it.")]
pub struct BadField(&'static str);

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
    /// Sets a field, unless the value is empty.
    pub fn with(mut self, field: &'static str, value: &str) -> Self {
        if !value.trim().is_empty() {
            self.fields.insert(field, value.trim().to_owned());
        }
        self
    }

    pub fn field(&self, name: &str) -> Option<&str> {
        self.fields.get(name).map(String::as_str)
    }

    /// Reads what [`Self::parameters`] gives.
    pub fn parse(parameter: impl Fn(&str) -> Option<String>) -> Option<Self> {
        let name = parameter("do")?;
        let mut action =
            Self::from(Kind::ALL.into_iter().find(|kind| format!("{kind:?}") == name)?);
        for field in FIELDS {
            action = action.with(field, &parameter(field).unwrap_or_default());
        }
        Some(action)
    }

    /// The parameters of its address.
    pub fn parameters(&self) -> impl Iterator<Item = (&'static str, String)> {
        self.fields.clone().into_iter().chain([("do", format!("{:?}", self.kind))])
    }

    /// The arguments of the plugin.
    pub fn arguments(&self, cluster: &str, namespace: &str) -> Result<Vec<String>, BadField> {
        let value = |name| {
            let given = self.field(name).filter(|value| !value.starts_with('-'));
            given.map(str::to_owned).ok_or(BadField(name))
        };
        let flag = |name| self.field(name).map(|value| format!("--{name}={value}"));
        let in_cluster = format!("--in={cluster}");
        let (required, optional) = match self.kind {
            Kind::Repair | Kind::Restore | Kind::Retry => (vec![cluster.to_owned()], None),
            Kind::Accept => (vec![value("code")?, in_cluster], flag("node")),
            Kind::Away => (vec![value("node")?, format!("--because={}", value("because")?)], None),
            Kind::Back => (vec![value("node")?], None),
            Kind::BeginMaintenance => {
                (vec![value("node")?, in_cluster], self.field("ha").map(|_| "--ha".to_owned()))
            }
            Kind::AddLink => (vec![value("network")?, in_cluster], flag("interface")),
            Kind::EndMaintenance
            | Kind::KeepEdit
            | Kind::RevertEdit
            | Kind::Undo
            | Kind::Decline => (vec![in_cluster], None),
        };
        let command = self.kind.command().split(' ').map(str::to_owned);
        Ok(command.chain(required).chain(optional).chain(["-n".into(), namespace.into()]).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_button_has_an_address_and_a_command_that_parses() {
        for kind in Kind::ALL {
            let values = ["off", "SingleLink", "on", "eno2", "10.1.0.0/24", "n1"];
            let mut action = Action::from(kind);
            for (field, value) in FIELDS.into_iter().zip(values) {
                action = action.with(field, value);
            }
            let parameters: BTreeMap<_, _> = action.parameters().collect();
            assert_eq!(Action::parse(|key| parameters.get(key).cloned()).unwrap(), action);
            let command = format!("pvecm {}", action.arguments("prod", "pve").unwrap().join(" "));
            assert_eq!(crate::docs_test::parse(&command), None, "{command}");
        }
    }

    #[test]
    fn a_field_cannot_add_a_flag() {
        let link = |network| Action::from(Kind::AddLink).with("network", network);
        assert_eq!(link(" --yes").arguments("prod", "pve"), Err(BadField("network")));
        let words = link("a --yes").with("interface", "--yes").arguments("prod", "pve").unwrap();
        assert_eq!(words[2..5], ["a --yes", "--in=prod", "--interface=--yes"]);
    }
}
