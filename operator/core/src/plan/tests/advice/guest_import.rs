//! The reasons around a host that joins with its guests. n3 joins n1 and n2.

use super::case::{Case, blocked, outdated};
use crate::plan::tests::guest_import::{importing, set_storages};
use crate::plan::tests::world::World;
use crate::pve::guest_import::ImportState;
use crate::reason::Cause;

const NAS: &str = "nfs: nas\n\tserver s\n";

fn set_cluster_storages(world: &mut World, more: &str) {
    set_storages(world, 1, more);
    set_storages(world, 2, more);
}

pub(super) fn cases() -> Vec<Case> {
    let joined = || World::running(3, &[0]);
    let finish = |w: &mut World| w.host(3).import.state = ImportState::Idle;
    vec![
        blocked(Cause::GuestsOnJoiner, importing(), |w| w.host(3).import.is_requested = false)
            .fix("set `spec.importGuests`", |w| w.host(3).import.is_requested = true),
        blocked(Cause::ImportConflict, importing(), |w| w.host(2).guests = [100].into())
            .fix("restore it under a free ID", |w| w.host(3).guests = [101, 102].into()),
        blocked(Cause::ImportConflict, importing(), |w| set_cluster_storages(w, "dir: tank\n"))
            .fix("give it another ID on the host", |w| set_storages(w, 3, "zfspool: other\n")),
        blocked(Cause::ImportConflict, importing(), |w| set_storages(w, 3, NAS))
            .fix("Add a missing shared storage", |w| set_cluster_storages(w, NAS))
            .fix("Disable a storage", |w| set_storages(w, 3, &format!("{NAS}\tdisable\n"))),
        blocked(Cause::ImportPending, joined(), |w| {
            w.host(3).import.state = ImportState::Pending;
        })
        .fix("the agent writes them", finish),
        blocked(Cause::ImportFailed, joined(), |w| {
            w.host(3).import.state = ImportState::Failed("an ID is taken".to_owned());
        })
        .fix("Remove the cause", finish),
        outdated("ImportUnsafe", importing(), |w| _ = w.host(3).guests.insert(102))
            .wait("plans the join again"),
    ]
}
