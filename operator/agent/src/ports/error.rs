//! The errors of the ports. Each message includes its cause, because it is stored and reported as
//! one line.

use std::net::IpAddr;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::string::FromUtf8Error;
use std::time::Duration;
use std::{fmt, io};

use crate::base::certificate::CertificateError;

/// Why an operation on the host failed.
#[derive(Debug, thiserror::Error)]
pub enum HostError {
    /// A file or socket operation failed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// A system call failed.
    #[error(transparent)]
    System(#[from] nix::Error),
    /// An operation on a file failed.
    #[error("cannot {operation} {file}: {source}")]
    File {
        operation: FileOperation,
        /// The path or a description of the file.
        file: String,
        /// The cause.
        source: io::Error,
    },
    /// A program failed, and the caller names it.
    #[error(transparent)]
    Process(#[from] CommandError),
    /// A command failed.
    #[error("{command}: {source}")]
    Command {
        /// The program and the arguments that identify the operation.
        command: String,
        /// The cause.
        source: CommandError,
    },

    // corosync, pmxcfs and HA
    /// `corosync -t` failed.
    #[error("corosync rejects the new configuration: {0}")]
    ConfigRejected(#[source] CommandError),
    /// pmxcfs in local mode ignored the signal to exit.
    #[error("timed out waiting for pmxcfs to exit")]
    PmxcfsStillRuns,
    /// The HA stack is not installed.
    #[error("ha-manager is not installed on this host")]
    HaManagerMissing,

    // Network
    /// The kernel has no route to a peer.
    #[error("there is no route from {from}: {source}")]
    NoRoute {
        /// The local address.
        from: IpAddr,
        /// The cause.
        source: io::Error,
    },
    /// A socket for a measurement could not be set up.
    #[error("cannot open a raw socket: {0}")]
    RawSocket(#[source] io::Error),
    /// The kernel does not use one of this host's IPv6 addresses.
    #[error(
        "another machine uses {0}, so the kernel has marked it as dadfailed; give one of them another address"
    )]
    AddressRejected(IpAddr),
    /// Proxmox VE has tried its notification targets, with these results.
    #[error("no notification target has accepted it: {}", .0.join("; "))]
    TargetsFailed(Vec<String>),
    /// A notification has stayed in Proxmox VE's queue.
    #[error(
        "pve-notify-worker has not sent the notification in time; see `systemctl status pve-notify-worker`"
    )]
    QueueStuck,

    // QDevice
    /// A certificate or a request is invalid.
    #[error(transparent)]
    Certificate(#[from] CertificateError),
    /// A file of the node's certificate database could not be written.
    #[error("cannot update the certificates of corosync-qdevice: {0}")]
    CertificateStore(#[source] io::Error),
    /// An imported PKCS#12 file has no certificate with this nickname.
    #[error(
        "the PKCS#12 file has no certificate with the nickname `{0}`, which corosync-qdevice \
         requires"
    )]
    BundleLacksCertificate(&'static str),
    /// A certificate arrived that this host has no staged key for.
    #[error("this host has no pending certificate request")]
    NoCertificateRequest,
    /// The witness cannot sign or revoke anything yet.
    #[error("QNetd has no CA certificate yet")]
    NoAuthority,
    /// The request or the certificate could not be passed as a file.
    #[error("cannot exchange files with corosync-qnetd-certutil: {0}")]
    SigningFiles(#[source] io::Error),
    /// The group that QNetd runs as is missing.
    #[error("the group {0} does not exist")]
    MissingGroup(&'static str),
    /// QNetd's group could not be given access to a file.
    #[error("{}: {source}", path.display())]
    Chown {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },

    // SSH
    /// The public host key has no type or no key data.
    #[error("cannot parse the SSH host key")]
    InvalidHostKey,
    /// A file with SSH keys is not text.
    #[error("an SSH key file is not valid UTF-8: {0}")]
    KeyFileNotUtf8(#[source] FromUtf8Error),
    /// `pvecm updatecerts` succeeded without creating this certificate.
    #[error("pvecm updatecerts did not create {}", .0.display())]
    NodeCertificateMissing(PathBuf),
    /// The SSH keys were shared without an error, but did not arrive.
    #[error("this host's SSH keys are still missing from /etc/pve")]
    KeysStillMissing,
}

/// Why a program failed.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    /// It could not be started or waited for.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// It exited with an error.
    #[error("{status}{}", stderr.as_ref().map(|line| format!(": {line}")).unwrap_or_default())]
    Failed {
        status: ExitStatus,
        /// The line of its error output that names the cause.
        stderr: Option<String>,
        output: String,
    },
    /// It was killed after this time.
    #[error("timed out after {} s", .0.as_secs())]
    TimedOut(Duration),
}

impl CommandError {
    /// Names the command that failed.
    pub fn of(self, command: impl Into<String>) -> HostError {
        HostError::Command { command: command.into(), source: self }
    }
}

/// An operation on a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileOperation {
    /// Reading it.
    Read,
    /// Creating or replacing it.
    Write,
    /// Taking Proxmox VE's lock on it.
    Lock,
    /// Removing it from /etc/pve.
    Remove,
    /// Deleting it from the local disk.
    Delete,
    /// Moving it to a backup directory.
    Archive,
    /// Moving it back from there.
    Restore,
}

impl FileOperation {
    /// Returns a function for `map_err` that adds this operation and its file to an error.
    pub fn of(self, file: impl fmt::Display) -> impl Fn(io::Error) -> HostError {
        move |source| HostError::File { operation: self, file: file.to_string(), source }
    }
}

impl fmt::Display for FileOperation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Read => "read",
            Self::Write => "write",
            Self::Lock => "lock",
            Self::Remove => "remove",
            Self::Delete => "delete",
            Self::Archive => "archive",
            Self::Restore => "restore",
        })
    }
}
