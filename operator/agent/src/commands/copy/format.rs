//! The format of a copy: a tar archive of a manifest, its signature, and the encrypted files (ADR 40).
//!
//! age does not say who has encrypted a file. Without the signature, anyone who can write to the share
//! could supply the keys and users of the rebuilt cluster.

use std::fs::File;
use std::io::{Read as _, Write as _};
use std::path::Path;

use age::x25519::{Identity, Recipient};
use anyhow::{Context as _, Result, bail, ensure};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use jiff::Timestamp;
use pvecm_core::ids::Digest;
use pvecm_core::pve::outside_copy::sheet::{Keys, SignerMatch, key_name};
use ring::signature::{ED25519, Ed25519KeyPair, UnparsedPublicKey};
use serde::{Deserialize, Serialize};

use super::archive::{LARGEST_ARCHIVE, LARGEST_FILE, check_entry, pack, unpack};
use super::contents::{AGENT, Contents, PVE};
use crate::host::outside_copy::record::signer_of;
use crate::ports::Content;

const FORMAT: u64 = 1;
const MANIFEST: &str = "manifest.json";
const SIGNATURE: &str = "manifest.sig";
const FILES: &str = "files.tar.gz.age";

/// The readable part of a copy. It has no secret.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Manifest {
    format: u64,
    /// The name of the cluster, or that of a single host.
    pub cluster: String,
    pub written_at: Timestamp,
    pub recipient: String,
    pub signer: String,
    /// Tells a node, which cannot decrypt, whether anything has changed since.
    pub contents_digest: Digest,
    encrypted_digest: Digest,
}

/// The name and the keys with which a cluster writes its copies.
pub struct Author {
    pub cluster: String,
    pub recipient: Recipient,
    pub key: Ed25519KeyPair,
}

impl Author {
    pub fn signer(&self) -> String {
        signer_of(&self.key)
    }

    /// Returns the bytes of a copy.
    pub fn encode(&self, contents: &Contents, now: Timestamp) -> Result<Vec<u8>> {
        for path in contents.0.keys() {
            let size = contents.file(path).unwrap_or_default().len() as u64;
            check_entry(path, size, LARGEST_FILE).context("a restore would refuse this copy")?;
        }
        self.encode_archive(&pack(contents, now.as_second())?, contents.digest(), now)
    }

    pub fn encode_archive(
        &self,
        archive: &[u8],
        contents_digest: Digest,
        now: Timestamp,
    ) -> Result<Vec<u8>> {
        let mut compressor = GzEncoder::new(Vec::new(), Compression::fast());
        compressor.write_all(archive)?;
        let encrypted = age::encrypt(&self.recipient, &compressor.finish()?)?;
        let manifest = serde_json::to_vec_pretty(&Manifest {
            format: FORMAT,
            cluster: self.cluster.clone(),
            written_at: now,
            recipient: self.recipient.to_string(),
            signer: self.signer(),
            contents_digest,
            encrypted_digest: Digest::of(&encrypted),
        })?;
        let signature = self.key.sign(&manifest).as_ref().to_vec();
        let parts = [(MANIFEST, manifest), (SIGNATURE, signature), (FILES, encrypted)];
        let parts = parts.map(|(name, bytes)| (name.to_owned(), Content::File(bytes)));
        pack(&Contents(parts.into()), now.as_second())
    }
}

/// A copy that is whole, and is signed by the key in its manifest. Only a sheet says whether to trust that key.
pub struct SignedCopy {
    pub manifest: Manifest,
    encrypted: Vec<u8>,
}

impl SignedCopy {
    pub fn read(path: &Path) -> Result<Self> {
        let mut bytes = Vec::new();
        File::open(path)?.take(LARGEST_ARCHIVE).read_to_end(&mut bytes)?;
        Self::decode(&bytes)
    }

    pub fn decode(bytes: &[u8]) -> Result<Self> {
        // tar's error could quote the file, which may be the sheet by mistake.
        let parts = unpack(bytes, LARGEST_ARCHIVE).unwrap_or_default();
        let [Some(text), Some(signature), Some(encrypted)] =
            [MANIFEST, SIGNATURE, FILES].map(|it| parts.file(it))
        else {
            bail!("it is truncated, damaged or not a copy; choose an earlier copy");
        };
        let altered = "it was altered after it was signed; choose an earlier copy";
        let json: serde_json::Value = serde_json::from_slice(text).ok().context(altered)?;
        let format = json["format"].as_u64().context(altered)?;
        ensure!(format == FORMAT, "it has the format {format}; install a newer pvecm-agent");
        let manifest: Manifest = serde_json::from_value(json).ok().context(altered)?;
        let signer = BASE64_STANDARD.decode(&manifest.signer).unwrap_or_default();
        let is_signed = UnparsedPublicKey::new(&ED25519, signer).verify(text, signature).is_ok();
        ensure!(is_signed && Digest::of(encrypted) == manifest.encrypted_digest, altered);
        Ok(Self { manifest, encrypted: encrypted.to_vec() })
    }

    /// Decrypts the files, if the copy belongs to the sheet.
    pub fn open(&self, sheet: &Keys, key: &Identity) -> Result<Contents> {
        let Manifest { cluster, recipient, signer, .. } = &self.manifest;
        let own = key.to_public().to_string();
        ensure!(
            own == *recipient,
            "it is a copy of {cluster:?} for the key {}, and the sheet has the key {}; use the sheet \
             with that key, or name the storage's directory",
            key_name(recipient),
            key_name(&own)
        );
        match sheet.signer_match(signer) {
            SignerMatch::Same => {}
            SignerMatch::Mistyped => {
                bail!("the sheet's line `signer:` has a typing error; compare it with the paper")
            }
            SignerMatch::Other => {
                bail!("it is forged or from another cluster, because the sheet has another signer")
            }
        }
        let compressed = age::decrypt(key, &self.encrypted).context("cannot decrypt it")?;
        let contents = unpack(GzDecoder::new(&compressed[..]), LARGEST_FILE)?;
        for path in contents.0.keys() {
            ensure!(
                path.starts_with(PVE) || path.starts_with(AGENT),
                "its path {path:?} leaves its directory"
            );
        }
        Ok(contents)
    }
}
