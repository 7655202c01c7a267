//! Checks the key table against the real `corosync -t`. corosync must accept every listed bound and
//! enum value, and reject values beyond them.

use std::fmt::Write as _;

use pvecm_core::conf::Document;
use pvecm_core::conf::keys::{Key, Kind, Number, Section, Width, sections};

use crate::sandbox::Sandbox;

/// Returns a file that sets one key, with a single node on the loopback address.
fn file(sandbox: &Sandbox, section: &Section, key: &Key, value: &str) -> String {
    let line = format!("{}: {value}", key.name.replace("ringX", "ring1"));
    let mut text = format!(
        "totem {{\n version: 2\n cluster_name: x\n keyfile: {}\n transport: {}\n}}\nlogging {{\n \
         to_stderr: yes\n to_syslog: no\n}}\nnodelist {{\n node {{\n  name: one\n  nodeid: 1\n  \
         ring0_addr: 127.0.0.1\n",
        sandbox.key_file(),
        // A time to live other than 1 is only for udp.
        if key.name == "ttl" { "udp" } else { "knet" },
    );
    if section.path == "nodelist.node" {
        writeln!(text, "{line}\n }}\n}}").unwrap();
        return text;
    }
    text.push_str(" }\n}\n");
    for step in section.path.split('.') {
        writeln!(text, "{} {{", step.replace('*', "memory_used")).unwrap();
    }
    if section.path == "logging.logger_subsys" {
        text.push_str("subsys: QUORUM\n");
    }
    // A cipher needs a hash.
    if key.name == "crypto_cipher" {
        text.push_str("crypto_hash: sha256\n");
    }
    text.push_str(&line);
    text.push_str(&"\n}".repeat(section.path.split('.').count()));
    text.push('\n');
    text
}

/// Returns values that corosync should accept, and values that it should reject.
fn numbers(key: &Key, number: &Number) -> (Vec<i128>, Vec<i128>) {
    let least = number.accepted.least;
    let most = number.accepted.most;
    let width = number.width.bounds();
    // -1 parses as the largest 64-bit number, and anything larger aborts; see `keys::tests`.
    let below = (number.width != Width::U64 && least > i128::MIN).then_some(least - 1);
    let is_accepted = |value: &i128| number.accepts_value(*value);
    let refused: Vec<i128> =
        below.into_iter().chain([most + 1, width.most + 1]).filter(|v| !is_accepted(v)).collect();
    // Some timers depend on others. `consensus` must exceed `join`, and `hold` must suit the
    // retransmit timers.
    let accepted = match key.name {
        "token" => vec![0, 1000, most],
        "consensus" => vec![0, 51, most],
        "join" => vec![0, 30, 3600],
        "hold" => vec![0, 180, most],
        "token_retransmits_before_loss_const" => vec![0, 1, 30],
        _ => vec![least, most, number.sensible.least, number.sensible.most],
    };
    (accepted, refused)
}

#[test]
fn corosync_accepts_numbers_only_within_their_bounds() {
    let Some(sandbox) = Sandbox::new("key-numbers") else { return };
    let mut tried = 0;
    for (section, key) in sections().flat_map(|s| s.keys.iter().map(move |key| (s, key))) {
        let Kind::Number(number) = &key.kind else { continue };
        if number.width == Width::Text {
            continue;
        }
        let (accepted, refused) = numbers(key, number);
        let verdict = |value: i128| {
            sandbox.verdict(file(&sandbox, section, key, &value.to_string()).as_bytes())
        };
        for value in accepted {
            let (code, messages) = verdict(value);
            assert_eq!(code, Some(0), "{}.{}: {value}: {messages}", section.path, key.name);
        }
        for value in refused {
            let (code, messages) = verdict(value);
            assert_ne!(code, Some(0), "{}.{}: {value}: {messages}", section.path, key.name);
        }
        tried += 1;
    }
    assert!(tried > 50, "{tried} numbers");
}

#[test]
fn corosync_accepts_enum_values_as_the_key_table_says() {
    let Some(sandbox) = Sandbox::new("key-words") else { return };
    for (section, key) in sections().flat_map(|s| s.keys.iter().map(move |key| (s, key))) {
        let verdict = |word: &str| sandbox.verdict(file(&sandbox, section, key, word).as_bytes());
        for word in key.kind.words().unwrap_or_default() {
            // 127.0.0.1 is not an IPv6 address.
            if *word == "ipv6" {
                continue;
            }
            let (code, messages) = verdict(word);
            assert_eq!(code, Some(0), "{}.{}: {word}: {messages}", section.path, key.name);
        }
        let (code, messages) = verdict("neither");
        match key.kind {
            Kind::OneOf(_) => {
                assert_ne!(code, Some(0), "{}.{}: {messages}", section.path, key.name);
            }
            Kind::Words { .. } => {
                assert_eq!(code, Some(0), "{}.{}: {messages}", section.path, key.name);
            }
            Kind::Number(_) | Kind::Address | Kind::Text(_) => {}
        }
    }
}

#[test]
fn corosync_accepts_the_base_file() {
    let Some(sandbox) = Sandbox::new("key-file") else { return };
    let totem = sections().next().unwrap();
    let document = Document::parse(file(&sandbox, totem, &totem.keys[0], "2").as_bytes());
    sandbox.accepts(&document);
}
