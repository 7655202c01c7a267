//! What a restore leaves to the administrator: the saved files that it only shows, and the packages.

use pvecm_core::ids::text::shell;

use crate::host::saved_files::document::{Document, Texts, is_network, is_restored};

/// What the files at or below these paths are for.
const SUBJECTS: [(&str, &[&str]); 9] = [
    ("Routing with FRR, which SDN and a mesh for Ceph use", &["/etc/frr/"]),
    ("iSCSI, whose targets know the initiator's name", &["/etc/iscsi/"]),
    ("NVMe over Fabrics, whose targets know the host's NQN", &["/etc/nvme/"]),
    ("Multipath", &["/etc/multipath"]),
    ("The ID maps of containers", &["/etc/subuid", "/etc/subgid"]),
    ("Hook scripts and other snippets", &["/var/lib/vz/snippets/"]),
    ("Mail", &["/etc/postfix/", "/etc/aliases"]),
    ("NFS exports", &["/etc/exports"]),
    ("Mounts and kernel settings", &["/etc/", "/usr/"]),
];
/// The packages without which a saved setting has no effect.
const PACKAGES: [&str; 9] = [
    "ceph-mds",
    "ceph-mon",
    "ceph-osd",
    "frr",
    "libsasl2-modules",
    "multipath-tools",
    "nfs-kernel-server",
    "nvme-cli",
    "open-iscsi",
];
const ACCOUNTS: &str = "/etc/passwd";
/// ifupdown2 runs the rest of a line with one of these options.
const COMMAND_OPTIONS: [&str; 6] = ["pre-up", "up", "post-up", "pre-down", "down", "post-down"];

/// One line for each task. `read` returns a present file, and `is_installed` knows the present packages.
pub(super) fn tasks(
    saved: &Document,
    read: impl Fn(&str) -> String,
    is_installed: impl Fn(&str) -> bool,
) -> Vec<String> {
    let mut differing: Vec<&str> = Vec::new();
    for (path, text) in &saved.files {
        if !is_restored(path) && path != ACCOUNTS && *text != read(path) {
            differing.push(path);
        }
    }
    let mut tasks = Vec::new();
    for (subject, prefixes) in SUBJECTS {
        let is_its = |path: &mut &str| prefixes.iter().any(|prefix| path.starts_with(prefix));
        let paths: Vec<&str> = differing.extract_if(.., is_its).collect();
        if !paths.is_empty() {
            tasks.push(format!("{subject}: {}", paths.join(", ")));
        }
    }
    let present = read(ACCOUNTS);
    let mut lost = accounts(saved.files.get(ACCOUNTS).map_or("", String::as_str));
    lost.retain(|name| !accounts(&present).contains(name));
    if !lost.is_empty() {
        tasks.push(format!(
            "Linux accounts for the realm pam, whose passwords were not saved: {}",
            lost.join(", ")
        ));
    }
    let mut missing = PACKAGES.to_vec();
    missing.retain(|package| saved.packages.contains(*package) && !is_installed(package));
    if missing.extract_if(.., |package| package.starts_with("ceph-")).count() > 0 {
        tasks.push(
            "Ceph: run `pveceph install`. Once this node is a member, `ceph-volume lvm activate --all` \
             starts its OSDs with their data. Remove its former monitor, and create it again"
                .to_owned(),
        );
    }
    if !missing.is_empty() {
        tasks.push(format!("Packages: run `apt install {}`", shell::line(&missing)));
    }
    tasks
}

/// The accounts of people, which have an ID from 1000 on.
fn accounts(passwd: &str) -> Vec<&str> {
    let mut names = Vec::new();
    for line in passwd.lines() {
        let id = line.split(':').nth(2).and_then(|id| id.parse::<u32>().ok());
        if id.is_some_and(|id| (1000..60_000).contains(&id)) {
            names.extend(line.split(':').next());
        }
    }
    names
}

/// Whoever was root on the former installation has chosen these lines.
pub(super) fn commands_warning(files: &Texts) -> Option<String> {
    let lines =
        files.iter().filter(|(path, _)| is_network(path)).flat_map(|(_, text)| text.lines());
    let is_command =
        |line: &&str| COMMAND_OPTIONS.contains(&line.split_whitespace().next().unwrap_or_default());
    let scripts = files.get("/etc/vzdump.conf").into_iter().flat_map(|text| text.lines());
    let scripts = scripts.filter(|line| line.starts_with("script:"));
    let commands: Vec<&str> = lines.filter(is_command).chain(scripts).map(str::trim).collect();
    (!commands.is_empty()).then(|| {
        format!(
            "These lines will run as root. After a break-in, they may be the intruder's, so answer no:\n  {}",
            commands.join("\n  ")
        )
    })
}
