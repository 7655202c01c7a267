//! Tests the conversion of the QDevice spec and status.

use pvecm_core::situation::qdevice::{
    AlgorithmWish, CertificateView, DeviceView, DeviceWish, StagedCertificateView, Voter,
    WitnessView,
};
use pvecm_crds::convert::{ConvertError, Holder, witness_view};
use pvecm_crds::host::ServedCluster;

use super::*;

#[test]
fn every_qdevice_type_is_converted() {
    let convert = |device: Value| {
        let spec = json!({ "nodes": [{ "name": "n1" }], "quorum": { "device": device } });
        desired(&cluster(&spec)).map(|wanted| wanted.device.expect("a QDevice setting"))
    };
    assert_eq!(convert(json!({ "type": "None" })), Ok(DeviceWish::Absent));
    let managed = |algorithm: Option<&str>| {
        let device = convert(
            json!({ "type": "Managed", "hostRef": { "name": "w1" }, "algorithm": algorithm,
            "address": "fd00::9", "certificateGeneration": 2 }),
        );
        match device.expect("a valid spec") {
            DeviceWish::Present(device) => device,
            DeviceWish::Absent => panic!("no device"),
        }
    };
    let device = managed(None);
    let address = "fd00::9".parse().expect("an address");
    let witness = "w1".parse().expect("a name");
    assert_eq!(device.voter, Voter::Managed { witness, address: Some(address) });
    assert_eq!(device.generation, 2);
    let names = [
        ("Auto", AlgorithmWish::Auto),
        ("FFSplit", AlgorithmWish::FfSplit),
        ("LMS", AlgorithmWish::Lms),
    ];
    for (name, algorithm) in names {
        assert_eq!(managed(Some(name)).algorithm, algorithm);
    }
    assert_eq!(device.algorithm, AlgorithmWish::Auto);
    let without = convert(json!({ "type": "Managed" })).expect_err("a reason");
    assert_eq!(without.field, "spec.quorum.device.hostRef");
    let external = json!({ "type": "External", "address": "fd00::9",
        "certificatesSecretRef": { "name": "qnetd" }, "certificateGeneration": 2 });
    let Ok(DeviceWish::Present(device)) = convert(external.clone()) else { panic!("no device") };
    assert_eq!(device.voter, Voter::External { address, secret: "qnetd".to_owned() });
    assert_eq!(device.generation, 2);
    for field in ["address", "certificatesSecretRef"] {
        let mut without = external.clone();
        without.as_object_mut().expect("fields").remove(field);
        let why = convert(without).expect_err("a reason");
        assert_eq!(why.field, format!("spec.quorum.device.{field}"));
    }
}

#[test]
fn the_type_selects_the_witness_or_the_secret() {
    let spec = |device: Value| {
        cluster(&json!({ "nodes": [{ "name": "n1" }], "quorum": { "device": device } })).spec
    };
    let named = |device: Value| spec(device).witness().map(ToOwned::to_owned);
    let external = spec(json!({ "type": "External", "address": "10.9.0.1",
        "certificatesSecretRef": { "name": "qnetd" } }));
    assert_eq!((external.witness(), external.secret()), (None, Some("qnetd")));
    let managed = spec(json!({ "type": "Managed", "hostRef": { "name": "w1" } }));
    assert_eq!((managed.witness(), managed.secret()), (Some("w1"), None));
    assert_eq!(
        named(json!({ "type": "Managed", "hostRef": { "name": "w1" } })).as_deref(),
        Some("w1")
    );
    assert_eq!(named(json!({ "type": "None" })), None);
    assert_eq!(cluster(&json!({ "nodes": [{ "name": "n1" }] })).spec.witness(), None);
}

#[test]
fn a_members_qdevice_status_is_converted() {
    let view = |device: Value| {
        let status = json!({ "device": device });
        host_view(&reporting(&status), (true, NOW), "u1", None).map(|view| view.device)
    };
    assert_eq!(view(Value::Null).expect("a view"), DeviceView::default());
    let certificate = |of: &str, generation: u32| {
        let authority = Digest::of(of.as_bytes()).to_string();
        json!({ "authority": authority, "generation": generation })
    };
    let read = view(json!({ "enabled": true, "alive": true, "casts": true, "request": "please",
        "certificate": certificate("old", 1), "issued": "itself", "laid": certificate("new", 2) }));
    let is =
        |of: &str, generation| CertificateView { authority: Digest::of(of.as_bytes()), generation };
    let wanted = DeviceView {
        enabled: true,
        alive: true,
        casts: true,
        unreachable: false,
        certificate: Some(is("old", 1)),
        issued: Some("itself".to_owned()),
        laid: Some(StagedCertificateView {
            certificate: is("new", 2),
            request: Some("please".to_owned()),
        }),
    };
    assert_eq!(read.expect("a view"), wanted);
    let alive = view(json!({ "alive": true })).expect("a view");
    assert_eq!(alive, DeviceView { alive: true, ..DeviceView::default() });
    assert!(view(json!({ "certificate": { "authority": "0", "generation": 1 } })).is_err());
}

/// The QNetd host (witness) as seen by the cluster `u1`, whose hosts have these addresses. The
/// cluster `u9` no longer exists.
fn view_of(status: &Value, own: &[&str]) -> Result<WitnessView, ConvertError> {
    let holder = |served: &ServedCluster| match served.uid.as_str() {
        "u1" => Holder::Own,
        "u9" => Holder::Nobody,
        _other => Holder::Other,
    };
    let own = own.iter().map(|address| address.parse().expect("an address")).collect();
    witness_view(&reporting(status), (true, NOW), (holder, &own))
}

#[test]
fn a_witness_status_is_converted_and_lists_the_names_of_other_clusters() {
    let digest = |of: &str| Digest::of(of.as_bytes()).to_string();
    let status = json!({
        "addresses": [{ "interface": "eth0", "cidr": "10.9.0.1/24" },
            { "interface": "eth1", "cidr": "fd00::9/64" }],
        "witness": { "serves": true, "authority": "certificate",
            "fingerprint": digest("certificate"),
            "certificates": [{ "request": digest("please"), "certificate": "here" }] },
        "clusters": [{ "clusterName": "prod", "name": "prod", "uid": "u1" },
            { "clusterName": "test", "name": "lab", "uid": "u2" }],
    });
    let view = view_of(&status, &[]).expect("a view");
    assert!(view.connected && view.is_witness && view.paused && view.serves);
    let addresses: Vec<_> = view.addresses.iter().map(ToString::to_string).collect();
    assert_eq!(addresses, ["10.9.0.1", "fd00::9"]);
    let authority = view.authority.clone().expect("an authority");
    assert_eq!(authority.certificate, "certificate");
    assert_eq!(authority.fingerprint, Digest::of(b"certificate"));
    assert_eq!(view.certificates[&Digest::of(b"please")], "here");
    let names: Vec<_> = view.names.iter().map(|(name, of)| (name.as_str(), of.as_str())).collect();
    assert_eq!(names, [("test", "the PveCluster lab")]);
    // QNetd would admit its nodes under the other cluster's name.
    let holder = |name: &str| view.holder(&name.parse().expect("a name"));
    assert_eq!((holder("TEST"), holder("prod")), (Some("the PveCluster lab"), None));
    let unreported = view_of(&Value::Null, &[]).expect("a view");
    assert!(
        !unreported.serves && unreported.authority.is_none() && unreported.addresses.is_empty()
    );
    let refused = json!({ "witness": { "serves": true, "authority": "a", "fingerprint": "0" } });
    assert!(view_of(&refused, &[]).is_err());
}

/// A cluster may keep running after its `PveCluster` is deleted. If another cluster reused its
/// name, QNetd would reject the new nodes, or vote for one of them as part of the old cluster.
#[test]
fn a_name_that_foreign_nodes_use_is_taken_regardless_of_the_entry() {
    let status = |uid: &str| {
        let nodes = json!([{ "clusterName": "prod", "addresses": ["10.0.0.1", "10.0.0.2"] },
            { "clusterName": "no name here", "addresses": ["10.0.0.9"] }]);
        json!({ "witness": { "serves": true, "voters": nodes },
            "clusters": [{ "clusterName": "prod", "name": "prod", "uid": uid }] })
    };
    let taken = |uid: &str, own: &[&str]| {
        let view = view_of(&status(uid), own).expect("a view");
        view.holder(&"prod".parse().expect("a name")).map(ToOwned::to_owned)
    };
    let foreign = Some("connected from 10.0.0.2".to_owned());
    assert_eq!(taken("u9", &["10.0.0.1", "10.0.0.3"]), foreign);
    // The same cluster, adopted again.
    assert_eq!(taken("u9", &["10.0.0.1", "10.0.0.2"]), None);
    // The cluster's own nodes may connect from any address.
    assert_eq!(taken("u1", &[]), None);
    let mut unregistered = status("u9");
    unregistered["clusters"] = json!([]);
    let view = view_of(&unregistered, &["10.0.0.1"]).expect("a view");
    assert_eq!(view.names.into_values().next(), foreign);
    assert_eq!(taken("u2", &[]).as_deref(), Some("the PveCluster prod"));
}
