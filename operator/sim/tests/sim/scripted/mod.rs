//! Runs in which each fault strikes in a stated situation. Unlike a seed, they keep their meaning when
//! the product or the model changes.

mod guests;
mod health;
mod host_edits;
mod limits;
mod rescue;
mod script;
mod taken_back;
