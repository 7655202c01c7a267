//! Reads the files that the command line names.
//!
//! Every flag that names a file to read has the type [`Input`], which limits the size and treats
//! `-` as standard input. [`manifest`] reads Kubernetes objects as kubectl does, and validates them
//! as the API server does.

mod directory;
pub mod duration;
pub mod encoding;
pub mod manifest;
pub mod object_name;
mod scalar;
mod schema;
mod validate;
mod yaml;

use std::ffi::OsString;
use std::fmt;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use kube::config::Kubeconfig;
use pvecm_core::conf::Document;
use pvecm_core::ids::text::decode;

use self::encoding::Encoding;

pub use manifest::{Invalid, Manifests, Object};
pub use validate::Validator;

/// The limit for configuration files. pmxcfs does not store a larger file.
const CONFIG_MIB: usize = 1;
/// The limit for Kubernetes objects and kubeconfigs. It leaves room for the status of 64 hosts.
const MANIFEST_MIB: usize = 16;
/// The limit for the agent's package. It leaves room for a debug build.
const PACKAGE_MIB: usize = 64;
/// The `maxItems` of `spec.nodes`.
const MAX_NODES: usize = 64;

/// A second reader of standard input would see an empty file and report nonsense about it.
static STDIN_WAS_READ: AtomicBool = AtomicBool::new(false);

/// A path, or standard input.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Input {
    /// `-`
    Stdin,
    /// Any other argument.
    File(PathBuf),
}

// clap uses this conversion. Unlike `FromStr`, it accepts a path that is not UTF-8.
impl<T: Into<OsString>> From<T> for Input {
    fn from(argument: T) -> Self {
        let argument = argument.into();
        if argument == "-" { Self::Stdin } else { Self::File(argument.into()) }
    }
}

impl fmt::Display for Input {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Stdin => f.write_str("<stdin>"),
            Self::File(path) => path.display().fmt(f),
        }
    }
}

impl Input {
    /// The path, unless this is standard input.
    pub fn path(&self) -> Option<&Path> {
        match self {
            Self::Stdin => None,
            Self::File(path) => Some(path),
        }
    }

    /// Reads a small file in any encoding.
    pub fn bytes(&self) -> Result<Vec<u8>> {
        self.read_up_to(CONFIG_MIB)
    }

    /// Reads a Debian package.
    pub fn package(&self) -> Result<Vec<u8>> {
        self.read_up_to(PACKAGE_MIB)
    }

    /// Reads a corosync.conf or datacenter.cfg.
    ///
    /// Other encodings are refused and not converted, because the hosts would not convert them.
    pub fn config(&self) -> Result<Vec<u8>> {
        let bytes = self.bytes()?;
        match Encoding::detect(&bytes) {
            Some(encoding) => Err(encoding).with_context(|| format!("cannot read {self}")),
            None => Ok(bytes),
        }
    }

    /// Reads the corosync.conf of a cluster that the operator could manage.
    pub fn cluster_config(&self) -> Result<String> {
        let bytes = self.config()?;
        let document = Document::parse(&bytes);
        let lists = document.root().sections("nodelist");
        let nodes = lists.flat_map(|list| list.sections("node")).count();
        ensure!(nodes <= MAX_NODES, "{self} lists {nodes} nodes; the limit is {MAX_NODES}");
        String::from_utf8(bytes).map_err(|error| {
            let valid = &error.as_bytes()[..error.utf8_error().valid_up_to()];
            let line = valid.split(|byte| *byte == b'\n').count();
            anyhow!("{self}:{line}: the line is not valid UTF-8; save the file as UTF-8")
        })
    }

    /// Reads a kubeconfig.
    pub fn kubeconfig(&self) -> Result<Kubeconfig> {
        // A command may need the kubeconfig several times, and standard input can be read once.
        static FROM_STDIN: OnceLock<String> = OnceLock::new();
        let text = match (self, FROM_STDIN.get()) {
            (Self::Stdin, Some(text)) => text,
            (Self::Stdin, None) => {
                let text = self.unicode()?;
                FROM_STDIN.get_or_init(|| text)
            }
            (Self::File(_), _) => &self.unicode()?,
        };
        Ok(match self.path().filter(|path| path.is_file()) {
            // Only this function of kube resolves the paths in a kubeconfig relative to the file.
            Some(path) => Kubeconfig::read_from(path)?,
            None => Kubeconfig::from_yaml(text)?,
        })
    }

    /// Decodes the file as kubectl does.
    fn unicode(&self) -> Result<String> {
        Ok(decode(&self.read_up_to(MANIFEST_MIB)?))
    }

    fn read_up_to(&self, mebibytes: usize) -> Result<Vec<u8>> {
        let limit = mebibytes << 20;
        let one_more = u64::try_from(limit + 1)?;
        let mut bytes = Vec::new();
        let read = match self {
            Self::Stdin if STDIN_WAS_READ.swap(true, Ordering::Relaxed) => {
                bail!("only one file can come from standard input; give a path for the others")
            }
            Self::Stdin => std::io::stdin().take(one_more).read_to_end(&mut bytes),
            Self::File(path) => {
                File::open(path).and_then(|file| file.take(one_more).read_to_end(&mut bytes))
            }
        };
        read.with_context(|| format!("cannot read {self}"))?;
        ensure!(
            bytes.len() <= limit,
            "{self} is larger than {mebibytes} MiB, the limit for this kind of file"
        );
        Ok(bytes)
    }
}

#[cfg(test)]
mod tests;
