//! Gives the core's rule for guests what this host knows: a guest's present configuration, its
//! process and its lock. `history/survey.rs` asks the other nodes.

use std::io;

use pvecm_core::pve::history::guest::{Timeline, Whereabouts};

use crate::ports::{ConfLock, Host};

/// A guest whose configuration is in the directory of `owner`.
pub(crate) fn present(host: &Host, id: u32, owner: &str) -> io::Result<Timeline> {
    for kind in ["qemu-server", "lxc"] {
        let path = format!("nodes/{owner}/{kind}/{id}.conf");
        if let Some(content) = host.guest_files.read_path(&path)? {
            return Ok(Timeline::of_file(id, &path, &content));
        }
    }
    Ok(Timeline::on_node(id, owner))
}

/// The guests that run on this host.
pub(crate) fn own_whereabouts(host: &Host) -> Whereabouts {
    let mut whereabouts = Whereabouts::default();
    whereabouts.running.insert(host.machine.hostname(), host.guests.running_guests());
    whereabouts
}

/// Takes Proxmox VE's lock on one of this host's guests. Without the lock, the guest counts as busy.
pub(crate) fn lock(host: &Host, id: u32, path: &str) -> (Option<Box<dyn ConfLock>>, Whereabouts) {
    let lock = host.guests.lock_guest(path).ok();
    let mut whereabouts = Whereabouts::default();
    if lock.is_none() {
        whereabouts.busy.insert(id);
    }
    (lock, whereabouts)
}
