//! The QDevice's certificates on a node, and QNetd on the witness.
//!
//! Requests and certificates are plain strings. Only the CA is a real certificate, because the
//! agent computes its fingerprint.

use futures::FutureExt;
use futures::future::{BoxFuture, ready};
use pvecm_agent::ports::{
    Certificates, HostError, InstalledCertificates, QnetdClients, QnetdServer, RequestFor,
    StoredCertificate,
};
use pvecm_core::ids::{ClusterName, Digest};
use pvecm_core::protocol::Attempt;

use super::Port;
use super::failure::failure;
use crate::model::{Host, QdeviceFiles, Qnetd, qnetd_network_address};
use crate::setup::CLUSTER;

const AUTHORITY: &str = include_str!("../../../../agent/src/base/certificate/authority.crt");
/// The SHA-256 of [`AUTHORITY`] in DER form.
const FINGERPRINT: &str = "a518f3c6dba5ecf1c7cebab83edd4214ab3523a778fea6071c5014d535f8539a";

fn signed(request: &str) -> String {
    format!("certificate for {request}")
}

impl Port {
    fn edit_certificates<T>(&self, edit: impl FnOnce(&mut QdeviceFiles) -> T) -> T {
        self.effect(|world| edit(&mut world.hosts[self.at].qdevice_files))
    }

    fn qnetd<T>(&self, read: impl FnOnce(&Qnetd) -> Option<T>) -> Option<T> {
        self.inspect(|world| world.hosts[self.at].qnetd.as_ref().and_then(read))
    }

    fn edit_qnetd(&self, edit: impl FnOnce(&mut Qnetd)) -> Result<(), HostError> {
        let edited = self.effect(|world| world.hosts[self.at].qnetd.as_mut().map(edit));
        edited.ok_or_else(|| failure("corosync-qnetd is not installed"))
    }

    fn stage_request(&self, wanted: RequestFor<'_>) -> Result<(), HostError> {
        let authority =
            FINGERPRINT.parse::<Digest>().map_err(|error| failure(error.to_string()))?;
        let generation = wanted.generation;
        let key = self.shared.with(crate::model::World::next_number);
        self.edit_certificates(|files| {
            let staged = &mut files.certificates.laid;
            if staged.as_ref().is_none_or(|staged| staged.generation != generation) {
                let request = Some(format!("key {key}"));
                *staged = Some(StoredCertificate { authority, generation, issued: None, request });
            }
        });
        Ok(())
    }
}

impl Certificates for Port {
    fn installed(&self) -> InstalledCertificates {
        self.inspect(|world| world.hosts[self.at].qdevice_files.certificates.clone())
    }
    fn request<'a>(
        &'a self,
        wanted: RequestFor<'a>,
        _: Attempt,
    ) -> BoxFuture<'a, Result<(), HostError>> {
        ready(self.stage_request(wanted)).boxed()
    }
    fn import<'a>(
        &'a self,
        _: RequestFor<'a>,
        _: &'a [u8],
        _: Attempt,
    ) -> BoxFuture<'a, Result<(), HostError>> {
        ready(Err(failure("the simulation has no external QNetd"))).boxed()
    }
    fn take<'a>(&'a self, certificate: &'a str) -> BoxFuture<'a, Result<(), HostError>> {
        let taken = self.edit_certificates(|files| {
            let staged = files.certificates.laid.as_mut()?;
            let matches = signed(staged.request.as_ref()?) == certificate;
            matches.then(|| staged.issued = Some(certificate.to_owned()))
        });
        ready(taken.ok_or_else(|| failure("the certificate is for another key"))).boxed()
    }
    fn exchange(&self, attempt: Attempt) -> Result<(), HostError> {
        self.edit_certificates(|files| {
            if let Some(staged) = files.certificates.laid.take_if(|staged| staged.is_issued()) {
                files.replaced = Some((attempt, files.certificates.in_use.replace(staged)));
            }
        });
        Ok(())
    }
    fn exchange_back(&self, attempt: Attempt) -> Result<(), HostError> {
        self.edit_certificates(|files| {
            if let Some((_, old)) = files.replaced.take_if(|(known, _)| *known == attempt) {
                files.certificates.laid = std::mem::replace(&mut files.certificates.in_use, old);
            }
        });
        Ok(())
    }
    fn archive(&self, _: Attempt) -> Result<(), HostError> {
        if self.installed() != InstalledCertificates::default() {
            self.edit_certificates(|files| files.certificates = InstalledCertificates::default());
        }
        Ok(())
    }
}

impl QnetdServer for Port {
    fn authority(&self) -> Option<String> {
        self.qnetd(|qnetd| qnetd.initialised.then(|| AUTHORITY.to_owned()))
    }
    fn serves(&self) -> bool {
        self.qnetd(|qnetd| Some(qnetd.running)) == Some(true)
    }
    fn voters(&self) -> Option<QnetdClients> {
        self.serves().then(|| {
            self.inspect(|world| {
                let is_client = |(_, host): &(usize, &Host)| host.is_connected_to_qnetd();
                let clients = world.hosts.iter().enumerate().filter(is_client);
                let mut voters = QnetdClients::new();
                for address in clients.filter_map(|(at, _)| qnetd_network_address(at).parse().ok())
                {
                    voters.entry(CLUSTER.to_owned()).or_default().insert(address);
                }
                voters
            })
        })
    }
    fn initialise(&self) -> BoxFuture<'_, Result<(), HostError>> {
        ready(self.edit_qnetd(|qnetd| qnetd.initialised = true)).boxed()
    }
    fn sign(&self, _: &ClusterName, request: &str) -> Result<String, HostError> {
        Ok(signed(request))
    }
    fn refuse(&self, _: &ClusterName, certificate: &str) -> Result<(), HostError> {
        self.shared.with(|world| world.record("QDevice certificate revoked", self.at));
        self.edit_qnetd(|qnetd| _ = qnetd.revoked.insert(certificate.to_owned()))
    }
}
