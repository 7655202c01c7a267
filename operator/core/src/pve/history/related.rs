//! The files of /etc/pve that hold the cluster's settings.

/// What a file of /etc/pve sets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Topic {
    Corosync,
    Firewall,
    Datacenter,
    /// Storages, resource mappings, replication jobs and virtual networks.
    Resources,
    /// HA's resources, groups and rules.
    Ha,
    /// The keys and certificates with which the nodes trust each other.
    Trust,
}

impl Topic {
    /// `path` is below /etc/pve. `None` for the files of guests and users, and for what daemons write.
    pub fn of(path: &str) -> Option<Self> {
        Some(match path.split('/').collect::<Vec<_>>()[..] {
            ["corosync.conf"] => Self::Corosync,
            ["firewall", "cluster.fw"] | ["nodes", _, "host.fw"] => Self::Firewall,
            ["datacenter.cfg"] => Self::Datacenter,
            ["storage.cfg" | "replication.cfg" | "ceph.conf"]
            | ["mapping", "pci.cfg" | "usb.cfg" | "directory.cfg"]
            | ["sdn", "vnets.cfg" | "zones.cfg"] => Self::Resources,
            ["ha", "resources.cfg" | "groups.cfg" | "rules.cfg"] => Self::Ha,
            ["pve-root-ca.pem"]
            | ["priv", "authorized_keys" | "known_hosts"]
            | ["nodes", _, "pve-ssl.pem" | "pveproxy-ssl.pem" | "ssh_known_hosts"] => Self::Trust,
            _ => return None,
        })
    }
}
