//! The program with which the reader of an advice runs our commands.

use std::fmt;

/// Both programs take the same commands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Program {
    /// `kubectl pvecm`. API objects name it, because they are read with kubectl.
    Plugin,
    /// `pvecmctl`, which every node and the standalone server have.
    Front,
}

impl Program {
    /// The words that are typed before a command.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Plugin => "kubectl pvecm",
            Self::Front => "pvecmctl",
        }
    }
}

impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
