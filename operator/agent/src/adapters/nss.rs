//! Reads NSS certificate databases with `certutil`.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::SystemTime;

use x509_cert::Certificate;

use crate::base::certificate::to_pem;

/// The nickname under which corosync's tools store QNetd's CA certificate.
pub const AUTHORITY: &str = "QNet CA";
/// The nickname of the node's certificate.
pub const NODE: &str = "Cluster Cert";
/// The file that changes whenever a certificate does.
const DATABASE: &str = "cert9.db";
/// An empty password file. The keys have no password, but the tools would prompt for one.
pub const PASSWORD: &str = "pwdfile.txt";

/// A database's modification time and inode. The inode reveals a database that was renamed into
/// place.
type Stamp = (SystemTime, u64);

/// The certificates in a database.
#[derive(Debug, Clone, Default)]
pub struct Found {
    /// The witness's CA certificate, in PEM.
    pub authority: Option<String>,
    /// The certificate of this node, in PEM.
    pub node: Option<String>,
}

/// Caches the certificates of each database until it changes.
#[derive(Debug, Default)]
pub struct Folders(Mutex<BTreeMap<PathBuf, (Stamp, Found)>>);

impl Folders {
    /// Returns the certificates in a directory, or `None` if it is not an NSS database.
    pub fn look(&self, directory: &Path) -> Option<Found> {
        let stamp = stamp(directory)?;
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, found)) = known.get(directory).filter(|(at, _)| *at == stamp) {
            return Some(found.clone());
        }
        let found = Found { authority: read(directory, AUTHORITY), node: read(directory, NODE) };
        known.insert(directory.to_owned(), (stamp, found.clone()));
        Some(found)
    }
}

fn stamp(directory: &Path) -> Option<Stamp> {
    use std::os::unix::fs::MetadataExt;
    let metadata = fs::metadata(directory.join(DATABASE)).ok()?;
    Some((metadata.modified().ok()?, metadata.ino()))
}

fn read(directory: &Path, name: &str) -> Option<String> {
    let mut command = certutil(directory);
    let listed = command.args(["-L", "-r", "-n", name]).stdin(Stdio::null()).output().ok()?;
    to_pem::<Certificate>(&listed.stdout).ok().filter(|_| listed.status.success())
}

/// Builds a `certutil` command for a database.
pub fn certutil(directory: &Path) -> Command {
    tool("certutil", directory, "-f", 10)
}

/// Builds a `pk12util` command, which imports a key and its certificate into a database.
pub fn pk12util(directory: &Path) -> Command {
    // Opening a bundle takes seconds of CPU time, and much longer on a busy host.
    tool("pk12util", directory, "-k", 40)
}

/// Adds a timeout, so that a hung tool cannot block the caller.
fn tool(name: &str, directory: &Path, password: &str, seconds: u8) -> Command {
    let mut command = Command::new("timeout");
    command.args([&seconds.to_string(), name, "-d"]).arg(directory);
    command.arg(password).arg(directory.join(PASSWORD));
    command
}
