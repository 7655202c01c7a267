//! `kubectl pvecm hosts`: lists the hosts.

use jiff::Timestamp;
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};
use pvecm_core::situation::freshness::Freshness;
use pvecm_crds::PveHost;
use pvecm_crds::condition::kind;
use pvecm_crds::convert::host_view_or_unreadable;
use pvecm_crds::decode::Decoded;
use pvecm_crds::host::{FileView, HaState, PveHostStatus, Role};

use crate::commands::cluster_arg::ClusterArg;
use crate::connection::Connection;
use crate::exit::Verdict;
use crate::output::{Listing, Text, age, note, print_listing, select_columns};
use crate::source::live::{self, is_connected};
use crate::source::liveness;

/// The arguments of `hosts`.
#[derive(Debug, clap::Args)]
#[command(mut_arg("cluster_argument", |it| it.help("List only the hosts of this cluster")))]
pub struct Args {
    #[command(flatten)]
    cluster: ClusterArg,
    /// List the hosts of every namespace.
    #[arg(short = 'A', long)]
    all_namespaces: bool,
    /// The output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Listing,
}

/// Prints the hosts.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let Args { cluster, all_namespaces, output } = args;
    let (client, namespace) = connection.connect().await?;
    let api: Api<Decoded<PveHost>> = if *all_namespaces {
        Api::all(client.clone())
    } else {
        Api::namespaced(client.clone(), &namespace)
    };
    let listed = live::list(&api, &ListParams::default()).await?;
    let is_selected = |host: &PveHost| cluster.name().is_none_or(|it| cluster_of(host) == Some(it));
    let hosts: Vec<_> = listed.into_iter().filter(is_selected).collect();
    let outage = liveness::outage_if_known(&client, None).await;
    let is_table = matches!(output, Listing::Text | Listing::Wide);
    liveness::warn(outage.as_deref(), is_table)?;
    if is_table && hosts.is_empty() && !all_namespaces {
        note(live::no_host(&namespace));
    }
    // The table names an unreadable host in its row. Output for programs has only fully decoded
    // objects.
    let hosts = if is_table { hosts } else { live::readable(hosts) };
    let rows = || rows(&hosts, outage.is_some(), Timestamp::now());
    print_listing(*output, &hosts, |wide| table(rows(), wide, *all_namespaces))?;
    Ok(Verdict::Fine)
}

/// The `PveCluster` that manages a host.
fn cluster_of(host: &PveHost) -> Option<&str> {
    Some(host.status.as_ref()?.cluster.as_ref()?.name.as_str())
}

const COLUMNS: [&str; 14] = [
    "NAMESPACE",
    "NAME",
    "ROLE",
    "CLUSTER",
    "CONNECTED",
    "CONFIG",
    "HA",
    "GUESTS",
    "COROSYNC",
    "PVE-CLUSTER",
    "AGENT",
    "TOKEN",
    "ADDRESSES",
    "MESSAGE",
];

/// The column CONNECTED, which only a running operator keeps current.
const FROM_OPERATOR: usize = 4;
/// The columns CONFIG, HA and GUESTS, which describe the running host.
const FROM_RUNNING_HOST: [usize; 3] = [5, 6, 7];

fn table(rows: Vec<[String; 14]>, wide: bool, all_namespaces: bool) -> Text {
    let is_shown = |column: &str| match column {
        "NAMESPACE" => all_namespaces,
        "GUESTS" | "COROSYNC" | "PVE-CLUSTER" | "AGENT" | "TOKEN" | "ADDRESSES" => wide,
        _ => true,
    };
    let (header, rows) = select_columns(COLUMNS, rows, is_shown);
    let mut text = Text::default();
    if wide {
        text.wide_table(header, &rows);
    } else {
        text.table(header, &rows);
    }
    text
}

/// Values that may be outdated are shown as `?`.
fn rows(hosts: &[PveHost], lacks_operator: bool, now: Timestamp) -> Vec<[String; 14]> {
    let view = |host| host_view_or_unreadable(host, is_connected(host), now, "");
    let mut rows = Vec::new();
    // The API server sorts by namespace. Only hosts of one cluster can share a ring.
    for hosts in hosts.chunk_by(|one, next| one.metadata.namespace == next.metadata.namespace) {
        let views: Vec<_> = hosts.iter().map(view).collect();
        for (host, view) in hosts.iter().zip(&views) {
            let peers =
                hosts.iter().zip(&views).filter(|(it, _)| cluster_of(it) == cluster_of(host));
            let freshness = view.freshness(peers.map(|(_, view)| view));
            let mut row = row(host, freshness, now);
            let outdated =
                FROM_RUNNING_HOST.into_iter().filter(|_| freshness != Freshness::Current);
            for column in outdated.chain(lacks_operator.then_some(FROM_OPERATOR)) {
                "?".clone_into(&mut row[column]);
            }
            rows.push(row);
        }
    }
    rows
}

fn row(host: &PveHost, freshness: Freshness<'_>, now: Timestamp) -> [String; 14] {
    let status = host.status.clone().unwrap_or_default();
    let or_dash = |value: Option<String>| value.unwrap_or_else(|| "-".to_owned());
    let addresses: Vec<_> = status.addresses.iter().map(|a| a.cidr.as_str()).collect();
    let token = status.token_expiry.as_ref();
    [
        host.namespace().unwrap_or_default(),
        match (live::node_name(host), host.name_any()) {
            (node, object) if node.eq_ignore_ascii_case(&object) => object,
            (node, object) => format!("{node} ({object})"),
        },
        match host.spec.role {
            Role::Member => "Member".to_owned(),
            Role::Witness => "Witness".to_owned(),
        },
        or_dash(cluster_of(host).map(str::to_owned)),
        or_dash(condition(&status, kind::CONNECTED).map(|(value, _)| value.to_owned())),
        config(&status),
        or_dash(status.ha.as_ref().map(|ha| high_availability(ha.state).to_owned())),
        or_dash(status.knows_guests().then(|| status.guests.len().to_string())),
        or_dash(status.corosync_version.clone()),
        or_dash(status.pmxcfs.as_ref().and_then(|pmxcfs| pmxcfs.version.clone())),
        or_dash(status.agent_version.clone()),
        or_dash(token.map(|end| age(end.0.as_second() - now.as_second()))),
        addresses.join(","),
        match freshness {
            Freshness::Current | Freshness::Disconnected => message(host, &status),
            Freshness::Superseded => "no report since the membership changed".to_owned(),
            Freshness::Unreadable(error) => format!("the PveHost is invalid: {error}"),
        },
    ]
}

/// The status and message of a condition.
fn condition<'a>(status: &'a PveHostStatus, kind: &str) -> Option<(&'a str, &'a str)> {
    let found = status.conditions.iter().find(|condition| condition.type_ == kind)?;
    Some((&found.status, &found.message))
}

/// The `config_version` that corosync runs, and those in /etc/pve and on the local disk if they
/// differ.
fn config(status: &PveHostStatus) -> String {
    let files = status.files.clone().unwrap_or_default();
    let version = |file: Option<FileView>| file.map(|file| file.version);
    let number = |version: Option<i64>| version.map_or("unreadable".to_owned(), |v| v.to_string());
    let running = status.running.as_ref().map(|running| running.config_version);
    let copies = [("/etc/pve", version(files.pmxcfs)), ("disk", version(files.disk))];
    let differing = copies.into_iter().filter_map(|(place, version)| {
        let version = version.filter(|version| *version != running)?;
        Some(format!("{place} {}", number(version)))
    });
    let differing: Vec<_> = differing.collect();
    let running = running.map_or("-".to_owned(), |version| version.to_string());
    if differing.is_empty() { running } else { format!("{running} ({})", differing.join(", ")) }
}

const fn high_availability(state: HaState) -> &'static str {
    match state {
        HaState::Absent => "Absent",
        HaState::Idle => "Idle",
        HaState::Active => "Active",
        HaState::Disarmed => "Disarmed",
        HaState::Unknown => "Unknown",
    }
}

/// The most important fact about a host: a declared absence, a pause, or a failed condition.
fn message(host: &PveHost, status: &PveHostStatus) -> String {
    let stated = host.spec.absence.as_ref();
    let stated = stated.map(|absence| format!("{:?}: {}", absence.kind, absence.because));
    let paused = host.spec.paused.then(|| "paused".to_owned());
    let missed = [kind::CONNECTED, kind::READY].into_iter();
    let missed = missed.filter_map(|kind| condition(status, kind));
    let missed =
        missed.filter(|(value, _)| *value != "True").map(|(_, message)| message.to_owned());
    stated.into_iter().chain(paused).chain(missed).next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn host(name: &str, spec: &Value, status: &Value) -> PveHost {
        let host = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
                          "metadata": {"name": name, "namespace": "pve"},
                          "spec": spec, "status": status});
        serde_json::from_value(host).unwrap()
    }

    fn condition_json(kind: &str, status: &str, message: &str) -> Value {
        json!({"type": kind, "status": status, "reason": "Some", "message": message,
               "lastTransitionTime": "2026-01-01T00:00:00Z"})
    }

    fn shown(hosts: &[PveHost], wide: bool, lacks_operator: bool, now: Timestamp) -> String {
        table(rows(hosts, lacks_operator, now), wide, false).to_string()
    }

    fn file(version: i64) -> Value {
        json!({"version": version, "digest": "0".repeat(64)})
    }

    #[test]
    fn outdated_values_are_not_shown() {
        let member = |name: &str, ring: &str, members: &[u32], cidr: &str| {
            let status = json!({
                "conditions": [condition_json("Connected", "True", "")], "running": {"configVersion": 7},
                "files": {"disk": file(7)}, "ha": {"state": "Active"},
                "membership": {"ringId": ring, "members": members, "localNodeId": 1},
                "addresses": [{"interface": "eth0", "cidr": cidr}],
            });
            host(name, &json!({}), &status)
        };
        let hosts = [
            member("n1", "1.13", &[1, 3], "10.0.0.1/24"),
            member("n2", "1.f", &[1, 2, 3], "10.0.0.2/24"),
            member("n3", "1.13", &[1, 3], "nonsense"),
        ];
        let now = Timestamp::UNIX_EPOCH;
        let wanted = "\
NAME   ROLE     CLUSTER   CONNECTED   CONFIG   HA       MESSAGE
n1     Member   -         True        7        Active
n2     Member   -         True        ?        ?        no report since the membership changed
n3     Member   -         True        ?        ?        the PveHost is invalid: status.addresses";
        let table = shown(&hosts, false, false, now);
        assert!(table.starts_with(wanted), "{table}");
        assert!(!shown(&hosts, false, true, now).contains("True"));
    }

    /// Node IDs repeat across clusters, and so do the files of hosts that were cloned.
    #[test]
    fn rings_are_compared_only_within_a_cluster() {
        let member = |name: &str, cluster: &str, ring: &str| {
            let status = json!({
                "conditions": [condition_json("Connected", "True", "")], "running": {"configVersion": 7},
                "cluster": {"name": cluster, "uid": cluster}, "files": {"disk": file(7)},
                "membership": {"ringId": ring, "members": [1], "localNodeId": 1},
            });
            host(name, &json!({}), &status)
        };
        let hosts = [member("a1", "prod", "1.8"), member("b1", "test", "1.f0")];
        let table = shown(&hosts, false, false, Timestamp::UNIX_EPOCH);
        assert!(!table.contains("no report") && !table.contains('?'), "{table}");
    }

    #[test]
    fn each_host_has_a_row_with_its_main_problem() {
        let well = json!({
            "conditions": [condition_json("Connected", "True", "connected"), condition_json("Ready", "True", "well")],
            "cluster": {"name": "prod", "uid": "u-1"}, "agentVersion": "0.1.0",
            "corosyncVersion": "3.1.7-1", "pmxcfs": {"mounted": true, "writable": true, "version": "8.0.10"},
            "addresses": [{"interface": "eth0", "cidr": "10.0.0.1/24"}], "guests": [100, 101],
            "running": {"configVersion": 7}, "files": {"pmxcfs": file(7), "disk": file(7)},
            "ha": {"state": "Active", "canDisarm": false}, "tokenExpiry": "2026-04-01T00:00:00Z",
        });
        let stale = json!({
            "conditions": [condition_json("Connected", "False", "no heartbeat for 40 s")],
            "cluster": {"name": "prod", "uid": "u-1"},
            "running": {"configVersion": 7}, "files": {"pmxcfs": file(7), "disk": file(6)},
        });
        let off = json!({"kind": "Away", "because": "new board"});
        let hosts = vec![
            host("n1", &json!({}), &well),
            host("n2", &json!({}), &stale),
            host("n3", &json!({"absence": off}), &Value::Null),
            host("w1", &json!({"role": "Witness"}), &Value::Null),
        ];
        let now = "2026-01-01T00:00:00Z".parse().unwrap();
        insta::assert_snapshot!(shown(&hosts, false, false, now));
        insta::assert_snapshot!(shown(&hosts, true, false, now));
    }
}
