//! The guide's steps to replace all keys, with the server on the node `n1`.

use anyhow::{Result, ensure};
use pvecm_e2e::{Host, Lab, Options};

use super::on_node::formed;
use super::{BOOTSTRAP, PKI, documented, ports, refuses};
use crate::ssh::workstation::expect_on;
use crate::support::wait_for;

const READY: &str = "pvecm-server status --wait 120";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_confined_server_accepts_no_earlier_credential_after_new_keys() -> Result<()> {
    let lab = formed(Options { hosts: 2, ..Options::scenario("keys") }, &["n1", "n2"])?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    ports::the_installation_names_a_taken_port(&n1)?;
    ports::a_confined_server_adopts_the_cluster(&n1, &n2)?;
    n2.sh("dpkg-deb --contents /var/lib/pvecm-agent/pvecm-server.deb > files
           grep bin/kube-apiserver files && ! grep -e /var/ -e /etc/ files")?;
    a_foreign_token_is_listed_and_revoked(&n1)?;
    a_revoked_login_stays_revoked_after_a_restore(&n1)?;
    new_keys_end_every_credential(&lab)?;
    ports::a_purge_lists_the_firewall_rules(&n1)
}

fn new_keys_end_every_credential(lab: &Lab) -> Result<()> {
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let requests = one_request_for_each_credential(&n1, &n2)?;
    // A restart with the same keys ends none of them.
    n1.sh(&format!("systemctl restart pvecm-server; {READY}"))?;
    for request in &requests {
        n1.sh(request)?;
    }
    let former_authority = n1.sh(&format!("tail -n3 {PKI}/ca.crt | head -n1"))?;

    n1.sh(documented("rm -r /var/lib/pvecm-server/pki && systemctl restart pvecm-server")?)?;
    n1.sh(READY)?;
    for request in &requests {
        refuses(&n1, request, "You must be logged in")?;
    }
    let logins = n1.sh("pvecm-server logins")?;
    ensure!(logins.lines().count() == 1, "{logins}");

    expect_on(&n1, "host enrol --renew --ssh n1 n2", 0, &[])?;
    let trusted = n2.sh(&format!("cat {BOOTSTRAP} /var/lib/pvecm-agent/ca.crt"))?;
    ensure!(!trusted.contains(former_authority.trim()), "n2 still trusts the former CA");
    wait_for(lab, "n1", "kubectl pvecm status | grep ': Ready'")?;
    n1.sh(&request_with(&new_link(&n1)?)).map(drop)
}

/// Each request trusts the server's present CA, so only the API server can reject it.
fn one_request_for_each_credential(server: &Host<'_>, other: &Host<'_>) -> Result<Vec<String>> {
    server.sh(&format!(
        "pvecm-server kubeconfig --user alice > alice
         kubectl --kubeconfig alice config set-cluster pvecm-server --certificate-authority {PKI}/ca.crt"
    ))?;
    let link = new_link(server)?;
    let login = login_behind(server, &link)?;
    let host = other.sh("cat /var/lib/pvecm-agent/token")?;
    let unused_enrolment = server.sh("kubectl pvecm host enrol n9 | sed -n 's/^token: //p'")?;
    let tokens = [link, login, host, unused_enrolment, bootstrap_token(server, "script")?];
    let mut requests = Vec::from(tokens.map(|token| request_with(&token)));
    requests.push("kubectl --kubeconfig alice get --raw /api".to_owned());
    Ok(requests)
}

fn a_foreign_token_is_listed_and_revoked(server: &Host<'_>) -> Result<()> {
    let request = request_with(&bootstrap_token(server, "second")?);
    server.sh("pvecm-server logins | grep '^second .* foreign'")?;
    server.sh(&request)?;
    server.sh("pvecm-server revoke second")?;
    // The API server remembers a valid token for ten seconds.
    server.sh(&format!("for _ in $(seq 60); do {request} || break; sleep 1; done"))?;
    refuses(server, &request, "You must be logged in")
}

fn a_revoked_login_stays_revoked_after_a_restore(server: &Host<'_>) -> Result<()> {
    let link = new_link(server)?;
    let requests = [login_behind(server, &link)?, link].map(|token| request_with(&token));
    for request in &requests {
        server.sh(request)?;
    }
    server.sh("pvecm-server backup before.json.gz; pvecm-server revoke anna
               pvecm-server restore before.json.gz --yes")?;
    requests.iter().try_for_each(|request| refuses(server, request, "You must be logged in"))
}

/// Returns the token that a browser would get for this link.
fn login_behind(server: &Host<'_>, link: &str) -> Result<String> {
    server.sh(&format!(
        "kubectl get secret -n kube-system bootstrap-token-{} -o jsonpath={{.data.login}} | base64 -d",
        &link[..6]
    ))
}

/// Creates a token as Kubernetes documents it. It never expires.
fn bootstrap_token(server: &Host<'_>, id: &str) -> Result<String> {
    let password = "0123456789abcdef";
    server.sh(&format!(
        "kubectl create secret generic -n kube-system bootstrap-token-{id} \
         --type bootstrap.kubernetes.io/token --from-literal token-id={id} \
         --from-literal token-secret={password} --from-literal usage-bootstrap-authentication=true"
    ))?;
    Ok(format!("{id}.{password}"))
}

/// Returns the token in the link of a new login.
fn new_link(server: &Host<'_>) -> Result<String> {
    server.sh("pvecm-server login anna | cut -d= -f2")
}

/// The page's kubeconfig has no credentials of its own.
fn request_with(token: &str) -> String {
    let kubeconfig = "/var/lib/pvecm-server/page/kubeconfig";
    format!("kubectl --kubeconfig {kubeconfig} --token {} get --raw /api", token.trim())
}
