//! The networks between the hosts, and their partitions.

use std::collections::BTreeSet;

/// The pairs of hosts that cannot reach each other, per network.
#[derive(Debug, Clone, Default)]
pub struct Network {
    cut: BTreeSet<(u8, usize, usize)>,
    /// The pairs that were cut or reconnected since [`Self::take_changes`].
    changes: BTreeSet<(u8, usize, usize)>,
}

impl Network {
    /// Whether two hosts reach each other on a network.
    pub fn connects(&self, network: u8, a: usize, b: usize) -> bool {
        !self.cut.contains(&(network, a.min(b), a.max(b)))
    }

    /// Connects or disconnects two hosts on a network.
    pub fn set(&mut self, network: u8, a: usize, b: usize, connected: bool) {
        let pair = (network, a.min(b), a.max(b));
        let has_changed = if connected { self.cut.remove(&pair) } else { self.cut.insert(pair) };
        self.changes.extend(has_changed.then_some(pair));
    }

    /// Reconnects all hosts.
    pub fn reconnect_all(&mut self) {
        self.changes.append(&mut self.cut);
    }

    /// Returns the network and the hosts of each change since the last call.
    pub fn take_changes(&mut self) -> BTreeSet<(u8, usize, usize)> {
        std::mem::take(&mut self.changes)
    }
}
