//! A client's claims to have units in its cache, so that their unchanged nodes need not be sent.

use serde::{Deserialize, Serialize};
use siphasher::sip::SipHasher13;

use crate::{bounded, id::NodeId};

/// The [cost](Claim::cost) of a claim without its checksums.
pub const CLAIM_OVERHEAD: usize = 8;

/// A keyed hash of 64 bits.
pub type Checksum = [u8; 8];

/// Returns the checksum of some bytes.
#[must_use]
pub fn checksum(key: u64, bytes: &[u8]) -> Checksum {
    SipHasher13::new_with_keys(key, 0).hash(bytes).to_le_bytes()
}

/// A client's copy of a unit that is not in its range. It replaces an earlier claim for that unit.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    /// The node with the radius.
    pub unit: NodeId,
    /// The client's name for the copy, which a [recall](crate::update::ViewChange::Recall) repeats.
    pub copy: u32,
    /// The checksum of each node. An empty list withdraws the earlier claim.
    #[serde(deserialize_with = "bounded::list")]
    pub nodes: Vec<Checksum>,
}

impl Claim {
    /// The amount that counts against [`MAX_CLAIMED_NODES`](crate::limits::MAX_CLAIMED_NODES). A
    /// server needs about eight bytes of memory for each.
    #[must_use]
    pub const fn cost(&self) -> usize {
        CLAIM_OVERHEAD + self.nodes.len()
    }
}
