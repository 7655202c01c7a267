//! Requirements for a machine that joins a cluster, other than having no cluster and no guests.

mod corosync_build;
mod feature;
mod name_resolution;
mod sshd;

use std::collections::BTreeSet;
use std::net::IpAddr;

pub use feature::Feature;
pub use name_resolution::{StrayName, stray_names};
pub use sshd::{RootLoginRefusal, root_login_refusal};

use crate::change::PROTOCOL_LEVEL;

/// The properties that a machine reports for the join checks, such as versions and name resolution.
/// A missing value never blocks a join.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Fitness {
    pub agent_version: Option<String>,
    /// The agent's [`PROTOCOL_LEVEL`].
    pub protocol_level: u32,
    /// The features that the agent and corosync list.
    pub features: BTreeSet<Feature>,
    /// Version of the corosync package.
    pub corosync_version: Option<String>,
    /// Version of the pve-cluster package.
    pub pmxcfs_version: Option<String>,
    /// The addresses that the machine resolves its own name to. Empty if the name does not resolve.
    pub name_addresses: Option<BTreeSet<IpAddr>>,
    /// Nothing listens on the SSH port.
    pub lacks_ssh: bool,
    /// Why sshd refuses root's key. `None` if no refusal is reported.
    pub root_login_refusal: Option<String>,
    /// Names of other nodes that this machine resolves to the wrong address.
    pub stray_names: Vec<StrayName>,
    /// Whole seconds by which its clock is ahead of the majority of the hosts.
    pub clock_ahead_secs: Option<i64>,
    /// Why disarming high availability would not finish now.
    pub disarm_obstacle: Option<crate::pve::ha::DisarmObstacle>,
}

/// The maximum clock difference. pmxcfs picks the newer of two copies of a file by modification
/// time (pve.md 3.4), so with a larger difference an old copy may win.
pub const CLOCKS_DIFFER_SECS: u64 = 5;

/// The first version of pve-cluster that reads `replication` in datacenter.cfg (pve.md 6.2).
pub(crate) const REPLICATION_SINCE: Release = [9, 0, 1];

/// A package whose versions on two hosts are incompatible.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Package {
    /// `corosync`
    Corosync,
    /// `pve-cluster`
    PveCluster,
}

impl Fitness {
    /// What to assume about a host without a report: an agent of this version, with corosync-qdevice.
    pub fn assumed() -> Self {
        Self {
            protocol_level: PROTOCOL_LEVEL,
            features: [Feature::Qdevice].into(),
            ..Self::default()
        }
    }

    /// Whether the host's own name resolves only to loopback addresses, or not at all. pmxcfs then
    /// exits at startup (pve.md 1.1).
    pub fn is_nameless(&self) -> bool {
        let reported = self.name_addresses.as_ref();
        reported.is_some_and(|reported| reported.iter().all(IpAddr::is_loopback))
    }

    /// Returns the package that prevents two machines from sharing a cluster. corosync 2 and 3 are
    /// incompatible, and a Proxmox VE release only works with the next one, during an upgrade
    /// (duties.md G03).
    pub fn unlike(&self, other: &Self) -> Option<Package> {
        let both = |version: fn(&Self) -> Option<&str>| {
            Some((major(version(self)?)?, major(version(other)?)?))
        };
        let corosync = both(|of| of.corosync_version.as_deref());
        let pmxcfs = both(|of| of.pmxcfs_version.as_deref());
        if corosync.is_some_and(|(one, other)| one != other) {
            return Some(Package::Corosync);
        }
        pmxcfs.is_some_and(|(one, other)| one.abs_diff(other) > 1).then_some(Package::PveCluster)
    }

    /// Whether two members run different upstream versions of corosync. corosync does not support a
    /// reload then, even if the difference is small (pve.md 2.6).
    pub fn reloads_apart_from(&self, other: &Self) -> bool {
        let both = self.corosync_version.as_deref().zip(other.corosync_version.as_deref());
        both.is_some_and(|(one, other)| upstream(one) != upstream(other))
    }

    /// Whether the host lacks the package corosync-qdevice.
    pub(crate) fn lacks_qdevice_package(&self) -> bool {
        !self.features.contains(&Feature::Qdevice)
    }

    /// The version of pve-cluster, if it is known to ignore `replication` in datacenter.cfg.
    pub(crate) fn version_without_replication(&self) -> Option<&str> {
        let version = self.pmxcfs_version.as_deref()?;
        let numbers = version_numbers(version);
        (!numbers.is_empty() && numbers.as_slice() < REPLICATION_SINCE.as_slice())
            .then_some(version)
    }

    /// Whether the clocks of two machines differ by more than [`CLOCKS_DIFFER_SECS`].
    pub fn is_apart_from(&self, other: &Self) -> bool {
        let both = self.clock_ahead_secs.zip(other.clock_ahead_secs);
        both.is_some_and(|(one, other)| one.abs_diff(other) > CLOCKS_DIFFER_SECS)
    }
}

/// The first address of a host's name that is on none of its interfaces. Agents report neither
/// loopback nor link-local addresses of interfaces, so those are skipped.
pub fn foreign_address(resolved: &BTreeSet<IpAddr>, own: &[IpAddr]) -> Option<IpAddr> {
    let is_link_local = |address: &IpAddr| match address {
        IpAddr::V4(v4) => v4.is_link_local(),
        IpAddr::V6(v6) => v6.is_unicast_link_local(),
    };
    let is_foreign = |ip: &IpAddr| !ip.is_loopback() && !is_link_local(ip) && !own.contains(ip);
    resolved.iter().copied().find(is_foreign)
}

/// A version number: major, minor, patch.
pub type Release = [u32; 3];

/// The leading numbers of a Debian version, after its epoch.
fn version_numbers(version: &str) -> Vec<u32> {
    let parts = upstream(version).split(|c: char| !c.is_ascii_digit());
    parts.map_while(|part| part.parse().ok()).collect()
}

/// The major number of a Debian version, after its epoch.
fn major(version: &str) -> Option<u32> {
    upstream(version).split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
}

/// A Debian version without its epoch and its package revision.
fn upstream(version: &str) -> &str {
    let version = version.split_once(':').map_or(version, |(_epoch, rest)| rest);
    version.rsplit_once('-').map_or(version, |(upstream, _revision)| upstream)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn versions(corosync: &str, pmxcfs: &str) -> Fitness {
        let reported =
            |version: &str| Some(version.to_owned()).filter(|version| !version.is_empty());
        Fitness {
            corosync_version: reported(corosync),
            pmxcfs_version: reported(pmxcfs),
            ..Fitness::default()
        }
    }

    #[test]
    fn only_adjacent_releases_can_share_a_cluster() {
        let pve8 = versions("3.1.7-pve3", "8.0.10");
        for (other, want) in [
            (versions("3.1.9-pve2", "9.0.6"), None),
            (versions("3.1.7-1+deb12u1", ""), None),
            (versions("", ""), None),
            (versions("what", "8"), None),
            (versions("3.0.2-pve2", "6.1-8"), Some(Package::PveCluster)),
            (versions("2.4.4-pve1", "5.0-38"), Some(Package::Corosync)),
            (versions("1:4.0.0", "8.1.0"), Some(Package::Corosync)),
        ] {
            assert_eq!(pve8.unlike(&other), want, "{other:?}");
            assert_eq!(other.unlike(&pve8), want, "{other:?}");
        }
    }

    #[test]
    fn a_reload_needs_the_same_upstream_version() {
        let own = versions("3.1.7-1+deb12u1", "");
        for (other, apart) in
            [("3.1.7-pve3", false), ("1:3.1.7-1", false), ("3.1.9-pve1", true), ("", false)]
        {
            assert_eq!(own.reloads_apart_from(&versions(other, "")), apart, "{other}");
        }
    }

    #[test]
    fn a_host_name_needs_a_non_loopback_address() {
        let named = |addresses: &[&str]| {
            let reported = addresses.iter().map(|address| address.parse().unwrap()).collect();
            Fitness { name_addresses: Some(reported), ..Fitness::default() }
        };
        assert!(named(&[]).is_nameless());
        assert!(named(&["127.0.1.1", "::1"]).is_nameless());
        assert!(!named(&["127.0.1.1", "10.0.0.1"]).is_nameless());
        assert!(!Fitness::default().is_nameless(), "not reported");
    }

    #[test]
    fn clocks_may_differ_by_five_seconds() {
        let ahead = |secs| Fitness { clock_ahead_secs: Some(secs), ..Fitness::default() };
        assert!(!ahead(3).is_apart_from(&ahead(-2)));
        assert!(ahead(4).is_apart_from(&ahead(-2)));
        assert!(!ahead(4).is_apart_from(&Fitness::default()));
    }
}
