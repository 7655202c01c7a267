//! The decisions of one host's agent.

pub mod ledger;
