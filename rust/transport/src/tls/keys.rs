//! Generates key pairs, randomly or from a seed.

use rcgen::{Error, KeyPair, PKCS_ED25519};
use ring::digest;

use crate::{clock, random::random_bytes};

/// The PKCS #8 prefix of an Ed25519 key (RFC 8410 section 7).
const ED25519_HEAD: [u8; 16] = [
    0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x04, 0x22, 0x04, 0x20,
];

#[derive(Debug)]
pub(crate) enum KeySource {
    /// Keys come from the system's random number generator, or from the seed of a lockstep.
    Random,
    /// Keys are derived from this seed. All signatures have the same length, so handshake sizes are
    /// reproducible.
    Seeded(u64),
}

impl KeySource {
    /// Returns a key pair for the given name.
    pub(crate) fn pair(&self, name: &str) -> Result<KeyPair, Error> {
        match self {
            Self::Random if clock::is_virtual() => {
                let seed = random_bytes().map_err(|_| Error::RingUnspecified)?;
                Self::Seeded(u64::from_le_bytes(seed)).pair(name)
            }
            Self::Random => KeyPair::generate(),
            Self::Seeded(seed) => {
                let mut context = digest::Context::new(&digest::SHA256);
                context.update(&seed.to_le_bytes());
                context.update(name.as_bytes());
                let document = [&ED25519_HEAD, context.finish().as_ref()].concat();
                KeyPair::from_pkcs8_der_and_sign_algo(&document.as_slice().into(), &PKCS_ED25519)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_depends_on_the_seed_and_the_name_only() {
        let key = |seed, name| {
            let pair = KeySource::Seeded(seed).pair(name).unwrap();
            pair.serialize_der()
        };
        assert_eq!(key(1, "a"), key(1, "a"));
        assert_ne!(key(1, "a"), key(2, "a"));
        assert_ne!(key(1, "a"), key(1, "b"));
    }
}
