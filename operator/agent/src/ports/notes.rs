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
}

/// Keeps notes until the host shuts down.
pub trait Notes: Send + Sync {
    /// `None` if there is none, or it cannot be read.
    fn read_note(&self, note: Note) -> Option<Vec<u8>>;
    /// Replaces a note.
    fn write_note(&self, note: Note, bytes: &[u8]) -> io::Result<()>;
}
