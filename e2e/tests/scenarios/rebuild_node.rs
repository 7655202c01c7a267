//! A node with a bond and VLANs is reinstalled with other cards, and `repair` alone brings it back.

use std::io::{Read as _, Write as _};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::hosts::{Layout, interfaces};
use pvecm_e2e::judge::{examine, remember_guests};
use pvecm_e2e::{Host, Lab, Level, Options};

use crate::adoption::{form, plain};
use crate::health::{boot, crash};
use crate::qdevice::kept_quorum;
use crate::ssh::workstation::{allow_login, install_plugin, pvecm};
use crate::support::{CLUSTER, HOSTS, kubectl, now_ms, wait_for, wait_ready};

const SAVED: &str = "/var/lib/pvecm-agent/host-files";
const OLD_CARDS: &str = "eno3:trunk eno1:net0 eno2:net0";
/// nic0 has the MAC address of eno3. The others are new, and the last two are in another network.
const NEW_CARDS: &str = "nic0:trunk - - nic1:net0 nic2:net0 nic3:net2 nic4:net2";
/// The API server and corosync are reached only through the VLANs.
const NETWORK: &str = "auto bond0\niface bond0 inet manual\n\tbond-slaves eno1 eno2\n\
    \tbond-miimon 100\n\tbond-mode active-backup\n\n\
    auto vmbr0\niface vmbr0 inet static\n\taddress 10.50.0.3/24\n\tbridge-ports bond0\n\
    \tbridge-stp off\n\tbridge-fd 0\n\n\
    auto eno3.10\niface eno3.10 inet static\n\taddress 10.49.0.3/24\n\n\
    auto eno3.21\niface eno3.21 inet static\n\taddress 10.51.0.3/24\n\n";
const OF_INSTALLER: &str = "auto vmbr0\niface vmbr0 inet static\n\taddress 10.50.0.3/24\n\
    \tbridge-ports nic1\n\tbridge-stp off\n\tbridge-fd 0\n\n";
/// A file's content, which no object or log may have.
const PRIVATE: &str = "mailto: owner@private.example";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn repair_restores_a_bond_and_vlans_on_other_cards_and_rolls_back_a_wrong_mapping() -> Result<()> {
    let lab = cluster()?;
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    let original = n3.sh("cat /etc/network/interfaces /etc/vzdump.conf")?;
    reinstall(&lab)?;
    let began = now_ms();
    repair(&lab).inspect_err(|_| {
        let state = "ip -brief address; journalctl -n 80 -u networking -u 'pvecm-agent*'";
        println!("{}", n3.sh(state).unwrap_or_default());
    })?;
    kept_quorum(&lab, &["n1", "n2"], began)?;

    let restored = n3.sh("cat /etc/network/interfaces /etc/vzdump.conf")?;
    ensure!(restored == original.replace("eno3", "nic0").replace("eno", "nic"), "{restored}");
    n3.sh("grep -x 'nic1 nic2' /sys/class/net/bond0/bonding/slaves
        ip address show nic0.21 | grep 10.51.0.3/24; qm start 103")?;
    examine(lab.state(), &[n1, lab.host("n2")?, n3])?;
    wait_for(&lab, "n1", "pvecmctl host-files show n3 | grep 'bond-slaves nic1 nic2'")?;
    wait_for(&lab, "n3", &format!("ls {SAVED}/n1.json {SAVED}/n2.json"))?;
    n3.sh("pvecmctl host-files show --former | grep 'bond-slaves eno1 eno2'
        rm /etc/vzdump.conf
        echo y | pvecm-agent host-files restore --from /var/lib/pvecm-agent/former-host-files.json \
            --card eno1=nic1 --card eno2=nic2
        grep mailto /etc/vzdump.conf")?;

    let objects = kubectl(&lab, &["get", "pvehosts,pveclusters,pvechanges,events", "-o", "yaml"])?;
    for text in [objects, n1.sh("journalctl -o cat")?, n3.sh("journalctl -o cat")?] {
        ensure!(!text.contains(PRIVATE), "an object or a log has a file's content");
    }
    Ok(())
}

/// Only n3 has its own kernel.
fn cluster() -> Result<Lab> {
    let own_kernel = vec![("n3".to_owned(), Layout::Bond)];
    let options = Options {
        level: Level::Bare,
        witnesses: 1,
        own_kernel,
        ..Options::scenario("rebuild-node")
    };
    let lab = Lab::up(options, &mut |_| ())?;
    lab.operator()?.install()?;
    lab.operator()?.start()?;
    install_plugin(&lab)?;
    let n3 = lab.host("n3")?;
    interfaces::configure(&n3, Some(OLD_CARDS), NETWORK)?;
    form(&lab, &HOSTS, &plain(3, |n| format!("10.51.0.{n}"), ""))?;
    n3.sh(&format!("echo '{PRIVATE}' > /etc/vzdump.conf; qm create 103"))?;
    remember_guests(lab.state(), &n3)?;
    allow_login(&lab, &HOSTS)?;
    // Its verdict may name the latency of n3, until the limit is raised.
    pvecm(&lab, "adopt root@n1 --package pvecm-agent.deb --heartbeat 5 --yes")?;
    let limit =
        r#"[{"op": "add", "path": "/spec/links/0/limits", "value": {"roundTripMillis": 100}}]"#;
    kubectl(&lab, &["patch", "pvecluster", CLUSTER, "--type=json", "-p", limit])?;
    wait_ready(&lab, Duration::from_secs(120))?;
    wait_for(&lab, "n1", &format!("grep '{PRIVATE}' {SAVED}/n3.json"))?;
    Ok(lab)
}

/// The workstation's key stands in for root's password. It still knows the old host key.
fn reinstall(lab: &Lab) -> Result<()> {
    let n3 = lab.host("n3")?;
    crash(lab, "n3")?;
    lab.wipe("n3")?;
    boot(lab, "n3")?;
    interfaces::configure(&n3, Some(NEW_CARDS), OF_INSTALLER)?;
    let key = lab.host("w1")?.sh("cat /root/.ssh/id_rsa.pub")?;
    n3.write_file("/root/.ssh/authorized_keys2", key.as_bytes(), 0o600)?;
    // A real installation outlasts the ARP entry of the old card.
    wait_for(lab, "w1", "ssh-keyscan -t ed25519 n3 | grep ed25519")?;
    kubectl(lab, &["wait", "pvehost/n3", "--for=condition=Connected=False", "--timeout=2m"])
        .map(drop)
}

fn repair(lab: &Lab) -> Result<()> {
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    let state = || {
        let network =
            "cat /etc/network/interfaces; test ! -e /etc/vzdump.conf; ls /sys/class/net/*/brif
            ip -4 -brief address; test ! -e /sys/class/net/bond0";
        anyhow::Ok([n3.sh(network)?, n1.sh(&format!("sha256sum {SAVED}/n3.json"))?])
    };
    let installed = state()?;
    let mut terminal =
        Terminal::open(&lab.host("w1")?, "kubectl-pvecm repair --package pvecm-agent.deb")?;
    terminal.answer("What has happened", "2")?;
    terminal.answer("continue connecting", "yes")?;
    terminal.answer("has other network interfaces", "y")?;
    terminal.restore_with(["nic3", "nic4"])?;
    terminal.wait_for("rolled back, because 10.50.0.1 no longer answered")?;
    ensure!(state()? == installed, "{:?} is not {installed:?}", state()?);
    terminal.answer("Assign the interfaces again?", "y")?;
    terminal.restore_with(["nic1", "nic2"])?;
    terminal.wait_for("The files of n3 are restored")?;
    // A repair of the SSH keys may follow the join.
    terminal.answer("Approve", "y\ny")?;
    terminal.wait_for("Healthy")?;
    terminal.wait_for("exit code 0")
}

/// A command at a terminal. `ssh` discards what is typed before its question.
struct Terminal {
    child: Child,
    started: Instant,
}

impl Terminal {
    fn open(host: &Host<'_>, line: &str) -> Result<Self> {
        let script = format!("{line}; echo exit code $?");
        let mut command = host.command(&[
            "timeout",
            "600",
            "script",
            "--quiet",
            "--command",
            &script,
            "/dev/null",
        ])?;
        let child =
            command.env("NO_COLOR", "1").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        Ok(Self { child, started: Instant::now() })
    }

    fn wait_for(&mut self, phrase: &str) -> Result<()> {
        let stdout = self.child.stdout.as_mut().context("no output")?;
        let mut text = String::new();
        let mut byte = [0];
        while !text.ends_with(phrase) {
            stdout.read_exact(&mut byte).with_context(|| format!("`{phrase}` is not printed"))?;
            text.push(byte[0].into());
            print!("{}", char::from(byte[0]));
        }
        print!(" <{} s> ", self.started.elapsed().as_secs());
        Ok(())
    }

    fn answer(&mut self, question: &str, reply: &str) -> Result<()> {
        self.wait_for(question)?;
        Ok(writeln!(self.child.stdin.as_mut().context("no input")?, "{reply}")?)
    }

    fn restore_with(&mut self, [first, second]: [&str; 2]) -> Result<()> {
        self.answer("replaces eno1", first)?;
        self.answer("replaces eno2", second)?;
        self.wait_for("The interface eno3 becomes nic0")?;
        self.answer("Restore these files on n3?", "y")
    }
}
