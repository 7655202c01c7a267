//! Names the reason of a status more exactly than its released type can.

use super::state::ClusterState;
use super::status::{StallReason, Status};
use crate::plan::Cause;
use crate::reason::Page;

impl ClusterState {
    /// The reason for the conditions, with its help text. `status` was decided from this state.
    ///
    /// Unlike [`Status::reason`], it names a [`Cause`] instead of the blocker that stands for it.
    #[must_use]
    pub fn exact_reason(&self, status: &Status) -> &'static Page {
        match self.cause_of(status) {
            Some(cause) => cause.page(),
            None => status.reason().page(),
        }
    }

    fn cause_of(&self, status: &Status) -> Option<Cause> {
        let Status::Stalled(StallReason::Blocked(_, message)) = status else { return None };
        let explained = self.explained(self.desired()?);
        let is_from_planner = explained.planned.report.sentence == *message;
        explained.cause.filter(|_| is_from_planner)
    }
}
