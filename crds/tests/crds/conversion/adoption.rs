//! The conversion of an adopted cluster to a spec.

use super::*;

#[test]
fn an_adopted_spec_survives_a_round_trip() {
    let wanted = desired(&cluster(&full_spec())).expect("a spec");
    let (object, left) = adopted("prod", &wanted).expect("an object");
    assert_eq!(left, []);
    let mut again = desired(&object).expect("a spec");
    again.generation = wanted.generation;
    assert_eq!(again, wanted);
    let (named, _) = adopted("real", &wanted).expect("an object");
    assert_eq!(named.spec.cluster_name, None, "it equals the object's name");
}

#[test]
fn adoption_omits_and_reports_out_of_range_numbers() {
    let mut wanted = desired(&cluster(&full_spec())).expect("a spec");
    wanted.totem.token_millis = Some(125);
    wanted.links[0].options.pong_count = Some(0);
    wanted.totem.consensus_millis = Some(u32::MAX);
    let (object, left) = adopted("prod", &wanted).expect("an object");
    let fields: Vec<_> = left.iter().map(|left| left.field.as_str()).collect();
    let all = ["spec.links[0].pongCount", "spec.totem.consensusMillis", "spec.totem.tokenMillis"];
    assert_eq!(fields, all);
    assert_eq!(
        left[2].to_string(),
        "`spec.totem.tokenMillis` does not accept 125, so the spec omits it"
    );
    assert_eq!(object.spec.links[0].pong_count, None);
    assert_eq!(object.spec.totem.and_then(|totem| totem.token_millis), None);
}
