//! Keeps the notes in /run, so that they cause no write to a disk.

use std::fs::{self, DirBuilder};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use crate::ports::{Note, Notes};

const DIRECTORY: &str = "/run/pvecm-agent/notes";

/// Implements [`Notes`] for the local machine.
#[derive(Debug)]
pub(super) struct RealNotes;

fn path(note: Note) -> PathBuf {
    Path::new(DIRECTORY).join(match note {
        Note::Question => "question.json",
        Note::Answers => "answers.json",
        Note::HistorySeen => "history-seen.json",
        Note::Copy => "outside-copy.json",
    })
}

impl Notes for RealNotes {
    fn read_note(&self, note: Note) -> Option<Vec<u8>> {
        fs::read(path(note)).ok()
    }

    fn write_note(&self, note: Note, bytes: &[u8]) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(DIRECTORY)?;
        let mut file = tempfile::NamedTempFile::new_in(DIRECTORY)?;
        file.write_all(bytes)?;
        file.persist(path(note))?;
        Ok(())
    }
}
