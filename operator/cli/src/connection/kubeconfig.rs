//! Finds and merges kubeconfig files by kubectl's rules, and applies the flags to them.

use std::env;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail, ensure};
use kube::Config;
use kube::config::{AuthInfo, Kubeconfig};

use super::flags::Connection;
use crate::exit::failure::SERVER_SETTINGS;
use crate::input::Input;

/// The settings of the selected context.
pub struct Selected {
    pub config: Config,
    /// The cluster's `proxy-url`. `Config::proxy_url` mixes it up with `HTTPS_PROXY`.
    pub proxy_url: Option<String>,
}

/// Reads the kubeconfig. In a pod without one, uses the pod's ServiceAccount.
pub fn select(flags: &Connection) -> Result<Selected> {
    let mut selected = match read(flags)? {
        Some(kubeconfig) => select_context(kubeconfig, flags.context.as_deref())?,
        None if env::var_os("KUBERNETES_SERVICE_HOST").is_some() => Selected {
            config: Config::incluster().context("cannot use the ServiceAccount of this pod")?,
            proxy_url: None,
        },
        None if Path::new(SERVER_SETTINGS).exists() => {
            bail!(
                "only root can use the pvecm-server of this machine; run the command with `sudo -i`"
            )
        }
        None => {
            let paths: Vec<_> = paths().iter().map(|path| path.display().to_string()).collect();
            bail!(
                "there is no kubeconfig (tried: {}); set KUBECONFIG or pass --kubeconfig",
                paths.join(", ")
            );
        }
    };
    apply_flags(flags, &mut selected.config)?;
    Ok(selected)
}

fn paths() -> Vec<PathBuf> {
    match env::var_os("KUBECONFIG").filter(|list| !list.is_empty()) {
        Some(list) => env::split_paths(&list).collect(),
        None => env::home_dir().map(|home| home.join(".kube/config")).into_iter().collect(),
    }
}

/// A file that `--kubeconfig` names must exist. Missing files in `KUBECONFIG` are skipped.
fn read(flags: &Connection) -> Result<Option<Kubeconfig>> {
    if let Some(file) = &flags.kubeconfig {
        return read_file(file).map(Some);
    }
    let mut merged: Option<Kubeconfig> = None;
    for path in paths().iter().filter(|path| path.try_exists().unwrap_or(true)) {
        let next = merged.unwrap_or_default().merge(read_file(&Input::File(path.clone()))?);
        merged = Some(next.with_context(|| format!("cannot merge {}", path.display()))?);
    }
    Ok(merged)
}

fn read_file(file: &Input) -> Result<Kubeconfig> {
    let mut kubeconfig =
        file.kubeconfig().with_context(|| format!("cannot use the kubeconfig {file}"))?;
    // kubectl writes an empty value for "not set". It must not hide the value of a later file.
    kubeconfig.current_context.take_if(|name| name.is_empty());
    Ok(kubeconfig)
}

fn select_context(mut kubeconfig: Kubeconfig, name: Option<&str>) -> Result<Selected> {
    let name = name.map(str::to_owned).or(kubeconfig.current_context.take()).context(
        "the kubeconfig has no current context; pass --context, or run \
         `kubectl config use-context NAME`",
    )?;
    let context = kubeconfig.contexts.iter().find(|context| context.name == name);
    let context = context.and_then(|context| context.context.as_ref()).with_context(|| {
        format!("the kubeconfig has no context `{name}`; see `kubectl config get-contexts`")
    })?;
    let cluster = kubeconfig.clusters.iter().find(|cluster| cluster.name == context.cluster);
    let proxy_url = cluster.and_then(|cluster| cluster.cluster.as_ref()?.proxy_url.clone());
    let unusable = format!("cannot use the context `{name}` of the kubeconfig");
    kubeconfig.current_context = Some(name);
    let mut config = Config::try_from(kubeconfig).context(unusable)?;
    if config.cluster_url.scheme().is_none() {
        let server = format!("https://{}", config.cluster_url);
        config.cluster_url = server.parse().with_context(|| format!("{server} is not a URL"))?;
    }
    if config.default_namespace.is_empty() {
        "default".clone_into(&mut config.default_namespace);
    }
    Ok(Selected { config, proxy_url: proxy_url.filter(|url| !url.is_empty()) })
}

fn apply_flags(flags: &Connection, config: &mut Config) -> Result<()> {
    if let Some(namespace) = flags.namespace.as_ref().filter(|name| !name.is_empty()) {
        config.default_namespace.clone_from(namespace);
    }
    let user = &mut config.auth_info;
    if let Some(token) = &flags.bearer {
        *user = AuthInfo { token: Some(token.0.clone().into()), ..AuthInfo::default() };
    }
    user.impersonate = flags.as_user.clone().or(user.impersonate.take());
    user.impersonate_uid = flags.as_uid.clone().or(user.impersonate_uid.take());
    if !flags.as_group.is_empty() {
        user.impersonate_groups = Some(flags.as_group.clone());
    }
    ensure!(
        user.impersonate.is_some() || flags.as_group.is_empty() && flags.as_uid.is_none(),
        "--as-group and --as-uid need a user; add --as USER"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const KUBECONFIG: &str = "
current-context: office
clusters: [{name: here, cluster: {server: 'https://127.0.0.1:6443'}}]
contexts:
- {name: office, context: {cluster: here, namespace: pve}}
- {name: lab, context: {cluster: here, namespace: trials}}
";

    #[test]
    fn the_context_flag_overrides_the_current_context() {
        let namespace = |context| {
            let selected = select_context(Kubeconfig::from_yaml(KUBECONFIG).unwrap(), context);
            selected.map_or_else(|error| error.to_string(), |found| found.config.default_namespace)
        };
        assert_eq!(namespace(None), "pve");
        assert_eq!(namespace(Some("lab")), "trials");
        assert!(namespace(Some("home")).starts_with("the kubeconfig has no context `home`"));
    }
}
