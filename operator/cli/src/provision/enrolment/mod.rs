//! Enrolment: creates one `ServiceAccount` per host, with access to that host's objects only.
//!
//! The `PveHost` owns the account only while the host is in no cluster (ADR 35). A renewal, or the
//! replacement of a dead host, recreates the `ServiceAccount` and so revokes all earlier tokens.

mod authority;
mod settings;

use std::fs::{File, OpenOptions, Permissions};
use std::io::Write as _;
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::Path;

use anyhow::{Context as _, bail};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use jiff::Timestamp;
use k8s_openapi::api::authentication::v1::{
    BoundObjectReference, TokenRequest, TokenRequestStatus,
};
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::{Secret, ServiceAccount};
use k8s_openapi::api::rbac::v1::{Role, RoleBinding};
use kube::api::{DeleteParams, Patch, PatchParams, PostParams};
use kube::{Api, Client, Resource, ResourceExt as _};
use pvecm_core::ids::HostName;
use pvecm_crds::bootstrap::{Bootstrap, NODE_SERVER_NAME, account_name};
use pvecm_crds::decode::Decoded;
use pvecm_crds::host::{AbsenceKind, PveHost, Role as HostRole};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

pub use self::settings::{Settings, SettingsArgs};
use crate::connection::field_owner::FIELD_MANAGER;
use crate::source::live::is_connected;

/// The requested token lifetime. The API server may grant less.
const TOKEN_SECONDS: i64 = 90 * 24 * 3600;
/// The same for a host whose agent is connected. It has a token, so the new one may never be used.
const SPARE_TOKEN_SECONDS: i64 = 3600;

/// The host to enrol, and the settings of its agent.
#[derive(Debug)]
pub struct Request {
    /// The `PveHost`'s name.
    pub host: HostName,
    /// The machine only runs QNetd, and never becomes a member.
    pub witness: bool,
    /// Recreate the `ServiceAccount` of a host that is already enrolled.
    pub renew: bool,
    /// The namespace and the settings of the agent.
    pub settings: Settings,
}

/// The result of an enrolment.
#[derive(Debug)]
pub struct Enrolment {
    /// The file for the agent.
    pub bootstrap: Bootstrap,
    /// When its token expires. The API server may grant less time than was requested.
    pub expiry: Timestamp,
    /// The host has a token that stays valid, so this one ends soon.
    pub is_spare: bool,
}

/// The output format of the bootstrap file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    /// As the file that the agent reads.
    File,
    /// As one line that is pasted on the host.
    Line,
}

/// Creates or updates the host's objects, and requests a new token.
pub async fn enrol(client: &Client, request: &Request) -> anyhow::Result<Enrolment> {
    let host = ensure_host(client, request).await?;
    let account = account_name(&request.host);
    let owner = json!([host.controller_owner_ref(&()).context("the PveHost has no UID")?]);
    let namespace = &request.settings.namespace;
    revoke_earlier_tokens(client, request, &host).await?;
    // The agent may not set the owner of its Lease. Without an owner it would outlive the host.
    let lease = json!({"metadata": {"ownerReferences": owner}});
    apply::<Lease>(client, namespace, request.host.as_str(), lease).await?;
    let account_owner = if host.is_in_cluster() { json!([]) } else { owner.clone() };
    apply::<ServiceAccount>(client, namespace, &account, account_object(&account_owner)).await?;
    let role = role_object(&account_owner, &request.host, &request.settings);
    apply::<Role>(client, namespace, &account, role).await?;
    let binding = binding_object(&account_owner, request, &account);
    apply::<RoleBinding>(client, namespace, &account, binding).await?;
    // The token is bound to this empty Secret. The agent deletes it when it has its own token.
    let secret = json!({"metadata": {"ownerReferences": owner}});
    let secret = apply::<Secret>(client, namespace, &account, secret).await?;
    let is_spare = is_connected(&host) && !request.renew;
    let seconds = if is_spare { SPARE_TOKEN_SECONDS } else { TOKEN_SECONDS };
    let granted = token(client, namespace, &account, &secret, seconds).await?;
    let bootstrap = Bootstrap {
        server: request.settings.server.clone(),
        tls_server_name: request.settings.tls_server_name.clone(),
        certificate_authority: request.settings.authority.bundle(client, namespace).await?,
        namespace: namespace.clone(),
        host: request.host.clone(),
        token: granted.token,
        heartbeat_seconds: request.settings.heartbeat_secs,
        expiration_seconds: TOKEN_SECONDS,
        arm_after_seconds: request.settings.arm_after_secs,
    };
    Ok(Enrolment { bootstrap, expiry: granted.expiration_timestamp.0, is_spare })
}

/// A token is bound to the UID of its account, and that of a bootstrap file also to the Secret's.
async fn revoke_earlier_tokens(
    client: &Client,
    request: &Request,
    host: &PveHost,
) -> anyhow::Result<()> {
    let namespace = &request.settings.namespace;
    let account = account_name(&request.host);
    let is_dead = host.spec.absence.as_ref().is_some_and(|said| said.kind == AbsenceKind::Dead);
    // The disk of a dead host still has a token, which must not work for its replacement.
    if request.renew || is_dead {
        delete::<ServiceAccount>(client, namespace, &account).await?;
    }
    // This ends the token of an earlier file that was never used.
    delete::<Secret>(client, namespace, &account).await
}

/// Ends all tokens of a host. Its other objects grant nothing without the account, so a user who may not
/// delete them leaves them.
pub async fn revoke(client: &Client, namespace: &str, host: &HostName) -> anyhow::Result<()> {
    let account = account_name(host);
    delete::<ServiceAccount>(client, namespace, &account).await?;
    let _grant_nothing = futures::join!(
        delete::<RoleBinding>(client, namespace, &account),
        delete::<Role>(client, namespace, &account),
        delete::<Lease>(client, namespace, host.as_str()),
    );
    Ok(())
}

/// Tries the host's Role without storing it. Kubernetes lets a user grant only what that user has, which
/// rules out the role `admin`.
pub async fn check_permissions(
    client: &Client,
    host: &HostName,
    settings: &Settings,
) -> anyhow::Result<()> {
    let namespace = &settings.namespace;
    let name = account_name(host);
    let role = named::<Role>(&name, role_object(&Value::Null, host, settings));
    let api: Api<Role> = Api::namespaced(client.clone(), namespace);
    let params = PatchParams::apply(FIELD_MANAGER).dry_run();
    match api.patch(&name, &params, &Patch::Apply(&role)).await {
        Err(kube::Error::Api(status)) if status.code == 403 && !is_terminating(&status) => bail!(
            "you may not enrol hosts in the namespace {namespace}; ask an administrator of \
             Kubernetes to run `kubectl create rolebinding enrollers --clusterrole \
             pvecm-operator-enroller --user USER --namespace {namespace}`"
        ),
        // The first real write reports any other error.
        _tried => Ok(()),
    }
}

/// A namespace that is being deleted forbids new objects too.
fn is_terminating(status: &kube::core::Status) -> bool {
    let mut causes = status.details.iter().flat_map(|details| &details.causes);
    causes.any(|cause| cause.reason == "NamespaceTerminating")
}

/// Tells the user how long the token lasts, and what a shortened lifetime means.
pub fn expiry_notes(host: &HostName, expiry: Timestamp, now: Timestamp) -> Vec<String> {
    let lifetime = format!("The token for {host} expires at {expiry}, or when it is used.");
    std::iter::once(lifetime).chain(lifetime_warning(host, expiry, now)).collect()
}

/// The lines of a warning if the API server has shortened the token's lifetime.
pub fn lifetime_warning(host: &HostName, expiry: Timestamp, now: Timestamp) -> Vec<String> {
    let hours = (expiry.as_second() - now.as_second() + 1800) / 3600;
    // The margin allows for a wrong clock on this machine.
    if hours >= TOKEN_SECONDS / 3600 - 24 {
        return Vec::new();
    }
    vec![
        format!("The API server limits tokens to about {hours} h instead of 90 days."),
        format!(
            "If {host} is offline for that long, run `kubectl pvecm host enrol --renew {host}`."
        ),
    ]
}

/// Prints the file or the line, or writes it so that only its owner can read it.
pub fn hand_over(bootstrap: &Bootstrap, form: Form, file: Option<&Path>) -> anyhow::Result<()> {
    let text = pvecm_crds::yaml::write(bootstrap)?;
    let text = match form {
        Form::File => text,
        Form::Line => line(&text),
    };
    let Some(path) = file else {
        return crate::output::print_bytes(text.as_bytes());
    };
    write_private(path, &text).with_context(|| format!("cannot write {}", path.display()))
}

/// Returns a command that passes the file to the agent. The leading space keeps it out of the
/// history of many shells.
fn line(text: &str) -> String {
    format!(" echo {} | base64 -d | pvecm-agent enrol -\n", BASE64_STANDARD.encode(text))
}

fn write_private(path: &Path, text: &str) -> std::io::Result<()> {
    let mut file: File =
        OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(path)?;
    // `mode` applies only to a new file. An existing one may be readable by others.
    file.set_permissions(Permissions::from_mode(0o600))?;
    file.write_all(text.as_bytes())
}

/// Returns the `PveHost`, creating it if necessary. An existing one is not modified, because it may
/// be managed in Git.
async fn ensure_host(client: &Client, request: &Request) -> anyhow::Result<PveHost> {
    let existing = existing_host(client, request).await?;
    check_permissions(client, &request.host, &request.settings).await?;
    if let Some(host) = existing {
        return Ok(host);
    }
    let role = if request.witness { "Witness" } else { "Member" };
    let spec = json!({"spec": {"role": role}});
    apply(client, &request.settings.namespace, request.host.as_str(), spec).await
}

/// Fails if the request does not fit the `PveHost`, or needs one that is missing.
async fn existing_host(client: &Client, request: &Request) -> anyhow::Result<Option<PveHost>> {
    let api: Api<Decoded<PveHost>> = Api::namespaced(client.clone(), &request.settings.namespace);
    let name = request.host.as_str();
    if let Some(host) = crate::source::live::get(&api, name).await? {
        // The new credentials would be deleted with the object. A renewal lets a removal finish.
        if host.metadata.deletion_timestamp.is_some() && !request.renew {
            bail!(
                "PveHost {name} is being deleted; pass `--renew` if its removal from the cluster \
                 needs the agent, or else first run `kubectl pvecm host remove {name} -n {}`",
                request.settings.namespace
            );
        }
        if request.witness && host.spec.role != HostRole::Witness {
            bail!(
                "{name} exists already, and its role is Member; to make it a witness, first run \
                 `kubectl pvecm host remove {name} -n {}`",
                request.settings.namespace
            );
        }
        return Ok(Some(host));
    }
    if request.renew {
        bail!(
            "there is no PveHost {}/{name} to renew; check `--namespace`, or enrol it without \
             `--renew`",
            request.settings.namespace
        );
    }
    Ok(None)
}

/// Deletes an object if it exists.
async fn delete<K>(client: &Client, namespace: &str, name: &str) -> anyhow::Result<()>
where
    K: Resource<DynamicType = (), Scope = kube::core::NamespaceResourceScope>,
    K: Clone + std::fmt::Debug + DeserializeOwned,
{
    let api: Api<K> = Api::namespaced(client.clone(), namespace);
    match api.delete(name, &DeleteParams::default()).await {
        Err(kube::Error::Api(status)) if status.is_not_found() => Ok(()),
        deleted => deleted.map(drop).context("cannot revoke the host's tokens"),
    }
}

/// Applies an object of this name and kind; `rest` is everything but its type and name.
pub async fn apply<K>(
    client: &Client,
    namespace: &str,
    name: &str,
    rest: Value,
) -> anyhow::Result<K>
where
    K: Resource<DynamicType = (), Scope = kube::core::NamespaceResourceScope>,
    K: Clone + std::fmt::Debug + DeserializeOwned + Serialize,
{
    let api: Api<K> = Api::namespaced(client.clone(), namespace);
    api.patch(name, &PatchParams::apply(FIELD_MANAGER), &Patch::Apply(&named::<K>(name, rest)))
        .await
        .with_context(|| format!("cannot apply {} {namespace}/{name}", K::kind(&())))
}

fn named<K: Resource<DynamicType = ()>>(name: &str, mut rest: Value) -> Value {
    rest["apiVersion"] = json!(K::api_version(&()));
    rest["kind"] = json!(K::kind(&()));
    rest["metadata"]["name"] = json!(name);
    rest
}

fn account_object(owner: &Value) -> Value {
    // The agent gets its token from the bootstrap file. No pod uses this account.
    json!({"metadata": {"ownerReferences": owner}, "automountServiceAccountToken": false})
}

/// RBAC rules for exactly the host's own objects, plus reading the `PveChange`s of its namespace.
fn role_object(owner: &Value, host: &HostName, settings: &Settings) -> Value {
    let account = account_name(host);
    let own = [host.as_str()];
    let mut watched = vec!["pvechanges"];
    // The agents keep the spec for the server that replaces one on a node.
    if settings.tls_server_name.as_deref() == Some(NODE_SERVER_NAME) {
        watched.push("pveclusters");
    }
    json!({
        "metadata": {"ownerReferences": owner},
        "rules": [
            {"apiGroups": ["pvecm.io"], "resources": ["pvehosts"], "resourceNames": own,
             "verbs": ["get", "list", "watch"]},
            {"apiGroups": ["pvecm.io"], "resources": ["pvehosts/status"], "resourceNames": own,
             "verbs": ["get", "patch"]},
            {"apiGroups": ["pvecm.io"], "resources": watched,
             "verbs": ["get", "list", "watch"]},
            {"apiGroups": ["coordination.k8s.io"], "resources": ["leases"], "resourceNames": own,
             "verbs": ["get", "create", "patch"]},
            {"apiGroups": [""], "resources": ["serviceaccounts/token"],
             "resourceNames": [account], "verbs": ["create"]},
            {"apiGroups": [""], "resources": ["secrets"],
             "resourceNames": [account], "verbs": ["delete"]},
            {"apiGroups": [""], "resources": ["configmaps"],
             "resourceNames": ["kube-root-ca.crt"], "verbs": ["get"]},
        ],
    })
}

fn binding_object(owner: &Value, request: &Request, account: &str) -> Value {
    let namespace = &request.settings.namespace;
    json!({
        "metadata": {"ownerReferences": owner},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": account},
        "subjects": [{"kind": "ServiceAccount", "name": account, "namespace": namespace}],
    })
}

async fn token(
    client: &Client,
    namespace: &str,
    account: &str,
    secret: &Secret,
    seconds: i64,
) -> anyhow::Result<TokenRequestStatus> {
    let api: Api<ServiceAccount> = Api::namespaced(client.clone(), namespace);
    let mut request = TokenRequest::default();
    request.spec.expiration_seconds = Some(seconds);
    request.spec.bound_object_ref = Some(BoundObjectReference {
        api_version: Some("v1".to_owned()),
        kind: Some("Secret".to_owned()),
        name: Some(secret.name_any()),
        uid: secret.uid(),
    });
    let granted = api
        .create_token_request(account, &PostParams::default(), &request)
        .await
        .context("cannot create a token for the host's ServiceAccount")?;
    let name = granted.name_any();
    granted.status.with_context(|| format!("the API server granted no token for {name}"))
}

#[cfg(test)]
mod tests {
    use super::authority::Authority;
    use super::*;
    use crate::fake::{client, server};

    fn request(renew: bool) -> Request {
        let settings = Settings {
            allows_host_edits: false,
            is_server_here: false,
            namespace: "pve".to_owned(),
            heartbeat_secs: 30,
            arm_after_secs: 300,
            server: "https://192.0.2.1:6443".to_owned(),
            tls_server_name: None,
            authority: Authority::Kubeconfig(Vec::new()),
        };
        Request { host: "n1".parse().unwrap(), witness: false, renew, settings }
    }

    #[tokio::test]
    async fn renewing_an_unknown_host_fails_and_creates_nothing() {
        let server = server(&[]);
        let refused = enrol(&client(&server), &request(true)).await.unwrap_err();
        let said = format!("{refused:#}");
        assert!(said.starts_with("there is no PveHost pve/n1 to renew"), "{said}");
        assert!(server.lock().unwrap().writes.is_empty());
    }

    #[tokio::test]
    async fn a_member_does_not_become_a_witness_by_being_enrolled_as_one() {
        let member = json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
            "metadata": {"name": "n1"}, "spec": {},
        });
        let server = server(&[member]);
        let witness = Request { witness: true, ..request(false) };
        let refused = enrol(&client(&server), &witness).await.unwrap_err();
        assert!(format!("{refused:#}").contains("its role is Member"), "{refused:#}");
        assert!(server.lock().unwrap().writes.is_empty());
    }

    #[tokio::test]
    async fn a_host_that_is_being_deleted_is_not_enrolled() {
        let host = json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
            "metadata": {"name": "n1", "deletionTimestamp": "2026-01-01T00:00:00Z"}, "spec": {},
        });
        let server = server(&[host]);
        let refused = enrol(&client(&server), &request(false)).await.unwrap_err();
        assert!(format!("{refused:#}").contains("n1 is being deleted"), "{refused:#}");
        assert!(server.lock().unwrap().writes.is_empty());
    }

    /// Otherwise the token on the old disk could still act for the replacement.
    #[tokio::test]
    async fn replacing_a_dead_host_recreates_the_service_account() {
        for (kind, is_recreated) in [("Dead", true), ("Away", false)] {
            let host = json!({
                "apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
                "metadata": {"name": "n1", "uid": "u"},
                "spec": {"absence": {"kind": kind, "because": "burnt"}},
            });
            let server = server(&[host]);
            // The fake server cannot apply objects, so enrolment fails after the deletions.
            enrol(&client(&server), &request(false)).await.unwrap_err();
            let deleted = server.lock().unwrap().deleted.join(" ");
            assert_eq!(deleted.contains("/serviceaccounts/"), is_recreated, "{kind}");
            assert!(deleted.contains("/secrets/"), "an unused token stays valid");
        }
    }

    #[test]
    fn the_real_expiry_is_shown_with_a_warning_if_the_server_shortened_it() {
        let notes = |seconds| {
            let expiry = Timestamp::from_second(seconds).unwrap();
            expiry_notes(&"n1".parse().unwrap(), expiry, Timestamp::UNIX_EPOCH)
        };
        let full = "The token for n1 expires at 1970-04-01T00:00:00Z, or when it is used.";
        assert_eq!(notes(TOKEN_SECONDS), [full]);
        let short = notes(24 * 3600 - 1).join(" ");
        assert!(short.contains("1970-01-01T23:59:59Z") && short.contains("about 24 h"), "{short}");
    }

    #[test]
    fn the_one_line_form_contains_the_file_without_shell_metacharacters() {
        let line = line("token: a'b\n");
        let (code, rest) = line.strip_prefix(" echo ").unwrap().split_once(' ').unwrap();
        assert_eq!(rest, "| base64 -d | pvecm-agent enrol -\n");
        assert_eq!(BASE64_STANDARD.decode(code).unwrap(), b"token: a'b\n");
        assert!(code.chars().all(|c| c.is_ascii_alphanumeric() || "+/=".contains(c)));
    }
}
