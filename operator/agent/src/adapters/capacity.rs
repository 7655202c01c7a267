//! Reads a node's free memory, its processor, and the memory that its guests use.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::Path;

use pvecm_core::rollout::maintenance::orders::{Capacity, GuestMemory};

const MIB: u64 = 1 << 20;
/// The amounts are multiples of this, so that a quiet node's status stays the same.
const STEP_MIB: u64 = 64;

/// `root` is the root of the file system.
pub(super) fn read(root: &Path, guests: &BTreeSet<u32>) -> io::Result<Capacity> {
    let text = |path: &str| fs::read_to_string(root.join(path));
    let available = kibibytes(&text("proc/meminfo")?, &["MemAvailable"]) * 1024;
    // The kernel counts the cache of ZFS as used, although it shrinks on demand.
    let arc = text("proc/spl/kstat/zfs/arcstats").unwrap_or_default();
    let cache = last_number(&arc, "size ").saturating_sub(last_number(&arc, "c_min "));
    let processors = text("proc/cpuinfo")?;
    let memory = |id: &u32| GuestMemory {
        guest: *id,
        mebibytes: mebibytes(used_bytes(root, *id).div_ceil(STEP_MIB * MIB)),
    };
    Ok(Capacity {
        free_mebibytes: mebibytes((available + cache) / (STEP_MIB * MIB)),
        guests: guests.iter().take(4096).map(memory).collect(),
        vendor: value(&processors, "vendor_id").unwrap_or_default().to_owned(),
        processor: value(&processors, "model name").unwrap_or_default().to_owned(),
    })
}

fn mebibytes(steps: u64) -> u32 {
    u32::try_from(steps * STEP_MIB).unwrap_or(u32::MAX)
}

/// A guest is a process of QEMU or a container's control group. 0 if neither can be read.
fn used_bytes(root: &Path, id: u32) -> u64 {
    let text = |path: String| fs::read_to_string(root.join(path)).unwrap_or_default();
    let process = text(format!("run/qemu-server/{id}.pid")).trim().parse::<u32>();
    let status = process.map(|pid| text(format!("proc/{pid}/status"))).unwrap_or_default();
    let of_container = text(format!("sys/fs/cgroup/lxc/{id}/memory.current"));
    kibibytes(&status, &["VmRSS", "VmSwap", "HugetlbPages"]) * 1024 + last_number(&of_container, "")
}

/// The value in the first line `KEY: VALUE`.
fn value<'a>(text: &'a str, key: &str) -> Option<&'a str> {
    let mut pairs = text.lines().filter_map(|line| line.split_once(':'));
    pairs.find(|(name, _)| name.trim() == key).map(|(_, value)| value.trim())
}

fn kibibytes(text: &str, keys: &[&str]) -> u64 {
    keys.iter().filter_map(|key| value(text, key)?.strip_suffix(" kB")?.parse::<u64>().ok()).sum()
}

fn last_number(text: &str, start: &str) -> u64 {
    let line = text.lines().find(|line| line.starts_with(start));
    line.and_then(|line| line.rsplit(' ').next()?.parse().ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_of_zfs_is_free_and_a_guests_swapped_pages_are_used() {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in [
            ("proc/meminfo", "MemFree: 1 kB\nMemAvailable:    1100000 kB\n"),
            ("proc/spl/kstat/zfs/arcstats", "c_min   4    1073741824\nsize    4    3221225472\n"),
            ("proc/cpuinfo", "vendor_id\t: AuthenticAMD\nmodel\t\t: 1\nmodel name\t: EPYC 7302\n"),
            ("run/qemu-server/100.pid", "7\n"),
            ("proc/7/status", "VmSize:\t 9000000 kB\nVmRSS:\t  500000 kB\nVmSwap:\t  100000 kB\n"),
            ("sys/fs/cgroup/lxc/200/memory.current", "134217728\n"),
        ] {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let capacity = read(root.path(), &[100, 200].into()).unwrap();
        let used: Vec<u32> = capacity.guests.iter().map(|it| it.mebibytes).collect();
        assert_eq!((capacity.free_mebibytes, used), (3072, vec![640, 128]));
        assert_eq!((&*capacity.vendor, &*capacity.processor), ("AuthenticAMD", "EPYC 7302"));
    }
}
