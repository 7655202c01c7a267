//! corosync.conf as corosync and pmxcfs interpret it, read with the production parser.
//! [`super::corosync`] models the values that corosync rejects or ignores at run time.

use std::collections::BTreeMap;

use pvecm_core::conf::{Config, Document, SectionView, first_version_for_pmxcfs};

/// A parsed corosync.conf.
#[derive(Debug)]
pub struct Parsed {
    /// `config_version` as corosync reads it, or 0 if it is missing (facts/corosync.md 9.2).
    pub version: u64,
    /// The version that pmxcfs finds, even in a comment (facts/pmxcfs.md 2).
    pub pmxcfs_version: Option<u64>,
    /// The parsed configuration, or the reason why corosync rejects the file.
    pub config: Result<Config, String>,
    /// Whether its `config_version` aborts every daemon that reads it (facts/corosync.md 1.10).
    pub aborts: bool,
    /// Whether corosync's parser accepts the syntax.
    pub parses: bool,
    /// Its keys and values in cmap.
    pub values: BTreeMap<String, String>,
}

impl Parsed {
    /// Parses a file.
    pub fn read(bytes: &[u8]) -> Self {
        let document = Document::parse(bytes);
        let config = Config::read(&document).map_err(|why| why.to_string());
        let mut values = BTreeMap::new();
        flatten(&document.root(), "", &mut values);
        let written = values.get("totem.config_version");
        let number = written.map(|text| text.parse::<u64>());
        Self {
            version: number.clone().and_then(Result::ok).unwrap_or(0),
            pmxcfs_version: first_version_for_pmxcfs(bytes).map(|version| version.0),
            config,
            parses: document.problems().is_empty(),
            aborts: matches!(number, Some(Err(_))) && written.is_none_or(|text| text != "-1"),
            values,
        }
    }

    /// The parsed configuration, if corosync accepts the file.
    pub fn config(&self) -> Option<&Config> {
        self.config.as_ref().ok()
    }

    /// The effective token timeout. Only nodes with a `ring0_addr` are counted
    /// (facts/corosync.md 6.2).
    pub fn token(&self) -> u64 {
        let number = |key: &str, default| {
            self.values.get(key).and_then(|text| text.parse().ok()).unwrap_or(default)
        };
        let counted = self.values.keys().filter(|key| key.ends_with(".ring0_addr")).count() as u64;
        let coefficient = number("totem.token_coefficient", 650);
        number("totem.token", 3_000) + coefficient * counted.saturating_sub(2)
    }

    /// The ports of the links. An open link keeps its port (facts/corosync.md 5.3).
    pub fn ports(&self, open: &BTreeMap<u8, String>) -> BTreeMap<u8, String> {
        let links = self.config().map(Config::links).unwrap_or_default();
        let port = |link: pvecm_core::ids::LinkNumber| {
            let written = self.values.get(&format!("totem.interface.{link}.mcastport"));
            let number = link.get();
            let default = || (5_405 + u32::from(number)).to_string();
            let new = || written.cloned().unwrap_or_else(default);
            (number, open.get(&number).cloned().unwrap_or_else(new))
        };
        links.into_iter().map(port).collect()
    }

    /// The encryption settings, which must match on both ends of a link.
    pub fn crypto(&self) -> [Option<&String>; 3] {
        ["totem.secauth", "totem.crypto_cipher", "totem.crypto_hash"]
            .map(|key| self.values.get(key))
    }
}

/// Returns the file with the running transport, because a reload ignores a change of that key
/// (facts/corosync.md 5.6).
pub fn with_transport(bytes: &[u8], running: Option<&str>) -> Vec<u8> {
    let own = |line: &str| line.trim_start().starts_with("transport:");
    let lines = String::from_utf8_lossy(bytes).into_owned();
    let lines = lines.split_inclusive('\n').filter_map(|line| match running {
        Some(running) if own(line) => Some(format!("  transport: {running}\n")),
        None if own(line) => None,
        _ => Some(line.to_owned()),
    });
    lines.collect::<String>().into_bytes()
}

/// Converts a section to cmap keys. Nodes are numbered by position, and interfaces by link number.
fn flatten(section: &SectionView<'_>, path: &str, values: &mut BTreeMap<String, String>) {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    // In cmap, the link number appears only in the key prefix of its interface.
    for (key, value) in section.keys().filter(|(key, _)| *key != b"linknumber") {
        values.insert(format!("{path}{}", text(key)), text(value.bytes));
    }
    let mut nodes = 0;
    for inner in section.all_sections() {
        let name = text(inner.name());
        let inside = match name.as_str() {
            "node" => {
                nodes += 1;
                format!("{path}node.{}.", nodes - 1)
            }
            "interface" => {
                let link = inner.value("linknumber").map_or("0".to_owned(), |v| text(v.bytes));
                format!("{path}interface.{link}.")
            }
            _ => format!("{path}{name}."),
        };
        flatten(&inner, &inside, values);
    }
}
