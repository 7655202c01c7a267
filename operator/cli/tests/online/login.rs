//! The plugin finds the kubeconfig and logs in as kubectl does.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Value, json};

use crate::plugin::Plugin;
use crate::server::{Server, listen, one_cluster};

fn with_user(server: &Server, user: &Value) -> Plugin {
    Plugin::with_kubeconfig(&json!({"server": server.url()}), user)
}

#[track_caller]
fn assert_every_request_has(server: &Server, headers: &[&str]) {
    let requests = server.take_requests();
    assert!(!requests.is_empty());
    for request in requests {
        let has = |header: &&str| request.headers.iter().any(|sent| sent == header);
        assert!(headers.iter().all(has), "{request:?}");
    }
}

fn with_exec_plugin(server: &Server, status: &Value) -> Plugin {
    let exec = json!({"apiVersion": "client.authentication.k8s.io/v1", "command": "sso",
                      "env": [{"name": "PASSWORD", "value": "secret"}]});
    let plugin = with_user(server, &json!({"exec": exec}));
    let response = json!({"kind": "ExecCredential", "status": status});
    plugin.install("sso", &format!("echo $PASSWORD >> logins; echo '{response}'"));
    plugin
}

#[test]
fn an_exec_plugin_runs_once_for_each_command() {
    let server = Server::with(one_cluster());
    let plugin = with_exec_plugin(&server, &json!({"token": "t-1"}));
    plugin.run("status prod --links").success();
    assert_eq!(plugin.read("logins"), "secret\n");
    assert_every_request_has(&server, &["authorization: Bearer t-1"]);
}

#[test]
fn an_exec_plugin_runs_again_when_its_token_has_expired() {
    let server = Server::with(one_cluster());
    let status = json!({"token": "t-1", "expirationTimestamp": "2020-01-01T00:00:00Z"});
    let plugin = with_exec_plugin(&server, &status);
    plugin.run("status prod").success();
    assert_eq!(plugin.read("logins").lines().count(), 1 + server.take_requests().len());
}

#[test]
fn a_failed_login_names_the_command_but_not_its_environment() {
    let server = Server::with(one_cluster());
    let plugin = with_exec_plugin(&server, &json!({}));
    plugin.install("sso", "exit 7");
    let output = plugin.run("hosts");
    output.assert_error("the login command `sso` failed (exit status: 7); log in again");
    assert!(!output.stderr.contains("secret"), "{output:?}");
}

#[test]
fn an_expired_oidc_token_is_refreshed_by_kubectl() {
    let token = |expiry: i64| {
        format!("e30.{}.c2ln", URL_SAFE_NO_PAD.encode(json!({"exp": expiry}).to_string()))
    };
    let expired = token(1_600_000_000);
    let fresh = token(32_000_000_000);
    let server = Server::with(one_cluster());
    let provider = json!({"name": "oidc", "config": {"id-token": expired, "refresh-token": "r"}});
    let plugin = with_user(&server, &json!({"auth-provider": provider}));
    plugin.install("kubectl", "echo 'invalid_grant' >&2; exit 1");
    plugin.run("hosts").assert_error("kubectl cannot refresh it (invalid_grant); log in again");

    let refreshed = plugin.read("kubeconfig").replace(&expired, &fresh);
    plugin.install("kubectl", &format!("echo ran >> refreshes; echo '{refreshed}' > kubeconfig"));
    plugin.run("hosts").success();
    plugin.run("hosts").success();
    assert_every_request_has(&server, &[&format!("authorization: Bearer {fresh}")]);
    assert_eq!(plugin.read("refreshes"), "ran\n");
}

#[test]
fn a_missing_file_in_kubeconfig_is_skipped_but_a_missing_flag_value_is_not() {
    let server = Server::with(one_cluster());
    let plugin = Plugin::new(&server.url());
    plugin.write("blank", "current-context: ''\n");
    plugin.run_with("hosts", &[("KUBECONFIG", "missing:blank::kubeconfig")]).success();
    let none = plugin.run_with("hosts", &[("KUBECONFIG", "missing")]);
    none.assert_error("there is no kubeconfig (tried: missing); set KUBECONFIG");
    plugin.run("hosts --kubeconfig missing").assert_error("missing: No such file");
}

#[test]
fn the_impersonation_flags_become_headers() {
    let server = Server::with(one_cluster());
    let plugin = Plugin::new(&server.url());
    plugin.run("status prod --as ada --as-group ops --as-group dev --as-uid 7").success();
    let groups = ["impersonate-group: ops", "impersonate-group: dev"];
    let user = ["impersonate-user: ada", "impersonate-uid: 7"];
    assert_every_request_has(&server, &[groups, user].concat());
    plugin.run("hosts --as-group ops").assert_error("add --as USER");
}

#[test]
fn request_timeout_ends_the_wait_for_a_server_that_never_answers() {
    let address =
        listen(|mut connection| drop(std::io::copy(&mut connection, &mut std::io::sink())));
    let plugin = Plugin::new(&format!("http://{address}"));
    plugin.run("hosts --request-timeout 200ms").assert_error("did not answer within 0.2s");
    let check = plugin.run("status --check --request-timeout 200ms");
    assert_eq!(check.code, Some(3), "{check:?}");
}
