//! `status`: checks each part of the server.

use std::io::{self, Write as _};
use std::net::{Ipv4Addr, TcpStream};
use std::path::Path;
use std::process::ExitCode;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};
use jiff::Timestamp;
use pvecm_server::{Component, Config, OPERATOR_NAMESPACE, kubeconfig};
use serde_json::Value;

use crate::installation::{self, ADMIN_KUBECONFIG, BACKUPS, CONFIG};
use crate::{backup, database, forward, page, ports, services};

/// Prints one line per check, as soon as all pass or `patience` has run out.
pub fn run(patience: Duration) -> Result<ExitCode> {
    if let Some(reason) = installation::retirement() {
        println!("FAILED  {reason}");
        return Ok(ExitCode::FAILURE);
    }
    let config = installation::config()?;
    installation::ensure_data_is_complete()?;
    let end = Instant::now() + patience;
    // The other checks would only show the symptoms.
    if let Err(cause) = database::check() {
        println!("FAILED  {cause:#}");
        return Ok(ExitCode::FAILURE);
    }
    let conflicts = ports::conflicts(&config)?;
    if !conflicts.is_empty() {
        // The next step is a restart, and an etcd that is stopped while it creates its database never
        // becomes ready.
        while Instant::now() < end && services::state(services::unit(Component::Etcd))? != "active"
        {
            sleep(Duration::from_secs(1));
        }
        println!("FAILED  {}", conflicts.join("\nFAILED  "));
        return Ok(ExitCode::FAILURE);
    }
    let mut results = check(&config);
    while results.iter().any(|(_, result)| result.is_err()) && Instant::now() < end {
        sleep(Duration::from_secs(1));
        results = check(&config);
    }
    let mut out = io::stdout().lock();
    for (name, result) in &results {
        match result {
            Ok(detail) => writeln!(out, "ok      {name:18}  {detail}")?,
            Err(error) => writeln!(out, "FAILED  {name:18}  {error:#}")?,
        }
    }
    Ok(ExitCode::from(u8::from(results.iter().any(|(_, result)| result.is_err()))))
}

fn check(config: &Config) -> [(&'static str, Result<String>); 7] {
    let running = |component| ensure_active(services::unit(component));
    [
        ("etcd", etcd()),
        ("API server", running(Component::ApiServer).and_then(|()| api_server(config))),
        ("controller manager", running(Component::ControllerManager).map(|()| "running".into())),
        ("operator", running(Component::Operator).and_then(|()| operator(config))),
        ("web page", web_page(config)),
        ("certificates", certificates()),
        ("backups", backups()),
    ]
}

fn ensure_active(unit: &str) -> Result<()> {
    let state = services::state(unit)?;
    ensure!(state != "inactive", "{unit} is not running; run `systemctl restart pvecm-server`");
    ensure!(state == "active", "{unit} is {state}; see `journalctl -u 'pvecm-server*'`");
    Ok(())
}

/// Fails unless a timer is running and the last run of its service has succeeded.
fn ensure_scheduled(name: &str) -> Result<()> {
    ensure_active(&format!("{name}.timer"))?;
    ensure!(
        services::state(&format!("{name}.service"))? != "failed",
        "the last run failed; see `journalctl -u {name}`, then run `systemctl start {name}`"
    );
    Ok(())
}

fn etcd() -> Result<String> {
    let unit = services::unit(Component::Etcd);
    if services::keeps_failing(unit)? {
        bail!(
            "it keeps ending; if `journalctl -u {unit}` shows damaged data, {}",
            database::next_step()?
        );
    }
    ensure_active(unit)?;
    let status = installation::with_etcd(async |mut client| Ok(client.status().await?))?;
    ensure!(status.errors().is_empty(), status.errors().join(", "));
    Ok(format!("{}, {} KiB", status.version(), status.db_size() / 1024))
}

fn get(url: &str, path: &str) -> Result<String> {
    let mut kubectl = installation::kubectl(ADMIN_KUBECONFIG);
    // `--server` makes kubectl forget the name in the kubeconfig.
    let name = kubeconfig::tls_server_name(&installation::config()?);
    kubectl.args(name.map(|name| format!("--tls-server-name={name}")));
    kubectl.args(["--server", url, "--request-timeout=5s", "get", "--raw", path]);
    installation::output(&mut kubectl, "")
}

fn api_server(config: &Config) -> Result<String> {
    get(&config.local_url(), "/readyz").context("not ready")?;
    let setting = if config.listen_address.is_some() {
        ensure_active(forward::UNIT)?;
        "`address` and `listenAddress`"
    } else {
        "`address`"
    };
    let url = config.url();
    let version = get(&url, "/version")
        .with_context(|| format!("not reachable at {url}; check {setting} in {CONFIG}"))?;
    let version: Value = serde_json::from_str(&version)?;
    Ok(format!("{} at {url}", version["gitVersion"].as_str().unwrap_or("unknown version")))
}

fn operator(config: &Config) -> Result<String> {
    let leases = format!("/apis/coordination.k8s.io/v1/namespaces/{OPERATOR_NAMESPACE}/leases");
    let lease = get(&config.local_url(), &format!("{leases}/pvecm-operator"));
    let lease = serde_json::from_str(&lease.context("cannot read its Lease")?)?;
    ensure!(
        is_held(&lease, Timestamp::now()),
        "it does not renew its Lease; see `journalctl -u pvecm-server-operator`"
    );
    Ok("leading".to_owned())
}

fn is_held(lease: &Value, now: Timestamp) -> bool {
    let spec = &lease["spec"];
    let renewed = spec["renewTime"].as_str().and_then(|time| time.parse::<Timestamp>().ok());
    let duration = spec["leaseDurationSeconds"].as_i64().unwrap_or(0);
    spec["holderIdentity"].as_str().is_some_and(|holder| !holder.is_empty())
        && renewed.is_some_and(|renewed| now.duration_since(renewed).as_secs() < duration)
}

fn web_page(config: &Config) -> Result<String> {
    let Some(url) = config.page_url() else { return Ok("switched off".to_owned()) };
    page::check_certificate(config)?;
    ensure_active(page::UNIT)?;
    let address = config.page_listen_address().unwrap_or(Ipv4Addr::LOCALHOST.into());
    TcpStream::connect((address, config.page.port))
        .with_context(|| format!("{url} does not answer; see `journalctl -u {}`", page::UNIT))?;
    Ok(format!("{url} (log in with `pvecmctl login`)"))
}

fn certificates() -> Result<String> {
    let pki = installation::pki();
    let valid = format!("valid until {}", pki.expiry()?.strftime("%F"));
    ensure!(!pki.needs_renewal(Timestamp::now()), "{valid}; run `pvecmctl server renew`");
    ensure_scheduled("pvecm-server-renew").map(|()| valid)
}

fn backups() -> Result<String> {
    ensure_scheduled("pvecm-server-backup")?;
    Ok(match backup::list(Path::new(BACKUPS))?.last() {
        Some(newest) => format!("daily, newest {}", newest.display()),
        None => {
            "none yet; the first is written within five minutes after a host is enrolled".to_owned()
        }
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_expired_or_released_lease_is_not_held() {
        let held = |holder: &str, second| {
            let lease = json!({"spec": {
                "holderIdentity": holder, "leaseDurationSeconds": 15,
                "renewTime": "1970-01-01T00:00:00.000000Z",
            }});
            is_held(&lease, Timestamp::from_second(second).unwrap())
        };
        assert_eq!([held("a", 14), held("a", 15), held("", 1)], [true, false, false]);
    }
}
