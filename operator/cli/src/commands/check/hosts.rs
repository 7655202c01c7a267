//! The checks of the hosts in a namespace: their versions, connections and tokens.

use jiff::{SignedDuration, Timestamp};
use kube::ResourceExt as _;
use pvecm_crds::PveHost;
use pvecm_crds::host::AbsenceKind;

use super::finding::Finding;
use crate::commands::version::{ByVersion, UNKNOWN, agents};
use crate::output::{age, terms};
use crate::source::live::is_connected;

/// The threshold of the alert `PvecmHostTokenExpiring`.
const EXPIRES_SOON: SignedDuration = SignedDuration::from_hours(12);
const MAX_NAMES: usize = 5;

/// Mixed versions work, so a difference is only a warning.
pub fn versions(plugin: &str, operators: &ByVersion, hosts: &[PveHost]) -> Finding {
    let mut agents = agents(hosts.iter().filter(|host| !is_dead(host)));
    // These hosts have never reported, which the check of the connections shows.
    agents.remove(UNKNOWN);
    let list = |found: &ByVersion| match found.keys().map(String::as_str).collect::<Vec<_>>() {
        versions if versions.is_empty() => "none".to_owned(),
        versions => versions.join(" and "),
    };
    let own = terms::choose("plugin", "pvecmctl");
    let operator = terms::operator();
    let message =
        format!("{own} {plugin}, {operator} {}, agents {}", list(operators), list(&agents));
    let differs = |found: &ByVersion| found.keys().any(|version| version != plugin);
    if differs(operators) {
        Finding::warning(
            message,
            format!("install the same version of the {operator} and of this program"),
        )
    } else if differs(&agents) {
        Finding::warning(message, "run `kubectl pvecm host upgrade`")
    } else {
        Finding::ok(message)
    }
}

pub fn connections(hosts: &[PveHost], namespace: &str) -> Finding {
    if hosts.is_empty() {
        let fix = "pass another --namespace, or run `kubectl pvecm adopt root@NODE`";
        return terms::choose(
            Finding::warning(format!("none in the namespace {namespace}"), fix),
            Finding::warning("none is enrolled", "run `kubectl pvecm adopt` on a node"),
        );
    }
    let (connected, others): (Vec<_>, Vec<_>) = hosts.iter().partition(|host| is_connected(host));
    let (absent, lost): (Vec<_>, Vec<_>) =
        others.into_iter().partition(|host| host.spec.absence.is_some());
    let mut message = format!("{} of {} connected", connected.len(), hosts.len());
    if !absent.is_empty() {
        message.push_str(&format!("; declared away or dead: {}", names(&absent)));
    }
    if lost.is_empty() {
        return Finding::ok(message);
    }
    let fix =
        "run `pvecm-agent doctor` there; if the host is off, see `kubectl pvecm host away --help`";
    Finding::failed(format!("{message}; not connected: {}", names(&lost)), fix)
}

pub fn tokens(hosts: &[PveHost], now: Timestamp) -> Finding {
    let left =
        |host: &PveHost| Some(host.status.as_ref()?.token_expiry.as_ref()?.0.duration_since(now));
    let alive = || hosts.iter().filter(|host| !is_dead(host));
    let within = |limit| -> Vec<_> {
        alive().filter(|host| left(host).is_some_and(|left| left <= limit)).collect()
    };
    let expired = within(SignedDuration::ZERO);
    let expiring = within(EXPIRES_SOON);
    if let Some(first) = expired.first() {
        let fix = format!("run `kubectl pvecm host enrol --renew --ssh {}`", first.name_any());
        return Finding::failed(format!("expired: {}", names(&expired)), fix);
    }
    if !expiring.is_empty() {
        let message = format!("less than {} h left: {}", EXPIRES_SOON.as_hours(), names(&expiring));
        return Finding::warning(message, "bring the agent back; it renews its token at once");
    }
    Finding::ok(match alive().filter_map(|host| Some((left(host)?, host.name_any()))).min() {
        Some((left, name)) => format!("the first expires in {} ({name})", age(left.as_secs())),
        None => "no agent has reported one".to_owned(),
    })
}

fn is_dead(host: &PveHost) -> bool {
    host.spec.absence.as_ref().is_some_and(|absence| absence.kind == AbsenceKind::Dead)
}

fn names(hosts: &[&PveHost]) -> String {
    let shown: Vec<_> = hosts.iter().take(MAX_NAMES).map(|host| host.name_any()).collect();
    match hosts.len() - shown.len() {
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::finding::Status;
    use super::*;

    const NOW: Timestamp = Timestamp::UNIX_EPOCH;

    fn host(name: &str, connected: &str, hours: i64) -> PveHost {
        let condition = json!({"type": "Connected", "status": connected, "reason": "Heartbeat",
                               "message": "", "lastTransitionTime": NOW.to_string()});
        let expiry = (NOW + SignedDuration::from_hours(hours)).to_string();
        let status =
            json!({"agentVersion": "1.0.0", "tokenExpiry": expiry, "conditions": [condition]});
        serde_json::from_value(json!({"metadata": {"name": name}, "spec": {}, "status": status}))
            .unwrap()
    }

    fn declared(kind: &str, mut host: PveHost) -> PveHost {
        host.spec.absence = serde_json::from_value(json!({"kind": kind, "because": "x"})).unwrap();
        host
    }

    #[test]
    fn a_disconnected_host_fails_unless_it_is_declared_absent() {
        let away = declared("Away", host("n2", "False", 99));
        let hosts = [host("n1", "True", 99), away, host("n3", "False", 99)];
        assert_eq!(connections(&hosts[..2], "pve").status, Status::Ok);
        let finding = connections(&hosts, "pve");
        let message = "1 of 3 connected; declared away or dead: n2; not connected: n3";
        assert_eq!((finding.status, finding.message.as_str()), (Status::Failed, message));
    }

    #[test]
    fn the_earliest_token_of_a_host_that_may_return_decides() {
        let with = |other: PveHost| {
            let finding = tokens(&[host("n1", "True", 240), other], NOW);
            (finding.status, finding.message)
        };
        let fine = |message: &str| (Status::Ok, message.to_owned());
        assert_eq!(with(host("n2", "True", 13)), fine("the first expires in 13h (n2)"));
        assert_eq!(with(host("n2", "False", 11)).0, Status::Warning);
        let expired = || host("n2", "False", -1);
        assert_eq!(with(declared("Away", expired())), (Status::Failed, "expired: n2".to_owned()));
        assert_eq!(with(declared("Dead", expired())), fine("the first expires in 10d (n1)"));
    }

    #[test]
    fn the_fix_for_mixed_versions_starts_with_the_operator() {
        let fix = |plugin, operator: &str| {
            let operators = ByVersion::from([(operator.to_owned(), Vec::new())]);
            versions(plugin, &operators, &[host("n1", "True", 99)]).fix.unwrap_or_default()
        };
        assert_eq!(fix("1.0.0", "1.0.0"), "");
        assert!(fix("1.1.0", "1.0.0").contains("the operator"));
        assert!(fix("1.1.0", "1.1.0").contains("host upgrade"));
    }
}
