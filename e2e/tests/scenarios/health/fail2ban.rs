//! The trials get no node banned by Debian's fail2ban with its default settings.

use anyhow::{Result, ensure};
use pvecm_e2e::Lab;

use super::{say, three_nodes};
use crate::support::wait_for;

/// More than the five failures after which fail2ban bans.
const ROUNDS: usize = 6;
/// sshd logs this refusal in a form that fail2ban counts.
const REFUSE_ROOT: &str =
    "echo AllowUsers admin > /etc/ssh/sshd_config.d/0.conf; systemctl reload ssh";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn failing_trials_get_no_node_banned() -> Result<()> {
    let lab = three_nodes("fail2ban")?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    n2.apt_install(&["fail2ban"])?;
    n2.sh("systemctl start fail2ban")?;
    wait_for(&lab, "n2", "fail2ban-client status sshd")?;
    n1.sh("cp -p .ssh/id_rsa saved; sed -i 2,5d .ssh/id_rsa")?;
    n2.sh(REFUSE_ROOT)?;
    for _ in 0..ROUNDS {
        let printed = say(&lab, &["check"])?;
        ensure!(printed.contains("Health      warning"), "{printed}");
        n1.sh("pvecm-agent doctor || true; systemctl restart pvecm-agent")?;
    }
    let jail = n2.sh("fail2ban-client status sshd")?;
    println!("{jail}");
    ensure!(jail.contains("Total banned:\t0") && !jail.contains("Total failed:\t0"), "{jail}");
    the_same_number_of_logins_by_hand_is_banned(&lab)?;
    n1.sh("mv saved .ssh/id_rsa")?;
    n2.sh("rm /etc/ssh/sshd_config.d/0.conf; systemctl reload ssh").map(drop)
}

fn the_same_number_of_logins_by_hand_is_banned(lab: &Lab) -> Result<()> {
    for _ in 0..ROUNDS {
        lab.host("w1")?
            .sh("! ssh -o BatchMode=yes -o StrictHostKeyChecking=no -o ConnectTimeout=2 n2 true")?;
    }
    wait_for(lab, "n2", r"fail2ban-client status sshd | grep -P 'Total banned:\t1'")
}
