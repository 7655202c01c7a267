//! Conversions between the API's enums and the core's enums that have the same variants.

use pvecm_core::pve::references;
use pvecm_core::situation::qdevice::AlgorithmWish;
use pvecm_core::{change as core, conf, health, rollout};

use crate::change::{Course, Outcome, Risk, StageResult};
use crate::cluster::{
    Cipher, CompressionModel, DebugMessages, DeviceAlgorithm, Hash, IpVersion, LinkMode, Transport,
};
use crate::host::{DisarmObstacle, HaState, LinkClass, ReferenceKind, SettingKind, StorageScope};
use crate::problem::Severity;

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

same_variants!(Risk, core::Risk: Live, NodeRestart, Outage, Recovery, Dissolution);
same_variants!(LinkClass, pvecm_core::net::link_quality::LinkClass: Good, Slow, Lossy, Broken);
same_variants!(DisarmObstacle, pvecm_core::pve::ha::DisarmObstacle:
    LrmStopped, CrmStopped, ResourcesBusy
);
same_variants!(HaState, pvecm_core::pve::ha::HaState: Absent, Idle, Active, Disarmed, Unknown);
same_variants!(
    ReferenceKind, references::ReferenceKind:
    ReplicationJob, HaRule, HaGroup, Storage, BackupJob, HaResource, CephService
);
same_variants!(
    SettingKind, pvecm_core::pve::node_settings::SettingKind:
    SdnZone, SdnExitNode, SdnController, SdnFabric, PciMapping, UsbMapping, DirectoryMapping,
    CronBackupJob, MultipathLun
);
same_variants!(StorageScope, pvecm_core::pve::guest_import::storage::StorageScope: Local, Shared, Ceph);
same_variants!(
    crate::host::GuestNeedKind, pvecm_core::pve::guest_needs::NeedKind:
    Unknown, Lock, StrictRule, PreferenceRule, SeparationRule, Storage, LocalDisk, Mapping, Bridge,
    LocalResource
);
same_variants!(Course, core::Course: Local, Write, Start, Restart, Outage, Datacenter);
same_variants!(
    StageResult, core::StageResult: Prepared, Acting, Confirmed, RolledBack, Refused, Failed
);
same_variants!(Outcome, rollout::Outcome: Succeeded, RolledBack, Superseded, Failed);
same_variants!(Severity, health::Severity: Critical, Warning, Risk);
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
