//! Reads the SSH keys and the certificates by which the nodes trust each other.

use std::io;
use std::path::Path;

use pvecm_core::health::host::{Certificate, NodeCertificates, TrustFiles};
use x509_cert::der::DecodePem as _;
use x509_cert::der::oid::AssociatedOid as _;
use x509_cert::ext::pkix::KeyUsage;

use crate::adapters::cluster_file::read_cluster_file;
use crate::adapters::pmxcfs::RealPmxcfs;

/// Fails if a file cannot be read, so that it is not taken for a missing one.
pub(super) fn read(cluster: &RealPmxcfs) -> io::Result<TrustFiles> {
    let root = cluster.root();
    let ssh = Path::new("/root/.ssh");
    let node = root.join("nodes").join(cluster.hostname());
    let shared = root.join("priv/authorized_keys");
    let mut files = TrustFiles {
        host_key: text(Path::new("/etc/ssh/ssh_host_rsa_key.pub"))?,
        known_hosts: text(&node.join("ssh_known_hosts"))?,
        root_key: text(&ssh.join("id_rsa.pub"))?,
        cluster_keys: text(&shared)?.unwrap_or_default(),
        ..TrustFiles::default()
    };
    let own = ssh.join("authorized_keys");
    let is_linked = own.read_link().is_ok_and(|target| target == shared);
    files.accepted_keys =
        if is_linked { files.cluster_keys.clone() } else { text(&own)?.unwrap_or_default() };
    if Path::new("/usr/bin/pvecm").exists() {
        let has_key = node.join("pve-ssl.key").metadata().is_ok_and(|key| key.len() > 0);
        let authority = text(&root.join("pve-root-ca.pem"))?;
        let mut read = |name: &str| {
            let found = text(&node.join(name))?.as_deref().and_then(first_certificate);
            files.lifetimes.extend(found.as_ref().map(|(_, secs)| (name.to_owned(), *secs)));
            io::Result::Ok(found.map(|(certificate, _)| certificate))
        };
        let certificates = NodeCertificates {
            authority: authority.as_deref().and_then(first_certificate).map(|(it, _)| it),
            node: read("pve-ssl.pem")?.filter(|_| has_key),
            custom: read("pveproxy-ssl.pem")?,
        };
        files.certificates = Some(certificates);
        files.lacks_key_usage = authority.as_deref().and_then(parse_first).is_some_and(|it| {
            let mut extensions = it.tbs_certificate.extensions.into_iter().flatten();
            extensions.all(|extension| extension.extn_id != KeyUsage::OID)
        });
    }
    Ok(files)
}

fn text(path: &Path) -> io::Result<Option<String>> {
    Ok(read_cluster_file(path)?.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
}

/// A custom certificate is followed by its chain.
fn parse_first(pem: &str) -> Option<x509_cert::Certificate> {
    const END: &str = "-----END CERTIFICATE-----";
    let first = pem.get(pem.find("-----BEGIN CERTIFICATE")?..pem.find(END)? + END.len())?;
    x509_cert::Certificate::from_pem(first).ok()
}

/// Returns the certificate with its lifetime in seconds.
fn first_certificate(pem: &str) -> Option<(Certificate, i64)> {
    let fields = parse_first(pem)?.tbs_certificate;
    let expires_secs = fields.validity.not_after.to_unix_duration().as_secs().try_into().ok()?;
    let begins_secs: i64 =
        fields.validity.not_before.to_unix_duration().as_secs().try_into().ok()?;
    let certificate = Certificate {
        subject: fields.subject.to_string(),
        issuer: fields.issuer.to_string(),
        expires_secs,
        expires_on: jiff::Timestamp::from_second(expires_secs).ok()?.strftime("%F").to_string(),
    };
    Some((certificate, expires_secs - begins_secs))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_first_certificate_of_a_chain() {
        let own = include_str!("../../base/certificate/n1.crt");
        let authority = include_str!("../../base/certificate/authority.crt");
        let (first, _) = first_certificate(&format!("{own}{authority}")).unwrap();
        assert_eq!(first.issuer, first_certificate(authority).unwrap().0.subject);
        assert_ne!(first.subject, first.issuer);
        assert_eq!(first_certificate(""), None);
    }
}
