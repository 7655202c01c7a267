//! The operator's next action for one cluster.
//!
//! [`decide`] takes a [`ClusterState`] and returns a [`Decision`]: the cluster's [`Status`] and at
//! most one write to the API server ([`Effect`]). The operator performs that write. The kubectl
//! plugin calls the same function and only prints the result.
//!
//! Every reason to wait, to stop or to end a change is an enum variant, and its message is the
//! enum's `Display`, which `thiserror` derives.

mod advance;
pub mod approval;
mod certificates;
mod claims;
mod decide;
mod effect;
mod ending;
mod exact_reason;
mod handoff;
mod outcome;
mod progress;
mod retry;
mod staleness;
mod state;
mod status;
mod wait;
mod waiting_repair;
mod witness;

pub use decide::{Decision, decide};
pub use effect::{Effect, Handoff, Registration};
pub use ending::{Ending, GoneHost, StageEnd, SupersededBy};
pub use outcome::Outcome;
pub use progress::given_up;
pub use state::{
    ChangeRecord, ClusterRecord, ClusterState, ConfirmedStage, Deletion, HostRecord, OpenChange,
    PlanCache, Relayed, SecretOffer, Witness, WitnessEntry,
};
pub use status::{PauseReason, Progress, StallReason, Status, WaitReason};
pub use wait::{CertificateWait, HostWait, StagePosition, StageWait, Unready};
pub use witness::witness_registration;
