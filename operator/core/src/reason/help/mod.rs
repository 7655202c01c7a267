//! The help texts of the reasons for which a change cannot start.

mod blockers;
mod causes;
mod guards;
mod lookup;
