//! Collects all validation errors, whereas [`Config::read`] stops at the first.
//!
//! This lets an administrator fix a file in one go.

use super::config::{
    Config, check_format, cluster_name, read_interface, read_node, read_quorum, read_version,
    single,
};
use super::document::{Document, SectionView};
use super::old_transports::is_knet;
use super::options::{TotemOptions, Transport};
use super::values::ConfError;

/// Returns the reasons why [`Config::read`] rejects a document, once each and grouped by section.
/// The result is empty if and only if it accepts the document.
pub fn objections(document: &Document) -> Vec<ConfError> {
    let problems = document.problems().iter().cloned().map(ConfError::from);
    let mut found: Vec<ConfError> = problems.collect();
    match single(document, "totem") {
        Ok(totem) => of_totem(document, &totem, &mut found),
        Err(why) => found.push(why),
    }
    match single(document, "nodelist") {
        Ok(list) => {
            let nodes = list.sections("node");
            found.extend(nodes.filter_map(|node| read_node::<&str>(&node).err()));
        }
        Err(why) => found.push(why),
    }
    let quorum = single(document, "quorum").and_then(|quorum| read_quorum(&quorum));
    found.extend(quorum.err());
    // Errors that span sections, such as duplicate names or IDs and uneven links.
    if found.is_empty() {
        found.extend(Config::read(document).err());
    }
    found
}

fn of_totem(document: &Document, totem: &SectionView<'_>, found: &mut Vec<ConfError>) {
    found.extend(check_format(totem).err());
    found.extend(read_version(document, totem).err());
    found.extend(cluster_name(totem).err());
    // With an unknown transport the other keys may be wrong as well.
    let transport = Transport::read(totem).err();
    let other = TotemOptions::read(totem).err().filter(|why| Some(why) != transport.as_ref());
    found.extend(transport.into_iter().chain(other));
    let interfaces = totem.sections("interface");
    let is_knet = is_knet(totem);
    found.extend(interfaces.filter_map(|section| read_interface(&section, is_knet).err()));
}

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: &str = "\
totem {
  version: 2
  cluster_name: old
  config_version: 3
  transport: iba
  token: 10_000
  interface {
    ringnumber: 1
    bindnetaddr: 10.0.0.0
  }
}
nodelist {
  node {
    nodeid: 1
    ring0_addr: a
  }
}
quorum {
  provider: majority
}
";

    #[test]
    fn lists_all_errors_including_the_one_from_config_read() {
        let document = Document::parse(OLD.as_bytes());
        let errors: Vec<_> = objections(&document).iter().map(ToString::to_string).collect();
        assert_eq!(errors.len(), 5, "{errors:#?}");
        for (message, part) in
            errors.iter().zip(["transport", "token", "ringnumber", "name", "provider"])
        {
            assert!(message.contains(part), "{message} does not mention {part}");
        }
        let first = Config::read(&document).map(drop).unwrap_err().to_string();
        assert!(errors.contains(&first), "{first}");
    }

    #[test]
    fn lists_errors_that_span_sections() {
        let twice = "totem {\nversion: 2\ncluster_name: a\nconfig_version: 1\n}\nnodelist {\nnode \
                     {\nname: a\nnodeid: 1\nring0_addr: a\n}\nnode {\nname: b\nnodeid: \
                     1\nring0_addr: b\n}\n}\nquorum {\nprovider: corosync_votequorum\n}\n";
        let errors = objections(&Document::parse(twice.as_bytes()));
        assert_eq!(errors.len(), 1);
        assert!(errors[0].to_string().contains("nodeid 1"), "{}", errors[0]);
        let once = twice.replacen("nodeid: 1", "nodeid: 2", 1);
        assert_eq!(objections(&Document::parse(once.as_bytes())), []);
    }
}
