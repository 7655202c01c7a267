//! Reads what the search for an address or a name covers: files on the host's disk, and the kernel's tables.

use std::io::{self, BufRead as _, BufReader, Read as _};
use std::process::{Command, Stdio};
use std::{fs, path::Path};

use pvecm_core::situation::uses::Table;
use walkdir::WalkDir;

use super::command::{TIMEOUT, output_within, transient_unit};

pub(super) const ROOTS: [&str; 2] = ["/etc", "/var/spool/cron/crontabs"];
const MOST_FILES: usize = 50_000;
const MOST_FILE_BYTES: u64 = 1 << 20;
const MOST_TABLE_BYTES: u64 = 4 << 20;

/// Follows no link. Skips /etc/pve, and what is no text.
pub(super) fn visit_files(roots: &[&str], visit: &mut dyn FnMut(&str, &str)) -> io::Result<()> {
    let is_wanted = |entry: &walkdir::DirEntry| {
        entry.path() != Path::new("/etc/pve") && entry.file_name() != ".git"
    };
    let walk = |root| WalkDir::new(root).into_iter().filter_entry(is_wanted).flatten();
    let mut files = roots.iter().flat_map(walk).filter(|entry| entry.file_type().is_file());
    for entry in files.by_ref().take(MOST_FILES) {
        let is_small = entry.metadata().is_ok_and(|file| file.len() <= MOST_FILE_BYTES);
        let bytes = is_small.then(|| fs::read(entry.path()).ok()).flatten();
        if let Some(bytes) = bytes.filter(|bytes| !bytes.contains(&0)) {
            visit(&entry.path().to_string_lossy(), &String::from_utf8_lossy(&bytes));
        }
    }
    files
        .next()
        .map_or(Ok(()), |_| Err(io::Error::other(format!("it has more than {MOST_FILES} files"))))
}

/// dpkg keeps the MD5 sum of each configuration file in its list of packages.
pub(super) fn is_as_shipped(path: &str) -> bool {
    let shipped = || {
        let mut lines = BufReader::new(fs::File::open("/var/lib/dpkg/status").ok()?).lines();
        let start = format!(" {path} ");
        let sum =
            lines.find_map(|line| Some(line.ok()?.strip_prefix(&start)?.get(..32)?.to_owned()))?;
        let mut command = Command::new("md5sum");
        command.arg(path);
        Some(output_within(command, TIMEOUT).ok()?.starts_with(&sum))
    };
    shipped().unwrap_or(false)
}

/// The packet filter and the owners of sockets need capabilities that the agent lacks. A packet filter
/// whose program is missing or fails has no rules.
pub(super) fn kernel_table(table: Table) -> io::Result<String> {
    let (mut command, script) = match table {
        Table::Routes => (Command::new("env"), "ip -oneline route show table all"),
        Table::Rules => (Command::new("env"), "ip -4 rule; ip -6 rule; true"),
        Table::PacketFilter => {
            (transient_unit(), "iptables-save; ip6tables-save; nft list ruleset; true")
        }
        Table::Sockets => (transient_unit(), "ss -Hlntup"),
    };
    command.args(["timeout", "20", "sh", "-c", script]);
    let mut child =
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
    let mut bytes = Vec::new();
    let read = child.stdout.take().map(|pipe| pipe.take(MOST_TABLE_BYTES).read_to_end(&mut bytes));
    let status = child.wait()?;
    read.transpose()?;
    if !status.success() && (bytes.len() as u64) < MOST_TABLE_BYTES {
        return Err(io::Error::other(format!("`{script}` has failed ({status})")));
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_small_text_files_are_read_and_no_link_is_followed() {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir(root.path().join("below")).unwrap();
        fs::write(root.path().join("below/text"), b"caf\xe9").unwrap();
        fs::write(root.path().join("binary"), b"a\0b").unwrap();
        fs::write(root.path().join("large"), "a".repeat(2 << 20)).unwrap();
        std::os::unix::fs::symlink(root.path(), root.path().join("loop")).unwrap();
        let mut seen = Vec::new();
        let roots = [root.path().to_str().unwrap(), "/nonexistent"];
        visit_files(&roots, &mut |path, _| seen.push(path.to_owned())).unwrap();
        assert_eq!(seen, [format!("{}/below/text", roots[0])]);
    }
}
