//! The format of a copy: a tar archive of a manifest, its signature, and the encrypted files (ADR 40).
//!
//! age does not say who has encrypted a file. Without the signature, anyone who can write to the share
//! could supply the keys and users of the rebuilt cluster.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read as _, Seek as _, Write};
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

use super::archive::{LARGEST_ARCHIVE, header, pack, unpack};
use super::contents::{AGENT, Contents, PVE};
use super::files::{Files, Hashing};
use crate::host::outside_copy::record::signer_of;

const FORMAT: u64 = 1;
const MANIFEST: &str = "manifest.json";
const SIGNATURE: &str = "manifest.sig";
const FILES: &str = "files.tar.gz.age";
const ALTERED: &str = "it was altered after it was signed; choose an earlier copy";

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

    /// Writes a copy of files that have this digest.
    pub fn write(
        &self,
        output: &File,
        files: &dyn Files,
        digest: Digest,
        now: Timestamp,
    ) -> Result<()> {
        self.write_archive(output, |archive| pack(files, now.as_second(), archive), digest, now)
    }

    /// The encrypted files come first, because the manifest has their digest.
    pub fn write_archive(
        &self,
        output: &File,
        write: impl FnOnce(&mut dyn Write) -> Result<()>,
        contents_digest: Digest,
        now: Timestamp,
    ) -> Result<()> {
        let mut copy = tar::Builder::new(BufWriter::new(output));
        let mut of_files = header(Some(0), now.as_second());
        let entry = Hashing::new(copy.append_writer(&mut of_files, FILES)?);
        let encryptor = age::Encryptor::with_recipients([&self.recipient as _].into_iter())?;
        let mut compressor = GzEncoder::new(encryptor.wrap_output(entry)?, Compression::fast());
        write(&mut compressor)?;
        let (entry, encrypted_digest) = compressor.finish()?.finish()?.finish();
        entry.finish()?;
        let manifest = serde_json::to_vec_pretty(&Manifest {
            format: FORMAT,
            cluster: self.cluster.clone(),
            written_at: now,
            recipient: self.recipient.to_string(),
            signer: self.signer(),
            contents_digest,
            encrypted_digest,
        })?;
        let signature = self.key.sign(&manifest).as_ref().to_vec();
        for (name, bytes) in [(MANIFEST, manifest), (SIGNATURE, signature)] {
            copy.append_data(&mut header(Some(bytes.len()), now.as_second()), name, &bytes[..])?;
        }
        Ok(copy.into_inner()?.flush()?)
    }
}

/// A copy that is whole, and is signed by the key in its manifest. Only a sheet says whether to trust that key.
pub struct SignedCopy {
    pub manifest: Manifest,
    file: File,
}

/// The entries of a copy. The encrypted one has only its digest here.
#[derive(Default)]
struct Parts {
    small: BTreeMap<Vec<u8>, Vec<u8>>,
    encrypted_digest: Option<Digest>,
}

impl Parts {
    /// Passes the encrypted files on to `encrypted`.
    fn read(mut file: &File, mut encrypted: impl Write) -> io::Result<Self> {
        file.rewind()?;
        let mut archive = tar::Archive::new(BufReader::with_capacity(1 << 16, file));
        let mut parts = Self::default();
        for entry in archive.entries()?.take(3) {
            let mut entry = entry?;
            let name = entry.path_bytes().into_owned();
            let length = if name == FILES.as_bytes() {
                let mut hashing = Hashing::new(&mut encrypted);
                let length = io::copy(&mut entry, &mut hashing)?;
                parts.encrypted_digest = Some(hashing.finish().1);
                length
            } else {
                io::copy(&mut (&mut entry).take(1 << 16), parts.small.entry(name).or_default())?
            };
            if length != entry.size() {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        Ok(parts)
    }
}

impl SignedCopy {
    pub fn read(path: &Path) -> Result<Self> {
        let file = File::open(path)?;
        let size = file.metadata()?.len();
        let [mebibytes, limit] = [size.div_ceil(1 << 20), LARGEST_ARCHIVE >> 20];
        ensure!(
            mebibytes <= limit,
            "it has {mebibytes} MiB, and no copy has more than {limit} MiB"
        );
        // tar's error could quote the file, which may be the sheet by mistake.
        let parts = Parts::read(&file, io::sink()).unwrap_or_default();
        let [text, signature] = [MANIFEST, SIGNATURE].map(|name| parts.small.get(name.as_bytes()));
        let (Some(text), Some(signature), Some(digest)) = (text, signature, parts.encrypted_digest)
        else {
            bail!("it is truncated, damaged or not a copy; choose an earlier copy");
        };
        let json: serde_json::Value = serde_json::from_slice(text).ok().context(ALTERED)?;
        let format = json["format"].as_u64().context(ALTERED)?;
        ensure!(format == FORMAT, "it has the format {format}; install a newer pvecm-agent");
        let manifest: Manifest = serde_json::from_value(json).ok().context(ALTERED)?;
        let signer = BASE64_STANDARD.decode(&manifest.signer).unwrap_or_default();
        let is_signed = UnparsedPublicKey::new(&ED25519, signer).verify(text, signature).is_ok();
        ensure!(is_signed && digest == manifest.encrypted_digest, ALTERED);
        Ok(Self { manifest, file })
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
        // The share may return other bytes this time.
        let mut encrypted = Vec::new();
        let digest = Parts::read(&self.file, &mut encrypted)?.encrypted_digest;
        ensure!(digest == Some(self.manifest.encrypted_digest), ALTERED);
        let decrypted = age::Decryptor::new_buffered(&encrypted[..])
            .and_then(|decryptor| decryptor.decrypt([key as _].into_iter()));
        let contents = unpack(GzDecoder::new(decrypted.context("cannot decrypt it")?))?;
        for path in contents.0.keys() {
            ensure!(
                path.starts_with(PVE) || path.starts_with(AGENT),
                "its path {path:?} leaves its directory"
            );
        }
        Ok(contents)
    }
}
