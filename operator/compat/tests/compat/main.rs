//! Tests the current code against the stored data, messages and public names of earlier versions.
//!
//! Names that only a crate's own tests can reach are checked there: search for `assert_kept`.

#![expect(clippy::unwrap_used, reason = "a test should stop at the first error")]

mod agent;
mod names;
mod objects;
mod restore;

use pvecm_crds::cases::lost;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// Deserialises a stored value into its current type, and asserts that serialising it again drops
/// and changes nothing.
#[track_caller]
fn read_whole<T: DeserializeOwned + Serialize>(stored: &Value) -> T {
    let read: T = serde_json::from_value(stored.clone()).unwrap();
    assert_whole(stored, &read);
    read
}

#[track_caller]
fn assert_whole(stored: &Value, read: &impl Serialize) {
    let lost = lost(stored, &serde_json::to_value(read).unwrap());
    assert!(lost.is_empty(), "stored values are dropped or changed:\n{}", lost.join("\n"));
}
