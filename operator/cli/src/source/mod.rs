//! Where the commands get the state of a cluster: from the API server or from files.

pub mod copy_reports;
pub mod files;
pub mod live;
pub mod liveness;
pub mod plan;
pub mod present;
