//! Edits the host's files, and changes the kernel with `ip`. It never runs `ifreload`, which would also
//! apply other people's edits, and briefly deletes an interface's addresses when the first one changes.

use std::fs::{self, File};
use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use pvecm_core::net::host_files::{HOSTS, KernelStep};
use pvecm_core::situation::uses::Table;
use pvecm_crds::bootstrap::{BOOTSTRAP_PATH, Bootstrap};

use super::atomic_file::{read_optional, replace_file};
use super::command::{in_own_unit, run, run_within};
use super::netlink;
use super::pmxcfs::lock_file;
use super::services::{is_enabled, systemctl_on};
use super::{search, server};
use crate::ports::{CommandError, FileMetadata, FileOperation, HostError, HostSettings};

/// The host allows edits while this file exists.
pub const ALLOWS_EDITS: &str = "/etc/pvecm-agent/allow-host-edits";
const INTERFACES_LOCK: &str = "/etc/network/.pve-interfaces.lock";
/// They derive the management network from the host's address when they start.
const FIREWALLS: [&str; 2] = ["pve-firewall", "proxmox-firewall"];
/// They read the host's name when they start, as pvedaemon and pveproxy do.
const NAMED: [&str; 6] =
    ["pvestatd", "pvescheduler", "spiceproxy", "pve-ha-lrm", "pve-ha-crm", "postfix"];
/// Writes the address of the web interface to the console's greeting.
const BANNER: &str = "/usr/bin/pvebanner";
/// The first of the characters that stand for single bytes.
const RAW_BYTES: u32 = 0x10_FE00;

/// Implements [`HostSettings`] for the local machine.
#[derive(Debug)]
pub struct RealSettings;

impl HostSettings for RealSettings {
    fn allows_edits(&self) -> bool {
        Path::new(ALLOWS_EDITS).exists()
    }

    fn read_text(&self, path: &str) -> io::Result<Option<String>> {
        let bytes = read_optional(Path::new(path))?;
        if path == HOSTS {
            return Ok(bytes.as_deref().map(decode));
        }
        let text = bytes.map(String::from_utf8).transpose();
        text.map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
    }

    fn list_directory(&self, path: &str) -> Vec<String> {
        let entries = fs::read_dir(path).into_iter().flatten().flatten();
        // The entry's own type needs no access to a mount point such as /etc/pve, which may hang.
        let readable = entries.filter(|entry| {
            entry.file_type().is_ok_and(|kind| kind.is_dir())
                || fs::metadata(entry.path()).is_ok_and(|file| file.is_file() || file.is_dir())
        });
        readable.filter_map(|entry| entry.file_name().into_string().ok()).collect()
    }

    fn write_text(&self, path: &str, text: &str) -> io::Result<()> {
        let bytes = if path == HOSTS { encode(text) } else { text.into() };
        let path = &fs::canonicalize(path).unwrap_or_else(|_| path.into());
        let directory = path.parent().unwrap_or(path);
        let known = fs::metadata(path);
        if !text.is_empty() {
            fs::create_dir_all(directory)?;
            return replace_file(path, &bytes, known.map_or(0o644, |it| it.permissions().mode()));
        }
        known.map_or(Ok(()), |_| {
            fs::remove_file(path).and_then(|()| File::open(directory)?.sync_all())
        })
    }

    fn metadata(&self, path: &str) -> Option<FileMetadata> {
        let file = fs::metadata(path).ok().filter(fs::Metadata::is_file)?;
        Some(FileMetadata { bytes: file.len(), mode: file.permissions().mode() & 0o777 })
    }

    fn set_mode(&self, path: &str, mode: u32) -> io::Result<()> {
        fs::set_permissions(path, fs::Permissions::from_mode(mode))
    }

    fn lock_interfaces(&self) -> io::Result<Box<dyn Send>> {
        fs::create_dir_all("/etc/network")?;
        Ok(Box::new(lock_file(INTERFACES_LOCK, Instant::now() + Duration::from_secs(10))?))
    }

    fn change_kernel(&self, step: &KernelStep) -> Result<(), HostError> {
        match step {
            KernelStep::Link { interface, up } => {
                ip(&["link", "set", "dev", interface, if *up { "up" } else { "down" }])
            }
            KernelStep::Mtu { interface, bytes } => {
                ip(&["link", "set", "dev", interface, "mtu", &bytes.to_string()])
            }
            KernelStep::AddAddress { interface, address } => {
                ip(&["address", "replace", &address.to_string(), "dev", interface])
            }
            KernelStep::RemoveAddress { interface, address } => {
                if netlink::addresses()?.iter().all(|it| it.ip != address.addr()) {
                    return Ok(());
                }
                keeping_secondaries(interface, || {
                    ip(&["address", "delete", &address.to_string(), "dev", interface])
                })
            }
            // This is the form in which ifupdown2 sets it, so its next reload changes nothing.
            KernelStep::Gateway { interface, address } => ip(&[
                "route",
                "replace",
                "default",
                "via",
                &address.to_string(),
                "dev",
                interface,
                "proto",
                "kernel",
                "onlink",
            ]),
            KernelStep::Hostname(name) => Ok(nix::unistd::sethostname(name)?),
        }
    }

    fn refresh_daemons(&self, has_new_name: bool) -> Result<(), HostError> {
        let units = FIREWALLS
            .iter()
            .chain(NAMED.iter().filter(|_| has_new_name))
            .map(|name| format!("{name}.service"));
        let mut results: Vec<_> = units
            .filter(|unit| is_enabled(unit))
            .map(|unit| systemctl_on("try-reload-or-restart", &unit))
            .collect();
        let banner = Path::new(BANNER);
        results.extend(
            banner.exists().then(|| run(in_own_unit(banner)).map_err(|error| error.of(BANNER))),
        );
        results.into_iter().collect()
    }

    fn is_lookup_slow(&self, address: IpAddr) -> Result<bool, HostError> {
        let mut command = Command::new("getent");
        command.arg("hosts").arg(address.to_string());
        is_slow(command).map_err(|error| error.of(format!("getent hosts {address}")))
    }

    fn visit_files(&self, visit: &mut dyn FnMut(&str, &str)) -> io::Result<()> {
        search::visit_files(&search::ROOTS, visit)
    }

    fn is_as_shipped(&self, path: &str) -> bool {
        search::is_as_shipped(path)
    }

    fn kernel_table(&self, table: Table) -> io::Result<String> {
        search::kernel_table(table)
    }

    fn api_server(&self) -> Vec<SocketAddr> {
        let text = fs::read(BOOTSTRAP_PATH).unwrap_or_default();
        let Ok(bootstrap) = serde_yaml::from_slice::<Bootstrap>(&text) else { return Vec::new() };
        let endpoints = server::endpoints(&bootstrap);
        endpoints.iter().filter_map(|endpoint| endpoint.to_socket_addrs().ok()?.next()).collect()
    }
}

/// The resolver accepts a comment in any encoding. A byte that is no UTF-8 becomes a character for
/// private use, which [`encode`] turns back.
fn decode(bytes: &[u8]) -> String {
    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        let invalid = chunk.invalid().iter();
        text.extend(invalid.filter_map(|byte| char::from_u32(RAW_BYTES + u32::from(*byte))));
    }
    text
}

fn encode(text: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    for c in text.chars() {
        match u32::from(c).checked_sub(RAW_BYTES).map(u8::try_from) {
            Some(Ok(byte @ 0x80..)) => bytes.push(byte),
            Some(_) | None => bytes.extend(c.encode_utf8(&mut [0; 4]).bytes()),
        }
    }
    bytes
}

/// A lookup that finds nothing exits with an error, and has answered too.
fn is_slow(lookup: Command) -> Result<bool, CommandError> {
    match run_within(lookup, Duration::from_secs(1)) {
        Ok(()) | Err(CommandError::Failed { .. }) => Ok(false),
        Err(CommandError::TimedOut(_)) => Ok(true),
        Err(error @ CommandError::Io(_)) => Err(error),
    }
}

fn ip(arguments: &[&str]) -> Result<(), HostError> {
    let mut command = Command::new("ip");
    command.args(arguments);
    run(command).map_err(|error| error.of(format!("ip {}", arguments.join(" "))))
}

/// By default, the kernel deletes a network's other addresses and its routes with the first address.
fn keeping_secondaries(
    interface: &str,
    delete: impl FnOnce() -> Result<(), HostError>,
) -> Result<(), HostError> {
    let setting = format!("/proc/sys/net/ipv4/conf/{interface}/promote_secondaries");
    let write =
        |value: &[u8]| fs::write(&setting, value).map_err(FileOperation::Write.of(&setting));
    let before = fs::read(&setting).map_err(FileOperation::Read.of(&setting))?;
    write(b"1")?;
    delete().and(write(&before))
}

/// Stops the timer that each start of the unit for host edits arms.
pub fn stop_edit_timer() -> Result<(), HostError> {
    systemctl_on("stop", "pvecm-agent-host-edit.timer")
}

#[cfg(test)]
mod tests {
    use pvecm_core::net::host_files::INTERFACES;

    use super::*;

    #[test]
    fn sourced_files_are_read_to_any_depth() {
        let directory = tempfile::Builder::new().prefix("network").tempdir().unwrap();
        let root = directory.path().to_str().unwrap();
        fs::create_dir(format!("{root}/deep")).unwrap();
        for (name, bytes) in [
            ("first", &b"source first\nsource-directory deep\n"[..]),
            ("binary", b"\xff"),
            ("deep/second", b"auto lo\n"),
            ("deep/second.old", b"auto lo\n"),
        ] {
            fs::write(format!("{root}/{name}"), bytes).unwrap();
        }
        let main = [(INTERFACES, format!("source {root}/*\n"))].into();
        let files = RealSettings.with_sourced_files(main);
        let sourced: Vec<_> = files.keys().filter_map(|path| path.strip_prefix(root)).collect();
        assert_eq!(sourced, ["/deep/second", "/first"]);
    }

    #[test]
    fn a_comment_in_another_encoding_keeps_its_bytes() {
        let bytes = b"10.0.0.1 n1 # B\xfcro, B\xc3\xbcro\n";
        assert!(decode(bytes).starts_with("10.0.0.1 n1 # B"));
        assert_eq!(encode(&decode(bytes)), bytes);
    }

    #[test]
    fn a_lookup_that_cannot_start_does_not_count_as_fast() {
        assert!(is_slow(Command::new("/nonexistent/getent")).is_err());
    }
}
