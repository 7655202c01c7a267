//! Reads the agent's small files. One that cannot be used is not missing: a default in its place
//! would prune a history, drop a key or overwrite the only good copy.

use std::fmt::Display;
use std::io::{self, ErrorKind};

use serde::de::DeserializeOwned;

use crate::ports::{DiskFile, Host, Note};

/// What a read has found. The errors name the file.
#[derive(Debug)]
pub(crate) enum Stored<T> {
    Found(T),
    Missing,
    /// The file may be intact, and the next read may succeed.
    Unreadable(io::Error),
    /// The file's content is of no use.
    Damaged(io::Error),
}

/// A file, with the port that reads it.
pub(crate) trait SmallFile: Copy {
    fn name(&self) -> &str;
    fn bytes(self, host: &Host) -> io::Result<Option<Vec<u8>>>;
}

impl SmallFile for DiskFile {
    fn name(&self) -> &str {
        self.path()
    }

    fn bytes(self, host: &Host) -> io::Result<Option<Vec<u8>>> {
        host.disk.read(self)
    }
}

impl SmallFile for Note {
    fn name(&self) -> &str {
        self.path()
    }

    /// A note is withdrawn by emptying it.
    fn bytes(self, host: &Host) -> io::Result<Option<Vec<u8>>> {
        Ok(host.notes.read_note(self)?.filter(|bytes| !bytes.is_empty()))
    }
}

/// A text file, by its path.
impl SmallFile for &str {
    fn name(&self) -> &str {
        self
    }

    fn bytes(self, host: &Host) -> io::Result<Option<Vec<u8>>> {
        Ok(host.settings.read_text(self)?.map(String::into_bytes))
    }
}

pub(crate) fn read(host: &Host, file: impl SmallFile) -> Stored<Vec<u8>> {
    read_with(host, file, io::Result::Ok)
}

pub(crate) fn read_json<T: DeserializeOwned>(host: &Host, file: impl SmallFile) -> Stored<T> {
    read_with(host, file, |bytes| serde_json::from_slice(&bytes))
}

pub(crate) fn read_with<T, E: Display>(
    host: &Host,
    file: impl SmallFile,
    parse: impl FnOnce(Vec<u8>) -> Result<T, E>,
) -> Stored<T> {
    Stored::parse(file.name(), file.bytes(host), parse)
}

impl<T> Stored<T> {
    /// Judges the result of a read, for an adapter that has made it itself.
    pub fn parse<E: Display>(
        name: impl Display,
        read: io::Result<Option<Vec<u8>>>,
        parse: impl FnOnce(Vec<u8>) -> Result<T, E>,
    ) -> Self {
        let damaged = |cause: &dyn Display| {
            let message = format!("{name} is damaged: {cause}");
            Self::Damaged(io::Error::new(ErrorKind::InvalidData, message))
        };
        match read {
            Ok(Some(bytes)) => parse(bytes).map_or_else(|error| damaged(&error), Self::Found),
            Ok(None) => Self::Missing,
            Err(error) if error.kind() == ErrorKind::InvalidData => damaged(&error),
            Err(error) => {
                let message = format!("cannot read {name}: {error}");
                Self::Unreadable(io::Error::new(error.kind(), message))
            }
        }
    }

    /// `None` only if the file is missing.
    pub fn or_fail(self) -> io::Result<Option<T>> {
        match self {
            Self::Found(value) => Ok(Some(value)),
            Self::Missing => Ok(None),
            Self::Unreadable(error) | Self::Damaged(error) => Err(error),
        }
    }

    /// For a caller that writes the file anew: `None` if nothing in it can be lost.
    pub fn or_replace_damaged(self) -> io::Result<Option<T>> {
        if matches!(self, Self::Damaged(_)) { Ok(None) } else { self.or_fail() }
    }

    /// Whether the file is known to have this value.
    pub fn is<U: ?Sized>(&self, value: &U) -> bool
    where
        T: PartialEq<U>,
    {
        matches!(self, Self::Found(found) if found == value)
    }

    /// Whether there may be a file whose content is not known.
    pub const fn is_unknown(&self) -> bool {
        matches!(self, Self::Unreadable(_) | Self::Damaged(_))
    }
}
