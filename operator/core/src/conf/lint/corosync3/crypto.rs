//! Lints for encryption: settings that corosync 3 rejects, and unencrypted traffic.

use super::facts::Facts;
use crate::conf::Transport;
use crate::conf::lint::Code;
use crate::conf::lint::report::{Report, quoted};

static CIPHER_WITHOUT_HASH: Code = Code {
    name: "cipher-without-hash",
    title: "A cipher without a hash",
    explanation: "corosync says `crypto_cipher requires crypto_hash with value other than none` \
                  and does not start. Only a default build of corosync 3.2 supplies the hash, if \
                  `secauth` is not set.",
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
                  network can join the cluster and write to /etc/pve.",
    source: "corosync.conf(5); measured on corosync 3.1.7",
};
// No file gets these two, because Proxmox's corosync is no default build. They stay for `--explain`.
static UPGRADE_SPLITS: Code = Code {
    name: "upgrade-splits-cluster",
    title: "A default build of corosync 3.2 would split the cluster",
    explanation: "Without `secauth` and `crypto_cipher`, corosync 3.1 does not encrypt, and a \
                  default build of 3.2 uses aes256 and sha256. The package upgrade restarts \
                  corosync, and the upgraded node cannot communicate with the others. Without an \
                  authkey it does not start. `corosync -v` lists `enforce_encryption` for such a \
                  build. `secauth: on` means the same in both versions, and a reload applies it. \
                  Proxmox's package is no such build, so no file gets this finding.",
    source: "measured on corosync's development branch of August 2026",
};
static UPGRADE_STOPS: Code = Code {
    name: "upgrade-stops-corosync",
    title: "A default build of corosync 3.2 would not start",
    explanation: "A default build of corosync 3.2 has no udp or udpu, and needs a cipher and a \
                  hash. It reports an invalid transport, cipher or hash type, or `corosync is \
                  compiled to require enabled encryption`. The package upgrade restarts corosync, \
                  so the node leaves the cluster. `corosync -v` lists `without_udpu` and \
                  `enforce_encryption` for such a build. \
                  Proxmox's package is no such build, so no file gets this finding.",
    source: "measured on corosync's development branch of August 2026",
};

pub(super) static CODES: &[&Code] = &[
    &CIPHER_WITHOUT_HASH,
    &CRYPTO_NEEDS_KNET,
    &KEY_TOO_SHORT,
    &UNENCRYPTED,
    &UPGRADE_SPLITS,
    &UPGRADE_STOPS,
];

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
    let cipher = effective("totem.crypto_cipher");
    let hash = effective("totem.crypto_hash");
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
            facts.transport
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
        let why = match written {
            Some(written) => format!(" (`secauth` is {written})"),
            None => String::new(),
        };
        let signed = if hash { "signed but not encrypted" } else { "neither encrypted nor signed" };
        let message = format!(
            "traffic is {signed}{why}; set `secauth: on` in `totem` and give every node the same \
             authkey"
        );
        report.advises(&UNENCRYPTED, line, message);
    }
}
