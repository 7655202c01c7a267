//! Compares the model of corosync.conf with the real `corosync -t`.

#![expect(clippy::unwrap_used, reason = "a test stops at the first failure")]

mod real_convert;
mod real_corosync;
mod real_keys;
mod sandbox;
mod verdicts;
