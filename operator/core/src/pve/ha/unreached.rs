//! The HA resources that are not in the state that ha/resources.cfg requests.

use percent_encoding::percent_decode_str;

use super::state::{Arming, HaFiles};
use super::status::Status;
use crate::ids::text::shell;
use crate::pve::schema::HA_RESOURCES;
use crate::pve::sections::{Section, sections};

/// The CRM forgets a removed resource in its next round, and a round takes 10 s.
const FORGOTTEN_AFTER_SECS: u32 = 25;
/// A longer command would be cut off in the status.
const LONGEST_COMMAND: usize = 700;

/// An HA resource that is not in its requested state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unreached {
    /// Its ID, such as `vm:100`.
    pub resource: String,
    /// The node to which the CRM has assigned it.
    pub node: String,
    /// The state in ha/resources.cfg.
    pub requested: String,
    /// The state in the CRM's status.
    pub reached: String,
    /// The command that takes it out of the state `error`. `None` if its settings do not fit into one.
    pub reset_command: Option<String>,
}

impl Unreached {
    /// Whether HA has given up. It passes through the other states in its normal work.
    pub fn has_failed(&self) -> bool {
        self.reached == "error"
    }
}

/// Compares the CRM's status with the texts of ha/resources.cfg and ha/rules.cfg. A migration may take
/// hours, and HA that is frozen or disarmed was told to wait.
pub fn unreached(files: &HaFiles, resources: &str, rules: &str) -> Vec<Unreached> {
    let status = Status::parse(files).filter(|status| status.arming() == Some(Arming::Armed));
    let Some(status) = status else { return Vec::new() };
    let mut found = Vec::new();
    for section in sections(resources) {
        let resource = format!("{}:{}", section.kind, section.name);
        let requested = section.value("state").unwrap_or("started");
        let goal = match requested {
            "started" | "enabled" => "started",
            "stopped" | "disabled" => "stopped",
            _ignored => continue,
        };
        let Some((node, reached)) = status.service(&resource) else { continue };
        if ![goal, "migrate", "relocate", "freeze"].contains(&reached) {
            let [node, requested, reached] = [node, requested, reached].map(str::to_owned);
            let reset_command = reset_command(&section, &resource, rules);
            found.push(Unreached { resource, node, requested, reached, reset_command });
        }
    }
    found
}

/// Removes the resource and adds it again. The only state that Proxmox VE accepts in `error` is
/// `disabled`, which shuts a running guest down.
fn reset_command(section: &Section<'_>, resource: &str, rules: &str) -> Option<String> {
    if HA_RESOURCES.unknown_in(section).is_some() {
        return None;
    }
    let mut add = vec!["ha-manager".to_owned(), "add".to_owned(), resource.to_owned()];
    for (key, value, _) in section.properties() {
        let value = if value.is_empty() { "1" } else { value };
        add.extend([
            format!("--{key}"),
            percent_decode_str(value).decode_utf8().ok()?.into_owned(),
        ]);
    }
    // By default a removal also takes the resource out of its rules. Versions without rules lack the option.
    let keep_rules: &[&str] = if rules.contains(resource) { &["--purge", "0"] } else { &[] };
    let remove = shell::line([&["ha-manager", "remove", resource], keep_rules].concat());
    let add = shell::line(&add);
    let command = format!("{remove} && sleep {FORGOTTEN_AFTER_SECS} && {add}");
    (command.len() <= LONGEST_COMMAND).then_some(command)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn command(settings: &str, rules: &str) -> Option<String> {
        let status = r#"{"service_status":{"vm:100":{"node":"n2","state":"error"}}}"#;
        let files = HaFiles { manager_status: Some(status.to_owned()), ..HaFiles::default() };
        unreached(&files, &format!("vm: 100\n{settings}"), rules).remove(0).reset_command
    }

    #[test]
    fn a_resource_leaves_the_state_error_with_its_settings_and_its_rules() {
        let settings = "\tcomment the $(web)%3A one\n\tmax_restart 3\n\tstate started\n";
        assert_eq!(
            command(settings, "node-affinity: r\n\tresources vm:100\n").unwrap(),
            "ha-manager remove vm:100 --purge 0 && sleep 25 && ha-manager add vm:100 --comment \
             'the $(web): one' --max_restart 3 --state started"
        );
    }

    #[test]
    fn there_is_no_command_that_would_lose_a_setting() {
        let long = format!("\tcomment {}\n", "a".repeat(700));
        for settings in ["\tnew-key 1\n", &long] {
            assert_eq!(command(settings, ""), None, "{settings}");
        }
        assert!(command("\tcomment a%0Ab\n", "").unwrap().ends_with(r"--comment a$'\x0a'b"));
    }
}
