//! `kubectl pvecm ui` in headless Chromium. The plugin's own tests cover access and escaping.

pub mod browser;
mod problems;
mod screenshots;
mod service;

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::network::Network;
use pvecm_e2e::{Lab, Options, binaries};
use serde_json::{Value, json};

use self::browser::Browser;
use crate::approval::{account, plugin, wait_approval_request};
use crate::support::{
    CLUSTER, apply, changes, current_conf, formed, in_lab, two_links, wait_ready,
};

const SOON: Duration = Duration::from_secs(60);
const CHANGE_LINK: &str = "#open-change a";
const APPROVE: &str = "#approve button";
const STATUS_TAB: &str = ".tabs a[href^=status]";
const WHAT_IF_TAB: &str = ".tabs a[href^=whatif]";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_change_is_approved_and_followed_and_a_cut_link_appears() -> Result<()> {
    let lab = formed("ui")?;
    let viewer =
        Page::serve(&lab, &account(&lab, "viewer", "ClusterRole", "pvecm-operator-view")?)?;
    let approver = account(&lab, "approver", "ClusterRole", "pvecm-operator-approver")?;
    let approver = Page::serve(&lab, &approver)?;
    let mut browser = Browser::start(&lab)?;
    request_a_second_link(&lab)?;

    browser.open(&viewer.url)?;
    browser.click(CHANGE_LINK)?;
    browser.sees("#stages .added", "ring1_addr: 10.51.0.3", SOON)?;
    browser.click(APPROVE)?;
    browser.sees("#refusal", "You may not approve changes of this cluster", SOON)?;
    assert_nothing_is_approved(&lab)?;

    browser.open(&approver.url)?;
    browser.click(CHANGE_LINK)?;
    browser.click(APPROVE)?;
    browser.sees("#summary", "Approved", SOON)?;
    without_reload(&mut browser, |browser| browser.sees("#state", "Succeeded", SOON))?;
    browser.sees(".timeline > li:last-child .hosts li:last-child", "Confirmed", SOON)?;
    ensure!(current_conf(&lab)?.contains("ring1_addr"), "the link is still missing");

    browser.click(STATUS_TAB)?;
    browser.sees("[id='link:1']", "Connected", SOON)?;
    wait_ready(&lab, SOON)?;
    without_reload(&mut browser, |browser| {
        lab.host("n3")?.cut(Network::Net1)?;
        let began = Instant::now();
        browser.sees("#matrix-1", "Broken", Duration::from_secs(10))?;
        println!("the cut link appeared after {:.1} s", began.elapsed().as_secs_f64());
        Ok(())
    })?;
    browser.sees("[id='node/n3'] .addresses div:has(.bad)", "10.51.0.3", SOON)?;
    wait_for_every_report_of_the_cut(&mut browser)?;

    what_if_agrees(&lab, &mut browser)?;
    browser.assert_no_errors()
}

fn wait_for_every_report_of_the_cut(browser: &mut Browser) -> Result<()> {
    browser.sees("#matrix-1 tbody tr:nth-child(1)", "Broken", SOON)?;
    browser.sees("#matrix-1 tbody tr:nth-child(2)", "Broken", SOON)
}

/// Link 1 of n3 is down, so both predictions must start from that fault.
fn what_if_agrees(lab: &Lab, browser: &mut Browser) -> Result<()> {
    let admin = lab.control_plane()?.kubeconfig();
    browser.click(WHAT_IF_TAB)?;
    for (part, flags, expected) in [
        ("[id='link:0'] label", &["--cut", "link:0"][..], "n1, n2 keep quorum; n3 loses"),
        ("[id='node/n1'] label", &["--cut", "link:0", "--lose", "n1"], "no node keeps quorum"),
    ] {
        browser.click(part)?;
        let printed = plugin(lab, &admin, &[&["whatif", CLUSTER, "-o", "json"], flags].concat())?;
        let printed: Value = serde_json::from_str(&printed.stdout)?;
        let verdict = printed["verdict"].as_str().context("there is no verdict")?;
        ensure!(verdict.contains(expected), "{verdict}");
        browser.sees("#result", verdict, SOON)?;
    }
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_page_says_when_its_data_is_old_and_recovers() -> Result<()> {
    let lab = formed("ui-outage")?;
    let control_plane = lab.control_plane()?;
    let page = Page::serve(&lab, &control_plane.kubeconfig())?;
    let mut browser = Browser::start(&lab)?;
    request_a_second_link(&lab)?;
    browser.open(&page.url)?;
    browser.click(CHANGE_LINK)?;
    browser.sees(APPROVE, "Approve", SOON)?;
    without_reload(&mut browser, |browser| {
        control_plane.stop_api_server()?;
        browser.sees("#outage", "cannot reach the API server", SOON)?;
        browser.sees("#outage", "This is the state of", SOON)?;
        let can_approve = format!("document.querySelector('{APPROVE}').checkVisibility()");
        ensure!(browser.evaluate(&can_approve)? == false, "old data can be approved");
        control_plane.start_api_server()?;
        browser.sees("#live", "Connected", SOON)?;
        browser.sees(APPROVE, "Approve", SOON)?;
        lab.operator()?.kill()?;
        browser.sees("#no-operator", "no operator is running", SOON)?;
        drop(page);
        browser.sees("#outage", "kubectl pvecm ui does not answer", SOON)
    })?;
    browser.assert_no_errors()
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_page_works_by_keyboard_in_a_narrow_window_and_refuses_a_foreign_form() -> Result<()> {
    let lab = formed("ui-keys")?;
    let page = Page::serve(&lab, &lab.control_plane()?.kubeconfig())?;
    let mut browser = Browser::start(&lab)?;
    request_a_second_link(&lab)?;
    browser.window(360, 740, "dark")?;
    browser.open(&page.url)?;
    for (link, shown) in
        [(WHAT_IF_TAB, "#singles"), (STATUS_TAB, "#paths"), (CHANGE_LINK, "#stages")]
    {
        browser.click(link)?;
        browser.sees(shown, "n3", SOON)?;
        let width = browser.evaluate("document.documentElement.scrollWidth")?;
        ensure!(width == 360, "the page with {shown} is {width} pixels wide");
    }
    let form = browser.evaluate("document.querySelector('#approve').action")?;

    browser.click(WHAT_IF_TAB)?;
    browser.sees("#singles", "n3", SOON)?;
    browser.tab_to("[value=n2]")?;
    browser.press(" ", 32)?;
    browser.sees("#result", "n2 lost: n1, n3 keep quorum", SOON)?;
    ensure!(browser.has_focus("[value=n2]")?, "the update took the focus away");
    browser.assert_no_errors()?;

    // Another port is the same site, so the browser sends the cookie with this form.
    browser.open(&serve_html(&lab, format!("<form method=post action={form}><button>Go"))?)?;
    browser.sees("button", "Go", SOON)?;
    browser.click("button")?;
    browser.sees("body", "Refused: the request does not come from this page", SOON)?;
    assert_nothing_is_approved(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_command_that_the_demo_prints_serves_the_page_outside_the_lab() -> Result<()> {
    let lab = Lab::up(Options { hosts: 1, ..Options::scenario("ui-demo") }, &mut |_| ())?;
    let page =
        Page::start(Command::new(binaries::own()?).args(["ui", "--name", lab.state().name()]))?;
    let (host, query) =
        page.url.trim_start_matches("http://").split_once('/').context("no path")?;
    let mut connection = TcpStream::connect(host)?;
    connection.set_read_timeout(Some(SOON))?;
    write!(connection, "GET /{query} HTTP/1.0\r\nHost: {host}\r\n\r\n")?;
    let response = std::io::read_to_string(connection)?;
    ensure!(response.contains("set-cookie: pvecm="), "{response}");
    Ok(())
}

/// Serves a page on another port of the lab's loopback interface, and returns its address.
fn serve_html(lab: &Lab, html: String) -> Result<String> {
    let listener = lab.supervisor().within_network(|| Ok(TcpListener::bind("127.0.0.1:0")?))?;
    let url = format!("http://{}/", listener.local_addr()?);
    std::thread::spawn(move || {
        for mut connection in listener.incoming().map_while(Result::ok).take(10) {
            let lines = BufReader::new(&connection).lines().map_while(Result::ok);
            lines.take_while(|line| !line.is_empty()).for_each(drop);
            let _closed =
                write!(connection, "HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n{html}");
        }
    });
    Ok(url)
}

fn request_a_second_link(lab: &Lab) -> Result<()> {
    let mut spec = two_links();
    spec["spec"]["rollout"]["approval"] = json!("Manual");
    apply(lab, &spec)?;
    wait_approval_request(lab).map(drop)
}

fn assert_nothing_is_approved(lab: &Lab) -> Result<()> {
    let approved = changes(lab)?.into_iter().find(|change| change["spec"]["approved"] == true);
    ensure!(approved.is_none(), "approved: {approved:?}");
    Ok(())
}

/// Fails if the browser loads a new document during `work`.
fn without_reload(
    browser: &mut Browser,
    work: impl FnOnce(&mut Browser) -> Result<()>,
) -> Result<()> {
    let loaded = browser.evaluate("performance.timeOrigin")?;
    work(browser)?;
    ensure!(browser.evaluate("performance.timeOrigin")? == loaded, "the page was reloaded");
    Ok(())
}

/// A running `kubectl pvecm ui`. It is killed on drop.
pub(crate) struct Page {
    process: Child,
    /// The address that it printed.
    url: String,
}

impl Page {
    pub(crate) fn serve(lab: &Lab, kubeconfig: &Path) -> Result<Self> {
        Self::of_cluster(lab, kubeconfig, CLUSTER)
    }

    fn of_cluster(lab: &Lab, kubeconfig: &Path, cluster: &str) -> Result<Self> {
        let mut command = in_lab(lab, binaries::find("kubectl-pvecm")?);
        Self::start(command.args(["ui", cluster]).env("KUBECONFIG", kubeconfig))
    }

    /// Signs in without a browser, and returns the response with the first page.
    pub(crate) fn html(&self, lab: &Lab) -> Result<String> {
        let (host, query) =
            self.url.trim_start_matches("http://").split_once('/').context("no path")?;
        let get = |path: &str, cookie: &str| {
            let mut connection =
                lab.supervisor().within_network(|| Ok(TcpStream::connect(host)?))?;
            connection.set_read_timeout(Some(SOON))?;
            write!(connection, "GET {path} HTTP/1.0\r\nHost: {host}\r\nCookie: {cookie}\r\n\r\n")?;
            anyhow::Ok(std::io::read_to_string(connection)?)
        };
        let signed_in = get(&format!("/{query}"), "")?;
        let header = |name: &str| {
            let value = signed_in.lines().find_map(|line| line.strip_prefix(name));
            value.and_then(|it| it.split(';').next()).with_context(|| signed_in.clone())
        };
        get(header("location: ")?, header("set-cookie: ")?)
    }

    fn start(command: &mut Command) -> Result<Self> {
        let process = command.stdout(Stdio::piped()).spawn()?;
        let mut page = Self { process, url: String::new() };
        let output = page.process.stdout.take().context("ui has no stdout")?;
        page.url = BufReader::new(output).lines().next().context("ui printed no address")??;
        Ok(page)
    }
}

impl Drop for Page {
    fn drop(&mut self) {
        let _ended_already = self.process.kill();
        let _reaped = self.process.wait();
    }
}
