//! Tests a restore of the API server during a reconcile.

use super::*;

/// The change is running again, and without the finalizer it could be deleted while hosts apply it.
#[tokio::test]
async fn a_change_that_has_moved_since_it_was_read_keeps_its_finalizer() {
    let server = world();
    for _ in 0..3 {
        pass(&server).await;
    }
    let context = context(&server, Leadership::always());
    let seen = read(&ClusterKey::new("pve", "prod"), ReadFrom::Live, &context).await.unwrap();
    edit(&server, "pvechanges/prod-42", |it| it["metadata"]["resourceVersion"] = json!("900"));
    let _conflict =
        apply(Effect::RemoveFinalizer("prod-42".to_owned()), &seen, &context.access).await;
    let change: PveChange = object(&server, "pvechanges/prod-42").unwrap();
    assert_eq!(change.metadata.finalizers.unwrap(), [CHANGE_FINALIZER]);
}
