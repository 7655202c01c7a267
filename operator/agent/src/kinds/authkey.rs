//! Rotates the authkey, and sends it to hosts that join. A new key is staged next to the active one,
//! and the old key is kept until the rotation ends. Keys leave the agent only encrypted, and status
//! reports contain only fingerprints.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pvecm_core::ids::{Fingerprint, HostName};
use pvecm_core::node::precheck::{check_pinned_key, may_be_listed};
use pvecm_core::protocol::{Key, Keys};
use zeroize::Zeroizing;

use crate::host::encryption::seal;
use crate::host::observe::{fingerprint, observe};
use crate::host::operations::remove_authkey_copies;
use crate::ports::{ConfLock, DiskFile, FileOperation, Host};
use crate::stage::error::{ActionError, StageError, not_started};
use crate::stage::task::{EncryptedSecrets, Task};

/// Key bytes that are zeroed on drop.
type Secret = Zeroizing<Vec<u8>>;

/// The key length that Proxmox VE's tools use (facts/pve.md 1.3). corosync accepts 128 to 4096.
const LENGTH: usize = 256;

/// A new key from the kernel's random source.
pub fn random_authkey() -> std::io::Result<Secret> {
    let mut key = Zeroizing::new(vec![0; LENGTH]);
    File::open("/dev/urandom")?.read_exact(&mut key)?;
    Ok(key)
}

/// Reads a key from the disk.
pub fn read(host: &Host, file: DiskFile) -> Result<Option<Secret>, StageError> {
    let key = host.disk.read(file).map_err(FileOperation::Read.of("the authkey"))?;
    Ok(key.map(Zeroizing::new))
}

/// Returns the fingerprints of the active and the staged key before a rotation, or `None` if one is
/// missing.
pub fn laid(host: &Host) -> Option<Keys> {
    let old = fingerprint(host, DiskFile::Authkey)?;
    let new = fingerprint(host, DiskFile::NewAuthkey)?;
    Some(Keys { old, new, lies: Some(Key::Old) })
}

/// Returns the key fingerprints of a running rotation, noting whether the old or the new key is now
/// installed as corosync's authkey.
pub fn installed(host: &Host, keys: Option<&Keys>) -> Option<Keys> {
    let keys = *keys?;
    let found = fingerprint(host, DiskFile::Authkey);
    let lies = [(keys.new, Key::New), (keys.old, Key::Old)];
    let lies = lies.into_iter().find(|(key, _)| found == Some(*key)).map(|(_, key)| key);
    Some(Keys { lies, ..keys })
}

/// The state that the jobs of one rotation share: a mutex for the key files, and Proxmox VE's lock.
#[derive(Clone, Default)]
pub struct Exchange(Arc<Shared>);

#[derive(Default)]
struct Shared {
    /// Serialises access to the key files.
    files: Mutex<()>,
    lock: Mutex<LockState>,
}

#[derive(Default)]
struct LockState {
    wanted: bool,
    lock: Option<Box<dyn ConfLock>>,
}

impl std::fmt::Debug for Exchange {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Exchange")
    }
}

fn guard<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Exchange {
    /// Records that the lock is needed. The job that takes it may start only after it was released.
    pub fn want_lock(&self) {
        guard(&self.0.lock).wanted = true;
    }

    /// Takes Proxmox VE's lock and keeps it, unless it is no longer needed.
    pub async fn lock(&self, host: &Host, at_most_ms: u64) -> Result<(), StageError> {
        let lock = host.pmxcfs.lock(at_most_ms).await?;
        let mut state = guard(&self.0.lock);
        // Release an unneeded lock only after the mutex, because releasing it may block.
        let surplus = if state.wanted { state.lock.replace(lock) } else { Some(lock) };
        drop(state);
        drop(surplus);
        Ok(())
    }

    /// Hands the lock to the caller, which writes under it and then releases it.
    pub fn take_lock(&self) -> Option<Box<dyn ConfLock>> {
        let mut state = guard(&self.0.lock);
        state.wanted = false;
        state.lock.take()
    }

    /// Installs a key for corosync's next start or reload. The copies of both keys are kept.
    pub fn lay(&self, host: &Host, keys: Option<&Keys>, key: Key) -> Result<Key, StageError> {
        let _files = guard(&self.0.files);
        let keys = keys.ok_or(StageError::NoKeyRecord)?;
        let (wanted, file) = match key {
            Key::Old => (keys.old, DiskFile::OldAuthkey),
            Key::New => (keys.new, DiskFile::NewAuthkey),
        };
        let lies = fingerprint(host, DiskFile::Authkey);
        if lies == Some(wanted) {
            return Ok(key);
        }
        if key == Key::New && lies != Some(keys.old) {
            // A key that cannot be read has not been replaced.
            read(host, DiskFile::Authkey)?;
            return Err(StageError::AuthkeyReplacedOutside);
        }
        let bytes = read(host, file)?.filter(|bytes| Fingerprint::of(bytes) == wanted);
        let bytes = bytes.ok_or(StageError::AuthkeyCopyChanged)?;
        host.disk.replace(DiskFile::Authkey, &bytes)?;
        Ok(key)
    }

    /// Installs a key on a host without quorum and reloads corosync. Returns the key that is
    /// installed.
    pub fn try_key(&self, host: &Host, keys: Option<&Keys>, key: Key) -> Result<Key, StageError> {
        // With quorum there are other members, and a reload would make them read their keys too.
        if has_quorum(host) {
            let keys = installed(host, keys).ok_or(StageError::NoKeyRecord)?;
            return keys.lies.ok_or(StageError::AuthkeyReplacedOutside);
        }
        let laid = self.lay(host, keys, key)?;
        if let Err(error) = host.corosync.reload() {
            // A stopped corosync reads the key when it starts.
            tracing::warn!(%error, "cannot reload corosync after replacing the authkey");
        }
        Ok(laid)
    }

    /// Ends the rotation: installs this key and deletes the copies. If a copy cannot be deleted,
    /// the agent retries later.
    pub fn keep(&self, host: &Host, keys: Option<&Keys>, key: Key) -> Result<Key, StageError> {
        let laid = if keys.is_some() { self.lay(host, keys, key) } else { Ok(key) };
        let _files = guard(&self.0.files);
        let key = laid?;
        remove_authkey_copies(host).map_err(FileOperation::Delete.of("a copy of the authkey"))?;
        Ok(key)
    }
}

/// Whether this host is currently in the quorate partition.
pub fn has_quorum(host: &Host) -> bool {
    host.corosync.view().is_some_and(|view| view.quorate)
}

/// Saves a copy of the active key, so that installing the new one needs only a rename.
pub fn set_aside(host: &Host, keys: Option<&Keys>) -> Result<(), StageError> {
    let keys = keys.ok_or(StageError::NoStagedAuthkey)?;
    let active = read(host, DiskFile::Authkey)?.filter(|key| Fingerprint::of(key) == keys.old);
    let active = active.ok_or(StageError::AuthkeyReplacedBefore)?;
    Ok(host.disk.replace(DiskFile::OldAuthkey, &active)?)
}

/// Encrypts the active key for a host that is to join.
pub fn seal_authkey(
    host: &Host,
    task: &Task<'_>,
    to: &HostName,
    recipient: &str,
) -> Result<String, ActionError> {
    let observed = observe(host);
    task.check_parent(&observed)?;
    // A host outside the nodelist is new or was removed, so its public encryption key may
    // legitimately differ from the pinned one.
    if may_be_listed(&task.pending.stage.config.text, to, &observed) {
        check_pinned_key(task.pinned, to, recipient).map_err(not_started)?;
    }
    let key = read(host, DiskFile::Authkey).map_err(not_started)?;
    let key = key.ok_or_else(|| not_started(StageError::NoAuthkey))?;
    seal(recipient, &key).map_err(not_started)
}

/// Installs the key of the cluster that this host is to join.
pub fn receive_authkey(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let authkey = task.secret()?;
    let found = read(host, DiskFile::Authkey).map_err(not_started)?;
    if found.is_some_and(|found| found == authkey) {
        return Ok(());
    }
    if host.corosync.view().is_some() {
        return Err(not_started(StageError::RunsWithOtherAuthkey));
    }
    host.disk.replace(DiskFile::Authkey, &authkey).map_err(not_started)
}

/// Stages a new key and encrypts it for the other members. The key is always new, because the key
/// of an earlier attempt may have reached only some hosts.
pub fn make_authkey(
    host: &Host,
    task: &Task<'_>,
    receivers: &BTreeMap<HostName, String>,
) -> Result<EncryptedSecrets, ActionError> {
    task.check_parent(&observe(host))?;
    receivers
        .iter()
        .try_for_each(|(to, recipient)| check_pinned_key(task.pinned, to, recipient))
        .map_err(not_started)?;
    let key = random_authkey().map_err(not_started)?;
    let seal_for = |(to, recipient): (&HostName, &String)| {
        Ok((to.clone(), seal(recipient, &key).map_err(not_started)?))
    };
    let sealed = receivers.iter().map(seal_for).collect::<Result<_, ActionError>>()?;
    host.disk.replace(DiskFile::NewAuthkey, &key).map_err(not_started)?;
    Ok(sealed)
}

/// Stages the key that another member has generated.
pub fn stage_authkey(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let key = task.secret()?;
    host.disk.replace(DiskFile::NewAuthkey, &key).map_err(not_started)
}
