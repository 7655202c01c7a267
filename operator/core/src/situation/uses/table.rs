//! The kernel's tables that can hold an address.

/// A table of the kernel, as a program prints it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Table {
    /// `ip -oneline route show table all`
    Routes,
    /// `ip rule`
    Rules,
    /// `iptables-save` and `nft list ruleset`
    PacketFilter,
    /// `ss -Hlntup`
    Sockets,
}

impl Table {
    pub const ALL: [Self; 4] = [Self::Routes, Self::Rules, Self::PacketFilter, Self::Sockets];
}
