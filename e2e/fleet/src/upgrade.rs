//! Times `maintenance upgrade` beside a bare script that makes the same moves, and beside the order
//! of Proxmox's guide: one node and one guest at a time.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};
use pvecm_e2e::upgrades::{self, ASKS_FOR_REBOOT};
use pvecm_e2e::{Host, Lab, Options, wait_until};
use serde_json::json;

use crate::row;
use crate::sample_cluster::{form, kubectl};

const NODES: [&str; 3] = ["n1", "n2", "n3"];
const SOON: Duration = Duration::from_mins(5);
const DOWNLOAD: &str = "apt-get update && apt-get --yes --download-only dist-upgrade";

/// The options of `upgrade`.
#[derive(Debug, Clone, clap::Args)]
pub struct Args {
    /// Number of running guests on each node.
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u32).range(1..=64))]
    guests: u32,
    /// Seconds that the stand-in for a migration takes to copy a guest's memory.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u8).range(1..))]
    migration: u8,
    /// Use the debug binaries.
    #[arg(long)]
    debug: bool,
}

pub fn measure(args: &Args) -> Result<()> {
    let lab = Lab::up(Options::scenario("bench-upgrade"), &mut |_| ())?;
    form(&lab)?;
    lab.host("n1")?
        .sh("printf 'dir: nas\\n\\tpath /mnt/nas\\n\\tshared 1\\n' > /etc/pve/storage.cfg")?;
    let delay = format!("STANDIN_TASK_SECONDS={}", args.migration);
    for (at, name) in NODES.into_iter().enumerate() {
        let host = lab.host(name)?;
        upgrades::install(&host)?;
        host.sh(&format!(
            "for id in {}; do STANDIN_TASK_SECONDS=0 qm create $id --scsi0 nas:1; qm set $id --delete net0; qm start $id; done
             mkdir -p /etc/systemd/system.conf.d; systemctl set-environment {delay}
             printf '[Manager]\\nDefaultEnvironment={delay}\\n' > /etc/systemd/system.conf.d/tasks.conf",
            guests(at, args)
        ))?;
    }
    let ours = timed(&lab, 2, || with_boots(&lab, || by_operator(&lab)))?;
    let script = timed(&lab, 3, || by_script(&lab, args, &delay, 4))?;
    let guide = timed(&lab, 4, || by_script(&lab, args, &delay, 1))?;
    let build = if args.debug { "debug" } else { "release" };
    row(&format!("3 nodes with {} guests each, {build} agent", args.guests), "target", "measured");
    for (name, secs) in
        [("maintenance upgrade", ours), ("a bare script", script), ("the guide's order", guide)]
    {
        row(name, "", &format!("{secs:.0} s"));
    }
    row("maintenance upgrade / a bare script", "1.2", &format!("{:.2}", ours / script));
    row("maintenance upgrade / the guide's order", "0.5", &format!("{:.2}", ours / guide));
    Ok(())
}

/// The IDs of a node's guests, for a shell.
fn guests(node: usize, args: &Args) -> String {
    (0..args.guests).map(|at| format!("{}{at:02}", node + 1)).collect::<Vec<_>>().join(" ")
}

/// The seconds in which `work` installs a version on all nodes.
fn timed(lab: &Lab, version: u32, work: impl FnOnce() -> Result<()>) -> Result<f64> {
    lab.on_every_host(|host| upgrades::offer(host, version, ASKS_FOR_REBOOT))?;
    let began = Instant::now();
    work()?;
    let secs = began.elapsed().as_secs_f64();
    lab.on_every_host(|host| {
        host.sh(&format!("grep -x {version} {}", upgrades::CONFIGURATION)).map(drop)
    })?;
    Ok(secs)
}

fn by_operator(lab: &Lab) -> Result<()> {
    let annotate =
        |text: String| kubectl(lab, &["annotate", "pvecluster", "--all", "--overwrite", &text]);
    let wait = |state: &str| {
        let condition = format!("--for=jsonpath={{.status.maintenanceRun.state}}={state}");
        kubectl(lab, &["wait", "pvecluster", "--all", &condition, "--timeout=1h"])
    };
    annotate(format!("pvecm.io/maintenance-run={}", json!({"generation": 1, "kind": "Upgrade"})))?;
    wait("WaitingForApproval")?;
    let path = "-o=jsonpath={.items[0].status.maintenanceRun.token}";
    let token = lab.control_plane()?.kubectl(&["get", "pvecluster", path])?.stdout;
    annotate(format!("pvecm.io/maintenance-resume={token}"))?;
    wait("Done")
}

/// A lab host that reboots stays off, so this switches it on.
fn with_boots(lab: &Lab, work: impl FnOnce() -> Result<()> + Send) -> Result<()> {
    thread::scope(|scope| {
        let work = scope.spawn(work);
        while !work.is_finished() {
            for host in lab.hosts() {
                if !host.is_on()? {
                    host.boot()?;
                }
            }
            thread::sleep(Duration::from_millis(100));
        }
        work.join().map_err(|_| anyhow!("the run has panicked"))?
    })
}

/// Checks nothing but the quorum after each boot. With `at_once` above 1, it downloads on all nodes first.
fn by_script(lab: &Lab, args: &Args, delay: &str, at_once: u8) -> Result<()> {
    if at_once > 1 {
        lab.on_every_host(|host| host.sh(DOWNLOAD).map(drop))?;
    }
    // Each node sends the guests that it has, so the two targets send theirs back side by side.
    let migrate = |host: &Host<'_>, ids: &str, target: &str| {
        let each =
            format!("{delay} xargs -r -P{at_once} -n1 sh -c 'qm migrate $0 {target} --online 1'");
        let own = format!(
            "for id in {ids}; do test ! -e /etc/pve/local/qemu-server/$id.conf || echo $id; done"
        );
        host.sh(&format!("{own} | {each}")).map(drop)
    };
    for (at, name) in NODES.into_iter().enumerate() {
        let host = lab.host(name)?;
        let ids = guests(at, args);
        let others = [NODES[(at + 1) % 3], NODES[(at + 2) % 3]];
        migrate(
            &host,
            &ids,
            &format!("$(test $(($0 % 2)) = 0 && echo {} || echo {})", others[0], others[1]),
        )?;
        if at_once == 1 {
            host.sh(DOWNLOAD)?;
        }
        host.sh("apt-get --yes dist-upgrade; systemctl --no-block reboot")?;
        wait_until(SOON, "the reboot", || {
            matches!(host.is_on(), Ok(false)).then_some(()).ok_or(String::new())
        })?;
        host.boot()?;
        host.sh("timeout 120 sh -c 'until touch /etc/pve/probe; do sleep 0.1; done'")?;
        if at_once > 1 {
            lab.on_every_host(|other| {
                if other.name() == name { Ok(()) } else { migrate(other, &ids, name) }
            })?;
        } else {
            others.into_iter().try_for_each(|other| migrate(&lab.host(other)?, &ids, name))?;
        }
        let home = host.sh("ls /run/qemu-server/*.pid | wc -l")?;
        ensure!(home.trim() == args.guests.to_string(), "{name} runs {home} guests");
    }
    Ok(())
}
