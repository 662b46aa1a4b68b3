//! Restores a server's replica: state beside the snapshot that recognises retried proposals and limits rates.

use std::fmt;

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    message::NetworkHash,
    replica::PlayerRecord,
    time::Micros,
};

use crate::{digest, leaky_bucket::TouchBucket, world::World};

impl World {
    /// What servers remember of each player, ordered by id.
    pub fn player_records(&self) -> impl ExactSizeIterator<Item = PlayerRecord> + '_ {
        self.players.iter().map(|(&player, known)| PlayerRecord {
            player,
            key_hash: known.key_hash,
            network: known.network,
            admission: known.admission,
            token_used: known.token_used,
            last_seq: known.last_seq,
            last_spawn_counter: known.last_spawn_counter,
            touched_until: known.touched.empty_at(),
        })
    }

    /// Restores the record of a player.
    ///
    /// # Errors
    /// [`ReplicaMismatch::Player`] when the player is not in the world.
    pub fn restore_player(&mut self, entry: PlayerRecord) -> Result<(), ReplicaMismatch> {
        let player = entry.player;
        let known = self.players.get_mut(&player);
        let known = known.ok_or(ReplicaMismatch::Player(player))?;
        known.key_hash = entry.key_hash;
        known.network = entry.network;
        known.admission = entry.admission;
        known.token_used = entry.token_used;
        known.last_seq = entry.last_seq;
        known.last_spawn_counter = entry.last_spawn_counter;
        known.touched = TouchBucket::new(entry.touched_until);
        Ok(())
    }

    /// Who has spawned the next nodes and tombstones after this id, at most `count`; without those of the host.
    #[must_use]
    pub fn creators(&self, after: NodeId, count: usize) -> Vec<(NodeId, NetworkHash)> {
        self.tree.creators(after).take(count).collect()
    }

    /// Restores who has spawned these nodes.
    ///
    /// # Errors
    /// [`ReplicaMismatch::Node`] when one is not in the world.
    pub fn restore_creators(
        &mut self,
        creators: &[(NodeId, NetworkHash)],
    ) -> Result<(), ReplicaMismatch> {
        for &(node, creator) in creators {
            if !self.tree.restore_creator(node, creator) {
                return Err(ReplicaMismatch::Node(node));
            }
        }
        Ok(())
    }

    /// When the leaky bucket that all players share is empty.
    #[must_use]
    pub const fn touched_until(&self) -> Micros {
        self.shared_touched.empty_at()
    }

    /// Restores what is not in the players' records, and verifies the whole replica.
    ///
    /// # Errors
    /// [`ReplicaMismatch::Digest`] when it differs from the original.
    pub fn finish_restore(
        &mut self,
        last_player: PlayerId,
        touched_until: Micros,
        digest: u64,
    ) -> Result<(), ReplicaMismatch> {
        self.shared_touched = TouchBucket::new(touched_until);
        self.last_player = self.last_player.max(last_player);
        let found = self.replica_digest();
        if found == digest {
            Ok(())
        } else {
            Err(ReplicaMismatch::Digest {
                expected: digest,
                found,
            })
        }
    }

    /// Skips log indexes up to this one, so that new entries do not reuse any that clients may know. A lower index
    /// changes nothing.
    pub fn skip_to(&mut self, log_index: LogIndex) {
        self.log_index = self.log_index.max(log_index);
    }

    /// A digest of everything that influences later decisions, beyond [`World::digest`]. Computed at each call.
    #[must_use]
    pub fn replica_digest(&self) -> u64 {
        let totals = [
            self.log_index.0,
            self.last_player.0.into(),
            self.touched_until().0,
        ];
        let records = digest::hash_records(totals, self.player_records());
        let shares = digest::hash_shares(self.tree.shares());
        let digest = self.digest().wrapping_add(records);
        digest.wrapping_add(shares)
    }
}

/// Why a restored replica differs from the original.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReplicaMismatch {
    /// A record of a player who is not in the world.
    Player(PlayerId),
    /// The creator of a node that is not in the world.
    Node(NodeId),
    /// A wrong digest.
    Digest {
        /// The digest of the original.
        expected: u64,
        /// The digest of this replica.
        found: u64,
    },
}

impl fmt::Display for ReplicaMismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Player(player) => {
                write!(f, "{player} is in the ledger and not in the world")
            }
            Self::Node(node) => write!(
                f,
                "the creator of {node} is known, and it is not in the world"
            ),
            Self::Digest { expected, found } => write!(
                f,
                "the digest is {found:016x}, it should be {expected:016x}"
            ),
        }
    }
}

impl std::error::Error for ReplicaMismatch {}
