//! The consistent state that a plan starts from.

pub mod away_nodes;
mod current_config;
mod establish;
mod member;
mod membership;
mod state;

pub use establish::{StartingState, establish, remarks};
pub use member::{
    Member, check_readable, host_list, is_away_and_disconnected, present, sealing_key, view,
};
pub use state::{Baseline, MemberDrift, MemberState};
