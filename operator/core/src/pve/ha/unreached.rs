//! The HA resources that are not in the state that ha/resources.cfg requests.

use super::state::{Arming, HaFiles};
use super::status::Status;
use crate::pve::sections::sections;

/// An HA resource that is not in its requested state.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Unreached {
    /// Its ID, such as `vm:100`.
    pub resource: String,
    /// The node to which the CRM has assigned it.
    pub node: String,
    /// The state in ha/resources.cfg.
    pub requested: String,
    /// The state in the CRM's status.
    pub reached: String,
}

impl Unreached {
    /// Whether HA has given up. It passes through the other states in its normal work.
    #[must_use]
    pub fn has_failed(&self) -> bool {
        self.reached == "error"
    }
}

/// Compares the CRM's status with the text of ha/resources.cfg. A migration may take hours, and HA that
/// is frozen or disarmed was told to wait.
#[must_use]
pub fn unreached(files: &HaFiles, resources: &str) -> Vec<Unreached> {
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
            found.push(Unreached { resource, node, requested, reached });
        }
    }
    found
}
