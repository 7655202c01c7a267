//! The files of the stand-ins for Proxmox VE's daemons, which run on every node, and for its guests.
//! The README files in e2e, e2e/ha and e2e/guests describe their behaviour.

const GUEST_COMMANDS: &str = include_str!("../../guests/qm");

/// The scripts, by their path below the root.
pub(super) const SCRIPTS: [(&str, &str); 18] = [
    ("usr/bin/pvecm", include_str!("pvecm")),
    ("usr/bin/pveproxy", include_str!("../../daemons/pveproxy")),
    ("usr/bin/pvestatd", include_str!("../../daemons/pvestatd")),
    ("usr/bin/pve-notify-worker", include_str!("../../daemons/pve-notify-worker")),
    ("usr/local/bin/perl", include_str!("../../daemons/perl")),
    ("usr/sbin/pve-firewall", include_str!("../../daemons/pve-firewall")),
    ("usr/sbin/ha-manager", include_str!("../../ha/ha-manager")),
    ("usr/sbin/pve-ha-crm", include_str!("../../ha/pve-ha-crm")),
    ("usr/sbin/pve-ha-lrm", include_str!("../../ha/pve-ha-lrm")),
    ("usr/sbin/watchdog-mux", include_str!("../../ha/watchdog-mux")),
    ("usr/share/pve-standin/daemon.sh", include_str!("../../daemons/daemon.sh")),
    ("usr/sbin/qm", GUEST_COMMANDS),
    ("usr/sbin/pct", GUEST_COMMANDS),
    ("usr/bin/vzdump", GUEST_COMMANDS),
    ("usr/share/pve-standin/guests.sh", include_str!("../../guests/common.sh")),
    ("usr/share/pve-standin/guest-process", include_str!("../../guests/process")),
    ("usr/share/pve-standin/start-at-boot", include_str!("../../guests/start-at-boot")),
    ("usr/share/pve-standin/ha.sh", include_str!("../../ha/common.sh")),
];

/// The units that start at boot, by their name.
pub(super) const UNITS: [(&str, &str); 10] = [
    ("pvedaemon.service", include_str!("../../daemons/pvedaemon.service")),
    ("pveproxy.service", include_str!("../../daemons/pveproxy.service")),
    ("pvestatd.service", include_str!("../../daemons/pvestatd.service")),
    ("pve-notify-worker.service", include_str!("../../daemons/pve-notify-worker.service")),
    ("pve-firewall.service", include_str!("../../daemons/pve-firewall.service")),
    ("watchdog-mux.service", include_str!("../../ha/watchdog-mux.service")),
    ("pve-ha-crm.service", include_str!("../../ha/pve-ha-crm.service")),
    ("pve-ha-lrm.service", include_str!("../../ha/pve-ha-lrm.service")),
    ("pve-guests.service", include_str!("../../daemons/pve-guests.service")),
    ("pvescheduler.service", include_str!("../../daemons/pvescheduler.service")),
];
