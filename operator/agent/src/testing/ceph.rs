//! The Ceph of the in-memory host: the recorded answers of a real cluster, in which the host has osd.2.

use std::time::Duration;

use super::FakeHost;
use crate::ports::{Ceph, CommandError};

macro_rules! recorded {
    ($name:literal) => {
        include_str!(concat!("../../../../e2e/ceph/recorded/", $name, ".json"))
    };
}

/// The state of osd.2, and the faults of `ceph`.
#[derive(Debug, Default)]
pub struct FakeCeph {
    pub is_up: bool,
    pub is_unit_active: bool,
    pub has_noout: bool,
    /// Calls with this word take effect, but time out.
    pub hangs_at: Option<&'static str>,
}

impl Ceph for FakeHost {
    fn run_ceph(&self, arguments: &[&str]) -> Result<String, CommandError> {
        let ceph = &mut self.world().ceph;
        let output = match arguments {
            ["quorum_status", _] => recorded!("quorum_status"),
            ["mgr", "dump", _] => recorded!("mgr-dump"),
            ["fs", "dump", _] => recorded!("fs-dump"),
            ["osd", "dump", _] => match (ceph.is_up, ceph.has_noout) {
                (true, false) => recorded!("osd-dump.up"),
                (true, true) => recorded!("osd-dump.up.noout"),
                (false, false) => recorded!("osd-dump.down"),
                (false, true) => recorded!("osd-dump.down.noout"),
            },
            ["osd", verb @ ("set-group" | "unset-group"), "noout", "osd.2"] => {
                ceph.has_noout = *verb == "set-group";
                ""
            }
            ["osd", "ok-to-stop", "2"] => "",
            other => panic!("no answer was recorded for {other:?}"),
        };
        if ceph.hangs_at.is_some_and(|word| arguments.contains(&word)) {
            return Err(CommandError::TimedOut(Duration::from_secs(20)));
        }
        Ok(output.to_owned())
    }

    fn runs_ceph_daemon(&self, daemon: &str) -> bool {
        daemon == "osd.2" && self.world().ceph.is_unit_active
    }
}

impl FakeHost {
    /// Gives the host a running osd.2.
    pub fn start_osd(&self) {
        let mut world = self.world();
        world.ceph_services.insert("osd.2".to_owned());
        world.ceph.is_up = true;
        world.ceph.is_unit_active = true;
    }
}
