//! Reads the Secret with the certificates for an external QNetd. It is read in each reconcile, and
//! never watched or cached.
//!
//! The PKCS#12 bundle is encrypted for the hosts unchanged. Only the host that uses it opens it and
//! checks its certificate.

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use pvecm_core::ids::Digest;
use pvecm_core::situation::qdevice::{Authority, SecretView};
use pvecm_crds::PveCluster;
use x509_cert::Certificate;
use x509_cert::der::pem::LineEnding;
use x509_cert::der::{Decode, DecodePem, Encode, EncodePem};
use zeroize::Zeroizing;

use crate::client::{ApiClient, ApiError};
use crate::object_key::ClusterKey;

/// QNetd's CA certificate as its certutil writes it: a description followed by PEM.
const AUTHORITY: &str = "qnetd-cacert.crt";
/// The cluster's key and certificate, as corosync's certutil writes them.
const BUNDLE: &str = "qdevice-net-node.p12";
/// The size limit of the bundle, which must fit into a PveChange. A typical one has 3300 bytes.
const LARGEST: usize = 8192;

/// The content of the Secret.
pub struct Found {
    /// The part that is not confidential.
    pub view: SecretView,
    /// Key and certificate of the cluster (PKCS#12).
    pub bundle: Option<Zeroizing<Vec<u8>>>,
}

impl std::fmt::Debug for Found {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Found").field("view", &self.view).finish_non_exhaustive()
    }
}

/// Why the Secret cannot be used.
#[derive(Debug, thiserror::Error)]
enum Unusable<'a> {
    #[error(
        "Secret {name} (`quorum.device.certificatesSecretRef`) does not exist in namespace \
         {namespace}: create it with the keys {AUTHORITY} and {BUNDLE}"
    )]
    Missing { name: &'a str, namespace: &'a str },
    #[error(
        "the operator may not read the Secret {name}: give its ServiceAccount a Role with the \
         verb `get` for `secrets`, resourceNames [{name}], in the namespace {namespace}"
    )]
    Forbidden { name: &'a str, namespace: &'a str },
    #[error("the Secret {name} {cause}")]
    Invalid { name: &'a str, cause: InvalidData },
}

/// What is wrong with the Secret's data. The message continues the phrase "the Secret NAME".
#[derive(Debug, thiserror::Error)]
enum InvalidData {
    #[error(
        "has no key {AUTHORITY}: copy this file from /etc/corosync/qnetd/nssdb on the QNetd host"
    )]
    AuthorityMissing,
    #[error("has no certificate under {AUTHORITY}: expected PEM or DER")]
    NotACertificate,
    #[error(
        "has no key {BUNDLE}: create it from the signed certificate with \
         `corosync-qdevice-net-certutil -M`"
    )]
    BundleMissing,
    #[error("has no PKCS#12 under {BUNDLE}")]
    NotPkcs12,
    #[error("has {0} bytes under {BUNDLE}, above the limit of {LARGEST}")]
    TooLarge(usize),
}

/// Reads the Secret that a spec names.
pub async fn read(
    cluster: Option<&PveCluster>,
    key: &ClusterKey,
    access: &ApiClient,
) -> Result<Option<Found>, ApiError> {
    let Some(name) = cluster.and_then(|cluster| cluster.spec.secret()) else { return Ok(None) };
    let namespace = &key.namespace;
    let validated = match access.get::<Secret>(namespace, name).await {
        Ok(Some(secret)) => validate(secret.data.unwrap_or_default())
            .map_err(|cause| Unusable::Invalid { name, cause }),
        Ok(None) => Err(Unusable::Missing { name, namespace }),
        Err(error) if error.is_forbidden() => Err(Unusable::Forbidden { name, namespace }),
        Err(error) => return Err(error),
    };
    Ok(Some(match validated {
        Ok((authority, bundle)) => {
            Found { view: SecretView::Usable(authority), bundle: Some(bundle) }
        }
        Err(why) => Found { view: SecretView::Unusable(why.to_string()), bundle: None },
    }))
}

fn validate(
    mut data: BTreeMap<String, ByteString>,
) -> Result<(Authority, Zeroizing<Vec<u8>>), InvalidData> {
    let bundle = data.remove(BUNDLE).map(|ByteString(bytes)| Zeroizing::new(bytes));
    let authority = data.remove(AUTHORITY).ok_or(InvalidData::AuthorityMissing)?;
    let authority = certificate(&authority.0).ok_or(InvalidData::NotACertificate)?;
    let bundle = bundle.ok_or(InvalidData::BundleMissing)?;
    if !is_pkcs12(&bundle) {
        return Err(InvalidData::NotPkcs12);
    }
    if bundle.len() > LARGEST {
        return Err(InvalidData::TooLarge(bundle.len()));
    }
    Ok((authority, bundle))
}

fn certificate(bytes: &[u8]) -> Option<Authority> {
    let parsed = Certificate::from_pem(bytes).or_else(|_| Certificate::from_der(bytes)).ok()?;
    let certificate = parsed.to_pem(LineEnding::LF).ok()?;
    Some(Authority { certificate, fingerprint: Digest::of(&parsed.to_der().ok()?) })
}

/// Checks only for an ASN.1 sequence that starts with version 3. NSS writes lengths that a strict
/// parser rejects, and decrypting the content takes almost a second.
fn is_pkcs12(bytes: &[u8]) -> bool {
    let Some((&0x30, rest)) = bytes.split_first() else { return false };
    let more = match rest.first() {
        Some(length) if *length > 0x80 => usize::from(length & 0x7f),
        Some(_) | None => 0,
    };
    rest.get(1 + more..).is_some_and(|content| content.starts_with(&[0x02, 0x01, 0x03]))
}

#[cfg(test)]
mod tests {
    use super::*;

    // Made by the real corosync-qnetd-certutil.
    const OF_QNETD: &[u8] = include_bytes!("secret/qnetd-cacert.crt");
    /// The first bytes of a real bundle.
    const OF_CLUSTER: &[u8] = &[0x30, 0x80, 0x02, 0x01, 0x03, 0x30, 0x80];

    fn validated(
        edit: impl FnOnce(&mut BTreeMap<&str, Vec<u8>>),
    ) -> Result<Authority, InvalidData> {
        let mut data =
            BTreeMap::from([(AUTHORITY, OF_QNETD.to_vec()), (BUNDLE, OF_CLUSTER.to_vec())]);
        edit(&mut data);
        let data = data.into_iter().map(|(key, bytes)| (key.to_owned(), ByteString(bytes)));
        validate(data.collect()).map(|(authority, bundle)| {
            assert_eq!(*bundle, OF_CLUSTER);
            authority
        })
    }

    #[test]
    fn accepts_certutil_output_pem_and_der() {
        let authority = validated(|_| ()).unwrap();
        assert!(authority.certificate.starts_with("-----BEGIN CERTIFICATE-----\n"));
        let der = Certificate::from_pem(OF_QNETD).unwrap().to_der().unwrap();
        let pem = authority.certificate.clone().into_bytes();
        for form in [der, pem] {
            assert_eq!(validated(|data| _ = data.insert(AUTHORITY, form)).unwrap(), authority);
        }
        assert!(is_pkcs12(&[0x30, 0x82, 0x0c, 0xf5, 0x02, 0x01, 0x03]));
        assert!(is_pkcs12(&[0x30, 0x05, 0x02, 0x01, 0x03]));
    }

    #[test]
    fn names_the_missing_or_invalid_key() {
        let refused = |edit: fn(&mut BTreeMap<&str, Vec<u8>>), word: &str| {
            let why = validated(edit).unwrap_err().to_string();
            assert!(why.contains(word), "{why}");
        };
        refused(|data| _ = data.remove(AUTHORITY), "has no key qnetd-cacert.crt");
        refused(|data| _ = data.remove(BUNDLE), "has no key qdevice-net-node.p12");
        refused(|data| _ = data.insert(AUTHORITY, b"none".to_vec()), "has no certificate under");
        refused(|data| _ = data.insert(BUNDLE, b"none".to_vec()), "has no PKCS#12 under");
        refused(|data| _ = data.insert(BUNDLE, OF_QNETD.to_vec()), "has no PKCS#12 under");
        refused(|data| data.get_mut(BUNDLE).unwrap().resize(LARGEST + 1, 0), "has 8193 bytes");
    }
}
