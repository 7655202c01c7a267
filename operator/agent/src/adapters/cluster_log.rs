//! The cluster log of Proxmox VE. pmxcfs accepts entries only over its IPC socket, so Proxmox VE's
//! own Perl module writes them (facts/pve.md 1.11).

use std::path::Path;
use std::process::Command;

use super::command::{in_own_unit, run};
use crate::ports::{HostError, LogEntry};

const MODULES: &str = "/usr/share/perl5";
/// Contains no `$`, which systemd would expand. The message is an argument and never part of the
/// script.
const SCRIPT: &str = "PVE::SafeSyslog::initlog(shift); PVE::Cluster::log_msg(@ARGV)";

/// Writes one entry. A host without the module has no cluster log.
pub(super) fn write(entry: &LogEntry) -> Result<(), HostError> {
    if !Path::new(MODULES).join("PVE/Cluster.pm").exists() {
        return Ok(());
    }
    write_with(in_own_unit(Path::new("/usr/bin/perl")), entry)
}

fn write_with(mut perl: Command, entry: &LogEntry) -> Result<(), HostError> {
    let priority = if entry.is_warning { "warning" } else { "notice" };
    let message = entry.message.replace(char::is_control, " ");
    perl.args(["-MPVE::Cluster", "-e", SCRIPT, "pvecm-agent", priority, "root@pam", &message]);
    run(perl).map_err(|error| error.of("PVE::Cluster::log_msg"))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// Records its calls in the file that `LOG` names.
    const MODULE: &str = "sub PVE::SafeSyslog::initlog { $::tag = shift }\nsub \
                          PVE::Cluster::log_msg { open(my $log, '>', $ENV{LOG}); print $log \
                          join('|', $::tag, @_) }\n1;\n";

    #[test]
    fn the_module_gets_the_message_unchanged_and_on_one_line() {
        let directory = tempfile::tempdir().unwrap();
        let log = directory.path().join("log");
        fs::create_dir(directory.path().join("PVE")).unwrap();
        fs::write(directory.path().join("PVE/Cluster.pm"), MODULE).unwrap();
        let mut perl = Command::new("perl");
        perl.arg("-I").arg(directory.path()).env("LOG", &log);
        let message = "change prod-7 failed: `it's` \"@n1\"\nsecond line".to_owned();
        write_with(perl, &LogEntry { is_warning: true, message }).unwrap();
        let expected =
            "pvecm-agent|warning|root@pam|change prod-7 failed: `it's` \"@n1\" second line";
        assert_eq!(fs::read_to_string(log).unwrap(), expected);
    }
}
