//! Finds out whether a storage would be lost together with the nodes' system disks. A subvolume, a dataset
//! and a logical volume each have a device number of their own, so the disks below them are compared.

use std::collections::BTreeSet;
use std::fs;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use pvecm_core::pve::outside_copy::storage::Place;

/// With ZFS or separate partitions, the system has several file systems.
pub const SYSTEM: [&str; 4] = ["/", "/var", "/var/lib/vz", "/var/lib/pve-cluster"];
/// Ends a search through devices that name each other.
const DEEPEST: usize = 8;

/// The cluster's nodes, by their names and addresses.
pub struct Members {
    pub names: BTreeSet<String>,
    pub addresses: BTreeSet<IpAddr>,
}

impl Members {
    fn has(&self, server: &str) -> bool {
        let server = server.trim_matches(['[', ']']);
        match server.parse::<IpAddr>() {
            Ok(address) => address.is_loopback() || self.addresses.contains(&address),
            Err(_) => server == "localhost" || self.names.contains(server),
        }
    }
}

/// A line of /proc/self/mountinfo.
struct Mount {
    device_number: String,
    point: PathBuf,
    kind: String,
    source: String,
    options: String,
}

/// The kernel's view of the mounts and block devices. It opens no device, so it works in the unit's sandbox.
pub struct Disks {
    root: PathBuf,
    mounts: Vec<Mount>,
}

impl Disks {
    /// `root` is `/`, except in tests.
    pub fn read(root: &Path) -> std::io::Result<Self> {
        let table = fs::read_to_string(root.join("proc/self/mountinfo"))?;
        Ok(Self { root: root.to_owned(), mounts: table.lines().filter_map(parse_mount).collect() })
    }

    /// Why a storage whose real directory is `path` is not outside the cluster.
    pub fn weakness(&self, place: &Place, path: &Path, members: &Members) -> Option<String> {
        let shown = &place.path;
        if place.is_own_ceph {
            return Some(format!(
                "{shown} is in the cluster's own Ceph, whose monitors are on the system disks"
            ));
        }
        let mount = self.mount_of(path)?;
        let mut servers: Vec<&str> = place.server.as_deref().into_iter().collect();
        for option in mount.options.split(',') {
            let addresses = option.strip_prefix("addr=").or(option.strip_prefix("mon_addr="));
            servers.extend(addresses.into_iter().flat_map(|it| it.split('/')).map(without_port));
        }
        if let Some(server) = servers.into_iter().find(|server| members.has(server)) {
            return Some(format!("{shown} is served by {server}, which is a node of this cluster"));
        }
        if place.server.is_none() && ["tmpfs", "ramfs"].contains(&mount.kind.as_str()) {
            return Some(format!("{shown} is in this node's memory"));
        }
        let mut of_system = BTreeSet::new();
        for mount in SYSTEM.iter().filter_map(|path| self.mount_of(Path::new(path))) {
            self.add_mount(mount, &mut of_system, DEEPEST);
        }
        let mut of_target = BTreeSet::new();
        self.add_mount(mount, &mut of_target, DEEPEST);
        let shared = of_target.intersection(&of_system).max()?;
        Some(format!("{shown} shares the {shared} with the system"))
    }

    /// A later mount hides an earlier one.
    fn mount_of(&self, path: &Path) -> Option<&Mount> {
        let above = self.mounts.iter().filter(|mount| path.starts_with(&mount.point));
        above.max_by_key(|mount| mount.point.as_os_str().len())
    }

    /// Adds the disks, pools and volume groups below a file system.
    fn add_mount(&self, mount: &Mount, found: &mut BTreeSet<String>, depth: usize) {
        let mut devices = Vec::new();
        if mount.kind == "zfs" {
            let pool = mount.source.split('/').next().unwrap_or_default();
            found.insert(format!("pool {pool}"));
            devices.extend(self.devices().filter(|device| self.is_of_pool(device, pool)));
        } else {
            let by_number =
                |it: &String| self.attribute(it, "dev").as_ref() == Some(&mount.device_number);
            let by_name = |it: &String| {
                let mapped =
                    self.attribute(it, "dm/name").map(|name| format!("/dev/mapper/{name}"));
                mount.source == format!("/dev/{it}") || mapped.as_ref() == Some(&mount.source)
            };
            devices.extend(self.devices().find(by_number).or_else(|| self.devices().find(by_name)));
        }
        // btrfs names only one of its devices.
        for filesystem in names(&self.root.join("sys/fs/btrfs")) {
            let members = names(&self.root.join(format!("sys/fs/btrfs/{filesystem}/devices")));
            if members.iter().any(|member| devices.contains(member)) {
                devices.extend(members);
            }
        }
        for device in devices {
            self.add_device(&device, found, depth);
        }
    }

    fn add_device(&self, device: &str, found: &mut BTreeSet<String>, depth: usize) {
        let Some(depth) = depth.checked_sub(1) else { return };
        let directory = self.directory(device);
        let mut below = names(&directory.join("slaves"));
        if self.attribute(device, "partition").is_some() {
            let real = fs::canonicalize(&directory).unwrap_or_default();
            below.extend(
                real.parent().and_then(Path::file_name).map(|it| it.to_string_lossy().into_owned()),
            );
        }
        if let Some(group) = self.volume_group(device) {
            found.insert(format!("volume group {group}"));
        }
        let image = self.attribute(device, "loop/backing_file");
        if let Some(mount) = image.and_then(|file| self.mount_of(Path::new(&file))) {
            self.add_mount(mount, found, depth);
        }
        if below.is_empty() {
            found.insert(format!("disk {device}"));
        }
        for device in below {
            self.add_device(&device, found, depth);
        }
    }

    /// LVM joins the names of the group and the volume with a dash, and doubles the dashes in them.
    fn volume_group(&self, device: &str) -> Option<String> {
        self.attribute(device, "dm/uuid").filter(|uuid| uuid.starts_with("LVM-"))?;
        let name = self.attribute(device, "dm/name")?.replace("--", "/");
        Some(name.split('-').next()?.replace('/', "-"))
    }

    fn is_of_pool(&self, device: &str, pool: &str) -> bool {
        let number = self.attribute(device, "dev").unwrap_or_default();
        let facts = fs::read_to_string(self.root.join(format!("run/udev/data/b{number}")))
            .unwrap_or_default();
        let has = |fact: &str| facts.lines().any(|line| line == fact);
        has("E:ID_FS_TYPE=zfs_member") && has(&format!("E:ID_FS_LABEL={pool}"))
    }

    fn devices(&self) -> impl Iterator<Item = String> {
        names(&self.root.join("sys/class/block")).into_iter()
    }

    fn directory(&self, device: &str) -> PathBuf {
        self.root.join("sys/class/block").join(device)
    }

    fn attribute(&self, device: &str, name: &str) -> Option<String> {
        Some(fs::read_to_string(self.directory(device).join(name)).ok()?.trim().to_owned())
    }
}

fn names(directory: &Path) -> Vec<String> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect()
}

/// Ceph's monitors have a port, and the servers of NFS and SMB have none.
fn without_port(server: &str) -> &str {
    let is_bare = server.parse::<IpAddr>().is_ok();
    server.rsplit_once(':').filter(|_| !is_bare).map_or(server, |(address, _)| address)
}

fn parse_mount(line: &str) -> Option<Mount> {
    let (of_mount, of_filesystem) = line.split_once(" - ")?;
    let [_, _, device_number, _, point, ..] = of_mount.split(' ').collect::<Vec<_>>()[..] else {
        return None;
    };
    let [kind, source, options, ..] = of_filesystem.split(' ').collect::<Vec<_>>()[..] else {
        return None;
    };
    Some(Mount {
        device_number: device_number.to_owned(),
        point: point.replace("\\040", " ").into(),
        kind: kind.to_owned(),
        source: source.to_owned(),
        options: options.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use pvecm_core::pve::outside_copy::storage::place;

    use super::*;

    /// The files of sysfs and udev. sda and sdb have the system, and sdc is a disk of its own.
    const FILES: &str = "sys/d/sda/dev 8:0|sys/d/sda/sda3/dev 8:3|sys/d/sda/sda3/partition 3|\
        sys/d/sda/sda4/dev 8:4|sys/d/sda/sda4/partition 4|sys/d/sdb/dev 8:16|sys/d/sdc/dev 8:32|\
        sys/d/dm-0/dev 252:0|sys/d/dm-0/dm/name pve-root|sys/d/dm-0/dm/uuid LVM-a|sys/d/dm-0/slaves/sda3 -|\
        sys/d/dm-1/dev 252:1|sys/d/dm-1/dm/name pve-my--copy|sys/d/dm-1/dm/uuid LVM-b|sys/d/dm-1/slaves/sdb -|\
        sys/d/loop0/dev 7:0|sys/d/loop0/loop/backing_file /root/nas.img|\
        sys/fs/btrfs/1/devices/sda3 -|sys/fs/btrfs/1/devices/sdb -|\
        run/udev/data/b8:3 E:ID_FS_TYPE=zfs_member\nE:ID_FS_LABEL=rpool";
    const LVM: &str = "252:0 ext4 /dev/mapper/pve-root rw";
    const ZFS: &str = "0:25 zfs rpool/ROOT/pve-1 rw";
    const BTRFS: &str = "0:25 btrfs /dev/sda3 rw";

    fn weakness(system: &str, target: &str, storage: &str) -> Option<String> {
        let root = tempfile::tempdir().unwrap();
        let line = |point, mount: &str| mount.replacen(' ', &format!(" / {point} rw - "), 1);
        let table = format!(
            "proc/self/mountinfo 1 0 {}\n2 1 {}",
            line("/", system),
            line("/mnt/pve/nas", target)
        );
        for file in FILES.split('|').chain([table.as_str()]) {
            let (path, text) = file.split_once(' ').unwrap();
            fs::create_dir_all(root.path().join(path).parent().unwrap()).unwrap();
            fs::write(root.path().join(path), text).unwrap();
        }
        fs::create_dir_all(root.path().join("sys/class/block")).unwrap();
        for device in ["sda", "sda/sda3", "sda/sda4", "sdb", "sdc", "dm-0", "dm-1", "loop0"] {
            let entry =
                root.path().join("sys/class/block").join(device.rsplit('/').next().unwrap());
            symlink(format!("../../d/{device}"), entry).unwrap();
        }
        let members = Members {
            names: ["n2".to_owned()].into(),
            addresses: ["10.0.0.2".parse().unwrap()].into(),
        };
        let place = place(storage, "nas", "n1").unwrap();
        Disks::read(root.path()).unwrap().weakness(&place, Path::new("/mnt/pve/nas"), &members)
    }

    #[test]
    fn a_storage_that_dies_with_the_cluster_is_named_with_its_cause() {
        let nfs = "0:50 nfs4 nas:/pve rw,clientaddr=10.0.0.1,addr=10.0.0.2";
        for (system, target, storage, cause) in [
            (
                LVM,
                "252:1 ext4 /dev/mapper/pve-my--copy rw",
                "dir: nas",
                "the volume group pve with",
            ),
            (LVM, "8:4 xfs /dev/sda4 rw", "dir: nas", "the disk sda with"),
            (LVM, "7:0 ext4 /dev/loop0 rw", "dir: nas", "the volume group pve with"),
            (ZFS, "0:40 zfs rpool/copies rw", "dir: nas", "the pool rpool with"),
            (ZFS, "8:4 ext4 /dev/sda4 rw", "dir: nas", "the disk sda with"),
            (BTRFS, "0:40 btrfs /dev/sdb rw", "btrfs: nas", "the disk sdb with"),
            (LVM, "0:50 tmpfs tmpfs rw", "dir: nas", "memory"),
            (LVM, nfs, "nfs: nas\n\tserver nas.example", "served by 10.0.0.2"),
            (LVM, nfs, "dir: nas", "served by 10.0.0.2"),
            (LVM, "0:50 cifs //n2/pve rw", "cifs: nas\n\tserver n2", "served by n2"),
            (LVM, "0:50 ceph admin@x.fs=/ rw", "cephfs: nas", "own Ceph"),
            (
                LVM,
                "0:50 ceph a rw,mon_addr=10.0.0.2:6789/10.0.0.9:6789",
                "cephfs: nas\n\tmonhost a",
                "by 10.0.0.2",
            ),
        ] {
            let found = weakness(system, target, storage).unwrap_or_default();
            assert!(found.contains(cause), "{target}: {found}");
        }
    }

    #[test]
    fn another_disk_pool_or_machine_is_outside() {
        for (system, target, storage) in [
            (LVM, "8:32 ext4 /dev/sdc rw", "dir: nas"),
            (ZFS, "0:40 zfs tank/copies rw", "dir: nas"),
            (BTRFS, "0:40 btrfs /dev/sdc rw", "btrfs: nas"),
            (
                LVM,
                "0:50 nfs4 nas:/pve rw,clientaddr=10.0.0.2,addr=10.0.0.9",
                "nfs: nas\n\tserver nas",
            ),
            (LVM, "0:50 ceph a rw,mon_addr=10.0.0.9:6789", "cephfs: nas\n\tmonhost 10.0.0.9"),
        ] {
            assert_eq!(weakness(system, target, storage), None, "{target}");
        }
    }
}
