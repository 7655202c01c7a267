//! Decodes API objects so that one bad object never fails a list or a watch.
//!
//! The API server accepts values that these types cannot hold, such as the date 9999-12-31, or an
//! enum value of a newer version. Such an object is unknown, not absent. It is decoded as a partial
//! object, which has only the readable fields of its metadata, spec and status. Those still tie it
//! to its cluster. Use [`check`] before acting on an object that may be partial.

use std::borrow::Cow;

use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::{Event, Pod, Secret};
use kube::core::ObjectMeta;
use kube::{Resource, ResourceExt as _};
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};

use crate::{PveChange, PveCluster, PveHost};

/// The annotation that marks a partial object. The API server refuses a key with a space, so no
/// stored object has it, and a partial object cannot be written back by mistake.
const MARKER: &str = "pvecm.io/partial object";
/// An error may quote a value of any length.
const MAX_CAUSE_CHARS: usize = 300;

/// An object with a value that this version cannot decode.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "{kind} {name} cannot be read ({cause}); correct that field with `kubectl edit`, or upgrade \
     if a newer version wrote it"
)]
pub struct Unreadable {
    /// The object's kind.
    pub kind: String,
    /// The object's name, after its namespace if it has one.
    pub name: String,
    /// The path of the first bad field, and what is wrong with it.
    pub cause: String,
}

/// A Kubernetes resource type whose objects can be decoded even if some fields are unreadable.
pub trait Decode: Resource<DynamicType = ()> + DeserializeOwned {
    /// Placeholders for the required fields of the spec.
    fn empty_spec() -> Value {
        json!({})
    }

    /// Decodes the whole object. The large kinds repeat this body, so that their decoder is
    /// compiled once, here, and not in every crate that uses them.
    fn strict(json: &Value) -> Result<Self, FieldError> {
        serde_path_to_error::deserialize(json)
    }
}

impl Decode for PveCluster {
    fn empty_spec() -> Value {
        json!({"nodes": []})
    }

    fn strict(json: &Value) -> Result<Self, FieldError> {
        serde_path_to_error::deserialize(json)
    }
}

impl Decode for PveChange {
    fn empty_spec() -> Value {
        let plan = json!({"generation": 0, "summary": "", "risk": "Outage", "stages": []});
        json!({"clusterRef": {"name": "", "uid": ""}, "number": 0, "plan": plan})
    }

    fn strict(json: &Value) -> Result<Self, FieldError> {
        serde_path_to_error::deserialize(json)
    }
}

impl Decode for PveHost {
    fn strict(json: &Value) -> Result<Self, FieldError> {
        serde_path_to_error::deserialize(json)
    }
}

impl Decode for Lease {}
impl Decode for Event {}
impl Decode for Pod {}
impl Decode for Secret {}

/// An object that may be partial, that is, without its unreadable fields. Use `Api<Decoded<K>>` in
/// place of `Api<K>`.
#[derive(Debug, Clone)]
pub struct Decoded<K>(K);

impl<K: Decode> Decoded<K> {
    /// The object, if all of it is readable.
    pub fn complete(self) -> Result<K, Unreadable> {
        check(&self.0).map(|()| self.0)
    }

    /// The object, or its readable fields.
    pub fn or_partial(self) -> K {
        self.0
    }
}

/// Fails if some of the object's fields could not be decoded.
pub fn check<K: Decode>(object: &K) -> Result<(), Unreadable> {
    let Some(cause) = object.annotations().get(MARKER) else { return Ok(()) };
    let namespace = object.namespace().map(|namespace| namespace + "/").unwrap_or_default();
    let name = format!("{namespace}{}", object.name_any());
    Err(Unreadable { kind: K::kind(&()).into_owned(), name, cause: cause.clone() })
}

impl<'de, K: Decode> Deserialize<'de> for Decoded<K> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let mut json = Value::deserialize(from)?;
        let complete = K::strict(&json).or_else(|_| {
            // Clients may set the dates in `managedFields`, and the operator never reads them.
            if let Some(metadata) = json.get_mut("metadata").and_then(Value::as_object_mut) {
                metadata.remove("managedFields");
            }
            K::strict(&json)
        });
        complete.or_else(|cause| partial(&json, &cause)).map(Self).map_err(D::Error::custom)
    }
}

type FieldError = serde_path_to_error::Error<serde_json::Error>;

/// Tests each field alone, so the time is linear in the object's size.
fn partial<K: Decode>(json: &Value, cause: &FieldError) -> Result<K, FieldError> {
    let empty = json!({"metadata": {}, "spec": K::empty_spec(), "status": {}});
    let mut readable = empty.clone();
    for part in ["metadata", "spec", "status"] {
        for (name, field) in json[part].as_object().into_iter().flatten() {
            let mut alone = empty.clone();
            alone[part][name] = field.clone();
            if K::strict(&alone).is_ok() {
                readable[part][name] = alone[part][name].take();
            }
        }
    }
    let mut object = K::strict(&readable)?;
    let cause = cause.to_string().chars().take(MAX_CAUSE_CHARS).collect();
    object.annotations_mut().insert(MARKER.to_owned(), cause);
    Ok(object)
}

impl<K: Decode> Resource for Decoded<K> {
    type DynamicType = ();
    type Scope = K::Scope;

    fn kind(unit: &()) -> Cow<'_, str> {
        K::kind(unit)
    }

    fn group(unit: &()) -> Cow<'_, str> {
        K::group(unit)
    }

    fn version(unit: &()) -> Cow<'_, str> {
        K::version(unit)
    }

    fn plural(unit: &()) -> Cow<'_, str> {
        K::plural(unit)
    }

    fn meta(&self) -> &ObjectMeta {
        self.0.meta()
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        self.0.meta_mut()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LAST_DAY: &str = "9999-12-31T23:59:59Z";

    fn decode<K: Decode>(json: Value) -> Decoded<K> {
        serde_json::from_value(json).unwrap()
    }

    #[test]
    fn a_bad_date_names_the_object_and_the_field_and_keeps_the_claim() {
        let host = decode::<PveHost>(json!({
            "metadata": {"name": "n1", "namespace": "pve"},
            "spec": {"paused": true,
                     "absence": {"kind": "Dead", "because": "x", "until": LAST_DAY}},
            "status": {"cluster": {"name": "prod", "uid": "u-1"}},
        }));
        let error = host.clone().complete().unwrap_err().to_string();
        assert!(
            error.starts_with("PveHost pve/n1 cannot be read (spec.absence.until: "),
            "{error}"
        );
        let host = host.or_partial();
        assert_eq!((host.spec.paused, host.spec.absence), (true, None));
        assert_eq!(host.status.unwrap().cluster.unwrap().name, "prod");
    }

    #[test]
    fn every_kind_is_decoded_in_part_whatever_its_spec_is() {
        fn error<K: Decode>() -> String {
            let json = json!({"metadata": {"name": "x", "labels": 7}, "spec": 7, "status": []});
            check(&decode::<K>(json).or_partial()).unwrap_err().name
        }
        assert_eq!([error::<PveCluster>(), error::<PveHost>(), error::<PveChange>()], ["x"; 3]);
        assert_eq!(
            [error::<Lease>(), error::<Event>(), error::<Pod>(), error::<Secret>()],
            ["x"; 4]
        );
    }

    #[test]
    fn a_bad_date_in_managed_fields_is_ignored() {
        let json = json!({"metadata": {"managedFields": [{"time": LAST_DAY}]}, "spec": {}});
        assert_eq!(check(&decode::<PveHost>(json).or_partial()), Ok(()));
    }
}
