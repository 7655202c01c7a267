//! A wrong commit is checked, merged and reverted. No step is taken outside Git.

use std::fs;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::steps::status;
use pvecm_e2e::{Lab, wait_until};
use serde_json::json;

use super::checkout::Checkout;
use super::{FOUR, four_hosts};
use crate::support::{
    CLUSTER, HOSTS, assert_no_alarm, get, new_recipient, now_ms, undisturbed, wait_for,
};

const FILES: [&str; 3] = ["kustomization.yaml", "hosts.yaml", "cluster.yaml"];
const SOON: Duration = Duration::from_secs(120);
/// An overlay stands in for a share, because a directory in memory is refused.
const MOUNT: &str = "mkdir -p /mnt/nas /run/disk/lower /run/disk/upper /run/disk/work
    mount -t overlay nas -o lowerdir=/run/disk/lower,upperdir=/run/disk/upper,workdir=/run/disk/work /mnt/nas";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mistake {
    DropHost,
    DropCluster,
    EmptyDirectory,
    RenameCluster,
    DropNode,
}

/// One test for each delay of the revert, in seconds. The long one is split, to fit a test's time limit.
macro_rules! table {
    ($($name:ident: $seconds:literal, [$($mistake:ident),+];)+) => {$(
        #[test]
        #[ignore = "runs with cargo xtask test --all"]
        fn $name() -> Result<()> {
            let lab = four_hosts(&format!("git-{}-{}", $seconds, [$(Mistake::$mistake),+].len()))?;
            let git = running(&lab)?;
            let began = now_ms();
            $(make_and_revert(&git, Mistake::$mistake, Duration::from_secs($seconds))?;)+
            undisturbed(&lab, &HOSTS, began)
        }
    )+};
}

table! {
    each_is_reverted_after_five_seconds: 5, [DropHost, DropCluster, EmptyDirectory, RenameCluster, DropNode];
    a_dropped_object_is_reverted_after_five_minutes: 300, [DropHost, DropCluster, EmptyDirectory];
    an_edit_is_reverted_after_five_minutes: 300, [RenameCluster, DropNode];
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_new_machine_and_a_rename_pass_the_check_and_work() -> Result<()> {
    let lab = four_hosts("git-right")?;
    let git = running(&lab)?;
    harmful_settings_fail_the_check(&git)?;
    git.list_hosts(&FOUR)?;
    git.list_nodes(&FOUR)?;
    ensure!(git.passes_check()?, "the check refuses a new machine");
    git.sync()?;
    lab.host("n4")?.sh(MOUNT)?;
    git.enrol("n4")?;
    git.settle(&FOUR)?;
    assert_no_alarm(&lab)?;

    git.edit_spec(|spec| spec["clusterName"] = json!("other"))?;
    ensure!(!git.passes_check()? && git.sync().is_err(), "the running cluster can be renamed");
    git.edit_spec(|spec| drop(spec.as_object_mut().and_then(|it| it.remove("clusterName"))))?;
    Mistake::RenameCluster.commit(&git)?;
    git.sync()?;
    wait_for_reason(&lab, "ForeignCluster")?;
    git.edit_spec(|spec| spec["clusterName"] = json!(CLUSTER))?;
    git.passes_check()?.then_some(()).context("the check refuses the name")?;
    git.sync()?;
    wait_for_reason(&lab, "AsWanted")
}

fn harmful_settings_fail_the_check(git: &Checkout<'_>) -> Result<()> {
    let file = git.file("cluster.yaml");
    let before = fs::read(&file)?;
    wait_until(SOON, "the report of the first copy", || match get(git.lab, &["pvehosts"]) {
        Ok(hosts) if hosts.to_string().contains("writtenAt") => Ok(()),
        other => Err(format!("{:?}", other.err())),
    })?;
    for (section, field, value) in [
        ("outsideCopy", "storage", json!("nass")),
        ("outsideCopy", "recipient", json!(new_recipient()?)),
        ("totem", "mtuBytes", json!(9000)),
    ] {
        git.edit_spec(|spec| spec[section][field] = value.clone())?;
        ensure!(!git.passes_check()?, "the check passes {field}: {value}");
        if field == "mtuBytes" {
            git.sync()?;
            wait_for_reason(git.lab, "MtuTooLarge")?;
        }
        fs::write(&file, &before)?;
    }
    git.sync()?;
    wait_for_reason(git.lab, "AsWanted")
}

/// The example's cluster, with its outside copy.
fn running(lab: &Lab) -> Result<Checkout<'_>> {
    let git = Checkout::as_copied(lab)?;
    git.install_operator(&[])?;
    let recipient = new_recipient()?;
    git.edit_spec(|spec| spec["outsideCopy"]["recipient"] = json!(recipient))?;
    for name in HOSTS {
        let storage = r"printf 'dir: nas\n\tpath /mnt/nas\n\tcontent backup\n\tshared 1\n'";
        lab.host(name)?.sh(&format!("{MOUNT}; {storage} > /etc/pve/storage.cfg"))?;
    }
    git.sync()?;
    HOSTS.iter().try_for_each(|host| git.enrol(host))?;
    git.settle(&HOSTS)?;
    wait_for(lab, "n1", "ls /mnt/nas/pvecm-copies/*/*.tar")?;
    git.add_viewer()?;
    Ok(git)
}

impl Mistake {
    fn commit(self, git: &Checkout<'_>) -> Result<()> {
        let keep = |files: &[&str]| {
            let kustomization = json!({"kind": "Kustomization", "resources": files});
            Ok(fs::write(git.file(FILES[0]), kustomization.to_string())?)
        };
        match self {
            Self::DropHost => git.list_hosts(&HOSTS[..2]),
            Self::DropCluster => keep(&["namespace.yaml", "hosts.yaml"]),
            Self::EmptyDirectory => keep(&[]),
            Self::RenameCluster => {
                git.edit("cluster.yaml", |it| it[0]["metadata"]["name"] = json!("renamed"))
            }
            Self::DropNode => git.list_nodes(&HOSTS[..2]),
        }
    }

    /// The reason of `Ready` that the merge leads to. It is empty without a `PveCluster`.
    const fn reason(self) -> &'static str {
        match self {
            Self::DropHost => "HostMissing",
            Self::DropCluster | Self::EmptyDirectory => "",
            Self::RenameCluster => "ForeignCluster",
            Self::DropNode => "WaitingForApproval",
        }
    }
}

fn make_and_revert(git: &Checkout<'_>, mistake: Mistake, delay: Duration) -> Result<()> {
    println!("=== {mistake:?}");
    let lab = git.lab;
    let before = FILES.map(|name| fs::read(git.file(name)));
    mistake.commit(git)?;
    // The removal of a node is a valid commit, which then waits for its approval.
    ensure!(git.passes_check()? == (mistake == Mistake::DropNode), "the check is wrong");
    git.sync()?;
    let merged = Instant::now();
    wait_until(delay + SOON, "the time of the revert", || {
        if merged.elapsed() < delay { Err("too early".to_owned()) } else { Ok(()) }
    })?;
    if delay > SOON {
        wait_for_reason(lab, mistake.reason())?;
    }
    protections_last(lab)?;
    for (name, text) in FILES.into_iter().zip(before) {
        fs::write(git.file(name), text?)?;
    }
    if delay > SOON && matches!(mistake, Mistake::DropHost | Mistake::EmptyDirectory) {
        // Without the PveCluster, the check cannot tell a revert from another spec.
        ensure!(
            git.passes_check()? == (mistake == Mistake::DropHost),
            "the revert's check is wrong"
        );
    }
    let reverted = Instant::now();
    // Both tools repeat a sync until its objects are healthy.
    wait_until(SOON, "the revert to take effect", || {
        let synced = git.sync().and_then(|()| is_whole(lab));
        synced.map_err(|error| format!("{error:#}"))
    })?;
    println!("Ready {:.0?} after the revert", reverted.elapsed());
    git.settle(&HOSTS)?;
    protections_last(lab)
}

fn ready_reason(lab: &Lab) -> Result<String> {
    Ok(status::condition(&get(lab, &["pveclusters"])?["items"][0], "Ready").1)
}

fn wait_for_reason(lab: &Lab, reason: &str) -> Result<()> {
    wait_until(SOON, reason, || match ready_reason(lab) {
        Ok(found) if found == reason => Ok(()),
        other => Err(format!("{other:?}")),
    })
}

fn is_whole(lab: &Lab) -> Result<()> {
    for name in HOSTS {
        let host = get(lab, &["pvehost", name])?;
        ensure!(host["metadata"]["deletionTimestamp"].is_null(), "{name} is being deleted");
        ensure!(host["status"]["cluster"]["name"] == CLUSTER, "{name} is not claimed");
    }
    let reason = ready_reason(lab)?;
    ensure!(reason == "AsWanted", "the reason is {reason}");
    Ok(())
}

/// A new file reaches a copy, and each agent still has the settings of its notifications.
fn protections_last(lab: &Lab) -> Result<()> {
    lab.host("n1")?.sh("echo \"# $(date +%s%N)\" > /etc/pve/firewall/100.fw")?;
    wait_for(lab, "n1", "pvecm-agent copy write | grep Wrote")?;
    let has_settings = r#"grep -q '"notifications":{' /var/lib/pvecm-agent/ledger.json"#;
    HOSTS.iter().try_for_each(|name| lab.host(name)?.sh(has_settings).map(drop))
}
