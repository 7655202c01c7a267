//! Faults that a screen could call healthy, or that an administrator could hide.

use anyhow::{Result, ensure};
use pvecm_e2e::Lab;
use pvecm_e2e::network::Network::Net1;

use crate::approval::plugin;
use crate::health::Step::{self, Call, Cut, Heal, Sh};
use crate::health::verdict::accept_in_spec;
use crate::health::{Fault, SLOW, USUAL, say};
use crate::support::{CLUSTER, faults, wait_for};

const NEW_CERTIFICATE: Step = Sh("n2", "pvecm updatecerts --force");

pub const ALL: &[Fault] = &[
    Fault {
        inject: &[NEW_CERTIFICATE],
        causes: &["CertificateNotLoaded n2"],
        says: "serves an outdated certificate",
        ..USUAL
    },
    Fault {
        inject: &[
            NEW_CERTIFICATE,
            Sh("n2", "rm /etc/ssh/ssh_host_*; ssh-keygen -A; systemctl restart ssh"),
        ],
        causes: &["HostKeyChanged n2", "CertificateNotLoaded n2"],
        says: "Migrations to n2 fail",
        repair: &[Call(repair_passes_all_trials)],
        ..USUAL
    },
    Fault {
        inject: &[Sh("n2", "sed -i '1i echo welcome' .bashrc")],
        causes: &["LoginFails n2"],
        says: "from n1 and n3 to n2",
        within: SLOW,
        repair: &[
            Call(|lab| {
                all_show(lab, "n2", "SSH for migrations and consoles fails from n1, n3 to n2")
            }),
            Sh("n2", "sed -i 1d .bashrc"),
        ],
    },
    Fault {
        inject: &[
            Sh("n1", "echo 'migration: secure,network=10.51.0.0/24' > /etc/pve/datacenter.cfg"),
            Cut("n3", Net1),
        ],
        causes: &["NoCarrier n3"],
        says: "Link 1 of n3 is down",
        repair: &[
            Call(|lab| all_show(lab, "n3", "migration or replication fails from n1, n2 to n3")),
            Heal("n3", Net1),
        ],
        ..USUAL
    },
    Fault {
        inject: &[Sh(
            "n3",
            "systemctl stop pve-cluster; head -c 8192 /dev/zero | tr '\\0' '\\377' > \
             /var/lib/pve-cluster/config.db; systemctl start pve-cluster || true",
        )],
        causes: &["DatabaseDamaged n3"],
        says: "The database of /etc/pve on n3 is damaged",
        repair: &[Call(database_cannot_be_accepted), Call(super::evidence::repair)],
        ..USUAL
    },
];

/// The exit code, and the output as one line.
pub fn run(lab: &Lab, arguments: &[&str]) -> Result<(bool, String)> {
    let output = plugin(lab, &lab.control_plane()?.kubeconfig(), arguments)?;
    println!("$ kubectl pvecm {}\n{}{}", arguments.join(" "), output.stdout, output.stderr);
    let words = output.stdout.split_whitespace().chain(output.stderr.split_whitespace());
    Ok((output.success(), words.collect::<Vec<_>>().join(" ")))
}

fn repair_passes_all_trials(lab: &Lab) -> Result<()> {
    let (is_fine, printed) = run(lab, &["repair", "--yes"])?;
    ensure!(is_fine && printed.ends_with(": Healthy Trials 12 passed"), "{printed}");
    let (is_fine, printed) = run(lab, &["check", "--strict"])?;
    ensure!(is_fine && printed.contains("12 passed"), "{printed}");
    Ok(())
}

fn all_show(lab: &Lab, node: &str, failure: &str) -> Result<()> {
    for (command, succeeds) in [("check", true), ("check --strict", false), ("status", true)] {
        let arguments: Vec<_> = command.split(' ').collect();
        let (is_fine, printed) = run(lab, &arguments)?;
        ensure!(is_fine == succeeds && printed.contains(failure), "{arguments:?}: {printed}");
    }
    wait_for(lab, node, &format!("pvecm-agent doctor | grep '^WRONG trials .*{failure}'"))
}

fn database_cannot_be_accepted(lab: &Lab) -> Result<()> {
    let printed = say(lab, &["accept", "DatabaseDamaged", "--node", "n3"])?;
    ensure!(printed.contains("cannot be accepted"), "{printed}");
    accept_in_spec(lab, &serde_json::json!([{"code": "DatabaseDamaged"}]))?;
    let (_, printed) = run(lab, &["status", CLUSTER])?;
    ensure!(printed.contains("means that a node does not work"), "{printed}");
    ensure!(faults(lab, "problems")?.len() == 1, "the entry hides the problem");
    let (is_fine, printed) = run(lab, &["accept", "DatabaseDamaged", "--withdraw"])?;
    ensure!(is_fine, "{printed}");
    Ok(())
}
