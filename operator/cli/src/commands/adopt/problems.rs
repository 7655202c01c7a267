//! What `adopt` does for a cluster that has problems.

use std::time::Duration;

use anyhow::Context as _;
use kube::Api;
use kube::api::PostParams;
use pvecm_crds::condition::kind;
use pvecm_crds::host::Role;
use pvecm_crds::{PveCluster, PveHost, PveHostSpec};

use crate::dialogue::wait;
use crate::exit::Verdict;
use crate::output::render::problems;
use crate::output::{self, Text, Tone};
use crate::provision::Inventory;
use crate::source::live;

/// A problem is listed once it has lasted, which takes up to 15 s.
const LISTED_WITHIN: Duration = Duration::from_secs(20);

/// Gives each node and witness that could not be enrolled a `PveHost`, so that it can be declared away or dead.
pub(super) async fn create_missing_hosts(
    inventory: &Inventory,
    cluster: &PveCluster,
) -> anyhow::Result<()> {
    let api: Api<PveHost> = Api::namespaced(inventory.client.clone(), &inventory.namespace);
    let nodes = cluster.spec.nodes.iter().map(|node| (node.host(), Role::Member));
    for (name, role) in
        nodes.chain(cluster.spec.witness().map(|name| (name.to_owned(), Role::Witness)))
    {
        if api.get_metadata_opt(&name).await.context("cannot read the PveHosts")?.is_none() {
            let host = PveHost::new(&name, PveHostSpec { role, ..PveHostSpec::default() });
            api.create(&PostParams::default(), &host)
                .await
                .with_context(|| format!("cannot create the PveHost {name}"))?;
        }
    }
    Ok(())
}

/// Waits for the operator's list of problems, and prints it.
pub(super) async fn show(
    Inventory { client, namespace, .. }: &Inventory,
    name: &str,
) -> anyhow::Result<Verdict> {
    let is_fine = |cluster: &PveCluster| {
        [kind::READY, kind::HEALTHY]
            .iter()
            .all(|kind| live::condition(cluster, kind, "True").is_some())
    };
    let cluster = wait::until(
        "the health checks",
        LISTED_WITHIN,
        || live::cluster(client, namespace, name),
        is_fine,
    )
    .await?;
    let mut text = Text::default();
    if is_fine(&cluster) {
        text.verdict(name, Tone::Good, "Ready");
    } else {
        text.blank();
        text.verdict(name, Tone::Bad, "adopted with problems; nothing was changed");
        let faults = cluster.reported().map(problems::faults).unwrap_or_default();
        problems::add(&mut text, faults, &problems::now());
        text.blank();
        text.line(format!("Next: `kubectl pvecm repair {name} -n {namespace}`"));
    }
    output::show(&text)?;
    Ok(Verdict::when(is_fine(&cluster)))
}
