//! What the planners and the guards of all kinds share.

pub(crate) mod guard;
pub(crate) mod plan;
