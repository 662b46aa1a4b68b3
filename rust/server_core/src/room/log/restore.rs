//! Restores the replicated state from a log snapshot.

use bytes::Bytes;
use synced_protocol::{
    hlc::HlcTimestamp,
    message::{Change, Commit, LogEntry},
    replica::{self, ReplicaError, ReplicaPart},
    store::{EntryKind, RaftEntry, StoredGroup},
    versions::Format,
};
use synced_world::{ReplicaMismatch, SnapshotError, SnapshotReader, World};

use super::snapshot::ReplicaParts;

/// Encodes a world as the parts of a log snapshot, in the newest format.
///
/// # Errors
/// Returns [`RestoreError::Part`] if a part cannot be encoded.
pub fn write_snapshot(world: World) -> Result<Vec<Bytes>, RestoreError> {
    encode_snapshot(Format::NEWEST, world, HlcTimestamp::ZERO)
}

/// Encodes a world that has no entry later than `stamp`.
pub(crate) fn encode_snapshot(
    format: Format,
    world: World,
    stamp: HlcTimestamp,
) -> Result<Vec<Bytes>, RestoreError> {
    let parts = ReplicaParts::new(world, stamp);
    let encoded: Result<_, _> = parts.map(|part| replica::encode(format, &part)).collect();
    encoded.map_err(|error| RestoreError::Part(ReplicaError::Broken(error)))
}

/// Decodes the world in a log snapshot, and lets all of its players leave: their nodes are released
/// or despawned, and their ids are not used again. The log index advances by one per player.
///
/// # Errors
/// Returns a [`RestoreError`] if the parts are not a valid snapshot.
pub fn without_players(parts: &[Bytes]) -> Result<World, RestoreError> {
    let mut world = read_snapshot(parts)?;
    world.abandon_intents();
    let players: Vec<_> = world.players().map(|(id, _)| id).collect();
    for player in players {
        let entry = LogEntry::new(HlcTimestamp::default(), Change::PlayerLeft { player });
        // The departure of a present player is never rejected.
        let _ = world.apply(world.log_index().next(), &entry, &mut Vec::new());
    }
    world.forget_departures();
    Ok(world)
}

/// Decodes the world in a log snapshot. Empty `parts` stand for an empty world.
///
/// # Errors
/// Returns a [`RestoreError`] if the parts are not a valid snapshot.
pub fn read_snapshot(parts: &[Bytes]) -> Result<World, RestoreError> {
    if parts.is_empty() {
        return Ok(World::new());
    }
    decode_snapshot(parts).map(|(world, _)| world)
}

/// Returns the world in a snapshot, and a timestamp that none of its entries exceeds.
pub(crate) fn decode_snapshot(parts: &[Bytes]) -> Result<(World, HlcTimestamp), RestoreError> {
    let mut content = SnapshotContent::default();
    for part in parts {
        content.take_stored(part)?;
    }
    content.finish()
}

/// Returns the timestamp of a snapshot, which no entry in it exceeds, from its first part.
pub(crate) fn snapshot_stamp(parts: &[Bytes]) -> Result<HlcTimestamp, RestoreError> {
    match parts
        .first()
        .map(|part| replica::decode(part))
        .transpose()?
    {
        None => Ok(HlcTimestamp::ZERO),
        Some(ReplicaPart::World(part)) => Ok(part.hlc),
        Some(_) => Err(RestoreError::Incomplete),
    }
}

/// The content of a stored log: a snapshot, and the later commits in order.
#[derive(Debug)]
pub struct StoredSession {
    /// The latest snapshot.
    pub world: World,
    /// The commits after the snapshot.
    pub commits: Vec<Commit>,
}

impl StoredSession {
    /// Reads the snapshot and the entries of a stored log.
    ///
    /// # Errors
    /// Returns a [`RestoreError`] if the snapshot or an entry is invalid.
    pub fn read(group: &StoredGroup) -> Result<Self, RestoreError> {
        let world = read_snapshot(&group.snapshot.parts)?;
        let is_change = |entry: &&RaftEntry| {
            entry.kind == EntryKind::Normal
                && !entry.data.is_empty()
                && entry.index > world.log_index()
        };
        let commits = group.entries.iter().filter(is_change).map(|stored| {
            let entry = replica::decode::<LogEntry>(&stored.data)?;
            Ok(Commit {
                log_index: stored.index,
                entry,
            })
        });
        let commits = commits.collect::<Result<_, RestoreError>>()?;
        Ok(Self { world, commits })
    }
}

/// A snapshot that is being read.
#[derive(Debug, Default)]
pub(crate) struct SnapshotContent {
    reader: SnapshotReader,
    world: Option<World>,
    /// No entry in the snapshot is later than this.
    hlc: HlcTimestamp,
    is_whole: bool,
    /// The format of the digest.
    format: Format,
}

impl SnapshotContent {
    /// Begins after the world's parts, with a patched world whose server-only state is outdated.
    pub(crate) fn patched(mut world: World, hlc: HlcTimestamp) -> Self {
        world.abandon_intents();
        world.forget_uninvited();
        world.restore_bans(&[]);
        world.forget_moderation();
        world.restore_level_names(Vec::new());
        Self {
            world: Some(world),
            hlc,
            ..Self::default()
        }
    }

    /// Returns the verified world, and a timestamp that none of its entries exceeds.
    pub(crate) fn finish(self) -> Result<(World, HlcTimestamp), RestoreError> {
        let world = self.world.filter(|_| self.is_whole);
        Ok((world.ok_or(RestoreError::Incomplete)?, self.hlc))
    }

    /// Decodes a part of any format, and takes it.
    pub(crate) fn take_stored(&mut self, part: &[u8]) -> Result<(), RestoreError> {
        self.format = Format::of_all([part]).map_err(ReplicaError::from)?;
        self.take(replica::decode(part)?)
    }

    pub(crate) fn take(&mut self, part: ReplicaPart) -> Result<(), RestoreError> {
        match part {
            ReplicaPart::World(part) => {
                self.hlc = part.hlc;
                if self.reader.add(part)? {
                    self.world = Some(std::mem::take(&mut self.reader).finish()?);
                }
            }
            ReplicaPart::PlayerRecords { players } => {
                let world = self.world.as_mut().ok_or(RestoreError::Incomplete)?;
                for entry in players {
                    world.restore_player(entry)?;
                }
            }
            ReplicaPart::Creators { creators } => {
                let world = self.world.as_mut().ok_or(RestoreError::Incomplete)?;
                world.restore_creators(&creators)?;
            }
            ReplicaPart::Intents(items) => {
                let world = self.world.as_mut().ok_or(RestoreError::Incomplete)?;
                for item in items {
                    world.restore_intent(item);
                }
            }
            ReplicaPart::Uninvited(nodes) => {
                let world = self.world.as_mut().ok_or(RestoreError::Incomplete)?;
                world.restore_uninvited(&nodes);
            }
            ReplicaPart::Bans(bans) => {
                let world = self.world.as_mut().ok_or(RestoreError::Incomplete)?;
                world.restore_bans(&bans);
            }
            ReplicaPart::Moderation(records) => {
                let world = self.world.as_mut().ok_or(RestoreError::Incomplete)?;
                world.restore_moderation(records);
            }
            ReplicaPart::Dormant(nodes) => {
                let world = self.world.as_mut().ok_or(RestoreError::Incomplete)?;
                world.restore_dormant(nodes)?;
            }
            ReplicaPart::LevelNames(names) => {
                let world = self.world.as_mut().ok_or(RestoreError::Incomplete)?;
                world.restore_level_names(names);
            }
            ReplicaPart::End {
                last_player,
                touched_until,
                digest,
                ..
            } => {
                let world = self.world.as_mut().ok_or(RestoreError::Incomplete)?;
                world.finish_restore(last_player, touched_until, (digest, self.format))?;
                self.is_whole = true;
            }
        }
        Ok(())
    }
}

/// The reason why a snapshot is invalid. Checksums protect it in transit and on disk, so this
/// indicates a bug.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RestoreError {
    /// A part cannot be decoded or encoded.
    #[error(transparent)]
    Part(#[from] ReplicaError),
    /// The world is invalid.
    #[error(transparent)]
    World(#[from] SnapshotError),
    /// The player records do not match the world.
    #[error(transparent)]
    Ledger(#[from] ReplicaMismatch),
    /// Parts are missing.
    #[error("parts are missing")]
    Incomplete,
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use synced_protocol::{
        id::LogIndex,
        id::{ClientSeq, NodeId, PlayerId},
        message::{Change, JoinKeyHash, LogEntry, NetworkHash, PlayerEntry},
        mutation::{Access, Mutation, Policy, Spawn, Transfer},
        replica::PlayerRecord,
        time::Micros,
    };
    use synced_testbed::builders::authored_node;
    use synced_world::ApplyOutcome;

    use super::*;

    fn world_with_players() -> World {
        let mut world = World::new();
        for number in 1..=3 {
            let player = PlayerEntry {
                player: PlayerId(number),
                name: format!("player {number}"),
                hosts: false,
                roles: Vec::new(),
                host_rights: false,
                identity: None,
                team: Default::default(),
                returns: 0,
                is_muted: false,
                presence: Default::default(),
                whereabouts: None,
            };
            let entry = LogEntry::new(
                HlcTimestamp::default(),
                Change::PlayerJoined {
                    player,
                    key_hash: JoinKeyHash([number as u8; 16]),
                    network: NetworkHash(7),
                    admission: None,
                },
            );
            let log_index = LogIndex(u64::from(number) * 5);
            let applied = world.apply(log_index, &entry, &mut Vec::new());
            assert_eq!(applied, Ok(ApplyOutcome::Applied));
        }
        let known = PlayerRecord {
            player: PlayerId(2),
            key_hash: JoinKeyHash([2; 16]),
            network: NetworkHash(7),
            last_seq: ClientSeq(77),
            last_spawn_counter: 8,
            touched_until: Micros(9),
            admission: None,
            token_used: 0,
        };
        world.restore_player(known).unwrap();
        let spawn = Spawn {
            policy: Policy {
                write: Access::Anyone,
                transfer: Transfer::Always,
                ..Policy::default()
            },
            ..authored_node(NodeId::derived(NodeId::ROOT, "Cup"))
        };
        let entry = LogEntry::new(
            HlcTimestamp::default(),
            Change::Transaction {
                player: PlayerId(2),
                seq: ClientSeq(78),
                transaction: Mutation::Spawn(spawn).into(),
            },
        );
        let applied = world.apply(LogIndex(20), &entry, &mut Vec::new());
        assert_eq!(applied, Ok(ApplyOutcome::Applied));
        world
    }

    fn encoded(world: &World) -> Vec<Bytes> {
        let parts = ReplicaParts::new(world.clone(), HlcTimestamp::default());
        parts
            .map(|part| replica::encode(Format::NEWEST, &part).unwrap())
            .collect()
    }

    #[test]
    fn a_snapshot_keeps_the_state_that_only_servers_have() {
        let before = world_with_players();
        let parts = encoded(&before);
        let after = read_snapshot(&parts).unwrap();
        assert_eq!(after.log_index(), before.log_index());
        assert_eq!(after.digest(), before.digest());
        let creators = [(NodeId::derived(NodeId::ROOT, "Cup"), NetworkHash(7))];
        assert_eq!(after.creators(NodeId(0), 9), creators);
        assert!(after.player_records().eq(before.player_records()));
        assert_eq!(after.last_player(), before.last_player());
    }

    #[test]
    fn a_snapshot_with_a_missing_part_is_refused() {
        let mut parts = encoded(&world_with_players());
        parts.pop();
        assert_matches!(read_snapshot(&parts), Err(RestoreError::Incomplete));
    }
}
