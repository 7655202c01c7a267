//! `kubectl pvecm import`: prints a `PveCluster` for an existing cluster. Applies nothing.

use std::collections::BTreeMap;

use anyhow::Context as _;
use clap::ValueEnum;
use ipnet::IpNet;
use jiff::Timestamp;
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt as _};
use pvecm_core::conf::Document;
use pvecm_core::conf::edit::remove_device;
use pvecm_core::ids::HostName;
use pvecm_core::ids::text::escape;
use pvecm_core::plan::adopt::{
    Adoption, Finding, Kind, adopt, adopt_broken, choose, places, read_alone,
};
use pvecm_core::situation::observed::HostView;
use pvecm_crds::decode::Decoded;
use pvecm_crds::spec::file::without_defaults;
use pvecm_crds::spec::{Coverage, Description, overlay};
use pvecm_crds::{PveChange, PveCluster, PveClusterSpec, PveHost, convert, yaml};
use serde_json::Value;

use crate::connection::{Connection, online};
use crate::dialogue::preview::has_foreign_pause;
use crate::exit::Verdict;
use crate::input::{Input, Validator};
use crate::output::{self, Format, Text, terms};
use crate::source::{files, live};

/// The arguments of `import`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The name of the cluster in the spec.
    name: String,
    /// The `PveHosts` of the members. Default: the hosts whose corosync.conf has this cluster name,
    /// or all hosts if none has it.
    #[arg(long, value_name = "HOST,...", value_delimiter = ',')]
    hosts: Vec<HostName>,
    /// Work offline, from the cluster's current corosync.conf.
    #[arg(long, value_name = "FILE", conflicts_with = "hosts")]
    conf: Option<Input>,
    /// With --conf: the host reports, as `kubectl get pvehosts -o yaml` prints them.
    #[arg(long, value_name = "FILE", requires = "conf")]
    known: Option<Input>,
    /// The output format. With JSON, the findings go to standard error.
    #[arg(short, long, value_enum, default_value_t)]
    output: Form,
}

/// The output format of the object.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum Form {
    /// The object, with the findings as comments above it.
    #[default]
    Yaml,
    /// Only the object.
    Json,
}

/// The result of an import.
pub struct Import {
    /// The lines that describe the hosts and the findings.
    report: Vec<String>,
    /// The number of its lines before the first finding. They have digests and the names of the API.
    heading: usize,
    /// `None` if the cluster cannot be adopted.
    adopted: Option<Adopted>,
}

struct Adopted {
    cluster: PveCluster,
    description: Description,
}

/// Runs `import`. The exit code is 1 if the operator could not take over (adopt) the cluster.
pub fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let import = match &args.conf {
        Some(conf) => of_file(&args.name, conf, args.known.as_ref())?,
        None => online(async {
            let (client, namespace) = connection.connect().await?;
            Import::live(&client, &namespace, &args.name, &args.hosts, false).await
        })?,
    };
    import.print(args.output)?;
    Ok(Verdict::when(import.adopted.is_some()))
}

fn chosen(
    mut all: BTreeMap<HostName, HostView>,
    cluster: &str,
    members: &[HostName],
) -> anyhow::Result<BTreeMap<HostName, HostView>> {
    if members.is_empty() {
        return Ok(choose(all, cluster));
    }
    let named = members.iter().map(|name| {
        let view = all.remove(name).with_context(|| format!("there is no PveHost {name}"))?;
        Ok((name.clone(), view))
    });
    named.collect()
}

fn of_file(name: &str, conf: &Input, known: Option<&Input>) -> anyhow::Result<Import> {
    let text = conf.cluster_config()?;
    let known = known.map(files::known).transpose()?.unwrap_or_default();
    let Some(hosts) = files::members(&text, &known) else {
        let adoption = Adoption { desired: None, findings: read_alone(&text) };
        return Import::of(name, None, &BTreeMap::new(), &adoption);
    };
    let mut import = Import::of(name, None, &hosts, &adopt(&hosts, None))?;
    import.report.push(
        "assumed: every member runs this corosync.conf, is quorate and has all links connected"
            .to_owned(),
    );
    Ok(import)
}

impl Import {
    /// Imports from the enrolled hosts. Without `members`, it chooses them by the cluster name. With
    /// `is_broken`, the cluster's problems do not prevent the import.
    pub async fn live(
        client: &Client,
        namespace: &str,
        name: &str,
        members: &[HostName],
        is_broken: bool,
    ) -> anyhow::Result<Self> {
        let clusters: Api<Decoded<PveCluster>> = Api::namespaced(client.clone(), namespace);
        let existing = live::get(&clusters, name).await?;
        let api: Api<Decoded<PveHost>> = Api::namespaced(client.clone(), namespace);
        let found = live::list(&api, &ListParams::default()).await?;
        // An agent omits corosync.conf from its status if a `PveChange` contains it. That change may
        // belong to another cluster, so read all of them.
        let api: Api<Decoded<PveChange>> = Api::namespaced(client.clone(), namespace);
        let changes = live::list(&api, &ListParams::default()).await?;
        let changes: Vec<_> = changes.iter().collect();
        let uid = existing.as_ref().and_then(PveCluster::uid).unwrap_or_default();
        let mut all = BTreeMap::new();
        for host in &found {
            match host.name_any().parse::<HostName>() {
                // Convert one host at a time, because the change numbers and `config_version`s of
                // different clusters must not be compared.
                Ok(name) => {
                    let one = [(&name, host, live::is_connected(host))];
                    let now = Timestamp::now();
                    all.extend(convert::observed_with_unreadable(one, &changes, &uid, now).hosts);
                }
                Err(error) => output::note(format!("warning: a PveHost is skipped: {error}")),
            }
        }
        let hosts = chosen(all, name, members)?;
        let adoption =
            if is_broken { adopt_broken(&hosts) } else { adopt(&hosts, Some(namespace)) };
        let mut import = Self::of(name, Some(namespace), &hosts, &adoption)?;
        if is_broken && import.adopted.is_some() {
            import.report[0] = format!("{name} has problems. No change starts without approval.");
        }
        if let Some(existing) = &existing {
            let mut stored = existing.spec.clone();
            stored.rollout.paused = has_foreign_pause(existing);
            import.lay_over(&stored)?;
            let note =
                "a PveCluster with this name exists already; applying this replaces its spec";
            import.report.push(note.to_owned());
        }
        Ok(import)
    }

    /// Describes the corosync.conf of a cluster that no longer runs, without its QDevice. Its new hosts
    /// tell the networks of the addresses. Prints the settings that a spec cannot have.
    pub fn of_lost(name: &str, conf: &str, hosts: &[PveHost]) -> anyhow::Result<Description> {
        let new_hosts = files::facts(hosts)?;
        let present: Vec<_> = new_hosts.values().flat_map(|it| &it.addresses).copied().collect();
        let conf = Document::parse(conf.as_bytes());
        // The edit fails if there is no QDevice.
        let conf = remove_device(&conf).unwrap_or(conf);
        let conf = String::from_utf8_lossy(conf.as_bytes());
        let mut members = files::members(&conf, &BTreeMap::new()).unwrap_or_default();
        let with_prefix = |address: &IpNet| {
            let network = present.iter().find(|it| it.contains(&address.addr())).unwrap_or(address);
            IpNet::new(address.addr(), network.prefix_len())
        };
        for view in members.values_mut() {
            view.addresses = view.addresses.iter().map(with_prefix).collect::<Result<_, _>>()?;
        }
        let adoption = adopt(&members, None);
        for finding in adoption.findings.iter().filter(|it| it.kind == Kind::Unmanaged) {
            output::note(format!("not taken from the old corosync.conf: {}", finding.sentence));
        }
        let Self { adopted, report, heading } = Self::of(name, None, &members, &adoption)?;
        let adopted = adopted.with_context(|| {
            format!("cannot use the old corosync.conf: {}", report[heading..].join(" "))
        })?;
        Ok(Description::of_file(adopted.cluster.spec).with_addresses(&new_hosts))
    }

    /// The `PveCluster`; `None` if the cluster cannot be adopted.
    pub fn object(&self) -> Option<Value> {
        self.adopted.as_ref().map(|adopted| without_defaults(&adopted.cluster))
    }

    /// The spec of [`Self::object`].
    pub fn spec_mut(&mut self) -> Option<&mut PveClusterSpec> {
        self.adopted.as_mut().map(|adopted| &mut adopted.cluster.spec)
    }

    /// Keeps every field of a stored spec that the hosts do not describe.
    pub fn lay_over(&mut self, stored: &PveClusterSpec) -> serde_json::Result<()> {
        if let Some(Adopted { cluster, description }) = &mut self.adopted {
            cluster.spec = overlay(stored, description, Coverage::All)?;
        }
        Ok(())
    }

    /// The findings, for a terminal.
    pub fn findings(&self) -> Text {
        let mut text = Text::default();
        for line in self.report.iter().skip(if output::is_brief() { self.heading } else { 0 }) {
            text.line(line);
        }
        text
    }

    fn of(
        name: &str,
        namespace: Option<&str>,
        hosts: &BTreeMap<HostName, HostView>,
        adoption: &Adoption,
    ) -> anyhow::Result<Self> {
        // Kubernetes names are lower case. If corosync's name differs, it goes into
        // `spec.clusterName`.
        let name = &name.to_ascii_lowercase();
        let mut findings = adoption.findings.clone();
        let adopted = match adoption.desired.as_ref().filter(|_| adoption.is_possible()) {
            Some(desired) => {
                let (mut cluster, left) = convert::adopted(name, desired)?;
                cluster.metadata.namespace = namespace.map(ToOwned::to_owned);
                let left = left.iter().map(ToString::to_string);
                findings.extend(left.map(|sentence| Finding { kind: Kind::Unmanaged, sentence }));
                let refusals = match convert::desired(&cluster) {
                    Ok(_) => schema_refusals(&without_defaults(&cluster))?,
                    Err(why) => vec![why.to_string()],
                };
                let is_valid = refusals.is_empty();
                let refusal = |sentence| Finding { kind: Kind::Refusal, sentence };
                findings.extend(refusals.into_iter().map(refusal));
                let description = Description::of_file(cluster.spec.clone());
                let description = description.with_lines(hosts).with_addresses(hosts);
                is_valid.then_some(Adopted { cluster, description })
            }
            None => None,
        };
        let mut report = vec![match &adopted {
            Some(_) => {
                format!(
                    "{name} as it was when this file was written. Applying the file reverts all later changes."
                )
            }
            None => {
                format!("PveCluster {name} was not generated: the cluster cannot be adopted yet.")
            }
        }];
        report.extend(hosts.iter().map(|(host, view)| format!("{host}: {}", places(view))));
        for kind in Kind::ALL {
            let of_kind: Vec<_> = findings.iter().filter(|found| found.kind == kind).collect();
            if !of_kind.is_empty() {
                report.push(format!("{kind}:"));
                report.extend(of_kind.iter().map(|found| format!("- {}", found.sentence)));
            }
        }
        Ok(Self { report, heading: 1 + hosts.len(), adopted })
    }

    fn print(&self, form: Form) -> anyhow::Result<()> {
        match (form, &self.object()) {
            (Form::Yaml, _) => output::show(&self.as_yaml()?.into_bytes().into()),
            (Form::Json, object) => {
                self.report.iter().for_each(output::note);
                let Some(object) = object else { return Ok(()) };
                output::print(Format::Json, object, Vec::new)
            }
        }
    }

    /// The object, with the findings as comments above it.
    pub fn as_yaml(&self) -> anyhow::Result<String> {
        let lines = self.report.iter().map(|line| terms::with_readers_commands(line));
        let lines = lines.map(|line| format!("# {}\n", escape::line(&line)));
        let mut text = lines.collect::<Vec<_>>().concat();
        if let Some(object) = &self.object() {
            text.push_str(&yaml::write(object)?);
        }
        Ok(text)
    }
}

/// The reasons for which the API server would refuse the `PveCluster`.
fn schema_refusals(object: &Value) -> anyhow::Result<Vec<String>> {
    let violations = Validator::new("PveCluster")?.validate(object).violations;
    let refusal = |violation| format!("the API server would refuse the PveCluster: {violation}");
    Ok(violations.iter().map(refusal).collect())
}

#[cfg(test)]
pub mod tests {
    use pvecm_core::plan::{State, propose};
    use pvecm_core::pve::datacenter::DatacenterView;
    use pvecm_core::situation::Situation;
    use serde_json::json;

    use super::*;
    use crate::fake;
    use pvecm_crds::cases::{full_spec, lost_outside_of_corosync};

    pub const GROWN: &str = include_str!("../../../core/src/plan/adopt/tests/grown.conf");
    const OLD: &str = include_str!("../../../core/src/plan/adopt/tests/old.conf");
    const ALL: [(&str, &str); 5] = [
        ("pair", include_str!("../../../core/src/plan/adopt/tests/pair.conf")),
        ("single", include_str!("../../../core/src/plan/adopt/tests/single.conf")),
        ("names", include_str!("../../../core/src/plan/adopt/tests/names.conf")),
        ("old", OLD),
        ("grown", GROWN),
    ];

    /// Members that report this corosync.conf.
    fn hosts(text: &str, numbers: std::ops::RangeInclusive<u32>) -> BTreeMap<HostName, PveHost> {
        let digest = pvecm_core::ids::Digest::of(text.as_bytes()).to_string();
        let members: Vec<u32> = numbers.clone().collect();
        let host = |n: u32| {
            let file = json!({"version": 7, "digest": digest, "text": text});
            let addresses = [0, 1].map(|link| {
                json!({"interface": format!("eth{link}"), "cidr": format!("10.0.{link}.{n}/24")})
            });
            let object = json!({
                "apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
                "metadata": {"name": format!("n{n}")}, "spec": {},
                "status": {"hostname": format!("n{n}"), "protocolLevel": 1, "addresses": addresses,
                           "files": {"pmxcfs": file, "disk": file},
                           "running": {"configVersion": 7},
                           "membership": {"ringId": "1.5", "members": members, "localNodeId": n},
                           "quorum": {"quorate": true, "expectedVotes": 3, "totalVotes": 3,
                        "quorumVotes": 2},
                           "pmxcfs": {"mounted": true, "writable": true}},
            });
            (format!("n{n}").parse().unwrap(), serde_json::from_value(object).unwrap())
        };
        numbers.map(host).collect()
    }

    fn views(text: &str, numbers: std::ops::RangeInclusive<u32>) -> BTreeMap<HostName, HostView> {
        let hosts = hosts(text, numbers);
        let connected = hosts.iter().map(|(name, host)| (name, host, true));
        convert::observed(connected, &[], ("u-1", Timestamp::UNIX_EPOCH)).unwrap().hosts
    }

    /// The import of a cluster with the nodes n1 to n3.
    pub fn grown() -> Import {
        let hosts = views(GROWN, 1..=3);
        Import::of("grown", None, &hosts, &adopt(&hosts, None)).unwrap()
    }

    #[test]
    fn five_clusters_are_written_or_refused_with_all_reasons() {
        let mut all = String::new();
        for (name, text) in ALL {
            let hosts = views(text, if text.contains("n3") { 1..=3 } else { 1..=2 });
            let import = Import::of(name, Some("pve"), &hosts, &adopt(&hosts, None)).unwrap();
            all.push_str(&format!("{}\n", import.as_yaml().unwrap()));
        }
        insta::assert_snapshot!(all);
    }

    #[test]
    fn the_imported_spec_plans_no_change() {
        for (name, text) in ALL.into_iter().filter(|(name, _)| *name != "old") {
            let hosts = views(text, if text.contains("n3") { 1..=3 } else { 1..=2 });
            // Use another object name, so that `clusterName` must be set.
            let import = Import::of("other", None, &hosts, &adopt(&hosts, None)).unwrap();
            let written: PveCluster = yaml::read(&import.as_yaml().unwrap()).unwrap();
            assert_eq!(written.spec.cluster_name.as_deref(), Some(name));
            let desired = convert::desired(&written).unwrap();
            let observed =
                pvecm_core::situation::observed::ObservedCluster { hosts, ..Default::default() };
            let report = propose(Situation::new(&desired, &observed)).report;
            assert_eq!(report.state, State::Settled, "{name}: {}", report.sentence);
        }
    }

    #[test]
    fn imports_migration_settings_and_warns_of_unencrypted_traffic() {
        let written = |text: &str| {
            let mut hosts = views(GROWN, 1..=3);
            for view in hosts.values_mut() {
                view.datacenter = Some(DatacenterView::of(text.as_bytes()));
            }
            let import = Import::of("grown", None, &hosts, &adopt(&hosts, None)).unwrap();
            let yaml = import.as_yaml().unwrap();
            let written: PveCluster = yaml::read(&yaml).unwrap();
            let desired = convert::desired(&written).unwrap();
            let observed =
                pvecm_core::situation::observed::ObservedCluster { hosts, ..Default::default() };
            let report = propose(Situation::new(&desired, &observed)).report;
            assert_eq!(report.state, State::Settled, "{}", report.sentence);
            (yaml, serde_json::to_value(written.spec).unwrap())
        };
        let (yaml, spec) =
            written("migration: insecure,network=10.0.1.7/24\nreplication: secure\n");
        let insecure =
            json!({"type": "Insecure", "network": "10.0.1.7/24", "unencryptedTraffic": "Accepted"});
        assert_eq!(spec["migration"], insecure);
        assert_eq!(spec["replication"], json!({"type": "Secure"}));
        assert!(yaml.contains("is sent unencrypted"), "{yaml}");
        let (yaml, spec) = written("migration: unsafe\n");
        assert_eq!((&spec["migration"], &spec["replication"]), (&Value::Null, &Value::Null));
        assert!(yaml.contains("Proxmox VE ignores `migration` in datacenter.cfg"), "{yaml}");
    }

    #[test]
    fn omits_and_reports_a_value_outside_the_range_of_the_spec() {
        let text = GROWN.replace("token: 4000", "token: 700000");
        let hosts = views(&text, 1..=3);
        let import = Import::of("grown", None, &hosts, &adopt(&hosts, None)).unwrap();
        let yaml = import.as_yaml().unwrap();
        assert!(yaml.contains("- `spec.totem.tokenMillis` does not accept 700000"), "{yaml}");
        assert!(!yaml.contains("tokenMillis:"), "{yaml}");
    }

    #[test]
    fn an_invalid_spec_is_reported_and_not_printed() {
        let text = GROWN.replace("10.0.1.", "ring1-n").replace("ring1-n2", "ring1-n1");
        let hosts = views(&text, 1..=3);
        let import = Import::of("grown", None, &hosts, &adopt(&hosts, None)).unwrap();
        assert_eq!(import.object(), None);
        let yaml = import.as_yaml().unwrap();
        assert!(yaml.contains("`ring1-n1` is already assigned to node n1"), "{yaml}");
        assert!(yaml.lines().all(|line| line.starts_with('#')), "{yaml}");
    }

    #[test]
    fn takes_over_a_qdevice_that_pvecm_set_up() {
        let device = "device {\n model: net\n votes: 1\n net {\n algorithm: ffsplit\n host: \
                      192.0.2.9\n tls: on\n }\n }";
        let conf = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(conf.path(), ALL[0].1.replace("two_node: 1", device)).unwrap();
        let object = of_file("pair", &Input::File(conf.path().into()), None).unwrap().object();
        let expected = json!({"type": "External", "address": "192.0.2.9", "algorithm": "Auto",
            "certificatesSecretRef": {"name": "qnetd-pair"}});
        assert_eq!(object.unwrap()["spec"]["quorum"]["device"], expected);
    }

    #[test]
    fn sets_host_ref_when_the_host_name_differs() {
        let mut hosts = views(GROWN, 1..=3);
        let view = hosts.remove(&"n2".parse().unwrap()).unwrap();
        hosts.insert("rack4-n2".parse().unwrap(), view);
        let import = Import::of("grown", None, &hosts, &adopt(&hosts, None)).unwrap();
        let written = import.object().unwrap();
        assert_eq!(written["spec"]["nodes"][1]["hostRef"], json!({"name": "rack4-n2"}));
        assert_eq!(written["spec"]["nodes"][0]["hostRef"], Value::Null);
    }

    fn online_hosts() -> Vec<Value> {
        let hosts = hosts(GROWN, 1..=3).into_values().map(|host| {
            let mut host = serde_json::to_value(host).unwrap();
            host["status"]["conditions"] = json!([{
                "type": "Connected", "status": "True", "reason": "Heard", "message": "",
                "lastTransitionTime": "2026-01-01T00:00:00Z",
            }]);
            host
        });
        hosts.collect()
    }

    fn args(name: &str, hosts: &[&str]) -> Args {
        let hosts = hosts.iter().map(|host| host.parse().unwrap()).collect();
        Args { name: name.to_owned(), hosts, conf: None, known: None, output: Form::Yaml }
    }

    async fn online(objects: &[Value], args: &Args) -> anyhow::Result<Import> {
        let server = fake::server(objects);
        let import =
            Import::live(&fake::client(&server), "pve", &args.name, &args.hosts, false).await;
        assert_eq!(server.lock().unwrap().writes, [], "an import writes nothing");
        import
    }

    #[tokio::test]
    async fn reads_the_enrolled_hosts_and_writes_nothing() {
        let import = online(&online_hosts(), &args("grown", &[])).await.unwrap();
        let object = import.object().unwrap();
        assert_eq!(object["metadata"]["namespace"], "pve");
        assert_eq!(object["spec"]["nodes"].as_array().map(Vec::len), Some(3));
        let existing = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
                           "metadata": {"name": "grown", "uid": "u-1"}, "spec": object["spec"]});
        let mut objects = online_hosts();
        objects.push(existing);
        let again = online(&objects, &args("grown", &[])).await.unwrap();
        assert!(again.report.iter().any(|line| line.contains("exists already")));
    }

    #[tokio::test]
    async fn uses_only_the_named_hosts_and_reports_a_missing_one() {
        let two = online(&online_hosts(), &args("grown", &["n1", "n2"])).await.unwrap();
        assert_eq!(two.object(), None);
        assert!(two.report.iter().any(|l| l.contains("n3 has no agent")));
        let none = online(&online_hosts(), &args("grown", &["n9"])).await.map(drop).unwrap_err();
        assert_eq!(none.to_string(), "there is no PveHost n9");
    }

    #[tokio::test]
    async fn an_unreadable_member_is_named_and_an_unrelated_host_is_ignored() {
        let mut objects = online_hosts();
        let mut unrelated = objects[0].clone();
        unrelated["metadata"]["name"] = json!("m1");
        unrelated["status"]["hostname"] = json!("m1");
        unrelated["status"]["addresses"][0]["cidr"] = json!("nonsense");
        objects.push(unrelated);
        assert!(online(&objects, &args("grown", &[])).await.unwrap().object().is_some());

        objects[0]["status"]["addresses"][0]["cidr"] = json!("nonsense");
        let import = online(&objects, &args("grown", &[])).await.unwrap();
        assert_eq!(import.object(), None);
        let about_n1 = |line: &&String| line.starts_with("- ") && line.contains("n1");
        let findings: Vec<_> = import.report.iter().filter(about_n1).collect();
        let [finding] = findings[..] else { panic!("{:#?}", import.report) };
        assert!(finding.contains("PveHost n1 cannot be read"), "{finding}");
        assert!(finding.contains("run `pvecm-agent doctor` on that host"), "{finding}");
    }

    #[test]
    fn host_reports_provide_the_networks_offline() {
        let hosts = json!({"items": online_hosts()}).to_string();
        let known: tempfile::NamedTempFile = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(known.path(), hosts).unwrap();
        let conf = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(conf.path(), GROWN).unwrap();
        let networks = |known: Option<&Input>| {
            let object = of_file("grown", &Input::File(conf.path().into()), known)
                .unwrap()
                .object()
                .unwrap();
            object["spec"]["links"][1]["network"].clone()
        };
        assert_eq!(networks(Some(&Input::File(known.path().into()))), "10.0.1.0/24");
        assert_eq!(networks(None), Value::Null);
    }

    #[tokio::test]
    async fn a_managed_cluster_keeps_every_field_that_the_hosts_do_not_describe() {
        let mut objects = online_hosts();
        let stored = json!(full_spec());
        objects.push(json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
            "metadata": {"name": "grown", "uid": "u-1"}, "spec": stored}));
        let object = online(&objects, &args("grown", &[])).await.unwrap().object().unwrap();
        assert_eq!(object["spec"]["totem"]["tokenMillis"], 4000);
        assert_eq!(lost_outside_of_corosync(&object["spec"]), [""; 0]);
    }
}
