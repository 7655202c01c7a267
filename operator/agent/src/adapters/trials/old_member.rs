//! Recognises a machine of a cluster by its keys. A new installation has the same address, but other keys.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::process::{Command, Stdio};
use std::time::Duration;

use pvecm_core::health::trials::PROXY_PORT;
use pvecm_core::node::root_keys::key_data;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use x509_cert::Certificate;
use x509_cert::der::Decode as _;

use super::tls::served_certificate;

/// Proxmox VE records only the RSA key.
pub(super) fn host_keys(address: IpAddr) -> BTreeSet<String> {
    let mut scan = Command::new("timeout");
    scan.args(["10", "ssh-keyscan", "-T3", "-trsa", &address.to_string()]).stdin(Stdio::null());
    let served = scan.output().map(|output| output.stdout).unwrap_or_default();
    String::from_utf8_lossy(&served).lines().filter_map(key_data).map(str::to_owned).collect()
}

/// The name of a cluster's authority has a random ID.
pub(super) fn is_certified(address: IpAddr, authority: &str, custom: &str) -> Option<bool> {
    let address = SocketAddr::new(address, PROXY_PORT);
    let stream = TcpStream::connect_timeout(&address, Duration::from_secs(3)).ok()?;
    let served = served_certificate(stream, address).ok()??;
    if CertificateDer::from_pem_slice(custom.as_bytes()).is_ok_and(|custom| custom == served) {
        return Some(true);
    }
    let authority = CertificateDer::from_pem_slice(authority.as_bytes()).ok()?;
    let subject = Certificate::from_der(&authority).ok()?.tbs_certificate.subject;
    Some(Certificate::from_der(&served).ok()?.tbs_certificate.issuer == subject)
}
