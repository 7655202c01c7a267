//! Sends a copy of corosync's outgoing packets over a second network (ADR 23).
//!
//! A copy keeps its addresses and ports, so the peer's corosync receives it on the old link, and knet
//! discards whichever of the two arrives second. The original is still sent, and no setting changes.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::AsRawFd as _;
use std::time::Duration;

use etherparse::{NetSlice, PacketBuilder, SlicedPacket, TransportSlice};
use nix::errno::Errno;
use nix::libc;
use nix::net::if_::if_nametoindex;
use nix::sys::socket::{LinkAddr, recvfrom};
use socket2::{Domain, SockFilter, Socket, Type};

use crate::adapters::netlink;

/// Marks a copy, which would otherwise be copied again if one interface carries both networks.
const COPY_HOPS: u8 = 1;
/// How long [`PacketCopier::copy_next`] waits for a packet.
const WAIT: Duration = Duration::from_millis(200);
/// The largest IP packet in bytes.
const LARGEST: usize = 65_535;

/// The addresses of this host and of one peer on an old and a new link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CopyPath {
    /// This host's address on the old link.
    pub old_own: IpAddr,
    /// The destination of the packets to copy.
    pub old_peer: SocketAddr,
    /// This host's address on the new link.
    pub new_own: IpAddr,
    /// The neighbour that gets the copies.
    pub new_peer: IpAddr,
}

/// The sockets that read the packets and send their copies.
#[derive(Debug)]
pub struct PacketCopier {
    capture: Socket,
    outputs: Vec<Output>,
    buffer: Vec<u8>,
}

#[derive(Debug)]
struct Output {
    path: CopyPath,
    /// The old link's interface. The capture also sees each packet on a bridge's or a bond's ports.
    interface: usize,
    socket: Socket,
}

impl Output {
    fn open(path: CopyPath) -> io::Result<Self> {
        let CopyPath { old_own, old_peer, new_own, new_peer } = path;
        if old_peer.is_ipv4() != new_peer.is_ipv4() {
            return Err(io::Error::other("the two links use different IP versions"));
        }
        // A router would answer with an ICMP error, and knet would take the old link down.
        if netlink::route(new_own, new_peer)?.has_gateway {
            return Err(io::Error::other("the new link is routed"));
        }
        let interface = netlink::route(old_own, old_peer.ip())?.interface;
        let raw = Some(libc::IPPROTO_RAW.into());
        let socket = Socket::new(Domain::for_address(old_peer), Type::RAW, raw)?;
        socket.bind(&SocketAddr::new(new_own, 0).into())?;
        socket.set_nonblocking(true)?;
        Ok(Self { path, interface: if_nametoindex(interface.as_str())? as usize, socket })
    }
}

impl PacketCopier {
    /// Opens the sockets. Logs and skips each path that cannot carry copies.
    pub fn open(paths: &[CopyPath]) -> io::Result<Self> {
        let output = |path: &CopyPath| {
            let log = |error: &io::Error| {
                tracing::warn!(peer = %path.new_peer, %error, "cannot copy corosync's packets");
            };
            Output::open(*path).inspect_err(log).ok()
        };
        let outputs: Vec<Output> = paths.iter().filter_map(output).collect();
        let ports = outputs.iter().map(|output| output.path.old_peer.port());
        let (lowest, highest) = ports.clone().min().zip(ports.max()).ok_or_else(|| {
            io::Error::other("the new link reaches no peer directly and with the same IP version")
        })?;
        let all = u16::try_from(libc::ETH_P_ALL).map_err(io::Error::other)?.to_be();
        let capture = Socket::new(Domain::PACKET, Type::DGRAM, Some(i32::from(all).into()))?;
        capture.attach_filter(&filter(lowest, highest))?;
        capture.set_read_timeout(Some(WAIT))?;
        // A totem frame of 64 KiB leaves as one burst of packets for each peer.
        capture.set_recv_buffer_size(4 << 20)?;
        Ok(Self { capture, outputs, buffer: vec![0; LARGEST] })
    }

    /// Waits briefly for a packet, and copies it if it is on one of the paths.
    pub fn copy_next(&mut self) -> io::Result<()> {
        let (length, link) = match recvfrom::<LinkAddr>(self.capture.as_raw_fd(), &mut self.buffer)
        {
            Err(Errno::EAGAIN | Errno::EINTR) => return Ok(()),
            received => received?,
        };
        let Some((to, copy)) = copy_of(&self.buffer[..length]) else { return Ok(()) };
        let interface = link.map(|link| link.ifindex());
        for Output { path, socket, .. } in self
            .outputs
            .iter()
            .filter(|it| it.path.old_peer == to && Some(it.interface) == interface)
        {
            // The kernel routes by this address, not by the header. An unsent copy is a lost packet.
            let _ = socket.send_to(&copy, &SocketAddr::new(path.new_peer, 0).into());
        }
        Ok(())
    }
}

/// Returns the destination of a UDP packet and its copy. The headers are rebuilt, because the
/// network card usually computes the checksum of an outgoing packet.
fn copy_of(packet: &[u8]) -> Option<(SocketAddr, Vec<u8>)> {
    let packet = SlicedPacket::from_ip(packet).ok()?;
    let TransportSlice::Udp(udp) = packet.transport? else { return None };
    let (to, builder): (IpAddr, _) = match packet.net? {
        NetSlice::Ipv4(ip) if ip.header().ttl() != COPY_HOPS => {
            let (from, to) = (ip.header().source(), ip.header().destination());
            (to.into(), PacketBuilder::ipv4(from, to, COPY_HOPS))
        }
        NetSlice::Ipv6(ip) if ip.header().hop_limit() != COPY_HOPS => {
            let (from, to) = (ip.header().source(), ip.header().destination());
            (to.into(), PacketBuilder::ipv6(from, to, COPY_HOPS))
        }
        _other => return None,
    };
    let builder = builder.udp(udp.source_port(), udp.destination_port());
    let mut copy = vec![0; builder.size(udp.payload().len())];
    builder.write_to_slice(&mut copy, udp.payload()).ok()?;
    Some((SocketAddr::new(to, udp.destination_port()), copy))
}

/// Builds a socket filter for destination ports in a range, so that other traffic stays in the
/// kernel. knet's packets have no IP options or extension headers.
fn filter(lowest: u16, highest: u16) -> [SockFilter; 9] {
    const LOAD_BYTE: u16 = 0x30;
    const LOAD_HALF_WORD: u16 = 0x28;
    const JUMP: u16 = 0x05;
    const JUMP_IF_EQUAL: u16 = 0x15;
    const JUMP_IF_AT_LEAST: u16 = 0x35;
    const JUMP_IF_ABOVE: u16 = 0x25;
    const KEEP_BYTES: u16 = 0x06;
    const IPV4_WITHOUT_OPTIONS: u32 = 0x45;
    [
        SockFilter::new(LOAD_BYTE, 0, 0, 0),
        SockFilter::new(JUMP_IF_EQUAL, 0, 2, IPV4_WITHOUT_OPTIONS),
        SockFilter::new(LOAD_HALF_WORD, 0, 0, 22),
        SockFilter::new(JUMP, 0, 0, 1),
        SockFilter::new(LOAD_HALF_WORD, 0, 0, 42),
        SockFilter::new(JUMP_IF_AT_LEAST, 0, 2, lowest.into()),
        SockFilter::new(JUMP_IF_ABOVE, 1, 0, highest.into()),
        SockFilter::new(KEEP_BYTES, 0, 0, u32::MAX),
        SockFilter::new(KEEP_BYTES, 0, 0, 0),
    ]
}

#[cfg(test)]
mod tests {
    use etherparse::{IpHeaders, PacketBuilderStep};

    use super::*;

    fn packet(builder: PacketBuilderStep<IpHeaders>) -> Vec<u8> {
        let builder = builder.udp(5405, 5406);
        let mut packet = vec![0; builder.size(4)];
        builder.write_to_slice(&mut packet, b"knet").unwrap();
        packet
    }

    #[test]
    fn a_copy_has_a_valid_checksum_and_is_not_copied_again() {
        let v4 = |hops| packet(PacketBuilder::ipv4([10, 0, 0, 1], [10, 0, 0, 2], hops));
        let v6 = |hops| packet(PacketBuilder::ipv6([1; 16], [2; 16], hops));
        let cases = [(v4(64), v4(1), [10, 0, 0, 2].into()), (v6(64), v6(1), [2_u8; 16].into())];
        for (mut original, copy, to) in cases {
            let checksum = original.len() - 6;
            original[checksum] ^= 0xff;
            assert_eq!(copy_of(&original), Some((SocketAddr::new(to, 5406), copy.clone())));
            assert_eq!(copy_of(&copy), None);
        }
    }
}
