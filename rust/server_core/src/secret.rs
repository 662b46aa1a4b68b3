//! Keyed hashes, from which resume tokens and network hashes are derived.

use std::fmt;

use chacha20::{
    ChaCha20Rng,
    rand_core::{Rng as _, SeedableRng as _},
};

/// A 256-bit key. All servers of a cluster have the same one.
#[derive(Clone, Copy)]
pub(crate) struct Secret([u8; 32]);

impl Secret {
    pub(crate) const fn new(key: [u8; 32]) -> Self {
        Self(key)
    }

    /// Returns a second key, so that two uses of one secret never share a keystream.
    pub(crate) fn inverted(self) -> Self {
        Self(self.0.map(|byte| !byte))
    }

    /// Returns the first 16 bytes of the ChaCha20 keystream for a nonce.
    pub(crate) fn keystream(self, nonce: u64) -> [u8; 16] {
        let mut keystream = ChaCha20Rng::from_seed(self.0);
        keystream.set_stream(nonce);
        let mut bytes = [0; 16];
        keystream.fill_bytes(&mut bytes);
        bytes
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(..)")
    }
}
