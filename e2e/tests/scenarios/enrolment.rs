//! A host loses its access to the API server and is enrolled again. The corosync cluster is not
//! affected.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use pvecm_e2e::command;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::support::{HOSTS, assert_undisturbed, formed, get, kubectl, now_ms, wait_ready};

const SOON: Duration = Duration::from_secs(60);
const TOKEN: &str = "/var/lib/pvecm-agent/token";
const BOOTSTRAP: &str = "/etc/pvecm-agent/bootstrap.yaml";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_host_reconnects_after_losing_its_token_ca_or_pvehost() -> Result<()> {
    let lab = formed("enrol")?;
    let began = now_ms();
    let (output, is_healthy) = doctor(&lab, "n1")?;
    println!("{output}");
    ensure!(is_healthy, "something is wrong with a healthy host:\n{output}");
    let own = lab.host("n1")?.run(&["cat", TOKEN])?;
    let given = lab.host("n1")?.run(&["cat", BOOTSTRAP])?;
    ensure!(!given.contains(own.trim()), "the agent has not renewed the token that it was given");
    rejects_another_hosts_file(&lab)?;
    verifies_the_tls_server_name(&lab)?;

    let expired = expired_token(&lab)?;
    lab.host("n1")?.write_file(TOKEN, expired.as_bytes(), 0o600)?;
    lab.host("n1")?.run(&["systemctl", "restart", "pvecm-agent"])?;
    wait_connected(&lab, "n1", false)?;
    doctor_reports(&lab, "n1", "which expired at 2001-09-09T01:46:40Z: paste")?;
    renew(&lab, "n1")?;
    wait_ready(&lab, SOON)?;
    println!("back with another token");

    lab.control_plane()?.change_certificates()?;
    // A restarted pod gets the new certificates.
    lab.operator()?.kill()?;
    lab.operator()?.start()?;
    doctor_reports(&lab, "n2", "is not accepted: ")?;
    doctor_reports(&lab, "n2", "if its CA was changed, paste the output of")?;
    for host in HOSTS {
        renew(&lab, host)?;
    }
    wait_ready(&lab, SOON)?;
    println!("back with other certificates");

    let token = lab.host("n3")?.run(&["cat", TOKEN])?;
    kubectl(&lab, &["delete", "pvehost", "n3"])?;
    crate::full_restart::ask(&lab, &["host", "revoke", "n3"])?;
    is_revoked(&lab, &token)?;
    doctor_reports(&lab, "n3", "which was revoked")?;
    let line = lab.enrol("n3", &["--one-line"])?;
    lab.host("n3")?.sh(&line)?;
    wait_ready(&lab, SOON)?;
    println!("back after its object was deleted");
    assert_undisturbed(&lab, began)
}

/// Returns the output of `pvecm-agent doctor` on a host, and whether all checks passed.
fn doctor(lab: &Lab, host: &str) -> Result<(String, bool)> {
    let done = lab.host(host)?.exec(&["pvecm-agent", "doctor"])?;
    ensure!(done.code < 2, "doctor could not run: {}", done.stderr);
    Ok((done.stdout, done.code == 0))
}

/// Waits until `doctor` fails with this message.
fn doctor_reports(lab: &Lab, host: &str, message: &str) -> Result<()> {
    wait_until(SOON, &format!("doctor to say: {message}"), || match doctor(lab, host) {
        Ok((output, false)) if output.contains(message) => Ok(()),
        other => Err(format!("{other:?}")),
    })
}

fn rejects_another_hosts_file(lab: &Lab) -> Result<()> {
    let n2 = lab.host("n2")?.run(&["cat", BOOTSTRAP])?;
    let n1 = lab.host("n1")?;
    let before = n1.run(&["sha256sum", BOOTSTRAP, TOKEN])?;
    n1.write_file("/root/other.yaml", n2.as_bytes(), 0o600)?;
    let refused = n1.exec(&["pvecm-agent", "enrol", "/root/other.yaml"])?;
    let output = refused.stderr;
    ensure!(refused.code == 1 && output.contains("this file is for n2"), "{output}");
    ensure!(n1.run(&["sha256sum", BOOTSTRAP, TOKEN])? == before, "the refused file was installed");
    Ok(())
}

fn verifies_the_tls_server_name(lab: &Lab) -> Result<()> {
    let pasted = |name: &str| {
        let line = lab.enrol("n1", &["--renew", "--tls-server-name", name])?;
        lab.host("n1")?.exec(&["sh", "-c", &line])
    };
    let refused = pasted("elsewhere.example.net")?;
    ensure!(!refused.success() && refused.stderr.contains("is not accepted"), "{}", refused.stderr);
    let accepted = pasted("kubernetes")?;
    ensure!(accepted.success(), "{}", accepted.stderr);
    // The restarted agent renews its token immediately.
    let given = format!("! grep -qFf {TOKEN} {BOOTSTRAP} && [ {TOKEN} -nt {BOOTSTRAP} ]");
    let n1 = lab.host("n1")?;
    wait_until(SOON, "a renewed token", || n1.sh(&given).map_err(|error| format!("{error:#}")))?;
    Ok(())
}

/// Runs the command that `host enrol --renew` prints on the host.
fn renew(lab: &Lab, host: &str) -> Result<()> {
    let line = lab.enrol(host, &["--renew"])?;
    ensure!(line.lines().count() == 1, "not one line: {line}");
    let output = lab.host(host)?.sh(&line)?;
    ensure!(output.contains("pvecm-agent.service is running"), "{output}");
    wait_connected(lab, host, true)
}

fn wait_connected(lab: &Lab, host: &str, expected: bool) -> Result<()> {
    let status = if expected { "True" } else { "False" };
    wait_until(SOON, &format!("{host} to have Connected={status}"), || {
        let object = get(lab, &["pvehost", host]).map_err(|error| format!("{error:#}"))?;
        let conditions = object["status"]["conditions"].as_array().cloned().unwrap_or_default();
        let connected = conditions.iter().find(|condition| condition["type"] == "Connected");
        if connected.is_some_and(|connected| connected["status"] == status) {
            Ok(())
        } else {
            Err(format!("{connected:?}"))
        }
    })
}

/// Returns a validly signed token for n1 that expired long ago.
fn expired_token(lab: &Lab) -> Result<String> {
    let account = get(lab, &["serviceaccount", "pvecm-host-n1"])?;
    let issuer = "https://kubernetes.default.svc";
    let claims = json!({
        "iss": issuer, "aud": [issuer], "iat": 999_996_400, "nbf": 999_996_400,
        "exp": 1_000_000_000, "sub": "system:serviceaccount:pve:pvecm-host-n1",
        "kubernetes.io": {"namespace": "pve", "serviceaccount":
            {"name": "pvecm-host-n1", "uid": account["metadata"]["uid"]}},
    });
    let encode = |part: &Value| BASE64_URL_SAFE_NO_PAD.encode(part.to_string());
    let signed = format!("{}.{}", encode(&json!({"alg": "ES256", "typ": "JWT"})), encode(&claims));
    let key = lab.control_plane()?.pki().path("service-accounts.key");
    let mut openssl = std::process::Command::new("openssl");
    openssl.args(["dgst", "-sha256", "-sign"]).arg(key).arg("-hex");
    let output = command::run_with_input(&mut openssl, signed.as_bytes())?;
    let hex = output.trim().rsplit(' ').next().context("openssl signed nothing")?;
    let byte = |at: usize| u8::from_str_radix(&hex[at..at + 2], 16);
    let der = (0..hex.len()).step_by(2).map(byte).collect::<Result<Vec<_>, _>>()?;
    Ok(format!("{signed}.{}", BASE64_URL_SAFE_NO_PAD.encode(fixed_width(&der))))
}

/// Converts an ECDSA signature from a DER sequence of two integers to the 64 bytes of a JWT.
fn fixed_width(der: &[u8]) -> Vec<u8> {
    let (first, rest) = der[4..].split_at(der[3].into());
    let padded = |integer: &[u8]| [&[0; 32], integer].concat().split_off(integer.len());
    [padded(first), padded(&rest[2..])].concat()
}

/// Waits until the host's `ServiceAccount` and RBAC objects are deleted and its token is rejected.
fn is_revoked(lab: &Lab, token: &str) -> Result<()> {
    let owned =
        "serviceaccount/pvecm-host-n3,role/pvecm-host-n3,rolebinding/pvecm-host-n3,lease/n3";
    let names: Vec<&str> = owned.split(',').collect();
    let kubeconfig = lab.control_plane()?.write_kubeconfig("n3", token.trim())?;
    wait_until(SOON, "the ServiceAccount to be deleted", || {
        let query = [&["get", "--ignore-not-found", "-o", "name"][..], &names].concat();
        let left = kubectl(lab, &query).map_err(|error| format!("{error:#}"))?;
        if left.is_empty() { Ok(()) } else { Err(left) }
    })?;
    wait_until(SOON, "the token to be refused", || {
        let mut request =
            lab.control_plane().and_then(|plane| plane.kubectl_command(&["get", "pvehost", "n3"]));
        let request = request.as_mut().map_err(|error| format!("{error:#}"))?;
        let output = command::output(request.env("KUBECONFIG", &kubeconfig));
        let output = output.map_err(|error| format!("{error:#}"))?.stderr;
        if output.contains("must be logged in") || output.contains("Unauthorized") {
            Ok(())
        } else {
            Err(output)
        }
    })
}
