//! Describes an error in one line: what failed, why, and what to do next.
//!
//! The `Display` of several kube errors contains a debug dump, so they are never printed directly.

use std::error::Error;
use std::fs;
use std::iter::successors;
use std::path::Path;
use std::time::Duration;

use kube::client::AuthError;
use kube::config::{KubeconfigError, LoadDataError};
use kube::core::Status;
use kube::runtime::watcher;
use pvecm_crds::bootstrap::SERVER_RETIRED_PATH;

use crate::output::terms;

/// It exists on a machine with pvecm-server.
pub const SERVER_SETTINGS: &str = "/etc/pvecm-server";

/// A proxy or a load balancer may answer with a whole web page.
const MAX_FOREIGN_CHARS: usize = 80;

/// A request that got no usable response. `route` names the API server and the proxy.
#[derive(Debug, thiserror::Error)]
pub enum RequestError {
    /// The connection could not be opened, or it broke.
    #[error("cannot reach the {} at {route}: {cause}; {advice}", terms::server())]
    Unreachable { route: String, cause: String, advice: String },
    /// The response did not arrive in time.
    #[error(
        "the {} at {route} did not answer within {}s; check it, or raise --request-timeout",
        terms::server(),
        .timeout.as_secs_f64()
    )]
    Timeout { route: String, timeout: Duration },
    /// The server does not know the API group.
    #[error(
        "the pvecm.io CRDs are not installed at {route}; install the operator, or choose another \
         --context"
    )]
    MissingCrds { route: String },
}

impl RequestError {
    /// Keeps only the root cause of `error`. The layers above it add nothing for the user.
    pub fn unreachable(route: &str, error: &kube::Error) -> Self {
        let root = causes(error).last().map(ToString::to_string).unwrap_or_default();
        let cause = root.split(" (os error").next().unwrap_or_default();
        let (summary, advice) = tls_error(error)
            .and_then(tls_advice)
            .unwrap_or((None, network_advice(Path::new(SERVER_SETTINGS).exists())));
        let cause = summary.unwrap_or(cause);
        let retirement =
            fs::read_to_string(SERVER_RETIRED_PATH).ok().filter(|_| route.contains("//127.0.0.1:"));
        let advice = retirement.as_deref().unwrap_or(advice).trim().to_owned();
        Self::Unreachable { route: route.to_owned(), cause: cause.to_owned(), advice }
    }
}

const fn network_advice(has_server: bool) -> &'static str {
    if has_server {
        "if that is the standalone server, run `systemctl start pvecm-server` on its machine"
    } else {
        "check the network, and the context with `kubectl cluster-info`"
    }
}

/// Finds the TLS error among the causes. `io::Error::source` skips the error that it wraps.
fn tls_error(error: &kube::Error) -> Option<&rustls::Error> {
    causes(error).find_map(|mut cause| {
        while let Some(inner) = cause.downcast_ref().and_then(std::io::Error::get_ref) {
            cause = inner;
        }
        cause.downcast_ref()
    })
}

/// A plainer description of a TLS error if there is one, and the next step.
const fn tls_advice(error: &rustls::Error) -> Option<(Option<&'static str>, &'static str)> {
    use rustls::AlertDescription as Alert;
    use rustls::CertificateError as Certificate;
    use rustls::Error::{
        AlertReceived, InvalidCertificate, InvalidMessage, NoCertificatesPresented,
    };

    Some(match error {
        InvalidCertificate(Certificate::UnknownIssuer | Certificate::BadSignature) => (
            Some("its certificate is from an unknown CA"),
            "fix certificate-authority in the kubeconfig",
        ),
        InvalidCertificate(
            Certificate::NotValidForName | Certificate::NotValidForNameContext { .. },
        ) => (
            Some("its certificate is for another name"),
            "fix server or tls-server-name in the kubeconfig",
        ),
        InvalidMessage(_) => (Some("it does not speak TLS"), "fix server in the kubeconfig"),
        InvalidCertificate(_)
        | NoCertificatesPresented
        | AlertReceived(
            Alert::BadCertificate
            | Alert::UnsupportedCertificate
            | Alert::CertificateRevoked
            | Alert::CertificateExpired
            | Alert::CertificateUnknown
            | Alert::CertificateRequired
            | Alert::UnknownCA,
        ) => (None, "check the certificates in the kubeconfig"),
        _ => return None,
    })
}

/// Whether the API server is down, starting or overloaded.
pub fn is_outage(error: &anyhow::Error) -> bool {
    let has_failed = |status: &Status| matches!(status.code, 429 | 500..);
    error.chain().any(|cause| cause.downcast_ref::<RequestError>().is_some())
        || matches!(error.downcast_ref(), Some(kube::Error::Api(status)) if has_failed(status))
}

/// Whether the API server has refused a token, or a request with it.
pub fn is_denied(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(kube::Error::Api(status)) if [401, 403].contains(&status.code))
}

/// The error and its causes, separated by colons.
pub fn describe(error: &anyhow::Error) -> String {
    describe_chain(&**error)
}

/// Like [`describe`], for an error of kube or of another library.
pub fn describe_chain(error: &(dyn Error + 'static)) -> String {
    let mut parts = Vec::new();
    for cause in causes(error) {
        match phrase(cause) {
            Phrase::Skip => {}
            Phrase::Context(phrase) => parts.push(phrase),
            Phrase::Last(phrase) => {
                parts.push(phrase);
                break;
            }
        }
    }
    parts.join(": ")
}

fn causes<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    successors(Some(error), |&error| error.source())
}

/// The contribution of one error in a chain to the description.
enum Phrase {
    /// The error only repeats its source.
    Skip,
    /// The description continues with the error's source.
    Context(String),
    /// The description ends here.
    Last(String),
}

fn phrase(error: &(dyn Error + 'static)) -> Phrase {
    if let Some(error) = error.downcast_ref::<kube::Error>() {
        return of_kube(error);
    }
    if let Some(error) = error.downcast_ref::<KubeconfigError>() {
        return of_kubeconfig(error);
    }
    match error.downcast_ref::<watcher::Error>() {
        Some(watcher::Error::WatchError(status)) => Phrase::Last(of_status(status)),
        Some(_) if error.source().is_some() => Phrase::Skip,
        _ => Phrase::Context(error.to_string()),
    }
}

fn of_kube(error: &kube::Error) -> Phrase {
    Phrase::Last(match error {
        kube::Error::Api(status) => of_status(status),
        kube::Error::Service(_) | kube::Error::HyperError(_) => return Phrase::Skip,
        kube::Error::SerdeError(error) if error.is_data() => format!(
            "the response has an unexpected value ({error}); compare the versions with \
             `kubectl pvecm version`"
        ),
        kube::Error::SerdeError(_) | kube::Error::FromUtf8(_) => {
            "the response is not JSON; check that server in the kubeconfig is an API server".into()
        }
        kube::Error::BuildRequest(_) => {
            "a name or the namespace is empty or has invalid characters; check the arguments".into()
        }
        kube::Error::Auth(AuthError::ReadTokenFile(error, path)) => {
            format!("cannot read the token file {}: {error}", path.display())
        }
        kube::Error::InferKubeconfig(error) => return of_kubeconfig(error),
        other => other.to_string(),
    })
}

fn of_kubeconfig(error: &KubeconfigError) -> Phrase {
    Phrase::Last(match error {
        KubeconfigError::ReadConfig(error, _) => error.to_string(),
        KubeconfigError::LoadCertificateAuthority(LoadDataError::ReadFile(error, path))
        | KubeconfigError::LoadClientCertificate(LoadDataError::ReadFile(error, path))
        | KubeconfigError::LoadClientKey(LoadDataError::ReadFile(error, path)) => {
            format!("cannot read {}: {error}", path.display())
        }
        // A syntax error continues with an excerpt of the file, which may contain credentials.
        other => other.to_string().lines().next().unwrap_or_default().to_owned(),
    })
}

fn of_status(status: &Status) -> String {
    let Status { code, message, .. } = status;
    // kube uses this reason if the response is not a Kubernetes `Status`.
    let is_foreign = status.reason == "Failed to parse error data" || *code == 0;
    let missing = status.details.as_ref().map(|details| details.kind.as_str());
    match (code, missing) {
        (401, _) => "the API server rejected your credentials; log in again, or renew the token \
                     or certificate in the kubeconfig"
            .to_owned(),
        _ if is_foreign => {
            let words = message.split_whitespace().collect::<Vec<_>>().join(" ");
            let start: String = words.chars().take(MAX_FOREIGN_CHARS).collect();
            format!("HTTP {code} ({start}); check the API server and any proxy in front of it")
        }
        (403, _) => format!("{message}; check --namespace, or ask for the permission"),
        (404, Some("namespaces")) => format!("{message}; create it, or pass another --namespace"),
        (404, Some("pvehosts")) if !terms::are_technical() => {
            "it is not enrolled; see `kubectl pvecm hosts`".to_owned()
        }
        (404, Some(kind)) => format!("{message}; list them with `kubectl get {kind} -A`"),
        (409, _) => format!("{message}; run the command again"),
        (429 | 500.., _) => format!("the {} failed ({message}); try again later", terms::server()),
        _ => message.clone(),
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use rustls::{AlertDescription, CertificateError};

    use super::*;

    #[test]
    fn a_tls_error_gets_advice_for_its_kind() {
        for (error, advice) in [
            (rustls::Error::from(CertificateError::UnknownIssuer), "fix certificate-authority"),
            (CertificateError::NotValidForName.into(), "tls-server-name"),
            (rustls::Error::AlertReceived(AlertDescription::UnknownCA), "check the certificates"),
            (rustls::Error::DecryptError, "check the network"),
        ] {
            // tokio-rustls and hyper-rustls each wrap it once.
            let wrapped = io::Error::other(io::Error::new(io::ErrorKind::InvalidData, error));
            let error = RequestError::unreachable("api", &kube::Error::Service(wrapped.into()));
            assert!(error.to_string().contains(advice), "{error}");
        }
    }
}
