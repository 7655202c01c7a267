//! Schedules when this host makes corosync form its membership again.
//!
//! The hosts take turns. A node that is asked while it is already forming a membership excludes
//! the nodes that have not answered yet.

use pvecm_core::conf::Config;
use pvecm_core::watchdog::stall_millis;

/// The seconds between two hosts' turns. A membership forms within a fraction of that.
const TURN_SECS: u64 = 3;

/// This host's turn, in seconds of a stall.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Turn {
    first: u64,
    period: u64,
}

impl Turn {
    /// The first turn comes after corosync would have excluded a failed node by itself.
    pub fn of(config: &Config, hostname: &str) -> Option<Self> {
        let rank = config.nodes.iter().position(|node| node.name.as_str() == hostname)?;
        let after = |turns: usize| {
            let turns = u64::try_from(turns).ok()?;
            Some(stall_millis(config).div_ceil(1000) + TURN_SECS * (turns + 1))
        };
        Some(Self { first: after(rank)?, period: after(config.nodes.len())? })
    }

    pub const fn is_at(self, stalled_secs: u64) -> bool {
        stalled_secs % self.period == self.first
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stalled_ring::rescue::tests::running_rescue;

    #[test]
    fn the_hosts_take_turns_after_the_token_and_consensus_timeouts() {
        let config = running_rescue().config().unwrap();
        assert_eq!(stall_millis(&config), 6_600);
        let turns = |host| {
            let turn = Turn::of(&config, host).unwrap();
            (0..32).filter(|secs| turn.is_at(*secs)).collect::<Vec<_>>()
        };
        assert_eq!([turns("n1"), turns("n2")], [[10, 26], [13, 29]]);
    }
}
