//! The consistent state that a plan starts from.

pub mod away_nodes;
mod current_config;
mod establish;
mod member;
mod membership;
mod state;

pub use self::establish::{StartingState, establish, remarks};
pub use self::member::{
    Member, check_readable, host_list, is_away_and_disconnected, not_enrolled, present,
    sealing_key, view,
};
pub use self::state::{Baseline, MemberDrift, MemberState};
