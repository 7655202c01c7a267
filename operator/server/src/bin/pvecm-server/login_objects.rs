//! The Kubernetes objects of a login to the web page.
//!
//! A login is a ServiceAccount with a role. Its link is a bootstrap token, which may only read and
//! delete its own Secret. That Secret has the account's token.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The API server looks for bootstrap tokens only here.
pub const NAMESPACE: &str = "kube-system";
/// The label with the ID, and the annotation with the [`Login`] as JSON.
pub const KEY: &str = "pvecm.io/login";
/// The kinds of a login's objects. Deleting the first ends it at once, whereas the API server
/// remembers a valid token for ten seconds.
pub const KINDS: &str = "clusterrolebindings,secrets,rolebindings,roles,serviceaccounts";
/// The names of a login's objects begin with this, except for its Secret.
pub const ACCOUNT_PREFIX: &str = "pvecm-login.";
/// The API server finds a bootstrap token in the Secret that has this name and the token's ID.
pub const TOKEN_PREFIX: &str = "bootstrap-token-";

const RBAC: &str = "rbac.authorization.k8s.io/v1";

/// Whether a key of etcd is a part of a login, or any other bootstrap token.
pub fn is_login_key(key: &str) -> bool {
    match key.split('/').collect::<Vec<_>>()[..] {
        ["", "registry", "secrets", NAMESPACE, name] => name.starts_with(TOKEN_PREFIX),
        ["", "registry", "serviceaccounts" | "roles" | "rolebindings", NAMESPACE, name]
        | ["", "registry", "clusterrolebindings", name] => name.starts_with(ACCOUNT_PREFIX),
        _ => false,
    }
}

/// The access of one browser.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Login {
    pub id: String,
    pub name: String,
    pub read_only: bool,
    pub link_ends: Timestamp,
    pub ends: Timestamp,
}

impl Login {
    /// The page takes the user's name from the name of the account.
    pub fn account(&self) -> String {
        format!("{ACCOUNT_PREFIX}{}.{}", self.id, self.name)
    }

    pub fn secret(&self) -> String {
        format!("{TOKEN_PREFIX}{}", self.id)
    }

    fn metadata(&self, name: &str) -> Value {
        json!({"name": name, "labels": {KEY: self.id}})
    }

    /// The account and all permissions.
    pub fn access(&self) -> Value {
        let name = self.account();
        let role = self.role();
        let metadata = self.metadata(&name);
        let mut account =
            json!({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata});
        account["metadata"]["annotations"][KEY] = json!(self).to_string().into();
        let binding = json!({
            "apiVersion": RBAC, "kind": "ClusterRoleBinding", "metadata": metadata,
            "roleRef": {"kind": "ClusterRole", "name": role["metadata"]["name"]},
            "subjects": [{"kind": "ServiceAccount", "namespace": NAMESPACE, "name": name}],
        });
        let link_role = json!({
            "apiVersion": RBAC, "kind": "Role", "metadata": metadata,
            "rules": [{"apiGroups": [""], "resources": ["secrets"],
                       "resourceNames": [self.secret()], "verbs": ["get", "delete"]}],
        });
        let link_binding = json!({
            "apiVersion": RBAC, "kind": "RoleBinding", "metadata": metadata,
            "roleRef": {"kind": "Role", "name": name},
            "subjects": [{"kind": "User", "name": format!("system:bootstrap:{}", self.id)}],
        });
        json!({"apiVersion": "v1", "kind": "List",
               "items": [account, role, binding, link_role, link_binding]})
    }

    /// All logins of a kind share their role, so it has no label.
    fn role(&self) -> Value {
        let kinds = ["pveclusters", "pvehosts", "pvechanges"];
        let (name, verbs): (_, &[_]) = if self.read_only {
            ("pvecm-page-read", &["get", "list"])
        } else {
            ("pvecm-page-act", &["get", "list", "patch", "approve"])
        };
        json!({"apiVersion": RBAC, "kind": "ClusterRole", "metadata": {"name": name}, "rules": [
            {"apiGroups": ["pvecm.io"], "resources": kinds, "verbs": verbs},
            {"apiGroups": ["coordination.k8s.io"], "resources": ["leases"],
             "resourceNames": ["pvecm-operator"], "verbs": ["list"]},
        ]})
    }

    /// The Secret that makes `ID.password` a token, and that has the account's `token`.
    pub fn link(&self, password: &str, token: &str) -> Value {
        json!({
            "apiVersion": "v1", "kind": "Secret", "metadata": self.metadata(&self.secret()),
            "type": "bootstrap.kubernetes.io/token",
            "stringData": {
                "token-id": self.id, "token-secret": password, "expiration": self.link_ends,
                "usage-bootstrap-authentication": "true", "login": token,
            },
        })
    }
}
