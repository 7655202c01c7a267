//! A log that is not a terminal, such as the journal, gets no colour codes.

use std::fs::{self, File};
use std::path::Path;

use pvecm_telemetry::Format;

#[test]
fn a_log_file_has_no_escape_sequences() {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR"));
    fs::create_dir_all(directory).unwrap();
    let path = directory.join("colours.log");
    let file = File::create(&path).unwrap();
    pvecm_telemetry::start(Format::Text, None, move || file.try_clone().unwrap());
    tracing::error!(host = "n1", "a line");
    let log = fs::read_to_string(&path).unwrap();
    assert!(log.contains("a line") && !log.contains('\u{1b}'), "{log:?}");
}
