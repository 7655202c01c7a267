//! Manages corosync-qdevice's NSS database, and a staged one for its next start.
//!
//! A database is built in a temporary directory and renamed when it is complete. Its file names and
//! permissions match those of corosync's own tools, so that they keep working. The private key is
//! generated in the database or imported into it, and is never exported.

use std::fs::{self, File, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use futures::FutureExt;
use futures::future::BoxFuture;
use pvecm_core::protocol::Attempt;
use x509_cert::Certificate;
use x509_cert::request::CertReq;

use super::atomic_file::{UNFINISHED, read_optional, remove_unfinished, replace_file};
use super::command::run;
use super::disk::{make_backups, prefix, set_files_aside};
use super::nss::{AUTHORITY, Folders, NODE, PASSWORD, certutil, pk12util};
use crate::base::certificate::{answers, asks_for, fingerprint, is_for, to_der, to_pem};
use crate::ports::HostError::CertificateStore;
use crate::ports::{
    Certificates, FileOperation, HostError, InstalledCertificates, RequestFor, StoredCertificate,
};

const HOME: &str = "/etc/corosync/qdevice/net";
/// The active, the staged and the previous database.
const IN_USE: &str = "nssdb";
const STAGED: &str = "nssdb.new";
const PREVIOUS: &str = "nssdb.old";

const AUTHORITY_FILE: &str = "qnetd-cacert.crt";
const REQUEST_FILE: &str = "qdevice-net-node.crq";
const NODE_FILE: &str = "cluster.crt";
const BUNDLE_FILE: &str = "qdevice-net-node.p12";
/// Contains the spec's `certificateGeneration` for which this node's certificate was requested.
const GENERATION_FILE: &str = "pvecm-generation";
/// Identifies the attempt at a stage that made this database the active one.
const EXCHANGED_FILE: &str = "pvecm-exchanged";

/// The QDevice certificates of this host.
#[derive(Debug)]
pub struct NodeCertificates {
    home: PathBuf,
    folders: Folders,
}

impl Default for NodeCertificates {
    fn default() -> Self {
        Self { home: HOME.into(), folders: Folders::default() }
    }
}

impl NodeCertificates {
    fn directory(&self, name: &str) -> PathBuf {
        self.home.join(name)
    }

    /// Reads a database. One without the CA certificate of the witness (the QNetd host) counts as
    /// missing.
    fn stored(&self, name: &str) -> Option<StoredCertificate> {
        let directory = self.directory(name);
        let found = self.folders.look(&directory)?;
        let authority = fingerprint(&found.authority?).ok()?;
        let generation = fs::read_to_string(directory.join(GENERATION_FILE)).ok();
        let generation = generation.and_then(|text| text.trim().parse().ok()).unwrap_or(0);
        let request = fs::read(directory.join(REQUEST_FILE)).ok();
        let request = request.and_then(|bytes| to_pem::<CertReq>(&bytes).ok());
        Some(StoredCertificate { authority, generation, issued: found.node, request })
    }

    fn is_staged(&self, spec: &RequestFor<'_>) -> bool {
        let Some(laid) = self.stored(STAGED) else { return false };
        let asks = laid.request.is_some_and(|request| asks_for(&request, spec.cluster).is_ok());
        asks && fingerprint(spec.authority) == Ok(laid.authority)
            && laid.generation == spec.generation
    }

    fn stage_request(&self, spec: &RequestFor<'_>, attempt: Attempt) -> Result<(), HostError> {
        if self.is_staged(spec) {
            return Ok(());
        }
        self.make(spec, attempt, |directory| {
            fs::write(directory.join("noise.txt"), noise().map_err(CertificateStore)?)
                .map_err(CertificateStore)?;
            let subject = format!("CN={}", spec.cluster);
            let request = path(directory, REQUEST_FILE);
            let noise = path(directory, "noise.txt");
            nss(directory, &["-R", "-s", &subject, "-o", &request, "-z", &noise])
        })
    }

    fn stage_bundle(
        &self,
        spec: &RequestFor<'_>,
        bundle: &[u8],
        attempt: Attempt,
    ) -> Result<(), HostError> {
        self.make(spec, attempt, |directory| {
            let file = directory.join(BUNDLE_FILE);
            replace_file(&file, bundle, 0o600).map_err(CertificateStore)?;
            let mut command = pk12util(directory);
            command.args(["-W", "", "-i"]).arg(&file);
            run(command).map_err(|error| error.of("pk12util -i"))?;
            fs::remove_file(file).map_err(CertificateStore)?;
            let node = Folders::default().look(directory).and_then(|found| found.node);
            let node = node.ok_or(HostError::BundleLacksCertificate(NODE))?;
            Ok(is_for(&node, spec.cluster, spec.authority)?)
        })
    }

    /// Creates a database with the witness's CA certificate, lets `fill` add the rest, and stages
    /// it.
    fn make(
        &self,
        spec: &RequestFor<'_>,
        attempt: Attempt,
        fill: impl FnOnce(&Path) -> Result<(), HostError>,
    ) -> Result<(), HostError> {
        let authority = to_der::<Certificate>(spec.authority)?;
        // Remove what a killed agent left behind. None of those keys was ever used.
        remove_unfinished(&self.home).map_err(CertificateStore)?;
        fs::create_dir_all(&self.home).map_err(CertificateStore)?;
        let mut making = tempfile::Builder::new();
        let making = making.prefix(UNFINISHED).tempdir_in(&self.home).map_err(CertificateStore)?;
        let directory = making.path();
        fs::write(directory.join(PASSWORD), "").map_err(CertificateStore)?;
        fs::write(directory.join(AUTHORITY_FILE), authority).map_err(CertificateStore)?;
        fs::write(directory.join(GENERATION_FILE), spec.generation.to_string())
            .map_err(CertificateStore)?;
        nss(directory, &["-N"])?;
        import(directory, AUTHORITY, "CT,c,c", AUTHORITY_FILE)?;
        fill(directory)?;
        finish(directory).map_err(CertificateStore)?;
        self.set_aside(STAGED, attempt)?;
        fs::rename(making.keep(), self.directory(STAGED))
            .and_then(|()| self.sync())
            .map_err(CertificateStore)
    }

    fn put(&self, certificate: &str) -> Result<(), HostError> {
        let directory = self.directory(STAGED);
        let laid = self.stored(STAGED).and_then(|stored| {
            let is_issued = stored.is_issued();
            Some((stored.request?, is_issued))
        });
        let (request, is_issued) = laid.ok_or(HostError::NoCertificateRequest)?;
        let authority = read_optional(&directory.join(AUTHORITY_FILE)).map_err(CertificateStore)?;
        let authority = to_pem::<Certificate>(&authority.unwrap_or_default())?;
        answers(certificate, &request, &authority)?;
        if is_issued {
            return Ok(());
        }
        let bytes = to_der::<Certificate>(certificate)?;
        replace_file(&directory.join(NODE_FILE), &bytes, 0o660).map_err(CertificateStore)?;
        import(&directory, NODE, "u,u,u", NODE_FILE)
    }

    fn swap(&self, attempt: Attempt) -> Result<(), HostError> {
        if !self.stored(STAGED).is_some_and(|laid| laid.is_issued()) {
            return Ok(());
        }
        let in_use = self.directory(IN_USE);
        let laid = self.directory(STAGED);
        let mark = laid.join(EXCHANGED_FILE);
        replace_file(&mark, attempt_id(attempt).as_bytes(), 0o660).map_err(CertificateStore)?;
        if in_use.exists() {
            self.set_aside(PREVIOUS, attempt)?;
            fs::rename(&in_use, self.directory(PREVIOUS)).map_err(CertificateStore)?;
        }
        fs::rename(laid, in_use).and_then(|()| self.sync()).map_err(CertificateStore)
    }

    fn swap_back(&self, attempt: Attempt) -> Result<(), HostError> {
        let in_use = self.directory(IN_USE);
        let before = self.directory(PREVIOUS);
        let mark = read_optional(&in_use.join(EXCHANGED_FILE)).map_err(CertificateStore)?;
        if mark.is_some_and(|mark| mark == attempt_id(attempt).as_bytes()) {
            self.set_aside(STAGED, attempt)?;
            fs::rename(&in_use, self.directory(STAGED)).map_err(CertificateStore)?;
        }
        // This also covers a crash between the two renames of `swap`.
        if !in_use.exists() && before.exists() {
            fs::rename(before, in_use).map_err(CertificateStore)?;
        }
        self.sync().map_err(CertificateStore)
    }

    fn set_aside(&self, name: &str, attempt: Attempt) -> Result<(), HostError> {
        let directory = self.directory(name);
        if !directory.exists() {
            return Ok(());
        }
        make_backups().map_err(CertificateStore)?;
        // The timestamp keeps this from overwriting an earlier backup from the same attempt at the
        // stage, which has a different key.
        let now = jiff::Timestamp::now().as_millisecond();
        let to = format!("{}.{now}.{name}", prefix(attempt));
        let moved = set_files_aside(&directory, &to).and_then(|()| fs::remove_dir(&directory));
        moved.map_err(FileOperation::Archive.of(directory.display()))
    }

    fn sync(&self) -> io::Result<()> {
        match File::open(&self.home) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            home => home?.sync_all(),
        }
    }
}

impl Certificates for NodeCertificates {
    fn installed(&self) -> InstalledCertificates {
        InstalledCertificates { in_use: self.stored(IN_USE), laid: self.stored(STAGED) }
    }

    fn request<'a>(
        &'a self,
        spec: RequestFor<'a>,
        attempt: Attempt,
    ) -> BoxFuture<'a, Result<(), HostError>> {
        async move { self.stage_request(&spec, attempt) }.boxed()
    }

    fn import<'a>(
        &'a self,
        spec: RequestFor<'a>,
        bundle: &'a [u8],
        attempt: Attempt,
    ) -> BoxFuture<'a, Result<(), HostError>> {
        async move { self.stage_bundle(&spec, bundle, attempt) }.boxed()
    }

    fn take<'a>(&'a self, certificate: &'a str) -> BoxFuture<'a, Result<(), HostError>> {
        async move { self.put(certificate) }.boxed()
    }

    fn exchange(&self, attempt: Attempt) -> Result<(), HostError> {
        self.swap(attempt)
    }

    fn exchange_back(&self, attempt: Attempt) -> Result<(), HostError> {
        self.swap_back(attempt)
    }

    fn archive(&self, attempt: Attempt) -> Result<(), HostError> {
        [STAGED, PREVIOUS, IN_USE].into_iter().try_for_each(|name| self.set_aside(name, attempt))
    }
}

fn attempt_id(attempt: Attempt) -> String {
    let Attempt { change, stage, attempt } = attempt;
    format!("{change}-{stage}-{attempt}")
}

fn path(directory: &Path, name: &str) -> String {
    directory.join(name).display().to_string()
}

/// Random seed data for `certutil`. corosync's own tools use a weaker source.
fn noise() -> io::Result<[u8; 40]> {
    let mut bytes = [0; 40];
    File::open("/dev/urandom")?.read_exact(&mut bytes)?;
    Ok(bytes)
}

fn nss(directory: &Path, arguments: &[&str]) -> Result<(), HostError> {
    let mut command = certutil(directory);
    command.args(arguments);
    run(command).map_err(|error| error.of(format!("certutil {}", arguments.first().unwrap_or(&""))))
}

fn import(directory: &Path, name: &str, trust: &str, file: &str) -> Result<(), HostError> {
    nss(directory, &["-A", "-t", trust, "-n", name, "-i", &path(directory, file)])
}

/// Sets the permissions that corosync's tools use, regardless of the umask, and syncs everything.
fn finish(directory: &Path) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let entry = entry?.path();
        fs::set_permissions(&entry, Permissions::from_mode(0o660))?;
        File::open(entry)?.sync_all()?;
    }
    fs::set_permissions(directory, Permissions::from_mode(0o770))?;
    File::open(directory)?.sync_all()
}
