//! Gets the cluster's certificate for a witness without an agent over SSH, and stores it.

use std::net::IpAddr;

use anyhow::{Context as _, ensure};
use k8s_openapi::api::core::v1::{Secret, ServiceAccount};
use k8s_openapi::api::rbac::v1::{Role, RoleBinding};
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt as _};
use pvecm_core::conf::Config;
use pvecm_core::ids::{ClusterName, Digest};
use pvecm_crds::cluster::{Device, DeviceType};
use pvecm_crds::reference::SecretRef;
use serde_json::{Value, json};

use super::host::upgrade::log_in;
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::ApplyFlags;
use crate::exit::refuse;
use crate::output::interruption;
use crate::provision::enrolment::apply;
use crate::provision::progress;
use crate::provision::ssh::{QnetdCertificates, Session};
use crate::source::live::{ClusterSnapshot, node_name};
use crate::source::liveness;

/// Sets up corosync-qnetd, and returns the spec's entry for the QDevice.
pub(super) async fn set_up(
    editor: &Editor,
    snapshot: &ClusterSnapshot,
    session: &mut Session,
    address: IpAddr,
    flags: &ApplyFlags,
) -> anyhow::Result<Device> {
    let host = session.facts.hostname.clone();
    let cluster = snapshot.cluster.effective_name().parse()?;
    if let Some(obstacle) = obstacle(snapshot, session, &cluster, address).await? {
        refuse!("nothing was changed: {obstacle}");
    }
    let operators = operator_accounts(&editor.client).await?;
    let install = if session.facts.has_qnetd { "" } else { "install corosync-qnetd, " };
    progress(&host, format!("{install}create a certificate for {cluster}, install no agent"));
    if flags.dry_run {
        refuse!(
            "a plan needs that certificate; leave out --dry-run, and the command asks before it changes corosync"
        );
    }
    interruption::leaves("corosync is untouched; run the command again for the rest");
    if !session.facts.has_qnetd {
        progress(&host, "installing corosync-qnetd");
        session.install_qnetd().await.context(host.clone())?;
    }
    let certificates = session.qnetd_certificates(&cluster).await.context(host)?;
    // Each QNetd has a Secret of its own, so that a declined plan and `undo` find the former one unchanged.
    let authority = Digest::of(certificates.authority.as_bytes()).to_string();
    let name = format!("qnetd-{}-{}", editor.name, &authority[..8]);
    store(editor, &name, &certificates, &operators).await?;
    Ok(Device {
        address: Some(address.to_string()),
        certificates_secret_ref: Some(SecretRef { name }),
        ..Device::of_type(DeviceType::External)
    })
}

/// Copies the certificate from a member into the spec's Secret, if that is missing. A QDevice from
/// `pvecm qdevice setup` is adopted without one, but a new or reinstalled node needs it.
pub(super) async fn keep_certificate(editor: &Editor) -> anyhow::Result<()> {
    let snapshot = editor.snapshot().await?;
    let Some(name) = snapshot.cluster.spec.secret() else { return Ok(()) };
    let secrets = Api::<Secret>::namespaced(editor.client.clone(), &editor.namespace);
    // For a user who may not read Secrets, the operator's status says whether one is missing.
    if !matches!(secrets.get_metadata_opt(name).await, Ok(None)) {
        return Ok(());
    }
    let observed = snapshot.observed();
    let holder = observed.current().find(|(_, view)| view.device.certificate.is_some());
    let Some((holder, _)) = holder else { return Ok(()) };
    let host = &snapshot.hosts[holder];
    let node = node_name(host);
    progress(&node, "reading the QDevice's certificate, which a new node needs");
    let mut session = log_in(host).await.context(node.clone())?;
    let certificates = session.qdevice_certificates().await.context(node)?;
    store(editor, name, &certificates, &operator_accounts(&editor.client).await?).await
}

async fn obstacle(
    snapshot: &ClusterSnapshot,
    session: &mut Session,
    cluster: &ClusterName,
    address: IpAddr,
) -> anyhow::Result<Option<String>> {
    let host = session.facts.hostname.clone();
    let observed = snapshot.observed();
    if observed.hosts.values().flat_map(|view| &view.addresses).any(|own| own.addr() == address) {
        return Ok(Some(format!("{host} is a node of the cluster; name a machine outside it")));
    }
    if !session.facts.has_qnetd && session.facts.architecture.is_none() {
        return Ok(Some(format!(
            "{host} has no apt; install corosync-qnetd there, and repeat the command"
        )));
    }
    let config = observed.file_in_force().and_then(|file| Config::parse(file.text.as_ref()?).ok());
    let in_use: Option<IpAddr> = config.and_then(|config| config.quorum.device?.host?.parse().ok());
    let is_in_use = in_use == Some(address)
        || session.facts.addresses.iter().any(|own| Some(own.addr()) == in_use);
    // QNetd would take two clusters of one name for the halves of one.
    let has_namesake = !is_in_use && session.qnetd_serves(cluster).await?;
    Ok(has_namesake.then(|| {
        format!("{host} is the witness of another cluster called {cluster}; name another machine")
    }))
}

/// The accounts of the running operators, as subjects of a `RoleBinding`.
async fn operator_accounts(client: &Client) -> anyhow::Result<Vec<Value>> {
    let of_operator = ListParams::default().labels("app.kubernetes.io/name=pvecm-operator");
    let (leases, _now) = liveness::leaders(client).await?;
    let mut subjects = Vec::new();
    for namespace in leases.iter().filter_map(kube::ResourceExt::namespace) {
        let accounts = Api::<ServiceAccount>::namespaced(client.clone(), &namespace);
        for account in
            accounts.list(&of_operator).await.context("cannot find the operator's account")?
        {
            subjects.push(json!({"kind": "ServiceAccount", "name": account.name_any(), "namespace": namespace}));
        }
    }
    ensure!(!subjects.is_empty(), "cannot find the operator's account; run `kubectl pvecm check`");
    Ok(subjects)
}

/// Writes the Secret, and lets the operator read it. A node that joins later needs it too.
async fn store(
    Editor { client, namespace, .. }: &Editor,
    name: &str,
    QnetdCertificates { authority, bundle }: &QnetdCertificates,
    operators: &[Value],
) -> anyhow::Result<()> {
    let data = json!({"qnetd-cacert.crt": authority, "qdevice-net-node.p12": bundle});
    apply::<Secret>(client, namespace, name, json!({"data": data})).await?;
    let permission = json!({"apiGroups": [""], "resources": ["secrets"], "resourceNames": [name], "verbs": ["get"]});
    apply::<Role>(client, namespace, name, json!({"rules": [permission]})).await?;
    let role = json!({"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": name});
    apply::<RoleBinding>(client, namespace, name, json!({"roleRef": role, "subjects": operators}))
        .await
        .map(drop)
}
