//! The decisions about the copy of /etc/pve that is kept outside the cluster (ADR 40).

mod backup_job;
pub mod files;
mod guest_backup;
pub mod held_guests;
pub mod hold;
pub mod inventory;
pub mod listing;
pub mod old_machines;
pub mod restore;
pub mod sheet;
pub mod storage;
#[cfg(test)]
mod tests;
