//! The edit of /etc/hosts.

use crate::change::MovedName;

/// Replaces each old address on the lines that have its node's name, short or with a domain. All
/// other bytes stay.
pub fn corrected_hosts(text: &str, moves: &[MovedName]) -> String {
    let correct = |line: &str| {
        let mut words = line.split('#').next()?.split_whitespace();
        let address = words.next()?;
        let names: Vec<_> = words.filter_map(|name| name.split('.').next()).collect();
        let found = moves.iter().find(|it| {
            address.parse() == Ok(it.from)
                && names.iter().any(|name| name.eq_ignore_ascii_case(it.node.as_str()))
        })?;
        Some(line.replacen(address, &found.to.to_string(), 1))
    };
    text.split_inclusive('\n')
        .map(|line| correct(line).unwrap_or_else(|| line.to_owned()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_old_address_of_the_named_node_is_replaced() {
        let from = "10.0.0.1".parse().unwrap();
        let to = "10.6.0.1".parse().unwrap();
        let moves = [MovedName { node: "n1".parse().unwrap(), from, to }];
        let kept = "# 10.0.0.1 n1\n10.0.0.1 backup # n1\n10.0.0.11 n1\n10.0.0.1 n10\n\n";
        let text = format!("{kept} 10.0.0.1\tn1.example.com pvelocalhost # 10.0.0.1");
        let expected = format!("{kept} 10.6.0.1\tn1.example.com pvelocalhost # 10.0.0.1");
        assert_eq!(corrected_hosts(&text, &moves), expected);
    }
}
