//! Edits of a datacenter.cfg. Each changes only the lines that it must.
//!
//! Every function returns a new document. An edit never writes a value that Proxmox VE would drop,
//! and it keeps unknown properties within a value.

use std::ops::Range;

use ipnet::IpNet;

use super::document::{Document, Line, What};
use super::migration::{Traffic, Transfer, TransferType};
use super::value::{Piece, ValueError, in_bounds, parts};
use crate::conf::text::{Splices, line_end};

/// The reason why an edit failed. The document is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EditError {
    /// The file has no such key.
    #[error("there is no key `{0}`")]
    NoKey(String),
    /// Proxmox VE would drop the resulting value.
    #[error("`{key}: {value}` cannot be written")]
    Value {
        key: &'static str,
        /// The value that was not written.
        value: String,
        /// The reason why the value is invalid.
        source: ValueError,
    },
    /// The current value is not UTF-8, so it cannot be edited safely.
    #[error("the value of `{0}` is not UTF-8")]
    NotUtf8(&'static str),
    /// Proxmox VE accepts prefix lengths of 8 to 32, or 8 to 128 for IPv6.
    #[error("network `{0}` is too large: Proxmox VE requires a prefix length of at least 8")]
    NetworkTooLarge(IpNet),
}

/// Sets the type and keeps the rest of the value. Adds the line if it is missing.
pub fn set_type(
    document: &Document,
    traffic: Traffic,
    kind: TransferType,
) -> Result<Document, EditError> {
    let mut pieces = pieces(document, traffic)?;
    let is_type = |piece: &String| matches!(one(piece), Piece::Bare(_) | Piece::Pair("type", _));
    match pieces.iter_mut().find(|piece| is_type(piece)) {
        Some(piece) if matches!(one(piece), Piece::Bare(_)) => kind.word().clone_into(piece),
        Some(piece) => *piece = format!("type={}", kind.word()),
        None => pieces.insert(0, kind.word().to_owned()),
    }
    write(document, traffic, &pieces)
}

/// Sets or removes the network and keeps the rest of the value. Fails if the value has no type,
/// because Proxmox VE drops such a line (pve.md 6.2).
pub fn set_network(
    document: &Document,
    traffic: Traffic,
    network: Option<IpNet>,
) -> Result<Document, EditError> {
    if let Some(network) = network.filter(|network| !in_bounds(*network)) {
        return Err(EditError::NetworkTooLarge(network));
    }
    let mut pieces = pieces(document, traffic)?;
    let at = pieces.iter().position(|piece| matches!(one(piece), Piece::Pair("network", _)));
    let new = network.map(|network| format!("network={network}"));
    match (at, new) {
        (Some(at), Some(new)) => pieces[at] = new,
        (Some(at), None) => drop(pieces.remove(at)),
        (None, Some(new)) => pieces.push(new),
        (None, None) => return Ok(document.clone()),
    }
    write(document, traffic, &pieces)
}

/// Removes every occurrence of a key.
pub fn remove(document: &Document, key: &str) -> Result<Document, EditError> {
    let mut splices = Splices::default();
    let mut found = false;
    for line in document.lines().iter().filter(|line| value_of(document, line, key).is_some()) {
        splices.remove(line.span.clone());
        found = true;
    }
    if !found {
        return Err(EditError::NoKey(key.to_owned()));
    }
    Ok(Document::parse(&splices.apply(document.as_bytes()).bytes))
}

/// Returns the non-blank, comma-separated parts of a value.
fn pieces(document: &Document, traffic: Traffic) -> Result<Vec<String>, EditError> {
    let value = document.entry(traffic.key()).map_or(&b""[..], |entry| entry.value);
    let value = str::from_utf8(value).map_err(|_| EditError::NotUtf8(traffic.key()))?;
    let non_blank = value.split(',').filter(|piece| one(piece) != Piece::Blank);
    Ok(non_blank.map(str::to_owned).collect())
}

/// Parses a single part, which must not contain a comma.
fn one(piece: &str) -> Piece<'_> {
    parts(piece).next().unwrap_or(Piece::Blank)
}

/// Writes the value if Proxmox VE would keep it. Unknown properties are not validated, because a
/// later version may support them.
fn write(document: &Document, traffic: Traffic, pieces: &[String]) -> Result<Document, EditError> {
    let value = pieces.join(",");
    let known = |piece: &&String| match one(piece) {
        Piece::Pair(key, _) => matches!(key.trim_ascii(), "type" | "network"),
        Piece::Blank | Piece::Bare(_) | Piece::Malformed(_) => true,
    };
    let checked: Vec<&str> = pieces.iter().filter(known).map(String::as_str).collect();
    if let Err(source) = Transfer::read(&checked.join(",")) {
        return Err(EditError::Value { key: traffic.key(), value, source });
    }
    Ok(put(document, traffic.key(), &value))
}

/// Replaces the key's last value, or adds a line after the last key.
fn put(document: &Document, key: &str, value: &str) -> Document {
    let bytes = document.as_bytes();
    let mut splices = Splices::default();
    if let Some(place) =
        document.lines().iter().rev().find_map(|line| value_of(document, line, key))
    {
        let space = if bytes[place.start - 1] == b':' && place.is_empty() { " " } else { "" };
        splices.replace(place, &[space.as_bytes(), value.as_bytes()]);
    } else {
        let (at, neighbour) = insertion_point(document);
        let ended = neighbour.ends_with(b"\n");
        // The last line of a file may lack a newline.
        let (before, after): (&[u8], &[u8]) =
            if ended { (b"", line_end(neighbour)) } else { (b"\n", b"") };
        splices.insert(at, &[before, key.as_bytes(), b": ", value.as_bytes(), after]);
    }
    Document::parse(&splices.apply(bytes).bytes)
}

/// Returns the offset for a new line, after the last key or else at the end, and the preceding
/// line.
fn insertion_point(document: &Document) -> (usize, &[u8]) {
    let is_key = |line: &&Line| matches!(line.what, What::Key { .. });
    let neighbour = document.lines().iter().rfind(is_key).or(document.lines().last());
    neighbour.map_or((0, b"\n"), |line| (line.span.end, &document.as_bytes()[line.span.clone()]))
}

/// Returns the range of the value, if the line sets this key.
fn value_of(document: &Document, line: &Line, key: &str) -> Option<Range<usize>> {
    match &line.what {
        What::Key { name, value } if &document.as_bytes()[name.clone()] == key.as_bytes() => {
            Some(value.clone())
        }
        What::Key { .. } | What::Blank | What::Description | What::Indented | What::Ignored => None,
    }
}
