//! Renews the agent's token at start and after a tenth of its lifetime, and checks hourly for a new
//! API server CA.

use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use jiff::Timestamp;
use k8s_openapi::api::authentication::v1::TokenRequest;
use k8s_openapi::api::core::v1::{ConfigMap, ServiceAccount};
use kube::Api;
use kube::api::PostParams;
use pvecm_crds::bootstrap::{Bootstrap, account_name};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::bootstrap_token::{self, TOKEN};
use super::call::{RETRY, in_time, wait_to_retry};
use super::connect::{AUTHORITY, client_trusting};
use crate::STATE_FOLDER;
use crate::adapters::replace_file;
use crate::host::backoff::Backoff;

/// During a CA rotation, both CAs may be published for only a few hours, while a tenth of a token's
/// lifetime can be nine days.
const CA_CHECK_INTERVAL: Duration = Duration::from_secs(3600);

/// Renews the token and publishes its expiry. Returns when the CA has changed, because that needs a
/// new client.
pub(super) async fn renew_periodically(
    client: &kube::Client,
    bootstrap: &Bootstrap,
    expiry: &watch::Sender<Option<Timestamp>>,
) {
    let mut backoff = Backoff::new(RETRY);
    loop {
        match renew(client, bootstrap).await {
            Ok(Renewed::Certificates) => return,
            Ok(Renewed::Token(end)) => {
                backoff.reset();
                expiry.send_replace(Some(end));
                let lifetime = end.as_second().saturating_sub(Timestamp::now().as_second());
                let tenth = u64::try_from(lifetime / 10).unwrap_or(0).max(30);
                if other_certificates(client, bootstrap, Duration::from_secs(tenth)).await {
                    return;
                }
            }
            Err(error) => {
                tracing::warn!(error = format!("{error:#}"), "cannot renew the token");
                wait_to_retry(&mut backoff).await;
            }
        }
    }
}

/// Waits for `at_most`, or until the CA changes. Returns whether it changed.
async fn other_certificates(
    client: &kube::Client,
    bootstrap: &Bootstrap,
    at_most: Duration,
) -> bool {
    let end = Instant::now() + at_most;
    loop {
        sleep(CA_CHECK_INTERVAL.min(end.saturating_duration_since(Instant::now()))).await;
        if Instant::now() >= end {
            return false;
        }
        match refresh_authority(client, bootstrap).await {
            Ok(are_others) if are_others => return true,
            Ok(_) => {}
            Err(error) => {
                tracing::warn!(error = format!("{error:#}"), "cannot check for a new CA");
            }
        }
    }
}

enum Renewed {
    Certificates,
    Token(Timestamp),
}

async fn renew(client: &kube::Client, bootstrap: &Bootstrap) -> anyhow::Result<Renewed> {
    // The certificates first: a token is of no use to a client that no longer trusts its server.
    if refresh_authority(client, bootstrap).await? {
        return Ok(Renewed::Certificates);
    }
    let api: Api<ServiceAccount> = Api::namespaced(client.clone(), &bootstrap.namespace);
    let mut request = TokenRequest::default();
    request.spec.expiration_seconds = Some(bootstrap.expiration_seconds);
    let account = account_name(&bootstrap.host);
    let params = PostParams::default();
    let granted = in_time(api.create_token_request(&account, &params, &request)).await?;
    let status = granted.status.context("the API server granted no token")?;
    let path = Path::new(STATE_FOLDER).join(TOKEN);
    replace_file(&path, status.token.as_bytes(), 0o600).context("cannot store the new token")?;
    bootstrap_token::revoke(client, bootstrap, Path::new(STATE_FOLDER)).await?;
    Ok(Renewed::Token(status.expiration_timestamp.0))
}

/// Adopts the CA that Kubernetes publishes in every namespace. Returns whether the CA changed.
async fn refresh_authority(client: &kube::Client, bootstrap: &Bootstrap) -> anyhow::Result<bool> {
    let published = read_published(client.clone(), bootstrap).await?;
    let trial = async { read_published(client_trusting(bootstrap, &published)?, bootstrap).await };
    let path = Path::new(STATE_FOLDER).join(AUTHORITY);
    let changed = keep_authority(&path, &published, trial).await?;
    if changed {
        tracing::info!("the certificates of the API server were renewed");
    }
    Ok(changed)
}

async fn read_published(client: kube::Client, bootstrap: &Bootstrap) -> anyhow::Result<String> {
    let api: Api<ConfigMap> = Api::namespaced(client, &bootstrap.namespace);
    let map = in_time(api.get("kube-root-ca.crt")).await.context("cannot read kube-root-ca.crt")?;
    Ok(map.data.and_then(|mut data| data.remove("ca.crt")).unwrap_or_default())
}

/// Stores a new CA if `trial`, a request that trusts only that CA, succeeds. A proxy in front of
/// the API server may have a certificate from another CA, and the agent would lock itself out.
async fn keep_authority<T>(
    path: &Path,
    published: &str,
    trial: impl Future<Output = anyhow::Result<T>>,
) -> anyhow::Result<bool> {
    if published.trim() == std::fs::read_to_string(path).unwrap_or_default().trim() {
        return Ok(false);
    }
    if let Err(error) = trial.await {
        let error = format!("{error:#}");
        tracing::info!(error, "the CA in kube-root-ca.crt does not work here and is not used");
        return Ok(false);
    }
    replace_file(path, published.as_bytes(), 0o644).context("cannot store the CA")?;
    Ok(true)
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;

    #[tokio::test]
    async fn only_a_new_ca_that_works_replaces_the_current_one() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("ca.crt");
        let first = "-----BEGIN CERTIFICATE-----\nfirst\n";
        let second = "-----BEGIN CERTIFICATE-----\nsecond\n";
        std::fs::write(&path, first).unwrap();
        assert!(!keep_authority(&path, first, ready(Ok(()))).await.unwrap());
        let untrusted = ready(Err::<(), _>(anyhow::anyhow!("UnknownIssuer")));
        assert!(!keep_authority(&path, second, untrusted).await.unwrap());
        assert_eq!(std::fs::read_to_string(&path).unwrap(), first);
        assert!(keep_authority(&path, second, ready(Ok(()))).await.unwrap());
        assert_eq!(std::fs::read_to_string(&path).unwrap(), second);
    }
}
