//! Runs the documentation's commands on one cluster, from the installation to the return to
//! `pvecm`.

mod command_runner;
mod database;

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use pvecm_e2e::lab::Level;
use pvecm_e2e::{Lab, Options, agents, binaries, wait_until};
use serde_json::{Value, json};

use self::command_runner::Reader;
use crate::full_restart::{ask, on_disk};
use crate::qdevice::external::{NODE_STORE, QNETD_STORE, copy};
use crate::qdevice::with_qdevice;
use crate::recovery::{wait_disconnected, wait_votes, writes};
use crate::removal::{of, wait_standalone};
use crate::separation::replace_machine;
use crate::support::{CLUSTER, HOSTS, changes, get, kubectl, wait_ready, wait_reason};

const LONG: Duration = Duration::from_secs(120);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn every_documented_command_works() -> Result<()> {
    let options = Options { level: Level::Bare, witnesses: 1, ..Options::scenario("guides") };
    let lab = Lab::up(options, &mut |_| ())?;
    let mut reader = Reader::of(&lab)?;
    let chapters = [
        installs,
        forms,
        inspects,
        adopts,
        approves,
        applies,
        edits,
        maintains,
        upgrades,
        loses_one,
        loses_two,
        replaces,
        trades_a_node_for_a_witness,
        creates_a_certificate_secret,
        loses_one_and_the_witness,
        uninstalls,
    ];
    for chapter in chapters {
        let explained = || ask(&lab, &["explain", CLUSTER]).unwrap_or_default();
        chapter(&mut reader).with_context(explained)?;
    }
    ensure!(reader.left().is_empty(), "these commands were not run: {:#?}", reader.left());
    Ok(())
}

fn installs(reader: &mut Reader<'_>) -> Result<()> {
    let lab = reader.lab;
    reader.types("helm install")?;
    lab.operator()?.start_installed()?;
    reader.types("create namespace")?;
    reader.types("config set-context")?;
    reader.types("create rolebinding enrollers")?;
    wait_until(LONG, "USER to be allowed to enrol hosts", || {
        let question = ["auth", "can-i", "create", "pvehosts", "--as=USER"];
        kubectl(lab, &question).map(drop).map_err(|error| format!("{error:#}"))
    })?;
    let package = binaries::package()?;
    let there = format!("/root/{}", package.file_name().context("no package")?.display());
    for host in ["n1", "w1"] {
        lab.host(host)?.write_file(&there, &fs::read(&package)?, 0o644)?;
    }
    let n1 = lab.host("n1")?;
    reader.types_on("n1", "apt install ./")?;
    reader.types("--output n1.yaml")?;
    n1.write_file("/root/n1.yaml", &fs::read(reader.desk().join("n1.yaml"))?, 0o600)?;
    reader.types_on("n1", "pvecm-agent enrol")?;
    // Enrol the same host with the other method.
    kubectl(lab, &["delete", "pvehost", "n1", "--cascade=foreground"])?;
    n1.sh(&reader.types("n1 --one-line")?)?;
    // These hosts crash several times, and the lab's short heartbeat detects that sooner.
    for host in ["n2", "n3"] {
        agents::install(lab.supervisor(), &lab.control_plane()?, &lab.host(host)?)?;
    }
    kubectl(lab, &["wait", "pvehosts", "--all", "--for=condition=Connected", "--timeout=60s"])?;
    reader.sees("get pvehosts --namespace pve", "True")
}

fn forms(reader: &mut Reader<'_>) -> Result<()> {
    fs::write(reader.desk().join(format!("{CLUSTER}.yaml")), serde_yaml::to_string(&of(&HOSTS))?)?;
    reader.types("> hosts.yaml")?;
    reader.sees("plan --file", "Stage 1 ")?;
    reader.types("apply --namespace")?;
    reader.types("--for=condition=Ready")?;
    wait_votes(&reader.lab.host("n1")?, (3, 3))
}

fn inspects(reader: &mut Reader<'_>) -> Result<()> {
    reader.types("--for=condition=LinksHealthy")?;
    reader.types_on("n1", "pvecmctl doctor")?;
    // The lab starts no pod. These commands must find the operator's pod, and its log is empty.
    reader.types("deployment/pvecm-operator")?;
    reader.searches("(WARN|ERROR)")?;
    let shown = [
        ("status --links", "Good"),
        ("status --check", "PVECM OK - "),
        ("pvecmctl status", "Ready"),
        ("pvecmctl whatif", "not survived: link 0 cut"),
        ("pvecmctl explain", CLUSTER),
        ("pvecmctl check", "checks passed"),
        ("status CLUSTER", "n3"),
        ("whatif CLUSTER", "n3"),
        ("hosts -n NAMESPACE -o wide", "n3"),
        ("explain CLUSTER", CLUSTER),
        ("plan CLUSTER", CLUSTER),
        ("describe pvecluster CLUSTER", "Conditions"),
        ("get pveclusters -A", "QUORATE"),
        ("get pveclusters,pvehosts", "pvehost.pvecm.io/n3"),
        ("get pods,lease", "lease.coordination.k8s.io/pvecm-operator"),
    ];
    shown.into_iter().try_for_each(|(words, shown)| reader.sees(words, shown))
}

fn adopts(reader: &mut Reader<'_>) -> Result<()> {
    let before = on_disk(reader.lab, "n1")?;
    reader.types("delete pvecluster")?;
    // The operator releases the hosts, and the agents publish the file that a deleted change had.
    wait_until(LONG, "the hosts to follow the deletion", || {
        let hosts = get(reader.lab, &["pvehosts"]).map_err(|error| format!("{error:#}"))?;
        let mut statuses = hosts["items"].as_array().into_iter().flatten().map(|it| &it["status"]);
        let lags =
            |it: &&Value| !it["cluster"].is_null() || it["files"]["pmxcfs"]["text"].is_null();
        statuses.find(lags).map_or(Ok(()), |status| Err(status.to_string()))
    })?;
    let file = reader.desk().join(format!("{CLUSTER}.yaml"));
    reader.types("import prod >").with_context(|| fs::read_to_string(file).unwrap_or_default())?;
    reader.types("kubectl apply -f")?;
    wait_ready(reader.lab, LONG)?;
    ensure!(on_disk(reader.lab, "n1")? == before, "the adoption changed corosync.conf");
    Ok(())
}

fn approves(reader: &mut Reader<'_>) -> Result<()> {
    let lab = reader.lab;
    let mut manual = of(&HOSTS);
    manual["spec"]["rollout"]["approval"] = json!("Manual");
    manual["spec"]["links"][0]["priority"] = json!(9);
    patch_spec(lab, &manual)?;
    wait_reason(lab, "Reconciling", "WaitingForApproval")?;
    reader.sees("plan --diff", "knet_link_priority: 9")?;
    reader.types("approve prod-7")?;
    wait_ready(lab, LONG)?;
    ensure!(on_disk(lab, "n1")?.contains("knet_link_priority: 9"), "it was not applied");
    reader.sees("pvecmctl history", "Succeeded")?;
    let trace = reader.types("{.metadata.uid}")?;
    ensure!(trace.len() == 32, "{trace} is not a trace ID");
    patch_spec(lab, &json!({"spec": {"rollout": {"approval": "Automatic"}}}))?;
    wait_ready(lab, LONG).map(drop)
}

fn applies(reader: &mut Reader<'_>) -> Result<()> {
    let mut edited = get(reader.lab, &["pvecluster", CLUSTER])?;
    edited["spec"]["links"][0]["priority"] = json!(8);
    // The API server filled in this default. `pause` refuses to override a file that sets it.
    edited["spec"]["rollout"].as_object_mut().context("no spec.rollout")?.remove("paused");
    fs::write(reader.desk().join(format!("{CLUSTER}.yaml")), serde_yaml::to_string(&edited)?)?;
    reader.sees("plan prod -f", "1 change, risk none")?;
    reader.answers("pvecmctl apply -f", &["y"])?;
    ensure!(on_disk(reader.lab, "n1")?.contains("knet_link_priority: 8"), "it was not applied");
    Ok(())
}

fn edits(reader: &mut Reader<'_>) -> Result<()> {
    reader.sees("10.1.0.0/24 --dry-run", "Add link 1")?;
    let steps = [
        ("link add 10.1.0.0/24", "ring1_addr: 10.51.0.1", true),
        ("undo prod-7", "ring1_addr", false),
        ("link add 10.1.0.0/24", "ring1_addr: 10.51.0.1", true),
        ("link prefer 1", "knet_link_priority: 18", true),
        ("link move 0", "ring0_addr: 10.52.0.1", true),
        ("pvecmctl undo", "ring0_addr: 10.50.0.1", true),
        ("link remove 1", "ring1_addr", false),
    ];
    for (words, line, is_there) in steps {
        reader.answers(words, &["y"])?;
        let conf = on_disk(reader.lab, "n1")?;
        ensure!(conf.contains(line) == is_there, "after `{words}`:\n{conf}");
    }
    reader.answers("migration set", &["y"])?;
    reader.sees("pvecmctl edit", "unchanged")?;
    reader.types("pvecmctl export")?;
    let exported = fs::read_to_string(reader.desk().join(format!("{CLUSTER}.yaml")))?;
    ensure!(exported.contains("10.52.0.0/24"), "{exported}");
    Ok(())
}

fn maintains(reader: &mut Reader<'_>) -> Result<()> {
    reader.types("maintenance begin n1")?;
    reader.sees("pvecmctl status", "n1, Granted")?;
    reader.sees("maintenance end", "has ended")?;
    reader.types("status --history")?;
    reader.sees("get pveclusters -n NAMESPACE", CLUSTER)?;
    reader.sees("pvecmctl repair", "Healthy")
}

fn upgrades(reader: &mut Reader<'_>) -> Result<()> {
    let lab = reader.lab;
    let rollout = || get(lab, &["pvecluster", CLUSTER]).map(|it| it["spec"]["rollout"].clone());
    reader.types("pvecmctl pause")?;
    ensure!(rollout()?["paused"] == true);
    reader.sees("helm upgrade", "REVISION: 2")?;
    reader.types_on("n1", "apt install --reinstall")?;
    reader.types("pvecmctl resume")?;
    ensure!(rollout()?["paused"] != true);
    wait_ready(lab, LONG).map(drop)
}

fn loses_one(reader: &mut Reader<'_>) -> Result<()> {
    let lab = reader.lab;
    die(lab, &["n3"])?;
    reader.types("host away n3")?;
    wait_reason(lab, "Ready", "HostAway")?;
    reader.types("host dead n3")?;
    wait_reduced_to(lab, 2)?;
    lab.host("n3")?.boot()?;
    wait_standalone(lab, "n3")?;
    ask(lab, &["host", "back", "n3"])?;
    wait_three_members(lab)
}

fn loses_two(reader: &mut Reader<'_>) -> Result<()> {
    let lab = reader.lab;
    die(lab, &["n2", "n3"])?;
    reader.answers("--dead n2,n3", &["n2", "n3", CLUSTER])?;
    wait_reduced_to(lab, 1)?;
    for name in ["n2", "n3"] {
        lab.host(name)?.boot()?;
        wait_standalone(lab, name)?;
    }
    ask(lab, &["host", "back", "n2"])?;
    ask(lab, &["node", "add", "n2", "--yes"])?;
    wait_votes(&lab.host("n1")?, (2, 2))?;
    crate::recovery::take_back(lab, "n3")?;
    wait_three_members(lab)
}

fn replaces(reader: &mut Reader<'_>) -> Result<()> {
    let lab = reader.lab;
    die(lab, &["n2"])?;
    reader.types("host replace n2")?;
    wait_reduced_to(lab, 2)?;
    replace_machine(lab, "n2")?;
    wait_three_members(lab)
}

fn trades_a_node_for_a_witness(reader: &mut Reader<'_>) -> Result<()> {
    let lab = reader.lab;
    reader.answers("--share-storage backup", &["y"])?;
    reader.types_on("w1", "apt install corosync-qnetd")?;
    lab.host("w1")?.sh(&reader.types("host enrol w1")?)?;
    lab.install_qdevice_packages()?;
    patch_spec(lab, &with_qdevice(lab, &["n1", "n2"], "w1", "Auto")?)?;
    wait_standalone(lab, "n3")?;
    wait_ready(lab, LONG)?;
    reader.answers("qdevice remove", &["y"])?;
    wait_votes(&lab.host("n1")?, (2, 2))?;
    patch_spec(lab, &with_qdevice(lab, &["n1", "n2"], "w1", "Auto")?)?;
    wait_ready(lab, LONG)?;
    wait_votes(&lab.host("n1")?, (3, 3))
}

/// The standalone n3 is the guide's machine with corosync-qdevice.
/// `qdevice::external` tests that the `QDevice` votes with such a Secret.
fn creates_a_certificate_secret(reader: &mut Reader<'_>) -> Result<()> {
    let w1 = reader.lab.host("w1")?;
    let n3 = reader.lab.host("n3")?;
    copy(&w1, QNETD_STORE, "qnetd-cacert.crt", &n3)?;
    reader.types_on("n3", "certutil -i")?;
    reader.types_on("n3", "certutil -r")?;
    copy(&n3, NODE_STORE, "qdevice-net-node.crq", &w1)?;
    reader.types_on("w1", "certutil -s")?;
    copy(&w1, QNETD_STORE, &format!("cluster-{CLUSTER}.crt"), &n3)?;
    reader.types_on("n3", "certutil -M")?;
    for (host, dir, file) in
        [(w1, QNETD_STORE, "qnetd-cacert.crt"), (n3, NODE_STORE, "qdevice-net-node.p12")]
    {
        let coded = host.run(&["base64", "--wrap=0", &format!("{dir}/{file}")])?;
        fs::write(reader.desk().join(file), BASE64_STANDARD.decode(coded)?)?;
    }
    for words in ["create secret", "create role ", "create rolebinding pvecm-operator-qnetd"] {
        reader.types(words)?;
    }
    let operator = "--as=system:serviceaccount:pvecm-system:pvecm-operator";
    wait_until(LONG, "the operator to have access to the Secret", || {
        get(reader.lab, &["secret", "qnetd", operator])
            .map(drop)
            .map_err(|error| format!("{error:#}"))
    })
}

fn loses_one_and_the_witness(reader: &mut Reader<'_>) -> Result<()> {
    die(reader.lab, &["n2", "w1"])?;
    reader.answers("--dead n2,w1", &["n2", "w1", CLUSTER])?;
    wait_reduced_to(reader.lab, 1)
}

fn uninstalls(reader: &mut Reader<'_>) -> Result<()> {
    let n1 = reader.lab.host("n1")?;
    let before = on_disk(reader.lab, "n1")?;
    reader.types("delete pvecluster")?;
    reader.types("delete pvehost")?;
    reader.types("delete serviceaccount pvecm-host-n1")?;
    reader.types_on("n1", "apt-mark")?;
    reader.types_on("n1", "apt purge")?;
    reader.types("helm uninstall")?;
    n1.sh("! command -v pvecm-agent")?;
    ensure!(on_disk(reader.lab, "n1")? == before && writes(&n1)?, "the cluster was affected");
    Ok(())
}

/// Sets these spec fields, regardless of their field manager.
fn patch_spec(lab: &Lab, cluster: &Value) -> Result<()> {
    let patch = json!({"spec": cluster["spec"]}).to_string();
    kubectl(lab, &["patch", "pvecluster", CLUSTER, "--type=merge", "--patch", &patch]).map(drop)
}

fn die(lab: &Lab, hosts: &[&str]) -> Result<()> {
    hosts.iter().try_for_each(|host| lab.host(host)?.crash())?;
    wait_disconnected(lab, hosts)
}

/// Waits until the cluster has this many nodes and has rotated its authkey.
fn wait_reduced_to(lab: &Lab, nodes: u32) -> Result<()> {
    wait_votes(&lab.host("n1")?, (nodes, nodes))?;
    wait_until(LONG, "the authkey to be rotated", || {
        let last = changes(lab).map_err(|error| format!("{error:#}"))?.pop().unwrap_or_default();
        let summary = last["spec"]["plan"]["summary"].to_string();
        let is_done = summary.contains("authkey") && last["status"]["outcome"] == "Succeeded";
        if is_done { Ok(()) } else { Err(summary) }
    })
}

fn wait_three_members(lab: &Lab) -> Result<()> {
    wait_votes(&lab.host("n1")?, (3, 3))?;
    wait_ready(lab, LONG).map(drop)
}
