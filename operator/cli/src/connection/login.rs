//! Gets credentials from an exec plugin or an OIDC provider: once, and again when they expire.
//!
//! kube runs an exec plugin three times for each client, so a login would prompt three times. Its
//! OIDC support does not save a rotated refresh token, which would log the user out of kubectl.

use std::io::{IsTerminal as _, stdin};
use std::process::Stdio;

use anyhow::{Context as _, Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use http::HeaderValue;
use jiff::{SignedDuration, Timestamp};
use kube::config::{AuthInfo, ExecConfig, ExecInteractiveMode};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::process::Command;
use tokio::sync::Mutex;

use super::flags::Connection;
use crate::input::Input;

/// kubectl refreshes an OIDC token this long before it expires.
const OIDC_MARGIN: SignedDuration = SignedDuration::from_secs(10);

/// Credentials that can be renewed.
pub struct Login {
    source: Source,
    current: Mutex<Credentials>,
}

enum Source {
    Exec(Box<ExecConfig>),
    /// The `oidc` auth provider in the kubeconfig that these flags select.
    Oidc(Box<Connection>),
}

/// The `status` of an `ExecCredential`.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Credentials {
    token: Option<String>,
    client_certificate_data: Option<String>,
    client_key_data: Option<String>,
    expiration_timestamp: Option<Timestamp>,
}

impl Login {
    /// Logs in if `user` needs that. Removes the login method from `user`, so that kube does not
    /// repeat it, and adds the client certificate if the login returned one.
    pub async fn start(user: &mut AuthInfo, flags: &Connection) -> Result<Option<Self>> {
        let has_token = user.token.is_some() || user.token_file.is_some();
        let oidc = user.auth_provider.take_if(|provider| provider.name == "oidc");
        let source = match (user.exec.take().filter(|_| !has_token), oidc) {
            (Some(exec), _) => Source::Exec(Box::new(exec)),
            (None, Some(_)) => Source::Oidc(Box::new(flags.clone())),
            (None, None) => return Ok(None),
        };
        let credentials = source.fetch().await?;
        if let Some(certificate) = &credentials.client_certificate_data
            && let Some(key) = &credentials.client_key_data
        {
            user.client_certificate_data = Some(STANDARD.encode(certificate));
            user.client_key_data = Some(STANDARD.encode(key).into());
        }
        Ok(Some(Self { source, current: Mutex::new(credentials) }))
    }

    /// The value of the `Authorization` header, or `None` if a client certificate is used.
    pub async fn authorization(&self) -> Result<Option<HeaderValue>> {
        let mut current = self.current.lock().await;
        if current.token.is_some() && current.is_expired() {
            *current = self.source.fetch().await?;
        }
        let Some(token) = &current.token else { return Ok(None) };
        let mut header = HeaderValue::try_from(format!("Bearer {token}"))
            .context("the login returned a token with invalid characters")?;
        header.set_sensitive(true);
        Ok(Some(header))
    }
}

impl Credentials {
    fn is_expired(&self) -> bool {
        self.expiration_timestamp.is_some_and(|expiry| expiry <= Timestamp::now())
    }
}

impl Source {
    async fn fetch(&self) -> Result<Credentials> {
        match self {
            Self::Exec(exec) => run_exec_plugin(exec).await,
            Self::Oidc(flags) => match stored_oidc_token(flags)? {
                Some(credentials) => Ok(credentials),
                None => refresh_oidc_token(flags).await,
            },
        }
    }
}

#[derive(serde::Serialize)]
struct ExecRequest<'a> {
    interactive: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster: Option<&'a kube::config::ExecAuthCluster>,
}

async fn run_exec_plugin(exec: &ExecConfig) -> Result<Credentials> {
    let program = exec.command.as_deref().context("`exec` in the kubeconfig has no `command`")?;
    let interactive =
        stdin().is_terminal() && exec.interactive_mode != Some(ExecInteractiveMode::Never);
    let request = json!({
        "apiVersion": exec.api_version, "kind": "ExecCredential",
        "spec": ExecRequest { interactive, cluster: exec.cluster.as_ref() },
    });
    let variables = exec.env.iter().flatten();
    let child = Command::new(program)
        .args(exec.args.iter().flatten())
        .envs(variables.filter_map(|variable| variable.get("name").zip(variable.get("value"))))
        .env("KUBERNETES_EXEC_INFO", request.to_string())
        // Standard input may hold the file that the command is about to read.
        .stdin(if interactive { Stdio::inherit() } else { Stdio::null() })
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .map_err(|error| {
            let hint = exec.install_hint.as_deref().unwrap_or("install it, or fix the kubeconfig");
            let hint = hint.split_whitespace().collect::<Vec<_>>().join(" ");
            anyhow::anyhow!("cannot run the login command `{program}`: {error}; {hint}")
        })?;
    let output = child.wait_with_output().await?;
    ensure!(
        output.status.success(),
        "the login command `{program}` failed ({}); log in again, and test it with \
         `kubectl auth whoami`",
        output.status
    );
    // The parser's error is dropped, because it could quote the token.
    let response = serde_yaml::from_slice::<Value>(&output.stdout).ok();
    let credentials = response.and_then(|all| Credentials::deserialize(all.get("status")?).ok());
    credentials.with_context(|| {
        format!("the login command `{program}` printed no ExecCredential; fix the kubeconfig")
    })
}

/// The ID token in the kubeconfig, unless it is missing or has expired.
fn stored_oidc_token(flags: &Connection) -> Result<Option<Credentials>> {
    let provider = super::kubeconfig::select(flags)?.config.auth_info.auth_provider;
    let token = provider.and_then(|mut provider| provider.config.remove("id-token"));
    let expiry = token.as_deref().and_then(jwt_expiry);
    let expiration_timestamp = expiry.and_then(|expiry| expiry.checked_sub(OIDC_MARGIN).ok());
    let credentials = Credentials { token, expiration_timestamp, ..Credentials::default() };
    Ok((expiration_timestamp.is_some() && !credentials.is_expired()).then_some(credentials))
}

fn jwt_expiry(token: &str) -> Option<Timestamp> {
    let claims = URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?;
    Timestamp::from_second(serde_json::from_slice::<Value>(&claims).ok()?["exp"].as_i64()?).ok()
}

/// Any request makes kubectl refresh the token and save it in the kubeconfig.
async fn refresh_oidc_token(flags: &Connection) -> Result<Credentials> {
    let mut kubectl = Command::new("kubectl");
    kubectl.args(["get", "--raw", "/version", "--request-timeout", "30s"]).kill_on_drop(true);
    if let Some(file) = flags.kubeconfig.as_ref().map(Input::path) {
        let path = file.context("the OIDC token on standard input has expired; log in again")?;
        kubectl.arg("--kubeconfig").arg(path);
    }
    if let Some(context) = &flags.context {
        kubectl.args(["--context", context]);
    }
    let output = kubectl.stdin(Stdio::null()).output().await;
    let output = output.context("the OIDC token has expired, and running kubectl failed")?;
    stored_oidc_token(flags)?.with_context(|| {
        let errors = String::from_utf8_lossy(&output.stderr);
        let cause = errors.lines().next().unwrap_or("no new token");
        format!("the OIDC token has expired, and kubectl cannot refresh it ({cause}); log in again")
    })
}
