//! The values that a key accepts. corosync parses a number into a C integer type, and then checks
//! it against bounds.

use std::fmt;

/// The values that corosync 3.1.7 accepts for a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Number(Number),
    /// One of these values. Any other makes corosync reject the whole file.
    OneOf(&'static [&'static str]),
    /// One of these values, although corosync also accepts a file with any other.
    Words {
        /// The recognised values.
        known: &'static [&'static str],
        /// A description of how other values are treated.
        otherwise: &'static str,
    },
    /// An address, or a host name that corosync resolves.
    Address,
    /// Any string, with a description of its meaning.
    Text(&'static str),
}

impl Kind {
    /// Returns the recognised values, if the key is an enumeration.
    pub const fn words(&self) -> Option<&'static [&'static str]> {
        match self {
            Self::OneOf(words) | Self::Words { known: words, .. } => Some(words),
            Self::Number(_) | Self::Address | Self::Text(_) => None,
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::OneOf(words) | Self::Words { known: words, .. } => f.write_str(&words.join(", ")),
            Self::Address => f.write_str("an address or a host name"),
            Self::Text(what) => f.write_str(what),
        }
    }
}

/// An inclusive range.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// The minimum.
    pub least: i128,
    /// The maximum.
    pub most: i128,
}

impl Bounds {
    /// Whether the value is in the range.
    pub const fn contain(&self, value: i128) -> bool {
        self.least <= value && value <= self.most
    }
}

/// The C type that corosync stores a number in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Width {
    /// 8 bits, unsigned.
    U8,
    /// 16 bits, unsigned.
    U16,
    /// 32 bits, unsigned.
    U32,
    /// 64 bits, unsigned. corosync checks no bounds, and an unparsable value aborts even a running
    /// daemon (corosync.md 1.10).
    U64,
    /// 32 bits, signed.
    I32,
    /// corosync stores the value as a string, and the daemon that uses it parses a decimal number.
    Text,
}

impl Width {
    /// Returns the range of the type.
    pub const fn bounds(self) -> Bounds {
        let (least, most) = match self {
            Self::U8 => (0, u8::MAX as i128),
            Self::U16 => (0, u16::MAX as i128),
            Self::U32 => (0, u32::MAX as i128),
            Self::U64 => (0, u64::MAX as i128),
            Self::I32 => (i32::MIN as i128, i32::MAX as i128),
            Self::Text => (i64::MIN as i128, i64::MAX as i128),
        };
        Bounds { least, most }
    }

    /// Parses a number as corosync does. `None` means that corosync rejects the file, or aborts if
    /// the width is 64 bits.
    ///
    /// Like C's `strtoll`, it accepts a sign, leading zeros and leading white space (a trimmed
    /// value can still start with a vertical tab or form feed). A negative 64-bit number wraps
    /// around, so `-1` is the maximum. All of this was measured with 3.1.7.
    pub fn read(self, value: &[u8]) -> Option<i128> {
        let start = value.iter().take_while(|byte| matches!(byte, 0x09..=0x0d | b' ')).count();
        let value = &value[start..];
        let negative = value.first() == Some(&b'-');
        let digits = value.strip_prefix(b"+").or(value.strip_prefix(b"-")).unwrap_or(value);
        if digits.is_empty() || !digits.iter().all(u8::is_ascii_digit) {
            return None;
        }
        let magnitude: u64 = std::str::from_utf8(digits).ok()?.parse().ok()?;
        let number = match (self, negative) {
            (Self::U64, true) => i128::from(magnitude.wrapping_neg()),
            (_, true) => -i128::from(magnitude),
            (_, false) => i128::from(magnitude),
        };
        self.bounds().contain(number).then_some(number)
    }
}

/// The unit of a number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    /// No unit.
    Plain,
    /// Milliseconds.
    Millis,
    /// Seconds.
    Secs,
    Bytes,
    /// Per cent.
    Percent,
    Votes,
}

impl Unit {
    /// Returns the suffix to print after a number, including the leading space.
    pub const fn suffix(self) -> &'static str {
        match self {
            Self::Plain => "",
            Self::Millis => " ms",
            Self::Secs => " s",
            Self::Bytes => " bytes",
            Self::Percent => " %",
            Self::Votes => " votes",
        }
    }
}

/// A number's width and bounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Number {
    /// The type that corosync's parser reads.
    pub width: Width,
    pub unit: Unit,
    /// The range that corosync accepts for this key alone. Some keys also depend on others.
    pub accepted: Bounds,
    /// Whether 0 selects the default, even though it is outside `accepted`.
    pub zero_is_default: bool,
    /// The recommended range. Never wider than `accepted`.
    pub sensible: Bounds,
}

impl Number {
    pub(super) const fn of(width: Width) -> Self {
        let accepted = width.bounds();
        Self { width, unit: Unit::Plain, accepted, zero_is_default: false, sensible: accepted }
    }

    /// A timer that must be at least 30 ms, or 0 for the default.
    pub(super) const fn timer() -> Self {
        let millis = Self::of(Width::U32).unit(Unit::Millis).accepts(30, u32::MAX as i128);
        Self { zero_is_default: true, ..millis }
    }

    /// An 8-bit flag. corosync treats any non-zero value as 1.
    pub(super) const fn flag() -> Kind {
        Self::of(Width::U8).sensible(0, 1)
    }

    pub(super) const fn unit(mut self, unit: Unit) -> Self {
        self.unit = unit;
        self
    }

    pub(super) const fn accepts(mut self, least: i128, most: i128) -> Self {
        self.accepted = Bounds { least, most };
        self.sensible = self.accepted;
        self
    }

    pub(super) const fn sensible(mut self, least: i128, most: i128) -> Kind {
        self.sensible = Bounds { least, most };
        Kind::Number(self)
    }

    pub(super) const fn any(self) -> Kind {
        Kind::Number(self)
    }

    /// Whether corosync accepts the value.
    pub const fn accepts_value(&self, value: i128) -> bool {
        self.accepted.contain(value) || (self.zero_is_default && value == 0)
    }
}

impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { accepted: Bounds { least, most }, unit, zero_is_default, .. } = self;
        let zero = if *zero_is_default { ", 0 for the default" } else { "" };
        write!(f, "a number from {least} to {most}{}{zero}", unit.suffix())
    }
}
