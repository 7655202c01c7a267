//! Runs [`pvecm_fuzz::datacenter_cfg`] on input from libFuzzer.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| pvecm_fuzz::datacenter_cfg(bytes));
