//! Recognises a machine of a cluster by its keys. A new installation has the same address, but other keys.

use std::net::{IpAddr, SocketAddr, TcpStream};
use std::process::{Command, Stdio};
use std::time::Duration;

use pvecm_core::node::root_keys::key_data;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use x509_cert::Certificate;
use x509_cert::der::Decode as _;

use super::tls::served_certificate;

/// Whether the machine at this address has one of these SSH host keys, or a certificate of this authority.
#[must_use]
pub fn is_old_member(address: IpAddr, known_hosts: &str, authority: &str) -> bool {
    has_host_key(address, known_hosts) || is_certified_by(address, authority) == Some(true)
}

fn has_host_key(address: IpAddr, known_hosts: &str) -> bool {
    let mut scan = Command::new("timeout");
    scan.args(["10", "ssh-keyscan", "-T3", "-trsa", &address.to_string()]).stdin(Stdio::null());
    let Ok(output) = scan.output() else { return false };
    let served = String::from_utf8_lossy(&output.stdout);
    served.lines().filter_map(key_data).any(|key| known_hosts.contains(key))
}

/// The name of a cluster's authority has a random ID.
fn is_certified_by(address: IpAddr, authority: &str) -> Option<bool> {
    let authority = CertificateDer::from_pem_slice(authority.as_bytes()).ok()?;
    let address = SocketAddr::new(address, 8006);
    let stream = TcpStream::connect_timeout(&address, Duration::from_secs(3)).ok()?;
    let served = Certificate::from_der(&served_certificate(stream, address).ok()??).ok()?;
    Some(
        served.tbs_certificate.issuer
            == Certificate::from_der(&authority).ok()?.tbs_certificate.subject,
    )
}
