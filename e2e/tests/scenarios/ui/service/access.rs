//! Who gets what from the page's port.

use std::io::Read as _;
use std::net::TcpStream;
use std::time::Duration;

use anyhow::{Result, ensure};

use super::site::{SOON, Site};
use crate::support::{CLUSTER, wait_for};
use crate::ui::serve_html;

const CONFIG: &str = "/etc/pvecm-server/config.yaml";
const RESTART: &str = "systemctl restart pvecm-server && pvecm-server status --wait 120";
const ROUTES: [&str; 10] = [
    "",
    "status",
    "guests",
    "changes",
    "change",
    "whatif",
    "action",
    "run",
    "events/status",
    "manual/README.md",
];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn only_a_valid_login_gets_data_and_only_a_full_one_can_act() -> Result<()> {
    let mut site = Site::up("page-access")?;
    let short_link = site.server("pvecm-server login late --link-minutes 1")?;
    let expiry = site.server("date +%s --date='61 seconds'")?;
    strangers_get_nothing(&mut site)?;
    a_viewer_cannot_act_and_is_revoked(&mut site)?;
    site.server("kubectl pvecm export > spec && ! grep SingleLink spec")?;
    requests_and_connections_are_limited(&site)?;
    wait_for(&site.lab, "n1", &format!("test $(date +%s) -gt {expiry}"))?;
    site.use_link(&short_link)?;
    site.browser.sees("h1", "used or has expired", SOON)?;
    site.inspect("entrance", "#entrance")?;
    site.browser.assert_no_errors()?;
    let logins = site.server("pvecm-server logins")?;
    println!("{logins}");
    ensure!(logins.lines().count() == 2 && logins.contains("root"), "{logins}");
    the_settings_choose_the_certificate_and_close_the_port(&site)
}

fn authority(site: &Site) -> &str {
    site.url.trim_start_matches("https://").trim_end_matches('/')
}

fn accept_action() -> String {
    format!("action?cluster=pve/{CLUSTER}&do=Accept&code=SingleLink")
}

/// Sends a request from n2 with the page's own origin, and checks the status of the response.
pub(super) fn expect(
    site: &Site,
    request: &str,
    token: &str,
    body: &str,
    status: u16,
) -> Result<String> {
    let to = authority(site);
    let text = format!(
        "{request} HTTP/1.1\r\nHost: {to}\r\nOrigin: https://{to}\r\nCookie: __Host-pvecm={token}\r\n\
         Content-Length: {}\r\nConnection: close\r\n\r\n{body}",
        body.len()
    );
    let script = format!("printf %s '{text}' | timeout 30 openssl s_client -quiet -connect {to}");
    let response = site.lab.host("n2")?.exec(&["sh", "-c", &script])?.stdout;
    ensure!(response.starts_with(&format!("HTTP/1.1 {status}")), "{request}: {response}");
    Ok(response)
}

fn strangers_get_nothing(site: &mut Site) -> Result<()> {
    for route in ROUTES {
        for (method, token) in [("GET", ""), ("GET", "wrong"), ("POST", "")] {
            let request = format!("{method} /{route}?cluster=pve/{CLUSTER}");
            let response = expect(site, &request, token, "", 401)?;
            ensure!(!response.contains("n1"), "{response}");
        }
    }
    site.use_link(&site.first_link.clone())?;
    site.browser.sees("h1", "used or has expired", SOON)?;
    let form = format!("<form method=post action='{}{}'><button>Go", site.url, accept_action());
    site.browser.open(&serve_html(&site.lab, form)?)?;
    site.browser.click("button")?;
    site.browser.sees("body", "does not come from this page", SOON)
}

fn a_viewer_cannot_act_and_is_revoked(site: &mut Site) -> Result<()> {
    site.log_in("bert --read-only")?;
    site.browser.sees("#risks", "only link", SOON)?;
    ensure!(site.browser.evaluate("document.querySelectorAll('.act').length")? == 0, "a button");
    let token = site.browser.cookie()?;
    let refusal = expect(site, &format!("POST /{}", accept_action()), &token, "", 403)?;
    ensure!(refusal.contains("This login is read-only"), "{refusal}");
    site.server(&format!(
        "kubectl --kubeconfig /var/lib/pvecm-server/page/kubeconfig --token {token} \
         annotate pvecluster {CLUSTER} a=b 2>&1 | grep 'cannot patch'"
    ))?;
    expect(site, "POST /status", &token, &"a".repeat(4097), 413)?;
    expect(site, "GET /manual/README.md", &token, "", 200)?;
    site.server("pvecm-server revoke bert")?;
    expect(site, "GET /manual/README.md", &token, "", 401)?;
    site.browser.sees("h1", "You are not logged in", Duration::from_secs(8))
}

fn requests_and_connections_are_limited(site: &Site) -> Result<()> {
    expect(site, "GET /", &"a".repeat(17 << 10), "", 431)?;
    let to = authority(site).to_owned();
    let connect = move || (0..33).map(|_| Ok(TcpStream::connect(&to)?)).collect();
    let silent: Vec<TcpStream> = site.lab.supervisor().within_network(connect)?;
    let closes_within = |mut stream: &TcpStream, secs| {
        stream.set_read_timeout(Some(Duration::from_secs(secs))).is_ok()
            && matches!(stream.read(&mut [0]), Ok(0))
    };
    ensure!(closes_within(&silent[32], 5), "one address has 33 connections");
    expect(site, "GET /", "", "", 401)?;
    ensure!(closes_within(&silent[0], 20), "a silent connection stays open");
    Ok(())
}

fn the_settings_choose_the_certificate_and_close_the_port(site: &Site) -> Result<()> {
    let served =
        format!("openssl s_client -connect {} </dev/null | openssl x509 -noout", authority(site));
    let fingerprint = site.server(&format!("{served} -fingerprint -sha256 | cut -d= -f2"))?;
    site.server(&format!("pvecm-server login 2>&1 | grep -x {fingerprint}"))?;
    site.server(&format!(
        "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=own -keyout /root/own.key -out /root/own.crt && \
         sed -i '/^page:/a\\  tls: {{certificate: /root/own.crt, key: /root/own.key}}' {CONFIG} && {RESTART}"
    ))?;
    site.server(&format!("{served} -subject | grep own"))?;
    // That leaves the file as an earlier version wrote it.
    site.server(&format!("sed -i '/^page:/,+2d' {CONFIG}"))?;
    pvecm_e2e::server::install(&site.lab.host("n1")?)?;
    site.server("! ss -ltn | grep :8016 && pvecm-server login 2>&1 | grep 'switched off'").map(drop)
}
