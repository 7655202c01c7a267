//! The recovery sheet. As a file, it is an identity file of `age` with comments. From paper, only its four
//! numbered lines are typed. They have the private key and a digest of the signer.

use sha2::{Digest as _, Sha256};

use crate::ids::Digest;
use crate::ids::text::shell;

const KEY_PREFIX: &str = "AGE-SECRET-KEY-1";
/// The characters of a key after its prefix.
const KEY_LENGTH: usize = 58;
/// An Ed25519 key in Base64, without its padding.
const SIGNER_LENGTH: usize = 43;
/// The alphabet of Bech32, in which `age` writes its keys. It lacks B, I, O and 1.
const ALPHABET: &str = "QPZRY9X8GF2TVDW0S3JN54KHCE6MUA7L";
const LINES: usize = 4;
const DATA_LENGTH: usize = 21;
const CHECKSUM_LENGTH: usize = 3;
/// The largest prime that three characters can hold. With a prime, no single wrong character goes unnoticed.
const CHECKSUM_MODULUS: usize = 32_749;
/// Two signers that differ in so few characters are one, because keys are random.
const MOST_TYPING_ERRORS: usize = 8;

/// The short name of a key, as it appears on the sheet and in the name of the copies' directory.
pub fn key_name(recipient: &str) -> String {
    Digest::of(recipient.as_bytes()).to_string()[..8].to_owned()
}

/// The usual name of the sheet's file.
pub fn file_name(recipient: &str) -> String {
    format!("pvecm-sheet-{}.txt", key_name(recipient))
}

/// The lines that turn an identity file of `age` into a sheet.
pub fn owner_lines(cluster: &str, signer: &str) -> String {
    format!("# cluster: {cluster}\n# signer: {signer}\n")
}

/// What a new sheet says.
#[expect(missing_debug_implementations, reason = "it has the private key")]
pub struct Sheet<'a> {
    /// The name of the cluster, or that of a single host.
    pub cluster: &'a str,
    pub recipient: &'a str,
    pub private_key: &'a str,
    /// The public key with which the copies are signed, in Base64.
    pub signer: &'a str,
    pub storage: &'a str,
    /// See [`super::storage::source`].
    pub source: &'a str,
}

impl Sheet<'_> {
    /// The whole text.
    pub fn text(&self) -> String {
        let Self { cluster, private_key, .. } = self;
        let source = self.source.replace(char::is_control, "");
        let comments = format!(
            include_str!("sheet.txt"),
            cluster = cluster,
            key = key_name(self.recipient),
            storage = self.storage,
            source = source,
            mount = mount_command(self.source),
            typed = self.typed_lines(),
        );
        let mut text = String::new();
        for line in comments.lines() {
            text.extend([format!("# {line}").trim_end(), "\n"]);
        }
        format!("{text}{}{private_key}\n", owner_lines(cluster, self.signer))
    }

    fn typed_lines(&self) -> String {
        let key = self.private_key.trim_start_matches(KEY_PREFIX);
        let data: Vec<char> = key.chars().chain(signer_digest(self.signer).chars()).collect();
        let mut text = String::new();
        for (number, part) in (1..).zip(data.chunks(DATA_LENGTH)) {
            let line = [part, &checksum(number, part)].concat();
            let groups: Vec<String> = line.chunks(4).map(String::from_iter).collect();
            text += &format!("     Line {number}: {}\n", groups.join(" "));
        }
        text
    }
}

fn mount_command(source: &str) -> String {
    let share = shell::word(source);
    if source.starts_with("//") {
        format!("mount -t cifs -o username=USER {share} /mnt/copies")
    } else if source.starts_with('/') || source.is_empty() {
        "mount DEVICE /mnt/copies    (`lsblk --fs` lists the devices)".to_owned()
    } else {
        format!("mount -t nfs {share} /mnt/copies")
    }
}

fn symbol(value: usize) -> char {
    char::from(ALPHABET.as_bytes()[value % ALPHABET.len()])
}

/// It fills the four lines, and has 130 bits.
fn signer_digest(signer: &str) -> String {
    let digest = Sha256::digest(signer);
    digest
        .iter()
        .take(LINES * DATA_LENGTH - KEY_LENGTH)
        .map(|byte| symbol((*byte).into()))
        .collect()
}

fn checksum(line: usize, data: &[char]) -> [char; CHECKSUM_LENGTH] {
    let mut sum = line;
    for character in data {
        let value = ALPHABET.find(*character).unwrap_or(ALPHABET.len());
        sum = (sum * 37 + value) % CHECKSUM_MODULUS;
    }
    [sum >> 10, sum >> 5, sum].map(symbol)
}

/// Why a text is no sheet. No message quotes it.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum SheetError {
    #[error(
        "it has no key; type the sheet's four rows from `Line 1:` to `Line 4:`, with those labels"
    )]
    NoKey,
    #[error(
        "it has no line with `signer:`; `pvecmctl copy sheet` prints that for a key from `age-keygen`"
    )]
    NoSigner,
    #[error("the label `Line {0}:` is missing or has a typing error; compare it with the paper")]
    NoLine(usize),
    #[error("`Line {0}` has a typing error; compare it with the paper")]
    Mistyped(usize),
}

/// How the signer of a copy relates to the one on the sheet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SignerMatch {
    Same,
    /// The line `signer:`, which has no checksum, differs in a few characters.
    Mistyped,
    Other,
}

enum Signer {
    Digest(String),
    /// In upper case. Even so it has more than 200 bits.
    Base64(String),
}

/// What a sheet contributes to opening a copy.
#[expect(missing_debug_implementations, reason = "it has the private key")]
pub struct Keys {
    pub private_key: String,
    signer: Signer,
}

impl Keys {
    /// Reads a sheet that may have been typed from paper. Case, spaces and line breaks do not matter.
    pub fn parse(text: &str) -> Result<Self, SheetError> {
        let compact = text.replace(|c: char| c.is_whitespace() || c == '#', "").to_uppercase();
        let letters = compact.replace(|c: char| !c.is_alphanumeric(), "");
        let labels = (1..=LINES).filter(|number| letters.contains(&format!("LINE{number}")));
        // A single label may be chance, or part of a cluster's name.
        if labels.count() > 1 {
            return Self::of_typed_lines(&letters);
        }
        let key = after(&compact, KEY_PREFIX, KEY_LENGTH).ok_or(SheetError::NoKey)?;
        let signer = after(&compact, "SIGNER:", SIGNER_LENGTH).ok_or(SheetError::NoSigner)?;
        Ok(Self { private_key: format!("{KEY_PREFIX}{key}"), signer: Signer::Base64(signer) })
    }

    fn of_typed_lines(compact: &str) -> Result<Self, SheetError> {
        let mut data = String::new();
        let mut rest = compact;
        for number in 1..=LINES {
            let label = format!("LINE{number}");
            let candidates = rest.match_indices(&label).map(|(at, _)| &rest[at + label.len()..]);
            let mut candidates = candidates.peekable();
            candidates.peek().ok_or(SheetError::NoLine(number))?;
            let found = candidates.find_map(|text| Some((checked_line(number, text)?, text)));
            let (line, behind) = found.ok_or(SheetError::Mistyped(number))?;
            data += &line;
            rest = behind;
        }
        let (key, digest) = data.split_at(KEY_LENGTH);
        Ok(Self {
            private_key: format!("{KEY_PREFIX}{key}"),
            signer: Signer::Digest(digest.into()),
        })
    }

    /// Compares the sheet with the signer of a copy.
    pub fn signer_match(&self, signer: &str) -> SignerMatch {
        match &self.signer {
            Signer::Digest(digest) if *digest == signer_digest(signer) => SignerMatch::Same,
            Signer::Digest(_) => SignerMatch::Other,
            Signer::Base64(typed) => {
                let real = signer.trim_end_matches('=').to_uppercase();
                let pairs = typed.chars().zip(real.chars());
                let equal = pairs.filter(|(typed, real)| typed == real).count();
                if *typed == real {
                    SignerMatch::Same
                } else if equal + MOST_TYPING_ERRORS >= SIGNER_LENGTH {
                    SignerMatch::Mistyped
                } else {
                    SignerMatch::Other
                }
            }
        }
    }
}

fn after(text: &str, label: &str, length: usize) -> Option<String> {
    Some(text.split_once(label)?.1.chars().take(length).collect())
}

/// The data at the start of `text`, if its checksum is right.
fn checked_line(number: usize, text: &str) -> Option<String> {
    let as_meant = |character| match character {
        'O' => '0',
        'I' | '1' => 'L',
        'B' => '8',
        other => other,
    };
    let line: Vec<char> = text.chars().take(DATA_LENGTH + CHECKSUM_LENGTH).map(as_meant).collect();
    let (data, sum) = line.split_at_checked(DATA_LENGTH)?;
    let is_valid = data.iter().all(|it| ALPHABET.contains(*it)) && sum == checksum(number, data);
    is_valid.then(|| String::from_iter(data))
}
