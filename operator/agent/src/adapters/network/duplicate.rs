//! Asks by ARP whether another machine has one of this host's addresses (RFC 5227).

use std::io;
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use nix::ifaddrs::getifaddrs;

use super::probe::{Probe, Reply, ethernet};
use crate::ports::NetworkPath;

/// The number of requests, and the wait after each. A network that is fit for corosync answers
/// within a few milliseconds.
const REQUESTS: u16 = 3;
const INTERVAL: Duration = Duration::from_millis(50);

/// The check of one address.
#[derive(Debug)]
pub(super) struct DuplicateCheck {
    probe: Probe,
    sent: u16,
    next: Instant,
    /// This host's other interfaces on the same segment answer too.
    own: Vec<[u8; 6]>,
    other: Option<[u8; 6]>,
}

impl DuplicateCheck {
    /// Returns `None` for an interface without ARP, and for IPv6, which the kernel checks itself.
    pub fn start(own: &NetworkPath<'_>) -> io::Result<Option<Self>> {
        let Some(link) = ethernet(own.nic)?.filter(|_| own.address.is_ipv4()) else {
            return Ok(None);
        };
        // Without a sender address, the request changes no machine's ARP cache.
        let probe = Probe::neighbour(&link, Ipv4Addr::UNSPECIFIED.into(), own.address)?;
        // Failing to send must not count as a pass.
        probe.send(0, None)?;
        let own = getifaddrs()?.filter_map(|entry| entry.address?.as_link_addr()?.addr()).collect();
        Ok(Some(Self { probe, sent: 1, next: Instant::now() + INTERVAL, own, other: None }))
    }

    /// Reads the replies and sends the request that is due. Returns whether the check goes on.
    pub fn step(&mut self) -> bool {
        let now = Instant::now();
        let other = self.probe.receive().into_iter().find_map(|(reply, _)| match reply {
            Reply::Arp(mac) => (!self.own.contains(&mac)).then_some(mac),
            Reply::Numbered(_) | Reply::Advertisement => None,
        });
        self.other = self.other.or(other);
        if now >= self.next && self.sent < REQUESTS {
            // The first request was sent, so an error now is like a lost packet.
            let _ = self.probe.send(self.sent, None);
            (self.sent, self.next) = (self.sent + 1, Instant::now() + INTERVAL);
        }
        now < self.next
    }

    /// The MAC address of the other machine.
    pub fn other(&self) -> Option<String> {
        Some(self.other?.map(|byte| format!("{byte:02x}")).join(":"))
    }
}
