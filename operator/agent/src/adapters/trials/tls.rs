//! A handshake with another node's pveproxy.
//!
//! Proxmox VE's proxy trusts no authority. It compares the certificate with the one in /etc/pve, and so
//! does this trial, after the handshake. An aborted handshake would leave an error in the other node's log.

use std::io::{self, ErrorKind};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use pvecm_core::health::trials::{Failure, Stop};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::ring::default_provider;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, ClientConnection, DigitallySignedStruct, Error, SignatureScheme};

const TIMEOUT: Duration = Duration::from_secs(8);

/// `stored` has the node's certificate file in /etc/pve.
pub(super) fn shake_hands(address: SocketAddr, stored: &[u8]) -> Result<(), Failure> {
    let stream = TcpStream::connect_timeout(&address, TIMEOUT).map_err(|error| {
        let is_refused = error.kind() == ErrorKind::ConnectionRefused;
        let stop = if is_refused { Stop::Refused } else { Stop::NoAnswer(address.port()) };
        Failure { stop, error: error.kind().to_string() }
    })?;
    let served = served_certificate(stream, address).map_err(|error| match error.kind() {
        ErrorKind::WouldBlock | ErrorKind::TimedOut => Failure::other("the server stays silent"),
        ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset | ErrorKind::BrokenPipe => {
            Failure::other("the server closes the connection")
        }
        _ => Failure::other(error.to_string()),
    })?;
    let stop = match served.zip(CertificateDer::from_pem_slice(stored).ok()) {
        Some((served, stored)) if served == stored => return Ok(()),
        Some(_) => Stop::OtherCertificate,
        None => Stop::Other,
    };
    let error = "the server has another certificate than /etc/pve has for that node".to_owned();
    Err(Failure { stop, error })
}

pub(super) fn served_certificate(
    mut stream: TcpStream,
    address: SocketAddr,
) -> io::Result<Option<CertificateDer<'static>>> {
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.set_write_timeout(Some(TIMEOUT))?;
    let config = ClientConfig::builder_with_provider(Arc::new(default_provider()))
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(ComparedLater))
        .with_no_client_auth();
    let mut connection =
        ClientConnection::new(Arc::new(config), address.ip().into()).map_err(io::Error::other)?;
    while connection.is_handshaking() {
        connection.complete_io(&mut stream)?;
    }
    let served = connection.peer_certificates().and_then(<[_]>::first).cloned();
    connection.send_close_notify();
    // Closing a socket with unread data resets the connection, which pveproxy would log.
    let _the_handshake_is_over = connection
        .complete_io(&mut stream)
        .and_then(|_| stream.shutdown(std::net::Shutdown::Write))
        .and_then(|()| io::copy(&mut io::Read::take(&stream, 1 << 16), &mut io::sink()));
    Ok(served)
}

/// Accepts any server. The connection carries no data, so a forged answer could only hide a fault.
#[derive(Debug)]
struct ComparedLater;

impl ServerCertVerifier for ComparedLater {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    /// OpenSSL serves keys that rustls could not verify.
    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        let mut schemes = default_provider().signature_verification_algorithms.supported_schemes();
        schemes.extend([SignatureScheme::ECDSA_NISTP521_SHA512, SignatureScheme::ED448]);
        schemes
    }
}
