//! The content of the agent's package.

use anyhow::Result;

use super::staging::{Staging, UNITS};
use super::{Build, Package};
use crate::cargo;
use crate::notices::Notices;

/// The environment file of the units.
const SETTINGS: &str = "etc/default/pvecm-agent";
/// Where Proxmox VE looks for the templates of notifications.
const TEMPLATES: &str = "usr/share/pve-manager/templates/default";

/// The crates whose binaries are in the package.
pub const CRATES: [&str; 2] = ["pvecm-agent", "pvecmctl"];

pub fn stage(build: Build) -> Result<Staging> {
    let mut staging = Staging::new(Package::Agent)?;
    for name in CRATES {
        staging.binary(&build.directory().join(name), &format!("usr/bin/{name}"))?;
    }
    staging.notices(&Notices::of_crates(&CRATES, &cargo::host()?)?)?;
    for (from, to) in [
        ("pvecm-agent.service", "pvecm-agent.service"),
        ("pvecm-agent-gate.service", "pvecm-agent-gate.service"),
        ("pvecm-agent-host-edit.service", "pvecm-agent-host-edit.service"),
        ("pvecm-agent-host-edit.timer", "pvecm-agent-host-edit.timer"),
        ("pvecm-agent-rename.service", "pvecm-agent-rename.service"),
        ("corosync-held.conf", "corosync.service.d/pvecm-agent.conf"),
        ("pvecm-agent-copy.service", "pvecm-agent-copy.service"),
        ("pvecm-agent-held-guests.service", "pvecm-agent-held-guests.service"),
        ("guests-held.conf", "pve-guests.service.d/pvecm-agent.conf"),
    ] {
        staging.copy(from, &format!("{UNITS}/{to}"), 0o644)?;
    }
    for part in ["subject.txt", "body.txt", "body.html"] {
        let name = format!("pvecm-{part}.hbs");
        staging.copy(format!("templates/{name}"), &format!("{TEMPLATES}/{name}"), 0o644)?;
    }
    staging.copy("default", SETTINGS, 0o644)?;
    // A conffile keeps the administrator's edits across upgrades.
    staging.write("DEBIAN/conffiles", format!("/{SETTINGS}\n").as_bytes(), 0o644)?;
    for name in CRATES {
        for (from, to) in [
            (format!("{name}.bash"), format!("bash-completion/completions/{name}")),
            (format!("_{name}"), format!("zsh/vendor-completions/_{name}")),
            (format!("{name}.fish"), format!("fish/vendor_completions.d/{name}.fish")),
        ] {
            staging.copy(format!("completions/{from}"), &format!("usr/share/{to}"), 0o644)?;
        }
    }
    Ok(staging)
}
