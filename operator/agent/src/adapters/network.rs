//! Measures network paths with the standard tools `ping` and `arping`.

use std::net::{SocketAddr, TcpStream};
use std::panic::resume_unwind;
use std::process::{Command, Output, Stdio};
use std::thread::{self, ScopedJoinHandle};
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use pvecm_core::link_quality::{Large, Measured};

use crate::ports::{HostError, Network, NetworkPath, PathSurvey};

/// The number of pings per path. With 200, a loss of 5% passes a limit of 1% in only one case out
/// of 400. Several `ping` processes share them to finish within a second, because one process uses
/// a whole core at intervals below 10 ms.
const REQUESTS: u32 = 200;
const PINGS: u32 = 4;
const INTERVAL_SECS: &str = "0.012";
/// The number of paths that are measured concurrently. Each needs about 330 packets per second in
/// both directions, and the memory of four `ping` processes.
const CONCURRENT_PATHS: usize = 16;
/// How long to wait for the last reply, in seconds.
const REPLY_TIMEOUT_SECS: &str = "0.5";
/// Common MTUs in bytes, which are tried if packets of the interface's MTU are lost.
const COMMON_MTUS: [u32; 6] = [4000, 1500, 1492, 1450, 1400, 1280];

/// The TCP connect timeout. It allows for a retransmitted packet.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// This host's network interfaces.
#[derive(Debug, Clone, Copy, Default)]
pub struct Interfaces;

impl Network for Interfaces {
    fn survey(&self, ways: &[NetworkPath<'_>], own: &[NetworkPath<'_>]) -> PathSurvey {
        thread::scope(|scope| {
            let claimed = scope.spawn(|| in_parallel(own, claimed_by_another));
            let ways =
                ways.chunks(CONCURRENT_PATHS).flat_map(|some| in_parallel(some, measure)).collect();
            PathSurvey { ways, claimed: joined(claimed) }
        })
    }

    fn answers(&self, at: SocketAddr) -> BoxFuture<'_, Result<(), HostError>> {
        async move {
            let connected = TcpStream::connect_timeout(&at, CONNECT_TIMEOUT);
            connected.map(drop).map_err(HostError::Io)
        }
        .boxed()
    }
}

/// Runs one thread per item, so that their timeouts overlap.
fn in_parallel<A: Sync, T: Send>(all: &[A], ask: impl Fn(&A) -> T + Sync) -> Vec<T> {
    thread::scope(|scope| {
        let asked: Vec<_> = all.iter().map(|one| scope.spawn(|| ask(one))).collect();
        asked.into_iter().map(joined).collect()
    })
}

fn joined<T>(thread: ScopedJoinHandle<'_, T>) -> T {
    thread.join().unwrap_or_else(|panic| resume_unwind(panic))
}

fn measure(path: &NetworkPath<'_>) -> Result<Measured, HostError> {
    let each = (REQUESTS / PINGS).to_string();
    let small = in_parallel(&[path; PINGS as usize], |path| {
        ping(path, &["-i", INTERVAL_SECS, "-c", &each])
    });
    let small = small.into_iter().collect::<Result<Vec<_>, _>>()?.concat();
    if small.is_empty() {
        return Ok(Measured { sent: REQUESTS, round_trips_us: small, large: None });
    }
    // Send large packets only afterwards. Replies can reach every ping socket on the interface, and
    // large ones would crowd out small ones. A busy host would then report packet loss.
    Ok(Measured { sent: REQUESTS, round_trips_us: small, large: Some(large(path)?) })
}

fn large(path: &NetworkPath<'_>) -> Result<Large, HostError> {
    let interface = interfaces()?.into_iter().find(|interface| interface.name == path.nic);
    let interface = interface.ok_or_else(|| HostError::UnknownMtu(path.nic.to_owned()))?;
    // The loopback MTU exceeds the maximum size of an IP packet.
    let mtu = interface.mtu.min(u32::from(u16::MAX));
    let passes = |bytes: u32| {
        // Subtract the IP and ICMP headers.
        let payload =
            bytes.saturating_sub(if path.address.is_ipv4() { 28 } else { 48 }).to_string();
        let whole = ["-M", "do", "-s", &payload, "-i", "0.1", "-c", "3"];
        ping(path, &whole).is_ok_and(|answers| !answers.is_empty()).then_some(bytes)
    };
    if let Some(passes) = passes(mtu) {
        return Ok(Large { mtu, passes: Some(passes) });
    }
    let smaller: Vec<u32> = COMMON_MTUS.into_iter().filter(|bytes| *bytes < mtu).collect();
    let passes = in_parallel(&smaller, |bytes| passes(*bytes)).into_iter().flatten().max();
    Ok(Large { mtu, passes })
}

/// Returns the round-trip times of the replies in microseconds.
fn ping(path: &NetworkPath<'_>, how: &[&str]) -> Result<Vec<u32>, HostError> {
    // Bind to the address and not to the interface, as corosync does. In a routed mesh, the kernel
    // picks a different interface for each peer.
    let mut ping = Command::new("ping");
    ping.args(["-n", "-I", &path.from.to_string(), "-W", REPLY_TIMEOUT_SECS]);
    ping.args(how).arg(path.address.to_string());
    let output = run(ping)?;
    match output.status.code() {
        // Status 1 means that replies are missing.
        Some(0 | 1) => Ok(round_trips(&String::from_utf8_lossy(&output.stdout))),
        _ => Err(HostError::Ping { from: path.from, stderr: first_error_line(&output) }),
    }
}

/// Parses the round-trip times from `ping`'s output, ignoring duplicate replies.
fn round_trips(printed: &str) -> Vec<u32> {
    let of = |line: &str| {
        let millis = line.split_once(" time=")?.1.split_whitespace().next()?;
        let (whole, part) = millis.split_once('.').unwrap_or((millis, ""));
        let micros = format!("{part:0<3}");
        whole.parse::<u32>().ok()?.checked_mul(1000)?.checked_add(micros.get(..3)?.parse().ok()?)
    };
    printed.lines().filter(|line| !line.contains("(DUP!)")).filter_map(of).collect()
}

/// Probes for a duplicate address (RFC 5227) and returns the MAC address of the other machine.
/// Replies from this host's other interfaces are ignored. On an interface without ARP, such as a
/// tunnel, `arping` succeeds without probing.
fn claimed_by_another(own: &NetworkPath<'_>) -> Result<Option<String>, HostError> {
    // For IPv6, the kernel runs duplicate address detection itself.
    if own.address.is_ipv6() {
        return Ok(None);
    }
    let mut arping = Command::new("arping");
    arping.args(["-D", "-I", own.nic, "-c", "1", "-w", "1"]).arg(own.address.to_string());
    let output = run(arping)?;
    // Status 1 means that there was a reply.
    if !matches!(output.status.code(), Some(0 | 1)) {
        return Err(HostError::Arping {
            interface: own.nic.to_owned(),
            stderr: first_error_line(&output),
        });
    }
    let interfaces = interfaces()?;
    let printed = String::from_utf8_lossy(&output.stdout);
    let is_own = |hardware: &String| interfaces.iter().any(|known| known.hardware == *hardware);
    Ok(answered(&printed).find(|hardware| !is_own(hardware)))
}

/// Parses the MAC addresses that replied from `arping`'s output.
fn answered(printed: &str) -> impl Iterator<Item = String> {
    let of = |line: &str| {
        Some(
            line.split_once(" reply from ")?.1.split_once('[')?.1.split_once(']')?.0.to_lowercase(),
        )
    };
    printed.lines().filter_map(of)
}

/// A network interface of this host.
#[derive(Debug, PartialEq, Eq)]
struct Interface {
    name: String,
    mtu: u32,
    hardware: String,
}

fn interfaces() -> Result<Vec<Interface>, HostError> {
    let mut ip = Command::new("ip");
    ip.args(["-o", "link", "show"]);
    let output = run(ip)?;
    Ok(String::from_utf8_lossy(&output.stdout).lines().filter_map(parse_interface).collect())
}

/// Parses a line of `ip -o link show`.
fn parse_interface(line: &str) -> Option<Interface> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let after = |found: &dyn Fn(&str) -> bool| {
        words.iter().position(|word| found(word)).and_then(|at| words.get(at + 1))
    };
    // A veth interface has its peer's name after an @.
    let name = words.get(1)?.trim_end_matches(':').split('@').next()?;
    Some(Interface {
        name: name.to_owned(),
        mtu: after(&|word| word == "mtu")?.parse().ok()?,
        hardware: after(&|word| word.starts_with("link/"))?.to_lowercase(),
    })
}

fn run(mut tool: Command) -> Result<Output, HostError> {
    let program = tool.get_program().to_string_lossy().into_owned();
    // The tools' wording and decimal separator depend on the locale.
    tool.env("LC_ALL", "C").stdin(Stdio::null());
    tool.output().map_err(|source| HostError::Spawn { program, source })
}

fn first_error_line(output: &Output) -> String {
    let words = String::from_utf8_lossy(&output.stderr);
    words.lines().next().unwrap_or("no error output").trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_ping_output() {
        let printed = "PING 10.0.0.2 (10.0.0.2) from 10.0.0.1 eth0: 56(84) bytes of data.\n64 \
                       bytes from 10.0.0.2: icmp_seq=1 ttl=64 time=0.045 ms\n64 bytes from \
                       10.0.0.2: icmp_seq=1 ttl=64 time=0.051 ms (DUP!)\n64 bytes from 10.0.0.2: \
                       icmp_seq=2 ttl=64 time=12.3 ms\nFrom 10.0.0.1 icmp_seq=3 Destination Host \
                       Unreachable\n64 bytes from 10.0.0.2: icmp_seq=4 ttl=64 time=1003 ms\n\n--- \
                       10.0.0.2 ping statistics ---\n4 packets transmitted, 3 received, 25% \
                       packet loss, time 6ms\n";
        assert_eq!(round_trips(printed), [45, 12_300, 1_003_000]);
        assert!(round_trips("").is_empty());
    }

    #[test]
    fn parses_arping_output() {
        let printed = "ARPING 10.0.0.3 from 0.0.0.0 eth1\nUnicast reply from 10.0.0.3 \
                       [02:AB:cd:00:00:01]  0.612ms\nSent 1 probes (1 broadcast(s))\nReceived 1 \
                       response(s)\n";
        assert_eq!(answered(printed).collect::<Vec<_>>(), ["02:ab:cd:00:00:01"]);
    }

    #[test]
    fn parses_ip_link_output() {
        let line = "4: net1@if5: <BROADCAST,UP,LOWER_UP> mtu 1500 qdisc noqueue state UP mode \
                    DEFAULT group default qlen 1000\\    link/ether 02:AB:cd:00:00:01 brd \
                    ff:ff:ff:ff:ff:ff link-netnsid 0";
        let net1 = Interface {
            name: "net1".to_owned(),
            mtu: 1500,
            hardware: "02:ab:cd:00:00:01".to_owned(),
        };
        assert_eq!(parse_interface(line), Some(net1));
        assert_eq!(parse_interface(""), None);
    }

    /// Runs the real tools on the loopback interface.
    #[test]
    fn loopback_is_reached_without_loss() {
        let local = "127.0.0.1".parse().unwrap();
        let path = NetworkPath { nic: "lo", from: local, address: local };
        let measured = measure(&path).unwrap();
        assert_eq!((measured.sent, measured.round_trips_us.len()), (REQUESTS, REQUESTS as usize));
        let whole = measured.large.unwrap();
        assert_eq!(whole.passes, Some(whole.mtu));
        let elsewhere = "192.0.2.1".parse().unwrap();
        let nowhere = measure(&NetworkPath { from: elsewhere, ..path }).unwrap_err().to_string();
        assert!(nowhere.starts_with("ping from 192.0.2.1 failed: "), "{nowhere}");
        assert_eq!(claimed_by_another(&path).unwrap(), None, "it has no ARP");
        let failed =
            claimed_by_another(&NetworkPath { nic: "missing0", ..path }).unwrap_err().to_string();
        assert!(failed.starts_with("arping on missing0 failed: "), "{failed}");
        let unknown = large(&NetworkPath { nic: "missing0", ..path }).unwrap_err().to_string();
        assert_eq!(unknown, "the MTU of missing0 is unknown");
        // In a routed mesh, the peer may be behind another interface with the same address.
        assert!(!ping(&NetworkPath { nic: "missing0", ..path }, &["-c", "1"]).unwrap().is_empty());
    }
}
