//! Runs [`pvecm_fuzz::interfaces`] on input from libFuzzer.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| pvecm_fuzz::interfaces(bytes));
