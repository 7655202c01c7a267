//! kubectl, Helm and the plugin write one spec in turns. This needs only the API server.

use std::fs;

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::command;
use pvecm_e2e::lab::{Lab, Level, Options};
use pvecm_e2e::operator::repository;
use serde_json::{Value, json};

use self::Writer::{ClientSide, Helm, Plugin, ServerSide};
use crate::approval::plugin;
use crate::support::{CLUSTER, get, kubectl, two_links, with_links};

#[derive(Debug, Clone, Copy)]
enum Writer {
    ClientSide,
    ServerSide,
    Helm,
    Plugin,
}

/// Each writer follows each other one. Helm begins, because it takes over no existing object.
const TURNS: [Writer; 13] = [
    Helm, ClientSide, Plugin, ClientSide, ServerSide, Plugin, ServerSide, Helm, Plugin, Helm,
    ServerSide, ClientSide, Helm,
];

#[test]
fn kubectl_helm_and_the_plugin_write_the_spec_in_any_order() -> Result<()> {
    let options = Options { hosts: 1, level: Level::Bare, ..Options::scenario("writers") };
    let lab = Lab::up(options, &mut |_| ())?;
    let crds = repository().join("crds/yaml").display().to_string();
    kubectl(&lab, &["apply", "--server-side", "-k", &crds])?;
    kubectl(&lab, &["wait", "--for=condition=Established", "crd", "--all", "--timeout=30s"])?;
    for (priority, writer) in (1..).zip(TURNS) {
        write(&lab, writer, &one_link(priority))
            .with_context(|| format!("turn {priority}, {writer:?}"))?;
    }
    a_file_reverts_a_command_and_nothing_else(&lab)?;
    the_plugin_heals_an_object_that_kubectl_cannot_apply(&lab)
}

fn a_file_reverts_a_command_and_nothing_else(lab: &Lab) -> Result<()> {
    kubectl(lab, &["label", "pvecluster", CLUSTER, "team=infra"])?;
    let labels = || anyhow::Ok(get(lab, &["pvecluster", CLUSTER])?["metadata"]["labels"].take());
    for writer in [ClientSide, ServerSide, Plugin] {
        let mut file = one_link(1);
        file["metadata"]["labels"] = json!({"app": "pve", "from": "file"});
        write(lab, writer, &file)?;
        run_plugin(lab, &["link", "add", "10.51.0.0/24"])?;
        ensure!(labels()?["from"] == "file", "the command has removed a label of {writer:?}");
        // One label stays, because kubectl removes all labels when a file loses its last one.
        file["metadata"]["labels"] = json!({"app": "pve"});
        write(lab, writer, &file).with_context(|| format!("{writer:?} after `link add`"))?;
        let left = labels()?;
        ensure!(left["team"] == "infra" && left["from"].is_null(), "{writer:?} has left {left}");
    }
    Ok(())
}

/// An older plugin left the object as a server-side apply with a resource version does.
fn the_plugin_heals_an_object_that_kubectl_cannot_apply(lab: &Lab) -> Result<()> {
    let mut versioned = two_links();
    let mut live = get(lab, &["pvecluster", CLUSTER])?;
    versioned["metadata"]["resourceVersion"] = live["metadata"]["resourceVersion"].take();
    write(lab, ServerSide, &versioned)?;
    let error = write(lab, ClientSide, &two_links()).err().context("the object is not affected")?;
    ensure!(error.to_string().contains("resourceVersion: Invalid value"), "{error}");
    write(lab, Plugin, &two_links())?;
    write(lab, ClientSide, &one_link(1))
}

fn one_link(priority: u8) -> Value {
    with_links(&json!([{"number": 0, "network": "10.50.0.0/24", "priority": priority}]))
}

/// Writes the object, and checks that its links are stored.
fn write(lab: &Lab, writer: Writer, object: &Value) -> Result<()> {
    let chart = lab.state().join("spec-chart").display().to_string();
    let file = format!("{chart}/templates/cluster.yaml");
    fs::create_dir_all(format!("{chart}/templates"))?;
    fs::write(&file, serde_yaml::to_string(object)?)?;
    match writer {
        ClientSide => kubectl(lab, &["apply", "-f", &file])?,
        ServerSide => kubectl(lab, &["apply", "--server-side", "--force-conflicts", "-f", &file])?,
        Plugin => run_plugin(lab, &["apply", "-f", &file])?,
        Helm => {
            fs::write(
                format!("{chart}/Chart.yaml"),
                "apiVersion: v2\nname: spec\nversion: 1.0.0\n",
            )?;
            let upgrade = ["upgrade", "--install", "--create-namespace", "spec", &chart];
            command::run(&mut lab.control_plane()?.helm_command(&upgrade)?)?
        }
    };
    let links = &get(lab, &["pvecluster", CLUSTER])?["spec"]["links"];
    ensure!(*links == object["spec"]["links"], "the stored links are {links}");
    Ok(())
}

/// No operator runs, so the plugin stores the spec and does not see it become Ready.
fn run_plugin(lab: &Lab, words: &[&str]) -> Result<String> {
    let arguments = [words, &["--yes", "--force-conflicts", "--timeout=0s"]].concat();
    let output = plugin(lab, &lab.control_plane()?.kubeconfig(), &arguments)?;
    ensure!(output.stdout.contains(&format!("{CLUSTER} applied")), "{output:?}");
    Ok(output.stdout)
}
