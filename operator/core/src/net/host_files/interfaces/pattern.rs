//! The files that a `source` or `source-directory` line names.

use super::lines::Line;

#[derive(Debug, Clone)]
pub(super) struct Pattern {
    /// The names from the root down. Each may have wildcards.
    names: Vec<String>,
    is_directory: bool,
    /// Every version of ifupdown2 reads these files. Version 3.0 does not know `source-directory`, and
    /// looks for a relative path in its working directory.
    pub is_portable: bool,
}

impl Pattern {
    pub fn of(line: &Line) -> Option<Self> {
        let is_directory = line.word(0)? == "source-directory";
        let path = line.word(1).filter(|_| is_directory || line.word(0) == Some("source"))?;
        let is_absolute = path.starts_with('/');
        let base = if is_absolute { "" } else { line.path.rsplit_once('/')?.0 };
        let mut names = Vec::new();
        for name in base.split('/').chain(path.split('/')) {
            match name {
                "" | "." => {}
                ".." => _ = names.pop(),
                name => names.push(name.to_owned()),
            }
        }
        names.extend(is_directory.then(|| "*".to_owned()));
        Some(Self { names, is_directory, is_portable: is_absolute && !is_directory })
    }

    pub fn matches(&self, path: &str) -> bool {
        let names: Vec<_> = path.split('/').skip(1).collect();
        let is_plain = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '-';
        names.len() == self.names.len()
            && self.names.iter().zip(&names).all(|(pattern, name)| matches_name(pattern, name))
            && (!self.is_directory || names.last().is_some_and(|name| name.chars().all(is_plain)))
    }

    /// The matching paths. `list` returns the names in a directory.
    pub fn expand(&self, list: &impl Fn(&str) -> Vec<String>) -> Vec<String> {
        let mut paths = vec![String::new()];
        for (depth, pattern) in (1..).zip(&self.names) {
            // The agent expands the lines at every poll, and /etc has hundreds of entries.
            let is_fixed = depth < self.names.len() && !pattern.contains(['*', '?', '[']);
            let mut deeper = Vec::new();
            for directory in paths {
                let names =
                    if is_fixed { vec![pattern.clone()] } else { list(&format!("{directory}/")) };
                let matching = names.into_iter().filter(|name| matches_name(pattern, name));
                deeper.extend(matching.map(|name| format!("{directory}/{name}")));
            }
            paths = deeper;
        }
        paths.retain(|path| self.matches(path));
        paths
    }
}

/// Matches like a shell, with `*`, `?` and `[a-z]`. No wildcard matches a leading dot.
fn matches_name(pattern: &str, name: &str) -> bool {
    if name.starts_with('.') && !pattern.starts_with('.') {
        return false;
    }
    let pattern: Vec<_> = pattern.chars().collect();
    let name: Vec<_> = name.chars().collect();
    let mut in_pattern = 0;
    let mut in_name = 0;
    let mut last_star = None;
    while let Some(c) = name.get(in_name) {
        if pattern.get(in_pattern) == Some(&'*') {
            in_pattern += 1;
            last_star = Some((in_pattern, in_name));
        } else if let Some(length) = match_start(&pattern[in_pattern..], *c) {
            (in_pattern, in_name) = (in_pattern + length, in_name + 1);
        } else if let Some((behind_star, taken)) = last_star {
            (in_pattern, in_name) = (behind_star, taken + 1);
            last_star = Some((in_pattern, in_name));
        } else {
            return false;
        }
    }
    pattern[in_pattern..].iter().all(|c| *c == '*')
}

/// The length of the pattern's first element, if that matches the character.
fn match_start(pattern: &[char], c: char) -> Option<usize> {
    let first = *pattern.first()?;
    let is_negated = pattern.get(1) == Some(&'!');
    let start = 1 + usize::from(is_negated);
    let end = (start + 1..pattern.len()).find(|at| pattern[*at] == ']');
    let Some(end) = end.filter(|_| first == '[') else {
        return (first == '?' || first == c).then_some(1);
    };
    let mut set = &pattern[start..end];
    let mut is_in_set = false;
    while let [low, '-', high, rest @ ..] | [low @ high, rest @ ..] = set {
        is_in_set |= (*low..=*high).contains(&c);
        set = rest;
    }
    (is_in_set != is_negated).then_some(end + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_directory_of_a_wildcard_is_listed() {
        let names = ["etc", "network", "interfaces.d", "*"].map(String::from).into();
        let pattern = Pattern { names, is_directory: false, is_portable: true };
        let paths = pattern.expand(&|directory| {
            assert_eq!(directory, "/etc/network/interfaces.d/");
            vec!["sdn".to_owned()]
        });
        assert_eq!(paths, ["/etc/network/interfaces.d/sdn"]);
    }

    #[test]
    fn wildcards_match_as_in_a_shell() {
        for (pattern, matching, other) in [
            ("*", "sdn", ".sdn.swp"),
            ("*.cfg", "a.cfg.cfg", "a.cfg~"),
            ("vmbr?", "vmbr0", "vmbr10"),
            ("[0-9a]*", "50-bond", "bond"),
            ("[!0-9]*", "bond", "50-bond"),
            ("a[", "a[", "a"),
        ] {
            assert!(matches_name(pattern, matching) && !matches_name(pattern, other), "{pattern}");
        }
    }
}
