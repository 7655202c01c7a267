//! Encrypts secrets that are sent between hosts with the receiver's key (age, X25519).

use age::secrecy::ExposeSecret;
use age::x25519::{Identity, Recipient};

use crate::ports::LedgerStore;

/// Why a secret could not be encrypted or decrypted. Never contains the secret.
#[derive(Debug, thiserror::Error)]
pub enum SealError {
    /// The key file could not be read or created.
    #[error("cannot read or write this host's sealing key")]
    Disk(#[source] std::io::Error),
    /// The receiver's key is invalid.
    #[error("the receiver's sealing key is not valid: {0}")]
    Recipient(&'static str),
    /// Encryption failed.
    #[error("cannot encrypt")]
    Encrypt(#[source] age::EncryptError),
    /// The secret was encrypted for another host, or was modified.
    #[error("cannot decrypt the secret sent to this host")]
    Decrypt(#[source] age::DecryptError),
}

/// This host's key.
pub struct SealingKey(Identity);

impl std::fmt::Debug for SealingKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "SealingKey({})", self.public())
    }
}

impl SealingKey {
    /// Reads the key, or generates and stores one if there is none. A damaged key opens nothing, so it is
    /// replaced too.
    pub fn open(store: &dyn LedgerStore) -> Result<Self, SealError> {
        if let Some(bytes) = store.load().map_err(SealError::Disk)? {
            match String::from_utf8_lossy(&bytes).trim().parse() {
                Ok(key) => return Ok(Self(key)),
                Err(why) => tracing::warn!(why, "sealing.key is damaged, so it is replaced"),
            }
        }
        let key = Identity::generate();
        store.save(key.to_string().expose_secret().as_bytes()).map_err(SealError::Disk)?;
        Ok(Self(key))
    }

    pub fn public(&self) -> String {
        self.0.to_public().to_string()
    }

    /// Decrypts a secret that was encrypted for this host.
    pub fn open_sealed(&self, armoured: &str) -> Result<Vec<u8>, SealError> {
        age::decrypt(&self.0, armoured.as_bytes()).map_err(SealError::Decrypt)
    }
}

/// Encrypts a secret for the owner of a public key.
pub fn seal(recipient: &str, secret: &[u8]) -> Result<String, SealError> {
    let recipient: Recipient = recipient.parse().map_err(SealError::Recipient)?;
    age::encrypt_and_armor(&recipient, secret).map_err(SealError::Encrypt)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::MemoryStore;

    #[test]
    fn only_the_receiver_can_decrypt_a_secret() {
        let own = MemoryStore::default();
        let other = MemoryStore::default();
        let key = SealingKey::open(&own).unwrap();
        let sealed = seal(&key.public(), b"authkey").unwrap();
        assert_eq!(SealingKey::open(&own).unwrap().open_sealed(&sealed).unwrap(), b"authkey");
        assert!(SealingKey::open(&other).unwrap().open_sealed(&sealed).is_err());
    }
}
