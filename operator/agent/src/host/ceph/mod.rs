//! Ceph during this host's maintenance.

pub mod noout;
pub mod query;
#[cfg(test)]
mod tests;
