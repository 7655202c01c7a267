//! Relays a rollback to a joining host. The host cannot reach the members, because they have
//! removed it from the nodelist again.

use std::collections::BTreeMap;

use pvecm_core::change::{Course, StageResult};
use pvecm_core::ids::HostName;
use pvecm_core::observed::HostView;
use pvecm_crds::PveChange;

use super::advance::{OpenChange, current_stage};

/// Whether a joining host still works on a stage that a member has rolled back, and the PveChange
/// does not show that yet. One member's result is enough, because all members reach the same
/// outcome.
pub fn due(change: &OpenChange, object: &PveChange, hosts: &BTreeMap<HostName, HostView>) -> bool {
    let Some(stage) = current_stage(change).filter(|stage| stage.course == Course::Start) else {
        return false;
    };
    let result = |host: &HostName| {
        let applied = hosts.get(host).and_then(|view| view.applied.as_ref());
        let applied = applied.filter(|at| change.is_of(at) && at.stage == change.released);
        applied.map(|at| at.result)
    };
    let works = |host| matches!(result(host), Some(StageResult::Prepared | StageResult::Acting));
    let is_rolled_back = |host| result(host).is_some_and(StageResult::is_against);
    let is_relayed = object.status.iter().flat_map(|status| &status.hosts).any(|host| {
        u32::try_from(host.stage) == Ok(change.released)
            && StageResult::from(host.result).is_against()
    });
    !is_relayed && stage.joining.values().any(works) && stage.group.values().any(is_rolled_back)
}
