//! An adopted cluster with the server on n1, and a browser that is logged in to its page.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::operator::repository;
use pvecm_e2e::{Lab, Level, Options, server};
use serde_json::json;

use crate::adoption::{form, plain};
use crate::support::{CLUSTER, HOSTS};
use crate::ui::browser::Browser;
use crate::wording;

pub const SOON: Duration = Duration::from_secs(180);

const SERIOUS_FAULTS: &str = "axe.run({preload: false}).then(result => result.violations\
    .filter(fault => ['serious', 'critical'].includes(fault.impact))\
    .map(fault => [fault.id, fault.nodes.map(node => node.html + node.failureSummary)]))";

const TOUCHING_BUTTONS: &str = "[...document.querySelectorAll('.button')]\
    .filter(one => one.checkVisibility()).map(one => one.getBoundingClientRect())\
    .some((a, at, all) => all.slice(0, at).some(b => \
    Math.max(a.left - b.right, b.left - a.right, a.top - b.bottom, b.top - a.bottom) < 4))";

pub struct Site {
    pub browser: Browser,
    pub lab: Lab,
    /// The address of the page, with its last slash.
    pub url: String,
    /// The link that the browser has used first.
    pub first_link: String,
}

impl Site {
    pub fn up(name: &str) -> Result<Self> {
        let lab = Lab::up(Options { level: Level::Hosts, ..Options::scenario(name) }, &mut |_| ())?;
        // The browser reaches only the management network, and the page is at the address of n1's name.
        lab.on_every_host(|host| host.sh("sed -i s/^10.50/10.49/ /etc/hosts").map(drop))?;
        form(&lab, &HOSTS, &plain(3, |n| format!("10.50.0.{n}"), ""))?;
        let node = lab.host("n1")?;
        println!("{}", server::install(&node)?);
        let adoption = node.sh("kubectl pvecm adopt --yes 2>&1")?;
        println!("{adoption}");
        ensure!(!adoption.contains("login?link="), "the log of `adopt` has a login");
        let first_link = node.sh("pvecm-server login")?.trim().to_owned();
        let (url, _) = first_link.split_once("login?link=").context("`login` printed no link")?;
        let mut browser = Browser::start(&lab)?;
        browser.accept_certificate_warnings()?;
        let mut site = Self { browser, lab, url: url.to_owned(), first_link: first_link.clone() };
        site.use_link(&first_link)?;
        site.browser.sees("h1", CLUSTER, SOON)?;
        Ok(site)
    }

    /// Runs a script on the server.
    pub fn server(&self, script: &str) -> Result<String> {
        Ok(self.lab.host("n1")?.sh(script)?.trim().to_owned())
    }

    pub fn use_link(&mut self, link: &str) -> Result<()> {
        self.browser.open(link)?;
        self.browser.click("#entrance button")
    }

    /// Logs the browser in with these arguments of `pvecm-server login`.
    pub fn log_in(&mut self, arguments: &str) -> Result<()> {
        self.use_link(&self.server(&format!("pvecm-server login {arguments}"))?)?;
        self.browser.sees(".source", arguments.split(' ').next().unwrap_or_default(), SOON)
    }

    /// Waits for a plan with this text, agrees, and returns to the cluster once that is Ready.
    pub fn agree_to(&mut self, plan: &str) -> Result<()> {
        self.browser.sees("#plan", plan, SOON)?;
        self.browser.sees(".question", "Cancel", SOON)?;
        self.browser.click("[value=Yes]")?;
        self.finish("Ready")
    }

    /// Waits until the action has succeeded with this text, and returns to the cluster.
    pub fn finish(&mut self, result: &str) -> Result<()> {
        self.browser.sees("#back", "Back", SOON)?;
        let text = self.browser.evaluate("document.querySelector('#run').innerText")?.to_string();
        println!("{text}");
        ensure!(text.contains("Done") && text.contains(result), "no `{result}`");
        self.browser.click("#back")?;
        self.browser.sees("#quorum", "Quorum", SOON)
    }

    /// Checks the page in three windows: this element is on the first screen, nothing is too wide, no
    /// buttons touch, axe-core finds no serious fault, and it has no word of [`wording`]. The screenshots go into `target/tmp`.
    /// [`Browser::assert_no_errors`] has the result.
    pub fn inspect(&mut self, name: &str, selector: &str) -> Result<()> {
        let browser = &mut self.browser;
        browser.sees(&format!("html:has({selector})"), "pvecm", SOON)?;
        wording::check(browser.evaluate("document.body.innerText")?.as_str().unwrap_or_default())?;
        let axe = repository().join("operator/cli/web/node_modules/axe-core/axe.min.js");
        browser.evaluate(&fs::read_to_string(axe).context("axe-core is not installed")?)?;
        let fits = format!(
            "document.querySelector('{selector}').getBoundingClientRect().bottom + scrollY < innerHeight \
             && document.documentElement.scrollWidth <= innerWidth"
        );
        for (width, scheme) in [(390, "light"), (1200, "dark"), (1200, "light")] {
            browser.window(width, 740, scheme)?;
            let image = format!("page-{name}-{width}-{scheme}.png");
            browser.check(&format!("buttons touch in {image}"), TOUCHING_BUTTONS, &json!(false))?;
            let height = browser.evaluate("document.documentElement.scrollHeight")?;
            browser.window(width, serde_json::from_value(height)?, scheme)?;
            fs::write(Path::new(env!("CARGO_TARGET_TMPDIR")).join(&image), browser.screenshot()?)?;
            browser.window(width, 740, scheme)?;
            browser.check(&format!("{image} needs scrolling"), &fits, &json!(true))?;
            browser.check(&format!("axe-core on {image}"), SERIOUS_FAULTS, &json!([]))?;
        }
        Ok(())
    }
}
