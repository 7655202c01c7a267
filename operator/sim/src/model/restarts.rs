//! `systemctl restart pve-cluster`, as an administrator or a package upgrade runs it.

use super::{Mode, World};
use crate::invariants::causes::Cause;

impl World {
    /// Restarts pmxcfs on a member or a standalone host. /etc/pve is unmounted for some seconds.
    pub fn restart_pve_cluster(&mut self, at: usize) {
        let host = &self.hosts[at];
        let is_service = match host.mode {
            Mode::Down => false,
            Mode::Local => !host.runs_local_pmxcfs,
            // If the restarts of all members overlap, the real pmxcfs loses writes too.
            Mode::Cluster => host.daemon.iter().flat_map(|daemon| &daemon.members).all(|member| {
                self.hosts[*member].mode == Mode::Cluster
                    && self.hosts[*member].db.version == host.db.version
            }),
        };
        if !is_service {
            return;
        }
        self.disturb("pve-cluster is restarted", at);
        self.record_cause(Cause::Reload(at));
        self.record("pmxcfs restarted", at);
        self.end_pmxcfs(at);
        let job = self.next_number();
        self.hosts[at].pmxcfs_restart = Some(job);
        let wait = self.feature_rng.between(1_000, 9_000);
        self.later(wait, move |world| {
            if world.hosts[at].pmxcfs_restart.take_if(|pending| *pending == job).is_some() {
                world.start_pmxcfs(at);
            }
        });
    }
}
