//! The retry delay and the status after the API server denies a write.

use super::*;
use crate::cluster_controller::apply::ApplyError;
use crate::cluster_controller::{Error, POLICY_RETRY, handle_error};

const NOT_LOADED: &str = "ValidatingAdmissionPolicy 'pvecm-operator-rollout' denied request: \
                          failed to configure policy: failed to find resource referenced by \
                          paramKind: 'pvecm.io/v1alpha1, Kind=PveCluster'";

/// Handles twelve consecutive denials with this message, and returns the retry delays.
pub(super) async fn delays_after_denials(server: &Shared, message: &str) -> Vec<Option<Duration>> {
    let key = ClusterKey::new("pve", "prod");
    let context = context(server, Leadership::always());
    let source = kube::Error::Api(serde_json::from_value(status(422, message)).unwrap()).into();
    let error = Error::Apply(ApplyError::Access { doing: "release a stage", source });
    let mut delays = Vec::new();
    for _ in 0..12 {
        delays.push(handle_error(&key, &error, &context).await);
    }
    delays
}

#[tokio::test]
async fn only_a_policy_that_is_still_loading_is_retried_without_backoff() {
    let fixed = [Some(POLICY_RETRY); 12];
    assert_eq!(delays_after_denials(&world(), NOT_LOADED).await, fixed);
    assert_ne!(delays_after_denials(&world(), "prod-42 needs approval").await, fixed);
}

#[tokio::test]
async fn the_status_shows_the_message_of_the_api_server_once() {
    let server = world();
    delays_after_denials(&server, "prod-42 needs approval").await;
    let cluster: PveCluster = object(&server, "pveclusters/prod").unwrap();
    let conditions = cluster.status.unwrap().conditions;
    let ready = conditions.iter().find(|condition| condition.type_ == "Ready").unwrap();
    let expected = "the request to the API server failed: prod-42 needs approval";
    assert!(ready.message.ends_with(expected), "{}", ready.message);
}
