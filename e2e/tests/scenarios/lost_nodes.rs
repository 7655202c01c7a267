//! A node with guests is off for a while, reinstalled, gone, or removed alive. The administrator types
//! `status`, the command that it prints, and answers.

mod administrator;

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::hosts::interfaces;
use pvecm_e2e::server::allow_login;
use pvecm_e2e::{Host, Lab, Options, ha, wait_until};

use self::administrator::{printed_command, types};
use crate::health::{boot, crash};
use crate::maintenance::site::add_shared_guest;
use crate::qdevice::takeover::set_up_as_pvecm_does;
use crate::server::on_node::{formed, install_and_adopt};
use crate::ssh::workstation::expect_on;
use crate::support::{HOSTS, judge, wait_for};

const SOON: Duration = Duration::from_secs(240);
/// The guests of the last node. It is the one that fails.
const ON_SHARED_STORAGE: u32 = 100;
const ON_LOCAL_DISK: u32 = 101;
const STOPPED: u32 = 102;
const UNDER_HA: u32 = 103;
const WITHOUT_DISK: u32 = 199;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Shape {
    Two,
    TwoWithQdevice,
    Three,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Event {
    OffForAWhile,
    Reinstalled,
    Gone,
    RemovedAlive,
}

/// One test for each shape, with and without HA. Each goes through all four events.
macro_rules! table {
    ($($name:ident: $shape:ident, $has_ha:literal;)+) => {$(
        #[test]
        #[ignore = "runs with cargo xtask test --all"]
        fn $name() -> Result<()> {
            Site::new(Shape::$shape, $has_ha)?.live_through_all()
        }
    )+};
}

table! {
    two_nodes_without_ha: Two, false;
    two_nodes_with_ha: Two, true;
    two_nodes_and_a_qdevice_without_ha: TwoWithQdevice, false;
    two_nodes_and_a_qdevice_with_ha: TwoWithQdevice, true;
    three_nodes_without_ha: Three, false;
    three_nodes_with_ha: Three, true;
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_failed_removal_loses_no_rule_and_an_interrupted_one_goes_on() -> Result<()> {
    const RULES: &str = "grep . /etc/pve/ha/rules.cfg";
    const HAS_RETURNED: &str =
        "pvecmctl status | grep ': Ready' && ! pvecmctl status | grep Maintenance";
    let site = Site::named("lost-halfway", Shape::Three, true)?;
    site.add_guests()?;
    site.give_last_node_the_guests()?;
    let n1 = site.lab.host("n1")?;
    let n3 = site.lab.host("n3")?;
    let rules = n1.sh(RULES)?;
    n1.sh(r"cd /etc/pve; cp storage.cfg jobs.cfg /root
            printf '\ndir: own\n\tpath /mnt/own\n\tnodes n3\n' >> storage.cfg; printf '\tstorage own\n' >> jobs.cfg")?;
    expect_on(
        &n1,
        "node remove n3 --yes --allow-lost-settings",
        1,
        &["writes to the storage own"],
    )?;
    n1.sh("cp storage.cfg jobs.cfg /etc/pve")?;
    wait_for(&site.lab, "n1", HAS_RETURNED)?;
    // Deleting an unused disk destroys its volume. The configuration then names that volume again.
    n3.sh(&format!(
        "id={WITHOUT_DISK}; file=/etc/pve/qemu-server/$id.conf; qm create $id --scsi0 local:1
         qm set $id --delete net0; cp $file saved; qm set $id --delete scsi0; qm set $id --delete unused0
         cp saved $file"
    ))?;
    wait_for(&site.lab, "n1", &format!("pvecmctl node remove n3 --dry-run | grep {WITHOUT_DISK}"))?;
    expect_on(&n1, "node remove n3 --yes", 1, &["cannot be emptied"])?;
    wait_for(&site.lab, "n1", HAS_RETURNED)?;
    ensure!(n1.sh(RULES)? == rules, "the rule has not returned");
    ensure!(site.running_on("n3")? == "100 101 103", "the guests have not returned");

    n3.sh(&format!("rm /etc/pve/qemu-server/{WITHOUT_DISK}.conf"))?;
    wait_for(
        &site.lab,
        "n1",
        &format!("! pvecmctl node remove n3 --dry-run | grep {WITHOUT_DISK}"),
    )?;
    n1.sh("pvecmctl node remove n3 --yes > removal 2>&1 &
           timeout 60 sh -c 'until grep -q migrating removal; do sleep 0.1; done'; kill $!")?;
    wait_for(&site.lab, "n1", "pvecmctl status | grep 'n3, Granted'")?;
    site.remove_alive()?;
    site.check(Event::RemovedAlive)
}

/// A cluster with the server on n1.
struct Site {
    lab: Lab,
    shape: Shape,
    has_ha: bool,
}

impl Site {
    fn new(shape: Shape, has_ha: bool) -> Result<Self> {
        Self::named(&format!("lost-{}{}", shape as u8, u8::from(has_ha)), shape, has_ha)
    }

    fn named(name: &str, shape: Shape, has_ha: bool) -> Result<Self> {
        let hosts = if shape == Shape::Three { 3 } else { 2 };
        let witnesses = (shape == Shape::TwoWithQdevice).into();
        let options = Options { hosts, witnesses, ..Options::scenario(name) };
        let lab = formed(options, &HOSTS[..hosts.into()])?;
        let n1 = lab.host("n1")?;
        // One of the two QDevices is from `pvecm qdevice setup`, and its witness has no agent.
        if shape == Shape::TwoWithQdevice && !has_ha {
            lab.install_qdevice_packages()?;
            set_up_as_pvecm_does(&lab, 5403, "      tls: on\n")?;
        }
        let adoption = install_and_adopt(&n1)?;
        ensure!(adoption.contains(": Ready"), "{adoption}");
        if shape == Shape::TwoWithQdevice && has_ha {
            allow_login(&n1, &lab.host("w1")?)?;
            expect_on(&n1, "qdevice add root@w1 --yes", 0, &["Ready"])?;
        }
        if has_ha {
            ha::install(&lab)?;
        }
        Ok(Self { lab, shape, has_ha })
    }

    fn nodes(&self) -> &'static [&'static str] {
        &HOSTS[..if self.shape == Shape::Three { 3 } else { 2 }]
    }

    fn last(&self) -> &'static str {
        self.nodes()[self.nodes().len() - 1]
    }

    fn live_through_all(&self) -> Result<()> {
        self.add_guests()?;
        for event in [Event::OffForAWhile, Event::Reinstalled, Event::RemovedAlive, Event::Gone] {
            println!("=== {event:?}");
            self.give_last_node_the_guests()?;
            match event {
                Event::RemovedAlive => self.remove_alive()?,
                failure => self.fail(failure)?,
            }
            self.check(event).with_context(|| format!("after {event:?}"))?;
            if event == Event::RemovedAlive {
                self.add_again()?;
            }
        }
        Ok(())
    }

    fn add_guests(&self) -> Result<()> {
        let last = self.lab.host(self.last())?;
        add_shared_guest(&last, ON_SHARED_STORAGE, "--onboot 1")?;
        last.sh(&format!(
            "qm create {ON_LOCAL_DISK} --memory 32 --onboot 1; qm set {ON_LOCAL_DISK} --delete net0
             qm start {ON_LOCAL_DISK}; qm create {STOPPED} --scsi0 nas:1; qm set {STOPPED} --delete net0"
        ))?;
        if self.has_ha { ha::add_guest(&last, UNDER_HA) } else { Ok(()) }
    }

    /// Also names that node in a storage, a job and a rule.
    fn give_last_node_the_guests(&self) -> Result<()> {
        let last = self.last();
        let all = self.nodes().join(",");
        for name in self.nodes().iter().filter(|name| **name != last) {
            let own = "for id in $(ls /etc/pve/qemu-server | cut -d. -f1)";
            self.lab.host(name)?.sh(&format!("{own}; do qm migrate $id {last} --online; done"))?;
        }
        self.lab.host("n1")?.sh(&format!(
            "cd /etc/pve; printf 'dir: nas\\n\\tpath /mnt/nas\\n\\tshared 1\\n\\tnodes {all}\\n' > storage.cfg
             printf 'vzdump: nightly\\n\\tschedule 2099-01-01\\n\\tnode {last}\\n\\tall 1\\n' > jobs.cfg"
        ))?;
        if self.has_ha {
            let rule = format!(
                "node-affinity: home\\n\\tnodes n1,{last}:2\\n\\tresources vm:{UNDER_HA}\\n"
            );
            self.lab.host("n1")?.sh(&format!("printf '{rule}' > /etc/pve/ha/rules.cfg"))?;
        }
        let running = if self.has_ha { "100 101 103" } else { "100 101" };
        wait_until(SOON, "the guests to run on the last node", || match self.running_on(last) {
            Ok(ids) if ids == running => Ok(()),
            other => Err(format!("{other:?}")),
        })?;
        let plan = format!("pvecmctl node remove {last} --dry-run | tr -s '\\n ' ' '");
        wait_for(&self.lab, "n1", &format!("{plan} | grep '100.* 101.* 102.* nas.* nightly'"))
    }

    fn running_on(&self, name: &str) -> Result<String> {
        const RUNNING: &str = "for file in /run/qemu-server/*.pid; do
            if test -s $file && test -d /proc/$(cat $file); then basename $file .pid; fi; done | xargs";
        Ok(self.lab.host(name)?.sh(RUNNING)?.trim().to_owned())
    }

    fn fail(&self, event: Event) -> Result<()> {
        let last = self.last();
        let n1 = self.lab.host("n1")?;
        crash(&self.lab, last)?;
        if event == Event::Reinstalled {
            self.reinstall(&n1)?;
        }
        let command = wait_until(SOON, "`status` to print a command", || {
            printed_command(&n1, last).ok().flatten().ok_or_else(|| "none yet".to_owned())
        })?;
        let reply = |question: &str| {
            if question.contains("What has happened") {
                (event as u8 + 1).to_string()
            } else if question.contains("[y/N]") {
                "y".to_owned()
            } else if question.contains("continue connecting") {
                "yes".to_owned()
            } else {
                last.to_owned()
            }
        };
        let switch_on =
            |line: &str| if line.starts_with("Switch ") { boot(&self.lab, last) } else { Ok(()) };
        types(&n1, &command, reply, switch_on).map(drop)
    }

    /// The key of n1 stands in for root's password.
    fn reinstall(&self, n1: &Host<'_>) -> Result<()> {
        let last = self.lab.host(self.last())?;
        self.lab.wipe(self.last())?;
        boot(&self.lab, self.last())?;
        interfaces::install(&last)?;
        if self.has_ha {
            ha::install_on(&last)?;
        }
        let key = n1.sh("cat .ssh/id_rsa.pub")?;
        last.write_file("/root/.ssh/authorized_keys2", key.as_bytes(), 0o600)
    }

    fn remove_alive(&self) -> Result<()> {
        let command = format!("pvecmctl node remove {}", self.last());
        let questions = types(&self.lab.host("n1")?, &command, |_| "y".to_owned(), |_| Ok(()))?;
        ensure!(questions.len() == 1, "{questions:#?}");
        Ok(())
    }

    fn add_again(&self) -> Result<()> {
        let command = format!("node add {} --yes --allow-lost-settings", self.last());
        expect_on(&self.lab.host("n1")?, &command, 0, &["Ready"]).map(drop)
    }

    fn check(&self, event: Event) -> Result<()> {
        let has_left = matches!(event, Event::Gone | Event::RemovedAlive);
        let members = &self.nodes()[..self.nodes().len() - usize::from(has_left)];
        let mut expected = vec![ON_SHARED_STORAGE];
        expected.extend((event != Event::Gone).then_some(ON_LOCAL_DISK));
        expected.extend(self.has_ha.then_some(UNDER_HA));
        wait_until(SOON / 2, "each guest to run once", || {
            let running = members.iter().map(|name| self.running_on(name).unwrap_or_default());
            let running = running.collect::<Vec<_>>().join(" ");
            let mut ids: Vec<u32> = running.split_whitespace().flat_map(str::parse).collect();
            ids.sort_unstable();
            if ids == expected { Ok(()) } else { Err(running) }
        })?;
        let n1 = self.lab.host("n1")?;
        wait_for(&self.lab, "n1", "pvecmctl status | grep ': Ready'")?;
        let status =
            n1.sh(&format!("ls /etc/pve/nodes/*/qemu-server/{STOPPED}.conf; pvecmctl status"))?;
        println!("{status}");
        ensure!(!status.contains("LeftoverDirectory") && !status.contains("StaleEntry"));
        if has_left {
            let last = self.last();
            n1.sh(&format!("cd /etc/pve; grep nightly jobs.cfg; ! grep -s {last} storage.cfg jobs.cfg ha/rules.cfg"))?;
        }
        if event == Event::Gone {
            n1.sh(&format!("ls /etc/pve/priv/pvecm-removed/*-guests/{ON_LOCAL_DISK}.conf"))?;
        }
        judge(&self.lab, members)
    }
}
