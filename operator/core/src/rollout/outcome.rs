//! The outcome of a change.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How the change ended. `Succeeded`: every stage is applied on every host. `RolledBack`: one stage
/// failed and was rolled back; earlier stages remain applied. `Superseded`: it was dropped in
/// favour of a newer desired state. `Failed`: it is neither applied nor rolled back, and an
/// administrator must intervene.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Outcome {
    /// All stages are applied.
    Succeeded,
    /// A stage was rolled back or refused. The earlier stages stay applied.
    RolledBack,
    /// The change ended between stages because it became obsolete.
    Superseded,
    /// A stage is neither applied nor rolled back.
    Failed,
}

impl Outcome {
    /// All variants.
    pub const ALL: [Self; 4] = [Self::Succeeded, Self::RolledBack, Self::Superseded, Self::Failed];

    /// Whether this outcome is more severe than `other`.
    pub(super) fn is_worse_than(self, other: Self) -> bool {
        let rank = |outcome| match outcome {
            Self::Succeeded | Self::Superseded => 0,
            Self::RolledBack => 1,
            Self::Failed => 2,
        };
        rank(self) > rank(other)
    }
}
