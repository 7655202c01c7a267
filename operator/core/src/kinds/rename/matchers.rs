//! Finds the notification matchers that select a node by its name (facts/pve.md 8.2).

use regex_lite::Regex;
use serde_json::Value;

/// A rule on the field `hostname`.
enum HostRule<'a> {
    Names(Vec<&'a str>),
    Pattern(&'a str),
}

impl HostRule<'_> {
    /// A pattern that cannot be evaluated here counts, because Proxmox VE knows more syntax.
    fn selects_only(&self, old: &str, new: &str) -> bool {
        match self {
            Self::Names(names) => names.contains(&old) && !names.contains(&new),
            Self::Pattern(pattern) => match Regex::new(pattern) {
                Ok(regex) => regex.is_match(old) && !regex.is_match(new),
                Err(_) => true,
            },
        }
    }
}

/// Names the matchers in notifications.cfg with a rule that selects the old name and not the new one.
pub(super) fn missing_new_name<'a>(config: &'a str, old: &str, new: &str) -> Vec<&'a str> {
    let mut matcher = "";
    let mut found = Vec::new();
    for line in config.lines() {
        let (key, value) = line.trim().split_once(char::is_whitespace).unwrap_or_default();
        let value = value.trim();
        let is_affected = match key {
            "matcher:" => {
                matcher = value;
                false
            }
            "match-field" => inline_rule(value).is_some_and(|rule| rule.selects_only(old, new)),
            "expression" => match serde_json::from_str::<Value>(value) {
                Ok(expression) => has_affected_rule(&expression, old, new),
                Err(_) => value.contains("hostname"),
            },
            _other => false,
        };
        if is_affected && !found.contains(&matcher) {
            found.push(matcher);
        }
    }
    found
}

fn inline_rule(value: &str) -> Option<HostRule<'_>> {
    match value.split_once('=')? {
        ("regex:hostname", pattern) => Some(HostRule::Pattern(pattern)),
        ("exact:hostname" | "hostname", names) => {
            Some(HostRule::Names(names.split(',').map(str::trim).collect()))
        }
        _other => None,
    }
}

/// The rules of an expression are nested in `all-of`, `any-of`, `one-of` and `not`.
fn has_affected_rule(expression: &Value, old: &str, new: &str) -> bool {
    if expression["field"] == "hostname" {
        let names = expression["values"].as_array().into_iter().flatten();
        let rule = match expression["regex"].as_str() {
            Some(pattern) => HostRule::Pattern(pattern),
            None => HostRule::Names(names.filter_map(Value::as_str).collect()),
        };
        return rule.selects_only(old, new);
    }
    let is_affected = |part| has_affected_rule(part, old, new);
    match expression {
        Value::Array(parts) => parts.iter().any(is_affected),
        Value::Object(parts) => parts.values().any(is_affected),
        _scalar => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_matcher_is_named_if_it_selects_the_old_name_and_not_the_new_one() {
        let nested = |rule: &str| {
            format!(r#"expression {{"all-of":[{{"not":{{"match":{{"type":"field",{rule}}}}}}}]}}"#)
        };
        for (line, is_named) in [
            ("match-field exact:hostname=n1, n3".to_owned(), true),
            ("match-field exact:hostname=n3,b1".to_owned(), false),
            ("match-field exact:hostname=b1".to_owned(), false),
            ("match-field exact:type=n3".to_owned(), false),
            ("match-field regex:hostname=^(n1|n3)$".to_owned(), true),
            (r"match-field regex:hostname=^n\d{1,2}$".to_owned(), true),
            (r"match-field regex:hostname=^[nb]\d$".to_owned(), false),
            ("match-field regex:hostname=^n30$".to_owned(), false),
            (r"match-field regex:hostname=^\p{Ll}3$".to_owned(), true),
            ("comment hostname=n3".to_owned(), false),
            (nested(r#""field":"hostname","values":["n1","n3"]"#), true),
            (nested(r#""field":"hostname","values":["n30"]"#), false),
            (nested(r#""field":"hostname","regex":"^n\\d$""#), true),
            (nested(r#""field":"type","regex":"n3""#), false),
            (r#"expression {"field":"hostname""#.to_owned(), true),
        ] {
            let config = format!("matcher: all\n\ttarget a\n\nmatcher: rack\n\t{line}\n\t{line}\n");
            let expected = Vec::from_iter(is_named.then_some("rack"));
            assert_eq!(missing_new_name(&config, "n3", "b1"), expected, "{line}");
        }
    }
}
