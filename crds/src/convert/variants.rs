//! Conversions between the API's enums and the core's enums that have the same variants.

use pvecm_core::conf;
use pvecm_core::situation::qdevice::AlgorithmWish;

use crate::cluster::{
    Cipher, CompressionModel, DebugMessages, DeviceAlgorithm, Hash, IpVersion, LinkMode, Transport,
};
use crate::host::LinkClass;

/// Implements `From` in both directions. `A = B` pairs variants that are spelt differently.
macro_rules! same_variants {
    ($wire:ty, $core:ty: $($variant:ident),+) => {
        same_variants!($wire, $core: $($variant = $variant),+);
    };
    ($wire:ty, $core:ty: $($in_wire:ident = $in_core:ident),+) => {
        impl From<$core> for $wire {
            fn from(value: $core) -> Self {
                match value { $(<$core>::$in_core => Self::$in_wire),+ }
            }
        }
        impl From<$wire> for $core {
            fn from(value: $wire) -> Self {
                match value { $(<$wire>::$in_wire => Self::$in_core),+ }
            }
        }
    };
}

same_variants!(LinkClass, pvecm_core::net::link_quality::LinkClass: Good, Slow, Lossy, Broken);
same_variants!(DeviceAlgorithm, AlgorithmWish: Auto = Auto, FFSplit = FfSplit, LMS = Lms);
same_variants!(DebugMessages, conf::Debugging: Disabled = Off, Enabled = On, Trace = Trace);
same_variants!(Transport, conf::Transport: Knet, Udp, Udpu);
same_variants!(LinkMode, conf::LinkMode: Passive, Active, RoundRobin);
same_variants!(CompressionModel, conf::Compression: None, Zlib, Lz4, Lz4hc, Lzo2, Lzma, Bzip2, Zstd);
same_variants!(Cipher, conf::Cipher: None = None, AES128 = Aes128, AES192 = Aes192, AES256 = Aes256);
same_variants!(IpVersion, conf::IpVersion:
    IPv4 = Ipv4, IPv6 = Ipv6, IPv4Then6 = Ipv4Then6, IPv6Then4 = Ipv6Then4
);
same_variants!(Hash, conf::Hash:
    None = None, MD5 = Md5, SHA1 = Sha1, SHA256 = Sha256, SHA384 = Sha384, SHA512 = Sha512
);
