//! Runs [`pvecm_fuzz::property_string`] on input from libFuzzer.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| pvecm_fuzz::property_string(bytes));
