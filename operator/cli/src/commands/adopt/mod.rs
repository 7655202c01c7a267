//! `kubectl pvecm adopt`: enrols the nodes of a cluster that it can reach over SSH, then imports and applies
//! its spec. It changes nothing about corosync, and approves no change.

mod former;
mod login_link;
mod nodes;
mod problems;
mod spec_file;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::ensure;
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};
use pvecm_core::ids::HostName;
use pvecm_core::situation::uses::CLUSTER_FIREWALL;
use pvecm_crds::PveCluster;
use pvecm_crds::PveClusterSpec;
use pvecm_crds::decode::Decoded;

pub use self::former::FormerSpec;
use self::nodes::Cluster;
use self::spec_file::SpecFileError;
use super::import::Import;
use crate::connection::Connection;
use crate::dialogue::editor::checked;
use crate::dialogue::flags::Style;
use crate::dialogue::preview::Target;
use crate::dialogue::{proposal, user, wait};
use crate::exit::Verdict;
use crate::input::Object;
use crate::output::render::problems::faults;
use crate::output::{self, Text, terms};
use crate::provision::enrolment::SettingsArgs;
use crate::provision::firewall::Rule;
use crate::provision::ssh::Destination;
use crate::provision::{Checked, Enroller, Failures, Inventory, PackageArg, missing_rules};
use crate::source::live;

/// The first status of a new agent may lack facts that it reports moments later.
const IMPORT_TIMEOUT: Duration = Duration::from_secs(10);
const READY_TIMEOUT: Duration = Duration::from_secs(120);

/// The arguments of `adopt`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A node of the cluster, as `ssh` takes it. Name more nodes if they cannot be reached by their
    /// host name or their management address [default: this machine].
    #[arg(value_name = "HOST")]
    hosts: Vec<Destination>,
    #[command(flatten)]
    package: PackageArg,
    /// Write the spec to this file [default: CLUSTER.yaml].
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Do not ask.
    #[arg(short, long)]
    yes: bool,
    /// Print each step of each node, and all findings.
    #[arg(long)]
    verbose: bool,
    #[command(flatten)]
    settings: SettingsArgs,
}

impl Args {
    /// The named hosts, or else this node.
    fn destinations(&self) -> anyhow::Result<Vec<Destination>> {
        if !self.hosts.is_empty() {
            return Ok(self.hosts.clone());
        }
        ensure!(
            Path::new("/var/lib/pve-cluster").exists(),
            "this machine is no Proxmox VE node; name one, as in `kubectl pvecm adopt root@pve1`"
        );
        Ok(vec![Destination::local()])
    }
}

/// The step that follows the enrolment.
enum Spec {
    /// Import the cluster under this name.
    New { name: String, file: PathBuf, former: Option<FormerSpec> },
    /// A `PveCluster` already has these hosts. It may have been edited, so it is kept.
    Existing(Box<PveCluster>),
}

/// Runs `adopt`. The exit code is 0 only if the cluster becomes Ready.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    terms::set_verbose(args.verbose);
    output::briefly(!args.verbose, Box::pin(adopt(args, connection))).await
}

async fn adopt(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let given = args.destinations()?;
    let package = &args.package.read()?;
    let settings = &args.settings.resolve(connection)?;
    let inventory = &Inventory::read(connection).await?;
    let enroller =
        Enroller { inventory, settings, package, witness: false, renew: false, replaces: true };
    inventory.create_namespace().await?;
    enroller.check_settings().await?;
    let mut failures = Failures::default();
    output::note("checking the nodes");
    let checked = check_nodes(&given, &enroller, &mut failures).await;
    failures.require_none("nothing was changed")?;
    let Some((name, hosts)) = checked else { return Ok(Verdict::Findings) };
    let names: Vec<_> = hosts.iter().map(|host| host.name.clone()).collect();
    let spec = Spec::choose(args, inventory, name, &hosts).await?;
    output::show(&describe(&enroller, &hosts, &spec))?;
    let has_steps = matches!(spec, Spec::New { .. }) || hosts.iter().any(Checked::has_steps);
    user::require_consent(args.yes || !has_steps, "Adopt this cluster?")?;
    if hosts.iter().any(Checked::has_steps) {
        output::note("setting up the nodes");
    }
    enroller.run(hosts).await?;
    let verdict = Box::pin(take_over(&enroller, spec, &names)).await?;
    login_link::print(connection, args.yes);
    Ok(verdict)
}

/// Applies the spec once the nodes are enrolled, and prints the result.
async fn take_over(
    enroller: &Enroller<'_>,
    spec: Spec,
    names: &[HostName],
) -> anyhow::Result<Verdict> {
    let inventory = enroller.inventory;
    if let Spec::New { former: Some(former), .. } = &spec {
        Box::pin(former.take_over_witness(enroller)).await;
    }
    let (name, findings) = match &spec {
        Spec::New { name, file, .. } => {
            (name.clone(), format!(", and {} begins with all findings", file.display()))
        }
        Spec::Existing(cluster) => (cluster.name_any(), String::new()),
    };
    match Box::pin(spec.import_and_store(inventory, names)).await? {
        Some(Verdict::Fine) => {
            let next = format!("kubectl pvecm status {name} -n {}", inventory.namespace);
            output::say(format!("Next: `{next}` shows its risks{findings}")).map(|()| Verdict::Fine)
        }
        Some(verdict) => Ok(verdict),
        None => problems::show(inventory, &name).await,
    }
}

/// Returns the name for the `PveCluster`, and the nodes that pass the checks.
async fn check_nodes(
    given: &[Destination],
    enroller: &Enroller<'_>,
    failures: &mut Failures,
) -> Option<(String, Vec<Checked>)> {
    let given = failures.log_in(given).await;
    // A node that was reinstalled, or whose file is damaged, cannot describe its cluster.
    let usable = given.iter().find(|session| Cluster::of(&session.facts).is_ok());
    let first = &usable.or(given.first())?.facts;
    let cluster = failures.record(&first.hostname, Cluster::of(first))?;
    let sessions = cluster.log_in(given, failures).await;
    let name = cluster.config.cluster_name.as_str().to_ascii_lowercase();
    Some((name, enroller.check(sessions, failures).await))
}

fn describe(enroller: &Enroller<'_>, hosts: &[Checked], spec: &Spec) -> Text {
    let logins = hosts.iter().map(|host| format!("{} ({})", host.name, host.session.destination));
    let steps: Vec<_> = hosts.iter().map(|host| (host.name.as_str(), host.steps())).collect();
    let mut facts = vec![
        ("Nodes", logins.collect::<Vec<_>>().join(", ")),
        ("Steps", merged(&steps)),
        (terms::choose("API server", "Server"), enroller.settings.server.clone()),
    ];
    if let Some(former) = hosts.iter().find_map(|host| host.former_server.as_ref()) {
        facts.push(("Replaces", format!("the server at {former}, which stops permanently")));
        let others =
            "that it manages lose their server; run `kubectl pvecm adopt root@NODE` for each";
        facts.push(("Other clusters", others.to_owned()));
    }
    with_consequences(facts, &missing_rules(hosts), spec, &enroller.inventory.namespace)
}

/// Names each step once, with its nodes unless all need it.
fn merged(nodes: &[(&str, Vec<String>)]) -> String {
    let mut all: Vec<(&String, Vec<&str>)> = Vec::new();
    for (node, steps) in nodes {
        let mut at = 0;
        for step in steps {
            match all.iter().position(|(known, _)| *known == step) {
                Some(known) => at = known,
                None => all.insert(at, (step, Vec::new())),
            }
            all[at].1.push(*node);
            at += 1;
        }
    }
    let worded = all.into_iter().map(|(step, needing)| {
        let is_for_all = needing.len() == nodes.len();
        if is_for_all { step.clone() } else { format!("{step} ({})", needing.join(", ")) }
    });
    worded.collect::<Vec<_>>().join(", ")
}

/// Adds what happens to the cluster as a whole.
fn with_consequences(
    mut facts: Vec<(&str, String)>,
    rules: &[Rule],
    spec: &Spec,
    namespace: &str,
) -> Text {
    facts.extend(rules.first().map(|_| ("Firewall", format!("add to {CLUSTER_FIREWALL}:"))));
    facts.extend(rules.iter().map(|rule| ("", format!("`{rule}`"))));
    match spec {
        Spec::New { name, file, former } => {
            let file = file.display();
            let object = format!("PveCluster {namespace}/{name}");
            facts.push(terms::choose(
                ("Spec", format!("write {file}, and create {object} with approval: Manual")),
                (
                    "File",
                    format!(
                        "save its present settings in {file}; every change will need your approval"
                    ),
                ),
            ));
            if let Some(former) = former {
                let kept = "stay as they were, such as notifications and accepted risks";
                facts.push(("Settings", kept.to_owned()));
                let witness = former.managed_witness();
                facts.extend(witness.map(|login| ("Witness", format!("enrol it as {login}"))));
            } else {
                let sent = "are switched on, and go to the targets of Proxmox VE";
                facts.push(("Notifications", sent.to_owned()));
            }
        }
        Spec::Existing(cluster) => {
            let name = cluster.name_any();
            facts.push(terms::choose(
                ("Spec", format!("keep the existing PveCluster {namespace}/{name}")),
                ("Settings", format!("of {name} stay as they are")),
            ));
        }
    }
    facts.push(("corosync", "is not changed or restarted, and the guests keep running".to_owned()));
    let mut text = Text::default();
    text.facts(&facts);
    text
}

impl Spec {
    async fn choose(
        args: &Args,
        inventory: &Inventory,
        name: String,
        hosts: &[Checked],
    ) -> anyhow::Result<Self> {
        let Inventory { client, namespace, .. } = inventory;
        let api = Api::<Decoded<PveCluster>>::namespaced(client.clone(), namespace);
        let clusters = live::list(&api, &ListParams::default()).await?;
        let has_hosts = |cluster: &&PveCluster| {
            let nodes = &cluster.spec.nodes;
            hosts.iter().any(|host| nodes.iter().any(|node| node.host() == host.name.as_str()))
        };
        if let Some(cluster) = clusters.iter().find(has_hosts) {
            return Ok(Self::Existing(Box::new(cluster.clone())));
        }
        ensure!(
            clusters.iter().all(|cluster| cluster.name_any() != name),
            "the PveCluster {namespace}/{name} describes other hosts; use another --namespace"
        );
        let file = args.output.clone().unwrap_or_else(|| format!("{name}.yaml").into());
        spec_file::check(&file, &name)?;
        let former = FormerSpec::newest(hosts.iter().map(|host| &host.session.facts), &name)?;
        Ok(Self::New { name, file, former })
    }

    /// `None` if the cluster is managed and has problems.
    async fn import_and_store(
        self,
        inventory: &Inventory,
        hosts: &[HostName],
    ) -> anyhow::Result<Option<Verdict>> {
        let client = inventory.client.clone();
        let namespace = inventory.namespace.clone();
        let (name, file, former) = match self {
            Self::New { name, file, former } => (name, file, former),
            Self::Existing(cluster)
                if cluster.reported().is_some_and(|it| !faults(it).is_empty()) =>
            {
                return Ok(None);
            }
            Self::Existing(cluster) => {
                let file = &Object { json: serde_json::to_value(&cluster)?, value: *cluster };
                let target = Target { client, namespace, file };
                return proposal::watch(&target, file.value.clone(), READY_TIMEOUT).await.map(Some);
            }
        };
        output::step(format!("importing the cluster {name}"));
        let mut import = import(inventory, &name, hosts).await?;
        let is_broken = import.object().is_none();
        if is_broken {
            import = Import::live(&client, &namespace, &name, hosts, true).await?;
        }
        match &former {
            Some(former) => former.restore(&mut import)?,
            None => import.spec_mut().into_iter().for_each(PveClusterSpec::require_approval),
        }
        if is_broken || !output::is_brief() {
            output::show(&import.findings())?;
        }
        let Some(object) = import.object() else {
            return Ok(Some(Verdict::refused(
                "the agents only report; fix this and run adopt again",
            )));
        };
        match spec_file::write(&file, &import.as_yaml()?, &object) {
            Ok(()) => output::step(format!("wrote {}", file.display())),
            // An earlier run has written it, and the cluster has changed since.
            Err(SpecFileError::Taken(_)) => output::note(format!(
                "{} has another spec, and is neither changed nor applied; `kubectl pvecm export {name}` prints the new one",
                file.display()
            )),
            Err(error) => return Err(error.into()),
        }
        let target = Target { client, namespace, file: &checked(object)? };
        problems::create_missing_hosts(inventory, &target.file.value).await?;
        match Box::pin(proposal::store(&target, None, Style::Command)).await? {
            None => Ok(Some(Verdict::refused(
                "not applied: the cluster has changed; run the command again",
            ))),
            Some(_) if is_broken => Ok(None),
            Some(stored) => proposal::watch(&target, stored, READY_TIMEOUT).await.map(Some),
        }
    }
}

async fn import(inventory: &Inventory, name: &str, hosts: &[HostName]) -> anyhow::Result<Import> {
    let read = || Import::live(&inventory.client, &inventory.namespace, name, hosts, false);
    wait::until("the agents' reports", IMPORT_TIMEOUT, read, |import| import.object().is_some())
        .await
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two lines of progress, the question, the verdict, the next step, and four for the login link.
    const OTHER_LINES: usize = 9;

    #[test]
    fn three_nodes_with_every_step_and_a_firewall_need_at_most_20_lines() {
        let all = [
            "install pvecm-agent 0.2.0",
            "install corosync-qdevice if possible",
            "enrol",
            "allow edits of its addresses and name",
            "store the server's package",
        ]
        .map(str::to_owned);
        let nodes = [("pve1", all[1..].to_vec()), ("pve2", all.to_vec()), ("pve3", all.to_vec())];
        let steps = merged(&nodes);
        assert!(steps.starts_with("install pvecm-agent 0.2.0 (pve2, pve3), install corosync"));
        let facts = vec![
            (
                "Nodes",
                "pve1 (localhost), pve2 (root@192.168.100.2), pve3 (root@192.168.100.3)".into(),
            ),
            ("Steps", steps),
            ("API server", "https://192.168.100.1:6443".into()),
        ];
        let rules =
            [6443, 8016].map(|port| Rule { source: "192.168.100.0/24".parse().unwrap(), port });
        let spec =
            Spec::New { name: "production".into(), file: "production.yaml".into(), former: None };
        let text = with_consequences(facts, &rules, &spec, "pve").to_string();
        assert!(text.lines().count() + OTHER_LINES <= 20, "{text}");
    }
}
