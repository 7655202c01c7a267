//! The page of a sick cluster. The first screen has the problem and its next step.

use anyhow::{Result, ensure};

use super::browser::Browser;
use super::screenshots::save;
use super::{Page, SOON};
use crate::health::{self, faults::pmxcfs};

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_first_screen_has_the_problem_and_its_next_step() -> Result<()> {
    let lab = health::three_nodes("ui-sick")?;
    let page = Page::serve(&lab, &lab.control_plane()?.kubeconfig())?;
    let mut browser = Browser::start(&lab)?;
    browser.window(1200, 680, "light")?;
    browser.open(&page.url)?;

    health::run(&lab, pmxcfs::FILL_DISK)?;
    first_screen(&mut browser, "The disk of config.db on n2 is full", "full-disk")?;
    lab.host("n2")?.sh("rm /var/lib/pve-cluster/filler; systemctl restart pve-cluster")?;
    browser.sees("#verdict", "Ready", SOON)?;

    health::crash(&lab, "n3")?;
    first_screen(&mut browser, "n3 is offline since", "dead-node")?;
    browser.sees("[id='node/n3'] .addresses .bad", "Down", SOON)?;
    lab.expect_critical_problem("NodeOffline");
    health::crash(&lab, "n2")?;
    browser.sees("#faults", "n2 is offline since", SOON)?;
    first_screen(&mut browser, "has no quorum", "no-quorum")?;
    browser.sees("#history", "The disk of config.db on n2 is full", SOON)?;
    browser.assert_no_errors()
}

fn first_screen(browser: &mut Browser, problem: &str, image: &str) -> Result<()> {
    browser.sees("#faults", problem, SOON)?;
    let fits = "document.querySelector('#faults').getBoundingClientRect().bottom < innerHeight";
    ensure!(browser.evaluate(fits)? == true, "`{problem}` needs scrolling");
    save(browser, image)
}
