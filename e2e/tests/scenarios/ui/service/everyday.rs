//! The page of a cluster with guests: their history, the nodes, a form, crashes and the logout.

use anyhow::{Context as _, Result, ensure};

use super::access::expect;
use super::buttons::confirm;
use super::site::{SOON, Site};
use crate::health::{boot, crash};
use crate::ui::screenshots::save;

const GUESTS_TAB: &str = ".tabs [href^=guests]";
const NEWEST: &str = "#guests tbody tr:first-child";
const CONFIGURATION: &str = "/etc/pve/nodes/n2/qemu-server/101.conf";
/// The lab has no such package.
const INSTALL_PVE_MANAGER: &str = "printf 'Package: pve-manager\\nStatus: install ok installed\\n\
    Architecture: all\\nVersion: 9.1.1\\n\\n' >> /var/lib/dpkg/status";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_guest_is_restored_a_link_is_chosen_and_a_crash_is_dismissed() -> Result<()> {
    let mut site = Site::up("page-everyday")?;
    site.lab.on_every_host(|host| host.sh(INSTALL_PVE_MANAGER).map(drop))?;
    // Without their bridge, the page would list the guests as unable to start.
    site.lab.on_every_host(|host| host.sh("ip link add vmbr0 type bridge").map(drop))?;
    for (node, id, name) in [("n1", 100, "web"), ("n2", 101, "mail"), ("n3", 102, "db")] {
        site.lab.host(node)?.sh(&format!("qm create {id} --name {name} && qm start {id}"))?;
    }
    for step in [add_link, restore_deletion, look_around, restore_edit, dismiss_crash, log_out] {
        step(&mut site)?;
    }
    site.browser.assert_no_errors()
}

fn add_link(site: &mut Site) -> Result<()> {
    site.browser.click("[href*=AddLink]")?;
    site.browser.click("#other")?;
    site.browser.fill("[name=network]", "10.99.0.0")?;
    site.browser.click("#action button")?;
    site.browser.sees("#refusal", "expected a network such as", SOON)?;
    site.browser.fill("[name=network]", "/24")?;
    site.inspect("mistake", "#refusal")?;
    site.browser.click("#action button")?;
    site.browser.sees("#run:has(#back) #plan", "10.99.0.0/24", SOON)?;
    site.inspect("blocked", "#phase")?;
    site.browser.click("#run [href*=AddLink]")?;
    site.browser.click("[value='10.51.0.0/24']")?;
    site.browser.click("#action button")?;
    site.browser.sees(".question", "Add the link", SOON)?;
    site.browser.sees("#plan", "10.51.0.3 on n3", SOON)?;
    site.inspect("confirmation", "#phase")?;
    site.browser.window(1000, 600, "light")?;
    save(&mut site.browser, "confirmation")?;
    site.browser.click("[value=Yes]")?;
    site.browser.sees("#plan .badge", "Done", SOON)?;
    site.inspect("progress", "#phase")?;
    site.finish("Ready")?;
    site.server("corosync-cmapctl nodelist. | grep 10.51.0.3").map(drop)
}

/// Restores the newest change. Afterwards the guest's file is the saved one, and the spec has no request.
fn restore_newest(site: &mut Site, shown: &str) -> Result<()> {
    site.browser.click(&format!("{NEWEST} button"))?;
    site.browser.sees(".question", "Restore the guest", SOON)?;
    site.browser.sees("#plan", shown, SOON)?;
    site.inspect("restore", "#phase")?;
    site.server(&format!("! cmp {CONFIGURATION} /root/saved"))?;
    site.browser.click("[value=Yes]")?;
    site.finish("is restored")?;
    site.server(&format!("cmp {CONFIGURATION} /root/saved"))?;
    site.server("! kubectl pvecm export | grep restoreGuests").map(drop)
}

fn restore_deletion(site: &mut Site) -> Result<()> {
    site.browser.click(GUESTS_TAB)?;
    site.server("qm stop 100; qm set 100 --memory 4096 --cores 4; qm start 100")?;
    site.browser.sees(NEWEST, "Changed cores memory", SOON)?;
    site.server(&format!("cp {CONFIGURATION} /root/saved && rm {CONFIGURATION}"))?;
    site.browser.sees(NEWEST, "Deleted", SOON)?;
    site.browser.window(1000, 540, "light")?;
    save(&mut site.browser, "guests")?;
    site.inspect("guests", NEWEST)?;
    site.browser.fill("[name=search]", "mail")?;
    site.browser.click("#search button")?;
    site.browser.sees("#guests:has([value=mail]) tbody", "101 (mail)", SOON)?;
    restore_newest(site, "its disks do not come back")
}

fn look_around(site: &mut Site) -> Result<()> {
    site.server(
        r"printf '\ndir: nas\n\tpath /mnt/nas\n' >> /etc/pve/storage.cfg
          mkdir -p /run/disk/lower /run/disk/upper /run/disk/work
          mount --mkdir -t overlay nas -o lowerdir=/run/disk/lower,upperdir=/run/disk/upper,workdir=/run/disk/work /mnt/nas
          pvecmctl copy enable nas --sheet - > /dev/null",
    )?;
    site.browser.sees("#copy", "Written to nas", SOON)?;
    site.browser.click("[formaction*=Measure]")?;
    site.finish(" ms")?;
    for fact in ["9.1.1", "1 running"] {
        site.browser.sees("[id='node/n2']:has([href*=':8006'])", fact, SOON)?;
    }
    site.browser.sees("#verdict", "Ready", SOON)?;
    site.browser.window(1280, 1100, "light")?;
    save(&mut site.browser, "status")?;
    site.inspect("healthy", "#quorum")
}

fn restore_edit(site: &mut Site) -> Result<()> {
    site.server(&format!(
        "sed 's|^name: .*|name: <b>x</b>\\ncipassword: s3cret|' /root/saved > {CONFIGURATION}"
    ))?;
    site.browser.click(GUESTS_TAB)?;
    site.browser.sees(NEWEST, "101 (<b>x</b>)", SOON)?;
    site.server("kubectl get pvehosts -o yaml > all && grep cipassword all && ! grep s3cret all")?;
    let button = format!("document.querySelector('{NEWEST} button').getAttribute('formaction')");
    let address = site.browser.evaluate(&button)?;
    let request = format!("POST /{}", address.as_str().context("the button has no address")?);
    site.log_in("bert --read-only")?;
    site.browser.click(GUESTS_TAB)?;
    site.browser.sees(NEWEST, "cipassword", SOON)?;
    ensure!(site.browser.evaluate("document.querySelectorAll('.act').length")? == 0, "a button");
    let token = site.browser.cookie()?;
    expect(site, &request, &token, "", 403)?;
    site.log_in("anna")?;
    site.browser.click(GUESTS_TAB)?;
    restore_newest(site, "101 (<b>x</b>)")
}

fn dismiss_crash(site: &mut Site) -> Result<()> {
    for _ in 0..2 {
        crash(&site.lab, "n3")?;
        site.browser.sees("#faults", "n3 is offline", SOON)?;
        site.inspect("failure", "#faults h3")?;
        boot(&site.lab, "n3")?;
        site.browser.sees("#reboots", "n3", SOON)?;
        site.browser.sees("#verdict", "Ready", SOON)?;
        site.inspect("crash", "#reboots h3")?;
        confirm(site, "#reboots [href*=Dismiss]", "The next one will be listed again")?;
        site.finish("is dismissed")?;
        site.browser.sees("main:not(:has(#reboots)) #accepted", "Show again", SOON)?;
    }
    Ok(())
}

/// A stream that the page's script does not know shows that the server ends it.
fn log_out(site: &mut Site) -> Result<()> {
    site.browser.evaluate(
        "fetch('events/status' + location.search).then(stream => \
         { stream.text().then(() => sessionStorage.hasEnded = stream.status) })",
    )?;
    site.browser.in_new_tab(|tab| {
        tab.accept_certificate_warnings()?;
        tab.open(&site.url)?;
        tab.click("#logout button")?;
        tab.sees("h1", "You are not logged in", SOON)
    })?;
    site.browser.sees("h1", "You are not logged in", SOON)?;
    ensure!(site.browser.evaluate("sessionStorage.hasEnded")? == "200", "the stream went on");
    Ok(())
}
