//! An old cluster of two nodes gets a third one, and loses the options and keys of its past.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::json;

use crate::adoption::{adopt_nodes, each_survives_a_restart, form, plain};
use crate::qdevice::kept_quorum;
use crate::support::{CLUSTER, HOSTS, apply, changes, current_conf, get, lab, now_ms, wait_ready};

const LONG: Duration = Duration::from_secs(180);
const PAIR: [&str; 2] = ["n1", "n2"];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_third_node_replaces_the_options_of_an_upgraded_pair() -> Result<()> {
    let lab = lab("third")?;
    let options = "  expected_votes: 2\n  two_node: 1\n  wait_for_all: 1\n";
    let old = plain(2, |n| format!("10.50.0.{n}"), options)
        .replace("link_mode: passive", "rrp_mode: none")
        .replace("linknumber: 0", "bindnetaddr: 10.50.0.1\n    ringnumber: 0");
    form(&lab, &PAIR, &old)?;
    let mut spec = adopt_nodes(&lab, &PAIR, "set `totem.obsoleteKeys: Remove`")?;

    let began = now_ms();
    spec["spec"]["totem"]["obsoleteKeys"] = json!("Remove");
    spec["spec"]["nodes"].as_array_mut().context("no nodes")?.push(json!({"name": "n3"}));
    apply(&lab, &spec)?;
    wait_ready(&lab, LONG)?;
    kept_quorum(&lab, &PAIR, began)?;
    let outcomes: Vec<_> = changes(&lab)?.iter().map(|c| c["status"]["outcome"].clone()).collect();
    ensure!(outcomes == ["Succeeded", "Succeeded"], "{outcomes:?}");
    let conf = current_conf(&lab)?;
    for key in ["expected_votes", "two_node", "wait_for_all", "rrp_mode", "bindnet", "ringnumber"] {
        ensure!(!conf.contains(key), "`{key}` is left:\n{conf}");
    }

    // The note must match what the daemons really do.
    ensure!(waiting_for_all(&lab)? == PAIR);
    wait_for_note(&lab, |notes| notes.contains("corosync on n1, n2 still uses `wait_for_all`"))?;
    each_survives_a_restart(&lab, &HOSTS, || Ok(()))?;
    ensure!(waiting_for_all(&lab)?.is_empty());
    wait_for_note(&lab, |notes| !notes.contains("wait_for_all"))?;
    wait_ready(&lab, LONG).map(drop)
}

/// Returns the hosts whose corosync has the flag `WaitForAll`. None may have `2Node`.
fn waiting_for_all(lab: &Lab) -> Result<Vec<&'static str>> {
    let mut waiting = Vec::new();
    for host in HOSTS {
        let status = lab.host(host)?.run(&["corosync-quorumtool", "-s"])?;
        ensure!(!status.contains("2Node") && status.contains("Expected votes:   3"), "{status}");
        waiting.extend(status.contains("WaitForAll").then_some(host));
    }
    Ok(waiting)
}

fn wait_for_note(lab: &Lab, is_expected: impl Fn(&str) -> bool) -> Result<()> {
    wait_until(Duration::from_secs(60), "the note on wait_for_all", || {
        let cluster = get(lab, &["pvecluster", CLUSTER]).map_err(|error| format!("{error:#}"))?;
        let notes = cluster["status"]["plan"].to_string();
        if is_expected(&notes) { Ok(()) } else { Err(notes) }
    })
}
