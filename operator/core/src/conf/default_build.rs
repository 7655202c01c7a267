//! The settings that a default build of corosync 3.2 treats differently from earlier versions
//! (corosync.md 14).

use super::options::Transport;

/// Why a file does not work on a default build of corosync 3.2 as it does on earlier versions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BuildConflict {
    /// The build lacks udp and udpu, and does not start.
    Transport(Transport),
    /// The file turns the cipher or the hash off, and the build does not start.
    EncryptionOff,
    /// The file leaves the cipher to its default: none before 3.2, and aes256 in the build. The two
    /// cannot communicate.
    DefaultCipher,
}

impl BuildConflict {
    /// Finds the conflict. `totem` returns the value of a key in that section.
    pub fn find<'a>(totem: impl Fn(&str) -> Option<&'a [u8]>) -> Option<Self> {
        match totem("transport") {
            Some(b"udp") => return Some(Self::Transport(Transport::Udp)),
            Some(b"udpu") => return Some(Self::Transport(Transport::Udpu)),
            Some(_) | None => {}
        }
        let secauth = totem("secauth");
        let cipher = totem("crypto_cipher");
        let default = secauth.is_none_or(|value| value == b"on");
        let is_on = |value: Option<&[u8]>| value.map_or(default, |value| value != b"none");
        if !is_on(cipher) || !is_on(totem("crypto_hash")) {
            return Some(Self::EncryptionOff);
        }
        (secauth.is_none() && cipher.is_none()).then_some(Self::DefaultCipher)
    }
}
