//! What matters of a machine when it is to become a member, beside what it has of clusters and guests.

mod name_resolution;
mod sshd;

use std::collections::BTreeSet;
use std::net::IpAddr;

pub use name_resolution::{StrayName, stray_names};
pub use sshd::root_login_refusal;

/// What a machine says of itself. What nobody has told stands in no one's way.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Fitness {
    /// Version of the agent.
    pub agent_version: Option<String>,
    /// Version of corosync's package.
    pub corosync_version: Option<String>,
    /// Version of pve-cluster's package.
    pub pmxcfs_version: Option<String>,
    /// What the machine's own name resolves to on it; empty: to nothing.
    pub name_addresses: Option<BTreeSet<IpAddr>>,
    /// Nothing takes connections at the port of ssh.
    pub lacks_ssh: bool,
    /// Why sshd refuses root's key. `None`: it accepts the key, or the agent does not report this.
    pub root_login_refusal: Option<String>,
    /// The names of other nodes that lead it elsewhere than to them.
    pub stray_names: Vec<StrayName>,
    /// By how many whole seconds its clock is ahead of what most of the hosts have.
    pub clock_ahead_secs: Option<i64>,
    /// Why disarming high availability would not finish now.
    pub disarm_obstacle: Option<crate::ha::DisarmObstacle>,
}

/// pmxcfs settles by modification times which of two copies of a file is newer (pve.md 3.4): where clocks
/// differ by more than this, an old one may win.
pub const CLOCKS_DIFFER_SECS: u64 = 5;

/// The first version of pve-cluster that reads `replication` in datacenter.cfg (pve.md 6.2).
pub(crate) const REPLICATION_SINCE: Release = [9, 0, 1];

/// A package of which two hosts have versions that do not work together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Package {
    /// `corosync`
    Corosync,
    /// `pve-cluster`
    PveCluster,
}

impl Fitness {
    /// The own name leads to no address by which others reach the machine: pmxcfs ends at its start then
    /// (pve.md 1.1).
    #[must_use]
    pub fn is_nameless(&self) -> bool {
        let told = self.name_addresses.as_ref();
        told.is_some_and(|told| told.iter().all(IpAddr::is_loopback))
    }

    /// What keeps this machine and another one from sharing a cluster: corosync 2 and 3 do not understand
    /// each other, and of Proxmox VE a release works with the next one at most, for an upgrade (duties.md G03).
    #[must_use]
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

    /// Whether two members have corosyncs of different upstream versions: corosync does not support a reload then,
    /// small differences included (pve.md 2.6).
    #[must_use]
    pub fn reloads_apart_from(&self, other: &Self) -> bool {
        let both = self.corosync_version.as_deref().zip(other.corosync_version.as_deref());
        both.is_some_and(|(one, other)| upstream(one) != upstream(other))
    }

    /// Whether the agent is from before a version, and does not know what that brought.
    #[must_use]
    pub fn has_agent_before(&self, version: Release) -> bool {
        self.agent_version.as_deref().and_then(release).is_some_and(|own| own < version)
    }

    /// The version of pve-cluster, if it is known to ignore `replication` in datacenter.cfg.
    pub(crate) fn version_without_replication(&self) -> Option<&str> {
        let version = self.pmxcfs_version.as_deref()?;
        let parts = upstream(version).split(|c: char| !c.is_ascii_digit());
        let numbers: Vec<u32> = parts.map_while(|part| part.parse().ok()).collect();
        (!numbers.is_empty() && numbers.as_slice() < REPLICATION_SINCE.as_slice())
            .then_some(version)
    }

    /// Whether the clocks of two machines differ by too much.
    #[must_use]
    pub fn is_apart_from(&self, other: &Self) -> bool {
        let both = self.clock_ahead_secs.zip(other.clock_ahead_secs);
        both.is_some_and(|(one, other)| one.abs_diff(other) > CLOCKS_DIFFER_SECS)
    }
}

/// The first address of a host's name that is on none of its interfaces. Agents report neither loopback nor link-local
/// addresses of interfaces, so those are skipped.
#[must_use]
pub fn foreign_address(resolved: &BTreeSet<IpAddr>, own: &[IpAddr]) -> Option<IpAddr> {
    let is_link_local = |address: &IpAddr| match address {
        IpAddr::V4(v4) => v4.is_link_local(),
        IpAddr::V6(v6) => v6.is_unicast_link_local(),
    };
    let is_foreign = |ip: &IpAddr| !ip.is_loopback() && !is_link_local(ip) && !own.contains(ip);
    resolved.iter().copied().find(is_foreign)
}

/// A version of ours: major, minor, patch.
pub type Release = [u32; 3];

/// The numbers of a version of ours.
fn release(version: &str) -> Option<Release> {
    let numbers: Vec<u32> =
        version.split('.').map(|number| number.parse().ok()).collect::<Option<_>>()?;
    numbers.try_into().ok()
}

/// The first number of a Debian version, behind its epoch.
fn major(version: &str) -> Option<u32> {
    upstream(version).split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
}

/// A Debian version without its epoch and the packaging's own revision.
fn upstream(version: &str) -> &str {
    let version = version.split_once(':').map_or(version, |(_epoch, rest)| rest);
    version.rsplit_once('-').map_or(version, |(upstream, _revision)| upstream)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn versions(corosync: &str, pmxcfs: &str) -> Fitness {
        let told = |version: &str| Some(version.to_owned()).filter(|version| !version.is_empty());
        Fitness {
            corosync_version: told(corosync),
            pmxcfs_version: told(pmxcfs),
            ..Fitness::default()
        }
    }

    #[test]
    fn releases_share_a_cluster_with_the_next_one_at_most() {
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
    fn a_reload_asks_for_one_version_whatever_its_packaging() {
        let own = versions("3.1.7-1+deb12u1", "");
        for (other, apart) in
            [("3.1.7-pve3", false), ("1:3.1.7-1", false), ("3.1.9-pve1", true), ("", false)]
        {
            assert_eq!(own.reloads_apart_from(&versions(other, "")), apart, "{other}");
        }
    }

    #[test]
    fn an_agent_is_older_by_number_and_one_that_says_nothing_else_is_not() {
        let agent = |version: &str| Fitness {
            agent_version: Some(version.to_owned()),
            ..Fitness::default()
        };
        let older = ["0.9.10", "0.10.1"].map(agent);
        assert!(older.iter().all(|agent| agent.has_agent_before([0, 10, 2])));
        let others = ["0.10.2", "1.0.0", "1.0", "built by hand"].map(agent);
        assert!(!others.iter().any(|agent| agent.has_agent_before([0, 10, 2])));
        assert!(!Fitness::default().has_agent_before([9, 0, 0]));
    }

    #[test]
    fn a_name_needs_one_address_that_others_reach() {
        let named = |addresses: &[&str]| {
            let told = addresses.iter().map(|address| address.parse().unwrap()).collect();
            Fitness { name_addresses: Some(told), ..Fitness::default() }
        };
        assert!(named(&[]).is_nameless());
        assert!(named(&["127.0.1.1", "::1"]).is_nameless());
        assert!(!named(&["127.0.1.1", "10.0.0.1"]).is_nameless());
        assert!(!Fitness::default().is_nameless(), "nobody has told");
    }

    #[test]
    fn clocks_may_differ_by_five_seconds() {
        let ahead = |secs| Fitness { clock_ahead_secs: Some(secs), ..Fitness::default() };
        assert!(!ahead(3).is_apart_from(&ahead(-2)));
        assert!(ahead(4).is_apart_from(&ahead(-2)));
        assert!(!ahead(4).is_apart_from(&Fitness::default()));
    }
}
