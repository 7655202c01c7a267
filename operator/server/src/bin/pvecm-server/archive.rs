//! The format of a backup: one JSON document, compressed with gzip.

use std::io::{Read as _, Write as _};

use anyhow::{Context as _, Result, ensure};
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use jiff::Timestamp;
use pvecm_server::{Config, Identity};
use serde::{Deserialize, Serialize};

/// Changes only if an older version would restore a backup wrongly. Older formats stay readable.
const FORMAT: u32 = 1;
/// The keys of the operator's resources begin with this.
pub const OWN_KEYS: &str = "/registry/pvecm.io/";

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Archive {
    format: u32,
    pub created: Timestamp,
    /// The version of the package that wrote it.
    pub version: String,
    /// The content of `config.yaml`.
    pub config: String,
    pub identity: Identity,
    pub entries: Vec<Entry>,
}

/// A key of etcd.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub key: String,
    #[serde(with = "base64_bytes")]
    pub value: Vec<u8>,
}

/// The only field that every format has.
#[derive(Deserialize)]
struct Header {
    format: u32,
}

impl Archive {
    pub fn new(config: String, identity: Identity, entries: Vec<Entry>) -> Self {
        let version = env!("CARGO_PKG_VERSION").to_owned();
        Self { format: FORMAT, created: Timestamp::now(), version, config, identity, entries }
    }

    pub fn encode(&self) -> Result<Vec<u8>> {
        let mut gzip = GzEncoder::new(Vec::new(), Compression::default());
        gzip.write_all(&serde_json::to_vec(self)?)?;
        Ok(gzip.finish()?)
    }

    /// Parses a backup, and checks that it can be restored.
    pub fn decode(bytes: &[u8]) -> Result<Self> {
        const FOREIGN: &str = "it is not a backup of pvecm-server";
        let mut json = Vec::new();
        let read = GzDecoder::new(bytes).read_to_end(&mut json);
        read.context("it is damaged, or not a backup of pvecm-server")?;
        let Header { format } = serde_json::from_slice(&json).context(FOREIGN)?;
        ensure!(format == FORMAT, "it has format {format}; install the version that wrote it");
        let archive: Self = serde_json::from_slice(&json).context(FOREIGN)?;
        archive.check().map(|()| archive)
    }

    /// Fails if a server could not start from this backup.
    pub fn check(&self) -> Result<()> {
        Config::parse(&self.config).context("its settings are invalid")?;
        ensure!(self.identity.is_valid(), "its keys are damaged");
        ensure!(!self.entries.is_empty(), "it has no objects");
        Ok(())
    }

    /// Counts the objects of one of the operator's resources.
    pub fn count(&self, resource: &str) -> usize {
        let prefix = format!("{OWN_KEYS}{resource}/");
        self.entries.iter().filter(|entry| entry.key.starts_with(&prefix)).count()
    }
}

mod base64_bytes {
    use base64::Engine as _;
    use base64::prelude::BASE64_STANDARD;
    use serde::de::Error as _;
    use serde::{Deserialize as _, Deserializer, Serializer};

    pub fn serialize<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&BASE64_STANDARD.encode(bytes))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
        BASE64_STANDARD.decode(String::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use pvecm_compat::{SERVER_RELEASES, stored_path};
    use pvecm_server::Pki;
    use serde_json::{Value, json};

    use super::*;

    /// A backup in format 1, spelled out so that a renamed field fails the tests.
    fn stored() -> Value {
        let directory = tempfile::tempdir().unwrap();
        let pki = Pki::at(directory.path());
        pki.issue(&Config::parse("address: a").unwrap(), Timestamp::now()).unwrap();
        let read = |name| std::fs::read_to_string(pki.path(name)).unwrap();
        json!({
            "format": 1, "created": "2030-01-01T00:00:00Z", "version": "0.1.0",
            "config": "address: a",
            "identity": {
                "caCertificate": read("ca.crt"), "caKey": read("ca.key"),
                "serviceAccountKey": read("service-accounts.key"),
            },
            "entries": [{"key": "/registry/pvecm.io/pvehosts/pve/n1", "value": "AP8="}],
        })
    }

    fn gzip(document: &Value) -> Vec<u8> {
        let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
        gzip.write_all(document.to_string().as_bytes()).unwrap();
        gzip.finish().unwrap()
    }

    #[test]
    fn format_1_is_read_and_written_without_loss() {
        let stored = stored();
        let archive = Archive::decode(&gzip(&stored)).unwrap();
        assert_eq!(archive.entries[0].value, [0, 255]);
        assert_eq!((archive.count("pvehosts"), archive.count("pveclusters")), (1, 0));
        assert_eq!(serde_json::to_value(&archive).unwrap(), stored);
        assert_eq!(Archive::decode(&archive.encode().unwrap()).unwrap(), archive);
    }

    #[test]
    fn the_backup_of_a_release_is_read_and_written_without_loss() {
        for release in SERVER_RELEASES {
            let bytes = std::fs::read(stored_path(release, "server/backup.json.gz")).unwrap();
            let document =
                |bytes: &[u8]| -> Value { serde_json::from_reader(GzDecoder::new(bytes)).unwrap() };
            let archive = Archive::decode(&bytes).unwrap();
            assert_eq!((archive.count("pvehosts"), archive.count("pveclusters")), (3, 1));
            // `assert_eq` would print megabytes.
            let is_whole = document(&archive.encode().unwrap()) == document(&bytes);
            assert!(is_whole, "the backup of {release} changes when it is written again");
        }
    }

    #[test]
    fn a_truncated_or_altered_file_is_rejected() {
        let mut bytes = gzip(&stored());
        for length in 0..bytes.len() {
            assert!(Archive::decode(&bytes[..length]).is_err(), "{length}");
        }
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        assert!(Archive::decode(&bytes).is_err());
    }

    #[test]
    fn unusable_content_is_rejected_with_the_reason() {
        for (pointer, value, reason) in [
            ("/format", json!(2), "it has format 2"),
            ("/config", json!("port: 0"), "its settings are invalid"),
            ("/identity/caKey", json!(""), "its keys are damaged"),
            ("/entries", json!([]), "it has no objects"),
            ("", json!({"kind": "List"}), "it is not a backup"),
        ] {
            let mut document = stored();
            *document.pointer_mut(pointer).unwrap() = value;
            let error = Archive::decode(&gzip(&document)).unwrap_err().to_string();
            assert!(error.starts_with(reason), "{error}");
        }
    }
}
