//! Runs [`pvecm_fuzz::hosts`] on input from libFuzzer.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| pvecm_fuzz::hosts(bytes));
