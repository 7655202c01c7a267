//! What the agent stores about its server, and the server that this host may run itself (ADR 32).

use std::net::IpAddr;
use std::path::Path;
use std::{fs, io};

use pvecm_core::ids::Digest;
use pvecm_core::node::succession::EnrolledServer;
use pvecm_crds::bootstrap::{Bootstrap, SERVER_ADDRESSES_PATH, SERVER_RETIRED_PATH};
use serde::Serialize;
use x509_cert::Certificate;
use x509_cert::der::DecodePem as _;

use super::atomic_file::{read_json, replace_file};
use super::services::systemctl_with;
use crate::host::small_file::Stored;
use crate::ports::{FileOperation, HostError, LocalServer};

const ENROLLED: &str = "/var/lib/pvecm-agent/server.json";
const LOCAL_AUTHORITY: &str = "/var/lib/pvecm-server/pki/ca.crt";

/// Implements [`LocalServer`] for the package pvecm-server.
#[derive(Debug)]
pub struct InstalledServer;

impl LocalServer for InstalledServer {
    fn id(&self) -> Option<String> {
        let authority = fs::read_to_string(LOCAL_AUTHORITY).ok()?;
        (!Path::new(SERVER_RETIRED_PATH).exists()).then(|| id_of(&authority))
    }

    fn retire(&self, reason: &str) -> Result<(), HostError> {
        let text = format!("{reason}; remove it from this machine with `apt purge pvecm-server`\n");
        // A full disk must not keep the server running.
        let marked = replace_file(Path::new(SERVER_RETIRED_PATH), text.as_bytes(), 0o644);
        systemctl_with(&["--no-block", "stop"], "pvecm-server.service")?;
        marked.map_err(FileOperation::Write.of(SERVER_RETIRED_PATH))
    }
}

/// Identifies a server by the key of its CA, which a renewal of the certificate keeps.
pub fn id_of(authority: &str) -> String {
    let digest = match Certificate::from_pem(authority) {
        Ok(certificate) => Digest::of(
            certificate.tbs_certificate.subject_public_key_info.subject_public_key.raw_bytes(),
        ),
        Err(_several_certificates) => Digest::of(authority.as_bytes()),
    };
    digest.to_string()
}

/// The record of the server in a bootstrap file. A file that `enrol` did not install has replaced no server.
pub fn enrolled(bootstrap: &Bootstrap) -> io::Result<EnrolledServer> {
    let first = without_predecessor(bootstrap);
    let stored = read_json::<EnrolledServer>(Path::new(ENROLLED)).or_replace_damaged()?;
    Ok(stored.filter(|stored| stored.id == first.id).unwrap_or(first))
}

/// The record of a server that has replaced none.
pub(crate) fn without_predecessor(bootstrap: &Bootstrap) -> EnrolledServer {
    EnrolledServer::new(id_of(&bootstrap.certificate_authority), bootstrap.server.clone(), 0, None)
}

/// Stores the record for [`enrolled`].
pub fn store_enrolled(server: &EnrolledServer) -> io::Result<()> {
    store(ENROLLED, server)
}

/// The hosts and ports at which the server may be, the most likely first.
pub fn endpoints(bootstrap: &Bootstrap) -> Vec<(String, u16)> {
    match read_json::<Vec<IpAddr>>(Path::new(SERVER_ADDRESSES_PATH)) {
        Stored::Found(addresses) => bootstrap.endpoints(&addresses),
        // The address of the enrolment is the only other one to try.
        Stored::Missing | Stored::Unreadable(_) | Stored::Damaged(_) => bootstrap.endpoints(&[]),
    }
}

/// Stores the addresses for [`endpoints`].
pub fn store_addresses(addresses: &[IpAddr]) -> io::Result<()> {
    store(SERVER_ADDRESSES_PATH, &addresses)
}

fn store(path: &str, value: &impl Serialize) -> io::Result<()> {
    fs::create_dir_all(crate::STATE_FOLDER)?;
    replace_file(Path::new(path), &serde_json::to_vec(value)?, 0o600)
}
