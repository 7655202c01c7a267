//! When the rollback of a join has to wait, because the members need the joining host's vote.

use crate::change::{Stage, StageKind};
use crate::conf::Config;
use crate::node::state::{CorosyncView, HostState};
use crate::node::verify::{is_quorate, read_config, runs};

/// Whether the members would lose quorum without the joining host. It votes until they have reloaded.
pub(crate) fn must_stay(view: &CorosyncView, new: &Config, back: &Config) -> bool {
    is_quorate(view, &[new]) && !is_quorate(view, &[back])
}

/// Whether the members would lose quorum if this joining host stopped corosync now. That ends when
/// they run the rollback configuration, or when enough of them are back.
pub fn needs_joiner(stage: &Stage, observed: &HostState) -> bool {
    let StageKind::Join { joiners } = stage.kind() else { return false };
    let (Some(config), Some(view)) = (read_config(&stage.config), &observed.corosync) else {
        return false;
    };
    let mut without = view.clone();
    without.members.retain(|member| !joiners.contains_key(member));
    runs(observed, stage.config.version).is_ok()
        && view.quorate
        && !without.members.is_empty()
        && !is_quorate(&without, &[&config])
}
