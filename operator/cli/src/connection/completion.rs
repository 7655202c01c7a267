//! Shell completion.
//!
//! kubectl 1.26 and later runs `kubectl_complete-pvecm` from the PATH with the words after
//! `kubectl pvecm`. It expects one candidate per line, with its help after a tab. The last line
//! is a number with directives for the shell.

use std::ffi::{OsStr, OsString};
use std::fmt::Write as _;
use std::io;
use std::iter::once;
use std::time::Duration;

use clap::Command;
use clap_complete::engine::{ArgValueCandidates, CompletionCandidate, complete};
use kube::api::ListParams;
use kube::core::NamespaceResourceScope;
use kube::{Api, Client, Resource, ResourceExt};
use pvecm_crds::{PveChange, PveCluster, PveHost};
use serde::de::DeserializeOwned;

use crate::connection::{Connection, online};

/// The first argument of a completion request.
const REQUEST: &str = "__complete";

/// The script that kubectl runs.
pub const SCRIPT: &str = "\
#!/bin/sh
exec kubectl pvecm __complete \"$@\"
";

/// The words to complete, if the command line is a completion request. clap cannot parse them,
/// because they are an incomplete command line.
pub fn request() -> Option<Vec<OsString>> {
    let mut words = std::env::args_os().skip(1);
    (words.next()? == REQUEST).then(|| words.collect())
}

/// The candidates, in the format that kubectl reads.
pub fn candidates(mut command: Command, words: Vec<OsString>) -> io::Result<String> {
    const NO_FILES: u32 = 4;
    const NO_SPACE: u32 = 2;
    let last = words.len().max(1);
    let line = once(OsString::from("kubectl-pvecm")).chain(words).chain(once(OsString::new()));
    let here = std::env::current_dir().ok();
    let found = complete(&mut command, line.take(last + 1).collect(), last, here.as_deref())?;
    let mut out = String::new();
    let mut is_partial = false;
    for candidate in found.iter().filter(|candidate| !candidate.is_hide_set()) {
        let value = candidate.get_value().to_string_lossy();
        is_partial |= value.ends_with('/');
        let help = candidate.get_help().map(ToString::to_string).unwrap_or_default();
        let help = help.lines().next().unwrap_or_default();
        let _ = writeln!(out, "{value}{}{help}", if help.is_empty() { "" } else { "\t" });
    }
    let _ = writeln!(out, ":{}", NO_FILES + if is_partial { NO_SPACE } else { 0 });
    Ok(out)
}

/// Offers the names of `PveCluster`s.
pub fn clusters() -> ArgValueCandidates {
    ArgValueCandidates::new(|| look_up(names::<PveCluster>))
}

/// Offers the names of `PveHost`s.
pub fn hosts() -> ArgValueCandidates {
    ArgValueCandidates::new(|| look_up(names::<PveHost>))
}

/// Offers the names of `PveCluster`s and `PveChange`s.
pub fn clusters_and_changes() -> ArgValueCandidates {
    ArgValueCandidates::new(|| {
        look_up(async |client: Client| {
            let clusters = names::<PveCluster>(client.clone()).await?;
            Ok([clusters, names::<PveChange>(client).await?].concat())
        })
    })
}

/// Offers the names that `list` finds. Offers none after a short timeout, because a shell waits.
fn look_up(
    list: impl AsyncFnOnce(Client) -> kube::Result<Vec<String>>,
) -> Vec<CompletionCandidate> {
    const TIMEOUT: Duration = Duration::from_secs(2);
    let words = request().unwrap_or_default();
    let found = async {
        let (client, _) = connection(&words).connect().await?;
        anyhow::Ok(list(client).await?)
    };
    let found = online(async { tokio::time::timeout(TIMEOUT, found).await? });
    found.unwrap_or_default().into_iter().map(CompletionCandidate::new).collect()
}

async fn names<K>(client: Client) -> kube::Result<Vec<String>>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + DeserializeOwned
        + Clone
        + std::fmt::Debug,
{
    let found = Api::<K>::default_namespaced(client).list_metadata(&ListParams::default()).await?;
    Ok(found.iter().map(ResourceExt::name_any).collect())
}

/// The connection flags in an incomplete command line.
fn connection(words: &[OsString]) -> Connection {
    let value = |names: &[&str]| {
        let behind = words.windows(2).find(|pair| names.iter().any(|name| pair[0] == *name));
        let behind = behind.map(|pair| pair[1].as_os_str());
        let within = || words.iter().find_map(|word| assigned(word, names));
        Some(behind.or_else(within)?.to_string_lossy().into_owned())
    };
    Connection {
        namespace: value(&["-n", "--namespace"]),
        context: value(&["--context"]),
        kubeconfig: value(&["--kubeconfig"]).map(Into::into),
        as_user: value(&["--as"]),
        ..Connection::default()
    }
}

/// The value in a word such as `--namespace=pve`.
fn assigned<'a>(word: &'a OsStr, names: &[&str]) -> Option<&'a OsStr> {
    let (name, value) = word.to_str()?.split_once('=')?;
    names.contains(&name).then(|| OsStr::new(value))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::cli::Args;

    fn offered(line: &str) -> String {
        candidates(Args::command(), line.split(' ').map(OsString::from).collect()).unwrap()
    }

    #[test]
    fn commands_flags_and_values_are_offered_with_their_help() {
        let verbs = offered("");
        assert!(verbs.starts_with("status\tShow the state of a cluster"), "{verbs}");
        assert!(!verbs.contains(REQUEST) && verbs.ends_with("\n:4\n"), "{verbs}");
        assert!(offered("host d").starts_with("dead\tDeclare that a host"));
        assert!(offered("history prod --out").starts_with("--output\t"));
        assert_eq!(offered("status prod --output y"), "yaml\n:4\n");
    }

    #[test]
    fn the_namespace_is_the_one_that_was_typed() {
        let of = |line: &str| {
            let words: Vec<_> = line.split(' ').map(OsString::from).collect();
            let Connection { namespace, context, kubeconfig, .. } = connection(&words);
            (namespace, context, kubeconfig)
        };
        let pve = || Some("pve".into());
        assert_eq!(of("-n pve status --context lab "), (pve(), Some("lab".into()), None));
        assert_eq!(of("status --namespace=pve --kubeconfig k "), (pve(), None, Some("k".into())));
        assert_eq!(of("status "), (None, None, None));
    }
}
