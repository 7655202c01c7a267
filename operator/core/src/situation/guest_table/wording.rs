//! Names any number of guests in a line of bounded length.

use std::collections::BTreeSet;

const MOST_RANGES: usize = 8;
const MOST_NAMED: usize = 6;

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

/// Like [`named_guests`]. In a short list, each guest has its name as Proxmox VE writes it.
pub(super) fn with_names<'a>(
    ids: &BTreeSet<u32>,
    name: impl Fn(u32) -> Option<&'a String>,
) -> String {
    if ids.len() > MOST_NAMED || ids.iter().all(|id| name(*id).is_none()) {
        return named_guests(ids);
    }
    let label =
        |id: &u32| name(*id).map_or_else(|| id.to_string(), |name| format!("{id} ({name})"));
    let noun = if ids.len() == 1 { "guest" } else { "guests" };
    format!("{noun} {}", ids.iter().map(label).collect::<Vec<_>>().join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_list_has_the_names() {
        let web = "web".to_owned();
        let named = |last| with_names(&(100..=last).collect(), |id| (id == 100).then_some(&web));
        assert_eq!(named(100), "guest 100 (web)");
        assert_eq!(named(102), "guests 100 (web), 101, 102");
        assert_eq!(named(120), "guests 100-120");
    }
}
