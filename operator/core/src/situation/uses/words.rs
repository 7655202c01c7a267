//! Finds addresses and names in a line of any syntax.

use std::net::IpAddr;

use ipnet::IpNet;

/// An address, a network or a range.
pub(super) struct Range<'a> {
    pub text: &'a str,
    pub first: IpAddr,
    last: IpAddr,
}

impl<'a> Range<'a> {
    /// An address with a prefix length is that address, and not its network.
    fn parse(text: &'a str) -> Option<Self> {
        let (first, last) = match text.split_once(['/', '-']) {
            None => (text.parse().ok()?, text.parse().ok()?),
            Some((first, last)) if text.contains('-') => (first.parse().ok()?, last.parse().ok()?),
            Some((address, mask)) => {
                let with_mask =
                    || IpNet::with_netmask(address.parse().ok()?, mask.parse().ok()?).ok();
                let net: IpNet = text.parse().ok().or_else(with_mask)?;
                (net.addr(), if net == net.trunc() { net.broadcast() } else { net.addr() })
            }
        };
        Some(Self { text, first, last })
    }

    pub fn is_single(&self) -> bool {
        self.first == self.last
    }

    pub fn covers(&self, address: IpAddr) -> bool {
        (self.first..=self.last).contains(&address)
    }
}

/// A word may have more around its address, as in `v2:10.0.0.1:3300/0` or `https://10.0.0.1/path`.
pub(super) fn ranges(line: &str) -> impl Iterator<Item = Range<'_>> {
    let words = line.split(|c: char| !c.is_ascii_alphanumeric() && !".:/-".contains(c));
    words.filter(|word| word.contains(['.', ':'])).flat_map(|word| {
        let parse = |text| Range::parse(str::trim_end_matches(text, '.'));
        let whole = parse(word).or_else(|| parse(word.split_once(':')?.1));
        whole.map_or_else(
            || {
                let of_part = |part| match parse(part) {
                    Some(range) => vec![range],
                    None => part.split(['/', '-']).filter_map(parse).collect(),
                };
                word.split(':').flat_map(of_part).collect()
            },
            |range| vec![range],
        )
    })
}

/// Whether a line has a host name as a whole word, alone or before its domain.
///
/// Many nodes are called `pve`. So a part of a path counts only after `//` or `nodes/`, and in a file
/// that `has_realms`, `@pve` is the realm of a user.
pub(super) fn has_name(line: &str, name: &str, has_realms: bool) -> bool {
    let line = line.to_ascii_lowercase();
    let name = name.to_ascii_lowercase();
    let is_of_word = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
    line.match_indices(&name).any(|(at, _)| {
        let before = &line[..at];
        let after = &line[at + name.len()..];
        let is_whole = !before.ends_with(is_of_word)
            && !before.ends_with('.')
            && !after.starts_with(is_of_word);
        let is_in_path = before.ends_with('/') || after.starts_with('/');
        let is_host_in_path = before.ends_with("//") || before.ends_with("nodes/");
        let is_realm = has_realms && name == "pve" && before.ends_with('@');
        is_whole && (!is_in_path || is_host_in_path) && !is_realm
    })
}
