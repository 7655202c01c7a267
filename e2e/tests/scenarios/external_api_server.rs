//! A lab on an existing API server, which it reaches only through a kubeconfig.

use std::fs::File;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use nix::sched::{CloneFlags, setns};
use pvecm_e2e::{Lab, Level, Options};

use crate::support::{apply_sample, current_conf, kubectl, wait_ready};

/// A second lab without operator and agents provides the existing API server.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn forms_a_cluster_on_an_external_api_server_and_cleans_up() -> Result<()> {
    let owner = Options { level: Level::Bare, hosts: 1, ..Options::scenario("owner") };
    let owner = Lab::up(owner, &mut |_| ())?;
    // The lab that provides the API server created the namespace `pve`. A user's cluster has no
    // such namespace.
    kubectl(&owner, &["delete", "namespace", "pve"])?;
    kubectl(&owner, &["create", "namespace", "pve"])?;
    let refused =
        in_network_of(&owner, || guest(&owner))?.err().context("a cluster in use was accepted")?;
    ensure!(
        format!("{refused:#}").contains("pve exists and was not created by a lab"),
        "{refused:#}"
    );
    kubectl(&owner, &["delete", "namespace", "pve"])?;

    let guest = in_network_of(&owner, || guest(&owner))??;
    apply_sample(&guest, "three-nodes.yaml")?;
    wait_ready(&guest, Duration::from_secs(60))?;
    current_conf(&guest)?;
    guest.control_plane()?.stop_api_server()?;
    ensure!(kubectl(&guest, &["get", "pve"]).is_err(), "the lab is not cut off");
    kubectl(&owner, &["get", "namespace", "pve"])?;
    in_network_of(&owner, || guest.control_plane()?.start_api_server())??;
    kubectl(&guest, &["get", "pve"])?;

    drop(guest);
    let left = kubectl(&owner, &["get", "namespaces,crd,clusterroles", "-o", "name"])?;
    let ours = left.lines().find(|name| name.contains("pve"));
    ensure!(ours.is_none(), "the lab left {ours:?} behind");
    Ok(())
}

fn guest(owner: &Lab) -> Result<Lab> {
    let use_cluster = Some(owner.control_plane()?.kubeconfig());
    Lab::up(Options { use_cluster, ..Options::scenario("guest") }, &mut |_| ())
}

/// Runs `work` in the lab's network namespace.
fn in_network_of<T: Send>(lab: &Lab, work: impl FnOnce() -> T + Send) -> Result<T> {
    let path = format!("/proc/{}/ns/net", lab.supervisor().pid());
    let network = File::open(path).context("the lab's network is gone")?;
    let inside = || {
        setns(&network, CloneFlags::CLONE_NEWNET).context("cannot enter the lab's network")?;
        Ok(work())
    };
    let done = std::thread::scope(|scope| scope.spawn(inside).join());
    done.map_err(|_| anyhow!("the thread panicked"))?
}
