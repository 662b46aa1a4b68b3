//! Saves and restores the server-only state of a replica, which deduplicates retried proposals and
//! enforces rate limits.

use std::sync::Arc;

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{LogIndex, NodeId, PlayerId},
    limits::PART_BYTES,
    message::NetworkHash,
    player_data::RECORD_USED_UNTIL,
    replica::PlayerRecord,
    time::Micros,
    value::Value,
    versions::Format,
    whereabouts::Round,
};

use crate::{
    digest,
    leaky_bucket::TouchBucket,
    node::Node,
    snapshot_writer::SnapshotWriter,
    world::{SnapshotError, SnapshotReader, World},
};

impl World {
    /// Returns the server-only record of each player, ordered by id.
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
    /// Returns [`ReplicaMismatch::Player`] if the player is not in the world.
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

    /// Returns the creators of up to `count` nodes and tombstones with ids greater than `after`.
    /// Nodes spawned by the host are omitted.
    #[must_use]
    pub fn creators(&self, after: NodeId, count: usize) -> Vec<(NodeId, NetworkHash)> {
        self.tree.creators(after).take(count).collect()
    }

    /// Restores the creators of these nodes.
    ///
    /// # Errors
    /// Returns [`ReplicaMismatch::Node`] if a node is not in the world.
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

    /// Returns the nodes that were put into a spawned scene by a player who has no right to that
    /// scene, ordered by id. They stay behind when the scene is transferred to another room.
    #[must_use]
    pub fn uninvited(&self) -> Vec<NodeId> {
        self.nodes_where(Node::is_uninvited)
    }

    /// Marks nodes as [uninvited](Self::uninvited). Missing nodes are skipped.
    pub fn restore_uninvited(&mut self, nodes: &[NodeId]) {
        for &node in nodes {
            _ = self.tree.set_uninvited(node, true);
        }
        self.tree.commit();
    }

    /// Clears all marks of [`Self::restore_uninvited`], which a patch does not correct.
    pub fn forget_uninvited(&mut self) {
        for node in self.uninvited() {
            _ = self.tree.set_uninvited(node, false);
        }
        self.tree.commit();
    }

    /// The time at which the leaky bucket shared by all players will be empty.
    #[must_use]
    pub const fn touched_until(&self) -> Micros {
        self.shared_touched.empty_at()
    }

    /// Restores the state that is not part of the player records, and verifies the whole replica
    /// against a digest of this format.
    ///
    /// # Errors
    /// Returns [`ReplicaMismatch::Digest`] if the restored replica differs from the original.
    pub fn finish_restore(
        &mut self,
        last_player: PlayerId,
        touched_until: Micros,
        (digest, format): (u64, Format),
    ) -> Result<(), ReplicaMismatch> {
        self.shared_touched = TouchBucket::new(touched_until);
        self.last_player = self.last_player.max(last_player);
        let found = self.replica_digest_in(format);
        if found == digest {
            Ok(())
        } else {
            Err(ReplicaMismatch::Digest {
                expected: digest,
                found,
            })
        }
    }

    /// Returns the nodes of this world as the continuation of `previous`, another room's world or
    /// an earlier state. The players leave, and every value gets the version of `previous`'s last
    /// entry. The bans and mutes of both worlds apply.
    ///
    /// # Errors
    /// Returns a [`SnapshotError`] if the world exceeds a limit.
    pub fn continuing(mut self, previous: &Self) -> Result<Self, SnapshotError> {
        self.tree.follow_rules_of(previous.tree.format());
        self.remove_players();
        let (last_player, log_index) = (
            self.last_player.max(previous.last_player),
            previous.log_index,
        );
        let creators = self.creators(NodeId::ROOT, usize::MAX);
        let (uninvited, bans) = (self.uninvited(), std::mem::take(&mut self.bans));
        let moderation = std::mem::take(&mut self.moderation);
        let (dormant, level_names) = (self.dormant(), Arc::clone(&self.level_names));
        let mut reader = SnapshotReader::default();
        for mut part in SnapshotWriter::new(self, HlcTimestamp::default(), PART_BYTES / 2) {
            part.log_index = log_index;
            for node in &mut part.nodes {
                node.versions.fill(log_index);
                // The numbers of rounds follow the log index too.
                if !node.round.is_vacant() {
                    node.round.number = Round::UNKNOWN;
                }
            }
            reader.add(part)?;
        }
        let mut world = reader.finish()?;
        for (node, creator) in creators {
            world.tree.restore_creator(node, creator);
        }
        world.restore_uninvited(&uninvited);
        world
            .restore_dormant(dormant)
            .map_err(|_| SnapshotError::Dormant)?;
        world.level_names = level_names;
        world.last_player = last_player;
        world.intents = previous.intents.clone();
        world.bans = bans;
        world.moderation = moderation.continuing(&previous.moderation);
        for ban in previous.bans() {
            world.add_ban(Micros::ZERO, *ban);
        }
        Ok(world)
    }

    /// Moves a world without open transactions between rooms from one session time to another.
    /// Bans and mutes keep the time that they have left. The players leave, as their clocks cannot
    /// follow. The world will be stored in `format`.
    pub fn set_time(&mut self, from: Micros, to: Micros, format: Format) {
        self.tree.follow_rules_of(format);
        self.remove_players();
        self.shared_touched = TouchBucket::default();
        self.intents.restart_at(to);
        self.forget_departures();
        self.moderation.shift_mutes(to.offset_from(from));
        for ban in Arc::make_mut(&mut self.bans) {
            ban.until = ban.until.shifted(to.offset_from(from));
        }
        self.shift_records(to.offset_from(from));
    }

    fn shift_records(&mut self, by_us: i64) {
        let records = self.nodes().filter(|node| node.is_record());
        let times: Vec<_> = records
            .filter_map(|record| Some((record.id(), record.used_until()?)))
            .collect();
        self.tree.set_waives_quotas(true);
        for (id, time) in times {
            let value = Value::Int(time.shifted(by_us).0.cast_signed());
            let savepoint = self.tree.savepoint();
            match self
                .tree
                .set_property(id, RECORD_USED_UNTIL, &value, self.log_index)
            {
                Ok(()) => self.tree.commit(),
                // Only a full world lacks the space for a longer number.
                Err(_) => self.tree.roll_back(savepoint),
            }
        }
        self.tree.set_waives_quotas(false);
    }

    fn remove_players(&mut self) {
        for player in self.players.keys().copied().collect::<Vec<_>>() {
            // This fails only for a player who is not in the world.
            let _ = self.leave(player, &mut Vec::new());
        }
    }

    /// Advances the log index, so that new entries do not reuse indexes that clients may have seen.
    /// A lower index has no effect.
    pub fn skip_to(&mut self, log_index: LogIndex) {
        self.log_index = self.log_index.max(log_index);
    }

    /// Leaves out the next `count` ids of players, and of scenes that the server spawns or that
    /// arrive from other rooms, because lost entries may have assigned them.
    pub fn skip_ids(&mut self, count: u32) {
        self.last_player.0 = self.last_player.0.saturating_add(count);
        let counter = self.last_shared_counter().saturating_add(count);
        self.intents.set_last_spawn_counter(counter);
    }

    /// Returns a digest of all state that affects later decisions, including the state that
    /// [`World::digest`] omits. It is recomputed on each call.
    #[must_use]
    pub fn replica_digest(&self) -> u64 {
        self.replica_digest_in(Format::NEWEST)
    }

    fn replica_digest_in(&self, format: Format) -> u64 {
        let totals = [
            self.log_index.0,
            self.last_player.0.into(),
            self.touched_until().0,
        ];
        let records = digest::hash_records(totals, self.player_records());
        let shares = digest::hash_shares(self.tree.shares_in(format));
        let digest = self.digest_in(format).wrapping_add(records);
        self.dormant_nodes()
            .map(Node::dormant_hash)
            .fold(digest, u64::wrapping_add)
            .wrapping_add(digest::hash_level_names(&self.level_names))
            .wrapping_add(shares)
            .wrapping_add(digest::hash_bans(&self.bans))
            .wrapping_add(digest::hash_moderation(self.moderation.records()))
            .wrapping_add(digest::hash_intents(self.intents.summary()))
    }
}

/// Why a restored replica differs from the original.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ReplicaMismatch {
    /// A record refers to a player who is not in the world.
    #[error("{0} has a record but is not in the world")]
    Player(PlayerId),
    /// A creator entry refers to a node that is not in the world.
    #[error("{0} has a creator record but is not in the world")]
    Node(NodeId),
    /// A node with dormant values is not in the world, or has no space for them.
    #[error("{0} cannot get its dormant values")]
    Dormant(NodeId),
    /// The digests differ.
    #[error("digest mismatch: expected {expected:016x}, found {found:016x}")]
    Digest {
        /// The digest of the original.
        expected: u64,
        /// The digest of this replica.
        found: u64,
    },
}
