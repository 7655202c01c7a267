//! The `totem` and per-link options.
//!
//! The same types describe a file and a spec. In a file, `None` means that the key is unset and
//! corosync's default applies (pve.md 2.5). In a spec, it means that the key is unmanaged.

use std::fmt;

use super::document::SectionView;
use super::values::{ConfError, bad_value};

/// The options of one link.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LinkOptions {
    /// `knet_link_priority`; the higher number is preferred, 0 and 1 are equal (pve.md 0.4).
    pub priority: Option<u8>,
    /// `knet_ping_interval` in milliseconds.
    pub ping_interval_millis: Option<u32>,
    /// `knet_ping_timeout` in milliseconds.
    pub ping_timeout_millis: Option<u32>,
    /// `knet_ping_precision`: the number of samples in the average latency.
    pub ping_precision: Option<u32>,
    /// `knet_pong_count`: pongs needed before the link counts as up.
    pub pong_count: Option<u32>,
    /// `mcastport`: the UDP port, by default 5405 plus the link number. cmap shows a change at
    /// once, but it only takes effect after a restart (corosync.md 5.3).
    pub port: Option<u16>,
}

impl LinkOptions {
    pub(super) fn read(section: &SectionView<'_>) -> Result<Self, ConfError> {
        Ok(Self {
            priority: section.number("knet_link_priority")?,
            ping_interval_millis: section.number("knet_ping_interval")?,
            ping_timeout_millis: section.number("knet_ping_timeout")?,
            ping_precision: section.number("knet_ping_precision")?,
            pong_count: section.number("knet_pong_count")?,
            port: section.number("mcastport")?,
        })
    }

    /// The keys to write, in Proxmox VE's order (bytewise).
    pub(crate) fn pairs(&self) -> Vec<(&'static str, String)> {
        let Self { priority, ping_interval_millis, ping_timeout_millis, .. } = self;
        let Self { ping_precision, pong_count, port, .. } = self;
        let keys = [
            ("knet_link_priority", priority.map(u32::from)),
            ("knet_ping_interval", *ping_interval_millis),
            ("knet_ping_precision", *ping_precision),
            ("knet_ping_timeout", *ping_timeout_millis),
            ("knet_pong_count", *pong_count),
            ("mcastport", port.map(u32::from)),
        ];
        let written = |(key, value): (_, Option<u32>)| Some((key, value?.to_string()));
        keys.into_iter().filter_map(written).collect()
    }

    /// Whether a key of an `interface` section is one of these options.
    pub(super) fn has_key(name: &str) -> bool {
        let all = Self {
            priority: Some(0),
            ping_interval_millis: Some(0),
            ping_timeout_millis: Some(0),
            ping_precision: Some(0),
            pong_count: Some(0),
            port: Some(0),
        };
        all.pairs().iter().any(|(key, _)| *key == name)
    }

    /// Returns the desired options that differ from `written`.
    pub fn beyond(self, written: Self) -> Self {
        Self {
            priority: if_changed(self.priority, written.priority),
            ping_interval_millis: if_changed(
                self.ping_interval_millis,
                written.ping_interval_millis,
            ),
            ping_timeout_millis: if_changed(self.ping_timeout_millis, written.ping_timeout_millis),
            ping_precision: if_changed(self.ping_precision, written.ping_precision),
            pong_count: if_changed(self.pong_count, written.pong_count),
            port: if_changed(self.port, written.port),
        }
    }
}

/// Returns the desired value, unless the file already has it.
pub(super) fn if_changed<T: Copy + PartialEq>(desired: Option<T>, written: Option<T>) -> Option<T> {
    if desired == written { None } else { desired }
}

/// The cluster-wide `totem` options.
///
/// A reload applies most of them (corosync.md 5.4, 5.5). The link mode needs a restart, although
/// cmap shows the new value at once (corosync.md 5.3). A reload ignores and logs a change of the IP
/// version or transport (corosync.md 5.6).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TotemOptions {
    /// `token` in milliseconds: corosync's default is 3000 since 3.1.0.
    pub token_millis: Option<u32>,
    /// `token_coefficient` in milliseconds per node beyond the second: 650 by default.
    pub token_coefficient_millis: Option<u32>,
    /// `consensus` in milliseconds: by default 1.2 times the effective token timeout.
    pub consensus_millis: Option<u32>,
    /// `ip_version`, the order of address families when a host name is resolved: ipv6-4 by default.
    pub ip_version: Option<IpVersion>,
    /// `link_mode`: passive by default.
    pub link_mode: Option<LinkMode>,
    /// `knet_mtu` in bytes. The default, 0, enables path MTU discovery. This is not `netmtu`, which
    /// a reload cannot change.
    pub mtu_bytes: Option<u32>,
    /// `crypto_cipher`: none by default, aes256 with `secauth: on`.
    pub cipher: Option<Cipher>,
    /// `crypto_hash`: none by default, sha256 with `secauth: on`.
    pub hash: Option<Hash>,
    /// `knet_compression_model`: no compression if unset.
    pub compression: Option<Compression>,
    /// `knet_compression_threshold` in bytes: 100 by default.
    pub compression_threshold_bytes: Option<u32>,
    /// `knet_compression_level`, on the scale of the compression model.
    pub compression_level: Option<i32>,
    /// `transport`: knet by default.
    pub transport: Option<Transport>,
}

impl TotemOptions {
    pub(super) fn read(totem: &SectionView<'_>) -> Result<Self, ConfError> {
        let level = |bytes: &[u8]| {
            let number: i32 = std::str::from_utf8(bytes).ok()?.parse().ok()?;
            (number.to_string().as_bytes() == bytes).then_some(number)
        };
        Ok(Self {
            token_millis: totem.number("token")?,
            token_coefficient_millis: totem.number("token_coefficient")?,
            consensus_millis: totem.number("consensus")?,
            ip_version: word(totem, "ip_version", &IpVersion::ALL)?,
            link_mode: word(totem, "link_mode", &LinkMode::ALL)?,
            mtu_bytes: totem.number("knet_mtu")?,
            cipher: word(totem, "crypto_cipher", &Cipher::ALL)?,
            hash: word(totem, "crypto_hash", &Hash::ALL)?,
            compression: word(totem, "knet_compression_model", Compression::WORDS)?,
            compression_threshold_bytes: totem.number("knet_compression_threshold")?,
            compression_level: totem.parsed(
                "knet_compression_level",
                "a decimal integer",
                level,
            )?,
            transport: Transport::read(totem)?,
        })
    }

    /// Returns the desired options that differ from `written`.
    pub fn beyond(self, written: Self) -> Self {
        let own = self;
        let old = written;
        Self {
            token_millis: if_changed(own.token_millis, old.token_millis),
            token_coefficient_millis: if_changed(
                own.token_coefficient_millis,
                old.token_coefficient_millis,
            ),
            consensus_millis: if_changed(own.consensus_millis, old.consensus_millis),
            ip_version: if_changed(
                own.ip_version,
                Some(old.ip_version.unwrap_or(IpVersion::Ipv6Then4)),
            ),
            link_mode: if_changed(own.link_mode, Some(old.link_mode.unwrap_or(LinkMode::Passive))),
            mtu_bytes: if_changed(own.mtu_bytes, old.mtu_bytes),
            cipher: if_changed(own.cipher, old.cipher),
            hash: if_changed(own.hash, old.hash),
            compression: if_changed(
                own.compression,
                Some(old.compression.unwrap_or(Compression::None)),
            ),
            compression_threshold_bytes: if_changed(
                own.compression_threshold_bytes,
                old.compression_threshold_bytes,
            ),
            compression_level: if_changed(own.compression_level, old.compression_level),
            transport: if_changed(own.transport, Some(old.transport.unwrap_or(Transport::Knet))),
        }
    }

    /// The keys to write, in Proxmox VE's order (bytewise). A `None` value removes the key.
    pub(crate) fn pairs(&self) -> Vec<(&'static str, Option<String>)> {
        let Self { token_millis, token_coefficient_millis, consensus_millis, mtu_bytes, .. } = self;
        let Self { ip_version, link_mode, cipher, hash, transport, .. } = self;
        let Self { compression, compression_threshold_bytes, compression_level, .. } = self;
        let model = |model: &Compression| (*model != Compression::None).then(|| model.to_string());
        let keys = [
            ("consensus", consensus_millis.map(|v| Some(v.to_string()))),
            ("crypto_cipher", cipher.map(|v| Some(v.to_string()))),
            ("crypto_hash", hash.map(|v| Some(v.to_string()))),
            ("ip_version", ip_version.map(|v| Some(v.to_string()))),
            ("knet_compression_level", compression_level.map(|v| Some(v.to_string()))),
            ("knet_compression_model", compression.as_ref().map(model)),
            (
                "knet_compression_threshold",
                compression_threshold_bytes.map(|v| Some(v.to_string())),
            ),
            ("knet_mtu", mtu_bytes.map(|v| Some(v.to_string()))),
            ("link_mode", link_mode.map(|v| Some(v.to_string()))),
            ("token", token_millis.map(|v| Some(v.to_string()))),
            ("token_coefficient", token_coefficient_millis.map(|v| Some(v.to_string()))),
            ("transport", transport.map(|v| Some(v.to_string()))),
        ];
        keys.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()
    }
}

impl fmt::Display for TotemOptions {
    /// The keys as they are written.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pairs = self.pairs();
        let word = |(key, value): (&str, Option<String>)| match value {
            Some(value) => format!("{key} {value}"),
            None => format!("no {key}"),
        };
        let words: Vec<_> = pairs.into_iter().map(word).collect();
        f.write_str(&words.join(", "))
    }
}

impl Transport {
    pub(super) fn read(totem: &SectionView<'_>) -> Result<Option<Self>, ConfError> {
        word(totem, "transport", &Self::ALL)
    }

    /// Whether this is knet, the only transport with multiple links, encryption and link status.
    pub const fn is_knet(self) -> bool {
        matches!(self, Self::Knet)
    }
}

impl Compression {
    /// The values that corosync accepts in a file, which exclude `none`.
    const WORDS: &[Self] = Self::ALL.split_at(1).1;
}

/// How traffic is encrypted and signed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Crypto {
    pub cipher: Cipher,
    pub hash: Hash,
}

impl Crypto {
    /// Computes the effective settings. `secauth: on` selects aes256 and sha256, and the explicit
    /// keys override it (pve.md 2.5, corosync.md 5.5).
    pub(super) fn in_force(secauth: bool, totem: &TotemOptions) -> Self {
        let (cipher, hash) =
            if secauth { (Cipher::Aes256, Hash::Sha256) } else { (Cipher::None, Hash::None) };
        Self { cipher: totem.cipher.unwrap_or(cipher), hash: totem.hash.unwrap_or(hash) }
    }
}

/// Reads a key whose value must be one of `all`.
fn word<T: Copy + fmt::Display>(
    totem: &SectionView<'_>,
    key: &str,
    all: &[T],
) -> Result<Option<T>, ConfError> {
    let Some(value) = totem.value(key) else {
        return Ok(None);
    };
    let known = all.iter().find(|one| one.to_string().as_bytes() == value.bytes);
    known.copied().map(Some).ok_or_else(|| {
        let words = all.iter().map(T::to_string).collect::<Vec<_>>().join(", ");
        bad_value(key, value, &format!("one of {words}"))
    })
}

macro_rules! words {
    ($(#[$doc:meta])* $name:ident {
        $($(#[$variant_doc:meta])* $variant:ident = $word:literal,)*
    }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum $name {
            $($(#[$variant_doc])* $variant,)*
        }

        impl $name {
            const ALL: [Self; [$($word),*].len()] = [$(Self::$variant),*];
        }

        impl fmt::Display for $name {
            /// Writes the value as spelled in corosync.conf.
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(match self { $(Self::$variant => $word,)* })
            }
        }
    };
}

pub(super) use words;

words! {
    /// `totem.crypto_cipher`.
    Cipher {
        /// Unencrypted.
        None = "none",
        /// AES with 128 bits.
        Aes128 = "aes128",
        /// AES with 192 bits.
        Aes192 = "aes192",
        /// AES with 256 bits.
        Aes256 = "aes256",
    }
}

words! {
    /// `totem.crypto_hash`.
    Hash {
        /// Unsigned.
        None = "none",
        /// MD5.
        Md5 = "md5",
        /// SHA-1.
        Sha1 = "sha1",
        /// SHA-256.
        Sha256 = "sha256",
        /// SHA-384.
        Sha384 = "sha384",
        /// SHA-512.
        Sha512 = "sha512",
    }
}

words! {
    /// `totem.ip_version`: which addresses a host name is resolved to.
    IpVersion {
        /// IPv4 only.
        Ipv4 = "ipv4",
        /// IPv6 only.
        Ipv6 = "ipv6",
        /// IPv4, else IPv6.
        Ipv4Then6 = "ipv4-6",
        /// IPv6, else IPv4.
        Ipv6Then4 = "ipv6-4",
    }
}

words! {
    /// `totem.transport`.
    Transport {
        /// kronosnet.
        Knet = "knet",
        /// Unicast, one link, unencrypted.
        Udpu = "udpu",
        /// Multicast, one link, unencrypted.
        Udp = "udp",
    }
}

words! {
    /// `totem.link_mode`: how knet shares the traffic among connected links.
    LinkMode {
        /// All traffic uses the link with the highest priority.
        Passive = "passive",
        /// All traffic is sent on every link.
        Active = "active",
        /// Traffic alternates between the links with the highest priority.
        RoundRobin = "rr",
    }
}

words! {
    /// `totem.knet_compression_model`.
    Compression {
        /// Uncompressed, written by omitting the key. corosync 3.1.7 rejects an explicit `none`.
        None = "none",
        /// zlib.
        Zlib = "zlib",
        /// LZ4.
        Lz4 = "lz4",
        /// LZ4, high compression.
        Lz4hc = "lz4hc",
        /// LZO2.
        Lzo2 = "lzo2",
        /// LZMA.
        Lzma = "lzma",
        /// bzip2.
        Bzip2 = "bzip2",
        /// Zstandard.
        Zstd = "zstd",
    }
}
