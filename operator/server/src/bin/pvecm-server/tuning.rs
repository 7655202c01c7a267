//! Makes the packaged Kubernetes small enough for a node. The lab needs pods, so it has none of this.

use pvecm_server::{Component, Config};

/// Go collects garbage when the heap has grown by this percentage. Its default is 100.
const GOGC: (&str, &str) = ("GOGC", "30");
/// On a node, the server may use only one core. More threads would only wake each other up.
const ONE_THREAD: (&str, &str) = ("GOMAXPROCS", "1");

/// The APIs that only pods need. Each resource costs a cache, a connection to etcd and several watches.
/// The API server does not start without `networking.k8s.io`.
const UNUSED_APIS: [&str; 10] = [
    "apps/v1",
    "autoscaling/v1",
    "autoscaling/v2",
    "batch/v1",
    "certificates.k8s.io/v1",
    "flowcontrol.apiserver.k8s.io/v1",
    "node.k8s.io/v1",
    "policy/v1",
    "scheduling.k8s.io/v1",
    "storage.k8s.io/v1",
];
/// They watch those APIs, so the API server would never become ready.
const UNUSED_ADMISSION: &str =
    "DefaultStorageClass,PersistentVolumeClaimResize,Priority,RuntimeClass";

/// The defaults for the Go programs' environment variables.
pub fn environment(config: &Config) -> &'static [(&'static str, &'static str)] {
    if config.address.is_none() { &[GOGC, ONE_THREAD] } else { &[GOGC] }
}

/// The flags that come before all others, so that `extraArguments` can override them.
pub fn arguments(component: Component, config: &Config) -> Vec<String> {
    match component {
        Component::ApiServer => vec![
            // `kubectl pvecm version` lists Deployments.
            format!(
                "--runtime-config={}=false,apps/v1/deployments=true",
                UNUSED_APIS.join("=false,")
            ),
            format!("--disable-admission-plugins={UNUSED_ADMISSION}"),
            "--enable-priority-and-fairness=false".to_owned(),
            // Both write to etcd every ten seconds, so that other API servers find this one.
            "--feature-gates=APIServerIdentity=false,UnknownVersionInteroperabilityProxy=false"
                .to_owned(),
            // Priority and fairness would need these counts of objects.
            "--etcd-count-metric-poll-period=0".to_owned(),
        ],
        // A single member has nobody to send heartbeats to, but wakes up for each.
        Component::Etcd => vec!["--heartbeat-interval=200".to_owned()],
        // The renewals of its Lease are half of an idle server's requests. As with the defaults,
        // a renewal may be eight seconds late.
        Component::Operator if config.address.is_none() => {
            vec!["--lease-retry-period=5".to_owned(), "--lease-renew-deadline=13".to_owned()]
        }
        Component::ControllerManager | Component::Operator => Vec::new(),
    }
}
