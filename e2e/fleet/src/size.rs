//! Times the history, the status and the outside copy on three nodes with many or large files in /etc/pve.
//! The storage of the copies is a tmpfs.

use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use pvecm_e2e::{Host, Lab, Options, agents, binaries, command, wait_until};

use crate::history::bash;
use crate::process::Process;
use crate::row;
use crate::sample_cluster::form;

/// `guest ID MEMORY` prints a configuration of about 700 bytes.
const GUEST: &str = r#"guest() {
    printf 'agent: 1\nboot: order=scsi0;net0\ncores: 4\ncpu: x86-64-v2-AES\nmemory: %s\n' "$2"
    printf 'meta: creation-qemu=10.0.2,ctime=17%08d\nname: guest-%s.example.net\n' "$1" "$1"
    printf 'net%s: virtio=BC:24:11:0%s:%02X:%02X,bridge=vmbr0,firewall=1,tag=20\n' \
        0 0 $(($1 / 256)) $(($1 % 256)) 1 1 $(($1 / 256)) $(($1 % 256))
    printf 'numa: 0\nostype: l26\nscsihw: virtio-scsi-single\nsockets: 1\ntags: production;web\n'
    printf 'scsi%s: nas:%s/vm-%s-disk-%s.qcow2,discard=on,iothread=1,size=32G,ssd=1\n' 0 "$1" "$1" 0 1 "$1" "$1" 1
    printf 'smbios1: uuid=6f1c2b9e-41d7-4c55-9a0e-%012d\nvmgenid: 0d9a7c3e-5b1f-4e82-8c6d-%012d\n' "$1" "$1"
}"#;
const EDITED: &str = "/etc/pve/nodes/n1/qemu-server/102.conf";
const TAR: &str = "tar -czf /mnt/peer.tgz --exclude=lrm_status* /etc/pve/nodes || test $? = 1";

/// What /etc/pve has.
#[derive(Debug, Clone, Copy)]
enum Case {
    Guests(u32),
    /// One guest has 300 snapshots, and 720 versions.
    Snapshots,
    /// 120 files of 1 MiB that cannot be compressed.
    Full,
}

fn case(text: &str) -> Result<Case> {
    Ok(match text {
        "snapshots" => Case::Snapshots,
        "full" => Case::Full,
        number => Case::Guests(number.parse()?),
    })
}

/// The options of `size`.
#[derive(Debug, Clone, clap::Args)]
pub struct Args {
    /// Numbers of guests, `snapshots` for one guest with 300 snapshots and 720 versions, or `full`.
    #[arg(long, value_delimiter = ',', value_parser = case, default_value = "500,5000,20000,snapshots,full")]
    cases: Vec<Case>,
    /// Use the debug agent. It builds faster, but its figures are not representative.
    #[arg(long)]
    debug: bool,
}

pub fn measure(args: &Args) -> Result<()> {
    for case in &args.cases {
        let lab = Lab::up(Options::scenario("bench-size"), &mut |_| ())?;
        form(&lab)?;
        let host = lab.host("n1")?;
        fill(&host, *case)?;
        let build = if args.debug { "debug" } else { "release" };
        row(&format!("{case:?}, {build} agent"), "target", "measured");
        time_history(&host, *case)?;
        time_status(&lab)?;
        time_copy(&host)?;
        let agents = lab.hosts().into_iter().map(|host| Ok(Process::agent(host)?.memory()?.1));
        let peak = agents.collect::<Result<Vec<f64>>>()?.into_iter().fold(0.0, f64::max);
        row("  the agents' peak memory", "40 MiB", &format!("{peak:.1} MiB"));
        time_restore(&lab)?;
    }
    Ok(())
}

fn fill(host: &Host<'_>, case: Case) -> Result<()> {
    let guests = match case {
        Case::Guests(count) => count,
        Case::Snapshots | Case::Full => 30,
    };
    let more = match case {
        Case::Guests(_) => String::new(),
        // A command records each version at once.
        Case::Snapshots => format!(
            "own=$(guest 102 2048); for n in {{1..1020}}; do printf '\\n[hourly%04d]\\n%s\\n' $n \"$own\"; done > /run/all
             lines=$(($(wc -l < /run/all) / 1020))
             for n in {{0..719}}; do
               (echo \"$own\"; sed -n $((n * lines + 1)),$(((n + 300) * lines))p /run/all) > /run/one
               cp /run/one {EDITED}.tmp.1; mv {EDITED}.tmp.1 {EDITED}; pvecm-agent files status > /dev/null
             done"
        ),
        Case::Full => "for n in {1..120}; do head -c 1M /dev/urandom > /run/one; cp /run/one /etc/pve/local/$n; done"
            .to_owned(),
    };
    let script = format!(
        "{GUEST}
         mount -t tmpfs nas /mnt; printf 'nfs: nas\\n\\tpath /mnt\\n\\tserver 192.0.2.9\\n\\tnodes n1\\n' > /etc/pve/storage.cfg
         for ((id = 100; id < 100 + {guests}; id++)); do
           text=$(guest $id 2048); echo \"$text\" > /etc/pve/nodes/n$((id % 3 + 1))/qemu-server/$id.conf
         done
         {more}
         pvecm-agent files status"
    );
    bash(host, &script).map(drop)
}

/// Prints the median of some runs. `prepare` comes before each, and is not timed.
fn time(
    name: &str,
    runs: usize,
    prepare: impl Fn() -> Result<()>,
    run: impl Fn() -> Result<String>,
) -> Result<()> {
    let mut times = Vec::new();
    for _ in 0..runs {
        prepare()?;
        let began = Instant::now();
        run().with_context(|| name.to_owned())?;
        times.push(began.elapsed());
    }
    times.sort_unstable();
    row(&format!("  {name}"), "", &format!("{:.2} s", times[runs / 2].as_secs_f64()));
    Ok(())
}

fn time_script(
    host: &Host<'_>,
    name: &str,
    runs: usize,
    prepare: &str,
    script: &str,
) -> Result<()> {
    time(
        name,
        runs,
        || bash(host, prepare).map(drop),
        || bash(host, &format!("({script}) > /dev/null")),
    )
}

fn time_history(host: &Host<'_>, case: Case) -> Result<()> {
    time_script(host, "files log", 3, "true", "pvecmctl files log")?;
    time_script(host, "files log of one guest", 3, "true", "pvecmctl files log 102")?;
    let edit = format!(
        "sed 1,/^memory/s/^memory.*/memory:\\ 16/ {EDITED} > /run/one; cp /run/one {EDITED}.tmp.1
         mv {EDITED}.tmp.1 {EDITED}; pvecmctl files status"
    );
    time_script(host, "files restore of one guest", 3, &edit, "pvecmctl files restore 102 --yes")?;
    if let Case::Guests(_) = case {
        let directory = "/etc/pve/nodes/n3/qemu-server";
        let delete =
            format!("cp -r {directory} /run/saved; rm -r {directory}; pvecmctl files status");
        time_script(
            host,
            "cp of a node's guests into /etc/pve",
            1,
            &delete,
            &format!("cp -r /run/saved {directory}"),
        )?;
        let delete = format!(
            "pvecmctl files log -n 1 -o json | sed -n 's/.*\"version\": \\([0-9]*\\).*/\\1/p' > /run/version
             rm -r {directory}; pvecmctl files status"
        );
        let restore =
            format!("pvecmctl files restore {directory} --version $(cat /run/version) --yes");
        time_script(host, "files restore of them", 1, &delete, &restore)?;
    }
    Ok(())
}

/// A program of this machine in the lab's network, with the administrator's kubeconfig.
fn in_lab(lab: &Lab, program: impl AsRef<std::ffi::OsStr>) -> Result<Command> {
    let mut command = Command::new("nsenter");
    command.args(["-t", &lab.supervisor().pid().to_string(), "-n", "--"]);
    command.args(["setpriv", "--pdeathsig", "TERM"]).arg(program);
    command.env("KUBECONFIG", lab.control_plane()?.kubeconfig());
    Ok(command)
}

fn time_status(lab: &Lab) -> Result<()> {
    let plugin = binaries::find("kubectl-pvecm")?;
    time("status", 3, || Ok(()), || command::run(in_lab(lab, &plugin)?.arg("status")))?;
    let mut page = in_lab(lab, &plugin)?
        .args(["ui", "three-nodes"])
        .stderr(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()?;
    let lines = BufReader::new(page.stdout.take().context("it has no output")?).lines();
    let url =
        lines.map_while(Result::ok).find_map(|line| Some(line[line.find("http://")?..].to_owned()));
    let cookies = tempfile::NamedTempFile::new()?;
    let get = |url: &str| {
        let mut curl = in_lab(lab, "curl")?;
        curl.args([
            "--silent",
            "--fail",
            "--location",
            "--noproxy",
            "*",
            "--write-out",
            "%{url_effective}",
        ]);
        curl.args(["--output", "/dev/null", "--cookie"]).arg(cookies.path());
        command::run(curl.arg("--cookie-jar").arg(cookies.path()).arg(url))
    };
    let timed = url.context("the page has printed no address").and_then(|url| {
        let cluster = get(&url)?;
        time("the cluster's page", 3, || Ok(()), || get(&cluster))?;
        time("the guests' page", 3, || Ok(()), || get(&cluster.replace("/status", "/guests")))
    });
    page.kill()?;
    page.wait()?;
    timed
}

fn time_copy(host: &Host<'_>) -> Result<()> {
    // The agent's own writes would disturb the times.
    bash(
        host,
        "systemctl mask --runtime pvecm-agent-copy; pvecm-agent copy enable nas --sheet /mnt/sheet.txt",
    )?;
    time_script(host, "tar -cz of the nodes' directories", 3, "true", TAR)?;
    let edit = "echo $SRANDOM > /etc/pve/edit";
    time_script(host, "copy write with its rehearsal", 1, edit, "pvecmctl copy write")?;
    time_script(host, "copy write alone", 3, edit, "pvecm-agent copy write --quiet")?;
    time_script(
        host,
        "copy verify with its rehearsal",
        1,
        "true",
        "pvecmctl copy verify /mnt --sheet /mnt/sheet.txt",
    )?;
    let peak = bash(
        host,
        &format!(
            "{edit}; pvecm-agent copy write > /dev/null & pid=$!
             while now=$(grep VmHWM /proc/$pid/status); do peak=$now; pause 0.02; done 2> /dev/null
             wait $pid; echo ${{peak//[^0-9]/}}"
        ),
    )?;
    let peak: f64 = peak.trim().parse()?;
    row("  the peak memory of copy write", "128 MiB", &format!("{:.1} MiB", peak / 1024.0));
    Ok(())
}

/// Loses all nodes, and restores the newest copy on a new n1.
fn time_restore(lab: &Lab) -> Result<()> {
    let host = lab.host("n1")?;
    let on_host = |path: &str| anyhow::Ok(format!("/proc/{}/root{path}", host.leader()?));
    bash(&host, "cp $(ls -t /mnt/pvecm-copies/*/* | head -1) /mnt/copy.tar")?;
    let copy = std::fs::read(on_host("/mnt/copy.tar")?)?;
    let sheet = std::fs::read(on_host("/mnt/sheet.txt")?)?;
    crate::sample_cluster::kubectl(lab, &["delete", "pvecluster", "--all"])?;
    lab.hosts().iter().try_for_each(Host::crash)?;
    lab.wipe("n1")?;
    host.boot()?;
    agents::put(&host, &binaries::package()?)?;
    std::fs::write(on_host("/root/copy.tar")?, copy)?;
    std::fs::write(on_host("/root/sheet.txt")?, sheet)?;
    wait_until(Duration::from_secs(60), "/etc/pve", || {
        host.sh("test -s /etc/pve/local/pve-ssl.pem").map(drop).map_err(|error| error.to_string())
    })?;
    let restore = "pvecmctl copy restore /root/copy.tar --sheet /root/sheet.txt --yes";
    time_script(&host, "copy restore", 1, "true", restore)?;
    time_script(
        &host,
        "copy release-guests --dry-run",
        1,
        "true",
        "pvecmctl copy release-guests --dry-run",
    )?;
    let peak = Process::agent(host)?.memory()?.1;
    row("  the agent's peak memory after the restore", "40 MiB", &format!("{peak:.1} MiB"));
    Ok(())
}
