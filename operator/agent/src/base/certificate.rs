//! Parses and checks QDevice certificates. No I/O.
//!
//! QNetd admits a node by the name in its certificate, so a request is signed only if it asks for
//! its own cluster's name and nothing else. The signing tool copies whatever is requested,
//! including extra names and the CA flag (measured).

use pvecm_core::ids::{ClusterName, Digest};
use rustls::crypto::ring::default_provider;
use x509_cert::Certificate;
use x509_cert::der::asn1::ObjectIdentifier;
use x509_cert::der::pem::{LineEnding, PemLabel};
use x509_cert::der::{Decode, DecodePem, Encode, EncodePem, Tag, Tagged};
use x509_cert::name::Name;
use x509_cert::request::CertReq;

/// `commonName`.
const COMMON_NAME: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.4.3");

/// Why a certificate or a certificate request is not accepted.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum CertificateError {
    /// It cannot be parsed.
    #[error("invalid {}: {error}", label.to_lowercase())]
    Invalid {
        /// Its PEM label.
        label: &'static str,
        /// The cause.
        error: x509_cert::der::Error,
    },
    /// The request is for a name other than the cluster's.
    #[error("the request is for `{subject}`, but only `CN={cluster}` is allowed")]
    RequestForOtherName {
        /// The requested name.
        subject: Name,
        cluster: ClusterName,
    },
    /// The request has extensions, which the signing tool would copy.
    #[error("the request for CN={0} asks for more than that name")]
    RequestAsksForMore(ClusterName),
    /// The certificate is for a name other than the cluster's.
    #[error("the certificate is for `{subject}`, and the cluster is `{cluster}`")]
    OtherCluster { subject: Name, cluster: ClusterName },
    /// The certificate does not belong to the requested key.
    #[error("the certificate is for another key than the request")]
    OtherKey,
    /// The certificate does not have the requested name.
    #[error("the certificate is for `{subject}`, but the request is for `{requested}`")]
    OtherSubject { subject: Name, requested: Name },
    /// QNetd would reject the certificate.
    #[error("the certificate is not signed by the configured witness")]
    OtherAuthority,
}

/// Returns the SHA-256 digest of a PEM certificate's DER encoding.
pub fn fingerprint(certificate: &str) -> Result<Digest, CertificateError> {
    to_der::<Certificate>(certificate).map(|bytes| Digest::of(&bytes))
}

/// Converts PEM to DER, which the QNetd tools read.
pub fn to_der<T>(pem: &str) -> Result<Vec<u8>, CertificateError>
where
    T: DecodePem + Encode + PemLabel,
{
    T::from_pem(pem).and_then(|parsed| parsed.to_der()).map_err(not_understood::<T>)
}

/// Converts the DER output of the QNetd tools to PEM.
pub fn to_pem<T>(bytes: &[u8]) -> Result<String, CertificateError>
where
    T: for<'a> Decode<'a> + EncodePem + PemLabel,
{
    let parsed = T::from_der(bytes).and_then(|parsed| parsed.to_pem(LineEnding::LF));
    parsed.map_err(not_understood::<T>)
}

fn not_understood<T: PemLabel>(error: x509_cert::der::Error) -> CertificateError {
    CertificateError::Invalid { label: T::PEM_LABEL, error }
}

/// Whether a request asks for this cluster's name and nothing else.
pub fn asks_for(request: &str, cluster: &ClusterName) -> Result<(), CertificateError> {
    let request = CertReq::from_pem(request).map_err(not_understood::<CertReq>)?;
    if !is_named(&request.info.subject, cluster) {
        let subject = request.info.subject;
        let cluster = cluster.clone();
        return Err(CertificateError::RequestForOtherName { subject, cluster });
    }
    if !request.info.attributes.is_empty() {
        return Err(CertificateError::RequestAsksForMore(cluster.clone()));
    }
    Ok(())
}

/// Whether the subject consists of this cluster's name only.
fn is_named(subject: &Name, cluster: &ClusterName) -> bool {
    let mut names = subject.0.iter().flat_map(|name| name.0.iter());
    let (Some(name), None) = (names.next(), names.next()) else { return false };
    let is_text = matches!(name.value.tag(), Tag::PrintableString | Tag::Utf8String);
    let is_own = name.value.value() == cluster.as_str().as_bytes();
    name.oid == COMMON_NAME && is_text && is_own
}

/// Checks that an imported certificate is for this cluster and is signed by this witness (QNetd
/// host).
pub fn is_for(
    certificate: &str,
    cluster: &ClusterName,
    authority: &str,
) -> Result<(), CertificateError> {
    let parse = |pem| Certificate::from_pem(pem).map_err(not_understood::<Certificate>);
    let issued = parse(certificate)?;
    let authority = parse(authority)?;
    let named = &issued.tbs_certificate.subject;
    if !is_named(named, cluster) {
        return Err(CertificateError::OtherCluster {
            subject: named.clone(),
            cluster: cluster.clone(),
        });
    }
    if !is_signed(&issued, &authority) {
        return Err(CertificateError::OtherAuthority);
    }
    Ok(())
}

/// Whether the witness would accept the certificate. One that was signed by an earlier CA is not
/// accepted.
pub fn opens(
    certificate: &str,
    cluster: &ClusterName,
    authority: &str,
) -> Result<bool, CertificateError> {
    match is_for(certificate, cluster, authority) {
        Ok(()) => Ok(true),
        Err(CertificateError::OtherAuthority) => Ok(false),
        Err(why) => Err(why),
    }
}

/// Checks that a certificate matches the request and is signed by this witness.
pub fn answers(certificate: &str, request: &str, authority: &str) -> Result<(), CertificateError> {
    let parse = |pem| Certificate::from_pem(pem).map_err(not_understood::<Certificate>);
    let issued = parse(certificate)?;
    let authority = parse(authority)?;
    let request = CertReq::from_pem(request).map_err(not_understood::<CertReq>)?;
    let of = &issued.tbs_certificate;
    if of.subject_public_key_info != request.info.public_key {
        return Err(CertificateError::OtherKey);
    }
    if of.subject != request.info.subject {
        let subject = of.subject.clone();
        let requested = request.info.subject;
        return Err(CertificateError::OtherSubject { subject, requested });
    }
    if !is_signed(&issued, &authority) {
        return Err(CertificateError::OtherAuthority);
    }
    Ok(())
}

fn is_signed(certificate: &Certificate, authority: &Certificate) -> bool {
    let key = &authority.tbs_certificate.subject_public_key_info.subject_public_key;
    let Ok(signed) = certificate.tbs_certificate.to_der() else { return false };
    let Some((key, signature)) = key.as_bytes().zip(certificate.signature.as_bytes()) else {
        return false;
    };
    let mut algorithms = default_provider().signature_verification_algorithms.all.iter();
    algorithms.any(|algorithm| algorithm.verify_signature(key, &signed, signature).is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    // Made by the real tools: certutil of two nodes, corosync-qnetd-certutil of a witness and of
    // another one.
    const AUTHORITY: &str = include_str!("certificate/authority.crt");
    const REQUEST: &str = include_str!("certificate/n1.csr");
    const CERTIFICATE: &str = include_str!("certificate/n1.crt");
    const OF_N2: &str = include_str!("certificate/n2.crt");
    const BY_ANOTHER: &str = include_str!("certificate/foreign.crt");
    const EXTENDED: &str = include_str!("certificate/extended.csr");

    fn lab() -> ClusterName {
        "lab".parse().unwrap()
    }

    /// A member of one cluster that got a certificate for another could vote there.
    #[test]
    fn a_request_is_for_the_name_of_its_own_cluster_alone() {
        assert_eq!(asks_for(REQUEST, &lab()), Ok(()));
        let why = asks_for(REQUEST, &"prod".parse().unwrap()).unwrap_err().to_string();
        assert!(why.contains("`CN=lab`") && why.contains("CN=prod"), "{why}");
        assert!(asks_for(CERTIFICATE, &lab()).is_err());
    }

    /// The signing tool would accept this request for a CA certificate with a second name.
    #[test]
    fn a_request_that_asks_for_more_than_a_name_is_refused() {
        let why = asks_for(EXTENDED, &lab()).unwrap_err().to_string();
        assert!(why.contains("asks for more"), "{why}");
    }

    /// With a certificate that QNetd rejects, corosync-qdevice provides no vote.
    #[test]
    fn a_certificate_must_match_the_request_and_the_witness() {
        assert_eq!(answers(CERTIFICATE, REQUEST, AUTHORITY), Ok(()));
        let why = answers(OF_N2, REQUEST, AUTHORITY).unwrap_err().to_string();
        assert!(why.contains("another key"), "{why}");
        let why = answers(BY_ANOTHER, REQUEST, AUTHORITY).unwrap_err().to_string();
        assert!(why.contains("not signed by"), "{why}");
    }

    #[test]
    fn an_imported_certificate_must_match_the_cluster_and_the_witness() {
        assert_eq!(is_for(CERTIFICATE, &lab(), AUTHORITY), Ok(()));
        let why = is_for(CERTIFICATE, &"prod".parse().unwrap(), AUTHORITY).unwrap_err().to_string();
        assert_eq!(why, "the certificate is for `CN=lab`, and the cluster is `prod`");
        let why = is_for(BY_ANOTHER, &lab(), AUTHORITY).unwrap_err().to_string();
        assert!(why.contains("not signed by"), "{why}");
    }

    /// A reinstalled witness is also asked to revoke certificates from before the reinstallation.
    #[test]
    fn a_certificate_from_another_witness_needs_no_revocation() {
        assert_eq!(opens(CERTIFICATE, &lab(), AUTHORITY), Ok(true));
        assert_eq!(opens(BY_ANOTHER, &lab(), AUTHORITY), Ok(false));
        assert!(opens(CERTIFICATE, &"prod".parse().unwrap(), AUTHORITY).is_err());
    }

    #[test]
    fn pem_and_der_round_trip() {
        let bytes = to_der::<CertReq>(REQUEST).unwrap();
        assert_eq!(to_pem::<CertReq>(&bytes).unwrap(), REQUEST);
        let crlf = AUTHORITY.replace('\n', "\r\n");
        assert_eq!(fingerprint(&crlf).unwrap(), fingerprint(AUTHORITY).unwrap());
    }
}
