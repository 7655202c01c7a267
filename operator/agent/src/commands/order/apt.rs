//! Upgrades this node's packages.

use std::fs::{self, File};

use anyhow::{bail, ensure};
use nix::sys::statvfs::statvfs;
use pvecm_core::pve::packages::{Upgrade, kept_files, needed_bytes};
use pvecm_core::rollout::maintenance::orders::Findings;

use super::programs::Programs;

/// Debian's packages create this file. A kernel of Proxmox VE does not.
pub const REBOOT_REQUIRED: &str = "/run/reboot-required";
const MIB: u64 = 1 << 20;
/// pmxcfs stops writing on a full disk, so this much stays free.
const SPARE_BYTES: u64 = 128 * MIB;
/// A kernel with its initramfs.
const KERNEL_BYTES: u64 = 200 * MIB;
const KEEP_EDITED_FILES: [&str; 2] = ["--force-confdef", "--force-confold"];

/// apt would go on with the old lists of a source that fails, and call the node up to date.
pub fn update(programs: &Programs) -> anyhow::Result<()> {
    programs.run("apt-get", &["update", "--error-on=any"]).map(drop)
}

/// Returns the number of packages, unless the upgrade must not run or has no room.
pub fn check(programs: &Programs) -> anyhow::Result<u32> {
    let simulation = programs.run("apt-get", &["--simulate", "dist-upgrade"])?;
    let upgrade = Upgrade::parse(&simulation);
    if let Some(why) = upgrade.obstacle() {
        bail!(why);
    }
    if upgrade.installed.is_empty() {
        return Ok(0);
    }
    let mut show = vec!["show", "--no-all-versions"];
    show.extend(&upgrade.installed);
    let needed = needed_bytes(&programs.output("apt-cache", &show)?) + SPARE_BYTES;
    let has_kernel = upgrade.installed.iter().any(|name| name.contains("-kernel-"));
    let for_boot = has_kernel.then_some(("/boot", KERNEL_BYTES));
    for (path, needed) in [("/usr", needed), ("/var/cache/apt", needed)].into_iter().chain(for_boot)
    {
        let disk = statvfs(path)?;
        let free = disk.blocks_available() * disk.fragment_size();
        ensure!(
            free >= needed,
            "{path} has {} MiB free, and the upgrade needs {} MiB; make room there",
            free / MIB,
            needed.div_ceil(MIB)
        );
    }
    Ok(upgrade.installed.len().try_into()?)
}

/// A node whose installation was interrupted downloads in its turn, when it has no guests.
pub fn download(programs: &Programs) -> anyhow::Result<()> {
    check(programs)?;
    if was_interrupted()? {
        return Ok(());
    }
    upgrade(programs, &["--download-only"])
}

/// Notes the edited files that were kept, also if a package fails afterwards.
pub fn install(programs: &Programs, findings: &mut Findings) -> anyhow::Result<()> {
    let mut log = String::new();
    if was_interrupted()? {
        // If a package fails here, its newer version may cure that. Otherwise apt names it.
        let words = [&KEEP_EDITED_FILES[..], &["--configure", "--pending"]].concat();
        log = programs.run("dpkg", &words).unwrap_or_default();
    }
    // The lists may have been updated since the download.
    findings.packages = check(programs)?;
    let options = KEEP_EDITED_FILES.map(|flag| format!("--option=Dpkg::Options::={flag}"));
    let outcome = upgrade(programs, &options.each_ref().map(String::as_str));
    log += &programs.logged()?;
    findings.kept_files = kept_files(&log).into_iter().take(64).collect();
    // The processor loads its microcode at a boot.
    if log.lines().any(|line| line.starts_with("Setting up ") && line.contains("-microcode ")) {
        File::create(REBOOT_REQUIRED)?;
    }
    outcome
}

/// apt installs nothing while the journal of dpkg has entries.
fn was_interrupted() -> anyhow::Result<bool> {
    Ok(fs::read_dir("/var/lib/dpkg/updates")?.next().is_some())
}

fn upgrade(programs: &Programs, options: &[&str]) -> anyhow::Result<()> {
    let words = ["--yes", "--quiet", "--option=DPkg::Lock::Timeout=300", "dist-upgrade"];
    programs.run("apt-get", &[options, &words].concat()).map(drop)
}
