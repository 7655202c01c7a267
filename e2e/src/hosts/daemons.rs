//! The files of the stand-ins for Proxmox VE's daemons, which run on every node, and for its guests.
//! The README files in e2e, e2e/ha and e2e/guests describe their behaviour.

const GUEST_COMMANDS: &str = include_str!("../../guests/qm");

/// The scripts, by their path below the root.
pub(super) const SCRIPTS: [(&str, &str); 35] = [
    ("usr/bin/pvecm", include_str!("pvecm")),
    ("usr/bin/pveproxy", include_str!("../../daemons/pveproxy")),
    ("usr/bin/pvestatd", include_str!("../../daemons/pvestatd")),
    ("usr/bin/pvescheduler", include_str!("../../daemons/pvescheduler")),
    ("usr/bin/pvesh", include_str!("../../guests/pvesh")),
    ("usr/bin/pvenode", include_str!("../../guests/pvenode")),
    ("usr/sbin/pvesm", include_str!("../../guests/pvesm")),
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
    ("usr/sbin/qmrestore", GUEST_COMMANDS),
    ("usr/share/pve-standin/guests/backup.sh", include_str!("../../guests/backup.sh")),
    ("usr/share/pve-standin/guests/common.sh", include_str!("../../guests/common.sh")),
    ("usr/share/pve-standin/guests/config.sh", include_str!("../../guests/config.sh")),
    ("usr/share/pve-standin/guests/create.sh", include_str!("../../guests/create.sh")),
    ("usr/share/pve-standin/guests/hardware.sh", include_str!("../../guests/hardware.sh")),
    ("usr/share/pve-standin/guests/move.sh", include_str!("../../guests/move.sh")),
    ("usr/share/pve-standin/guests/pending.sh", include_str!("../../guests/pending.sh")),
    ("usr/share/pve-standin/guests/power.sh", include_str!("../../guests/power.sh")),
    ("usr/share/pve-standin/guests/set.sh", include_str!("../../guests/set.sh")),
    ("usr/share/pve-standin/guests/snapshot.sh", include_str!("../../guests/snapshot.sh")),
    ("usr/share/pve-standin/guests/task.sh", include_str!("../../guests/task.sh")),
    ("usr/share/pve-standin/guests/volumes.sh", include_str!("../../guests/volumes.sh")),
    ("usr/share/pve-standin/guests/process", include_str!("../../guests/process")),
    ("usr/share/pve-standin/start-at-boot", include_str!("../../guests/start-at-boot")),
    ("usr/share/pve-standin/ha.sh", include_str!("../../ha/common.sh")),
    ("usr/share/pve-standin/ha-rules.sh", include_str!("../../ha/rules.sh")),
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
