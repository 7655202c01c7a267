//! Reads addresses and routes from the kernel through rtnetlink.
//!
//! Three requests need only a few fields, so this uses the generic messages of
//! `netlink-packet-core`. The typed ones of `netlink-packet-route` come with parsers for every
//! attribute.

use std::io::{self, Read as _};
use std::net::IpAddr;

use netlink_packet_core::{
    DefaultMessage, DefaultNla, Emitable as _, NLM_F_DUMP, NLM_F_REQUEST, NetlinkBuffer,
    NetlinkHeader, NetlinkMessage, NetlinkPayload, NlasIterator, parse_ip, parse_u32,
};
use nix::libc;
use nix::net::if_::if_indextoname;
use socket2::{Domain, Socket, Type};

/// The sizes of `rtmsg`, `ifinfomsg` and `ifaddrmsg`, which precede the attributes.
const ROUTE_HEADER: usize = 12;
const LINK_HEADER: usize = 16;
const ADDRESS_HEADER: usize = 8;
/// Attributes that the libc crate does not have for every target.
const RTA_VIA: u16 = 18;
const RTAX_MTU: u16 = 2;
/// The flag of an address that has failed duplicate address detection.
const IFA_F_DADFAILED: u8 = 0x08;
/// Without this flag, the kernel names the main table for every IPv4 route.
const RTM_F_LOOKUP_TABLE: u32 = 0x1000;

/// An address of this host.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Address {
    /// The name of the interface. `getifaddrs` would return the address's label instead.
    pub interface: String,
    pub ip: IpAddr,
    pub prefix: u8,
    /// The kernel has found the address on another machine, and does not use it.
    pub is_rejected: bool,
}

/// The route that the kernel chooses for a pair of addresses.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Route {
    pub interface: String,
    /// The largest packet in bytes.
    pub mtu: u32,
    pub has_gateway: bool,
    /// The routing table, unless it is the main or the local one.
    pub table: Option<u32>,
}

/// Lists all addresses.
pub(super) fn addresses() -> io::Result<Vec<Address>> {
    let address = |message: &DefaultMessage| {
        let (header, attributes) = message.payload().split_at_checked(ADDRESS_HEADER)?;
        // On a point-to-point link, `IFA_ADDRESS` is the other end.
        let ip = find(attributes, libc::IFA_LOCAL).or_else(|| find(attributes, libc::IFA_ADDRESS));
        let interface = name(parse_u32(&header[4..]).ok()?).ok()?;
        let prefix = header[1];
        let is_rejected = header[2] & IFA_F_DADFAILED != 0;
        Some(Address { interface, ip: parse_ip(ip?).ok()?, prefix, is_rejected })
    };
    let messages = request(libc::RTM_GETADDR, NLM_F_DUMP, vec![0; ADDRESS_HEADER])?;
    Ok(messages.iter().filter_map(address).collect())
}

/// Looks up the route of a socket that is bound to `from`, as corosync's sockets are.
pub(super) fn route(from: IpAddr, to: IpAddr) -> io::Result<Route> {
    let octets = |ip| match ip {
        IpAddr::V4(ip) => ip.octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    };
    let (family, bits) = if to.is_ipv4() { (libc::AF_INET, 32) } else { (libc::AF_INET6, 128) };
    let mut query = vec![u8::try_from(family).map_err(io::Error::other)?, bits, bits];
    query.resize(ROUTE_HEADER, 0);
    if to.is_ipv4() {
        query[8..].copy_from_slice(&RTM_F_LOOKUP_TABLE.to_ne_bytes());
    }
    let ends = [(libc::RTA_DST, to), (libc::RTA_SRC, from)];
    let ends = ends.map(|(kind, ip)| DefaultNla::new(kind, octets(ip)));
    ends.emit(&mut query).map_err(io::Error::other)?;
    let attributes = &get(libc::RTM_GETROUTE, query, ROUTE_HEADER)?;
    let index = number(attributes, libc::RTA_OIF)?;
    let mtu = match find(attributes, libc::RTA_METRICS).map(|metrics| number(metrics, RTAX_MTU)) {
        Some(Ok(mtu)) => mtu,
        Some(Err(_)) | None => interface_mtu(index)?,
    };
    let usual_tables = [libc::RT_TABLE_MAIN, libc::RT_TABLE_LOCAL].map(u32::from);
    Ok(Route {
        table: number(attributes, libc::RTA_TABLE).ok().filter(|it| !usual_tables.contains(it)),
        interface: name(index)?,
        // The loopback MTU exceeds the maximum size of an IP packet.
        mtu: mtu.min(u16::MAX.into()),
        has_gateway: [libc::RTA_GATEWAY, RTA_VIA]
            .iter()
            .any(|kind| find(attributes, *kind).is_some()),
    })
}

fn interface_mtu(index: u32) -> io::Result<u32> {
    let mut query = vec![0; LINK_HEADER];
    query[4..8].copy_from_slice(&index.to_ne_bytes());
    number(&get(libc::RTM_GETLINK, query, LINK_HEADER)?, libc::IFLA_MTU)
}

fn name(index: u32) -> io::Result<String> {
    Ok(if_indextoname(index)?.to_string_lossy().into_owned())
}

fn find(attributes: &[u8], kind: u16) -> Option<&[u8]> {
    let found = NlasIterator::new(attributes).ok()?.find(|found| found.kind_bare() == kind);
    found.map(|found| found.value())
}

fn number(attributes: &[u8], kind: u16) -> io::Result<u32> {
    parse_u32(find(attributes, kind).ok_or(io::ErrorKind::InvalidData)?).map_err(io::Error::other)
}

/// Returns the attributes of a single object.
fn get(kind: u16, query: Vec<u8>, header: usize) -> io::Result<Vec<u8>> {
    let answer = request(kind, 0, query)?.pop();
    let attributes = answer.as_ref().and_then(|answer| answer.payload().get(header..));
    Ok(attributes.ok_or(io::ErrorKind::InvalidData)?.to_vec())
}

fn request(kind: u16, flags: u16, query: Vec<u8>) -> io::Result<Vec<DefaultMessage>> {
    let protocol = Some(libc::NETLINK_ROUTE.into());
    let mut socket = Socket::new(Domain::from(libc::AF_NETLINK), Type::RAW, protocol)?;
    let header = NetlinkHeader::new(NLM_F_REQUEST | flags, 1, 0);
    let mut buffer = Vec::new();
    let message = NetlinkMessage::new(header, DefaultMessage::new(kind, query).into());
    message.emit(&mut buffer).map_err(io::Error::other)?;
    socket.send(&buffer)?;
    // The kernel fills a datagram up to the larger of 8 KiB and the reader's buffer.
    buffer.resize(16 * 1024, 0);
    let mut answers = Vec::new();
    loop {
        let length = socket.read(&mut buffer)?;
        let mut rest = &buffer[..length];
        while !rest.is_empty() {
            let framed = NetlinkBuffer::new(rest).map_err(io::Error::other)?;
            let message = NetlinkMessage::<DefaultMessage>::parse_buffer(&framed);
            match message.map_err(io::Error::other)?.payload {
                NetlinkPayload::InnerMessage(answer) => answers.push(answer),
                NetlinkPayload::Error(error) => return Err(error.to_io()),
                _done => return Ok(answers),
            }
            rest = rest.get((framed.length() as usize).next_multiple_of(4)..).unwrap_or_default();
        }
        if flags & NLM_F_DUMP == 0 {
            return Ok(answers);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_address_and_the_route_of_the_loopback_interface() {
        let ip = IpAddr::from([127, 0, 0, 1]);
        let own = Address { interface: "lo".into(), ip, prefix: 8, is_rejected: false };
        assert!(addresses().unwrap().contains(&own));
        let local = Route { interface: "lo".into(), mtu: 65_535, has_gateway: false, table: None };
        assert_eq!(route(ip, ip).unwrap(), local);
        route([192, 0, 2, 1].into(), ip).expect_err("this host does not have the source address");
    }
}
