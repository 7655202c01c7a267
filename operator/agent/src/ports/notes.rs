//! Small files in memory, through which the agent and its commands on one host talk to each other.

use std::io;

/// One of those files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Note {
    /// What a restore wants to know from the other nodes.
    Question,
    /// What they have answered.
    Answers,
    /// When the history last compared itself with the cluster's database.
    HistorySeen,
    /// The last attempt to write the outside copy.
    Copy,
    /// The problems that only the running agent knows, on a host without a server.
    Problems,
    /// The name of the node that has the permission to be down.
    ExcusedNode,
}

impl Note {
    pub(crate) const fn path(self) -> &'static str {
        match self {
            Self::Question => "/run/pvecm-agent/notes/question.json",
            Self::Answers => "/run/pvecm-agent/notes/answers.json",
            Self::HistorySeen => "/run/pvecm-agent/notes/history-seen.json",
            Self::Copy => "/run/pvecm-agent/notes/outside-copy.json",
            Self::Problems => "/run/pvecm-agent/notes/problems.json",
            Self::ExcusedNode => pvecm_crds::maintenance::EXCUSED_NODE_PATH,
        }
    }
}

/// Keeps notes until the host shuts down.
pub trait Notes: Send + Sync {
    /// `None` if there is none.
    fn read_note(&self, note: Note) -> io::Result<Option<Vec<u8>>>;
    /// Replaces a note.
    fn write_note(&self, note: Note, bytes: &[u8]) -> io::Result<()>;
}
