//! Lints for the totem timers, including derived ones.

use super::dialect::Dialect;
use super::facts::Facts;
use crate::conf::Transport;
use crate::conf::defaults::{
    OLD_TOKEN_MILLIS, PONG_COUNT, TOKEN_COEFFICIENT_MILLIS, TOKEN_MILLIS, pings_millis,
};
use crate::conf::lint::Code;
use crate::conf::lint::report::Report;
use crate::conf::stall::{
    ADVISED_STALL_MILLIS, MAX_STALL_MILLIS, RECOMMENDED_STALL_MILLIS, URGENT_STALL_MILLIS,
};

static TIMER_TOO_SHORT: Code = Code {
    name: "timer-too-short",
    title: "A derived timer is too short",
    explanation: "corosync says `Not appropriate token or token_retransmits_before_loss_const \
                  value set` when token / (retransmits + 0.2) is below 30 ms, and `The token hold \
                  timeout parameter (N ms) may not be less than (14 ms)`.",
    source: "exec/totemconfig.c:totem_volatile_config_validate of 3.1.7; measured with `corosync \
             -t`",
};
static CONSENSUS_BELOW_JOIN: Code = Code {
    name: "consensus-below-join",
    title: "`consensus` is shorter than `join`",
    explanation: "corosync says `The consensus timeout parameter (N ms) may not be less than join \
                  timeout (M ms)`. Without a `consensus` it is 1.2 times the token.",
    source: "exec/totemconfig.c:totem_volatile_config_validate of 3.1.7; measured with `corosync \
             -t`",
};
static TOKEN_SHORT: Code = Code {
    name: "token-short",
    title: "The token timeout is below a second",
    explanation: "corosync only enforces a minimum of 30 ms. With a short token timeout, any \
                  pause of a host (a backup, a migration, a busy switch) causes a membership \
                  change, and with HA a reset. The default is 3000 ms since 3.1.0, and was 1000 \
                  ms before.",
    source: "measured on corosync 3.1.7; corosync.conf(5)",
};
static TOKEN_OUTLASTS_WATCHDOG: Code = Code {
    name: "token-outlasts-watchdog",
    title: "One failure stalls the cluster for longer than the HA watchdog waits",
    explanation: "After a node fails, /etc/pve stalls for the token timeout plus `consensus`. The \
                  HA watchdog expires 60 s after its last update, which can be 10 s old by then. \
                  With a sum above 50 s, one failure can reset every node that runs HA guests.",
    source: "src/watchdog-mux.c and src/PVE/HA/LRM.pm of pve-ha-manager 5.2.0",
};
static TOKEN_LONG: Code = Code {
    name: "token-long",
    title: "One failure stalls the cluster for longer than Proxmox advises",
    explanation: "After a node fails, /etc/pve stalls for the token timeout plus `consensus`. \
                  Proxmox suggests lowering a sum above 30 s, recommends it above 40 s, and \
                  strongly recommends it above 45 s. With the default timers, a cluster of 19 \
                  nodes exceeds 30 s. New clusters get `token_coefficient: 125`.",
    source: "pvecm(1) of Proxmox VE 9",
};
static TOKEN_WITHOUT_LINK_0: Code = Code {
    name: "token-without-link-0",
    title: "The token timeout does not grow with the number of nodes",
    explanation: "`token_coefficient` counts only nodes that have a `ring0_addr`. Without link 0, \
                  the token timeout of 32 nodes silently stays at 3000 ms instead of 22500 ms.",
    source: "measured on corosync 3.1.7",
};
static PINGS_TOO_RARE: Code = Code {
    name: "pings-too-rare",
    title: "A link's ping interval is not shorter than its ping timeout",
    explanation: "corosync silently accepts this. A working link then flaps, going down between \
                  pings. With a long interval, the nodes never form a membership. A timer that is \
                  not set is derived from the token timeout, so set both `knet_ping_interval` and \
                  `knet_ping_timeout`, or neither.",
    source: "measured on corosync 3.1.7",
};

pub(in super::super) static CODES: &[&Code] = &[
    &TIMER_TOO_SHORT,
    &CONSENSUS_BELOW_JOIN,
    &TOKEN_SHORT,
    &TOKEN_OUTLASTS_WATCHDOG,
    &TOKEN_LONG,
    &TOKEN_WITHOUT_LINK_0,
    &PINGS_TOO_RARE,
];

/// Proxmox's thresholds for a stall, the highest first.
const ADVICE: [(u64, &str); 3] = [
    (URGENT_STALL_MILLIS, "strongly recommends"),
    (RECOMMENDED_STALL_MILLIS, "recommends"),
    (ADVISED_STALL_MILLIS, "suggests"),
];
/// The minimum that corosync enforces for timers, in ms.
const MIN_MILLIS: u32 = 30;
/// The minimum token hold time in ms: 0.8 times [`MIN_MILLIS`], minus one tick of 10 ms.
const MIN_HOLD_MILLIS: u32 = 14;

pub(in super::super) fn check(facts: &Facts<'_, '_>, report: &mut Report) {
    let on_link_0 = facts.members_of_link_0();
    let token = token(facts, on_link_0);
    check_token(facts, token, on_link_0, report);
    let retransmits = configured(facts, "token_retransmits_before_loss_const").unwrap_or(4);
    let derived = as_int(f64::from(token) / (f64::from(retransmits) + 0.2));
    let retransmit = configured(facts, "token_retransmit").unwrap_or(derived);
    let hold = configured(facts, "hold").unwrap_or(as_int(f64::from(retransmit) * 0.8 - 10.0));
    if configured(facts, "token_retransmit").is_none() && retransmit < MIN_MILLIS {
        let message = format!(
            "a token timeout of {token} ms with {retransmits} retransmits leaves {retransmit} ms \
             between them, below the minimum of 30 ms; corosync does not start; raise `token`"
        );
        report.refuses(
            &TIMER_TOO_SHORT,
            line(facts, &["token_retransmits_before_loss_const", "token"]),
            message,
        );
    } else if hold < MIN_HOLD_MILLIS {
        let message = format!(
            "the token hold time is {hold} ms, below the minimum of 14 ms; corosync does not \
             start; remove `hold`, or raise `token_retransmit`"
        );
        report.refuses(&TIMER_TOO_SHORT, line(facts, &["hold", "token_retransmit"]), message);
    }
    check_consensus(facts, token, report);
    if facts.transport == Transport::Knet {
        check_pings(facts, token, report);
    }
}

fn check_consensus(facts: &Facts<'_, '_>, token: u32, report: &mut Report) {
    let join = configured(facts, "join").unwrap_or(50);
    #[expect(clippy::cast_possible_truncation, reason = "corosync goes through a C float here")]
    let derived = as_int(f64::from((1.2 * f64::from(token)) as f32));
    let consensus = configured(facts, "consensus").unwrap_or(derived);
    let stall = u64::from(token) + u64::from(consensus);
    if stall > MAX_STALL_MILLIS {
        let message = format!(
            "token and consensus add up to {stall} ms; with HA, one failed node can get the other \
             nodes reset; lower `token`, `token_coefficient` or `consensus` until the sum is at \
             most {MAX_STALL_MILLIS} ms"
        );
        let line = line(facts, &["token", "consensus", "token_coefficient"]);
        report.advises(&TOKEN_OUTLASTS_WATCHDOG, line, message);
    } else if let Some((limit, verb)) = ADVICE.into_iter().find(|(limit, _)| stall > *limit) {
        let message = format!(
            "token and consensus add up to {stall} ms; above {limit} ms, Proxmox {verb} shorter \
             timers, because HA may reset healthy nodes; lower `token_coefficient` or `token`"
        );
        let line = line(facts, &["token", "consensus", "token_coefficient"]);
        report.advises(&TOKEN_LONG, line, message);
    }
    if consensus < join {
        let message = format!(
            "`consensus` is {consensus} ms (by default 1.2 times `token`), less than `join` \
             ({join} ms); corosync does not start; raise `consensus`, or lower `join`"
        );
        report.refuses(
            &CONSENSUS_BELOW_JOIN,
            line(facts, &["consensus", "join", "token"]),
            message,
        );
    }
}

fn check_pings(facts: &Facts<'_, '_>, token: u32, report: &mut Report) {
    for link in facts.links() {
        let of_link = |name: &str| format!("interface.{link}.{name}");
        let interval = of_link("knet_ping_interval");
        let timeout = of_link("knet_ping_timeout");
        let pongs = configured(facts, &of_link("knet_pong_count")).unwrap_or(PONG_COUNT);
        let derived = pings_millis(token, pongs);
        let every = configured(facts, &interval).unwrap_or(derived.0);
        let within = configured(facts, &timeout).unwrap_or(derived.1);
        if every >= within {
            let message = format!(
                "link {link} has a ping interval of {every} ms and a ping timeout of {within} ms, \
                 so it flaps constantly; set `knet_ping_interval` to half of `knet_ping_timeout`, \
                 or remove both"
            );
            report.breaks(&PINGS_TOO_RARE, line(facts, &[&interval, &timeout]), message);
        }
    }
}

fn check_token(facts: &Facts<'_, '_>, token: u32, on_link_0: u32, report: &mut Report) {
    if (MIN_MILLIS..1000).contains(&token) {
        let message = format!(
            "the token timeout is {token} ms for {on_link_0} nodes; any longer pause of a host \
             causes a membership change; set at least 1000"
        );
        report.advises(&TOKEN_SHORT, line(facts, &["token", "token_coefficient"]), message);
    }
    let coefficient = coefficient(facts);
    let nodes = facts.nodes.all.len();
    if on_link_0 == 0 && nodes > 2 && coefficient > 0 {
        let message = format!(
            "none of the {nodes} nodes has a `ring0_addr`, so the token timeout stays at {token} \
             ms instead of growing by {coefficient} ms per node beyond the second; keep link 0, \
             or raise `token`"
        );
        report.misreads(&TOKEN_WITHOUT_LINK_0, facts.nodelist_line, message);
    }
}

/// Returns the effective token timeout in ms.
fn token(facts: &Facts<'_, '_>, nodes: u32) -> u32 {
    let is_old = facts.dialect == Dialect::Two;
    let default = if is_old { OLD_TOKEN_MILLIS } else { TOKEN_MILLIS };
    let token = configured(facts, "token").unwrap_or(default);
    let coefficient = u32::try_from(coefficient(facts)).unwrap_or(0);
    token.wrapping_add(nodes.saturating_sub(2).wrapping_mul(coefficient))
}

fn coefficient(facts: &Facts<'_, '_>) -> i128 {
    let written = facts.stored.number("totem.token_coefficient");
    written.unwrap_or(i128::from(TOKEN_COEFFICIENT_MILLIS))
}

/// Returns a number in `totem` unless it is missing or 0, which selects the default.
fn configured(facts: &Facts<'_, '_>, name: &str) -> Option<u32> {
    let number = facts.stored.number(&format!("totem.{name}"))?;
    u32::try_from(number).ok().filter(|number| *number != 0)
}

fn line(facts: &Facts<'_, '_>, names: &[&str]) -> Option<usize> {
    names.iter().find_map(|name| facts.stored.line(&format!("totem.{name}")))
}

/// Casts a C `double` to `int` and then to unsigned, as amd64 does. Out-of-range values become
/// 2^31.
fn as_int(value: f64) -> u32 {
    const OUT_OF_RANGE: u32 = 1 << 31;
    let whole = value.trunc();
    if !(f64::from(i32::MIN)..=f64::from(i32::MAX)).contains(&whole) {
        return OUT_OF_RANGE;
    }
    #[expect(clippy::cast_possible_truncation, reason = "in range, without a fraction")]
    let whole = whole as i32;
    whole.cast_unsigned()
}
