//! Restores the running configuration after a manual edit that corosync has not loaded (ADR 22).

pub(crate) mod guard;
pub(crate) mod plan;
pub(crate) mod unmanaged;

use super::definition::{
    Approval, ArmedHa, Definition, Interrupts, Rollback, guards, is_corosync_problem,
};
use super::need::Need;
use super::restart;
use super::waivers::SAME_NODELIST;
use crate::change::{Action, Risk, Stage};
use crate::kinds::common::guard::config;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::Live,
    approval: Approval::ByAction(need_of_action),
    interrupts: Interrupts::Nothing,
    ha: ArmedHa::MustBeDisarmed,
    repairs: is_corosync_problem,
    guards: guards![guard::check_restore],
    waives: &[
        SAME_NODELIST,
        guards![
            // Local stages replace the files.
            config::check_versions_increase,
            // No setting changes that udp or udpu could not verify.
            restart::guard::check_legacy_transport,
        ],
    ],
    rollback: Rollback::NO_FILE,
};

fn need_of_action(_: &Stage, action: &Action) -> Option<Need> {
    let reverts_unmanaged = matches!(action, Action::RestoreLocalConfig { unmanaged: true, .. });
    reverts_unmanaged.then_some(Need::UnmanagedEdit)
}
