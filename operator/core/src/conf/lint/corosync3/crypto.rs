//! Lints for encryption: settings that corosync 3 rejects, and unencrypted traffic.

use super::facts::{Facts, Transport};
use crate::conf::lint::Code;
use crate::conf::lint::report::{Report, quoted};

static CIPHER_WITHOUT_HASH: Code = Code {
    name: "cipher-without-hash",
    title: "A cipher without a hash",
    explanation: "corosync says `crypto_cipher requires crypto_hash with value other than none` \
                  and does not start.",
    source: "measured on corosync 3.1.7",
};
static CRYPTO_NEEDS_KNET: Code = Code {
    name: "crypto-needs-knet",
    title: "Encryption with udp or udpu",
    explanation: "corosync reports `crypto_cipher & crypto_hash are only valid for the Knet \
                  transport.` and does not start. udp and udpu are always unencrypted. `secauth: \
                  on` from a corosync 2 file causes the same error.",
    source: "measured on corosync 3.1.7",
};
static KEY_TOO_SHORT: Code = Code {
    name: "key-too-short",
    title: "The key in the file is too short",
    explanation: "corosync reports `key is too short` if `totem.key` has fewer than 127 \
                  characters. Anyone who can read corosync.conf can also read that key. Prefer a \
                  key file (`keyfile`, or /etc/corosync/authkey) of 128 to 4096 bytes.",
    source: "exec/totemconfig.c:totem_config_keyread of 3.1.7; measured with `corosync -t`",
};
static UNENCRYPTED: Code = Code {
    name: "unencrypted",
    title: "The cluster's traffic is neither encrypted nor signed",
    explanation: "Unlike corosync 2, corosync 3 does not encrypt by default. It needs `secauth: \
                  on`, or `crypto_cipher` and `crypto_hash`. Without them, any host on the \
                  network can join the cluster and write to /etc/pve. The next corosync release \
                  rejects such a file.",
    source: "corosync.conf(5); measured on corosync 3.1.7",
};

pub(super) static CODES: &[&Code] =
    &[&CIPHER_WITHOUT_HASH, &CRYPTO_NEEDS_KNET, &KEY_TOO_SHORT, &UNENCRYPTED];

/// The minimum length of `totem.key`. corosync also counts the terminating NUL byte.
const SHORTEST_KEY: usize = 127;

pub(super) fn check(facts: &Facts<'_, '_>, report: &mut Report) {
    let stored = facts.stored;
    let secauth = stored.text("totem.secauth") == Some(b"on");
    let effective = |name: &str| match stored.get(name) {
        Some(entry) if entry.faulty => secauth,
        Some(entry) => entry.text != b"none",
        None => secauth,
    };
    let (cipher, hash) = (effective("totem.crypto_cipher"), effective("totem.crypto_hash"));
    let line = stored.line("totem.crypto_cipher").or(stored.line("totem.secauth"));
    if cipher && !hash {
        let message = "`crypto_cipher` is set without a `crypto_hash`; corosync does not start; \
                       add `crypto_hash: sha256`, or use only `secauth: on`"
            .to_owned();
        report.refuses(&CIPHER_WITHOUT_HASH, line, message);
    }
    if (cipher || hash) && facts.transport != Transport::Knet {
        let line = line.or(stored.line("totem.crypto_hash"));
        let message = format!(
            "transport {} does not support encryption; corosync does not start; use knet, or set \
             `secauth: off`",
            facts.transport.name()
        );
        report.refuses(&CRYPTO_NEEDS_KNET, line, message);
    }
    let key = stored.get("totem.key").filter(|_| stored.get("totem.keyfile").is_none());
    if let Some(key) = key.filter(|key| (cipher || hash) && key.text.len() < SHORTEST_KEY) {
        let message = "`totem.key` is shorter than 127 characters; corosync does not start; \
                       remove it and use /etc/corosync/authkey"
            .to_owned();
        report.refuses(&KEY_TOO_SHORT, Some(key.line), message);
    }
    if !cipher {
        let written = stored.get("totem.secauth").map(|secauth| quoted(secauth.text));
        let why = written.map_or_else(String::new, |written| format!(" (`secauth` is {written})"));
        let signed = if hash { "signed but not encrypted" } else { "neither encrypted nor signed" };
        let message = format!(
            "traffic is {signed}{why}; set `secauth: on` in `totem` and give every node the same \
             authkey"
        );
        report.advises(&UNENCRYPTED, line, message);
    }
}
