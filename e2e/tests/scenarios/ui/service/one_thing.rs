//! Each button does one thing and leaves nothing behind, and the page shows what was edited by hand.

use anyhow::{Result, ensure};
use pvecm_e2e::network::Network::Net1;

use super::site::{SOON, Site};
use crate::support::{CLUSTER, HOSTS, wait_for};

const CONFIGURATION: &str = "/etc/pve/nodes/n2/qemu-server/101.conf";
const SPEC: &str = "kubectl get pvecluster -o jsonpath='{.items[0].spec}'";
const CONF: &str = "/etc/pve/corosync.conf";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_button_does_one_thing_and_a_problem_names_the_last_edit() -> Result<()> {
    let mut site = Site::up("page-one-thing")?;
    site.lab.on_every_host(|host| host.sh("ip link add vmbr0 type bridge").map(drop))?;
    site.lab.host("n2")?.sh("qm create 101 --name mail && qm start 101")?;
    for step in [
        setting_that_the_spec_lacks,
        restore_during_a_maintenance,
        link_over_a_dead_cable,
        link_beside_a_later_edit,
        what_if,
        typo_in_a_storage,
        restore_beside_a_waiting_change,
        keep_after_a_revert,
        edits_beside_a_waiting_change,
    ] {
        let state = format!("pvecmctl status; pvecmctl history; {SPEC}");
        step(&mut site).inspect_err(|_| println!("{}", site.server(&state).unwrap_or_default()))?;
    }
    site.browser.assert_no_errors()
}

fn edit_conf(site: &Site, script: &str) -> Result<()> {
    let raise = r"s/(config_version: )(\d+)/$1.($2+1)/e";
    site.server(&format!("perl -pe '{script}; {raise}' {CONF} > new && cp new {CONF}")).map(drop)
}

fn setting_that_the_spec_lacks(site: &mut Site) -> Result<()> {
    edit_conf(site, r"s/^totem \{/$&\n  token: 7000/")?;
    site.browser.click(".tabs [href^=changes]")?;
    site.browser.sees("#manual-edits", "totem.token from nothing to 7000", SOON)?;
    site.server("pvecmctl history | tr -s ' \\n' ' ' | grep 'totem.token from nothing to 7000'")?;
    site.inspect("manual-edit", "#manual-edits h2")?;
    site.browser.click("#manual-edits .act")?;
    site.agree_to("token")?;
    site.server(&format!("! grep 7000 {CONF}")).map(drop)
}

fn choose_link(site: &mut Site) -> Result<()> {
    site.browser.click("[href*=AddLink]")?;
    site.browser.click("[value='10.51.0.0/24']")?;
    site.browser.click("#action button")
}

/// Runs a script on the server while the link's change runs.
fn add_failing_link(site: &mut Site, meanwhile: &str) -> Result<()> {
    choose_link(site)?;
    site.browser.sees(".question", "Add the link", SOON)?;
    site.lab.host("n2")?.cut(Net1)?;
    let number = site.server("kubectl get pvechanges -o name")?.lines().count() + 1;
    site.browser.click("[value=Yes]")?;
    let wait = format!("kubectl wait pvechange/{CLUSTER}-{number} --timeout=120s");
    site.server(&format!(
        "{wait} --for=create; {wait} --for=jsonpath={{.status.releasedStage}}=1; {meanwhile}"
    ))?;
    site.browser.sees("#run:has(#back) #messages", "The edit is taken back", SOON)?;
    site.browser.sees("#messages", "link 1", SOON)?;
    site.lab.host("n2")?.heal(Net1)
}

fn link_over_a_dead_cable(site: &mut Site) -> Result<()> {
    let before = site.server(SPEC)?;
    add_failing_link(site, "true")?;
    site.inspect("rolled-back", "#phase")?;
    ensure!(site.server(SPEC)? == before, "the link has stayed in the spec");
    site.browser.click("#back")
}

fn link_beside_a_later_edit(site: &mut Site) -> Result<()> {
    let edit = r#"{"spec": {"notifications": {"delaySeconds": 77}}}"#;
    add_failing_link(
        site,
        &format!("kubectl patch pvecluster {CLUSTER} --type merge -p '{edit}'"),
    )?;
    let spec = site.server(SPEC)?;
    ensure!(spec.contains(":77") && !spec.contains("10.51."), "the spec is {spec}");
    site.browser.click("#back")
}

fn what_if(site: &mut Site) -> Result<()> {
    site.browser.click(".tabs [href^=whatif]")?;
    site.browser.sees("#singles", "Guests go down", SOON)?;
    site.browser.click("[id='node/n2'] label")?;
    site.browser.sees("#guests", "101 (mail)", SOON)?;
    site.inspect("guests-go-down", "#topology h2")?;
    site.browser.click(".tabs [href^=status]")
}

fn typo_in_a_storage(site: &mut Site) -> Result<()> {
    site.server(
        r"printf '\ndir: nas\n\tpath /mnt/nas\n\tcontent images\n\tshared 1\n' >> /etc/pve/storage.cfg
          printf 'name: shop\nonboot: 1\nscsi0: nas:102/vm-102-disk-0.raw\n' > /etc/pve/qemu-server/102.conf",
    )?;
    // A history may miss a version that lasts less than two seconds.
    for host in HOSTS {
        wait_for(&site.lab, host, "pvecm-agent files log /etc/pve/storage.cfg | grep created")?;
    }
    site.server(
        "sed 's/^dir: nas/dir: nsa/' /etc/pve/storage.cfg > new && cp new /etc/pve/storage.cfg",
    )?;
    site.browser.sees("#news", "dir:nas, dir:nsa", SOON)?;
    site.inspect("recent-edit", "#verdict")?;
    site.server("pvecmctl doctor | tr -s ' \\n' ' ' | grep 'dir:nas, dir:nsa'")?;
    let undo = site.server(
        "kubectl get pvecluster -o jsonpath='{.items[0].status.problems[*].recentEdits[0].undo}'",
    )?;
    let [_, command, node] = undo.split('`').collect::<Vec<_>>()[..] else { anyhow::bail!(undo) };
    site.server(r"printf '\ndir: later\n\tpath /mnt/later\n' >> /etc/pve/storage.cfg")?;
    let agreed = command.replace(" && ", " --yes && ") + " --yes";
    site.lab.host(node.trim_start_matches(" on "))?.sh(&agreed)?;
    let storages = site.server("grep ^dir: /etc/pve/storage.cfg | sort")?;
    ensure!(storages == "dir: later\ndir: nas", "the storages are {storages}");
    site.server("rm /etc/pve/qemu-server/102.conf").map(drop)
}

/// Deletes the configuration of the running guest, and agrees to the restore that its problem offers.
fn delete_and_restore(site: &mut Site) -> Result<()> {
    site.server(&format!("rm {CONFIGURATION}"))?;
    site.browser.sees("#faults [formaction*=RestoreGuest]", "Restore", SOON)?;
    site.inspect("deleted", "#verdict")?;
    site.browser.click("#faults [formaction*=RestoreGuest]")?;
    site.browser.sees(".question", "Restore the guest", SOON)?;
    site.browser.click("[value=Yes]")
}

fn restore_during_a_maintenance(site: &mut Site) -> Result<()> {
    let before = site.server(SPEC)?;
    site.server("pvecmctl maintenance begin n3")?;
    delete_and_restore(site)?;
    site.browser.click("#stop button")?;
    wait_for(
        &site.lab,
        "n1",
        &format!("test -e {CONFIGURATION} && ! {SPEC} | grep restoreGuests"),
    )?;
    ensure!(site.server(SPEC)? == before, "the restore has left a trace in the spec");
    site.server("pvecmctl maintenance end")?;
    site.browser.click("#back")
}

fn restore_beside_a_waiting_change(site: &mut Site) -> Result<()> {
    edit_conf(site, r"s/token: \d+/token: 9000/")?;
    site.browser.sees("#verdict", "Waiting for approval", SOON)?;
    let before = site.server(SPEC)?;
    delete_and_restore(site)?;
    site.finish("is restored")?;
    site.browser.sees("#verdict", "Waiting for approval", SOON)?;
    ensure!(site.server(SPEC)? == before, "the restore has left a trace in the spec");
    site.server("pvecmctl history | tr -s ' \\n' ' ' | grep 'totem.token from 3000 to 9000'")?;
    site.server("pvecmctl accept SingleLink")?;
    site.browser.sees("#waiting", "Decline, and keep the manual edit", SOON)?;
    site.server(&format!("test -e {CONFIGURATION} && grep 'token: 9000' {CONF}")).map(drop)
}

/// The revert of the manual edit still waits.
fn keep_after_a_revert(site: &mut Site) -> Result<()> {
    site.browser.click("#waiting [formaction*=KeepEdit]")?;
    site.browser.sees("#run:has(.question)", "totem.token: 9000", SOON)?;
    site.inspect("keep", "#phase")?;
    site.server("pvecmctl manual-edit revert --yes")?;
    site.browser.click("[value=Yes]")?;
    site.browser.sees("#run:has(#back)", "reverted or kept the manual edit meanwhile", SOON)?;
    site.browser.click("#back")
}

fn edits_beside_a_waiting_change(site: &mut Site) -> Result<()> {
    edit_conf(site, r"s/token: \d+/token: 9000/")?;
    site.browser.sees("#verdict", "Waiting for approval", SOON)?;
    site.browser.click(".tabs [href^=changes]")?;
    site.browser.sees("#manual-edits", "Revert all that differs", SOON)?;
    site.inspect("revert-all", "#verdict")?;
    site.browser.click(".tabs [href^=status]")?;
    let before = site.server(SPEC)?;
    choose_link(site)?;
    site.browser.sees("#run:has(#back)", "also approve a change that waits already", SOON)?;
    site.inspect("beside-waiting", "#phase")?;
    ensure!(site.server(SPEC)? == before, "the refused link is in the spec");
    let edit = r#"{"spec": {"logging": {"debug": "Enabled"}}}"#;
    site.server(&format!("kubectl patch pvecluster {CLUSTER} --type merge -p '{edit}'"))?;
    site.server("pvecmctl manual-edit revert --yes 2>&1 | grep 'not applied'")?;
    println!("{}", site.server("pvecmctl manual-edit keep --yes")?);
    site.server(&format!("grep 'token: 9000' {CONF} && ! grep 'debug: on' {CONF}"))?;
    site.server(&format!("{SPEC} | grep :9000 | grep Enabled")).map(drop)
}
