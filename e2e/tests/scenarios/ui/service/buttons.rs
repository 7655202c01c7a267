//! The other buttons. Each must have the effect of its command.

use anyhow::{Result, ensure};
use pvecm_e2e::network::Network::{Net0, Net1};

use super::site::{SOON, Site};
use crate::file_history::merges::diverge_with_forced_quorum;
use crate::health::{boot, crash};
use crate::support::wait_for;

const SUBMIT: &str = "#action button";
const CONF: &str = "/etc/pve/corosync.conf";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn each_button_has_the_effect_of_its_command() -> Result<()> {
    let mut site = Site::up("page-buttons")?;
    site.log_in("anna")?;
    for step in [accept, maintenance, restore, decline_approve_and_retry, manual_edits, absence] {
        site.browser.sees("#verdict", "Ready", SOON)?;
        step(&mut site)?;
    }
    site.browser.assert_no_errors()
}

/// Presses a button, reads what it will do, and confirms that.
pub(super) fn confirm(site: &mut Site, button: &str, effect: &str) -> Result<()> {
    site.browser.sees(&format!("html:has({button})"), "pvecm", SOON)?;
    site.browser.click(button)?;
    site.browser.sees("#action form", effect, SOON)?;
    site.browser.click(SUBMIT)
}

fn accept(site: &mut Site) -> Result<()> {
    confirm(site, "#risks [href*=SingleLink]", "SingleLink will no longer be listed")?;
    site.finish("SingleLink is accepted")?;
    site.server("kubectl pvecm export | grep 'code: SingleLink'")?;
    site.browser.sees("#accepted", "Show again", SOON)?;
    confirm(site, "#accepted a", "will be listed and sent again")?;
    site.finish("no longer accepted")?;
    site.browser.sees("#risks", "only link", SOON)
}

fn maintenance(site: &mut Site) -> Result<()> {
    confirm(site, "[href*=BeginMaintenance][href*=n2]", "n1, n3 keep quorum")?;
    site.finish("n2 may go down")?;
    site.lab.host("n2")?.sh("systemctl stop pvecm-agent corosync")?;
    site.browser.sees("#verdict", "n2 is down for its maintenance", SOON)?;
    site.inspect("planned", "#maintenance")?;
    let alarms = site.browser.evaluate("document.querySelectorAll('#faults, main .bad').length")?;
    ensure!(alarms == 0, "a planned reboot looks like a failure");
    site.lab.host("n2")?.sh("systemctl start corosync pvecm-agent")?;
    confirm(site, "#maintenance a", "n2 gives back its permission")?;
    site.finish("The maintenance of n2 has ended")
}

fn restore(site: &mut Site) -> Result<()> {
    site.lab.host("n3")?.cut(Net0)?;
    diverge_with_forced_quorum(&site.lab)?;
    site.lab.host("n3")?.heal(Net0)?;
    site.browser.sees("#faults button", "Restore", SOON)?;
    site.browser.click("[formaction*=Restore]")?;
    site.browser.sees(".question", "Restore", SOON)?;
    site.browser.click("[value=Yes]")?;
    site.finish("guest 100")?;
    site.server("test -s /etc/pve/nodes/n1/qemu-server/100.conf").map(drop)
}

/// Leaves a change that waits: the command ends before the paused operator has planned it.
fn request_link(site: &mut Site) -> Result<()> {
    site.server(
        "kubectl pvecm pause; ! kubectl pvecm link add 10.51.0.0/24 --yes; kubectl pvecm resume",
    )?;
    site.browser.sees("#waiting", "link 1", SOON)
}

fn decline_approve_and_retry(site: &mut Site) -> Result<()> {
    request_link(site)?;
    site.inspect("waiting", "[formaction*=Decline]")?;
    site.browser.click("[formaction*=Decline]")?;
    site.agree_to("No node changes")?;
    site.server("! kubectl pvecm export | grep 10.51.0.0")?;

    request_link(site)?;
    site.browser.click("#waiting a")?;
    site.inspect("change", "#approve button")?;
    site.lab.host("n3")?.block_udp(Net1)?;
    site.browser.click("#approve button")?;
    site.browser.sees("#state", "Rolled back", SOON)?;
    let history = site.server("kubectl pvecm history -o wide | grep RolledBack")?;
    ensure!(history.contains("anna"), "{history}");
    site.lab.host("n3")?.heal(Net1)?;
    site.browser.click(".tabs [href^=changes]")?;
    confirm(site, "[href*=Retry]", "link 1")?;
    site.agree_to("link 1")?;
    site.server(&format!("grep ring1_addr {CONF}")).map(drop)
}

fn manual_edits(site: &mut Site) -> Result<()> {
    site.server("kubectl pvecm link prefer 1 --yes")?;
    for (priority, button) in [(77, "KeepEdit"), (88, "RevertEdit")] {
        site.server(&format!(
            "perl -pe 's/(config_version: )(\\d+)/$1.($2+1)/e; s/(knet_link_priority: )\\d+/${{1}}{priority}/' \
             {CONF} > {CONF}.new && mv {CONF}.new {CONF}"
        ))?;
        site.browser.sees("#drift", &priority.to_string(), SOON)?;
        site.browser.sees("#waiting", "keep the manual edit", SOON)?;
        site.browser.click(&format!("#drift [formaction*={button}]"))?;
        site.agree_to("What changes")?;
        site.server(&format!("grep 'priority: 77' {CONF} && kubectl pvecm export | grep ': 77'"))?;
    }
    Ok(())
}

fn absence(site: &mut Site) -> Result<()> {
    const REASON: &str = "<img src=x> fan";
    crash(&site.lab, "n3")?;
    site.browser.sees("#faults", "Declare away", SOON)?;
    site.browser.click("#faults [href*=Away]")?;
    site.browser.fill("[name=because]", REASON)?;
    site.browser.click(SUBMIT)?;
    site.finish("n3 is declared away")?;
    site.browser.sees("#problems", REASON, SOON)?;
    boot(&site.lab, "n3")?;
    confirm(site, "#problems [href*=Back][href*=n3]", "n3 will no longer count as away")?;
    site.finish("no longer declared")?;
    wait_for(&site.lab, "n1", "kubectl pvecm status | grep ': Ready'")
}
