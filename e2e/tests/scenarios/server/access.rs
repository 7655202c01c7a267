//! Who can reach the server's services, and how much memory they use.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::network::Network;
use pvecm_e2e::{Host, Level};

use super::{BOOTSTRAP, PKI, Site, refuses};

const SERVICES: [&str; 5] = ["etcd", "apiserver", "controller-manager", "operator", "page"];
const IDLE_PERIOD: Duration = Duration::from_secs(60);
const MOST_MEBIBYTES: u64 = 600;

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn refuses_unauthenticated_requests_and_idles_within_600_mib() -> Result<()> {
    let site = Site::up("server-access", 3, Level::Hosts)?;
    let server = site.server()?;
    let node = site.lab.host("n1")?;
    println!("{}", site.installation);
    ensure!(!site.installation.contains("Warning"), "a warning on a machine outside the cluster");
    let api = format!("{}:6443", server.address(Network::Mgmt));
    ensure!(node.run(&["cat", BOOTSTRAP])?.contains(&format!("https://{api}")), "not {api}");

    api_server_needs_credentials(&server, &node, &api)?;
    etcd_needs_its_own_certificate(&server)?;
    only_root_gets_credentials(&site)?;
    idles_unprivileged_within_the_limit(&server)
}

fn api_server_needs_credentials(server: &Host<'_>, node: &Host<'_>, api: &str) -> Result<()> {
    for path in ["/readyz", "/version", "/apis/pvecm.io/v1alpha1/pvehosts"] {
        let answer = get(node, api, path, None)?;
        ensure!(answer.contains(" 401 Unauthorized"), "{path}: {answer}");
    }
    ensure!(get(server, api, "/api", Some("admin"))?.contains(" 200 OK"), "root is refused");
    ensure!(get(server, api, "/api", Some("etcd-client"))?.contains(" 401 "), "etcd's CA counts");
    Ok(())
}

fn etcd_needs_its_own_certificate(server: &Host<'_>) -> Result<()> {
    for etcd in ["127.0.0.1:12379", "127.0.0.1:12380"] {
        for (certificate, is_served) in
            [(Some("etcd-client"), true), (Some("admin"), false), (None, false)]
        {
            let answer = get(server, etcd, "/version", certificate)?;
            ensure!(answer.contains("HTTP/") == is_served, "{etcd}, {certificate:?}: {answer}");
        }
    }
    let listening = server.sh("ss --no-header --listening --tcp --numeric --processes")?;
    let is_open =
        |line: &&str| !["127.0.0.1:", ":6443 ", ":8016 "].iter().any(|known| line.contains(known));
    let is_ours = |line: &&str| ["etcd", "kube", "pvecm"].iter().any(|name| line.contains(name));
    ensure!(listening.lines().filter(is_ours).count() == 5, "{listening}");
    ensure!(!listening.lines().filter(is_ours).any(|line| is_open(&line)), "{listening}");
    Ok(())
}

fn only_root_gets_credentials(site: &Site) -> Result<()> {
    let server = site.server()?;
    let unprivileged = "setpriv --reuid=nobody --regid=nogroup --clear-groups";
    refuses(&server, &format!("{unprivileged} cat {PKI}/admin.key"), "Permission denied")?;
    refuses(&server, &format!("{unprivileged} pvecm-server kubeconfig"), "as root")?;
    site.types("pvecmctl server kubeconfig --user alice > alice.kubeconfig")?;
    let user = server.sh("kubectl --kubeconfig alice.kubeconfig auth whoami")?;
    ensure!(user.contains("alice"), "{user}");
    Ok(())
}

fn idles_unprivileged_within_the_limit(server: &Host<'_>) -> Result<()> {
    std::thread::sleep(IDLE_PERIOD);
    let mut total = 0;
    for service in SERVICES {
        let (user, mebibytes) = user_and_memory(server, service)?;
        println!("{service}: user {user}, {mebibytes} MiB resident");
        ensure!(user != "0", "{service} runs as root");
        total += mebibytes;
    }
    ensure!(total <= MOST_MEBIBYTES, "the idle server uses {total} MiB");
    Ok(())
}

/// Sends a request over TLS, with one of the server's certificates or none. Returns the response,
/// or the reason why there is none.
fn get(from: &Host<'_>, to: &str, path: &str, certificate: Option<&str>) -> Result<String> {
    let flags = certificate.map(|name| format!("-cert {PKI}/{name}.crt -key {PKI}/{name}.key"));
    let script = format!(
        "printf 'GET {path} HTTP/1.1\\r\\nHost: {to}\\r\\nConnection: close\\r\\n\\r\\n' | \
         timeout 10 openssl s_client -quiet -connect {to} {} 2>&1",
        flags.unwrap_or_default()
    );
    Ok(from.exec(&["sh", "-c", &script])?.stdout)
}

fn user_and_memory(server: &Host<'_>, service: &str) -> Result<(String, u64)> {
    let pid = format!("$(systemctl show --value --property=MainPID pvecm-server-{service})");
    let row = server.sh(&format!("ps --no-headers -o uid,rss -p {pid}"))?;
    let (user, kibibytes) = row.trim().split_once(' ').context("ps printed no row")?;
    Ok((user.to_owned(), kibibytes.trim().parse::<u64>()?.div_ceil(1024)))
}
