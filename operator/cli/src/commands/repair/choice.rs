//! Lets the administrator choose among the nodes' differing corosync.conf files.

use std::collections::BTreeMap;

use anyhow::Context as _;
use pvecm_core::ids::Digest;
use pvecm_crds::PveClusterSpec;
use pvecm_crds::spec::{Coverage, overlay};

use crate::dialogue::user;
use crate::output::render::diff::unified;
use crate::output::{self, Text};
use crate::source::live::ClusterSnapshot;
use crate::source::{files, present};

/// Shows how the files differ. Returns a node that has the chosen one, and its digest.
pub(super) fn choose(
    snapshot: &ClusterSnapshot,
    given: Option<&str>,
    is_silent: bool,
) -> anyhow::Result<Option<(String, String)>> {
    let observed = snapshot.observed();
    let views = || observed.hosts.values().filter(|view| view.connected);
    let all = || views().flat_map(|view| view.pmxcfs_file.iter().chain(&view.disk_file));
    let texts: BTreeMap<Digest, &str> =
        all().filter_map(|it| Some((it.digest, it.text.as_deref()?))).collect();
    let mut files: Vec<(&str, Digest)> = views()
        .filter_map(|view| Some((&*view.hostname, view.disk_file.as_ref()?.digest)))
        .collect();
    let answer = |(node, digest): (&str, Digest)| (node.to_owned(), digest.to_string());
    if let Some(given) = given {
        let found = files.iter().find(|(node, _)| *node == given);
        let found = found
            .with_context(|| format!("{given} is not a connected node with a corosync.conf"))?;
        let chosen =
            snapshot.cluster.spec.repairs.as_ref().and_then(|it| it.chosen_config.as_ref());
        anyhow::ensure!(
            chosen != Some(&found.1.to_string()),
            "the corosync.conf of {given} is not usable; choose another node"
        );
        return Ok(Some(answer(*found)));
    }
    files.sort_by_key(|(_, digest)| *digest);
    files.dedup_by_key(|(_, digest)| *digest);
    files.sort_unstable();
    let named = |(node, digest): &(&'_ str, Digest)| {
        ((*node).to_owned(), texts.get(digest).copied().unwrap_or_default())
    };
    let named: Vec<_> = files.iter().map(named).collect();
    let mut text = Text::default();
    for pair in named.windows(2) {
        text.file(&unified((&pair[0].0, pair[0].1), (&pair[1].0, pair[1].1)));
    }
    output::show(&text)?;
    let nodes: Vec<String> = named.into_iter().map(|(node, _)| node).collect();
    let chosen =
        if is_silent { None } else { user::choose("Whose corosync.conf is right?", &nodes)? };
    if chosen.is_none() {
        output::note(format!(
            "the files differ; choose {} with --use-config-of",
            nodes.join(" or ")
        ));
    }
    Ok(chosen.map(|at| answer(files[at])))
}

/// The spec with the choice, and with the settings of that file. The old ones would undo it.
pub(super) fn spec_with(
    snapshot: &ClusterSnapshot,
    digest: &str,
) -> anyhow::Result<PveClusterSpec> {
    let hosts = snapshot.observed().hosts;
    let mut files = hosts.values().flat_map(|view| view.pmxcfs_file.iter().chain(&view.disk_file));
    let text = files.find_map(|it| it.text.as_ref().filter(|_| it.digest.to_string() == digest));
    let text = text.context("the node has not reported its file")?;
    with_file(&snapshot.cluster.spec, (text, digest), &hosts)
}

fn with_file(
    stored: &PveClusterSpec,
    (text, digest): (&str, &str),
    hosts: &files::Facts,
) -> anyhow::Result<PveClusterSpec> {
    let mut spec = overlay(stored, &present::of_file(text, hosts)?, Coverage::All)?;
    spec.enable_repairs().chosen_config = Some(digest.to_owned());
    Ok(spec)
}

#[cfg(test)]
mod tests {
    use pvecm_crds::cases::{full_spec, lost_outside_of_corosync};

    use super::*;
    use crate::commands::import::tests::GROWN;

    #[test]
    fn a_chosen_file_changes_only_the_settings_of_corosync_and_the_choice() {
        let spec = with_file(&full_spec(), (GROWN, "ba9876543210"), &files::Facts::new()).unwrap();
        assert_eq!(spec.totem.as_ref().unwrap().token_millis, Some(4000));
        assert_eq!(
            lost_outside_of_corosync(&serde_json::json!(spec)),
            ["spec.repairs.chosenConfig"]
        );
    }
}
