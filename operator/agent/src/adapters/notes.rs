//! Keeps the notes in /run, so that they cause no write to a disk.

use std::fs::DirBuilder;
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;

use super::atomic_file::read_optional;
use crate::ports::{Note, Notes};

const DIRECTORY: &str = "/run/pvecm-agent/notes";

/// Implements [`Notes`] for the local machine.
#[derive(Debug)]
pub(super) struct RealNotes;

impl Notes for RealNotes {
    fn read_note(&self, note: Note) -> io::Result<Option<Vec<u8>>> {
        read_optional(Path::new(note.path()))
    }

    fn write_note(&self, note: Note, bytes: &[u8]) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(DIRECTORY)?;
        let mut file = tempfile::NamedTempFile::new_in(DIRECTORY)?;
        file.write_all(bytes)?;
        file.persist(note.path())?;
        Ok(())
    }
}
