//! Sets up root's SSH access between the nodes, as Proxmox VE's tools do (facts/pve.md 1.3, 1.7).
//! Root's key goes into the cluster's `authorized_keys`, and the host key into the node's
//! `ssh_known_hosts`. Migration, replication and the boot check depend on this.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::{OpenOptionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use pvecm_core::ids::Digest;
use pvecm_core::node::root_keys::{Revocation, RootKey, key_data, key_digest};

use super::atomic_file::read_optional;
use super::authority;
use super::boot_query::asks_only;
use super::cluster_file::read_cluster_file;
use super::command::{in_own_unit, run, run_within};
use super::lock_directory::take;
use super::pmxcfs::RealPmxcfs;
use crate::ports::{Arrival, FileOperation, HostError, SshTrust};

/// The timeout for `pvecm updatecerts`, which gives up by itself after 80 s (facts/pve.md 1.10).
/// A start of pveproxy runs that command too.
const UPDATE_TIMEOUT: Duration = Duration::from_secs(90);

/// The cluster-wide lock under which a node adds its keys. The nodes of a new cluster all do that
/// at once, and `pvecm updatecerts` rewrites the shared `authorized_keys` without a lock.
const LOCK: &str = "pvecm-ssh-keys";
const LOCK_TIMEOUT_MS: u64 = 60_000;

/// Proxmox VE holds this lock while it changes its authority or signs with it, and waits as long for it.
const AUTHORITY_LOCK: &str = "domain-pve-root-ca";
const AUTHORITY_TIMEOUT_MS: u64 = 10_000;

/// Implements [`SshTrust`]: manages root's key, the host key and the cluster's key files.
#[derive(Debug, Clone)]
pub struct NodeTrust {
    cluster: RealPmxcfs,
    ssh: PathBuf,
    machine_key: PathBuf,
    tool: PathBuf,
    systemctl: PathBuf,
    /// Builds the command that runs `pvecm`.
    begin: fn(&Path) -> Command,
}

impl NodeTrust {
    /// Creates the adapter with the standard paths.
    pub fn new(cluster: RealPmxcfs) -> Self {
        Self {
            cluster,
            ssh: "/root/.ssh".into(),
            machine_key: "/etc/ssh/ssh_host_rsa_key.pub".into(),
            tool: "/usr/bin/pvecm".into(),
            systemctl: "systemctl".into(),
            begin: in_own_unit,
        }
    }

    fn authorized(&self) -> PathBuf {
        self.cluster.root().join("priv/authorized_keys")
    }

    fn own(&self) -> PathBuf {
        self.ssh.join("authorized_keys")
    }

    fn known(&self) -> PathBuf {
        self.cluster.root().join("nodes").join(self.cluster.hostname()).join("ssh_known_hosts")
    }

    /// This host's line for `ssh_known_hosts`. `pvecm` writes it without a newline.
    fn known_hosts_line(&self) -> Result<String, HostError> {
        let key = read(&self.machine_key)?;
        let mut words = key.split_whitespace();
        let (kind, body) = words.next().zip(words.next()).ok_or(HostError::InvalidHostKey)?;
        Ok(format!("{} {kind} {body}\n", self.cluster.hostname()))
    }

    fn check(&self) -> Result<bool, HostError> {
        let root = read(&self.ssh.join("id_rsa.pub"))?;
        let authorized = text(read_cluster_file(&self.authorized())?)?;
        let known = text(read_optional(&self.known())?)?;
        let linked = fs::read_link(self.own()).is_ok_and(|target| target == self.authorized());
        let is_authorized = merged(&authorized, &root) == authorized
            && without_restriction(&authorized, &root) == authorized;
        Ok(linked && is_authorized && known.trim_end() == self.known_hosts_line()?.trim_end())
    }

    /// Removes this host's `authorized_keys` entry with a forced command, left from when the host
    /// was removed as dead. `pvecm` compares only the key data and would keep the restriction.
    fn lift_restriction(&self) -> Result<(), HostError> {
        let authorized = text(read_cluster_file(&self.authorized())?)?;
        let root = text(read_optional(&self.ssh.join("id_rsa.pub"))?)?;
        write_if_changed(
            &self.cluster,
            &self.authorized(),
            &without_restriction(&authorized, &root),
        )
    }

    /// Generates root's key on a host without `pvecm`. That takes seconds, and needs no lock.
    fn ensure_root_key(&self) -> Result<(), HostError> {
        let key = self.ssh.join("id_rsa");
        let public = self.ssh.join("id_rsa.pub");
        fs::create_dir_all(&self.ssh)?;
        if !public.exists() {
            let mut keygen = Command::new("ssh-keygen");
            let comment = format!("root@{}", self.cluster.hostname());
            keygen.args(["-q", "-t", "rsa", "-b", "4096", "-N", "", "-C", &comment, "-f"]);
            keygen.arg(key);
            run(keygen).map_err(|error| error.of("ssh-keygen"))?;
        }
        Ok(())
    }

    /// Sets up the keys on a host without `pvecm`. Certificates are skipped, because the daemons
    /// that need them are missing too.
    fn without_pvecm(&self) -> Result<(), HostError> {
        let public = self.ssh.join("id_rsa.pub");
        let mut keys = text(read_cluster_file(&self.authorized())?)?;
        let linked = fs::read_link(self.own()).is_ok_and(|target| target == self.authorized());
        if !linked {
            keys = merged(&keys, &text(read_optional(&self.own())?)?);
        }
        let keys = merged(&keys, &read(&public)?);
        write_if_changed(&self.cluster, &self.authorized(), &keys)?;
        write_if_changed(&self.cluster, &self.known(), &self.known_hosts_line()?)?;
        if !linked {
            self.link()?;
        }
        Ok(())
    }

    /// Links root's `authorized_keys` to the cluster's file, and keeps the old file as a backup.
    fn link(&self) -> io::Result<()> {
        let kept = self.ssh.join("authorized_keys.org");
        if fs::symlink_metadata(self.own()).is_ok() {
            fs::rename(self.own(), kept)?;
        }
        symlink(self.authorized(), self.own())
    }

    fn kept(&self) -> PathBuf {
        self.ssh.join("authorized_keys.kept")
    }

    /// Runs `pvecm updatecerts`. After a join, `--force` replaces the host's old certificates with
    /// ones from the cluster's CA.
    fn with_pvecm(&self, arrival: Arrival) -> Result<(), HostError> {
        let mut update = (self.begin)(&self.tool);
        update.arg("updatecerts");
        if arrival == Arrival::Joined {
            update.arg("--force");
        }
        run_within(update, UPDATE_TIMEOUT).map_err(|error| error.of("pvecm updatecerts"))?;
        // Before pve-cluster 8.0.6, the tool writes the host key only to priv/known_hosts.
        if read_optional(&self.known())?.is_none() {
            write_if_changed(&self.cluster, &self.known(), &self.known_hosts_line()?)?;
        }
        if !self.has_certificate() {
            return Err(HostError::NodeCertificateMissing(self.certificate()));
        }
        Ok(())
    }

    fn certificate(&self) -> PathBuf {
        self.known().with_file_name("pve-ssl.pem")
    }

    /// A failed run of openssl can leave an empty file.
    fn has_certificate(&self) -> bool {
        let files = [self.certificate(), self.certificate().with_extension("key")];
        files.iter().all(|path| fs::metadata(path).is_ok_and(|file| file.len() > 0))
    }
}

impl SshTrust for NodeTrust {
    fn is_shared(&self) -> bool {
        self.check().unwrap_or(false) && (!self.tool.exists() || self.has_certificate())
    }

    fn share(&self, arrival: Arrival) -> BoxFuture<'_, Result<(), HostError>> {
        async move {
            if !self.tool.exists() {
                self.ensure_root_key()?;
            }
            let _lock = take(self.cluster.root(), LOCK, LOCK_TIMEOUT_MS)?;
            self.lift_restriction()?;
            if self.tool.exists() { self.with_pvecm(arrival) } else { self.without_pvecm() }?;
            if self.check()? { Ok(()) } else { Err(HostError::KeysStillMissing) }
        }
        .boxed()
    }

    fn reload_daemons(&self) -> Result<(), HostError> {
        if !self.tool.exists() {
            return Ok(());
        }
        let mut daemons = Command::new(&self.systemctl);
        daemons.args(["reload-or-restart", "pvedaemon", "pveproxy"]);
        run_within(daemons, UPDATE_TIMEOUT)
            .map_err(|error| error.of("systemctl reload-or-restart pvedaemon pveproxy"))
    }

    fn reissue_authority(&self, keep: &dyn Fn(&[u8]) -> io::Result<()>) -> Result<(), HostError> {
        let path = self.cluster.root().join(authority::FILE);
        let old = read(&path)?;
        keep(old.as_bytes())?;
        // Since pve-cluster 9.1.8, this renews the authority. It takes the authority's lock itself.
        if self.tool.exists() {
            let _keys = take(self.cluster.root(), LOCK, LOCK_TIMEOUT_MS)?;
            if let Err(error) = self.with_pvecm(Arrival::Formed) {
                tracing::warn!(%error, "pvecm has failed before the reissue of the authority");
            }
        }
        let lock = take(self.cluster.root(), AUTHORITY_LOCK, AUTHORITY_TIMEOUT_MS)?;
        if read(&path)? != old {
            return Ok(());
        }
        let new = authority::reissued(self.cluster.root())?;
        if !lock.is_own() {
            return Err(io::Error::other(format!("lost Proxmox VE's lock {AUTHORITY_LOCK}")).into());
        }
        Ok(self.cluster.put(&path, new.as_bytes())?)
    }

    fn root_key(&self) -> Option<Digest> {
        key_digest(&fs::read_to_string(self.ssh.join("id_rsa.pub")).ok()?)
    }

    fn keep_keys(&self, keys: &[RootKey]) -> io::Result<()> {
        let Some(bytes) = read_cluster_file(&self.authorized())? else { return Ok(()) };
        let nodes = fs::read_dir(self.cluster.root().join("nodes"))?.flatten();
        let own = &self.cluster.hostname();
        let others: Vec<_> = nodes
            .filter_map(|entry| entry.file_name().into_string().ok())
            .filter(|name| name != own)
            .map(|name| Revocation::of_peer(&name, own, keys))
            .collect();
        let options = asks_only();
        let is_kept = |line: &&[u8]| {
            let line = String::from_utf8_lossy(line);
            !line.starts_with(&options) && !others.iter().any(|other| other.matches(&line))
        };
        let kept: Vec<_> = bytes.split_inclusive(|byte| *byte == b'\n').filter(is_kept).collect();
        let mut file = File::options()
            .create(true)
            .write(true)
            .truncate(true)
            .mode(0o600)
            .open(self.kept())?;
        file.write_all(&kept.concat())?;
        file.sync_all()
    }

    fn take_kept_keys(&self) -> io::Result<()> {
        match fs::rename(self.kept(), self.own()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result,
        }
    }
}

/// Returns `keys` without the restricted entries of `key`.
fn without_restriction(keys: &str, key: &str) -> String {
    let options = asks_only();
    let is_it = |line: &&str| line.starts_with(&options) && key_data(line) == key_data(key);
    keys.split_inclusive('\n').filter(|line| !is_it(line)).collect()
}

/// Returns `keys` with the missing lines of `more` appended.
fn merged(keys: &str, more: &str) -> String {
    let mut all = keys.to_owned();
    for line in more.lines().filter(|line| !line.trim().is_empty()) {
        let is_there = all.lines().any(|known| match key_data(line) {
            Some(key) => key_data(known) == Some(key),
            None => known == line,
        });
        if !is_there {
            if !all.is_empty() && !all.ends_with('\n') {
                all.push('\n');
            }
            all.push_str(line);
            all.push('\n');
        }
    }
    all
}

/// Writes a file only if it differs, because each write is replicated to every node.
fn write_if_changed(cluster: &RealPmxcfs, path: &Path, contents: &str) -> Result<(), HostError> {
    if text(read_optional(path)?)? == contents {
        return Ok(());
    }
    fs::create_dir_all(path.parent().unwrap_or(path))?;
    cluster.put(path, contents.as_bytes()).map_err(FileOperation::Write.of(path.display()))
}

fn read(path: &Path) -> Result<String, HostError> {
    fs::read_to_string(path).map_err(FileOperation::Read.of(path.display()))
}

fn text(bytes: Option<Vec<u8>>) -> Result<String, HostError> {
    String::from_utf8(bytes.unwrap_or_default()).map_err(HostError::KeyFileNotUtf8)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A fake host in a directory, with a root key and a host key.
    fn machine(root: &Path) -> NodeTrust {
        let trust = NodeTrust {
            cluster: RealPmxcfs::new(root.join("pve"), "n2".to_owned()),
            ssh: root.join("ssh"),
            machine_key: root.join("host.pub"),
            tool: root.join("pvecm"),
            systemctl: root.join("systemctl"),
            begin: |tool| Command::new(tool),
        };
        fs::create_dir_all(root.join("pve/priv")).unwrap();
        fs::create_dir_all(root.join("ssh")).unwrap();
        fs::write(root.join("ssh/id_rsa.pub"), "ssh-rsa AAAAn2 root@n2\n").unwrap();
        fs::write(root.join("host.pub"), "ssh-rsa AAAAhost root@build\n").unwrap();
        trust
    }

    fn share(trust: &NodeTrust, arrival: Arrival) -> Result<(), HostError> {
        futures::executor::block_on(trust.share(arrival))
    }

    #[test]
    fn keys_are_added_once_and_existing_ones_are_kept() {
        let root = tempfile::tempdir().unwrap();
        let trust = machine(root.path());
        let at = |path: &str| fs::read_to_string(root.path().join(path)).unwrap();
        fs::write(root.path().join("pve/priv/authorized_keys"), "ssh-rsa AAAAn1 root@n1").unwrap();
        fs::write(root.path().join("ssh/authorized_keys"), "# mine\nssh-ed25519 AAAAme me\n")
            .unwrap();
        assert!(!trust.is_shared());
        share(&trust, Arrival::Joined).unwrap();
        let keys =
            "ssh-rsa AAAAn1 root@n1\n# mine\nssh-ed25519 AAAAme me\nssh-rsa AAAAn2 root@n2\n";
        assert_eq!(at("pve/priv/authorized_keys"), keys);
        assert_eq!(at("pve/nodes/n2/ssh_known_hosts"), "n2 ssh-rsa AAAAhost\n");
        assert_eq!(at("ssh/authorized_keys"), keys, "root must use the cluster's file");
        assert_eq!(at("ssh/authorized_keys.org"), "# mine\nssh-ed25519 AAAAme me\n");
        assert!(trust.is_shared());
        share(&trust, Arrival::Joined).unwrap();
        assert_eq!(at("pve/priv/authorized_keys"), keys);
    }

    #[test]
    fn detects_missing_keys() {
        let root = tempfile::tempdir().unwrap();
        let trust = machine(root.path());
        share(&trust, Arrival::Formed).unwrap();
        for (path, other) in [
            ("pve/priv/authorized_keys", "ssh-rsa AAAAn1 root@n1\n"),
            ("pve/nodes/n2/ssh_known_hosts", "n2 ssh-rsa AAAAold\n"),
        ] {
            let before = fs::read_to_string(root.path().join(path)).unwrap();
            fs::write(root.path().join(path), other).unwrap();
            assert!(!trust.is_shared(), "{path}");
            fs::write(root.path().join(path), before).unwrap();
            assert!(trust.is_shared(), "{path}");
        }
        let known = root.path().join("pve/nodes/n2/ssh_known_hosts");
        fs::write(known, "n2 ssh-rsa AAAAhost").unwrap();
        assert!(trust.is_shared(), "pvecm writes no newline");
        fs::remove_file(root.path().join("ssh/authorized_keys")).unwrap();
        assert!(!trust.is_shared(), "root has no authorized_keys");
    }

    #[test]
    fn restriction_is_lifted_when_a_dead_node_rejoins() {
        let root = tempfile::tempdir().unwrap();
        let trust = machine(root.path());
        share(&trust, Arrival::Joined).unwrap();
        let path = root.path().join("pve/priv/authorized_keys");
        let options = asks_only();
        let other = format!("{options} ssh-rsa AAAAn3 root@n3\n");
        fs::write(&path, format!("{other}{options} ssh-rsa AAAAn2 root@n2\n")).unwrap();
        assert!(!trust.is_shared(), "the key is restricted");
        share(&trust, Arrival::Joined).unwrap();
        let keys = fs::read_to_string(&path).unwrap();
        assert_eq!(keys, format!("{other}ssh-rsa AAAAn2 root@n2\n"));
        assert!(trust.is_shared());
    }

    /// Root's `authorized_keys` is a link into /etc/pve, which dangles after the host has left.
    #[test]
    fn administrators_keep_ssh_access_to_a_removed_host() {
        let root = tempfile::tempdir().unwrap();
        let trust = machine(root.path());
        share(&trust, Arrival::Joined).unwrap();
        let options = asks_only();
        let kept_keys = "ssh-ed25519 AAAAme me@desk\nssh-rsa AAAAn2 root@n2\n";
        let all = format!("{kept_keys}ssh-rsa AAAAn1 root@n1\n{options} ssh-rsa AAAAn9 root@n9\n");
        fs::create_dir_all(root.path().join("pve/nodes/n1")).unwrap();
        fs::write(root.path().join("pve/priv/authorized_keys"), all).unwrap();
        trust.keep_keys(&[]).unwrap();
        let own = root.path().join("ssh/authorized_keys");
        assert!(own.is_symlink(), "the link must stay until the host has left");
        fs::remove_dir_all(root.path().join("pve")).unwrap();
        trust.take_kept_keys().unwrap();
        assert_eq!(fs::read_to_string(&own).unwrap(), kept_keys);
        trust.take_kept_keys().unwrap();
        assert!(own.exists(), "a second run must change nothing");
    }

    #[test]
    fn a_host_that_leaves_drops_the_keys_of_renamed_members() {
        let root = tempfile::tempdir().unwrap();
        let trust = machine(root.path());
        assert_eq!(trust.root_key(), key_digest("AAAAn2"));
        fs::create_dir_all(root.path().join("pve/nodes/n1")).unwrap();
        let own = "ssh-rsa AAAAn2 root@pve\n";
        fs::write(trust.authorized(), format!("ssh-rsa AAAAn1 root@pve\n{own}")).unwrap();
        let digest = key_digest("AAAAn1").unwrap();
        trust.keep_keys(&[RootKey { node: "n1".to_owned(), machine_id: None, digest }]).unwrap();
        assert_eq!(fs::read_to_string(trust.kept()).unwrap(), own);
    }

    fn with_tool(root: &Path, does: &str) -> NodeTrust {
        use std::os::unix::fs::PermissionsExt as _;
        let trust = machine(root);
        fs::write(&trust.tool, format!("#!/bin/sh\n{does}\n")).unwrap();
        fs::set_permissions(&trust.tool, fs::Permissions::from_mode(0o755)).unwrap();
        trust
    }

    #[test]
    fn host_key_is_published_when_an_older_pvecm_omits_it() {
        let root = tempfile::tempdir().unwrap();
        let keys = "pve/priv/authorized_keys";
        let own = "ssh/authorized_keys";
        let does = format!(
            "cd {}; cp ssh/id_rsa.pub {keys}; ln -s $PWD/{keys} {own}",
            root.path().display()
        );
        let trust = with_tool(root.path(), &does);
        write_certificate(root.path(), "certificate");
        share(&trust, Arrival::Joined).unwrap();
        assert!(trust.is_shared());
    }

    fn write_certificate(root: &Path, content: &str) {
        fs::create_dir_all(root.join("pve/nodes/n2")).unwrap();
        fs::write(root.join("pve/nodes/n2/pve-ssl.key"), "key").unwrap();
        fs::write(root.join("pve/nodes/n2/pve-ssl.pem"), content).unwrap();
    }

    #[test]
    fn ssh_keys_without_a_node_certificate_are_not_enough() {
        let root = tempfile::tempdir().unwrap();
        share(&machine(root.path()), Arrival::Joined).unwrap();
        let trust = with_tool(root.path(), "true");
        assert!(!trust.is_shared());
        let error = share(&trust, Arrival::Joined).unwrap_err().to_string();
        assert!(error.ends_with("nodes/n2/pve-ssl.pem"), "{error}");
        write_certificate(root.path(), "");
        assert!(!trust.is_shared());
        write_certificate(root.path(), "certificate");
        assert!(trust.is_shared());
    }

    #[test]
    fn runs_pvecm_when_installed_and_reports_its_failure() {
        let root = tempfile::tempdir().unwrap();
        let arguments = root.path().join("said");
        let trust =
            with_tool(root.path(), &format!("echo \"$@\" >>{}\nexit 3", arguments.display()));
        let refused = share(&trust, Arrival::Joined).unwrap_err().to_string();
        assert!(refused.starts_with("pvecm updatecerts: exit status: 3"), "{refused}");
        share(&trust, Arrival::Formed).unwrap_err();
        assert_eq!(fs::read_to_string(arguments).unwrap(), "updatecerts --force\nupdatecerts\n");
        assert!(!trust.is_shared());
    }

    #[test]
    fn the_reload_of_the_daemons_has_finished_when_it_returns() {
        let root = tempfile::tempdir().unwrap();
        let done = root.path().join("reloaded");
        let script = format!("case \"$*\" in *--no-block*) ;; *) touch {} ;; esac", done.display());
        let trust = with_tool(root.path(), &script);
        symlink(&trust.tool, &trust.systemctl).unwrap();
        trust.reload_daemons().unwrap();
        assert!(done.exists());
    }

    #[test]
    fn kept_keys_have_their_unknown_options_and_bytes_that_are_not_utf8() {
        let root = tempfile::tempdir().unwrap();
        let trust = machine(root.path());
        fs::create_dir_all(root.path().join("pve/nodes/n2")).unwrap();
        let keys = b"future=\"x\" ssh-future AAAAme ren\xe9\n";
        fs::write(trust.authorized(), keys).unwrap();
        trust.keep_keys(&[]).unwrap();
        assert_eq!(fs::read(trust.kept()).unwrap(), keys);
        assert!(matches!(share(&trust, Arrival::Joined), Err(HostError::KeyFileNotUtf8(_))));
        assert_eq!(fs::read(trust.authorized()).unwrap(), keys);
    }

    /// Reissues an authority beside a `pvecm` that does this in /etc/pve, and returns the new one.
    fn reissue(does: &str) -> Result<String, HostError> {
        let root = tempfile::tempdir().unwrap();
        let pve = root.path().join("pve");
        let trust = with_tool(root.path(), &format!("cd {}; {does}", pve.display()));
        let create = "mkdir nodes; openssl req -x509 -nodes -days 1 -subj /CN=Cluster -newkey ec \
            -pkeyopt ec_paramgen_curve:P-256 -keyout priv/pve-root-ca.key -out pve-root-ca.pem";
        let mut shell = Command::new("sh");
        shell.current_dir(&pve).args(["-ec", create]);
        run(shell).unwrap();
        let old = fs::read(pve.join(authority::FILE)).unwrap();
        let backup = root.path().join("backup");
        trust.reissue_authority(&|bytes| fs::write(&backup, bytes))?;
        let new = read(&pve.join(authority::FILE))?;
        assert_ne!(new.as_bytes(), old);
        assert_eq!(fs::read(backup).unwrap(), old);
        Ok(new)
    }

    #[test]
    fn the_authority_is_left_to_a_pvecm_that_renews_it() {
        assert_eq!(reissue("echo \"$*\" >pve-root-ca.pem").unwrap(), "updatecerts\n");
    }

    #[test]
    fn beside_an_older_pvecm_the_authority_is_reissued_under_proxmoxs_lock() {
        assert!(reissue("true").unwrap().contains("BEGIN CERTIFICATE"));
        let error = reissue("mkdir priv/lock/domain-pve-root-ca").unwrap_err().to_string();
        assert!(error.contains("priv/lock/domain-pve-root-ca"), "{error}");
    }
}
