//! The API client. Every call has a timeout, and only the leader may write.

use std::fmt::Debug;
use std::time::Duration;

use http::header::{ACCEPT, HeaderValue};
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::api::{DeleteParams, ListParams, Patch, PatchParams, PostParams, Preconditions};
use kube::core::Request;
use kube::{Api, Client, Resource};
use pvecm_crds::decode::{Decode, Decoded};
use pvecm_crds::yaml::escape_json;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::leader::Leadership;

/// The field manager of everything that the operator writes.
pub const MANAGER: &str = "pvecm-operator";
/// The field manager of the `Connected` condition, which is written separately.
pub const CONNECTED_MANAGER: &str = "pvecm-operator-connected";

/// The timeout of a call, because kube 5 has no read timeout. It is shorter than the gap between a
/// leader's renew deadline and a takeover, so no call outlives its leadership.
pub const PATIENCE: Duration = Duration::from_secs(4);

/// The `Accept` header for a response without spec and status.
const METADATA_ONLY: &str = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1";

/// Why a call failed.
#[derive(Debug, thiserror::Error)]
pub enum ApiError {
    /// The call timed out.
    #[error("the API server did not answer within {} s", PATIENCE.as_secs())]
    Timeout,
    /// The call returned an error.
    #[error("the request to the API server failed")]
    Refused(#[source] Box<kube::Error>),
    /// This process is not the leader.
    #[error("this process does not hold the lease")]
    NotLeading,
}

impl ApiError {
    /// Whether a conditional write failed because the object has changed since it was read.
    pub fn is_conflict(&self) -> bool {
        let Self::Refused(error) = self else { return false };
        matches!(error.as_ref(), kube::Error::Api(status) if status.is_conflict())
    }

    /// Whether RBAC or an admission policy has refused the call.
    pub fn is_forbidden(&self) -> bool {
        let Self::Refused(error) = self else { return false };
        matches!(error.as_ref(), kube::Error::Api(status) if status.is_forbidden())
    }

    fn is_not_found(&self) -> bool {
        let Self::Refused(error) = self else { return false };
        matches!(error.as_ref(), kube::Error::Api(status) if status.is_not_found())
    }

    /// Whether an admission policy denied the write because the API server has not loaded the
    /// policy's parameters yet. That lasts up to 30 s after the API server starts (Kubernetes issue
    /// 124237), and only the message distinguishes it from other denials.
    pub fn is_policy_not_ready(&self) -> bool {
        let Self::Refused(error) = self else { return false };
        let kube::Error::Api(status) = error.as_ref() else { return false };
        status.message.contains("denied request: failed to configure ")
            && status.message.contains("paramKind")
    }
}

impl From<kube::Error> for ApiError {
    fn from(error: kube::Error) -> Self {
        Self::Refused(Box::new(error))
    }
}

/// A namespaced Kubernetes kind.
pub trait Kind:
    Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug + Decode + Serialize
{
}

impl<K> Kind for K where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + Debug
        + Decode
        + Serialize
{
}

/// An object to write, by server-side apply.
#[derive(Debug, Clone, Copy)]
pub struct Target<'a> {
    /// `metadata.namespace`.
    pub namespace: &'a str,
    /// `metadata.name`.
    pub name: &'a str,
    /// Refuse the write when the object is not at this `resourceVersion` any more.
    pub version: Option<&'a str>,
    /// The field manager.
    pub manager: &'a str,
}

/// Which part of an object is applied.
#[derive(Debug, Clone, Copy)]
enum Part {
    Main,
    Status,
}

/// The part of a write's response that is decoded.
#[derive(Debug, Deserialize)]
struct Written {
    metadata: Version,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Version {
    resource_version: Option<String>,
}

/// A client for the API server.
#[derive(Clone)]
pub struct ApiClient {
    client: Client,
    leadership: Leadership,
}

impl Debug for ApiClient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Access").field("leads", &self.leads()).finish_non_exhaustive()
    }
}

async fn within<T>(call: impl Future<Output = kube::Result<T>>) -> Result<T, ApiError> {
    Ok(timeout(PATIENCE, call).await.map_err(|_| ApiError::Timeout)??)
}

impl ApiClient {
    /// Creates a client that writes only while `leadership` holds the lease.
    pub const fn new(client: Client, leadership: Leadership) -> Self {
        Self { client, leadership }
    }

    /// Whether this process may write.
    pub fn leads(&self) -> bool {
        self.leadership.holds()
    }

    fn to_write(&self) -> Result<(), ApiError> {
        if self.leads() { Ok(()) } else { Err(ApiError::NotLeading) }
    }

    /// The objects that it reads may lack fields that could not be decoded. See
    /// [`pvecm_crds::decode`].
    fn api<K: Kind>(&self, namespace: &str) -> Api<Decoded<K>> {
        Api::namespaced(self.client.clone(), namespace)
    }

    /// Reads one object from the server.
    pub async fn get<K: Kind>(&self, namespace: &str, name: &str) -> Result<Option<K>, ApiError> {
        Ok(within(self.api::<K>(namespace).get_opt(name)).await?.map(Decoded::or_partial))
    }

    /// Lists the objects with a label from the server.
    pub async fn list<K: Kind>(&self, namespace: &str, label: &str) -> Result<Vec<K>, ApiError> {
        let labelled = ListParams::default().labels(label);
        let list = within(self.api::<K>(namespace).list(&labelled)).await?;
        Ok(list.items.into_iter().map(Decoded::or_partial).collect())
    }

    /// Creates an object. Returns false if the name already exists.
    pub async fn create<K: Kind>(&self, namespace: &str, object: &K) -> Result<bool, ApiError> {
        self.to_write()?;
        let under = PostParams { field_manager: Some(MANAGER.to_owned()), ..PostParams::default() };
        let api: Api<K> = Api::namespaced(self.client.clone(), namespace);
        match within(api.create(&under, object)).await {
            Ok(_) => Ok(true),
            Err(ApiError::Refused(error)) if matches!(&*error, kube::Error::Api(status) if status.is_already_exists()) => {
                Ok(false)
            }
            Err(error) => Err(error),
        }
    }

    /// Writes a status: all fields that the manager owns.
    pub async fn apply_status<K: Kind>(
        &self,
        target: Target<'_>,
        status: &impl Serialize,
    ) -> Result<(), ApiError> {
        self.to_write()?;
        let mut object = document::<K>(target);
        object["status"] = json!(status);
        self.apply::<K>(target, Part::Status, object).await?;
        Ok(())
    }

    /// Sets the finalizers that the manager owns, and returns the new `resourceVersion`.
    pub async fn apply_finalizers<K: Kind>(
        &self,
        target: Target<'_>,
        finalizers: &[&str],
    ) -> Result<Option<String>, ApiError> {
        self.to_write()?;
        let mut object = document::<K>(target);
        object["metadata"]["finalizers"] = json!(finalizers);
        let written = self.apply::<K>(target, Part::Main, object).await?;
        Ok(written.metadata.resource_version)
    }

    /// Replaces all finalizers of an object. Unlike a server-side apply, this also removes one that
    /// another manager owns, as after a restore from a backup. It does nothing if the object has
    /// changed or is gone, because its watch then triggers another reconcile.
    pub async fn replace_finalizers<K: Kind>(
        &self,
        object: &K,
        finalizers: &[String],
    ) -> Result<(), ApiError> {
        self.to_write()?;
        let meta = object.meta();
        let namespace = meta.namespace.as_deref().unwrap_or_default();
        let name = meta.name.as_deref().unwrap_or_default();
        let metadata = json!({"resourceVersion": meta.resource_version, "finalizers": finalizers});
        let patch = Patch::Merge(json!({"metadata": metadata}));
        let under =
            PatchParams { field_manager: Some(MANAGER.to_owned()), ..PatchParams::default() };
        match within(self.api::<K>(namespace).patch(name, &under, &patch)).await {
            Err(error) if !error.is_conflict() && !error.is_not_found() => Err(error),
            Ok(_) | Err(_) => Ok(()),
        }
    }

    /// Replaces the owners of an object that exists.
    pub async fn replace_owners<K: Resource<DynamicType = ()>>(
        &self,
        namespace: &str,
        name: &str,
        owners: &[OwnerReference],
    ) -> Result<(), ApiError> {
        self.to_write()?;
        let patch = Patch::Merge(json!({"metadata": {"ownerReferences": owners}}));
        let under =
            PatchParams { field_manager: Some(MANAGER.to_owned()), ..PatchParams::default() };
        let request = Request::new(K::url_path(&(), Some(namespace))).patch(name, &under, &patch);
        let request = request.map_err(kube::Error::BuildRequest)?;
        match within(self.client.request::<IgnoredAny>(request)).await {
            Err(error) if !error.is_not_found() => Err(error),
            Ok(_) | Err(_) => Ok(()),
        }
    }

    /// Performs a server-side apply. kube's `Api` would download the whole object again, with its
    /// plan and configurations.
    async fn apply<K: Kind>(
        &self,
        target: Target<'_>,
        part: Part,
        object: Value,
    ) -> Result<Written, ApiError> {
        let Target { namespace, name, version: _, manager } = target;
        let under = PatchParams::apply(manager).force();
        let object = Patch::Apply(object);
        let requests = Request::new(K::url_path(&(), Some(namespace)));
        let request = match part {
            Part::Main => requests.patch(name, &under, &object),
            Part::Status => requests.patch_subresource("status", name, &under, &object),
        };
        let mut request =
            request.map_err(kube::Error::BuildRequest)?.map(|body| escape_json(&body));
        request.headers_mut().insert(ACCEPT, HeaderValue::from_static(METADATA_ONLY));
        within(self.client.request(request)).await
    }

    /// Deletes an object unless it has been replaced.
    pub async fn delete<K: Kind>(&self, object: &K) -> Result<(), ApiError> {
        self.to_write()?;
        let meta = object.meta();
        let namespace = meta.namespace.as_deref().unwrap_or_default();
        let name = meta.name.as_deref().unwrap_or_default();
        let same = Preconditions { uid: meta.uid.clone(), resource_version: None };
        let under = DeleteParams::default().preconditions(same);
        match within(self.api::<K>(namespace).delete(name, &under)).await {
            Err(error) if !error.is_not_found() => Err(error),
            Ok(_) | Err(_) => Ok(()),
        }
    }
}

/// Returns the type and metadata of a server-side apply document.
fn document<K: Kind>(target: Target<'_>) -> Value {
    let mut object = json!({
        "apiVersion": K::api_version(&()),
        "kind": K::kind(&()),
        "metadata": {"name": target.name},
    });
    if let Some(version) = target.version {
        object["metadata"]["resourceVersion"] = json!(version);
    }
    object
}
