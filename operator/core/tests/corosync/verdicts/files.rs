//! Generates valid corosync.conf files and mutates them.
//!
//! A seed always produces the same file. Addresses are numeric and node 1 is at 127.0.0.1, so that
//! the result depends on the host as little as possible.

use std::fmt::Write as _;

use pvecm_core::conf::keys::{Key, Kind, Number, Standing, sections};

/// A stream of numbers that its seed determines (splitmix64).
pub struct Rng(u64);

impl Rng {
    pub fn new(seed: u64) -> Self {
        Self(seed)
    }

    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// A number below `end`.
    pub fn below(&mut self, end: usize) -> usize {
        usize::try_from(self.next() % u64::try_from(end.max(1)).unwrap()).unwrap()
    }

    /// True once in `times`.
    pub fn once_in(&mut self, times: usize) -> bool {
        self.below(times) == 0
    }

    pub fn one<'a, T: ?Sized>(&mut self, of: &[&'a T]) -> &'a T {
        of[self.below(of.len())]
    }
}

/// Boundary values, and values that are known to cause problems.
const NASTY: &[&str] = &[
    "",
    "0",
    "-1",
    "1",
    "2",
    "3",
    "7",
    "8",
    "13",
    "14",
    "29",
    "30",
    "49",
    "50",
    "64",
    "100",
    "101",
    "127",
    "128",
    "255",
    "256",
    "1000",
    "65535",
    "65536",
    "70000",
    "2147483647",
    "2147483648",
    "4294967295",
    "4294967296",
    "18446744073709551615",
    "18446744073709551616",
    "99999999999999999999",
    "4a",
    "0x5",
    "1.5",
    "+5",
    "007",
    "1e3",
    "\x0b5",
    "5 # five",
    "on",
    "off",
    "yes",
    "no",
    "On",
    "none",
    "on # x",
    "# x",
    "a b",
    "knet",
    "udp",
    "udpu",
    "iba",
    "aes256",
    "3des",
    "sha256",
    "md5",
    "ipv4",
    "ipv6",
    "ipv6-4",
    "active",
    "rr",
    "bogus",
    "trace",
    "INFO",
    "127.0.0.1",
    "127.0.0.2",
    "127.0.0.1 # x",
    "10.0.0.1",
    "::1",
    "fd00::9",
    "::ffff:10.0.0.1",
    "224.0.0.1",
    "239.192.1.1",
    "ff15::1",
    "300.1.1.1",
    "127.1",
    "0x7f.2",
    "1",
    "nosuch.example",
    "bad_name",
    "bad name",
    "bad!name",
    "}",
    "{",
    ":",
    "a:b",
    "corosync_votequorum",
    "quorum_x",
    "net",
    "é",
    "max",
];

/// Lines that cannot be generated from the key table.
const LINES: &[&str] = &[
    "{",
    "}",
    "x",
    "x: y",
    "ab: c",
    ": y",
    "tokn: 5",
    "# config_version: 9",
    "foo {",
    "foo {\nbar: 1\n}",
    "totem {\n}",
    "nodelist {\n}",
    "nodelist {\nnode {\nname: extra\nnodeid: 77\n}\n}",
    "node {\n}",
    "interface {\nlinknumber: 1\nknet_link_priority: 5\n}",
    "interface {\nringnumber: 1\nttl: 3\n}",
    "interface {\nlinknumber: 9\nmcastport: 5499\n}",
    "interface {\nlinknumber: 9\n}",
    "interface {\nbindnetaddr: 10.0.0.0\n}",
    "interface {\nlinknumber: 2\nmcastport: 0\n}",
    "interface {\nmember {\nmemberaddr: 10.0.0.1\n}\n}",
    "interface {\nfoo {\nbar: 1\n}\n}",
    "logger_subsys {\nsubsys: TOTEM\ndebug: on\n}",
    "logger_subsys {\ndebug: on\n}",
    "logger_subsys {\nsubsys: a b\n}",
    "logging_daemon {\nname: corosync\ndebug: maybe\n}",
    "uidgid {\nuid: 0\n}",
    "uidgid {\ncolour: red\n}",
    "member {\nmemberaddr: 1.2.3.4\n}",
    "resources {\nsystem {\npoll_period: soon\n}\n}",
    "system {\nsched_rr: maybe\n}",
    "quorum {\ndevice {\nmodel: net\nvotes: many\n}\n}",
    "device {\nmodel: net\n}",
    "link0_addr: 10.0.0.7",
    "ring8_addr: 10.0.0.7",
    "ring01_addr: 10.0.0.7",
    "ring-1_addr: 10.0.0.7",
    "ring4294967297_addr: 10.0.0.7",
    "ringx_addr: 10.0.0.7",
    "a b: c",
    "é: c",
    "totem.version: 2",
    "nodelist.node {\nring0_addr: 127.0.0.9\n}",
    "totem.interface {\nmcastport: 99999\n}",
];

/// A file as lines without their ends.
pub type Lines = Vec<Vec<u8>>;

/// Paths that exist in the sandbox.
pub struct SandboxPaths {
    pub key_file: String,
}

/// Generates a valid file with 1 to 5 nodes, 1 to 3 links and random options.
pub fn valid(rng: &mut Rng, paths: &SandboxPaths) -> Lines {
    let transport = if rng.once_in(4) { rng.one(&["udp", "udpu"]) } else { "knet" };
    let is_knet = transport == "knet";
    let nodes = 1 + rng.below(5);
    let links = if is_knet { 1 + rng.below(3) } else { 1 };
    let mut text =
        format!("totem {{\nversion: 2\ncluster_name: lab\nconfig_version: {}\n", 1 + rng.below(99));
    writeln!(text, "transport: {transport}\nkeyfile: {}", paths.key_file).unwrap();
    if is_knet {
        text.push_str(rng.one(&[
            "secauth: on\n",
            "",
            "crypto_cipher: aes128\ncrypto_hash: sha512\n",
        ]));
    }
    options(rng, "totem", &mut text);
    for link in 0..links {
        if rng.once_in(2) {
            writeln!(text, "interface {{\nlinknumber: {link}").unwrap();
            if is_knet {
                options(rng, "totem.interface", &mut text);
            }
            text.push_str("}\n");
        }
    }
    text.push_str("}\nnodelist {\n");
    let is_v6: Vec<bool> = (0..links).map(|link| link > 0 && rng.once_in(4)).collect();
    for id in 1..=nodes {
        writeln!(text, "node {{\nname: pvecm-test-{id}\nnodeid: {id}").unwrap();
        for (link, is_v6) in is_v6.iter().enumerate() {
            let address =
                if *is_v6 { format!("fd00:{link}::{id}") } else { format!("127.0.{link}.{id}") };
            writeln!(text, "ring{link}_addr: {address}").unwrap();
        }
        if rng.once_in(3) {
            writeln!(text, "quorum_votes: {}", rng.below(3)).unwrap();
        }
        text.push_str("}\n");
    }
    text.push_str("}\nquorum {\nprovider: corosync_votequorum\n");
    options(rng, "quorum", &mut text);
    if rng.once_in(3) {
        text.push_str(
            "device {\nmodel: net\nvotes: 1\nnet {\nhost: 10.0.0.200\nalgorithm: ffsplit\n}\n}\n",
        );
    }
    text.push_str("}\nlogging {\nto_stderr: yes\nto_syslog: no\n");
    options(rng, "logging", &mut text);
    text.push_str("}\n");
    text.lines().map(|line| line.as_bytes().to_vec()).collect()
}

/// Keys that depend on the host, or that a valid file already sets.
const LEFT_OUT: &[&str] = &[
    "version",
    "config_version",
    "transport",
    "keyfile",
    "key",
    "secauth",
    "crypto_cipher",
    "crypto_hash",
    "logfile",
    "to_stderr",
    "to_syslog",
    "linknumber",
    "provider",
    "ip_version",
    "cluster_name",
    "bindnetaddr",
    "mcastaddr",
    "ttl",
    "to_logfile",
];

fn options(rng: &mut Rng, section: &str, text: &mut String) {
    let keys = sections().filter(|known| known.path == section).flat_map(|known| known.keys);
    let keys: Vec<&Key> = keys.filter(|key| !LEFT_OUT.contains(&key.name)).collect();
    for _ in 0..rng.below(4) {
        let key = rng.one(&keys);
        if matches!(key.standing, Standing::InUse | Standing::OldName) {
            writeln!(text, "{}: {}", key.name, fitting(rng, &key.kind)).unwrap();
        }
    }
}

/// Returns a valid value for the key, often a boundary value.
fn fitting(rng: &mut Rng, kind: &Kind) -> String {
    match kind {
        Kind::Number(Number { sensible, .. }) => {
            let inner = sensible.least + i128::try_from(rng.below(5000)).unwrap();
            let numbers =
                [sensible.least, sensible.most, inner.min(sensible.most), inner.min(sensible.most)];
            numbers[rng.below(4)].to_string()
        }
        Kind::OneOf(words) | Kind::Words { known: words, .. } => rng.one(words).to_owned(),
        Kind::Address => format!("10.9.8.{}", rng.below(200)),
        Kind::Text(_) => "word".to_owned(),
    }
}

/// Applies one random mutation, which usually makes the file invalid.
pub fn mutate(rng: &mut Rng, lines: &mut Lines) {
    if lines.is_empty() {
        lines.push(b"totem {".to_vec());
    }
    let at = rng.below(lines.len());
    let other = rng.below(lines.len());
    match rng.below(16) {
        0 => drop(lines.remove(at)),
        1 => lines.insert(other, lines[at].clone()),
        2 => lines.swap(at, other),
        3..=6 => with_value(lines, at, rng.one(NASTY)),
        7 | 13 => any_key(rng, lines),
        8 => {
            let line = rng.one(LINES);
            insert(lines, at, line);
        }
        9 => any_byte(rng, &mut lines[at]),
        10 => odd_space(rng, &mut lines[at]),
        11 => whole_section(rng, lines, at),
        12 => known_setting(rng, lines),
        14 => lines[at]
            .extend_from_slice(rng.one(&[" # a comment", "\t", ":", " }", " {", "\r"]).as_bytes()),
        _ => everywhere(rng, lines),
    }
}

fn insert(lines: &mut Lines, at: usize, text: &str) {
    for line in text.split('\n').rev() {
        lines.insert(at, line.as_bytes().to_vec());
    }
}

fn with_value(lines: &mut Lines, at: usize, value: &str) {
    let Some(colon) = lines[at].iter().position(|byte| *byte == b':') else { return };
    lines[at].truncate(colon + 1);
    lines[at].push(b' ');
    lines[at].extend_from_slice(value.as_bytes());
}

/// Adds a key from the key table to its section, with a valid or invalid value.
fn any_key(rng: &mut Rng, lines: &mut Lines) {
    let all: Vec<_> = sections()
        .flat_map(|section| section.keys.iter().map(move |key| (section.path, key)))
        .collect();
    let (path, key) = all[rng.below(all.len())];
    if matches!(key.name, "logfile" | "state_dir") {
        return;
    }
    let value = if rng.once_in(2) { rng.one(NASTY).to_owned() } else { fitting(rng, &key.kind) };
    let name = key.name.replace("ringX", &format!("ring{}", rng.below(9))).replace('*', "x");
    let line = format!("{name}: {value}").into_bytes();
    let last = path.rsplit('.').next().unwrap();
    let opening = format!("{last} {{").into_bytes();
    let places: Vec<usize> = (0..lines.len()).filter(|at| lines[*at] == opening).collect();
    if let Some(at) = (!places.is_empty()).then(|| places[rng.below(places.len())]) {
        return lines.insert(at + 1, line);
    }
    let steps: Vec<&str> = path.split('.').collect();
    lines.extend(steps.iter().map(|step| format!("{} {{", step.replace('*', "load")).into_bytes()));
    lines.push(line);
    lines.extend(steps.iter().map(|_| b"}".to_vec()));
}

fn any_byte(rng: &mut Rng, line: &mut Vec<u8>) {
    let at = rng.below(line.len() + 1);
    let bytes = [0, 0xa0, b'\t', b'\r', b'{', b'}', b'#', b':', 0xff, 0x0b, b' ', b'.'];
    if at < line.len() && rng.once_in(3) {
        line.remove(at);
    } else {
        line.insert(at, bytes[rng.below(bytes.len())]);
    }
}

fn odd_space(rng: &mut Rng, line: &mut Vec<u8>) {
    let text = String::from_utf8_lossy(line).into_owned();
    let odd = match rng.below(6) {
        0 => text.replace(": ", ":"),
        1 => text.replace(": ", " :\t "),
        2 => text.replace(" {", "{"),
        3 => format!("  \t{text}\t "),
        4 => format!("{text} #{}", "x".repeat(460 + rng.below(80))),
        _ => format!("#{}", "x".repeat(500 + rng.below(30))),
    };
    *line = odd.into_bytes();
}

/// Removes or duplicates a section.
fn whole_section(rng: &mut Rng, lines: &mut Lines, at: usize) {
    let Some(start) = (0..=at).rev().find(|at| lines[*at].ends_with(b"{")) else { return };
    let mut depth = 0_i32;
    let end = (start..lines.len()).find(|at| {
        depth += i32::from(lines[*at].ends_with(b"{")) - i32::from(lines[*at] == b"}");
        depth == 0
    });
    let Some(end) = end else { return };
    if rng.once_in(2) {
        lines.drain(start..=end);
    } else {
        let copy = lines[start..=end].to_vec();
        let to = if rng.once_in(2) { end + 1 } else { lines.len() };
        lines.splice(to..to, copy);
    }
}

/// Adds a setting that other settings depend on.
fn known_setting(rng: &mut Rng, lines: &mut Lines) {
    let settings = [
        "transport: udp",
        "transport: udpu",
        "transport: knet",
        "secauth: on",
        "secauth: off",
        "crypto_cipher: none",
        "crypto_cipher: aes256",
        "crypto_hash: none",
        "crypto_hash: sha1",
        "ip_version: ipv4",
        "ip_version: ipv6",
        "ip_version: ipv4-6",
        "link_mode: active",
        "rrp_mode: passive",
        "token: 40",
        "token: 100",
        "join: 5000",
        "token_retransmits_before_loss_const: 200",
        "hold: 13",
        "consensus: 49",
        "nodeid: 5",
        "vsftype: none",
    ];
    if let Some(at) = lines.iter().position(|line| line == b"totem {") {
        let setting = rng.one(&settings);
        let key = setting.split(':').next().unwrap();
        lines.retain(|line| !line.starts_with(key.as_bytes()) || rng.once_in(4));
        lines.insert(at + 1, setting.as_bytes().to_vec());
    }
}

fn everywhere(rng: &mut Rng, lines: &mut Lines) {
    match rng.below(3) {
        0 => lines.iter_mut().for_each(|line| line.push(b'\r')),
        1 => lines.truncate(lines.len() - rng.below(4).min(lines.len() - 1)),
        _ => lines.iter_mut().for_each(|line| line.splice(0..0, *b"  \t").for_each(drop)),
    }
}

/// Joins the lines, and sometimes omits the final newline.
pub fn bytes(rng: &mut Rng, lines: &Lines) -> Vec<u8> {
    let mut bytes = lines.join(&b'\n');
    if !rng.once_in(5) {
        bytes.push(b'\n');
    }
    bytes
}
