//! Shared helpers for querying the API server, waiting, and reading each host's record of quorum
//! and membership.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use pvecm_e2e::lab::{Lab, Options};
use pvecm_e2e::record::Record;
use pvecm_e2e::steps::status;
use pvecm_e2e::wait::wait_until;
use pvecm_e2e::{Host, Release, command};
use serde_json::{Value, json};

/// The cluster of the samples.
pub const CLUSTER: &str = "three-nodes";

/// The hosts of the samples.
pub const HOSTS: [&str; 3] = ["n1", "n2", "n3"];

/// A script that succeeds if /etc/pve is mounted and writable. It never writes to the bare mount
/// point, because pmxcfs could then not start. A directory from a failed attempt does not fail the
/// next one.
pub const WRITES: &str =
    "(cd /etc/pve && test -L local && mkdir -p up-$(hostname) && rmdir up-$(hostname))";

/// A command that runs in the lab's control network.
pub fn in_lab(lab: &Lab, program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new("nsenter");
    command.args(["-t", &lab.supervisor().pid().to_string(), "-n", "--"]).arg(program);
    command
}

/// A complete lab of three hosts: operator running, agents enrolled, no cluster yet.
pub fn lab(name: &str) -> Result<Lab> {
    Lab::up(Options::scenario(name), &mut |_| ())
}

/// A lab whose hosts form one cluster on link 0.
pub fn formed_of(name: &str, hosts: u8) -> Result<Lab> {
    let lab = Lab::up(Options { hosts, ..Options::scenario(name) }, &mut |_| ())?;
    apply(&lab, &cluster_of(&lab, &json!([{"number": 0, "network": "10.50.0.0/24"}])))?;
    wait_ready(&lab, Duration::from_secs(120))?;
    Ok(lab)
}

/// A lab whose three hosts form the sample cluster on link 0. It has the default policies, because those
/// of the sample would outlast the specs that a scenario applies under another field manager.
pub fn formed(name: &str) -> Result<Lab> {
    let lab = lab(name)?;
    let mut cluster = with_links(&json!([{"number": 0, "network": "10.50.0.0/24"}]));
    cluster["spec"]["rollout"] = json!({});
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, cluster.to_string())?;
    kubectl(&lab, &["apply", "-f", &file.path().display().to_string()])?;
    wait_ready(&lab, Duration::from_secs(60))?;
    Ok(lab)
}

/// Whether hosts of this release cannot run this machine's binaries. If so, it reports the test as
/// skipped.
pub fn is_skipped_on(release: Release) -> Result<bool> {
    let Some(why) = release.incompatibility()? else { return Ok(false) };
    report_skipped(&why);
    Ok(true)
}

/// Prints the line by which xtask counts the running test as skipped, and not as passed.
pub fn report_skipped(why: &str) {
    println!("\nskipped: {}: {why}", std::thread::current().name().unwrap_or("a scenario"));
}

/// Milliseconds since 1970, the recorders' clock.
pub fn now_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.map_or(0, |passed| u64::try_from(passed.as_millis()).unwrap_or(u64::MAX))
}

/// Runs kubectl and expects it to succeed.
pub fn kubectl(lab: &Lab, arguments: &[&str]) -> Result<String> {
    let output = match lab.control_plane() {
        Ok(control_plane) => control_plane.kubectl(arguments)?,
        Err(_the_server_is_on_a_node) => {
            lab.host("n1")?.exec(&[&["kubectl"], arguments].concat())?
        }
    };
    ensure!(output.success(), "kubectl {}: {}", arguments.join(" "), output.stderr.trim());
    Ok(output.stdout)
}

/// One object, or a list of them, as JSON.
pub fn get(lab: &Lab, what: &[&str]) -> Result<Value> {
    let text = kubectl(lab, &[&["get", "-o", "json"], what].concat())?;
    serde_json::from_str(&text).context("kubectl did not print JSON")
}

/// Applies a file of manifests/samples as a user would.
pub fn apply_sample(lab: &Lab, file: &str) -> Result<String> {
    let path = format!("{}/../../manifests/samples/{file}", env!("CARGO_MANIFEST_DIR"));
    kubectl(lab, &["apply", "-f", &path])
}

/// The sample cluster with these links.
pub fn with_links(links: &Value) -> Value {
    cluster(&HOSTS, links)
}

/// The sample cluster with a second link.
pub fn two_links() -> Value {
    with_links(&json!([
        {"number": 0, "network": "10.50.0.0/24"}, {"number": 1, "network": "10.51.0.0/24"},
    ]))
}

/// Allows each link 100 ms, because a host with its own kernel answers late while it starts a process.
/// Such a host also needs the product's default timeout, where the other scenarios shorten it.
pub fn for_own_kernels(mut spec: Value) -> Value {
    if let Some(rollout) = spec["spec"]["rollout"].as_object_mut() {
        rollout.remove("confirmTimeoutSeconds");
    }
    for link in spec["spec"]["links"].as_array_mut().into_iter().flatten() {
        link["limits"] = json!({"roundTripMillis": 100});
    }
    spec
}

/// A cluster of all hosts of a lab with these links.
pub fn cluster_of(lab: &Lab, links: &Value) -> Value {
    let hosts = lab.hosts();
    let nodes = hosts.iter().filter(|host| !host.is_witness());
    cluster(&nodes.map(Host::name).collect::<Vec<_>>(), links)
}

/// A scenario with this spec sees only the changes that it asks for. The samples have the defaults.
fn cluster(names: &[&str], links: &Value) -> Value {
    let rollout = json!({"confirmTimeoutSeconds": 10, "highAvailability": "RequireIdle", "removedSettings": "Keep"});
    let nodes: Vec<Value> = names.iter().map(|name| json!({"name": name})).collect();
    json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
        "metadata": {"name": CLUSTER, "namespace": "pve"},
        "spec": {"nodes": nodes, "links": links, "rollout": rollout, "repairs": {"enabled": false}},
    })
}

/// Watches objects, because polling would miss short-lived states. Each state is rendered with a
/// jsonpath template and parsed with `read`, which may skip it.
pub fn watch<T: Send + 'static>(
    lab: &Lab,
    what: &str,
    template: &str,
    read: impl Fn(&str) -> Option<T> + Send + 'static,
) -> Result<Receiver<T>> {
    let format = format!("jsonpath={template}");
    let mut kubectl =
        lab.control_plane()?.kubectl_command(&["get", what, "--watch", "-o", &format])?;
    let mut kubectl = kubectl.stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
    let lines = BufReader::new(kubectl.stdout.take().context("kubectl has no stdout")?).lines();
    let (sender, receiver) = channel();
    // The thread ends with the lab, when the API server closes the watch.
    std::thread::spawn(move || {
        for state in lines.map_while(Result::ok).filter_map(|line| read(&line)) {
            let _ignored = sender.send(state);
        }
        let _ended = kubectl.wait();
    });
    Ok(receiver)
}

/// Applies an object as a user would, on standard input.
pub fn apply(lab: &Lab, object: &Value) -> Result<()> {
    lab.control_plane()?.apply(object)
}

/// Applies an object under kubectl's own field manager. The plugin edits no spec that another tool manages.
pub fn apply_editable(lab: &Lab, object: &Value) -> Result<()> {
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, object.to_string())?;
    kubectl(lab, &["apply", "--server-side", "-f", &file.path().display().to_string()]).map(drop)
}

/// Waits with `kubectl wait` until the cluster is ready, and returns how long that took.
pub fn wait_ready(lab: &Lab, deadline: Duration) -> Result<Duration> {
    let began = Instant::now();
    let target = format!("pvecluster/{CLUSTER}");
    let timeout = format!("--timeout={}s", deadline.as_secs());
    let waited = kubectl(lab, &["wait", &target, "--for=condition=Ready", &timeout]);
    waited.with_context(|| explain(lab).unwrap_or_else(|error| format!("{error:#}")))?;
    Ok(began.elapsed())
}

/// Collects diagnostics for a cluster that does not become ready.
fn explain(lab: &Lab) -> Result<String> {
    // The most useful part comes first, because a test run's summary only repeats the beginning.
    let mut text = String::new();
    for kind in ["Ready", "Stalled", "HostsConnected"] {
        let (status, reason, message) = condition(lab, kind)?;
        text.push_str(&format!("{kind} {status}, {reason}: {message}\n"));
    }
    text.push_str(&journals(lab, 12));
    text.push_str(&kubectl(lab, &["get", "pve", "-o", "wide"])?);
    text.push_str(&kubectl(lab, &["get", "pvecluster", CLUSTER, "-o", "yaml"])?);
    text.push_str(&journals(lab, 300));
    Ok(text)
}

/// Returns the last journal lines of the agent, corosync and pmxcfs. The newest host comes first,
/// because a joining host fails most often.
pub fn journals(lab: &Lab, lines: u16) -> String {
    let mut text = String::new();
    for host in lab.hosts().iter().rev().filter(|host| !host.is_witness()) {
        let units = "journalctl -u pvecm-agent -u corosync -u pve-cluster -o short-precise";
        let journal = host.sh(&format!("{units} -n {lines}"));
        let journal = journal.unwrap_or_else(|error| format!("{error:#}"));
        text.push_str(&format!("\nend of the journal of {}:\n{journal}\n", host.name()));
    }
    text
}

/// A condition of the cluster: status, reason, message.
pub fn condition(lab: &Lab, kind: &str) -> Result<(String, String, String)> {
    Ok(status::condition(&get(lab, &["pvecluster", CLUSTER])?, kind))
}

/// Waits until a condition of the cluster has this reason.
pub fn wait_reason(lab: &Lab, kind: &str, reason: &str) -> Result<()> {
    let expected =
        format!("--for=jsonpath={{.status.conditions[?(@.type==\"{kind}\")].reason}}={reason}");
    let waited = kubectl(lab, &["wait", "pvecluster", CLUSTER, &expected, "--timeout=120s"]);
    waited.map(drop).with_context(|| explain(lab).unwrap_or_else(|error| format!("{error:#}")))
}

/// Waits until the cluster is stalled for this reason and returns the message.
pub fn wait_stalled(lab: &Lab, reason: &str) -> Result<String> {
    wait_stalled_with(lab, reason, &[])
}

/// Like [`wait_stalled`], until the message has all `parts`. It grows as more hosts report.
pub fn wait_stalled_with(lab: &Lab, reason: &str, parts: &[&str]) -> Result<String> {
    wait_until(Duration::from_secs(30), &format!("Stalled, reason {reason} {parts:?}"), || {
        let seen = condition(lab, "Stalled").map_err(|error| format!("{error:#}"))?;
        let is_complete = seen.1 == reason && parts.iter().all(|part| seen.2.contains(part));
        if seen.0 == "True" && is_complete { Ok(seen.2) } else { Err(format!("{seen:?}")) }
    })
}

/// The cluster's `PveChange` objects, in the order of their numbers.
pub fn changes(lab: &Lab) -> Result<Vec<Value>> {
    let mut list = get(lab, &["pvechanges"])?["items"].as_array().cloned().unwrap_or_default();
    list.sort_by_key(|change| change["spec"]["number"].as_i64());
    Ok(list)
}

/// Reads a host's recorder log.
pub fn record(lab: &Lab, host: &str) -> Result<Record> {
    Record::parse(&lab.host(host)?.run(&["cat", RECORD_FILE])?)
}

/// The problems other than risks in a list of the cluster's status.
pub fn faults(lab: &Lab, list: &str) -> Result<Vec<Value>> {
    Ok(status::faults(&get(lab, &["pveclusters"])?, list))
}

/// Checks that these hosts work together, whatever the product says. Each lab does that by itself
/// at its end, if its cluster is Ready.
pub fn judge(lab: &Lab, names: &[&str]) -> Result<()> {
    let hosts = names.iter().map(|name| lab.host(name)).collect::<Result<Vec<_>>>()?;
    pvecm_e2e::judge::examine(lab.state(), &hosts)
}

/// Checks that no problem has ever been listed.
pub fn assert_no_alarm(lab: &Lab) -> Result<()> {
    let listed = [faults(lab, "problems")?, faults(lab, "problemHistory")?].concat();
    ensure!(listed.is_empty(), "a false alarm: {}", json!(listed));
    Ok(())
}

/// Checks that no write to /etc/pve has ever been listed as lost, and that no history has one.
pub fn assert_no_lost_write(lab: &Lab) -> Result<()> {
    let listed = json!([faults(lab, "problems")?, faults(lab, "problemHistory")?]).to_string();
    let is_listed = listed.contains("ChangesLost") || listed.contains("FilesDeleted");
    ensure!(!is_listed, "a false report of a loss: {listed}");
    // The status follows the histories only after some seconds, and leaves out standalone hosts.
    for host in lab.hosts() {
        let status = host.run(&["pvecm-agent", "files", "status"])?;
        let has_none = status.lines().any(|line| line == "Lost writes     0");
        ensure!(has_none, "a false loss in the history on {}:\n{status}", host.name());
    }
    Ok(())
}

/// Checks that every host stayed quorate and writable in the same membership since `from`.
pub fn assert_undisturbed(lab: &Lab, from: u64) -> Result<()> {
    undisturbed(lab, &lab.hosts().iter().map(Host::name).collect::<Vec<_>>(), from)
}

/// Like [`assert_undisturbed`], for some of the hosts.
pub fn undisturbed(lab: &Lab, hosts: &[&str], from: u64) -> Result<()> {
    hosts.iter().try_for_each(|host| undisturbed_but_for(lab, host, from, &[]))
}

/// Checks that a host stayed quorate and writable, and saw exactly these memberships.
pub fn undisturbed_but_for(lab: &Lab, host: &str, from: u64, expected: &[&[u32]]) -> Result<()> {
    let until = now_ms();
    let record = record(lab, host)?;
    // The log tells a stalled machine from a fault of the change.
    let log = || {
        let read = format!("journalctl -u corosync -o short-unix --since @{}", from / 1000);
        lab.host(host).and_then(|host| host.sh(&read)).unwrap_or_default()
    };
    let lost = record.quorum_gaps(from, until);
    ensure!(lost.is_empty(), "{host} lost quorum: {lost:?}\n{}", log());
    let read_only = record.read_only_gaps(from, until);
    ensure!(read_only.is_empty(), "{host}: /etc/pve was read-only: {read_only:?}");
    let moved = record.membership_changes(from, until);
    let members: Vec<&[u32]> = moved.iter().map(|change| change.members.as_slice()).collect();
    ensure!(members == expected, "{host} saw the memberships {moved:?}\n{}", log());
    Ok(())
}

/// Like `assert_undisturbed`, for a change of the cipher or authkey. On a busy machine corosync may
/// drop the host that reloads last. The stage is then rolled back and retried, and the other hosts
/// must keep quorum.
pub fn assert_all_followed_or_one_was_late(lab: &Lab, began: u64) -> Result<()> {
    let rolled_back =
        changes(lab)?.iter().any(|change| change["status"]["outcome"] == "RolledBack");
    if !rolled_back {
        return assert_undisturbed(lab, began);
    }
    let now = now_ms();
    let mut without = BTreeMap::new();
    for host in HOSTS {
        let gaps = record(lab, host)?.quorum_gaps(began, now);
        if !gaps.is_empty() {
            without.insert(host, gaps.iter().map(|gap| gap.to_ms - gap.from_ms).sum::<u64>());
        }
    }
    println!("a stage was rolled back and retried; milliseconds without quorum: {without:?}");
    ensure!(without.len() <= 1, "{without:?} lost quorum");
    Ok(())
}

/// Returns the current corosync.conf. Fails unless it is identical in /etc/pve and on disk on every
/// host.
pub fn current_conf(lab: &Lab) -> Result<String> {
    let first = lab.host(HOSTS[0])?.run(&["cat", "/etc/pve/corosync.conf"])?;
    for host in lab.hosts() {
        for path in ["/etc/pve/corosync.conf", "/etc/corosync/corosync.conf"] {
            let text = host.run(&["cat", path])?;
            let host = host.name();
            ensure!(text == first, "{path} on {host} differs:\n{text}\nfrom n1's\n{first}");
        }
    }
    Ok(first)
}

/// A value of the running daemon, as cmap prints it; empty where the key is missing.
pub fn cmap(lab: &Lab, host: &str, key: &str) -> Result<String> {
    let output = lab.host(host)?.exec(&["corosync-cmapctl", "-g", key])?.stdout;
    Ok(output.trim().rsplit_once(" = ").map(|(_, value)| value.to_owned()).unwrap_or_default())
}

/// Returns a knet statistic of a host by peer: `stats.knet.node<peer>.link<link>.<key>`.
pub fn knet(lab: &Lab, host: &str, link: u8, key: &str) -> Result<Vec<(u32, u64)>> {
    let printed = lab.host(host)?.run(&["corosync-cmapctl", "-m", "stats"])?;
    let own = host.trim_start_matches('n').parse::<u32>()?;
    let statistic = |(name, value): (String, String)| {
        let peer = name.strip_prefix("stats.knet.node")?;
        let peer: u32 = peer.strip_suffix(&format!(".link{link}.{key}"))?.parse().ok()?;
        (peer != own).then_some((peer, value.parse().ok()?))
    };
    let mut statistics: Vec<_> = cmap_table(&printed).into_iter().filter_map(statistic).collect();
    statistics.sort_unstable();
    Ok(statistics)
}

/// A map as corosync's tool prints it: `key (type) = value`.
pub fn cmap_table(printed: &str) -> BTreeMap<String, String> {
    let row = |line: &str| {
        let (key, rest) = line.split_once(" (")?;
        Some((key.to_owned(), rest.split_once(") = ")?.1.to_owned()))
    };
    printed.lines().filter_map(row).collect()
}

/// Waits until a link is connected between every pair of hosts, as every host sees it.
pub fn wait_connected(lab: &Lab, link: u8, deadline: Duration) -> Result<Duration> {
    let began = Instant::now();
    wait_until(deadline, &format!("link {link} connected on every pair"), || {
        let hosts = lab.hosts();
        for host in hosts.iter().map(Host::name) {
            let peers = knet(lab, host, link, "connected").map_err(|error| format!("{error:#}"))?;
            let up = peers.iter().filter(|(_, connected)| *connected == 1).count();
            if up != hosts.len() - 1 {
                return Err(format!("{host} sees {peers:?}"));
            }
        }
        Ok(())
    })?;
    Ok(began.elapsed())
}

/// A process on n2 that holds one of Proxmox VE's locks.
pub struct ForeignLock {
    holder: Child,
    path: &'static str,
}

impl ForeignLock {
    pub fn take(lab: &Lab, path: &'static str) -> Result<Self> {
        let keep = format!("mkdir {path}; while test -d {path}; do touch -c {path}; sleep 1; done");
        let mut holder = lab.host("n2")?.command(&["timeout", "120", "sh", "-c", &keep])?;
        let lock = Self { holder: holder.spawn()?, path };
        wait_until(Duration::from_secs(40), "the foreign lock", || {
            let held = lab.host("n1").and_then(|host| host.run(&["test", "-d", path]));
            held.map(drop).map_err(|error| format!("{error:#}"))
        })?;
        Ok(lock)
    }

    pub fn give_back(mut self, lab: &Lab) -> Result<()> {
        self.holder.kill()?;
        self.holder.wait()?;
        lab.host("n2")?.run(&["rmdir", self.path]).map(drop)
    }
}

/// The first shell block below a heading of a guide.
pub fn script_under(guide: &'static str, heading: &str) -> Result<&'static str> {
    let block = guide.split_once(heading).and_then(|(_, rest)| rest.split_once("```sh\n"));
    let (script, _) = block
        .and_then(|(_, rest)| rest.split_once("```"))
        .with_context(|| format!("the guide has no commands under `{heading}`"))?;
    Ok(script)
}

/// Waits until a script succeeds on a host.
pub fn wait_for(lab: &Lab, name: &str, script: &str) -> Result<()> {
    let host = lab.host(name)?;
    wait_until(Duration::from_secs(150), &format!("`{script}` on {name}"), || {
        host.sh(script).map(drop).map_err(|error| format!("{error:#}"))
    })
}

/// A script that starts a container with these lines as its configuration. `pct create` would need a template.
pub fn start_container(id: u32, lines: &str) -> String {
    format!("printf '{lines}\\n' > /etc/pve/local/lxc/{id}.conf; pct start {id}")
}

/// The file of each host's recorder.
pub const RECORD_FILE: &str = "/var/log/pvecm-recorder.jsonl";

/// Deletes the directory of a running node. Its LRM writes `lrm_status` there every five seconds, and
/// a write between `rm`'s listing and its `rmdir` makes one attempt fail.
pub fn delete_node_directory(host: &Host<'_>, node: &str) -> Result<()> {
    let delete = format!("rm -r /etc/pve/nodes/{node}");
    host.sh(&format!("{delete} || {delete} || {delete}")).map(drop)
}

/// A public key for an outside copy. Its private key is not kept.
pub fn new_recipient() -> Result<String> {
    let key = command::run(&mut Command::new("age-keygen"))?;
    let recipient = key.split_whitespace().find(|word| word.starts_with("age1"));
    Ok(recipient.context("age-keygen has printed no recipient")?.to_owned())
}
