//! Reissues the certificate of the cluster's authority. With the same key and subject, the nodes'
//! certificates stay valid, and so keep the fingerprints that clients have stored.

use std::path::Path;
use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};
use std::{fs, io};

use x509_cert::der::DecodePem as _;
use x509_cert::{Certificate, TbsCertificate};

use super::archive::entries;
use super::command::run;
use super::lock_directory::with_path;
use crate::ports::HostError;

/// The certificate and its key, below /etc/pve.
pub(super) const FILE: &str = "pve-root-ca.pem";
const KEY_FILE: &str = "priv/pve-root-ca.key";
/// Proxmox VE gives a new authority this lifetime and these uses. All other extensions stay.
const DAYS: &str = "3650";
const EXTENSIONS: &str = "keyUsage=critical,keyCertSign,cRLSign\n\
                          basicConstraints=critical,CA:TRUE\n\
                          subjectKeyIdentifier=hash\n\
                          authorityKeyIdentifier=keyid\n";

/// The new certificate in PEM. It writes nothing below `root`.
pub(super) fn reissued(root: &Path) -> Result<String, HostError> {
    let old = root.join(FILE);
    let before = fields(&old)?;
    if before.subject != before.issuer {
        return Err(refusal(&format!("only its issuer, {}, can sign it", before.issuer)));
    }
    let directory = tempfile::tempdir()?;
    let new = directory.path().join(FILE);
    let extensions = directory.path().join("extensions");
    fs::write(&extensions, EXTENSIONS)?;
    // A browser refuses a second certificate with the same issuer and serial number.
    let serial = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos();
    let mut sign = Command::new("openssl");
    sign.args(["x509", "-sha256", "-days", DAYS, "-set_serial", &serial.to_string()]);
    sign.arg("-in").arg(&old).arg("-key").arg(root.join(KEY_FILE));
    sign.arg("-extfile").arg(&extensions).arg("-out").arg(&new);
    run(sign).map_err(|error| error.of("openssl x509"))?;
    if fields(&new)?.subject_public_key_info != before.subject_public_key_info {
        return Err(refusal(&format!("{KEY_FILE} is not its key")));
    }
    for node in entries(&root.join("nodes"))? {
        let certificate = node.path().join("pve-ssl.pem");
        if !has_signed(&new, &certificate) && has_signed(&old, &certificate) {
            return Err(refusal(&format!("{} would become invalid", certificate.display())));
        }
    }
    Ok(fs::read_to_string(new)?)
}

fn refusal(why: &str) -> HostError {
    io::Error::other(format!("{FILE} is not reissued, because {why}")).into()
}

fn fields(path: &Path) -> io::Result<TbsCertificate> {
    let pem = fs::read_to_string(path).map_err(|error| with_path(path, &error))?;
    let certificate = Certificate::from_pem(pem.trim());
    let certificate =
        certificate.map_err(|error| with_path(path, &io::Error::other(error.to_string())))?;
    Ok(certificate.tbs_certificate)
}

fn has_signed(authority: &Path, certificate: &Path) -> bool {
    let mut verify = Command::new("openssl");
    verify.args(["verify", "-no_check_time", "-CAfile"]).arg(authority).arg(certificate);
    run(verify).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const STRICT: &str = "openssl verify -x509_strict -CAfile pve-root-ca.pem nodes/n1/pve-ssl.pem";

    fn sh(root: &Path, script: &str) -> bool {
        let mut shell = Command::new("sh");
        shell.current_dir(root).args(["-ec", script]);
        run(shell).is_ok()
    }

    /// An authority without `keyUsage` that expires tomorrow, and a node with this key identifier.
    fn cluster(identifier: &str) -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        let new = "openssl req -x509 -nodes -days 1 -newkey ec -pkeyopt ec_paramgen_curve:P-256";
        let script = format!(
            "mkdir -p priv nodes/n1 nodes/empty
             {new} -subj /CN=Cluster/OU=1 -keyout {KEY_FILE} -out {FILE}
             {new} -subj /CN=n1 -keyout n1.key -CA {FILE} -CAkey {KEY_FILE} -out nodes/n1/pve-ssl.pem \
                -addext basicConstraints=CA:FALSE -addext authorityKeyIdentifier={identifier}"
        );
        assert!(sh(root.path(), &script));
        root
    }

    #[test]
    fn a_strict_client_accepts_the_nodes_old_certificate_with_the_new_authority() {
        let root = cluster("keyid");
        assert!(!sh(root.path(), STRICT));
        fs::write(root.path().join(FILE), reissued(root.path()).unwrap()).unwrap();
        assert!(sh(root.path(), STRICT));
        assert!(sh(root.path(), "openssl x509 -in pve-root-ca.pem -checkend 300000000"));
    }

    #[test]
    fn an_authority_stays_if_the_new_one_could_not_take_its_place() {
        for (identifier, fault, why) in [
            ("keyid", "cp n1.key priv/pve-root-ca.key", "is not its key"),
            ("keyid", "cp nodes/n1/pve-ssl.pem pve-root-ca.pem", "only its issuer"),
            ("keyid,issuer:always", "true", "pve-ssl.pem would become invalid"),
        ] {
            let root = cluster(identifier);
            assert!(sh(root.path(), fault));
            let error = reissued(root.path()).unwrap_err().to_string();
            assert!(error.contains(why), "{error}");
        }
    }
}
