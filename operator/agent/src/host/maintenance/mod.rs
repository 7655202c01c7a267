//! This host during a maintenance of its cluster.

pub mod guest;
pub mod obstacles;
pub mod onboot;
pub mod orders;
pub mod recovery;
#[cfg(test)]
mod tests;
