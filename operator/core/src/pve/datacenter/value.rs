//! Parses values and property strings exactly as Proxmox VE does (pve.md 6.1).
//!
//! A property string such as `a,key=b` has comma-separated parts and no escaping. One part may omit
//! its key if the format has a default key. White space is significant in keys and values.

use std::collections::BTreeMap;
use std::net::IpAddr;

use ipnet::IpNet;

use crate::conf::text::is_perl_space;

/// The reason why Proxmox VE ignores a value and drops it with its next write. The variants quote
/// Proxmox VE's own messages.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ValueError {
    /// `duplicate key in comma-separated list property`.
    #[error("`{0}` is given twice")]
    Twice(String),
    /// `invalid key in comma-separated list property`.
    #[error("unknown property `{key}` (valid: {known})")]
    UnknownKey {
        /// The key as written; white space counts.
        key: String,
        /// The valid keys.
        known: String,
    },
    /// `value without key, but schema does not define a default key`.
    #[error("`{0}` has no key")]
    NoKey(String),
    /// `missing key in comma-separated list property`.
    #[error("`{0}` is not `key=value`")]
    Malformed(String),
    /// `property is missing and it is not optional`, or `missing property required by` another.
    #[error("`{0}` is required")]
    Missing(&'static str),
    /// A property has an invalid value.
    #[error("`{key}` is `{value}`, but must be {expected}")]
    BadPart {
        key: &'static str,
        value: String,
        /// A description of the valid values.
        expected: String,
    },
    /// The whole value is invalid.
    #[error("`{value}` is not {expected}")]
    Bad {
        value: String,
        /// A description of the valid values.
        expected: String,
    },
}

/// The format of a value.
#[derive(Debug, Clone, Copy)]
pub(super) enum Kind {
    /// Not validated here, although Proxmox VE may validate it.
    Any,
    /// One of these.
    Word(&'static [&'static str]),
    /// `1`, `on`, `yes`, `true`, or their opposites, in any case.
    Boolean,
    /// An integer, with an optional minimum.
    Whole(Option<i128>),
    /// A number in this inclusive range.
    Number(f64, f64),
    /// Any string that starts with `http://`.
    HttpUrl,
    /// The characters of base64, of any length.
    Base64,
    /// A network in CIDR notation. Host bits may be set.
    Network,
    /// A property string.
    Parts(&'static Format),
}

/// The keys inside a property string.
#[derive(Debug)]
pub(super) struct Format {
    /// The key that applies to a bare value.
    pub(super) default_key: Option<&'static str>,
    pub(super) keys: &'static [Part],
}

/// One key of a property string.
#[derive(Debug)]
pub(super) struct Part {
    pub(super) name: &'static str,
    pub(super) required: bool,
    /// Another key that this one requires.
    pub(super) needs: Option<&'static str>,
    pub(super) kind: Kind,
}

impl Kind {
    /// Validates a value as Proxmox VE does.
    pub(super) fn check(self, value: &str) -> Result<(), ValueError> {
        if let Self::Parts(format) = self {
            return format.read(value).map(|_| ());
        }
        if self.accepts(value) {
            return Ok(());
        }
        Err(ValueError::Bad { value: value.to_owned(), expected: self.expected() })
    }

    fn accepts(self, value: &str) -> bool {
        match self {
            Self::Any => true,
            Self::Word(words) => words.contains(&value),
            Self::Boolean => boolean(value).is_some(),
            Self::Whole(least) => {
                whole(value).is_some_and(|n| least.is_none_or(|least| n >= least))
            }
            Self::Number(least, most) => number(value).is_some_and(|n| n >= least && n <= most),
            Self::HttpUrl => value.starts_with("http://"),
            Self::Base64 => {
                let digits = value.trim_end_matches('=');
                value.len() - digits.len() <= 2
                    && digits.bytes().all(|it| it.is_ascii_alphanumeric() || b"+/".contains(&it))
            }
            Self::Network => network(value).is_some(),
            Self::Parts(format) => format.read(value).is_ok(),
        }
    }

    fn expected(self) -> String {
        match self {
            Self::Any | Self::Parts(_) => "anything".to_owned(),
            Self::Word(words) => format!("one of {}", words.join(", ")),
            Self::Boolean => "1 or 0".to_owned(),
            Self::Whole(None) => "an integer".to_owned(),
            Self::Whole(Some(least)) => format!("an integer of at least {least}"),
            Self::Number(least, f64::INFINITY) => format!("a number of at least {least}"),
            Self::Number(least, most) => format!("a number from {least} to {most}"),
            Self::HttpUrl => "a URL that begins with http://".to_owned(),
            Self::Base64 => "encoded in base64".to_owned(),
            Self::Network => "a network such as 10.1.2.0/24, with a prefix length of 8 to 32, or \
                              8 to 128 for IPv6"
                .to_owned(),
        }
    }
}

impl Format {
    /// Parses and validates a property string, and returns its values by key.
    pub(super) fn read<'a>(
        &self,
        text: &'a str,
    ) -> Result<BTreeMap<&'static str, &'a str>, ValueError> {
        let mut values: BTreeMap<&'static str, &str> = BTreeMap::new();
        let mut bare = false;
        for part in parts(text) {
            let (key, value) = match part {
                Piece::Blank => continue,
                Piece::Malformed(text) => return Err(ValueError::Malformed(text.to_owned())),
                Piece::Pair(key, value) => (self.key(key)?, value),
                Piece::Bare(text) => {
                    let key = self.default_key.ok_or_else(|| ValueError::NoKey(text.to_owned()))?;
                    // Perl treats an earlier `key=0` as false, so it does not count as a duplicate.
                    if bare || values.get(key).is_some_and(|value| *value != "0") {
                        return Err(ValueError::Twice(key.to_owned()));
                    }
                    bare = true;
                    values.insert(key, text);
                    continue;
                }
            };
            if values.insert(key.name, value).is_some() {
                return Err(ValueError::Twice(key.name.to_owned()));
            }
        }
        self.keys.iter().try_for_each(|key| key.check(&values))?;
        Ok(values)
    }

    fn key(&self, name: &str) -> Result<&Part, ValueError> {
        self.keys.iter().find(|key| key.name == name).ok_or_else(|| ValueError::UnknownKey {
            key: name.to_owned(),
            known: self.keys.iter().map(|key| key.name).collect::<Vec<_>>().join(", "),
        })
    }
}

impl Part {
    fn check(&self, values: &BTreeMap<&'static str, &str>) -> Result<(), ValueError> {
        let needed = self.needs.filter(|needed| !values.contains_key(needed));
        match (values.get(self.name), needed) {
            (None, _) if self.required => Err(ValueError::Missing(self.name)),
            (Some(_), Some(needed)) => Err(ValueError::Missing(needed)),
            (Some(value), None) if !self.kind.accepts(value) => Err(ValueError::BadPart {
                key: self.name,
                value: (*value).to_owned(),
                expected: self.kind.expected(),
            }),
            (None | Some(_), _) => Ok(()),
        }
    }
}

/// One comma-separated part of a property string.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Piece<'a> {
    /// Empty or white space, which is skipped.
    Blank,
    /// A value without a key.
    Bare(&'a str),
    /// A key and its value; neither is empty.
    Pair(&'a str, &'a str),
    /// A `=` with an empty key or value.
    Malformed(&'a str),
}

/// Splits a property string. Joining the parts with commas gives the original string.
pub(super) fn parts(text: &str) -> impl Iterator<Item = Piece<'_>> {
    text.split(',').map(|piece| match piece.split_once('=') {
        _ if piece.bytes().all(is_perl_space) => Piece::Blank,
        None => Piece::Bare(piece),
        Some((key, value)) if key.is_empty() || value.is_empty() => Piece::Malformed(piece),
        Some((key, value)) => Piece::Pair(key, value),
    })
}

/// Parses a boolean as Proxmox VE does.
pub(super) fn boolean(value: &str) -> Option<bool> {
    match value.to_ascii_lowercase().as_str() {
        "1" | "on" | "yes" | "true" => Some(true),
        "0" | "off" | "no" | "false" => Some(false),
        _ => None,
    }
}

/// Parses a network within the limits of Proxmox VE's CIDR format (pve.md 1.1). Keeps host bits.
pub(super) fn network(value: &str) -> Option<IpNet> {
    let (address, mask) = value.split_once('/')?;
    let address: IpAddr = address.parse().ok()?;
    let digits = !mask.is_empty() && mask.bytes().all(|byte| byte.is_ascii_digit());
    let mask = mask.parse().ok().filter(|_| digits)?;
    IpNet::new(address, mask).ok().filter(|network| in_bounds(*network))
}

/// Whether Proxmox VE accepts a network of this size.
pub(super) fn in_bounds(network: IpNet) -> bool {
    network.prefix_len() >= 8
}

/// Parses digits with an optional sign. No relevant value needs more than 64 bits.
pub(super) fn whole(value: &str) -> Option<i128> {
    value.parse().ok()
}

fn number(value: &str) -> Option<f64> {
    let plain = |byte: u8| byte.is_ascii_digit() || b"+-.eE".contains(&byte);
    value.parse().ok().filter(|_| value.bytes().all(plain))
}
