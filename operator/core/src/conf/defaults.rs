//! corosync's defaults, and the values that it derives from the token timeout.

use crate::ids::LinkNumber;

/// corosync's default of `totem.token` since 3.1.0.
pub(super) const TOKEN_MILLIS: u32 = 3000;

/// corosync's default of `totem.token` before 3.1.0.
pub(super) const OLD_TOKEN_MILLIS: u32 = 1000;

/// corosync's default of `totem.token_coefficient`.
pub(super) const TOKEN_COEFFICIENT_MILLIS: u32 = 650;

/// The default UDP port of link 0, and of every ring without knet.
pub(super) const FIRST_PORT: u16 = 5405;

/// The `knet_pong_count` that applies if the key is unset or 0.
pub(super) const PONG_COUNT: u32 = 2;

/// Returns a link's default UDP port.
pub fn default_port(link: LinkNumber) -> u16 {
    FIRST_PORT + u16::from(link.get())
}

/// Returns the milliseconds that `nodes` nodes add to the token timeout. `None` selects corosync's
/// default coefficient.
pub fn token_growth_millis(coefficient_millis: Option<u32>, nodes: usize) -> u32 {
    let beyond = u32::try_from(nodes.saturating_sub(2)).unwrap_or(u32::MAX);
    coefficient_millis.unwrap_or(TOKEN_COEFFICIENT_MILLIS).saturating_mul(beyond)
}

/// Derives knet's ping interval and timeout, in milliseconds, from the token timeout. `pong_count`
/// must be at least 1 (pve.md 2.5).
pub(super) fn pings_millis(token_millis: u32, pong_count: u32) -> (u32, u32) {
    (token_millis / pong_count.saturating_mul(2), token_millis / pong_count)
}

/// The shortest useful ping interval, because knet checks its links every 200 ms. The value is not
/// 200, so that a later plan can tell a leftover from an administrator's setting.
pub(crate) const QUICK_MILLIS: u32 = 199;
