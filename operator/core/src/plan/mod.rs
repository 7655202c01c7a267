//! The planner: compares the desired state with the observed state and plans the next safe change.
//!
//! It always returns a report, the same input gives the same bytes, and a cluster that matches its
//! spec gets no plan. The planner makes every choice and assigns every number, so the code that
//! executes a plan decides nothing. Safety is checked separately by [`crate::guard`], which does
//! not trust the planner.
//!
//! One plan changes one thing. The remaining work is listed in [`Report::waiting_for`]. Removals
//! come first, because nothing else can be planned for a node that is not in the spec. Then follow
//! keys to unset, links, totem options, logging options, obsolete keys, the authkey, one join, votes, the QDevice,
//! datacenter.cfg, rolling restarts and full restarts. Changes that may need approval come last.
//!
//! A plan is only proposed if the changes after it can be planned too.
//!
//! Where to read next:
//! - the choice: `propose`, `next` (repairs first), `pending` (the order above), `forecast` (plans all
//!   remaining changes), `projection` (the state after a plan);
//! - the planners: `crate::kinds`, and what they share in `crate::kinds::common::plan`.

pub mod adopt;
mod differing_keys;
pub mod drift;
mod forecast;
pub(crate) mod manual_edits;
mod merge_review;
mod next;
mod pending;
mod projection;
mod propose;
mod rehearsal;
mod remarks;
mod report;
mod stale_link;

#[cfg(test)]
pub(crate) mod tests;

pub use crate::kinds::common::plan::managed_keys::{ManagedKeys, is_managed};
pub use crate::kinds::common::plan::name_resolution::name_warnings;
pub use crate::situation::symptoms::Symptoms;
pub use differing_keys::wishes;
pub use forecast::{Forecast, later_changes, later_obstacle};
pub(crate) use propose::planned_repair;
pub use propose::{Proposal, propose};
pub use remarks::{later_remarks, remarks_on};
pub use report::{Report, State};
pub use stale_link::{StaleLink, stale_link};
