//! Matches a machine to its `PveHost`. Many clusters have a `pve1`, so the name is not enough.

use kube::ResourceExt as _;
use pvecm_core::ids::HostName;
use pvecm_crds::PveHost;
use pvecm_crds::host::AbsenceKind;

use super::HostError;
use crate::provision::ssh::Facts;
use crate::source::live::is_connected;

/// The `PveHost` of a machine.
#[derive(Debug)]
pub struct Identity<'a> {
    /// The name that it has or will get.
    pub name: HostName,
    /// The object, if it exists.
    pub object: Option<&'a PveHost>,
    /// The machine's agent runs and is connected as this object.
    pub is_connected: bool,
    /// The server on a node that the machine reports to, and that this one would replace.
    pub former_server: Option<String>,
}

/// The `PveHost` that the machine's agent has reported to.
pub fn enrolled_as<'a>(facts: &Facts, hosts: &'a [PveHost]) -> Option<&'a PveHost> {
    let name = facts.enrolment.as_ref()?.host.as_str();
    let id = facts.machine_id.as_deref()?;
    hosts.iter().find(|host| host.name_any() == name && machine_id(host) == Some(id))
}

/// The `PveHost` that has the name of the machine's enrolment, if no agent has reported to it. A sync from
/// Git creates such objects in a new namespace or a new Kubernetes.
pub fn awaiting<'a>(facts: &Facts, hosts: &'a [PveHost]) -> Option<Identity<'a>> {
    let name = facts.enrolment.as_ref()?.host.clone();
    let is_awaiting =
        |host: &&PveHost| host.name_any() == name.as_str() && machine_id(host).is_none();
    let object = Some(hosts.iter().find(is_awaiting)?);
    Some(Identity { name, object, is_connected: false, former_server: None })
}

/// Finds the `PveHost` for a machine that is to be enrolled in `namespace` at `server`.
pub fn identify<'a>(
    facts: &Facts,
    hosts: &'a [PveHost],
    server: &str,
    namespace: &str,
) -> Result<Identity<'a>, HostError> {
    let reports = hosts.iter().filter_map(|host| host.status.as_ref()?.health.as_ref());
    let mut old_ids = reports.flat_map(|health| &health.old_machine_ids);
    if old_ids.any(|id| facts.machine_id.as_ref() == Some(id)) {
        return Err(HostError::OldSystemDisk(facts.hostname.clone()));
    }
    let mut former_server = None;
    if let Some(enrolled) = &facts.enrolment {
        let own = enrolled_as(facts, hosts).filter(|_| enrolled.namespace == namespace);
        if let Some(host) = own {
            let is_connected = facts.agent_runs && is_connected(host);
            return Ok(Identity {
                name: enrolled.host.clone(),
                object: own,
                is_connected,
                former_server,
            });
        }
        if enrolled.has_server_on_node() && enrolled.namespace == namespace {
            former_server = Some(enrolled.server.clone());
        } else if enrolled.server != server || enrolled.namespace != namespace {
            let server = enrolled.server.clone();
            let namespace = enrolled.namespace.clone();
            return Err(HostError::EnrolledElsewhere { server, namespace });
        }
    }
    let name = match awaiting(facts, hosts) {
        Some(Identity { name, .. }) => name,
        None => facts.hostname.to_lowercase().parse().map_err(HostError::InvalidName)?,
    };
    let object = hosts.iter().find(|host| host.name_any() == name.as_str());
    let is_other = |host: &PveHost| {
        let is_dead = host.spec.absence.as_ref().is_some_and(|it| it.kind == AbsenceKind::Dead);
        !is_dead && machine_id(host).is_some_and(|id| Some(id) != facts.machine_id.as_deref())
    };
    if object.is_some_and(is_other) {
        return Err(HostError::NameTaken(name));
    }
    Ok(Identity { name, object, is_connected: false, former_server })
}

/// The /etc/machine-id that a host's agent last reported.
pub fn machine_id(host: &PveHost) -> Option<&str> {
    host.status.as_ref()?.machine_id.as_deref()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const SERVER: &str = "https://192.0.2.1:6443";

    fn machine(enrolment: Option<(&str, &str)>) -> Facts {
        let enrolment = enrolment.map(|(server, host)| {
            serde_json::from_value(json!({"server": server, "namespace": "pve", "host": host}))
        });
        Facts {
            hostname: "N1".to_owned(),
            machine_id: Some("own".to_owned()),
            agent_runs: enrolment.is_some(),
            enrolment: enrolment.map(Result::unwrap),
            ..Facts::default()
        }
    }

    fn host(name: &str, machine_id: &str, spec: &Value) -> PveHost {
        let connected = json!({"type": "Connected", "status": "True", "reason": "Connected",
                               "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"});
        let status = json!({"machineId": machine_id, "conditions": [connected]});
        serde_json::from_value(json!({"metadata": {"name": name}, "spec": spec, "status": status}))
            .unwrap()
    }

    fn outcome(facts: &Facts, hosts: &[PveHost]) -> Result<(String, bool), HostError> {
        identify(facts, hosts, SERVER, "pve").map(|it| (it.name.to_string(), it.is_connected))
    }

    #[test]
    fn a_new_or_partly_enrolled_machine_is_enrolled_under_its_host_name() {
        let purged = [host("n1", "own", &json!({}))];
        for (facts, hosts) in [
            (machine(None), &[][..]),
            (machine(Some((SERVER, "n1"))), &[]),
            (machine(None), &purged),
        ] {
            assert_eq!(outcome(&facts, hosts).unwrap(), ("n1".to_owned(), false));
        }
    }

    #[test]
    fn an_enrolled_machine_keeps_its_name_and_may_use_another_server_address() {
        let mut facts = machine(Some(("https://proxy", "rack4-n1")));
        let hosts = [host("rack4-n1", "own", &json!({})), host("n1", "other", &json!({}))];
        assert_eq!(outcome(&facts, &hosts).unwrap(), ("rack4-n1".to_owned(), true));
        facts.agent_runs = false;
        assert_eq!(outcome(&facts, &hosts).unwrap(), ("rack4-n1".to_owned(), false));
    }

    #[test]
    fn a_machine_returns_to_the_recreated_pvehost_of_its_enrolment() {
        let mut recreated = host("rack4-n1", "own", &json!({}));
        recreated.status = None;
        let found = outcome(&machine(Some((SERVER, "rack4-n1"))), &[recreated]);
        assert_eq!(found.unwrap(), ("rack4-n1".to_owned(), false));
    }

    #[test]
    fn the_name_of_another_machine_is_refused_unless_that_is_declared_dead() {
        let taken = outcome(&machine(None), &[host("n1", "other", &json!({}))]);
        assert!(matches!(taken, Err(HostError::NameTaken(_))), "{taken:?}");
        let dead = host("n1", "other", &json!({"absence": {"kind": "Dead", "because": "fire"}}));
        assert_eq!(outcome(&machine(None), &[dead]).unwrap(), ("n1".to_owned(), false));
    }

    #[test]
    fn a_machine_from_before_a_rebuild_is_refused_even_if_its_node_is_declared_dead() {
        let mut dead = host("n1", "new", &json!({"absence": {"kind": "Dead", "because": "fire"}}));
        dead.status.as_mut().unwrap().health =
            serde_json::from_value(json!({"oldMachineIds": ["own"]})).unwrap();
        let refused = outcome(&machine(None), &[dead]);
        assert!(matches!(refused, Err(HostError::OldSystemDisk(_))), "{refused:?}");
    }

    #[test]
    fn a_server_on_a_node_can_be_replaced_within_the_namespace() {
        let enrolment = json!({"server": "https://old", "tlsServerName": "pvecm-server", "namespace": "pve", "host": "n1"});
        let facts =
            Facts { enrolment: serde_json::from_value(enrolment).unwrap(), ..machine(None) };
        let former = |hosts, namespace| {
            identify(&facts, hosts, SERVER, namespace).map(|it| it.former_server)
        };
        assert_eq!(former(&[], "pve").unwrap().as_deref(), Some("https://old"));
        assert!(former(&[], "lab").is_err());
        let own = [host("n1", "own", &json!({}))];
        assert_eq!(identify(&facts, &own, SERVER, "pve").unwrap().former_server, None);
    }

    #[test]
    fn a_machine_of_another_server_or_namespace_is_refused() {
        let other_server = outcome(&machine(Some(("https://other", "n1"))), &[]);
        assert!(matches!(other_server, Err(HostError::EnrolledElsewhere { .. })));
        let hosts = [host("n1", "own", &json!({}))];
        let other_namespace = identify(&machine(Some((SERVER, "n1"))), &hosts, SERVER, "lab");
        assert!(matches!(other_namespace, Err(HostError::EnrolledElsewhere { .. })));
    }
}
