//! Keyed hashes, from which resume tokens and network hashes are derived.

use std::fmt;

use chacha20::{
    ChaCha20Rng,
    rand_core::{Rng as _, SeedableRng as _},
};
use ring::hmac;
use synced_protocol::{
    id::GroupId,
    sketch::{Epsilon, SketchKey},
};

/// A 256-bit key. All servers of a cluster have the same one.
#[derive(Clone, Copy)]
pub(crate) struct Secret([u8; 32]);

impl Secret {
    pub(crate) const fn new(key: [u8; 32]) -> Self {
        Self(key)
    }

    /// Returns the key itself, for the operator's copy of the cluster's authority.
    pub(crate) const fn reveal(self) -> [u8; 32] {
        self.0
    }

    /// Returns a second key, so that two uses of one secret never share a keystream.
    pub(crate) fn inverted(self) -> Self {
        Self(self.0.map(|byte| !byte))
    }

    /// Returns the key of a room, so that a resume token is valid in only one room.
    pub(crate) fn for_room(self, room: GroupId) -> Self {
        if room == GroupId::DEFAULT_ROOM {
            self
        } else {
            Self(self.hash("room", &room.0.to_le_bytes()))
        }
    }

    /// Returns the HMAC-SHA256 of `data`. Each use of the secret has its own `purpose`.
    pub(crate) fn hash(self, purpose: &str, data: &[u8]) -> [u8; 32] {
        let mut context = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, &self.0));
        for part in [purpose.as_bytes(), &[0], data] {
            context.update(part);
        }
        let mut hash = [0; 32];
        hash.copy_from_slice(context.sign().as_ref());
        hash
    }

    /// Returns the key of a sketch, which nobody without the secret can predict from the nonce.
    pub(crate) fn sketch_key(self, purpose: &str, nonce: &[u8], epsilon: Epsilon) -> SketchKey {
        let hash = self.hash(purpose, nonce);
        SketchKey {
            seed: std::array::from_fn(|index| hash[index]),
            epsilon,
        }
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
