//! Recognises a file that differs from another one only by added links.

use super::config::Config;
use super::document::Document;
use super::flat::flat;

/// Whether `new` has the settings of `old`, apart from added links, the priorities of links and
/// `config_version`. Daemons that run the two files stay connected on all links of `old`. False if
/// either file is invalid.
pub fn only_adds_links(old: &Document, new: &Document) -> bool {
    let (Ok(before), Ok(after)) = (Config::read(old), Config::read(new)) else { return false };
    let added = &after.links() - &before.links();
    let is_of_added_link = |key: &str| {
        added.iter().any(|link| {
            key.starts_with(&format!("totem.interface[{link}]."))
                || key.starts_with("nodelist.node[") && key.ends_with(&format!("].ring{link}_addr"))
        })
    };
    // With link 0, the same timeout needs a lower `token` (corosync.md 6.2).
    let keeps_timeout = before.token_in_force_millis() == after.token_in_force_millis();
    let may_differ = |key: &str| {
        key == "totem.config_version"
            || key == "totem.token" && keeps_timeout
            || key.starts_with("totem.interface[") && key.ends_with("].knet_link_priority")
            || is_of_added_link(key)
    };
    let old = flat(old);
    let new = flat(new);
    old.keys().chain(new.keys()).all(|key| old.get(key) == new.get(key) || may_differ(key))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: &str = "nodelist {\n node {\n name: n1\n nodeid: 1\n ring0_addr: 10.0.0.1\n }\n}\n\
        quorum {\n provider: corosync_votequorum\n}\n\
        totem {\n cluster_name: prod\n config_version: 7\n token: 4000\n version: 2\n}\n";

    #[test]
    fn a_link_and_its_options_may_be_added_and_nothing_else() {
        let adds = |old: &str, new: &str| {
            only_adds_links(&Document::parse(old.as_bytes()), &Document::parse(new.as_bytes()))
        };
        let options = "n: 8\n interface {\n linknumber: 1\n knet_link_priority: 2\n }\n";
        let two = ONE.replace(".1\n", ".1\n ring1_addr: 10.1.0.1\n").replace("n: 7\n", options);
        assert!(adds(ONE, &two) && adds(ONE, ONE) && adds(&two, &two.replace("y: 2", "y: 9")));
        assert!(!adds(&two, ONE), "a link is removed");
        for (from, to) in [("10.0.0.1", "10.0.0.2"), ("4000", "5000"), ("id: 1", "id: 2")] {
            assert!(!adds(ONE, &two.replace(from, to)), "{to}");
        }
        assert!(!adds(&two, &two.replace("10.1.0.1", "10.2.0.1")) && !adds("", &two));
    }
}
