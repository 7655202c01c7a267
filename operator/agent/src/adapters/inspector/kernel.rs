//! Finds the kernel that the next boot would start. Proxmox VE writes no /run/reboot-required.

use std::fs;
use std::path::Path;

/// `proxmox-boot-tool kernel pin` writes these. The first takes precedence.
const PINS: [&str; 2] = ["etc/kernel/next-boot-pin", "etc/kernel/proxmox-boot-pin"];

/// The running kernel and the next one, if they differ.
pub(super) fn differing(root: &Path) -> Option<(String, String)> {
    let line = |path: &str| {
        Some(fs::read_to_string(root.join(path)).ok()?.lines().next()?.trim().to_owned())
    };
    let name = |entry: fs::DirEntry| {
        Some(entry.file_name().to_str()?.strip_prefix("vmlinuz-")?.to_owned())
    };
    let installed: Vec<String> =
        fs::read_dir(root.join("boot")).ok()?.flatten().filter_map(name).collect();
    let pinned = PINS.into_iter().filter_map(line).find(|pin| installed.contains(pin));
    let numbers = |version: &String| {
        version.split(['.', '-']).map_while(|it| it.parse().ok()).collect::<Vec<u32>>()
    };
    let next = pinned.or_else(|| installed.into_iter().max_by_key(numbers))?;
    line("proc/sys/kernel/osrelease")
        .filter(|running| *running != next)
        .map(|running| (running, next))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_kernel_boots_unless_one_is_pinned() {
        let root = tempfile::tempdir().unwrap();
        let write = |path: &str, text: &str| {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        write("proc/sys/kernel/osrelease", "6.8.12-9-pve\n");
        write("boot/vmlinuz-6.8.12-9-pve", "");
        assert_eq!(differing(root.path()), None);
        write("boot/vmlinuz-6.8.12-10-pve", "");
        assert_eq!(differing(root.path()).unwrap().1, "6.8.12-10-pve");
        write(PINS[1], "6.8.12-9-pve\n");
        assert_eq!(differing(root.path()), None);
    }
}
