//! Names any number of guests in a line of bounded length.

use std::collections::BTreeSet;

const MOST_RANGES: usize = 8;

/// The IDs, such as `100-104, 200, 201`. The last ones of a long list are only counted.
pub fn guest_ids(ids: &BTreeSet<u32>) -> String {
    let ids: Vec<u32> = ids.iter().copied().collect();
    let mut ranges = ids.chunk_by(|a, b| a + 1 == *b);
    let mut shown = Vec::new();
    for range in ranges.by_ref().take(MOST_RANGES) {
        match range {
            [first, _, .., last] => shown.push(format!("{first}-{last}")),
            short => shown.extend(short.iter().map(u32::to_string)),
        }
    }
    match ranges.map(<[u32]>::len).sum::<usize>() {
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}

/// `guest 100`, or `guests 100-104, 200`.
pub fn named_guests(ids: &BTreeSet<u32>) -> String {
    let noun = if ids.len() == 1 { "guest" } else { "guests" };
    format!("{noun} {}", guest_ids(ids))
}
