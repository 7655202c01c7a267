//! The edits of a spec, and the form of a step in the JSON output.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::ids::HostName;
use crate::pve::ha::DisarmObstacle;

/// An edit or a command among an obstacle's steps. Its `Display` is the wording of the conditions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "camelCase")]
pub enum Cure {
    /// Give a field a value.
    Set {
        #[serde(flatten)]
        field: Field,
        /// The value in YAML. `None` if the administrator has to choose it.
        #[serde(skip_serializing_if = "Option::is_none")]
        value: Option<String>,
    },
    /// Add entries to a list.
    Add {
        /// The list.
        #[serde(flatten)]
        field: Field,
        entries: Vec<String>,
    },
    /// Remove a field, or an entry of a list.
    Remove(Field),
    /// Run a command.
    Run {
        /// The command line. Words in capitals are for the administrator to fill in.
        command: String,
        /// The hosts on which to run it. Empty for a command of the plugin.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        hosts: Vec<HostName>,
    },
}

/// A field of the PveCluster or of a PveHost.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Field {
    /// Its path, such as `spec.nodes[n1].votes`.
    #[serde(rename = "field")]
    pub path: String,
    /// The PveHost that has it. `None` for the PveCluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host: Option<HostName>,
}

impl Field {
    /// A field below `spec` of the PveCluster.
    pub fn of_cluster(path: impl fmt::Display) -> Self {
        Self { path: format!("spec.{path}"), host: None }
    }

    /// A field below `spec` of a PveHost.
    pub(crate) fn of_host(host: &HostName, path: &str) -> Self {
        Self { host: Some(host.clone()), ..Self::of_cluster(path) }
    }

    pub(crate) fn set(self, value: impl fmt::Display) -> Cure {
        Cure::Set { field: self, value: Some(value.to_string()) }
    }

    pub(crate) const fn choose(self) -> Cure {
        Cure::Set { field: self, value: None }
    }

    pub(crate) const fn add(self, entries: Vec<String>) -> Cure {
        Cure::Add { field: self, entries }
    }

    pub(crate) const fn remove(self) -> Cure {
        Cure::Remove(self)
    }

    fn owner(&self) -> String {
        self.host.as_ref().map(|host| format!(" of PveHost {host}")).unwrap_or_default()
    }
}

impl Cure {
    /// Starts the HA daemon whose absence a host reports.
    pub(crate) fn of_ha(obstacle: DisarmObstacle, host: &HostName) -> Option<Self> {
        Some(Self::run_on([host], obstacle.command()?))
    }

    pub(crate) fn run_on<'a>(
        hosts: impl IntoIterator<Item = &'a HostName>,
        command: impl Into<String>,
    ) -> Self {
        Self::Run { command: command.into(), hosts: hosts.into_iter().cloned().collect() }
    }
}

impl fmt::Display for Cure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Set { field, value: Some(value) } => {
                write!(f, "set `{}: {value}`{}", field.path, field.owner())
            }
            Self::Set { field, value: None } => write!(f, "set `{}`{}", field.path, field.owner()),
            Self::Add { field, entries } => {
                write!(f, "add {} to `{}`{}", entries.join(", "), field.path, field.owner())
            }
            Self::Remove(field) => write!(f, "remove `{}`{}", field.path, field.owner()),
            Self::Run { command, hosts } if hosts.is_empty() => write!(f, "run `{command}`"),
            Self::Run { command, hosts } => {
                let hosts: Vec<_> = hosts.iter().map(HostName::as_str).collect();
                write!(f, "run `{command}` on {}", hosts.join(", "))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_cure_has_a_wording_and_a_json_form() {
        let n1: HostName = "n1".parse().unwrap();
        let losses = Field::of_host(&n1, "acceptedLosses").add(vec!["guest/100".to_owned()]);
        for (cure, text, data) in [
            (
                Field::of_cluster("totem.transport").set("Knet"),
                "set `spec.totem.transport: Knet`",
                json!({"action": "set", "field": "spec.totem.transport", "value": "Knet"}),
            ),
            (
                losses,
                "add guest/100 to `spec.acceptedLosses` of PveHost n1",
                json!({"action": "add", "field": "spec.acceptedLosses", "host": "n1", "entries": ["guest/100"]}),
            ),
            (
                Field::of_cluster("nodes[n1]").remove(),
                "remove `spec.nodes[n1]`",
                json!({"action": "remove", "field": "spec.nodes[n1]"}),
            ),
            (
                Cure::run_on([&n1], "pvecm-agent doctor"),
                "run `pvecm-agent doctor` on n1",
                json!({"action": "run", "command": "pvecm-agent doctor", "hosts": ["n1"]}),
            ),
        ] {
            assert_eq!((cure.to_string().as_str(), json!(cure)), (text, data));
        }
    }
}
