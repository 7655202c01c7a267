//! The operator's next action for one cluster.
//!
//! [`ManagedCluster::decide`] returns a [`NextStep`]: the cluster's [`Status`] and at
//! most one write to the API server ([`Effect`]). The operator performs that write. The kubectl
//! plugin calls the same function and only prints the result.
//!
//! Every reason to wait, to stop or to end a change is an enum variant, and its message is the
//! enum's `Display`, which `thiserror` derives.

mod advance;
pub mod approval;
mod busy_hosts;
mod certificates;
mod claims;
mod decide;
mod effect;
mod ending;
mod handoff;
pub mod maintenance;
mod outcome;
mod progress;
mod records;
mod removal;
mod repair_approval;
mod retry;
mod staleness;
mod state;
mod status;
mod wait;
mod waiting_repair;
mod witness;

pub use decide::NextStep;
pub use effect::{Effect, Handoff, Registration};
pub use ending::{Ending, GoneHost, StageEnd, SupersededBy};
pub use outcome::Outcome;
pub use progress::given_up;
pub use records::{
    ChangeRecord, ClusterRecord, ConfirmedStage, Deletion, HostRecord, OpenChange, Relayed,
    SecretOffer, Witness, WitnessEntry,
};
pub use state::ManagedCluster;
pub use status::{PauseReason, Progress, StallReason, Status, WaitReason};
pub use wait::{CertificateWait, HostWait, StagePosition, StageWait, Unready};
