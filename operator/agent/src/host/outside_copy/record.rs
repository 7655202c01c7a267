//! The cluster's one key for the outside copy, in /etc/pve. So it stays through everything that keeps the
//! database: forming a cluster, an adoption, a rename, and a new server.

use std::collections::BTreeSet;
use std::io;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use pvecm_core::conf::Config;
use pvecm_core::pve::outside_copy::restore::{COPY_RECORD, signing_key_path};
use pvecm_core::pve::outside_copy::sheet::key_name;
use pvecm_core::pve::outside_copy::storage::{STORAGES, source};
use pvecm_crds::outside_copy::{KnownCopy, OutsideCopy};
use ring::signature::{Ed25519KeyPair, KeyPair as _};
use serde::{Deserialize, Serialize};

use super::settings::{Settings, store_settings, stored_settings};
use crate::ports::{Content, DiskFile, Host};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Record {
    pub copy: OutsideCopy,
    /// Whether copies are written. They go on by this record while no spec names any.
    pub is_enabled: bool,
    /// The signer on the sheet.
    pub signer: Option<String>,
    /// The cluster that owns the key. A node that leaves it takes this file along, but not the key.
    pub cluster: Option<String>,
    /// The names of the earlier keys, whose sheets may have leaked.
    pub replaced: BTreeSet<String>,
}

impl Record {
    /// The record for these settings, after an `earlier` one.
    pub fn new(
        copy: OutsideCopy,
        is_enabled: bool,
        signer: Option<String>,
        earlier: Option<Self>,
    ) -> Self {
        let mut record =
            Self { copy, is_enabled, signer, cluster: None, replaced: BTreeSet::new() };
        if let Some(earlier) = earlier {
            record.replaced = earlier.replaced;
            if earlier.copy.recipient != record.copy.recipient {
                record.replaced.insert(key_name(&earlier.copy.recipient));
            }
            record.cluster = earlier.cluster;
        }
        record
    }

    /// Fails while pmxcfs is down.
    pub fn read(host: &Host) -> io::Result<Option<Self>> {
        let Some(bytes) = host.guest_files.read_path(COPY_RECORD)? else { return Ok(None) };
        serde_json::from_slice(&bytes).map_err(|_| {
            let path = format!("/etc/pve/{COPY_RECORD}");
            let message = format!("{path} is damaged; run `pvecmctl files restore {path}`");
            io::Error::new(io::ErrorKind::InvalidData, message)
        })
    }

    /// Ends the copies of the whole cluster. The key stays.
    pub fn disable(host: &Host) -> io::Result<()> {
        match Self::read(host)? {
            Some(record) if record.is_enabled => Self { is_enabled: false, ..record }.store(host),
            _ => Ok(()),
        }
    }

    pub fn store(&self, host: &Host) -> io::Result<()> {
        host.history.write_path(COPY_RECORD, &Content::File(serde_json::to_vec(self)?))
    }
}

/// Whether this host takes part in an outside copy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Standing {
    /// With the record of a copy that was disabled.
    Off(Option<Record>),
    /// A spec has no record until its first copy is written.
    On(Settings, Option<Record>),
    /// The copy has stayed with the cluster of this name.
    Left(String),
    /// The host still has the settings of a copy whose key is not the cluster's, as after a join.
    Displaced(OutsideCopy, Option<Record>),
}

impl Standing {
    /// Compares the host's settings with the record. Changes nothing.
    pub fn read(host: &Host) -> io::Result<Self> {
        // The record replaces damaged settings.
        let own = stored_settings(host).or_replace_damaged()?;
        let is_from_spec = own.as_ref().is_some_and(|own| own.is_from_spec);
        let mut record = Record::read(host)?;
        if let Some(owner) = record.as_ref().and_then(|record| record.cluster.clone()) {
            match cluster(host)?.map(|config| config.cluster_name.to_string()) {
                Some(name) if name == owner => {}
                Some(_) if is_from_spec => record = None,
                Some(_) | None => return Ok(Self::Left(owner)),
            }
        }
        let Some(own) = own else { return Ok(Self::of(record)) };
        if is_from_spec {
            return Ok(Self::On(own, record));
        }
        let is_of_cluster = match &record {
            Some(it) => {
                it.copy.recipient == own.copy.recipient
                    || it.replaced.contains(&key_name(&own.copy.recipient))
            }
            // Version 0.2.0 has kept no record.
            None if signer(host, &own.copy)?.is_some() => return Ok(Self::On(own, None)),
            None => false,
        };
        Ok(if is_of_cluster { Self::of(record) } else { Self::Displaced(own.copy, record) })
    }

    fn of(record: Option<Record>) -> Self {
        match record {
            Some(record) if record.is_enabled => {
                Self::On(Settings { copy: record.copy.clone(), is_from_spec: false }, Some(record))
            }
            disabled => Self::Off(disabled),
        }
    }

    /// Reads the standing, and brings the host's settings and the record in line with it.
    pub fn settle(host: &Host) -> io::Result<Self> {
        let mut standing = Self::read(host)?;
        let own = stored_settings(host).or_replace_damaged()?;
        match &mut standing {
            Self::On(wanted, record) => {
                if own.as_ref() != Some(wanted) {
                    store_settings(host, wanted)?;
                }
                if record.is_none() && !wanted.is_from_spec {
                    let signer = signer(host, &wanted.copy)?;
                    record
                        .insert(Record::new(wanted.copy.clone(), true, signer, None))
                        .store(host)?;
                }
                // Only the writer of a copy renews the record, and its share may be away for days.
                if let Some(ended) =
                    record.as_mut().filter(|it| !it.is_enabled && it.copy == wanted.copy)
                {
                    ended.is_enabled = true;
                    ended.store(host)?;
                }
            }
            Self::Off(_) | Self::Left(_) if own.as_ref().is_some_and(|own| !own.is_from_spec) => {
                host.disk.remove(DiskFile::CopySettings)?;
            }
            Self::Off(_) | Self::Left(_) | Self::Displaced(..) => {}
        }
        if let Self::On(_, Some(record)) | Self::Off(Some(record)) = &mut standing
            && record.cluster.is_none()
            // The formation of a cluster can be rolled back until a second node is in it.
            && let Some(config) = cluster(host)?.filter(|config| config.nodes.len() > 1)
        {
            record.cluster = Some(config.cluster_name.to_string());
            record.store(host)?;
        }
        Ok(standing)
    }

    /// The record, unless it is that of another cluster.
    pub fn into_record(self) -> Option<Record> {
        match self {
            Self::Off(record) | Self::On(_, record) | Self::Displaced(_, record) => record,
            Self::Left(_) => None,
        }
    }

    /// What the host reports about the key.
    pub fn known_copy(self, host: &Host) -> io::Result<Option<KnownCopy>> {
        let mut known = KnownCopy::default();
        let specified = match &self {
            Self::On(settings, _) if settings.is_from_spec => Some(settings.copy.clone()),
            Self::On(..) | Self::Off(_) | Self::Left(_) | Self::Displaced(..) => None,
        };
        let record = self.into_record();
        known.is_without_spec =
            specified.is_none() && record.as_ref().is_some_and(|record| record.is_enabled);
        known.is_enabled = known.is_without_spec || specified.is_some();
        let Some(settings) = specified.or(record.map(|record| record.copy)) else {
            return Ok(None);
        };
        known.settings = settings;
        known.signer = signer(host, &known.settings)?;
        known.source = storage_source(host, &known.settings.storage)?;
        Ok(Some(known))
    }
}

fn cluster(host: &Host) -> io::Result<Option<Config>> {
    let Some(bytes) = host.guest_files.read_path("corosync.conf")? else { return Ok(None) };
    Config::parse(&bytes)
        .map(Some)
        .map_err(|_| io::Error::other("/etc/pve/corosync.conf is invalid"))
}

/// The public half of a signing key, as the sheet and the copies have it.
pub(crate) fn signer_of(key: &Ed25519KeyPair) -> String {
    BASE64_STANDARD.encode(key.public_key())
}

/// `None` if the signing key is missing or damaged.
pub(crate) fn signer(host: &Host, copy: &OutsideCopy) -> io::Result<Option<String>> {
    let bytes = host.guest_files.read_path(&signing_key_path(&key_name(&copy.recipient)))?;
    let key = bytes.and_then(|bytes| Ed25519KeyPair::from_pkcs8(&bytes).ok());
    Ok(key.as_ref().map(signer_of))
}

/// Where a storage is, for the sheet.
pub(crate) fn storage_source(host: &Host, storage: &str) -> io::Result<Option<String>> {
    let storages = host.guest_files.read_path(STORAGES)?.unwrap_or_default();
    let found = source(&String::from_utf8_lossy(&storages), storage);
    Ok(found.as_deref().map(pvecm_crds::limited))
}

#[cfg(test)]
mod tests {
    use ring::rand::SystemRandom;

    use super::*;
    use crate::host::outside_copy::settings::settings;
    use crate::testing::FakeHost;

    fn copy(recipient: &str) -> OutsideCopy {
        let mut copy = OutsideCopy::default();
        recipient.clone_into(&mut copy.recipient);
        copy
    }

    fn put(host: &Host, path: &str, bytes: &[u8]) {
        host.history.write_path(path, &Content::File(bytes.to_vec())).unwrap();
    }

    /// A host with the settings of version 0.2.0.
    fn with_own_copy(recipient: &str) -> Host {
        let host = FakeHost::fresh().host();
        store_settings(&host, &Settings { copy: copy(recipient), is_from_spec: false }).unwrap();
        host
    }

    fn recipient(host: &Host) -> Option<String> {
        Standing::settle(host).unwrap();
        settings(host).unwrap().map(|settings| settings.copy.recipient)
    }

    #[test]
    fn released_settings_become_those_of_the_cluster_only_where_their_signing_key_is() {
        let host = with_own_copy("a");
        assert!(matches!(Standing::settle(&host).unwrap(), Standing::Displaced(_, None)));
        let key = Ed25519KeyPair::generate_pkcs8(&SystemRandom::new()).unwrap();
        put(&host, &signing_key_path(&key_name("a")), key.as_ref());
        Standing::settle(&host).unwrap();
        let record = Record::read(&host).unwrap().unwrap();
        assert!(record.is_enabled && record.copy == copy("a") && record.signer.is_some());

        let other = with_own_copy("b");
        record.store(&other).unwrap();
        assert!(matches!(Standing::settle(&other).unwrap(), Standing::Displaced(_, Some(_))));
    }

    #[test]
    fn a_node_follows_a_new_key_and_a_disabled_copy_keeps_its_key() {
        let host = with_own_copy("a");
        let record =
            Record::new(copy("b"), true, None, Some(Record::new(copy("a"), true, None, None)));
        record.store(&host).unwrap();
        assert_eq!(recipient(&host).unwrap(), "b");
        Record { is_enabled: false, ..record }.store(&host).unwrap();
        assert_eq!(recipient(&host), None);
        let known = Standing::read(&host).unwrap().known_copy(&host).unwrap().unwrap();
        assert_eq!((known.settings, known.is_enabled), (copy("b"), false));
    }

    #[test]
    fn a_node_that_has_left_writes_no_copy_with_the_clusters_key() {
        let host = with_own_copy("a");
        Record { cluster: Some("prod".to_owned()), ..Record::new(copy("a"), true, None, None) }
            .store(&host)
            .unwrap();
        assert_eq!(recipient(&host), None);
        assert_eq!(Standing::read(&host).unwrap(), Standing::Left("prod".to_owned()));
    }

    #[test]
    fn settings_that_cannot_be_read_do_not_switch_the_copy_off() {
        let fake = FakeHost::fresh();
        store_settings(&fake.host(), &Settings { copy: copy("a"), is_from_spec: true }).unwrap();
        fake.world().inject(crate::testing::Fault::Unreadable(DiskFile::CopySettings));
        let error = Standing::settle(&fake.host()).unwrap_err();
        assert!(error.to_string().contains("outside-copy.json"), "{error}");
    }
}
