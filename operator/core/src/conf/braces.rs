//! Restores the braces of a corosync.conf from its indentation. A forgotten brace is the most common
//! mistake of a manual edit, and keeps corosync from starting.

use super::{Config, Document};

/// The corrected file. `None` if its syntax is right already, or if braces alone do not correct it.
pub fn with_braces_restored(text: &str) -> Option<String> {
    if Document::parse(text.as_bytes()).problems().is_empty() {
        return None;
    }
    // The indentation of each section that is open.
    let (mut open, mut restored): (Vec<&str>, String) = Default::default();
    for line in text.lines() {
        let content = line.trim();
        let indent = &line[..line.len() - line.trim_start().len()];
        let is_text = !content.is_empty() && !content.starts_with('#');
        let closes = content == "}";
        let has_ended = |outer: &mut &str| outer.len() >= indent.len() + usize::from(closes);
        while let Some(outer) = open.pop_if(|outer| is_text && has_ended(outer)) {
            restored.extend([outer, "}\n"]);
        }
        if closes && open.pop_if(|outer| *outer == indent).is_none() {
            continue;
        }
        // The brace before it may have been one too many, or this line may be indented by mistake.
        if is_text && !closes && open.is_empty() && !indent.is_empty() {
            return None;
        }
        let opens = is_text && !closes && !content.contains(':');
        open.extend(opens.then_some(indent));
        let brace = if opens && !content.ends_with('{') { " {" } else { "" };
        restored.extend([line.trim_end(), brace, "\n"]);
    }
    restored.extend(open.iter().rev().flat_map(|outer| [*outer, "}\n"]));
    let document = Document::parse(restored.as_bytes());
    (document.problems().is_empty() && Config::read(&document).is_ok()).then_some(restored)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conf::flat;

    const FILE: &str = include_str!("../../tests/corpus/pve9-created.conf");

    #[test]
    fn any_missing_or_doubled_brace_is_restored() {
        let keys = |text: &str| flat(&Document::parse(text.as_bytes()));
        for (at, brace) in FILE.match_indices(['{', '}']) {
            let before = &FILE[..at];
            let after = &FILE[at + 1..];
            let doubled = (brace == "}").then(|| {
                let indent = before.rsplit('\n').next().unwrap();
                format!("{before}}}\n{indent}}}{after}")
            });
            for broken in doubled.into_iter().chain([format!("{before}{after}")]) {
                let restored = with_braces_restored(&broken);
                // A brace in a comment does no harm, and one at the margin may close another section.
                let is_harmless = Document::parse(broken.as_bytes()).problems().is_empty();
                assert!(
                    is_harmless || restored.as_deref().map(keys) == Some(keys(FILE)),
                    "{broken}"
                );
            }
        }
    }

    #[test]
    fn a_right_file_and_one_whose_indentation_does_not_decide_are_left_alone() {
        assert_eq!(with_braces_restored(FILE), None);
        assert_eq!(
            with_braces_restored(&FILE.replacen("  }\n  interface", "  }\n}\n  interface", 1)),
            None
        );
        let flush: String = FILE.lines().flat_map(|line| [line.trim(), "\n"]).collect();
        assert_eq!(with_braces_restored(&flush.replacen("}\n", "", 1)), None);
    }
}
