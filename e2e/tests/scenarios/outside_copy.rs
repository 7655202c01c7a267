//! The outside copy, and a rebuild from it. Except in `real_storage`, a tmpfs stands in for the share.

mod cluster;
mod from_git;
mod old_disks;
mod one_sheet;
mod real_storage;
mod rehearsal;
mod single_host;

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use pvecm_e2e::{Host, Lab, Level, Options, agents, binaries, command};

use crate::support::wait_for;

const GUIDE: &str = include_str!("../../../operator/docs/guides/rebuild.md");
pub const MOUNT: &str = "mount -t tmpfs nas /mnt/pve/nas";
const COPIES: &str = "ls /mnt/pve/nas/pvecm-copies/*/*";
const ENABLE: &str = "pvecmctl copy enable nas";
const RESTORE: &str = "pvecmctl copy restore copy.tar --sheet sheet.txt";
const RELEASE: &str = "pvecmctl copy release-guests";
const SECRET: &str = "correct-horse-battery";
const FILES: &str = "cd /etc/pve; sha256sum nodes/*/*/*.conf firewall/* user.cfg storage.cfg priv/storage/* pve-root-ca.pem";
/// The start of a guest creates these files.
const NO_GUEST_HAS_RUN: &str = "! ls /run/qemu-server/*.pid && ! ls /run/lxc/*.pid";

/// Creates a guest that starts at boot, a user, a secret, and a storage that is not mounted.
pub fn furnish(host: &Host<'_>) -> Result<()> {
    host.sh(&format!(
        "qm create 100 --name web --onboot 1 --memory 32 --scsi0 local:1
         mkdir -p /mnt/pve/nas /etc/pve/priv/storage; cd /etc/pve
         printf 'nfs: nas\\n\\tpath /mnt/pve/nas\\n\\tserver 192.0.2.9\\n\\texport /pve\\n' > storage.cfg
         echo 'user:operator@pve:1:0::::::' > user.cfg; echo '[RULES]' > firewall/100.fw
         echo {SECRET} > priv/storage/pbs.pw"
    ))
    .map(drop)
}

/// A single host with the agent.
fn furnished(options: Options) -> Result<Lab> {
    let lab = Lab::up(Options { hosts: 1, level: Level::Hosts, ..options }, &mut |_| ())?;
    furnish(&lab.host("n1")?)?;
    agents::put(&lab.host("n1")?, &binaries::package()?)?;
    wait_for(&lab, "n1", "pvecmctl host-files show")?;
    Ok(lab)
}

/// Creates the volumes that this node's guests name, as a restore of their disks would.
fn return_disks(host: &Host<'_>) -> Result<()> {
    host.sh(r"cat /etc/pve/local/*/*.conf | sed -n 's/^[a-z0-9]*: local:\([^,]*\),size=\([0-9]*G\).*/\1 \2/p' |
        while read -r name size; do
            test -e /var/lib/vz/images/$name || pvesm alloc local ${name%/*} ${name#*/} $size
        done")
        .map(drop)
}

/// The sheet's numbered lines in lower case, with other spaces and line breaks.
fn typed_from_paper(sheet: &str) -> String {
    let lines: String = sheet.lines().filter(|line| line.contains(" Line ")).collect();
    let characters: Vec<char> = lines.to_lowercase().replace(['#', ' '], "").chars().collect();
    characters.chunks(7).flat_map(|chunk| chunk.iter().chain(&[' ', '\n'])).collect()
}

/// Runs a command of the guide on a terminal, and says yes to every question.
fn types(host: &Host<'_>, line: &str) -> Result<()> {
    output_of_typing(host, line).map(drop)
}

fn output_of_typing(host: &Host<'_>, line: &str) -> Result<String> {
    ensure!(GUIDE.contains(line), "the guide lacks `{line}`");
    let script = format!("{line}; echo exit code $?");
    let terminal = ["timeout", "400", "script", "--quiet", "--command", &script, "/dev/null"];
    let output =
        command::run_with_input(host.command(&terminal)?.env("NO_COLOR", "1"), &b"y\n".repeat(12))?;
    println!("$ {line}\n{}", output.trim_start_matches("y\r\n"));
    ensure!(output.contains("exit code 0"), "`{line}` has failed");
    Ok(output)
}

/// All that the administrator has after the loss.
struct Saved {
    copy: Vec<u8>,
    sheet: String,
}

impl Saved {
    /// Also leaves both in `target/tmp/NAME`, and opens the copy there with the standard tools.
    fn take(host: &Host<'_>, name: &str) -> Result<Self> {
        let copy =
            BASE64_STANDARD.decode(host.sh(&format!("base64 -w0 $({COPIES} -t | head -1)"))?)?;
        ensure!(!String::from_utf8_lossy(&copy).contains(SECRET), "the copy is readable");
        let sheet = host.sh("cat sheet.txt")?;
        let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
        fs::create_dir_all(&directory)?;
        fs::write(directory.join("copy.tar"), &copy)?;
        fs::write(directory.join("sheet.txt"), &sheet)?;
        let open = crate::support::script_under(GUIDE, "## Open a copy by hand")?;
        let script = format!("rm -rf etc agent\n{open}\ngrep {SECRET} etc/pve/priv/storage/pbs.pw");
        command::run(Command::new("sh").args(["-ec", &script]).current_dir(directory))?;
        Ok(Self { copy, sheet })
    }

    fn put(&self, host: &Host<'_>) -> Result<()> {
        host.write_file("/root/copy.tar", &self.copy, 0o600)?;
        host.write_file("/root/sheet.txt", self.sheet.as_bytes(), 0o600)
    }
}
