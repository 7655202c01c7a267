//! The production agent, operator and boot check, wired to the simulated environment.

pub mod agent;
pub mod boot_check;
pub mod operator;
pub mod ports;
