//! Tells the health checks which problems an open change would repair.

use crate::change::{Action, Kind, Stage};
use crate::health::WaitingRepair;
use crate::kinds::list::definition;
use crate::reason::Means;
use crate::situation::{NoSpec, Situation};

impl WaitingRepair {
    /// `None` if these stages repair nothing. `command` approves them.
    pub fn new(stages: &[Stage], situation: Situation<'_, NoSpec>, command: Means) -> Option<Self> {
        let starts_qdevice = stages.iter().any(|stage| stage.has_action(&Action::StartDevice {}));
        let repair = stages.iter().find(|it| it.repairs() || it.repair_actions().next().is_some());
        let kind = repair.map(Stage::change_kind).or(starts_qdevice.then_some(Kind::Qdevice))?;
        let views = stages
            .iter()
            .flat_map(Stage::hosts)
            .filter_map(|host| situation.observed.hosts.get(host));
        let nodes = views.map(|view| situation.node_name(view).to_owned()).collect();
        Some(Self { nodes, repairs: definition(kind).repairs, command })
    }
}
