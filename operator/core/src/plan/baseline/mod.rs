//! The consistent state that a plan starts from.

pub mod away_nodes;
pub mod current_config;
mod establish;
pub mod membership;

pub use establish::{
    Baseline, Member, MemberDrift, StartingState, corosync_evidence, establish, present, remarks,
    view,
};
