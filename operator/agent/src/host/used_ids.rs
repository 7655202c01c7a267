//! Proxmox VE's list of the IDs that guests have had (facts/pve.md 8.3).

/// Ranges of IDs, each with its first and its last. They are sorted, and no two of them touch.
#[derive(Debug, Default)]
pub(crate) struct UsedIds(Vec<(u32, u32)>);

impl UsedIds {
    /// Reads the IDs that any of these lists has. Like Proxmox VE, it skips an invalid line.
    pub fn of(lists: &[&[u8]]) -> Self {
        let text = String::from_utf8_lossy(&lists.join(&b'\n')).into_owned();
        let mut ranges: Vec<_> = text.lines().filter_map(range).collect();
        ranges.sort_unstable();
        let mut joined: Vec<(u32, u32)> = Vec::new();
        for (first, last) in ranges {
            match joined.last_mut() {
                Some((_, end)) if first <= end.saturating_add(1) => *end = last.max(*end),
                Some(_) | None => joined.push((first, last)),
            }
        }
        Self(joined)
    }

    pub fn contains(&self, id: u32) -> bool {
        let next = self.0.partition_point(|(_, last)| *last < id);
        self.0.get(next).is_some_and(|(first, _)| *first <= id)
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        let line = |(first, last): &(u32, u32)| {
            if first == last { format!("{first}\n") } else { format!("{first}-{last}\n") }
        };
        self.0.iter().map(line).flat_map(String::into_bytes).collect()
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
    fn lists_are_joined_without_their_invalid_lines() {
        let used = UsedIds::of(&[b"300-400\n100", b"101\n\n9-7\nx\n350-360\n4294967295\n"]);
        assert_eq!(used.to_bytes(), b"100-101\n300-400\n4294967295\n");
        let found = [8, 99, 100, 101, 102, 400, 401].into_iter().filter(|id| used.contains(*id));
        assert!(found.eq([100, 101, 400]));
    }
}
