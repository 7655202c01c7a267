//! Reads Proxmox VE's HA status files in /etc/pve, and controls HA through `ha-manager`
//! (facts/pve.md 7).

use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;
use std::{fs, io};

use futures::FutureExt;
use futures::future::BoxFuture;
use pvecm_core::ids::NodeName;
use pvecm_core::pve::ha::HaFiles;

use super::cluster_file::read_cluster_file;
use super::command::{in_own_unit, run};
use super::services::{is_enabled, systemctl_on};
use super::system_info::HostName;
use crate::ports::{HighAvailability, HostError};

const TOOL: &str = "/usr/sbin/ha-manager";
/// A placeholder for a file that exists but cannot be read. It is not valid JSON, so it never
/// parses as a status.
const UNREADABLE: &str = "unreadable";
/// The daemons in the order in which they stop: an LRM may need the CRM to freeze its guests.
const DAEMONS: [(&str, &str); 2] = [
    ("pve-ha-lrm.service", "/usr/sbin/pve-ha-lrm"),
    ("pve-ha-crm.service", "/usr/sbin/pve-ha-crm"),
];
/// The `lrm_status` of a removed node. The node's own last file cannot stay: with the mode
/// `maintenance` in it, the CRM would never forget the node.
const REMOVED_LRM_STATUS: &str =
    r#"{"mode":"shutdown","results":{},"state":"wait_for_agent_lock","timestamp":1}"#;

/// Implements [`HighAvailability`] for this host.
#[derive(Debug, Clone)]
pub struct HaManager {
    root: PathBuf,
    hostname: HostName,
}

impl HaManager {
    /// Creates the adapter for a pmxcfs mount point and a host name.
    pub fn new(root: impl Into<PathBuf>, hostname: impl Into<HostName>) -> Self {
        Self { root: root.into(), hostname: hostname.into() }
    }

    fn text(&self, path: &str) -> Option<String> {
        let bytes = match read_cluster_file(&self.root.join(path)) {
            Ok(bytes) => bytes?,
            Err(error) if error.kind() == io::ErrorKind::NotADirectory => return None,
            Err(_) => return Some(UNREADABLE.to_owned()),
        };
        Some(String::from_utf8(bytes).unwrap_or_else(|_| UNREADABLE.to_owned()))
    }
}

impl HighAvailability for HaManager {
    fn files(&self) -> HaFiles {
        let host = &self.hostname.get();
        HaFiles {
            manager_status: self.text("ha/manager_status"),
            crm_commands: self.text("ha/crm_commands"),
            lrm_status: self.text(&format!("nodes/{host}/lrm_status")),
            agent_lock: self.root.join(format!("priv/lock/ha_agent_{host}_lock")).exists(),
            manager_lock: self.root.join("priv/lock/ha_manager_lock").exists(),
            node: host.clone(),
            now_secs: UNIX_EPOCH.elapsed().ok().and_then(|now| now.as_secs().try_into().ok()),
        }
    }

    fn disarm(&self) -> BoxFuture<'_, Result<(), HostError>> {
        // `freeze` keeps every guest as it is. `ignore` would let administrators move guests.
        async { crm_command(&["disarm-ha", "freeze"]) }.boxed()
    }

    fn arm(&self) -> BoxFuture<'_, Result<(), HostError>> {
        async { crm_command(&["arm-ha"]) }.boxed()
    }

    fn set_maintenance(&self, node: &str, is_on: bool) -> Result<(), HostError> {
        crm_command(&["node-maintenance", if is_on { "enable" } else { "disable" }, node])
    }

    fn stop_daemons(&self) -> BoxFuture<'_, Result<(), HostError>> {
        async {
            for (unit, program) in DAEMONS {
                if Path::new(program).exists() {
                    systemctl_on("stop", unit)?;
                }
            }
            Ok(())
        }
        .boxed()
    }

    fn start_daemons(&self) -> BoxFuture<'_, Result<(), HostError>> {
        async {
            for (unit, _) in DAEMONS.into_iter().rev() {
                if is_enabled(unit) {
                    systemctl_on("start", unit)?;
                }
            }
            Ok(())
        }
        .boxed()
    }

    fn keep_lrm_status(&self, node: &NodeName) -> io::Result<()> {
        let directory = self.root.join("nodes").join(node.as_str());
        // Not `create_dir_all`: pmxcfs does not mount over a directory that has entries.
        match fs::create_dir(&directory) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
            Ok(()) | Err(_) => {}
        }
        // The CRM fails its round on a half-written file.
        let temporary = directory.join("lrm_status.tmp");
        fs::write(&temporary, REMOVED_LRM_STATUS)?;
        fs::rename(temporary, directory.join("lrm_status"))
    }

    fn drop_lrm_status(&self, node: &NodeName) -> io::Result<()> {
        let path = format!("nodes/{node}/lrm_status");
        if self.text(&path).as_deref() != Some(REMOVED_LRM_STATUS) {
            return Ok(());
        }
        let removed = fs::remove_file(self.root.join(path))
            .and_then(|()| fs::remove_dir(self.root.join("nodes").join(node.as_str())));
        // Errors are expected: another agent may have removed it first, or a new node of the same
        // name may use the directory.
        let harmless = [io::ErrorKind::NotFound, io::ErrorKind::DirectoryNotEmpty];
        removed.or_else(|error| if harmless.contains(&error.kind()) { Ok(()) } else { Err(error) })
    }
}

/// Queues a command for the CRM.
fn crm_command(arguments: &[&str]) -> Result<(), HostError> {
    if !Path::new(TOOL).exists() {
        return Err(HostError::HaManagerMissing);
    }
    let mut command = in_own_unit(Path::new(TOOL));
    command.arg("crm-command").args(arguments);
    run(command)
        .map_err(|error| error.of(format!("ha-manager crm-command {}", arguments.join(" "))))
}

#[cfg(test)]
mod tests {
    use pvecm_core::pve::ha::{Ha, HaState};

    use super::*;

    #[test]
    fn reads_only_this_hosts_status_files() {
        let root = tempfile::tempdir().unwrap();
        let put = |path: &str, text: &str| {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        let manager = HaManager::new(root.path(), "n1".to_owned());
        let state = || Ha::read(&manager.files()).state;
        assert_eq!(state(), HaState::Absent);
        put("nodes/n2/lrm_status", r#"{"state":"active","mode":"active"}"#);
        assert_eq!(state(), HaState::Absent);
        put("nodes/n1/lrm_status", r#"{"state":"active","mode":"active"}"#);
        put("priv/lock/ha_agent_n1_lock/x", "");
        assert_eq!(state(), HaState::Active);
        assert!(manager.files().agent_lock);
        put("ha/manager_status/x", "a directory cannot be read");
        assert_eq!(state(), HaState::Unknown);
    }

    #[test]
    fn only_the_placeholder_of_a_removed_node_is_ever_deleted() {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir(root.path().join("nodes")).unwrap();
        let manager = HaManager::new(root.path(), "n1".to_owned());
        let n3 = "n3".parse().unwrap();
        let directory = root.path().join("nodes/n3");
        manager.keep_lrm_status(&n3).unwrap();
        assert_eq!(
            Ha::read(&HaManager::new(root.path(), "n3".to_owned()).files()).state,
            HaState::Idle
        );
        manager.drop_lrm_status(&n3).unwrap();
        assert!(!directory.exists());
        manager.drop_lrm_status(&n3).unwrap();

        manager.keep_lrm_status(&n3).unwrap();
        fs::write(directory.join("pve-ssl.pem"), "").unwrap();
        manager.drop_lrm_status(&n3).unwrap();
        assert!(directory.join("pve-ssl.pem").exists());
        fs::write(directory.join("lrm_status"), r#"{"state":"active"}"#).unwrap();
        manager.drop_lrm_status(&n3).unwrap();
        assert!(directory.join("lrm_status").exists());
    }

    /// FUSE has hidden the open file, and has not renamed the new one yet.
    #[test]
    fn a_status_file_that_is_being_replaced_is_unknown() {
        let root = tempfile::tempdir().unwrap();
        let directory = root.path().join("ha");
        fs::create_dir(&directory).unwrap();
        for name in [".fuse_hidden0000000200000001", "manager_status.tmp.1234"] {
            fs::write(directory.join(name), "{}").unwrap();
        }
        let files = HaManager::new(root.path(), "n1".to_owned()).files();
        assert_eq!(Ha::read(&files).state, HaState::Unknown);
        assert_eq!(files.crm_commands, None);
    }
}
