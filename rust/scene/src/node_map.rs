//! A map from node ids, for the lookups that each update needs.

use std::{
    collections::HashMap,
    hash::{BuildHasher, Hasher, RandomState},
    sync::OnceLock,
};

use synced_protocol::id::{NodeId, mix};

use crate::visits;

/// The default hasher takes so many instructions that the CPU cannot overlap the cache misses of
/// consecutive lookups.
pub type NodeMap<V> = HashMap<NodeId, V, IdHasher>;

/// Starts from a random number, because other players choose ids and could make them collide.
#[derive(Debug, Clone, Copy)]
pub struct IdHasher(u64);

static FIXED_START: OnceLock<u64> = OnceLock::new();

impl IdHasher {
    /// Makes all later maps of this process start from `seed`, so that their order repeats.
    pub fn fix(seed: u64) {
        FIXED_START.get_or_init(|| seed);
    }
}

impl Default for IdHasher {
    fn default() -> Self {
        let random = || RandomState::new().hash_one(());
        Self(FIXED_START.get().copied().unwrap_or_else(random))
    }
}

impl BuildHasher for IdHasher {
    type Hasher = Self;

    fn build_hasher(&self) -> Self {
        visits::add(1);
        *self
    }
}

impl Hasher for IdHasher {
    fn write(&mut self, bytes: &[u8]) {
        bytes.iter().for_each(|byte| self.write_u64((*byte).into()));
    }

    fn write_u64(&mut self, number: u64) {
        self.0 = mix(self.0 ^ number);
    }

    fn finish(&self) -> u64 {
        self.0
    }
}
