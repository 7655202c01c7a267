//! A model of knet, which tracks when links connect and disconnect.

use super::World;
use crate::invariants::causes::Cause;

/// Two host indexes, the lower one first, and a link number.
pub type LinkKey = (usize, usize, u8);

/// One link between two running daemons.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Link {
    /// Whether both ends report it as connected.
    pub up: bool,
    /// Whether it can connect: both ends configure it alike, and the network works.
    pub wanted: bool,
    /// The time at which it last went down.
    pub lost_at: Option<u64>,
    /// The time at which it last came up.
    pub up_since: u64,
    /// Identifies the last change of `wanted`, so that outdated timers are ignored.
    token: u64,
}

impl Link {
    /// Disconnects at once, because one end no longer has the link.
    fn end(&mut self, now: u64) {
        let lost_at = if self.up { Some(now) } else { self.lost_at };
        *self = Self { lost_at, ..Self::default() };
    }
}

impl World {
    /// The links that both ends configure alike, and whether each can pass traffic.
    fn shared_links(&self, a: usize, b: usize) -> Vec<(u8, bool)> {
        let (Some(one), Some(other)) = (&self.hosts[a].daemon, &self.hosts[b].daemon) else {
            return Vec::new();
        };
        let (Some(here), Some(there)) = (one.config(), other.config()) else { return Vec::new() };
        let nodes =
            (here.node(one.id), here.node(other.id), there.node(one.id), there.node(other.id));
        let (Some(own), Some(peer), Some(seen), Some(itself)) = nodes else { return Vec::new() };
        let mut shared = Vec::new();
        for (link, address) in &own.addresses {
            let agree = one.ports.get(&link.get()) == other.ports.get(&link.get())
                && seen.addresses.get(link) == Some(address)
                && peer.addresses.contains_key(link)
                && peer.addresses.get(link) == itself.addresses.get(link);
            if agree {
                let far = &itself.addresses[link];
                shared.push((link.get(), self.carries(a, address, b, far)));
            }
        }
        shared
    }

    /// Whether packets between two addresses arrive and can be decrypted.
    fn carries(&self, a: usize, near: &str, b: usize, far: &str) -> bool {
        let networks = (self.hosts[a].network_of(near), self.hosts[b].network_of(far));
        let (Some(one), Some(other)) = networks else { return false };
        let keys = |at: usize| {
            let daemon = self.hosts[at].daemon.as_ref()?;
            Some((&daemon.key, &*daemon.running))
        };
        let understood = keys(a).zip(keys(b)).is_some_and(|((key, here), (theirs, there))| {
            key == theirs && (std::ptr::eq(here, there) || here.crypto() == there.crypto())
        });
        one == other && self.network.connects(one, a, b) && understood
    }

    /// Updates all links after a change.
    pub fn settle(&mut self) {
        for (network, a, b) in self.network.take_changes() {
            self.record_cause(Cause::Path(network, a, b));
        }
        let mut wanted = Vec::new();
        for a in 0..self.hosts.len() {
            for b in a + 1..self.hosts.len() {
                wanted.extend(self.shared_links(a, b).into_iter().map(|(l, w)| ((a, b, l), w)));
            }
        }
        let now = self.now();
        for (key, link) in &mut self.links {
            // `wanted` is sorted by host pair and then by link number.
            if wanted.binary_search_by_key(key, |(known, _)| *known).is_err() {
                link.end(now);
            }
        }
        for (key, wanted) in wanted {
            self.turn(key, wanted);
        }
        self.update_device_vote();
        self.settle_rings();
    }

    fn turn(&mut self, key: LinkKey, wanted: bool) {
        let link = self.links.get(&key).copied().unwrap_or_default();
        if link.wanted == wanted {
            return;
        }
        let token = self.next_number();
        // facts/corosync.md 5.2: a new link is connected after 1.9 to 3.1 s.
        let wait =
            if wanted { self.rng.between(1_000, 2_600) } else { self.rng.between(700, 1_400) };
        self.links.insert(key, Link { wanted, token, ..link });
        if link.up == wanted {
            return;
        }
        self.later(wait, move |world| world.flip(key, token));
    }

    fn flip(&mut self, key: LinkKey, token: u64) {
        let now = self.now();
        let Some(link) = self.links.get_mut(&key).filter(|link| link.token == token) else {
            return;
        };
        link.lost_at = if link.up { Some(now) } else { link.lost_at };
        link.up_since = if link.up { link.up_since } else { now };
        link.up = link.wanted;
        let up = link.up;
        self.note("link", key.0, || format!("{} to {} up {up}", key.2, key.1 + 1));
        self.notify(key.0);
        self.notify(key.1);
        self.settle_rings();
    }

    /// Whether two daemons reach each other by any link.
    pub fn reaches(&self, a: usize, b: usize) -> bool {
        a == b || self.between(a, b).any(|link| link.up)
    }

    /// Whether packets between two daemons get through right now. Unlike [`Self::reaches`], this
    /// excludes a link that was just cut but is still reported as connected.
    pub fn passes(&self, a: usize, b: usize) -> bool {
        a == b || self.between(a, b).any(|link| link.up && link.wanted)
    }

    /// The links between two hosts.
    pub fn between(&self, a: usize, b: usize) -> impl Iterator<Item = &Link> {
        let low = a.min(b);
        let high = a.max(b);
        self.links.range((low, high, 0)..=(low, high, u8::MAX)).map(|(_, link)| link)
    }

    /// One link between two hosts.
    pub fn link(&self, a: usize, b: usize, link: u8) -> Option<&Link> {
        self.links.get(&(a.min(b), a.max(b), link))
    }
}
