//! One sheet, written on a single host without a server, through the life of a cluster.

use anyhow::{Result, ensure};
use pvecm_e2e::hosts::interfaces;
use pvecm_e2e::server::allow_login;
use pvecm_e2e::{Host, Lab, Level, Options, agents, binaries, server};

use super::{ENABLE, MOUNT, RELEASE, Saved, furnish, types};
use crate::server::on_node::install_and_adopt;
use crate::server::refuses;
use crate::ssh::workstation::expect_on;
use crate::support::wait_for;

const VERIFY: &str = "pvecmctl copy verify /mnt/pve/nas --sheet sheet.txt";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn it_opens_the_newest_copy_after_every_change_of_the_hosts_identity() -> Result<()> {
    let options = Options { level: Level::Hosts, ..Options::scenario("one-sheet") };
    let lab = Lab::up(options, &mut |_| ())?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let n3 = lab.host("n3")?;
    lab.on_every_host(|host| {
        interfaces::install(host)?;
        agents::put(host, &binaries::package()?)
    })?;
    for host in [&n1, &n3] {
        furnish(host)?;
        host.sh(MOUNT)?;
        types(host, ENABLE)?;
    }
    n3.sh("qm destroy 100")?;
    n1.sh("cp pvecm-sheet-*.txt sheet.txt")?;

    server::upload(&n1)?;
    n1.sh("apt install --yes ./pvecm-server_*.deb")?;
    for host in [&n1, &n2, &n3] {
        allow_login(&n1, host)?;
    }
    expect_on(&n1, "create prod localhost root@n2 --allow-host-edits --yes", 0, &[])?;
    opens_the_newest(&lab, &n1, "formed")?;
    a_join_and_a_separation_name_the_copy(&lab, &n1, &n3)?;

    expect_on(&n1, "node rename n1 main1 --yes", 0, &["Ready"])?;
    opens_the_newest(&lab, &n1, "renamed")?;
    install_and_adopt(&n2)?;
    opens_the_newest(&lab, &n1, "adopted-by-another-server")?;
    for _twice in 0..2 {
        n1.sh(&format!("{ENABLE} 2>&1 | grep 'The key stays'; pvecmctl copy disable"))?;
        wait_for(&lab, "n1", "test ! -e /var/lib/pvecm-agent/outside-copy.json")?;
    }
    n1.sh(ENABLE)?;
    opens_the_newest(&lab, &n1, "enabled-again")?;
    let key = n1.sh("ls pvecm-sheet-*.txt | cut -c13-20")?;
    let shown = format!("on nas with the key {}", key.trim());
    n1.sh(&format!("pvecmctl status | grep '{shown}'; pvecmctl doctor | grep '{shown}'"))?;
    ensure!(n2.sh("ls")?.lines().all(|name| !name.contains("sheet")), "n2 has a second sheet");

    let saved = Saved::take(&n1, "one-sheet")?;
    a_replaced_key_does_not_come_back(&lab, &n1)?;
    a_single_node_is_rebuilt(&lab, &saved)
}

/// Edits a file, and waits until the sheet opens a copy that has the edit.
fn opens_the_newest(lab: &Lab, host: &Host<'_>, mark: &str) -> Result<()> {
    host.sh(&format!("echo {mark} > /etc/pve/mark"))?;
    let newest = "$(pvecmctl copy write | grep -o '/mnt.*')";
    wait_for(lab, host.name(), &format!("newest={newest}; {VERIFY} | grep -Fx \"File:   $newest\""))
}

fn a_join_and_a_separation_name_the_copy(lab: &Lab, n1: &Host<'_>, n3: &Host<'_>) -> Result<()> {
    expect_on(n1, "node add root@n3 --yes", 1, &["its outside copy", "not applied"])?;
    expect_on(n1, "node add root@n3 --yes --allow-lost-settings", 0, &[])?;
    wait_for(
        lab,
        "n1",
        "pvecmctl status | tr -s ' \\n' ' ' | grep 'That sheet opens no later copy'",
    )?;
    n3.sh("test $(ls /mnt/pve/nas/pvecm-copies | wc -l) = 1; /usr/bin/pvecm-agent copy disable")?;
    wait_for(lab, "n3", "pvecmctl doctor | grep 'on nas with the key'")?;
    let separate = "node remove n3 --standalone --share-storage nas --yes";
    expect_on(n1, separate, 0, &["gets no outside copy"])?;
    wait_for(lab, "n3", "pvecmctl doctor | grep 'it has stayed with the cluster prod'")?;
    refuses(n3, "pvecmctl copy enable mistyped", "there is no storage mistyped")?;
    refuses(n3, "pvecmctl copy write", "has stayed with the cluster prod")
}

/// The first sheet stays where it is, and so do its copies.
fn a_replaced_key_does_not_come_back(lab: &Lab, n1: &Host<'_>) -> Result<()> {
    let over_a_file = format!("{ENABLE} --new-key --sheet /etc/hostname");
    refuses(n1, &over_a_file, "Log in to n2")?;
    refuses(&lab.host("n2")?, &over_a_file, "may be an earlier sheet")?;
    n1.sh("pvecmctl export > earlier.yaml")?;
    n1.sh(&format!("{ENABLE} --new-key; cmp sheet.txt pvecm-sheet-*.txt"))?;
    wait_for(
        lab,
        "n1",
        &format!(
            "! {VERIFY} > result 2>&1 && grep 'is whole' result && grep 'was replaced' result"
        ),
    )?;
    let key = "pvecmctl export | grep recipient";
    let new = n1.sh(key)?;
    refuses(n1, "pvecmctl copy enable mistyped", "the settings are unchanged")?;
    n1.sh("pvecmctl undo --yes 2>&1 | grep 'undoing.*--new-key'")?;
    ensure!(n1.sh(key)? == new, "undo has brought the earlier key back");
    let leave_out = r#"[{"op": "remove", "path": "/spec/outsideCopy"}]"#;
    wait_for(lab, "n1", "pvecmctl copy write")?;
    lab.host("n2")?
        .sh(&format!("kubectl patch pvecluster prod --type json --patch '{leave_out}'"))?;
    refuses(n1, "pvecmctl apply -f - --yes < earlier.yaml", "would replace the key")
}

fn a_single_node_is_rebuilt(lab: &Lab, saved: &Saved) -> Result<()> {
    let n2 = &lab.host("n2")?;
    lab.host("n1")?.crash()?;
    n2.crash()?;
    lab.wipe("n2")?;
    n2.boot()?;
    interfaces::install(n2)?;
    server::upload(n2)?;
    saved.put(n2)?;
    n2.sh("apt install --yes ./pvecm-server_*.deb")?;
    refuses(n2, VERIFY, "run `apt install /usr/share/pvecm-server/pvecm-agent.deb`")?;
    n2.sh("apt install --yes /usr/share/pvecm-server/pvecm-agent.deb
           pvecmctl copy restore copy.tar --sheet sheet.txt --yes")?;
    expect_on(n2, "rebuild --without main1 --yes", 0, &[])?;
    n2.sh(&format!("mkdir -p /mnt/pve/nas; {MOUNT}"))?;
    refuses(n2, &format!("{RELEASE} --yes"), "its node main1 is not in the cluster")?;
    n2.sh(&format!("{RELEASE} --anyway 100 --yes"))?;
    opens_the_newest(lab, n2, "rebuilt")
}
