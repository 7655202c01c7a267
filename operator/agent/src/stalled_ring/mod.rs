//! Keeps a lossy ring moving while a rescue link is being added (ADR 23).
//!
//! Such a ring can stall for minutes (facts/corosync.md 6.5), and then loads no file. corosync answers
//! no request, and one waiting write blocks its whole directory in /etc/pve. The main loop hangs in
//! either, so this runs on its own threads.

mod paths;
mod rescue;
mod turn;
mod watch;

use std::sync::Arc;

use pvecm_core::ids::HostName;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};

use crate::api::ApiUpdate;
use rescue::{Rescue, running};

/// Passes the API server's updates to the main loop, and watches the ring during a rescue.
pub async fn forward(
    mut updates: UnboundedReceiver<ApiUpdate>,
    to_loop: UnboundedSender<ApiUpdate>,
    me: HostName,
) {
    // Dropping this ends the thread.
    let mut watched: Option<(String, Arc<Rescue>)> = None;
    while let Some(update) = updates.recv().await {
        if let ApiUpdate::Changes(changes) = &update {
            let found = changes.iter().find_map(|(name, it)| Some((name, running(it, &me)?)));
            watched = found.map(|(name, rescue)| {
                let same = watched.take().filter(|(known, _)| known == name);
                same.unwrap_or_else(|| (name.clone(), watch::start(rescue)))
            });
        }
        // The receiver is gone only during shutdown.
        let _ = to_loop.send(update);
    }
}
