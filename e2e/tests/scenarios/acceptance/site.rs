//! Lab hosts that an acceptance run knows only by their SSH destinations. Their names, interfaces,
//! networks and storages are not those of the production lab.

use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::thread;
use std::time::Duration;

use anyhow::{Result, anyhow};
use pvecm_e2e::command::{self, Output};
use pvecm_e2e::hosts::interfaces;
use pvecm_e2e::{Host, Lab, Level, Options, binaries, ha, wait_until};

use crate::support::in_lab;

/// The lab's name of each host, its own name, and the last byte of its addresses.
const HOSTS: [(&str, &str, u8); 5] = [
    ("n1", "oak", 21),
    ("n2", "elm", 12),
    ("n3", "ash-3", 13),
    ("n4", "fir", 34),
    ("w1", "yew", 90),
];
const MANAGEMENT: &str = "172.20.4";
/// The storages of Proxmox VE's installer. The real programs have no LVM in a container.
const STORAGES: &str = r"cd /etc/pve; printf 'dir: local\n\tpath /var/lib/vz\n\tcontent backup,iso,vztmpl\n\n' > storage.cfg
    if grep -q stand-in /usr/sbin/qm; then
        printf 'lvmthin: tank\n\tthinpool data\n\tvgname pve\n\tcontent rootdir,images\n' >> storage.cfg
        mkdir -p /var/lib/vz/template/cache; touch /var/lib/vz/template/cache/debian-13_13.1-2_amd64.tar.zst
    else
        mkdir -p /srv/tank; printf 'dir: tank\n\tpath /srv/tank\n\tcontent rootdir,images\n' >> storage.cfg
    fi";
/// Longer than any run.
const RUN: Duration = Duration::from_mins(90);

pub struct Site {
    pub lab: Lab,
}

/// The SSH destination of a lab's host.
pub fn destination(host: &str) -> String {
    format!("root@{}", address(host))
}

fn address(host: &str) -> String {
    format!("{MANAGEMENT}.{}", row(host).2)
}

fn row(host: &str) -> (&'static str, &'static str, u8) {
    HOSTS.into_iter().find(|row| row.0 == host).expect("the table has every host")
}

impl Site {
    /// With four nodes, there is also a second network.
    pub fn build(name: &str, hosts: u8, witnesses: u8) -> Result<Self> {
        let options = Options { level: Level::Hosts, hosts, witnesses, ..Options::scenario(name) };
        let site = Self { lab: Lab::up(options, &mut |_| ())? };
        let own = format!("{MANAGEMENT}.250/23");
        command::run(in_lab(&site.lab, "ip").args(["address", "add", &own, "dev", "br-mgmt"]))?;
        let key = site.file("key");
        command::run(Command::new("ssh-keygen").args(["-q", "-N", "", "-f"]).arg(&key))?;
        let public_key = fs::read_to_string(site.file("key.pub"))?;
        site.lab.on_every_host(|host| install(host, &public_key, hosts == 4))?;
        // The judge logs in a hundred times after each step, and the default key exchange is slow.
        let config = format!(
            "IdentityFile {}\nIdentitiesOnly yes\nUserKnownHostsFile {}\n\
             StrictHostKeyChecking accept-new\nLogLevel ERROR\nKexAlgorithms curve25519-sha256\n",
            key.display(),
            site.file("known_hosts").display()
        );
        fs::write(site.file("ssh_config"), config)?;
        Ok(site)
    }

    pub fn file(&self, name: &str) -> PathBuf {
        self.lab.state().join(name)
    }

    pub fn report(&self) -> Result<String> {
        Ok(fs::read_to_string(self.file("report.md"))?)
    }

    /// The options for the nodes' power. A file stands for an open switch.
    pub fn power_options(&self) -> [String; 2] {
        let switch = self.file("off-{host}");
        let switch = switch.display();
        [format!("--power-off=touch {switch} # hunter2"), format!("--power-on=rm {switch}")]
    }

    /// Runs the command in the lab's network, with this answer to its question. `stdout` of the
    /// result has both streams.
    pub fn accept(&self, arguments: &[String], answer: &str) -> Result<Output> {
        let mut run = in_lab(&self.lab, "bash");
        run.args(["-o", "pipefail", "-c", r#""$@" 2>&1 | tee "$0""#]).arg(self.file("run.log"));
        run.arg(binaries::own()?).arg("acceptance").args(arguments);
        run.arg("--ssh-config").arg(self.file("ssh_config"));
        run.arg("--report").arg(self.file("report.md"));
        let output = thread::scope(|scope| {
            let running = scope.spawn(|| command::output_with_input(&mut run, answer.as_bytes()));
            wait_until(RUN, "the acceptance run", || {
                self.supply_power().map_err(|error| format!("{error:#}"))?;
                running.is_finished().then_some(()).ok_or_else(|| "it runs".to_owned())
            })?;
            running.join().map_err(|_| anyhow!("the run panicked"))?
        })?;
        println!("{}", output.stdout);
        Ok(output)
    }

    /// Follows the switches. Like a real machine, a host then comes back from a reboot by itself.
    fn supply_power(&self) -> Result<()> {
        for host in self.lab.hosts() {
            let has_power = !self.file(&format!("off-{}", destination(host.name()))).exists();
            match (has_power, host.is_on()?) {
                (true, false) => host.power_on()?,
                (false, true) => host.crash()?,
                (true, true) | (false, false) => {}
            }
        }
        Ok(())
    }
}

/// Makes a host look as if it had been installed under its own name, and authorises the caller's key.
fn install(host: &Host<'_>, key: &str, has_second_network: bool) -> Result<()> {
    let (_, name, number) = row(host.name());
    let address = address(host.name());
    let rename = format!(
        "hostname {name}; echo {name} > /etc/hostname; : > /etc/resolv.conf
        printf '127.0.0.1 localhost\\n{address} {name}.example.net {name}\\n' > /etc/hosts"
    );
    if host.is_witness() {
        host.sh(&format!("{rename}; ip address add {address}/23 dev mgmt"))?;
    } else {
        host.sh(&format!(
            "systemctl stop pve-cluster; rm /var/lib/pve-cluster/config.db*; {rename}"
        ))?;
        let mut stanzas = format!(
            "iface mgmt inet manual\n\nauto vmbr7\niface vmbr7 inet static\n\taddress {address}/23\n\
             \tbridge-ports mgmt\n{}\n",
            interfaces::BRIDGE_OPTIONS
        );
        if has_second_network {
            let address = format!("192.168.77.{number}/25");
            stanzas += &format!("auto net2\niface net2 inet static\n\taddress {address}\n\n");
        }
        interfaces::configure(host, None, &stanzas)?;
        ha::install_on(host)?;
        host.sh(STORAGES)?;
        host.power_off()?;
        host.boot()?;
    }
    let file = "/root/.ssh/authorized_keys";
    host.sh(&format!("printf '%s\\n' \"$(cat {file})\" '{}' > {file}", key.trim())).map(drop)
}
