//! Diagnoses the connection to the API server: DNS, TCP, TLS, token and RBAC permissions. Changes
//! nothing.

use std::error::Error;
use std::io;
use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::authorization::v1::{
    ResourceAttributes, SelfSubjectAccessReview, SelfSubjectAccessReviewSpec,
};
use kube::api::PostParams;
use kube::{Api, Client};
use pvecm_crds::PveHost;
use pvecm_crds::bootstrap::{Bootstrap, account_name};
use pvecm_crds::decode::Decoded;
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::bootstrap_token::claims;
use super::call::in_time;
use super::connect::{client_of, first_success, server};
use crate::adapters::server::endpoints;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Why a host cannot read its PveHost. Each message includes the next step.
#[derive(Debug, thiserror::Error)]
pub enum ConnectivityError {
    /// No client can be built from the bootstrap file.
    #[error("the bootstrap file is unusable: {0}; enrol the host again with a new file")]
    File(String),
    /// The API server's name does not resolve.
    #[error(
        "cannot resolve the server's name {name}: {why}; fix DNS or /etc/hosts on this host, \
         or enrol it with `--server` and an IP address"
    )]
    Name {
        name: String,
        /// The resolver's error.
        why: String,
    },
    /// The TCP connection failed.
    #[error(
        "cannot connect to the server at {at}: {why}; check that it is up, and check \
         firewalls and routes"
    )]
    Silent {
        /// Host and port.
        at: String,
        /// The connection error.
        why: String,
    },
    /// The server's certificate failed verification.
    #[error(
        "the certificate of {server} is not accepted: {why}; if its CA was changed, paste the \
         output of `pvecmctl host enrol --renew {host}` on this host; if it has another \
         name, enrol with `--tls-server-name`; if another CA signed it, enrol with \
         `--certificate-authority`"
    )]
    Untrusted {
        /// The API server.
        server: String,
        /// The PveHost.
        host: String,
        /// The TLS error.
        why: String,
    },
    /// The token was rejected.
    #[error(
        "the server does not accept this host's token{}: paste the output of \
         `pvecmctl host enrol --renew {host}` on this host",
        token_detail(.end.as_ref())
    )]
    Token {
        /// The PveHost.
        host: String,
        /// When the token expired, if it has.
        end: Option<Timestamp>,
    },
    /// The ServiceAccount lacks RBAC permissions.
    #[error(
        "the host's ServiceAccount may not read PveHost {host}: {why}; run `pvecmctl host \
         enrol {host}` to recreate its Role"
    )]
    Forbidden {
        /// Namespace and name.
        host: String,
        /// The API server's message.
        why: String,
    },
    /// The PveHost does not exist.
    #[error("the server does not know the host {0}; restore its PveHost, or enrol this host again")]
    NoHost(String),
    /// Any other error.
    #[error("unexpected response from the server at {at}: {why}")]
    Strange {
        /// Its address.
        at: String,
        why: String,
    },
}

fn token_detail(end: Option<&Timestamp>) -> String {
    end.map_or_else(
        || {
            ", which was revoked, was already used to enrol, or belongs to another cluster"
                .to_owned()
        },
        |end| format!(", which expired at {end}"),
    )
}

/// The result of a successful connection.
#[derive(Debug, Clone)]
pub struct ConnectivityInfo {
    pub host: PveHost,
    /// Required permissions that the ServiceAccount lacks, such as `patch leases`.
    pub lacks: Vec<String>,
}

/// Tests the connection with exactly the token and CA in `bootstrap`.
pub async fn reach(bootstrap: &Bootstrap) -> Result<ConnectivityInfo, ConnectivityError> {
    let file = |error: anyhow::Error| ConnectivityError::File(format!("{error:#}"));
    server(bootstrap).map_err(file)?;
    first_success(endpoints(bootstrap).into_iter().map(|(name, port)| connect(name, port))).await?;
    let client = client_of(bootstrap).map_err(file)?;
    let api: Api<Decoded<PveHost>> = Api::namespaced(client.clone(), &bootstrap.namespace);
    let found = in_time(api.get(bootstrap.host.as_str())).await;
    let found = found.and_then(|host| Ok(host.complete()?));
    let host = found.map_err(|error| unreached(bootstrap, &error))?;
    Ok(ConnectivityInfo { host, lacks: lacks(&client, bootstrap).await })
}

async fn connect(name: String, port: u16) -> Result<(), ConnectivityError> {
    let unreachable = |why: String| ConnectivityError::Silent { at: format!("{name}:{port}"), why };
    let unresolved = |why: String| ConnectivityError::Name { name: name.clone(), why };
    let resolved = timeout(CONNECT_TIMEOUT, tokio::net::lookup_host((name.as_str(), port))).await;
    let resolved = resolved.map_err(|late| unresolved(late.to_string()))?;
    let addresses: Vec<_> = resolved.map_err(|error| unresolved(error.to_string()))?.collect();
    match timeout(CONNECT_TIMEOUT, TcpStream::connect(addresses.as_slice())).await {
        Ok(connected) => connected.map(drop).map_err(|error| unreachable(error.to_string())),
        Err(_) => Err(unreachable(format!("no answer within {} s", CONNECT_TIMEOUT.as_secs()))),
    }
}

fn unreached(bootstrap: &Bootstrap, error: &anyhow::Error) -> ConnectivityError {
    let Bootstrap { namespace, host, server, .. } = bootstrap;
    let own = format!("{namespace}/{host}");
    let why = format!("{error:#}");
    match error.downcast_ref() {
        Some(kube::Error::Api(status)) if status.code == 401 => {
            let end = token_end(&bootstrap.token).filter(|end| *end < Timestamp::now());
            ConnectivityError::Token { host: host.to_string(), end }
        }
        Some(kube::Error::Api(status)) if status.code == 403 => {
            ConnectivityError::Forbidden { host: own, why: status.message.clone() }
        }
        Some(kube::Error::Api(status)) if status.code == 404 => ConnectivityError::NoHost(own),
        _ if error.chain().any(is_about_a_certificate) => {
            ConnectivityError::Untrusted { server: server.clone(), host: host.to_string(), why }
        }
        _ => ConnectivityError::Strange { at: server.clone(), why },
    }
}

fn is_about_a_certificate(error: &(dyn Error + 'static)) -> bool {
    // `source` skips the error that an `io::Error` wraps.
    if let Some(wrapped) = error.downcast_ref().and_then(io::Error::get_ref) {
        return is_about_a_certificate(wrapped);
    }
    matches!(
        error.downcast_ref(),
        Some(rustls::Error::InvalidCertificate(_) | rustls::Error::NoCertificatesPresented)
    )
}

/// Returns the expiry time from the `exp` claim of a ServiceAccount token.
pub fn token_end(token: &str) -> Option<Timestamp> {
    Timestamp::from_second(claims(token)?["exp"].as_i64()?).ok()
}

/// The permissions that an agent needs: verb, group, resource, subresource.
const NEEDS: [(&str, &str, &str, &str); 5] = [
    ("patch", "pvecm.io", "pvehosts", "status"),
    ("list", "pvecm.io", "pvechanges", ""),
    ("patch", "coordination.k8s.io", "leases", ""),
    ("create", "", "serviceaccounts", "token"),
    ("get", "", "configmaps", ""),
];

/// Returns the missing permissions. A failed access review counts as allowed.
async fn lacks(client: &Client, bootstrap: &Bootstrap) -> Vec<String> {
    let api: Api<SelfSubjectAccessReview> = Api::all(client.clone());
    let mut lacks = Vec::new();
    for (verb, group, resource, subresource) in NEEDS {
        let name = match resource {
            "pvechanges" => None,
            "serviceaccounts" => Some(account_name(&bootstrap.host)),
            "configmaps" => Some("kube-root-ca.crt".to_owned()),
            _ => Some(bootstrap.host.to_string()),
        };
        let asks_for = ResourceAttributes {
            namespace: Some(bootstrap.namespace.clone()),
            verb: Some(verb.to_owned()),
            group: Some(group.to_owned()),
            resource: Some(resource.to_owned()),
            subresource: Some(subresource.to_owned()).filter(|subresource| !subresource.is_empty()),
            name,
            ..ResourceAttributes::default()
        };
        let spec = SelfSubjectAccessReviewSpec {
            resource_attributes: Some(asks_for),
            ..SelfSubjectAccessReviewSpec::default()
        };
        let review = SelfSubjectAccessReview { spec, ..SelfSubjectAccessReview::default() };
        let answer = in_time(api.create(&PostParams::default(), &review)).await;
        let denied = |review: SelfSubjectAccessReview| review.status.is_some_and(|s| !s.allowed);
        if answer.is_ok_and(denied) {
            let below = if subresource.is_empty() { "" } else { "/" };
            lacks.push(format!("{verb} {resource}{below}{subresource}"));
        }
    }
    lacks
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::prelude::BASE64_URL_SAFE_NO_PAD;

    use super::*;

    fn bootstrap(server: &str, token: &str) -> Bootstrap {
        let text = serde_json::json!({"server": server, "certificateAuthority": "",
            "namespace": "pve", "host": "n1", "token": token, "heartbeatSeconds": 2,
            "expirationSeconds": 600});
        serde_json::from_value(text).unwrap()
    }

    fn refused(code: u16, token: &str) -> String {
        let status = kube::core::Status { code, message: "no".to_owned(), ..Default::default() };
        let error = anyhow::Error::from(kube::Error::Api(Box::new(status)));
        unreached(&bootstrap("https://api:6443", token), &error).to_string()
    }

    /// A token that expired in 1970.
    fn expired() -> String {
        format!("e30.{}.c2ln", BASE64_URL_SAFE_NO_PAD.encode(r#"{"exp": 60}"#))
    }

    #[test]
    fn reads_the_expiry_from_a_token() {
        assert_eq!(token_end(&expired()), Timestamp::from_second(60).ok());
        assert_eq!(token_end("no token"), None);
    }

    #[test]
    fn each_api_error_names_the_next_step() {
        let token = refused(401, &expired());
        assert!(token.contains("which expired at 1970-01-01T00:01:00Z: paste"), "{token}");
        assert!(token.contains("enrol --renew n1`"), "{token}");
        let other = refused(401, "token");
        assert!(other.contains("which was revoked"), "{other}");
        assert!(refused(403, "").contains("may not read PveHost pve/n1: no; run `pvecmctl"));
        assert!(
            refused(404, "")
                .contains("the server does not know the host pve/n1; restore its PveHost")
        );
        assert!(refused(500, "").contains("unexpected response"));
    }

    #[test]
    fn distinguishes_certificate_errors_from_other_errors() {
        // The TLS stream and the connector each wrap the error.
        let of = |error: rustls::Error| {
            let error = io::Error::other(io::Error::new(io::ErrorKind::InvalidData, error));
            let error = kube::Error::Service(error.into());
            unreached(&bootstrap("https://api:6443", ""), &error.into()).to_string()
        };
        let untrusted = of(rustls::CertificateError::UnknownIssuer.into());
        assert!(untrusted.contains("UnknownIssuer; if its CA was changed, paste"), "{untrusted}");
        assert!(of(rustls::Error::DecryptError).contains("unexpected response"));
    }

    #[tokio::test]
    async fn distinguishes_dns_errors_from_refused_connections() {
        let plain = reach(&bootstrap("http://127.0.0.1:1", "")).await.unwrap_err().to_string();
        assert!(plain.contains("not an https URL"), "{plain}");
        let unknown = connect("no such name".to_owned(), 443).await.unwrap_err().to_string();
        assert!(unknown.contains("cannot resolve the server's name no such name"), "{unknown}");
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        drop(listener);
        let unreachable = connect("127.0.0.1".to_owned(), port).await.unwrap_err().to_string();
        assert!(
            unreachable.contains(&format!("connect to the server at 127.0.0.1:{port}")),
            "{unreachable}"
        );
    }
}
