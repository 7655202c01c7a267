//! Erases a cluster from the history of a host that was removed from it.

use std::collections::BTreeSet;

use pvecm_core::pve::history::paths::Item;

use super::error::HistoryError;
use super::recorder::Recorder;
use super::store::{Cause, State, Store};
use super::transaction::CONF;
use crate::ports::Host;

/// Begins the history again. The versions of a guest with a lost write stay, because no other node may
/// have them. A history without a corosync.conf has nothing of a cluster, so a second call erases nothing.
pub(crate) fn erase_cluster(host: &Host) -> Result<(), HistoryError> {
    let Some(store) = Store::open_existing(host).transpose()? else { return Ok(()) };
    store.begin()?;
    if store.current(CONF)?.is_none() {
        return Ok(());
    }
    let lost = store.select("id IN (SELECT version FROM loss)", [])?;
    let guests: BTreeSet<u32> = lost.iter().filter_map(|it| Item::of(&it.path).guest()).collect();
    for path in store.paths()? {
        if !Item::of(&path).guest().is_some_and(|id| guests.contains(&id)) {
            store.0.execute("DELETE FROM version WHERE path = ?", [&path])?;
        }
    }
    store.0.execute("DELETE FROM loss WHERE version NOT IN (SELECT id FROM version)", [])?;
    store.0.execute("DELETE FROM shortened WHERE path NOT IN (SELECT path FROM version)", [])?;
    // Another serial makes the running recorder read the store again.
    let serial = store.state()?.serial + 1;
    let complete_since = host.clock.time().as_second();
    store.commit(&State { serial, complete_since, ..State::default() })?;
    if let Err(error) = Recorder::record_now(host, Cause::First) {
        tracing::debug!(%error, "the new history begins with the next change of /etc/pve");
    }
    Ok(())
}
