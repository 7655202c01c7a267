//! Rotates the authkey on this host. The new key is staged next to the active one, and the old key
//! is kept until the rotation ends.
//!
//! This module owns the key files. Keys leave the agent only encrypted, and status reports contain
//! only fingerprints.

use std::fs::File;
use std::io::Read;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pvecm_core::change::Probe;
use pvecm_core::ids::Fingerprint;
use pvecm_core::node::ledger::Pending;
use pvecm_core::node::state::HostState;
use pvecm_core::protocol::{Key, Keys};
use zeroize::Zeroizing;

use crate::observe::fingerprint;
use crate::ports::{ConfLock, DiskFile, Host};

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
pub fn read(host: &Host, file: DiskFile) -> Result<Option<Secret>, String> {
    let key = host.disk.read(file).map_err(|error| format!("cannot read the authkey: {error}"))?;
    Ok(key.map(Zeroizing::new))
}

/// Returns the fingerprints of the active and the staged key before a rotation, or `None` if one is
/// missing.
#[must_use]
pub fn laid(host: &Host) -> Option<Keys> {
    let old = fingerprint(host, DiskFile::Authkey)?;
    let new = fingerprint(host, DiskFile::NewAuthkey)?;
    Some(Keys { old, new, lies: Some(Key::Old) })
}

/// Returns the key fingerprints of a running rotation, noting whether the old or the new key is now
/// installed as corosync's authkey.
#[must_use]
pub fn installed(host: &Host, keys: Option<&Keys>) -> Option<Keys> {
    let keys = *keys?;
    let found = fingerprint(host, DiskFile::Authkey);
    let lies = [(keys.new, Key::New), (keys.old, Key::Old)];
    let lies = lies.into_iter().find(|(key, _)| found == Some(*key)).map(|(_, key)| key);
    Some(Keys { lies, ..keys })
}

/// Infers that every corosync uses the new key, which corosync does not report. Each daemon reads
/// the key when it reloads, and one with a different key drops out of the ring within seconds.
#[derive(Debug, Default)]
pub struct Proof {
    since_ms: Option<u64>,
}

impl Proof {
    /// Adds the check that the new authkey is in use to the result of the stage's other success
    /// checks (probes), if the stage has that check.
    pub fn judge(
        &mut self,
        pending: &Pending,
        observed: &HostState,
        (probes, now_ms): (Result<(), String>, u64),
    ) -> Result<(), String> {
        if !pending.stage.probes.contains(&Probe::AuthkeyTaken {}) {
            return probes;
        }
        let result = probes.and_then(|()| {
            let lies =
                observed.authkey.is_some() && observed.authkey == pending.keys.map(|keys| keys.new);
            if lies {
                Ok(())
            } else {
                Err("this host does not have the new authkey installed".to_owned())
            }
        });
        if result.is_err() {
            self.since_ms = None;
            return result;
        }
        let since_ms = *self.since_ms.get_or_insert(now_ms);
        if now_ms < since_ms + lifetime_ms(observed) {
            return Err(
                "waiting to confirm that the links stay connected with the new authkey".to_owned()
            );
        }
        Ok(())
    }
}

/// The longest time for which a dead link can still count as connected.
fn lifetime_ms(observed: &HostState) -> u64 {
    let values = observed.corosync.iter().flat_map(|corosync| &*corosync.values);
    let is_time = |key: &str| {
        key.starts_with("runtime.config.totem.interface.") && key.ends_with(".knet_ping_timeout")
    };
    let times = values.filter(|(key, _)| is_time(key)).filter_map(|(_, value)| value.parse().ok());
    times.max().unwrap_or(0)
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
    pub async fn lock(&self, host: &Host, at_most_ms: u64) -> Result<(), String> {
        let lock = host.pmxcfs.lock(at_most_ms).await.map_err(|error| error.to_string())?;
        let mut state = guard(&self.0.lock);
        // Release an unneeded lock only after the mutex, because releasing it may block.
        let surplus = if state.wanted { state.lock.replace(lock) } else { Some(lock) };
        drop(state);
        drop(surplus);
        Ok(())
    }

    /// Hands the lock to the caller, which writes under it and then releases it.
    #[must_use]
    pub fn take_lock(&self) -> Option<Box<dyn ConfLock>> {
        let mut state = guard(&self.0.lock);
        state.wanted = false;
        state.lock.take()
    }

    /// Installs a key for corosync's next start or reload. The copies of both keys are kept.
    pub fn lay(&self, host: &Host, keys: Option<&Keys>, key: Key) -> Result<Key, String> {
        let _files = guard(&self.0.files);
        let keys = keys.ok_or("the stage has no record of the old and the new authkey")?;
        let (wanted, file) = match key {
            Key::Old => (keys.old, DiskFile::OldAuthkey),
            Key::New => (keys.new, DiskFile::NewAuthkey),
        };
        let lies = fingerprint(host, DiskFile::Authkey);
        if lies == Some(wanted) {
            return Ok(key);
        }
        if key == Key::New && lies != Some(keys.old) {
            return Err("this host's authkey was replaced outside the operator".to_owned());
        }
        let bytes = read(host, file)?.filter(|bytes| Fingerprint::of(bytes) == wanted);
        let bytes = bytes.ok_or("the saved copy of the authkey is missing or was changed")?;
        host.disk.replace(DiskFile::Authkey, &bytes).map_err(|error| error.to_string())?;
        Ok(key)
    }

    /// Installs a key on a host without quorum and reloads corosync. Returns the key that is
    /// installed.
    pub fn try_key(&self, host: &Host, keys: Option<&Keys>, key: Key) -> Result<Key, String> {
        // With quorum there are other members, and a reload would make them read their keys too.
        if has_quorum(host) {
            let keys = installed(host, keys)
                .ok_or("the stage has no record of the old and the new authkey")?;
            return keys
                .lies
                .ok_or_else(|| "this host's authkey was replaced outside the operator".to_owned());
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
    pub fn keep(&self, host: &Host, keys: Option<&Keys>, key: Key) -> Result<Key, String> {
        let laid = if keys.is_some() { self.lay(host, keys, key) } else { Ok(key) };
        let _files = guard(&self.0.files);
        laid.and_then(|key| forget(host).map(|()| key))
    }
}

/// Whether this host is currently in the quorate partition.
#[must_use]
pub fn has_quorum(host: &Host) -> bool {
    host.corosync.view().is_some_and(|view| view.quorate)
}

/// Saves a copy of the active key, so that installing the new one needs only a rename.
pub fn set_aside(host: &Host, keys: Option<&Keys>) -> Result<(), String> {
    let keys = keys.ok_or("no new authkey is staged on this host")?;
    let active = read(host, DiskFile::Authkey)?.filter(|key| Fingerprint::of(key) == keys.old);
    let active = active.ok_or("the authkey was replaced just before the stage")?;
    host.disk.replace(DiskFile::OldAuthkey, &active).map_err(|error| error.to_string())
}

/// Deletes the staged key and the copy of the old key.
pub fn forget(host: &Host) -> Result<(), String> {
    for file in [DiskFile::NewAuthkey, DiskFile::OldAuthkey] {
        host.disk
            .remove(file)
            .map_err(|error| format!("cannot delete a copy of the authkey: {error}"))?;
    }
    Ok(())
}
