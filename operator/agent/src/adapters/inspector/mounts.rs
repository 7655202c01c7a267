//! Reads the mounts as the host's daemons see them. The agent's sandbox has its own, which do not
//! follow when one of the host's is made read-only.

use std::fs;
use std::path::Path;

/// Whether a directory is read-only for the host's daemons. `proc` is the mount point of procfs.
///
/// Its option `hidepid` hides the mounts of systemd. The agent's own then still show a whole file system
/// that is read-only, as after an error of its disk, but do not prove that a directory is writable.
pub(super) fn is_read_only_on_host(proc: &Path, directory: &Path) -> Option<bool> {
    let in_view_of = |process: &str| {
        let mountinfo = fs::read_to_string(proc.join(process).join("mountinfo")).ok()?;
        Some(is_read_only(&mountinfo, directory))
    };
    in_view_of("1").or_else(|| in_view_of("self").filter(|found| *found))
}

/// Whether a directory is on a read-only mount or file system, according to a `mountinfo` file.
fn is_read_only(mountinfo: &str, directory: &Path) -> bool {
    // Of several mounts on one directory, the last one is on top.
    let mut innermost = (0, false);
    for line in mountinfo.lines() {
        let mut fields = line.split(' ').skip(4);
        let (Some(point), Some(of_mount)) = (fields.next(), fields.next()) else { continue };
        if directory.starts_with(point) && point.len() >= innermost.0 {
            let mut options = [of_mount].into_iter().chain(fields.last());
            innermost = (point.len(), options.any(|it| it.split(',').next() == Some("ro")));
        }
    }
    innermost.1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_the_mounts_of_the_host_a_disk_is_never_known_to_be_writable() {
        let proc = tempfile::tempdir().unwrap();
        let with = |process: &str, options: &str| {
            let directory = proc.path().join(process);
            fs::create_dir_all(&directory).unwrap();
            let mountinfo = format!("30 1 8:1 / / rw - ext4 /dev/sda1 {options}\n");
            fs::write(directory.join("mountinfo"), mountinfo).unwrap();
            is_read_only_on_host(proc.path(), Path::new("/var/lib/pve-cluster"))
        };
        assert_eq!(with("self", "rw"), None);
        assert_eq!(with("self", "ro"), Some(true));
        assert_eq!(with("1", "rw"), Some(false));
    }

    #[test]
    fn the_innermost_mount_and_its_file_system_decide() {
        let with = |root: &str, point: &str, of_mount: &str| {
            let mountinfo = format!(
                "30 1 8:1 / / rw shared:1 - ext4 /dev/sda1 {root},errors=remount-ro\n\
                 31 30 8:2 / {point} {of_mount},relatime - ext4 /dev/sda2 rw\n"
            );
            is_read_only(&mountinfo, Path::new("/var/lib/pve-cluster"))
        };
        assert!(with("rw", "/var/lib/pve-cluster", "ro"));
        assert!(with("ro", "/boot", "rw"));
        assert!(!with("ro", "/var", "rw"));
        assert!(!with("rw", "/var/lib/pve", "ro"));
    }
}
