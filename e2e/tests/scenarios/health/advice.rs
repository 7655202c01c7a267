//! Takes the steps of a problem as an administrator would.

use anyhow::{Result, bail, ensure};
use pvecm_core::health::Code;
use pvecm_core::reason::Means;
use pvecm_crds::problem::Problem;
use pvecm_e2e::Lab;

use crate::approval::plugin;

/// Runs all commands in their order. A row of the table does the manual work before that.
pub fn follow(lab: &Lab, problem: &Problem) -> Result<()> {
    let mut steps = problem.next_steps();
    steps.retain(|step| step.means != Means::Manual);
    ensure!(!steps.is_empty(), "there is no command in: {}", problem.next);
    steps.iter().try_for_each(|step| take(lab, &step.means))
}

/// Runs the first command of a failed trial, which repeats that trial.
pub fn repeat_trial(lab: &Lab, problem: &Problem) -> Result<()> {
    let steps = problem.next_steps();
    let test = steps.iter().find(|step| step.means != Means::Manual);
    test.map_or(Ok(()), |step| take(lab, &step.means))
}

fn take(lab: &Lab, means: &Means) -> Result<()> {
    match means {
        Means::Shell { command, nodes } if nodes.is_empty() => {
            lab.host("n1")?.run(&["sh", "-c", command]).map(drop)
        }
        Means::Shell { command, nodes } => {
            nodes.iter().try_for_each(|node| lab.host(node)?.run(&["sh", "-c", command]).map(drop))
        }
        Means::Command(words) => {
            let words: Vec<_> = words.iter().map(String::as_str).collect();
            let output = plugin(lab, &lab.control_plane()?.kubeconfig(), &words)?;
            ensure!(output.success(), "{words:?}: {}", output.stderr);
            Ok(())
        }
        other => bail!("{other} is no command"),
    }
}

/// The unit that an administrator would restart before reading the advice. `None` if the problem has
/// no daemon, or if the restart is its cure or a part of its row.
pub fn affected_unit(problem: &Problem) -> Option<&str> {
    Some(match Code::named(&problem.code) {
        Code::CorosyncMasked
        | Code::ConfigRefused
        | Code::AuthkeyMissing
        | Code::AuthkeyDiffers
        | Code::RingNameMoved => "corosync",
        Code::DiskFull
        | Code::DiskReadOnly
        | Code::DatabaseDamaged
        | Code::MountPointNotEmpty
        | Code::HostNameUnresolved
        | Code::HostNameWrong => "pve-cluster",
        Code::RootLoginRefused
        | Code::HostKeyChanged
        | Code::ClusterKeysRefused
        | Code::RootKeyUnknown
        | Code::LoginFails => "ssh",
        Code::QdeviceStopped => "corosync-qdevice",
        Code::PackageBroken | Code::DaemonFailed => problem.component.as_deref()?,
        _other => return None,
    })
}
