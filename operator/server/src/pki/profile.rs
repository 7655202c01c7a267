//! The subject, purposes and lifetime of each certificate.

use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyUsagePurpose,
};

use crate::{Config, NODE_SERVER_NAME};

pub const DAY: SignedDuration = SignedDuration::from_hours(24);
const AUTHORITY_DAYS: i32 = 3650;
const LEAF_DAYS: i32 = 365;
/// Apple's systems refuse a server's certificate that lasts more than 825 days.
const PAGE_DAYS: i32 = 820;

/// A certificate authority. etcd has its own, so that no client of the API server can read etcd.
#[derive(Debug, Clone, Copy)]
pub enum Authority {
    Kubernetes,
    Etcd,
}

impl Authority {
    pub const ALL: [Self; 2] = [Self::Kubernetes, Self::Etcd];

    /// The name of its files, without extension.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Kubernetes => "ca",
            Self::Etcd => "etcd-ca",
        }
    }

    /// The subject must never change, because enrolled agents find the CA by it.
    pub fn params(self, now: Timestamp) -> CertificateParams {
        let mut params = base(&format!("pvecm-server {}", self.name()), now, AUTHORITY_DAYS);
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages.push(KeyUsagePurpose::KeyCertSign);
        params
    }
}

/// A certificate that is stored with its key.
#[derive(Debug, Clone, Copy)]
pub enum Leaf {
    ApiServer,
    Admin,
    Etcd,
    EtcdClient,
}

impl Leaf {
    pub const ALL: [Self; 4] = [Self::ApiServer, Self::Admin, Self::Etcd, Self::EtcdClient];

    /// The name of its files, without extension.
    pub const fn name(self) -> &'static str {
        match self {
            Self::ApiServer => "apiserver",
            Self::Admin => "admin",
            Self::Etcd => "etcd",
            Self::EtcdClient => "etcd-client",
        }
    }

    pub const fn authority(self) -> Authority {
        match self {
            Self::ApiServer | Self::Admin => Authority::Kubernetes,
            Self::Etcd | Self::EtcdClient => Authority::Etcd,
        }
    }

    pub fn params(
        self,
        config: &Config,
        now: Timestamp,
    ) -> Result<CertificateParams, rcgen::Error> {
        use ExtendedKeyUsagePurpose::{ClientAuth, ServerAuth};
        let loopback = "127.0.0.1".to_owned();
        let (purposes, names) = match self {
            Self::Admin => return Ok(administrator("root", now)),
            Self::ApiServer => {
                let mut names = vec![loopback];
                let usual =
                    ["::1", "localhost", "kubernetes", "kubernetes.default.svc", NODE_SERVER_NAME];
                names.extend(usual.map(str::to_owned));
                let addresses = config.address.iter().chain(&config.extra_addresses);
                names.extend(addresses.map(ToString::to_string));
                (vec![ServerAuth], names)
            }
            // etcd also connects to itself with this certificate.
            Self::Etcd => (vec![ServerAuth, ClientAuth], vec![loopback]),
            Self::EtcdClient => (vec![ClientAuth], Vec::new()),
        };
        let mut params = leaf(self.name(), purposes, now);
        params.subject_alt_names = CertificateParams::new(names)?.subject_alt_names;
        Ok(params)
    }
}

/// A client of the API server with full permissions.
pub fn administrator(user: &str, now: Timestamp) -> CertificateParams {
    let mut params = leaf(user, vec![ExtendedKeyUsagePurpose::ClientAuth], now);
    params.distinguished_name.push(DnType::OrganizationName, "system:masters");
    params
}

/// The web page at this name or address.
pub fn page(host: &str, now: Timestamp) -> Result<CertificateParams, rcgen::Error> {
    let mut params = base("pvecm-server page", now, PAGE_DAYS);
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    params.subject_alt_names = CertificateParams::new([host.to_owned()])?.subject_alt_names;
    Ok(params)
}

fn leaf(name: &str, purposes: Vec<ExtendedKeyUsagePurpose>, now: Timestamp) -> CertificateParams {
    let mut params = base(name, now, LEAF_DAYS);
    params.extended_key_usages = purposes;
    params.use_authority_key_identifier_extension = true;
    params
}

fn base(name: &str, now: Timestamp, days: i32) -> CertificateParams {
    let midnight = |time: Timestamp| {
        let date = TimeZone::UTC.to_datetime(time).date();
        let month = date.month().unsigned_abs();
        let day = date.day().unsigned_abs();
        rcgen::date_time_ymd(date.year().into(), month, day)
    };
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    // A host's clock may be behind, for example by its time zone.
    params.not_before = midnight(now - DAY);
    params.not_after = midnight(now + DAY * days);
    // rcgen would derive the serial number from the key, which a renewal keeps.
    params.serial_number = Some(fastrand::u64(1..).into());
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params
}
