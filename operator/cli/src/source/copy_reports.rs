//! What the connected nodes of a cluster report about its outside copy.

use anyhow::bail;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use pvecm_core::pve::outside_copy::sheet::key_name;
use pvecm_crds::PveHost;
use pvecm_crds::host::PveHostStatus;
use pvecm_crds::outside_copy::{KnownCopy, OutsideCopy, OutsideCopyStatus};

use super::live::{ClusterSnapshot, is_connected};

/// The statuses by the names of their hosts.
pub struct CopyReports<'a>(Vec<(&'a str, &'a PveHostStatus)>);

impl<'a> CopyReports<'a> {
    pub fn of(snapshot: &'a ClusterSnapshot) -> Self {
        let nodes = &snapshot.cluster.spec.nodes;
        let is_node = |name: &str| nodes.iter().any(|node| node.host() == name);
        let hosts = snapshot.hosts.iter().map(|(name, host)| (name.as_str(), host));
        Self::of_hosts(hosts.filter(|(name, _)| is_node(name)))
    }

    fn of_hosts(hosts: impl Iterator<Item = (&'a str, &'a PveHost)>) -> Self {
        let connected = hosts.filter(|(_, host)| is_connected(host));
        Self(connected.filter_map(|(name, host)| Some((name, host.status.as_ref()?))).collect())
    }

    /// The last attempt of each node that writes copies.
    pub fn attempts(&self) -> impl Iterator<Item = (&'a str, &'a OutsideCopyStatus)> {
        self.0.iter().filter_map(|(name, status)| {
            Some((*name, status.health.as_ref()?.outside_copy.as_ref()?))
        })
    }

    pub fn attempt_for(&self, copy: &OutsideCopy) -> Option<(&'a str, &'a OutsideCopyStatus)> {
        self.attempts().find(|(_, attempt)| attempt.is_for(copy))
    }

    /// The key, if all nodes report the same. One forged report then chooses neither a recipient nor a signer.
    pub fn agreed(&self) -> anyhow::Result<Option<&'a KnownCopy>> {
        let mut reports = self.0.iter().map(|(name, status)| {
            (name, status.health.as_ref().and_then(|it| it.known_copy.as_ref()))
        });
        let Some((first, known)) = reports.next() else { return Ok(None) };
        if let Some((other, _)) = reports.find(|(_, other)| *other != known) {
            bail!("{first} and {other} report different keys for the outside copy");
        }
        Ok(known)
    }

    /// The target, the age and the key, for `status`. A failure is among the problems too.
    /// A host that has not joined yet writes a copy of its own files, which does not count.
    pub fn summary(&self, age: impl Fn(&Time) -> String) -> Option<String> {
        let members =
            self.0.iter().filter(|(_, status)| status.files.iter().any(|it| it.disk.is_some()));
        let (_, attempt) = Self(members.copied().collect())
            .attempts()
            .max_by_key(|(_, attempt)| &attempt.written_at)?;
        let written = match &attempt.written_at {
            Some(time) => format!("written {} ago", age(time)),
            None => "not written".to_owned(),
        };
        let rehearsed = match (&attempt.rehearsal_failure, &attempt.rehearsed_at) {
            (Some(_), _) => "its rehearsal has failed".to_owned(),
            (None, Some(time)) => format!("restored in a rehearsal {} ago", age(time)),
            (None, None) => "not rehearsed yet".to_owned(),
        };
        let state =
            if attempt.failure.is_some() { "the last attempt has failed" } else { "current" };
        Some(format!(
            "on {} with the key {}; {written}, {state}; {rehearsed}",
            attempt.storage,
            key_name(&attempt.recipient)
        ))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn host(signer: Option<&str>) -> PveHost {
        let connected = json!({"type": "Connected", "status": "True", "reason": "Connected",
                               "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"});
        let settings = json!({"storage": "nas", "recipient": "age1"});
        let known =
            signer.map(|signer| json!({"settings": settings, "isEnabled": true, "signer": signer}));
        let mut attempt = settings;
        for key in ["writtenAt", "rehearsedAt"] {
            attempt[key] = "2026-01-01T00:00:00Z".into();
        }
        let health = json!({"knownCopy": known, "outsideCopy": attempt});
        let files = json!({"disk": {"version": 1, "digest": "0".repeat(64)}});
        let status = json!({"conditions": [connected], "health": health,
                            "files": files});
        serde_json::from_value(json!({"metadata": {}, "spec": {}, "status": status})).unwrap()
    }

    #[test]
    fn one_forged_report_chooses_no_signer() {
        let signer = |hosts: [PveHost; 2]| {
            let reports = CopyReports::of_hosts(["n1", "n2"].into_iter().zip(&hosts));
            reports.agreed().map(|known| known.and_then(|known| known.signer.clone()))
        };
        let honest = || host(Some("real"));
        assert!(signer([host(Some("forged")), honest()]).is_err());
        assert!(signer([host(Some("forged")), host(None)]).is_err());
        assert_eq!(signer([honest(), honest()]).unwrap().unwrap(), "real");
    }

    #[test]
    fn the_summary_has_the_target_the_age_and_the_key() {
        let host = host(None);
        let summary =
            CopyReports::of_hosts([("n1", &host)].into_iter()).summary(|_| "5 min".into());
        let key = key_name("age1");
        assert_eq!(
            summary.unwrap(),
            format!(
                "on nas with the key {key}; written 5 min ago, current; restored in a rehearsal 5 min ago"
            )
        );
    }

    #[test]
    fn the_copy_of_a_host_that_has_not_joined_is_not_the_clusters() {
        let mut host = host(None);
        host.status.as_mut().unwrap().files = None;
        assert_eq!(
            CopyReports::of_hosts([("n3", &host)].into_iter()).summary(|_| String::new()),
            None
        );
    }
}
