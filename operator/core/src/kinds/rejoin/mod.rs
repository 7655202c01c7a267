//! Brings back a member that its own corosync.conf or authkey locks out (ADR 22).

mod addresses;
pub(crate) mod guard;
pub mod host;
pub(crate) mod plan;

use super::authkey;
use super::definition::{
    Approval, ArmedHa, Definition, Interrupts, Rollback, guards, is_corosync_problem,
};
use super::need::Need;
use super::waivers::{SAME_NODELIST, SAME_QUORUM};
use crate::change::{Action, Risk, Stage};

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::NodeRestart,
    approval: Approval::ByAction(need_of_action),
    interrupts: Interrupts::Corosync,
    // A member that is locked out is fenced unless it gets quorum back.
    ha: ArmedHa::MayStayArmed,
    repairs: is_corosync_problem,
    guards: guards![guard::check_rejoin],
    // The member gets the key although it does not join.
    waives: &[SAME_NODELIST, SAME_QUORUM, guards![authkey::guard::check_key_recipients]],
    rollback: Rollback::NO_FILE,
};

/// The host's own report is the only evidence that it is the member that may get the authkey.
fn need_of_action(_: &Stage, action: &Action) -> Option<Need> {
    let receives_authkey = matches!(action, Action::RejoinCluster { generation: Some(_) });
    receives_authkey.then_some(Need::Always)
}
