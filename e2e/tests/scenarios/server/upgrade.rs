//! The present server takes over from a released one: by an upgrade, from its backup, and from its
//! data directory.

use std::fs;

use anyhow::{Context, Result, ensure};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use pvecm_compat::{PREVIOUS, SERVER_RELEASES, stored_path};
use pvecm_crds::cases;
use pvecm_e2e::network::Network;
use pvecm_e2e::previous_release::Previous;
use pvecm_e2e::{Host, Lab, Level, Options, command, server};
use serde_json::{Value, json};

use super::certificates::shorten;
use super::{PKI, Site};
use crate::rollback::wait_written;
use crate::support::{CLUSTER, cluster_of};

/// If this variable is set, the previous server's files are written into `operator/compat/stored`.
const RECORD: &str = "PVECM_RECORD_SERVER";

/// Time for an installation of the server on a busy machine.
const CONFIRM_SECONDS: u32 = 300;

const BACKUP: &str = "/root/backup.json.gz";
const DATA: &str = "/root/data.tar.gz";

/// The APIs that earlier servers had, and that the present one turns off.
const APIS_FOR_PODS: [&str; 9] = [
    "v1.autoscaling",
    "v2.autoscaling",
    "v1.batch",
    "v1.certificates.k8s.io",
    "v1.flowcontrol.apiserver.k8s.io",
    "v1.node.k8s.io",
    "v1.policy",
    "v1.scheduling.k8s.io",
    "v1.storage.k8s.io",
];

/// A cluster of three nodes that the previous server and agents have formed.
fn previous_site(name: &str) -> Result<Site> {
    let previous = Previous::find()?;
    Site::with_packages(name, 3, Level::Hosts, &previous.server_package(), &previous.package())
}

/// A login to the web page, as a browser keeps it.
struct Browser {
    user: &'static str,
    /// The address and port of the page.
    authority: String,
    cookie: String,
}

impl Browser {
    fn log_in(server: &Host<'_>, user: &'static str) -> Result<Self> {
        let link = server.run(&["pvecm-server", "login", user])?;
        let parts = link.trim().strip_prefix("https://").and_then(|rest| rest.split_once('/'));
        let (authority, path) = parts.with_context(|| format!("`{link}` is not a link"))?;
        let mut browser = Self { user, authority: authority.to_owned(), cookie: String::new() };
        let response = browser.send(server, &format!("POST /{path}"))?;
        let header = response.lines().find_map(|line| line.strip_prefix("set-cookie: "));
        let cookie = header.and_then(|header| header.split(';').next());
        cookie.with_context(|| format!("no cookie: {response}"))?.clone_into(&mut browser.cookie);
        Ok(browser)
    }

    fn is_logged_in_until_revoked(&self, server: &Host<'_>) -> Result<()> {
        let request = format!("GET /status?cluster=pve/{CLUSTER}");
        let before = self.send(server, &request)?;
        ensure!(before.starts_with("HTTP/1.1 200") && before.contains(self.user), "{before}");
        server.run(&["pvecm-server", "revoke", self.user])?;
        let after = self.send(server, &request)?;
        ensure!(after.starts_with("HTTP/1.1 401"), "{after}");
        Ok(())
    }

    fn send(&self, server: &Host<'_>, request: &str) -> Result<String> {
        let Self { authority, cookie, .. } = self;
        let text = format!(
            "{request} HTTP/1.1\r\nHost: {authority}\r\nOrigin: https://{authority}\r\n\
             Cookie: {cookie}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
        );
        let client = format!("timeout 30 openssl s_client -quiet -connect {authority}");
        Ok(server.exec(&["sh", "-c", &format!("printf %s '{text}' | {client}")])?.stdout)
    }
}

/// A normal stage is shorter than an installation, so a blocked link keeps the first one waiting.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_link_move_finishes_across_an_upgrade_of_the_previous_server() -> Result<()> {
    let site = previous_site("server-upgrade")?;
    let server = site.server()?;
    let blocked = site.lab.host("n3")?;
    let operator = || server.sh("sha256sum </proc/$(pidof pvecm-operator)/exe");
    let previous_operator = operator()?;
    let browser = Browser::log_in(&server, "anna")?;
    blocked.block_udp(Network::Net1)?;
    let mut cluster = cluster_of(&site.lab, &json!([{"number": 1, "network": "10.51.0.0/24"}]));
    cluster["spec"]["rollout"]["confirmTimeoutSeconds"] = CONFIRM_SECONDS.into();
    let mut apply = server.command(&["kubectl", "apply", "--filename=-"])?;
    command::run_with_input(&mut apply, cluster.to_string().as_bytes())?;
    wait_written(&site.lab)?;
    let running = "kubectl get pvechanges --sort-by=.spec.number --output=name | tail --lines=1";
    let running = server.sh(running)?;
    let status = || get(&server, running.trim()).map(|mut change| change["status"].take());

    server::install(&server)?;
    ensure!(operator()? != previous_operator, "the previous operator still runs");
    let during = status()?;
    ensure!(during["outcome"].is_null(), "the change ended before the upgrade did: {during}");

    blocked.heal(Network::Net1)?;
    server.sh(&format!("kubectl wait pvecluster/{CLUSTER} --for=condition=Ready --timeout=3m"))?;
    let after = status()?;
    ensure!(after["outcome"] == "Succeeded", "{after}");
    println!("upgraded in stage {}, finished in stage {}", during["stage"], after["stage"]);
    for node in site.nodes() {
        let conf = node.run(&["cat", "/etc/pve/corosync.conf"])?;
        ensure!(conf.contains("ring1_addr") && !conf.contains("ring0_addr"), "{conf}");
    }
    browser.is_logged_in_until_revoked(&server)?;
    site.assert_quorum_was_kept()
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_backup_of_the_previous_server_restores_into_the_present_one() -> Result<()> {
    let site = previous_site("server-former")?;
    let server = site.server()?;
    let browser = Browser::log_in(&server, "anna")?;
    server.run(&["pvecm-server", "backup", BACKUP])?;
    let backup = download(&server, BACKUP)?;
    if std::env::var_os(RECORD).is_some() {
        record(&server, &backup)?;
    }
    restore_on_a_new_machine(&site.lab, &backup)?;
    has_content_of_backup(&server)?;
    site.assert_manages(2)?;
    let response = browser.send(&server, &format!("GET /status?cluster=pve/{CLUSTER}"))?;
    ensure!(response.starts_with("HTTP/1.1 401"), "a login has survived the restore: {response}");
    Browser::log_in(&server, "anna")?.is_logged_in_until_revoked(&server)?;
    site.assert_quorum_was_kept()
}

/// Stores the backup, the settings and data directory of the stopped server, and the objects of the
/// web logins. The login with an unused link comes last, because the link expires.
fn record(server: &Host<'_>, backup: &[u8]) -> Result<()> {
    server.sh(&format!(
        "systemctl stop pvecm-server pvecm-server-etcd
         tar --create --directory=/ etc/pvecm-server var/lib/pvecm-server | gzip --best > {DATA}
         systemctl start pvecm-server
         pvecm-server status --wait 120"
    ))?;
    let logins = server.sh("pvecm-server login bert --read-only >&2
         kubectl get clusterrolebindings,rolebindings,roles,secrets,serviceaccounts \
             --namespace=kube-system --selector=pvecm.io/login --output=json")?;
    let directory = stored_path(PREVIOUS, "server");
    fs::create_dir(&directory).context("the files of a release are recorded only once")?;
    fs::write(directory.join("backup.json.gz"), backup)?;
    fs::write(directory.join("logins.json"), logins)?;
    Ok(fs::write(directory.join("data.tar.gz"), download(server, DATA)?)?)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_stored_directory_and_backup_of_each_release_open_whole() -> Result<()> {
    let options = Options::scenario("server-stored");
    let options = Options { hosts: 1, witnesses: 1, level: Level::Hosts, ..options };
    let lab = Lab::up(options, &mut |_| ())?;
    let server = lab.host("w1")?;
    for release in SERVER_RELEASES {
        let stored = |file| fs::read(stored_path(release, file));
        let backup = stored("server/backup.json.gz")?;
        replace_machine(&lab, &server)?;
        server.write_file(BACKUP, &backup, 0o600)?;
        server.write_file(DATA, &stored("server/data.tar.gz")?, 0o600)?;
        server.run(&["tar", "--extract", "--no-same-owner", "--directory=/", "--file", DATA])?;
        // The stored certificates will expire one day, so the test does not depend on the date.
        shorten(&server, 0)?;
        server::install(&server)?;
        has_content_of_backup(&server).with_context(|| format!("the directory of {release}"))?;

        restore_on_a_new_machine(&lab, &backup)?;
        has_content_of_backup(&server).with_context(|| format!("the backup of {release}"))?;
    }
    Ok(())
}

/// Checks that the server has the backup's keys, settings and etcd keys, and serves the operator's
/// objects with their values. The operator rewrites the status of hosts and clusters.
fn has_content_of_backup(server: &Host<'_>) -> Result<()> {
    let read = |file: &str| -> Result<Value> {
        Ok(serde_json::from_str(&server.run(&["gzip", "--decompress", "--stdout", file])?)?)
    };
    let stored = read(BACKUP)?;
    let present = read(server.sh("pvecm-server backup")?.trim())?;
    for pointer in ["/config", "/identity/caKey", "/identity/serviceAccountKey"] {
        ensure!(stored.pointer(pointer) == present.pointer(pointer), "{pointer} differs");
    }
    server.sh(&format!("openssl verify -CAfile {PKI}/ca.crt {PKI}/apiserver.crt"))?;
    let entries = |backup: &Value| backup["entries"].as_array().cloned().context("no entries");
    let kept = entries(&present)?;
    let mut compared = 0;
    for entry in entries(&stored)? {
        let key = entry["key"].as_str().context("an entry has no key")?;
        let is_kept = kept.iter().any(|own| own["key"] == key);
        let is_of_login = key.contains("/pvecm-login.");
        ensure!(is_kept || is_of_login || is_deleted_by_the_api_server(key), "etcd lost {key}");
        let Some(path) = key.strip_prefix("/registry/pvecm.io/") else { continue };
        let value = BASE64_STANDARD.decode(entry["value"].as_str().unwrap_or_default())?;
        let object: Value = serde_json::from_slice(&value)?;
        let found = get(server, &path.replace("/pve/", "/"))?;
        ensure!(found["metadata"]["uid"] == object["metadata"]["uid"], "{path} has another UID");
        let mut lost = cases::lost(&object["spec"], &found["spec"]);
        if object["kind"] == "PveChange" {
            lost.extend(cases::lost(&object["status"], &found["status"]));
        }
        ensure!(lost.is_empty(), "{path} lost {lost:?}");
        compared += 1;
    }
    ensure!(compared > 0, "the backup has none of the operator's objects");
    Ok(())
}

/// After its start, the API server deletes its predecessor's lease, and its own registration of each
/// API that it no longer serves. The objects of those APIs must stay in etcd.
fn is_deleted_by_the_api_server(key: &str) -> bool {
    let api = key.strip_prefix("/registry/apiregistration.k8s.io/apiservices/");
    key.starts_with("/registry/leases/kube-system/apiserver-")
        || api.is_some_and(|api| APIS_FOR_PODS.contains(&api))
}

fn restore_on_a_new_machine(lab: &Lab, backup: &[u8]) -> Result<()> {
    let server = lab.host("w1")?;
    replace_machine(lab, &server)?;
    server::install(&server)?;
    server.write_file(BACKUP, backup, 0o600)?;
    server.run(&["pvecm-server", "restore", "--yes", BACKUP]).map(drop)
}

fn replace_machine(lab: &Lab, server: &Host<'_>) -> Result<()> {
    server.crash()?;
    lab.wipe(server.name())?;
    server.boot()
}

fn get(server: &Host<'_>, object: &str) -> Result<Value> {
    Ok(serde_json::from_str(&server.run(&["kubectl", "get", object, "--output=json"])?)?)
}

fn download(host: &Host<'_>, path: &str) -> Result<Vec<u8>> {
    Ok(BASE64_STANDARD.decode(host.run(&["base64", "--wrap=0", path])?)?)
}
