//! The fake host's QDevice: its daemon, its certificates and QNetd.

use std::collections::BTreeSet;
use std::net::IpAddr;

use futures::FutureExt;
use futures::future::{BoxFuture, ready};
use pvecm_core::ids::{ClusterName, Digest};
use pvecm_core::protocol::Attempt;

use super::{FakeHost, Fault, World, failure};
use crate::ports::{
    Certificates, DeviceState, HostError, InstalledCertificates, QnetdClients, QnetdServer,
    RequestFor, StoredCertificate, Unit,
};

/// The state of the QDevice.
#[derive(Debug, Default)]
pub struct Device {
    pub enabled: BTreeSet<Unit>,
    pub runs: bool,
    pub registered: bool,
    pub starts: u32,
    pub installed: InstalledCertificates,
    pub before: Option<StoredCertificate>,
    pub exchanged: Option<Attempt>,
    pub archive: u32,
    /// An address that refuses connections.
    pub refuses: Option<IpAddr>,
    /// `QNetd`: its own certificate, whether it runs, and how often it was asked to sign.
    pub authority: Option<String>,
    /// The revoked certificates.
    pub refused: Vec<String>,
    pub serves: bool,
    pub signed: u32,
    pub voters: Option<QnetdClients>,
    pub signs_only_for: Option<String>,
}

impl Device {
    /// A node whose daemon votes.
    pub fn voting() -> Self {
        let installed = InstalledCertificates { in_use: Some(certificate(1)), laid: None };
        let enabled = [Unit::Qdevice].into();
        Self { enabled, runs: true, registered: true, installed, ..Self::default() }
    }

    pub fn stop(&mut self, unit: Unit) {
        match unit {
            Unit::Qnetd => self.serves = false,
            _qdevice => (self.runs, self.registered) = (false, false),
        }
    }
}

impl World {
    pub(super) fn device_state(&self) -> DeviceState {
        let casts = self.device.runs && !self.has(Fault::WitnessUnreachable)
            || self.has(Fault::QdeviceVoteLingers);
        let votes = u32::from(self.device.registered);
        DeviceState { registered: self.device.registered, alive: self.device.runs, casts, votes }
    }

    pub(super) fn start_device(&mut self, unit: Unit) -> Result<(), HostError> {
        self.device.starts += 1;
        if unit == Unit::Qnetd {
            self.device.serves = true;
            return Ok(());
        }
        let has_certificate =
            self.device.installed.in_use.as_ref().is_some_and(StoredCertificate::is_issued);
        self.device.registered = true;
        self.device.runs = !self.has(Fault::QdeviceExits) && has_certificate;
        if self.device.runs { Ok(()) } else { Err(failure("corosync-qdevice: failed")) }
    }
}

/// An issued certificate of a node.
pub fn certificate(generation: u32) -> StoredCertificate {
    let authority = Digest::of(b"witness");
    StoredCertificate {
        authority,
        generation,
        issued: Some("certificate".to_owned()),
        request: None,
    }
}

impl Certificates for FakeHost {
    fn installed(&self) -> InstalledCertificates {
        self.world().device.installed.clone()
    }
    fn request<'a>(
        &'a self,
        wanted: RequestFor<'a>,
        _: Attempt,
    ) -> BoxFuture<'a, Result<(), HostError>> {
        let kept = StoredCertificate {
            authority: Digest::of(wanted.authority.as_bytes()),
            generation: wanted.generation,
            issued: None,
            request: Some(format!("request of {}", wanted.cluster)),
        };
        self.world().device.installed.laid = Some(kept);
        ready(Ok(())).boxed()
    }
    fn import<'a>(
        &'a self,
        wanted: RequestFor<'a>,
        bundle: &'a [u8],
        _: Attempt,
    ) -> BoxFuture<'a, Result<(), HostError>> {
        let kept = StoredCertificate {
            authority: Digest::of(wanted.authority.as_bytes()),
            generation: wanted.generation,
            issued: Some("certificate".to_owned()),
            request: None,
        };
        let imported = if bundle == b"secret" {
            self.world().device.installed.laid = Some(kept);
            Ok(())
        } else {
            Err(failure("the key is none"))
        };
        ready(imported).boxed()
    }
    fn take<'a>(&'a self, certificate: &'a str) -> BoxFuture<'a, Result<(), HostError>> {
        let mut world = self.world();
        let laid = world.device.installed.laid.as_mut().filter(|_| certificate == "certificate");
        let taken = laid.map(|laid| laid.issued = Some(certificate.to_owned()));
        ready(taken.ok_or_else(|| failure("the certificate is for another key"))).boxed()
    }
    fn exchange(&self, attempt: Attempt) -> Result<(), HostError> {
        let device = &mut self.world().device;
        assert!(!device.runs, "corosync-qdevice is still running");
        if let Some(laid) = device.installed.laid.take_if(|laid| laid.is_issued()) {
            device.before = device.installed.in_use.replace(laid);
            device.exchanged = Some(attempt);
        }
        Ok(())
    }
    fn exchange_back(&self, attempt: Attempt) -> Result<(), HostError> {
        let device = &mut self.world().device;
        assert!(!device.runs, "corosync-qdevice is still running");
        if device.exchanged == Some(attempt) {
            device.installed.laid =
                std::mem::replace(&mut device.installed.in_use, device.before.take());
            device.exchanged = None;
        }
        Ok(())
    }
    fn archive(&self, _: Attempt) -> Result<(), HostError> {
        let device = &mut self.world().device;
        assert!(!device.runs, "corosync-qdevice is still running");
        device.installed = InstalledCertificates::default();
        device.archive += 1;
        Ok(())
    }
}

impl QnetdServer for FakeHost {
    fn authority(&self) -> Option<String> {
        self.world().device.authority.clone()
    }
    fn serves(&self) -> bool {
        self.world().device.serves
    }
    fn voters(&self) -> Option<QnetdClients> {
        self.world().device.voters.clone()
    }
    fn initialise(&self) -> BoxFuture<'_, Result<(), HostError>> {
        self.world().device.authority = Some("authority".to_owned());
        ready(Ok(())).boxed()
    }
    fn sign(&self, cluster: &ClusterName, request: &str) -> Result<String, HostError> {
        let device = &mut self.world().device;
        device.signed += 1;
        let refuses = |only: &String| only != cluster.as_str();
        if device.signs_only_for.as_ref().is_some_and(refuses) {
            return Err(failure("the request asks for more"));
        }
        Ok(format!("{request} signed for {cluster}"))
    }
    fn refuse(&self, cluster: &ClusterName, certificate: &str) -> Result<(), HostError> {
        let device = &mut self.world().device;
        let refuses = |only: &String| only != cluster.as_str();
        if device.signs_only_for.as_ref().is_some_and(refuses) {
            return Err(failure("the certificate is for another cluster"));
        }
        device.refused.push(certificate.to_owned());
        Ok(())
    }
}
