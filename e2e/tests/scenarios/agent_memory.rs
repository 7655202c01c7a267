//! The peak memory of the agent's two units, compared with their `MemoryMax`.
//!
//! The lab's hosts have no memory controller, so the limits are not applied. Instead this samples
//! the processes of a unit. It counts the program's own code too, which the kernel could evict.

use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use pvecm_e2e::network::Network;
use pvecm_e2e::{Host, Lab, command};
use serde_json::{Value, json};

use crate::adoption::plain;
use crate::removal::of;
use crate::support::{apply, changes, lab, wait_ready};

/// The other clusters in the agent's namespace.
const CLUSTERS: usize = 8;
const NODES: u8 = 32;
/// The number of finished changes that the operator keeps for each cluster.
const HISTORY: usize = 20;
/// The boot check's limit of concurrent logins.
const LOGINS: usize = 16;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(20);
const SOON: Duration = Duration::from_secs(120);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn both_units_stay_below_their_limits_with_full_histories() -> Result<()> {
    let lab = lab("memory")?;
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    move_link(&lab, "10.50.0.0/24")?;
    move_link(&lab, "10.51.0.0/24")?;
    add_histories(&lab)?;

    let agent = Peak::during(&n1, "pvecm-agent.service", || {
        n1.run(&["systemctl", "restart", "pvecm-agent"])?;
        move_link(&lab, "10.52.0.0/24")
    })?;
    give_slow_peers(&n3, &lab.host("n2")?)?;
    let boot_check = Peak::during(&n3, "pvecm-agent-gate.service", || {
        n3.run(&["systemctl", "restart", "pvecm-agent-gate"]).map(drop)
    })?;
    ensure!(boot_check.children >= LOGINS, "too few logins were measured: {boot_check:?}");
    ensure!(changes(&lab)?.len() > CLUSTERS * HISTORY, "the histories were deleted");
    agent.check(&n1).and(boot_check.check(&n3))
}

fn move_link(lab: &Lab, network: &str) -> Result<()> {
    let mut cluster = of(&["n1", "n2"]);
    cluster["spec"]["links"] = json!([{"number": 0, "network": network}]);
    apply(lab, &cluster)?;
    wait_ready(lab, SOON).map(drop)
}

/// Fills the histories of the other clusters with enlarged copies of the last link move.
fn add_histories(lab: &Lab) -> Result<()> {
    let mut template = changes(lab)?.pop().context("there is no change")?;
    enlarge(&mut template);
    let copy = |index: usize| {
        let cluster = format!("other{}", index / HISTORY);
        let number = index % HISTORY + 1;
        let mut change = template.clone();
        change["metadata"] = json!({"name": format!("{cluster}-{number}"), "namespace": "pve"});
        change["spec"]["clusterRef"] = json!({"name": cluster, "uid": cluster});
        change["spec"]["number"] = json!(number);
        change
    };
    let items: Vec<_> = (0..CLUSTERS * HISTORY).map(copy).collect();
    let list = json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string();
    println!("{} changes, {} KiB of JSON", items.len(), list.len() / 1024);
    for part in [&[][..], &["--subresource=status"]] {
        let arguments = [&["apply", "--server-side", "--filename=-"], part].concat();
        let mut kubectl = lab.control_plane()?.kubectl_command(&arguments)?;
        command::run_with_input(&mut kubectl, list.as_bytes())?;
    }
    Ok(())
}

/// Gives each corosync.conf and each list of hosts the size that it has in a large cluster.
fn enlarge(value: &mut Value) {
    match value {
        Value::String(text) if text.contains("nodelist {") => {
            *text = plain(NODES, |n| format!("10.60.0.{n}\n    ring1_addr: 10.61.0.{n}"), "");
        }
        Value::Array(items) if items.first().is_some_and(|first| first["host"].is_string()) => {
            let of_host = |n: u8| {
                let mut item = items[0].clone();
                item["host"] = json!(format!("other{n}"));
                if item.get("nodeId").is_some() {
                    item["nodeId"] = json!(n);
                }
                item
            };
            *items = (1..=NODES).map(of_host).collect();
        }
        Value::Array(items) => items.iter_mut().for_each(enlarge),
        Value::Object(fields) => fields.values_mut().for_each(enlarge),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

/// Makes `host` a member of a large cluster. `peer` plays all other nodes: it accepts each login,
/// and answers late.
fn give_slow_peers(host: &Host<'_>, peer: &Host<'_>) -> Result<()> {
    let address = |n: u8| Network::Net0.address(if n == 3 { n } else { 200 + n });
    let conf = plain(NODES, address, "");
    host.write_file("/etc/corosync/corosync.conf", conf.as_bytes(), 0o644)?;
    let host_key = peer.run(&["cat", "/etc/ssh/ssh_host_ed25519_key.pub"])?;
    host.write_file("/etc/ssh/ssh_known_hosts", format!("* {host_key}").as_bytes(), 0o644)?;
    let key = format!("command=\"sleep 10\" {}", host.run(&["cat", "/root/.ssh/id_rsa.pub"])?);
    peer.write_file("/root/.ssh/authorized_keys2", key.as_bytes(), 0o600)?;
    peer.sh(&format!(
        "for n in $(seq 201 {}); do ip address add 10.50.0.$n/24 dev net0; done
         echo MaxStartups 100 > /etc/ssh/sshd_config.d/many.conf; systemctl restart ssh",
        200 + NODES
    ))
    .map(drop)
}

/// The most that a unit has used.
#[derive(Debug, Default)]
struct Peak {
    unit: &'static str,
    /// The highest resident size of the agent's process, as the kernel records it.
    agent_kib: u64,
    /// The highest sum of the other processes, with shared pages divided among their users.
    children_kib: u64,
    children: usize,
}

impl Peak {
    fn during(
        host: &Host<'_>,
        unit: &'static str,
        work: impl FnOnce() -> Result<()>,
    ) -> Result<Self> {
        let processes = format!("/proc/{}/root/proc", host.leader()?);
        let is_done = AtomicBool::new(false);
        thread::scope(|scope| {
            let sampler = scope.spawn(|| {
                let mut peak = Self { unit, ..Self::default() };
                while !is_done.load(Ordering::Relaxed) {
                    peak.sample(Path::new(&processes));
                    thread::sleep(SAMPLE_INTERVAL);
                }
                peak
            });
            let result = work();
            is_done.store(true, Ordering::Relaxed);
            result.and(sampler.join().map_err(|_| anyhow!("the sampler panicked")))
        })
    }

    fn sample(&mut self, processes: &Path) {
        let mut children = Vec::new();
        for process in fs::read_dir(processes).into_iter().flatten().flatten() {
            // A process may exit at any time.
            let read = |file| fs::read_to_string(process.path().join(file)).unwrap_or_default();
            if !read("cgroup").contains(self.unit) {
                continue;
            }
            // Until a child starts its program, it has the agent's memory and the name of a thread.
            let program = fs::read_link(process.path().join("exe")).unwrap_or_default();
            if program.ends_with("pvecm-agent") {
                self.agent_kib = self.agent_kib.max(kibibytes(&read("status"), "VmHWM:"));
            } else {
                children.push(kibibytes(&read("smaps_rollup"), "Pss:"));
            }
        }
        self.children = self.children.max(children.len());
        self.children_kib = self.children_kib.max(children.iter().sum());
    }

    /// A quarter of the limit must remain for the kernel's memory, and for Proxmox VE's programs,
    /// which are larger than the lab's stand-ins.
    fn check(&self, host: &Host<'_>) -> Result<()> {
        let limit =
            host.run(&["systemctl", "show", "--value", "--property=MemoryMax", self.unit])?;
        let limit_kib = limit.trim().parse::<u64>().context("the unit has no limit")? / 1024;
        println!("{self:?}, limit {limit_kib} KiB");
        ensure!(self.agent_kib > 0, "no process of {} was measured", self.unit);
        let used_kib = self.agent_kib + self.children_kib;
        ensure!(used_kib <= limit_kib / 4 * 3, "{} uses {used_kib} of {limit_kib} KiB", self.unit);
        Ok(())
    }
}

fn kibibytes(table: &str, key: &str) -> u64 {
    let value = table.lines().find_map(|line| line.strip_prefix(key)?.split_whitespace().next());
    value.and_then(|value| value.parse().ok()).unwrap_or_default()
}
