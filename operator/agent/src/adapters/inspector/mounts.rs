//! Reads the mounts as the host's daemons see them. The agent's sandbox has its own, which do not
//! follow when one of the host's is made read-only.

use std::path::Path;

/// The mounts of systemd.
pub(super) const OF_HOST: &str = "/proc/1/mountinfo";

/// Whether a directory is on a read-only mount or file system, according to a `mountinfo` file.
pub(super) fn is_read_only(mountinfo: &str, directory: &Path) -> bool {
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
