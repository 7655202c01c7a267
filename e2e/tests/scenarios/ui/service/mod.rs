//! The page as a service of the packaged server, which runs on the node n1.

mod access;
mod buttons;
mod everyday;
mod one_thing;
mod site;

use anyhow::{Result, ensure};
use pvecm_e2e::network::Network::Net0;

use self::site::{SOON, Site};
use super::screenshots::save;
use crate::health::{boot, crash};
use crate::support::{HOSTS, wait_for};

const DAMAGE: &str = "systemctl stop pve-cluster; head -c 8192 /dev/zero | tr '\\0' '\\377' > \
                      /var/lib/pve-cluster/config.db; systemctl start pve-cluster || true";
const REPAIR: &str = "#faults [formaction*=Repair]";

#[test]
fn a_database_is_repaired_and_a_link_is_added_and_undone_in_the_browser() -> Result<()> {
    let mut site = Site::up("page")?;
    let sendmail = b"#!/bin/sh\ncat >> /var/mail/root\n";
    site.lab.on_every_host(|host| host.write_file("/usr/sbin/sendmail", sendmail, 0o755))?;
    repair_by_keyboard(&mut site)?;
    add_and_undo_a_link(&mut site)?;
    let history = site.server("kubectl pvecm history -o wide")?;
    ensure!(history.matches("anna").count() >= 3, "{history}");
    site.browser.open("about:blank")?;
    let pid = "$(systemctl show --value --property=MainPID pvecm-server-page)";
    println!("the idle page uses:\n{}", site.server(&format!("grep -i rss /proc/{pid}/status"))?);
    restart_without_quorum(&mut site)?;
    site.browser.assert_no_errors()
}

fn repair_by_keyboard(site: &mut Site) -> Result<()> {
    site.log_in("anna")?;
    site.lab.host("n3")?.sh(DAMAGE)?;
    site.browser.sees("#faults", "The database of /etc/pve on n3 is damaged", SOON)?;
    site.browser.sees(REPAIR, "Repair", SOON)?;
    site.inspect("problem", REPAIR)?;
    save(&mut site.browser, "repair")?;
    let text = site.browser.evaluate("document.body.innerText")?.to_string();
    for command in ["pvecm approve", "pvecm repair", "pvecm link add"] {
        ensure!(!text.contains(command), "{text}");
    }
    site.browser.tab_to(REPAIR)?;
    site.browser.press(" ", 32)?;
    site.browser.sees("#plan", "Back up the damaged database of n3", SOON)?;
    site.browser.sees(".question", "Start the repair", SOON)?;
    site.inspect("plan", "#phase")?;
    site.lab.host("n3")?.sh("! test -e /etc/pve/.members")?;
    site.browser.tab_to("[value=Yes]")?;
    site.browser.press(" ", 32)?;
    site.finish("Healthy")?;
    site.browser.sees("#verdict", "Ready", SOON)?;
    site.lab.host("n3")?.sh("touch /etc/pve/repaired").map(drop)
}

fn add_and_undo_a_link(site: &mut Site) -> Result<()> {
    site.browser.click("#risks [href*=AddLink]")?;
    site.browser.click("#other")?;
    site.browser.sees("label:has(option[value=net1])", "Interface", SOON)?;
    site.browser.click("[value='10.51.0.0/24']")?;
    site.inspect("form", "#action button")?;
    site.browser.click("#action button")?;
    site.agree_to("link 1")?;
    for name in HOSTS {
        site.lab.host(name)?.sh("corosync-cmapctl nodelist. | grep ring1_addr")?;
    }
    site.browser.click(".tabs [href^=changes]")?;
    site.inspect("changes", "[formaction*=Undo]")?;
    site.browser.click("[formaction*=Undo]")?;
    site.agree_to("Undoing")?;
    site.server("! grep ring1_addr /etc/pve/corosync.conf").map(drop)
}

fn restart_without_quorum(site: &mut Site) -> Result<()> {
    site.browser.open(&site.url)?;
    site.lab.host("n2")?.cut(Net0)?;
    site.lab.host("n3")?.cut(Net0)?;
    site.browser.sees("#quorum", "No quorum", SOON)?;
    wait_for(&site.lab, "n1", &format!("grep -F 'web page: {}' /var/mail/root", site.url))?;
    site.server("systemctl stop pvecm-server")?;
    site.browser.sees("#outage", "Not current", SOON)?;
    site.server("systemctl start pvecm-server && pvecm-server status --wait 120")?;
    site.browser.sees("#live", "Connected", SOON)?;
    site.browser.sees(".source", "anna", SOON)?;
    site.log_in("bert")?;
    site.browser.sees("#quorum", "No quorum", SOON)?;

    crash(&site.lab, "n3")?;
    site.lab.host("n2")?.heal(Net0)?;
    site.lab.host("n3")?.heal(Net0)?;
    boot(&site.lab, "n3")?;
    site.browser.sees("#reboots .events", "It lost quorum", SOON)?;
    site.browser.sees("#verdict", "Ready", SOON)?;
    site.inspect("reboot", "#reboots .events")
}
