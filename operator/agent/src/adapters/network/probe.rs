//! The packets of a measurement, and the raw sockets that carry them.

use std::io::{self, IoSliceMut};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::fd::AsRawFd as _;
use std::time::{Duration, Instant, SystemTime};

use etherparse::{
    ArpEthIpv4Packet, ArpOperation, ArpPacketSlice, EtherType, Ethernet2Header, IcmpEchoHeader,
    Icmpv4Header, Icmpv4Type, Ipv4HeaderSlice, TcpHeader, TcpHeaderSlice, icmpv4, icmpv6,
};
use nix::errno::Errno;
use nix::ifaddrs::getifaddrs;
use nix::libc;
use nix::net::if_::InterfaceFlags;
use nix::sys::socket::{self, ControlMessageOwned, LinkAddr, MsgFlags, sockopt};
use nix::sys::time::TimeSpec;
use socket2::{Domain, Protocol, SockFilter, Socket, Type};

/// The port that the hosts already have to open to each other, for the boot check.
const SSH: u16 = 22;
/// The source port of the first SYN. Linux gives connections only lower ports by default.
const FIRST_PORT: u16 = 61_000;
/// The size of a packet that measures loss and latency, in bytes with the IP header.
const SMALL: u32 = 84;
/// An option of neighbour discovery that is reserved for experiments, and so is ignored.
const PADDING_OPTION: [u8; 8] = [253, 1, 0, 0, 0, 0, 0, 0];

/// The kind of a request.
#[derive(Debug, Clone, Copy)]
enum Kind {
    Echo,
    /// The local kernel resets the half-open connection, so sshd never sees it.
    Syn,
    /// ARP, with the interface's MAC address.
    Arp([u8; 6]),
    Solicitation,
}

/// A socket that sends one kind of request to one address.
#[derive(Debug)]
pub(super) struct Probe {
    socket: Socket,
    kind: Kind,
    from: IpAddr,
    to: IpAddr,
    /// Distinguishes the replies from those to other measurements.
    token: u16,
}

/// The content of a reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reply {
    /// It answers the request with this number.
    Numbered(u16),
    /// An ARP reply from this MAC address.
    Arp([u8; 6]),
    /// An IPv6 neighbour advertisement.
    Advertisement,
}

/// Returns the link-layer address of an interface, unless it has no ARP, as a tunnel or `lo`.
pub(super) fn ethernet(interface: &str) -> io::Result<Option<LinkAddr>> {
    let link = getifaddrs()?
        .filter(|entry| entry.interface_name == interface)
        .filter(|entry| !entry.flags.contains(InterfaceFlags::IFF_NOARP))
        .find_map(|entry| entry.address?.as_link_addr().copied());
    Ok(link.filter(|link| link.hatype() == libc::ARPHRD_ETHER))
}

impl Probe {
    /// Opens a socket for ping.
    pub fn echo(from: IpAddr, to: IpAddr) -> io::Result<Self> {
        if to.is_ipv4() {
            return Self::ip(Kind::Echo, from, to, Protocol::ICMPV4, icmp(icmpv4::TYPE_ECHO_REPLY));
        }
        Self::ip(Kind::Echo, from, to, Protocol::ICMPV6, icmp(icmpv6::TYPE_ECHO_REPLY))
    }

    /// Opens a socket for the first packet of a TCP handshake.
    pub fn syn(from: IpAddr, to: IpAddr) -> io::Result<Self> {
        let ports = [FIRST_PORT, u16::MAX].map(|port| (u32::from(SSH) << 16) | u32::from(port));
        Self::ip(Kind::Syn, from, to, Protocol::TCP, ports)
    }

    /// Opens a socket for ARP or IPv6 neighbour discovery.
    pub fn neighbour(link: &LinkAddr, from: IpAddr, to: IpAddr) -> io::Result<Self> {
        if to.is_ipv6() {
            let replies = icmp(icmpv6::TYPE_NEIGHBOR_ADVERTISEMENT);
            let probe = Self::ip(Kind::Solicitation, from, to, Protocol::ICMPV6, replies)?;
            // The receiver ignores any other hop limit.
            probe.socket.set_unicast_hops_v6(255)?;
            return Ok(probe);
        }
        let protocol = i32::from(EtherType::ARP.0.to_be());
        let socket = Socket::new(Domain::PACKET, Type::RAW, Some(protocol.into()))?;
        socket::bind(socket.as_raw_fd(), link)?;
        Self::new(socket, Kind::Arp(link.addr().unwrap_or_default()), from, to)
    }

    /// Binds to the address and not to an interface, as corosync does.
    fn ip(
        kind: Kind,
        from: IpAddr,
        to: IpAddr,
        protocol: Protocol,
        replies: [u32; 2],
    ) -> io::Result<Self> {
        let peer = SocketAddr::new(to, 0);
        let socket = Socket::new(Domain::for_address(peer), Type::RAW, Some(protocol))?;
        socket.attach_filter(&filter(to, replies))?;
        socket.bind(&SocketAddr::new(from, 0).into())?;
        socket.connect(&peer.into())?;
        Self::new(socket, kind, from, to)
    }

    fn new(socket: Socket, kind: Kind, from: IpAddr, to: IpAddr) -> io::Result<Self> {
        socket.set_nonblocking(true)?;
        socket::setsockopt(&socket, sockopt::ReceiveTimestampns, &true)?;
        Ok(Self { socket, kind, from, to, token: fastrand::u16(..) })
    }

    /// Makes the kernel note the interface of each reply, for [`Self::arrival`].
    pub fn noting_interfaces(self) -> io::Result<Self> {
        match self.to {
            IpAddr::V4(_) => socket::setsockopt(&self.socket, sockopt::Ipv4PacketInfo, &true)?,
            IpAddr::V6(_) => socket::setsockopt(&self.socket, sockopt::Ipv6RecvPacketInfo, &true)?,
        }
        Ok(self)
    }

    /// Sends a request. `bytes` is its size with the IP header. The kernel forbids fragmenting a
    /// packet that fits the route's MTU.
    pub fn send(&self, number: u16, bytes: Option<u32>) -> io::Result<()> {
        let size = bytes.unwrap_or(SMALL) as usize;
        let payload = size.saturating_sub(if self.to.is_ipv4() { 20 } else { 40 });
        let packet = match self.kind {
            Kind::Echo => self.echo_request(number, payload),
            Kind::Syn => self.syn_request(number, bytes.map_or(0, |_| payload))?,
            Kind::Arp(mac) => self.arp_request(mac, bytes.map_or(0, |_| size)),
            Kind::Solicitation => self.solicitation(payload),
        };
        self.socket.send(&packet).map(drop)
    }

    fn echo_request(&self, seq: u16, size: usize) -> Vec<u8> {
        let echo = Icmpv4Type::EchoRequest(IcmpEchoHeader { id: self.token, seq });
        // Zeros do not change the checksum.
        let mut packet = padded(&Icmpv4Header::with_checksum(echo, &[]).to_bytes(), size);
        if self.to.is_ipv6() {
            // The layout is the same, and the kernel computes the checksum.
            packet[0] = icmpv6::TYPE_ECHO_REQUEST;
        }
        packet
    }

    fn syn_request(&self, number: u16, size: usize) -> io::Result<Vec<u8>> {
        let port = FIRST_PORT.saturating_add(number);
        let mut header = TcpHeader::new(port, SSH, u32::from(self.token) << 16, u16::MAX);
        header.syn = true;
        let data = vec![0; size.saturating_sub(TcpHeader::MIN_LEN)];
        let checksum = match (self.from, self.to) {
            (IpAddr::V4(from), IpAddr::V4(to)) => {
                header.calc_checksum_ipv4_raw(from.octets(), to.octets(), &data)
            }
            (from, to) => header.calc_checksum_ipv6_raw(ipv6(from), ipv6(to), &data),
        };
        header.checksum = checksum.map_err(|_| io::ErrorKind::InvalidInput)?;
        Ok(padded(&header.to_bytes(), size))
    }

    /// A receiver ignores the padding, but the switches on the way have to carry it.
    fn arp_request(&self, mac: [u8; 6], size: usize) -> Vec<u8> {
        let frame =
            Ethernet2Header { source: mac, destination: [0xff; 6], ether_type: EtherType::ARP };
        let request = ArpEthIpv4Packet {
            operation: ArpOperation::REQUEST,
            sender_mac: mac,
            sender_ipv4: ipv4(self.from),
            target_mac: [0; 6],
            target_ipv4: ipv4(self.to),
        };
        [&frame.to_bytes()[..], &padded(&request.to_bytes(), size)].concat()
    }

    /// The size is rounded down to a multiple of eight bytes.
    fn solicitation(&self, size: usize) -> Vec<u8> {
        let mut packet = padded(&[icmpv6::TYPE_NEIGHBOR_SOLICITATION], 8);
        packet.extend(ipv6(self.to));
        packet.extend(PADDING_OPTION.repeat(size.saturating_sub(packet.len()) / 8));
        packet
    }

    /// Returns the queued replies, each with its time of arrival. The kernel records that time, so
    /// that a busy CPU does not count as latency.
    pub fn receive(&self) -> Vec<(Reply, Instant)> {
        /// More than a socket's queue holds. The bound keeps a flood from stalling the measurement.
        const MOST: usize = 2048;
        let mut packet = [0; 128];
        let mut control = nix::cmsg_space!(TimeSpec);
        let fd = self.socket.as_raw_fd();
        let mut replies = Vec::new();
        for _ in 0..MOST {
            let mut buffers = [IoSliceMut::new(&mut packet)];
            let read =
                socket::recvmsg::<()>(fd, &mut buffers, Some(&mut control), MsgFlags::empty());
            let (length, stamp) = match read {
                Ok(message) => (message.bytes, message.cmsgs().ok().and_then(|mut all| all.next())),
                Err(Errno::EAGAIN) => break,
                // An ICMP error about an earlier request, which counts as lost.
                Err(_) => continue,
            };
            replies.extend(
                self.parse(&packet[..length]).map(|reply| (reply, arrival(stamp.as_ref()))),
            );
        }
        replies
    }

    /// The index of the interface on which a queued reply has arrived.
    pub fn arrival(&self) -> Option<u32> {
        let mut packet = [0; 128];
        let mut control = nix::cmsg_space!(TimeSpec, libc::in6_pktinfo);
        let fd = self.socket.as_raw_fd();
        let mut buffers = [IoSliceMut::new(&mut packet)];
        let message =
            socket::recvmsg::<()>(fd, &mut buffers, Some(&mut control), MsgFlags::empty()).ok()?;
        message.cmsgs().ok()?.find_map(|it| match it {
            ControlMessageOwned::Ipv4PacketInfo(info) => u32::try_from(info.ipi_ifindex).ok(),
            ControlMessageOwned::Ipv6PacketInfo(info) => Some(info.ipi6_ifindex),
            _other => None,
        })
    }

    /// How many packets the kernel has dropped because this socket's queue was full.
    pub fn overflows(&self) -> u32 {
        let table = if self.to.is_ipv4() { "/proc/net/raw" } else { "/proc/net/raw6" };
        let inode = nix::sys::stat::fstat(&self.socket).map_or(0, |file| file.st_ino);
        drops_of(&std::fs::read_to_string(table).unwrap_or_default(), inode).unwrap_or(0)
    }

    fn parse(&self, packet: &[u8]) -> Option<Reply> {
        // Only an IPv4 socket delivers the IP header.
        let transport = || match self.to {
            IpAddr::V4(_) => packet.get(Ipv4HeaderSlice::from_slice(packet).ok()?.slice().len()..),
            IpAddr::V6(_) => Some(packet),
        };
        match self.kind {
            Kind::Echo => {
                let echo = IcmpEchoHeader::from_bytes(transport()?.get(4..8)?.try_into().ok()?);
                (echo.id == self.token).then_some(Reply::Numbered(echo.seq))
            }
            Kind::Syn => {
                // A closed port answers with a reset, which serves as well.
                let tcp = TcpHeaderSlice::from_slice(transport()?).ok()?;
                let is_ours =
                    tcp.ack() && tcp.acknowledgment_number() >> 16 == u32::from(self.token);
                let number = tcp.destination_port().checked_sub(FIRST_PORT);
                number.filter(|_| is_ours).map(Reply::Numbered)
            }
            Kind::Arp(_) => {
                let arp = ArpPacketSlice::from_slice(packet.get(Ethernet2Header::LEN..)?).ok()?;
                let is_ours = arp.operation() == ArpOperation::REPLY
                    && arp.sender_protocol_addr() == ipv4(self.to);
                arp.sender_hw_addr().try_into().ok().filter(|_| is_ours).map(Reply::Arp)
            }
            Kind::Solicitation => {
                (packet.get(8..24)? == ipv6(self.to)).then_some(Reply::Advertisement)
            }
        }
    }
}

/// Finds a socket's drops in the kernel's table of raw sockets, where they are the last column.
fn drops_of(table: &str, inode: u64) -> Option<u32> {
    const INODE_COLUMN: usize = 9;
    let is_its =
        |line: &&str| line.split_whitespace().nth(INODE_COLUMN) == Some(&inode.to_string());
    table.lines().find(is_its)?.split_whitespace().next_back()?.parse().ok()
}

/// The range of the first four bytes of an ICMP message of this type.
const fn icmp(kind: u8) -> [u32; 2] {
    [u32::from_be_bytes([kind, 0, 0, 0]), u32::from_be_bytes([kind, 0, 0xff, 0xff])]
}

/// Builds a socket filter for packets whose first four bytes after the IP header are in a range. A
/// raw socket gets a copy of all traffic of its protocol, which would crowd out the replies.
fn filter(peer: IpAddr, [lowest, highest]: [u32; 2]) -> [SockFilter; 6] {
    const X_IS_IPV4_HEADER_LENGTH: u16 = 0xb1;
    const X_IS_CONSTANT: u16 = 0x01;
    const LOAD_WORD_AT_X: u16 = 0x40;
    const JUMP_IF_AT_LEAST: u16 = 0x35;
    const JUMP_IF_ABOVE: u16 = 0x25;
    const KEEP_BYTES: u16 = 0x06;
    let offset = if peer.is_ipv4() { X_IS_IPV4_HEADER_LENGTH } else { X_IS_CONSTANT };
    [
        SockFilter::new(offset, 0, 0, 0),
        SockFilter::new(LOAD_WORD_AT_X, 0, 0, 0),
        SockFilter::new(JUMP_IF_AT_LEAST, 0, 2, lowest),
        SockFilter::new(JUMP_IF_ABOVE, 1, 0, highest),
        SockFilter::new(KEEP_BYTES, 0, 0, u32::MAX),
        SockFilter::new(KEEP_BYTES, 0, 0, 0),
    ]
}

/// Converts the kernel's timestamp, which is on the wall clock.
fn arrival(stamp: Option<&ControlMessageOwned>) -> Instant {
    let now = Instant::now();
    let Some(ControlMessageOwned::ScmTimestampns(stamp)) = stamp else { return now };
    let age = (SystemTime::UNIX_EPOCH + Duration::from(*stamp)).elapsed().unwrap_or_default();
    now.checked_sub(age).unwrap_or(now)
}

fn padded(header: &[u8], size: usize) -> Vec<u8> {
    let mut packet = header.to_vec();
    packet.resize(size.max(header.len()), 0);
    packet
}

fn ipv4(address: IpAddr) -> [u8; 4] {
    match address {
        IpAddr::V4(address) => address.octets(),
        IpAddr::V6(address) => address.to_ipv4().unwrap_or(Ipv4Addr::UNSPECIFIED).octets(),
    }
}

fn ipv6(address: IpAddr) -> [u8; 16] {
    match address {
        IpAddr::V4(address) => address.to_ipv6_mapped().octets(),
        IpAddr::V6(address) => address.octets(),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use pvecm_core::net::link_quality::Limits;

    use super::super::Meter;
    use super::*;
    use crate::ports::{NetworkPath, Reach};

    #[test]
    #[ignore = "needs root; runs with cargo xtask test --all"]
    fn replies_that_overflow_the_own_socket_are_no_loss() {
        let address = IpAddr::from([127, 0, 0, 1]);
        let path = NetworkPath { nic: "lo", from: address, address, limits: Limits::default() };
        let mut meter = Meter::start(&path).unwrap();
        meter.probes.truncate(1);
        meter.probes[0].1.socket.set_recv_buffer_size(4096).unwrap();
        let deadline = Instant::now() + Duration::from_secs(60);
        while meter.receive() {
            assert!(Instant::now() < deadline, "the measurement does not end");
            // A slow host reads its replies late.
            for _ in 0..50 {
                meter.send();
                std::thread::sleep(Duration::from_millis(1));
            }
        }
        assert!(meter.probes[0].1.overflows() > 0);
        let Reach::Ping(measured) = meter.report().reach else { panic!("loopback is silent") };
        assert_eq!(measured.lost(), 0, "{measured:?}");
    }
}
