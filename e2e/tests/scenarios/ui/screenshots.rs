//! Takes screenshots for the manual. With `UPDATE_SCREENSHOTS=1` they replace
//! the files in `operator/docs/images`.

use std::fs;

use anyhow::{Result, ensure};
use pvecm_e2e::operator::repository;
use pvecm_e2e::{Lab, Options};
use serde_json::json;

use super::browser::Browser;
use super::{CHANGE_LINK, Page, SOON, STATUS_TAB, WHAT_IF_TAB};
use crate::qdevice::with_qdevice;
use crate::support::{apply, kubectl, two_links};

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_pages_of_the_manual_can_be_reproduced() -> Result<()> {
    let options = Options { hosts: 4, witnesses: 1, ..Options::scenario("ui-images") };
    let lab = Lab::up(options, &mut |_| ())?;
    let admin = lab.control_plane()?.kubeconfig();
    let mut spec = with_qdevice(&lab, &["n1", "n2", "n3", "n4"], "w1", "Auto")?;
    spec["metadata"]["name"] = json!("prod");
    spec["spec"]["links"] = two_links()["spec"]["links"].take();
    apply(&lab, &spec)?;
    kubectl(&lab, &["wait", "pvecluster/prod", "--for=condition=Ready", "--timeout=240s"])?;

    let page = Page::of_cluster(&lab, &admin, "prod")?;
    let mut browser = Browser::start(&lab)?;
    browser.window(1200, 680, "light")?;
    browser.open(&page.url)?;
    browser.click(WHAT_IF_TAB)?;
    browser.click("[id='node/n1'] label")?;
    browser.click("[id='node/n2'] label")?;
    browser.sees("#result", "n1, n2 lost", SOON)?;
    save(&mut browser, "whatif")?;

    browser.click(STATUS_TAB)?;
    spec["spec"]["links"][1]["network"] = json!("10.52.0.0/24");
    spec["spec"]["rollout"]["approval"] = json!("Manual");
    apply(&lab, &spec)?;
    browser.sees("#verdict", "Waiting for approval", SOON)?;
    browser.window(1200, 960, "dark")?;
    browser.click(CHANGE_LINK)?;
    browser.sees("#approve", "Approve", SOON)?;
    browser.click(".timeline > li:last-child summary")?;
    save(&mut browser, "change")?;
    browser.assert_no_errors()
}

pub(super) fn save(browser: &mut Browser, name: &str) -> Result<()> {
    browser.sees("#live", "Connected", SOON)?;
    let image = browser.screenshot()?;
    let path = repository().join(format!("operator/docs/images/ui-{name}.png"));
    if std::env::var_os("UPDATE_SCREENSHOTS").is_some() {
        fs::write(&path, image)?;
    }
    ensure!(path.is_file(), "{} is missing; set UPDATE_SCREENSHOTS=1", path.display());
    Ok(())
}
