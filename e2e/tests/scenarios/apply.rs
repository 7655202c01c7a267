//! `kubectl pvecm plan CLUSTER -f FILE` and `kubectl pvecm apply` on a running cluster.

use std::fs;

use anyhow::{Result, ensure};
use pvecm_e2e::command::Output;
use pvecm_e2e::lab::Lab;
use serde_json::{Value, json};

use crate::approval::plugin;
use crate::support::{CLUSTER, changes, current_conf, formed, get, kubectl, two_links};

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_edited_file_is_previewed_applied_and_approved() -> Result<()> {
    // The cluster is created by a client-side `kubectl apply`, which owns its fields.
    let lab = formed("apply")?;
    let mut edited = two_links();
    edited["spec"]["rollout"] = json!({"approval": "Manual"});
    edited["spec"]["totem"] = json!({"tokenMillis": 4000});
    preview_writes_nothing(&lab, &edited)?;
    every_shown_change_is_approved(&lab, &edited)?;
    a_removed_entry_leaves_the_spec(&lab, &mut edited)?;
    a_stall_is_exit_code_1(&lab, edited)
}

fn preview_writes_nothing(lab: &Lab, edited: &Value) -> Result<()> {
    let state = || {
        let cluster = get(lab, &["pvecluster", CLUSTER])?;
        anyhow::Ok((cluster["metadata"]["generation"].clone(), changes(lab)?.len()))
    };
    let before = state()?;
    let plan = run(lab, &["plan", CLUSTER, "--diff"], edited)?;
    let verdict = format!("{CLUSTER}: 2 changes, risk Live, 2 need approval\n");
    ensure!(plan.success() && plan.stdout.starts_with(&verdict), "{plan:?}");
    ensure!(plan.stdout.contains("+    ring1_addr: 10.51.0.3"), "{plan:?}");

    let unasked = run(lab, &["apply"], edited)?;
    ensure!(unasked.code == 1 && unasked.stderr.contains("--yes"), "{unasked:?}");

    let mut renamed = edited.clone();
    renamed["spec"]["clusterName"] = json!("other");
    let refused = run(lab, &["plan", CLUSTER], &renamed)?;
    ensure!(refused.code == 2 && refused.stderr.contains("clusterName"), "{refused:?}");

    let hosts = lab.state().join("hosts.json");
    fs::write(&hosts, get(lab, &["pvehosts"])?.to_string())?;
    let offline = run(lab, &["plan", "--hosts", &hosts.to_string_lossy()], edited)?;
    let verdict = format!("{CLUSTER} (offline): blocked (HostNotEmpty)\n");
    ensure!(offline.code == 1 && offline.stdout.starts_with(&verdict), "{offline:?}");
    ensure!(state()? == before, "the spec was written, or a change was created");
    Ok(())
}

fn every_shown_change_is_approved(lab: &Lab, edited: &Value) -> Result<()> {
    let known = changes(lab)?.len();
    ensure_ready(&run(lab, &["apply", "--yes", "--timeout=3m"], edited)?)?;
    let new = changes(lab)?.split_off(known);
    let is_done = |change: &Value| {
        change["spec"]["approved"] == true && change["status"]["outcome"] == "Succeeded"
    };
    ensure!(new.len() == 2 && new.iter().all(is_done), "{new:?}");
    let config = current_conf(lab)?;
    ensure!(config.contains("ring1_addr") && config.contains("token: 4000"), "{config}");
    Ok(())
}

/// A plain server-side apply would keep link 0 and the omitted setting, because other field
/// managers own them.
fn a_removed_entry_leaves_the_spec(lab: &Lab, edited: &mut Value) -> Result<()> {
    let patch = r#"{"spec":{"logging":{"toSyslog":true}}}"#;
    kubectl(lab, &["patch", "pvecluster", CLUSTER, "--type=merge", "-p", patch])?;
    edited["spec"]["links"] = json!([edited["spec"]["links"][1]]);
    ensure_ready(&run(lab, &["apply", "--yes", "--timeout=3m"], edited)?)?;
    let spec = &get(lab, &["pvecluster", CLUSTER])?["spec"];
    ensure!(spec["links"] == edited["spec"]["links"] && spec["logging"].is_null(), "{spec}");
    ensure!(!current_conf(lab)?.contains("ring0_addr"), "link 0 is still configured");
    Ok(())
}

fn a_stall_is_exit_code_1(lab: &Lab, mut edited: Value) -> Result<()> {
    edited["spec"]["nodes"][2]["name"] = json!("m3");
    let stalled = run(lab, &["apply", "--yes", "--timeout=1m"], &edited)?;
    let verdict = format!("\n{CLUSTER}: Stalled (HostMissing)\n");
    ensure!(stalled.code == 1 && stalled.stdout.contains(&verdict), "{stalled:?}");
    Ok(())
}

fn ensure_ready(output: &Output) -> Result<()> {
    let verdict = format!("{CLUSTER}: Ready\n");
    ensure!(output.success() && output.stdout.ends_with(&verdict), "{output:?}");
    Ok(())
}

/// Runs the plugin with `-f` and a file that contains this object.
fn run(lab: &Lab, arguments: &[&str], object: &Value) -> Result<Output> {
    let path = lab.state().join("edited.yaml");
    fs::write(&path, serde_yaml::to_string(object)?)?;
    let path = path.to_string_lossy();
    let admin = lab.control_plane()?.kubeconfig();
    let output = plugin(lab, &admin, &[arguments, &["-f", &*path]].concat())?;
    println!("$ kubectl pvecm {}\n{}{}", arguments.join(" "), output.stdout, output.stderr);
    Ok(output)
}
