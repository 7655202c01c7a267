//! Proxmox VE's list of the IDs that guests have had (facts/pve.md 8.3).

use std::collections::BTreeSet;

#[derive(Debug, Default)]
pub(crate) struct UsedIds {
    /// Each has its first and its last ID. They are sorted, and no two of them touch.
    ranges: Vec<(u32, u32)>,
    /// The lines that are neither an ID nor a range. A later Proxmox VE may understand them.
    unknown: BTreeSet<Vec<u8>>,
}

impl UsedIds {
    /// Reads the IDs that any of these lists has.
    pub fn of(lists: &[&[u8]]) -> Self {
        let mut ranges = Vec::new();
        let mut unknown = BTreeSet::new();
        let lines = lists.iter().flat_map(|list| list.split(|byte| *byte == b'\n'));
        for line in lines.filter(|line| !line.trim_ascii().is_empty()) {
            match std::str::from_utf8(line).ok().and_then(range) {
                Some(range) => ranges.push(range),
                None => _ = unknown.insert(line.to_vec()),
            }
        }
        ranges.sort_unstable();
        let mut joined: Vec<(u32, u32)> = Vec::new();
        for (first, last) in ranges {
            match joined.last_mut() {
                Some((_, end)) if first <= end.saturating_add(1) => *end = last.max(*end),
                Some(_) | None => joined.push((first, last)),
            }
        }
        Self { ranges: joined, unknown }
    }

    pub fn has_unknown_lines(&self) -> bool {
        !self.unknown.is_empty()
    }

    pub fn contains(&self, id: u32) -> bool {
        let next = self.ranges.partition_point(|(_, last)| *last < id);
        self.ranges.get(next).is_some_and(|(first, _)| *first <= id)
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        let line = |(first, last): &(u32, u32)| {
            if first == last { format!("{first}\n") } else { format!("{first}-{last}\n") }
        };
        let unknown = self.unknown.iter().flat_map(|line| line.iter().copied().chain([b'\n']));
        self.ranges.iter().map(line).flat_map(String::into_bytes).chain(unknown).collect()
    }
}

fn range(line: &str) -> Option<(u32, u32)> {
    let (first, last) = line.split_once('-').unwrap_or((line, line));
    let first = first.parse().ok()?;
    let last = last.parse().ok()?;
    (first <= last).then_some((first, last))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_are_joined_and_keep_their_unknown_lines() {
        let used = UsedIds::of(&[b"300-400\n100", b"101\n\n9-7\n\xe9\n9-7\n350-360\n4294967295\n"]);
        assert_eq!(used.to_bytes(), b"100-101\n300-400\n4294967295\n9-7\n\xe9\n");
        let found = [8, 99, 100, 101, 102, 400, 401].into_iter().filter(|id| used.contains(*id));
        assert!(found.eq([100, 101, 400]));
    }
}
