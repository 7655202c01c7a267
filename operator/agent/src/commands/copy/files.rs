//! The files of a copy as a stream. /etc/pve can have 128 MiB, so its writer keeps only a few in memory.

use std::collections::BTreeSet;
use std::io::{self, Write};

use anyhow::Result;
use pvecm_core::ids::Digest;
use pvecm_core::pve::outside_copy::hold::GUESTS_HELD;
use pvecm_core::pve::outside_copy::restore::{is_copied, signed_key_name};
use pvecm_core::pve::outside_copy::storage::STORAGES;
use ring::digest::{Context, SHA256};

use super::contents::{Contents, PVE};
use crate::host::outside_copy::database::ensure_intact;
use crate::ports::{Content, Snapshot};

/// Gets a path in the archive, and the bytes of its file. A directory has none.
pub type Visitor<'a> = &'a mut dyn FnMut(&str, Option<&[u8]>) -> Result<()>;

pub trait Files {
    /// Goes through the paths in their order.
    fn visit(&self, visitor: Visitor<'_>) -> Result<()>;

    /// It also covers the signing key, so it does not help to guess a file.
    fn digest(&self) -> Result<Digest> {
        let mut hashing = Hashing::new(io::sink());
        self.visit(&mut |path, bytes| {
            write!(hashing, "{path}\0{:?}\0", bytes.map(<[u8]>::len))?;
            Ok(hashing.write_all(bytes.unwrap_or_default())?)
        })?;
        Ok(hashing.finish().1)
    }
}

impl Files for Contents {
    fn visit(&self, visitor: Visitor<'_>) -> Result<()> {
        self.0.keys().try_for_each(|path| visitor(path, self.file(path)))
    }
}

/// The present files.
pub struct LiveFiles<'a> {
    snapshot: &'a dyn Snapshot,
    /// Those that the writer itself reads, and those that it adds.
    pub few: Contents,
}

impl<'a> LiveFiles<'a> {
    pub fn new(snapshot: &'a dyn Snapshot) -> Result<Self> {
        let is_needed = |path: &str| {
            ["corosync.conf", STORAGES, GUESTS_HELD].contains(&path)
                || path.ends_with("known_hosts")
                || signed_key_name(path).is_some()
        };
        Ok(Self { snapshot, few: Contents::of_snapshot(snapshot, is_needed)? })
    }
}

impl Files for LiveFiles<'_> {
    fn visit(&self, visitor: Visitor<'_>) -> Result<()> {
        let copied = self.snapshot.listing().rows.keys().filter(|path| is_copied(path));
        let mut paths: BTreeSet<String> = copied.map(|path| format!("{PVE}{path}")).collect();
        paths.extend(self.few.0.keys().filter(|path| is_copied(path)).cloned());
        for path in paths {
            match path.strip_prefix(PVE).filter(|_| !self.few.0.contains_key(&path)) {
                None => visitor(&path, self.few.file(&path))?,
                Some(own) => match self.snapshot.content(own)? {
                    Content::File(bytes) => visitor(&path, Some(&bytes))?,
                    Content::Directory | Content::Absent => visitor(&path, None)?,
                },
            }
        }
        Ok(ensure_intact(self.snapshot)?)
    }
}

/// Computes the digest of what it passes on.
pub struct Hashing<W> {
    inner: W,
    context: Context,
}

impl<W> Hashing<W> {
    pub fn new(inner: W) -> Self {
        Self { inner, context: Context::new(&SHA256) }
    }

    pub fn finish(self) -> (W, Digest) {
        let mut sha256 = [0; 32];
        sha256.copy_from_slice(self.context.finish().as_ref());
        (self.inner, sha256.into())
    }
}

impl<W: Write> Write for Hashing<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.inner.write(bytes)?;
        self.context.update(&bytes[..written]);
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}
