//! Keeps the cluster's memory on disk, so that it outlasts the API objects (ADR 34).

use std::io;

use pvecm_crds::host::ClusterMemory;

use crate::components::env::Env;
use crate::host::small_file;
use crate::ports::{DiskFile, Host};

/// The memory that this host has.
#[derive(Debug, Default)]
pub(crate) struct Memory {
    stored: Option<ClusterMemory>,
    /// A write that fails is repeated in each iteration, and logged once.
    has_failed: bool,
}

impl Memory {
    /// Reads the file. If it is of no use, the other hosts still have the memory.
    pub fn load(host: &Host) -> Self {
        let stored = small_file::read_json(host, DiskFile::ClusterMemory).or_fail();
        let stored = stored.unwrap_or_else(|error| {
            tracing::warn!(%error, "this host does not remember the cluster's earlier settings");
            None
        });
        Self { stored, has_failed: false }
    }

    pub const fn stored(&self) -> Option<&ClusterMemory> {
        self.stored.as_ref()
    }

    /// Stores the memory in this host's claim, and forgets it once the host has left its cluster.
    pub fn update(&mut self, env: &Env) {
        let wanted = match env.api.cluster().and_then(|claim| claim.memory.as_ref()) {
            Some(given) => Some(given),
            None if self.stored.is_some() && has_left(env) => None,
            None => return,
        };
        if wanted == self.stored.as_ref() {
            return;
        }
        let result = write(&env.host, wanted);
        match &result {
            Ok(()) => self.stored = wanted.cloned(),
            Err(_) if self.has_failed => {}
            Err(error) => tracing::warn!(%error, "cannot store the cluster's memory"),
        }
        self.has_failed = result.is_err();
    }
}

/// Only a mounted /etc/pve shows that the host has no cluster.
fn has_left(Env { state, silence, .. }: &Env) -> bool {
    state.mounted && !silence.is_any() && state.pmxcfs_conf.is_none() && state.disk_conf.is_none()
}

fn write(host: &Host, memory: Option<&ClusterMemory>) -> io::Result<()> {
    match memory {
        Some(memory) => host.disk.replace(DiskFile::ClusterMemory, &serde_json::to_vec(memory)?),
        None => host.disk.remove(DiskFile::ClusterMemory),
    }
}

#[cfg(test)]
mod tests {
    use pvecm_compat::{MEMORY_RELEASES, stored};
    use pvecm_crds::cases::lost;
    use serde_json::json;

    use super::*;
    use crate::testing::FakeHost;

    #[test]
    fn the_memory_of_a_released_agent_round_trips() {
        for release in MEMORY_RELEASES {
            let released = stored(release, "memory.json");
            let host = FakeHost::fresh().host();
            host.disk.replace(DiskFile::ClusterMemory, released.as_bytes()).unwrap();
            let loaded = json!(Memory::load(&host).stored());
            assert_eq!(lost(&serde_json::from_str(&released).unwrap(), &loaded), [""; 0]);
        }
    }
}
