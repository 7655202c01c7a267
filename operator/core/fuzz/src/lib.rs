//! Properties that the parsers must satisfy for any input.
//!
//! Each property panics on a counterexample. The fuzz targets call them with input from libFuzzer,
//! and this crate's tests call them with the files in `seeds`.

mod corosync_conf;
mod datacenter_cfg;
mod host_files;

pub use corosync_conf::corosync_conf;
pub use datacenter_cfg::{datacenter_cfg, property_string};
pub use host_files::{hosts, interfaces};

/// Whether all lines of `part` appear unchanged and in order in `whole`. The last line may gain a
/// newline.
fn is_within(part: &[u8], whole: &[u8]) -> bool {
    let mut lines = whole.split(|byte| *byte == b'\n');
    let part = part.strip_suffix(b"\n").unwrap_or(part);
    part.split(|byte| *byte == b'\n').all(|line| lines.any(|other| other == line))
}

/// Counts the lines that differ. Returns `None` if the numbers of lines differ.
fn lines_changed(old: &[u8], new: &[u8]) -> Option<usize> {
    let lines = |text: &[u8]| text.split(|byte| *byte == b'\n').count();
    let both = old.split(|byte| *byte == b'\n').zip(new.split(|byte| *byte == b'\n'));
    (lines(old) == lines(new)).then(|| both.filter(|(one, other)| one != other).count())
}
