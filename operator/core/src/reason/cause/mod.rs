//! Why a change cannot start. Each cause has one row, with its name, its class and its help text.

mod guards;
mod row;
mod table;

use std::fmt;

pub use guards::GuardCause;
pub use row::Class;
pub use table::Cause;

impl Cause {
    /// The causes that only a guard raises.
    pub fn of_guards() -> impl Iterator<Item = Self> {
        GuardCause::ROWS.iter().copied().map(Self::Guard)
    }

    /// Every cause.
    pub fn all() -> impl Iterator<Item = Self> {
        Self::ROWS.iter().copied().chain(Self::of_guards())
    }

    /// The cause that a condition names with this reason.
    pub fn named(reason: &str) -> Option<Self> {
        Self::all().find(|cause| cause.reason() == reason)
    }

    /// The reason in the condition, and the label of the metric.
    pub const fn reason(self) -> &'static str {
        self.page().reason
    }

    /// Whether waiting can be enough.
    pub fn is_temporary(self) -> bool {
        self.class() != Class::Lasting
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.reason())
    }
}
