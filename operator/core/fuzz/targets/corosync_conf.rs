//! Runs [`pvecm_fuzz::corosync_conf`] on input from libFuzzer.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| pvecm_fuzz::corosync_conf(bytes));
