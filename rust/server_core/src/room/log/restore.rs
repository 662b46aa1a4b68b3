//! Restores the replicated state from a log snapshot.

use bytes::Bytes;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::LogIndex,
    message::{Change, Commit, LogEntry},
    replica::{self, ReplicaError, ReplicaPart},
    store::{EntryKind, RaftEntry, StoredGroup},
};
use synced_world::{ReplicaMismatch, SnapshotError, SnapshotReader, World};

use super::snapshot::ReplicaParts;

/// Moves a snapshot to a later log index, so that clients with an earlier cursor receive the whole
/// world. Empty `parts` stand for an empty world.
///
/// # Errors
/// Returns a [`RestoreError`] if the parts are not a valid snapshot.
pub fn rebase_snapshot(parts: &[Bytes], to: LogIndex) -> Result<Vec<Bytes>, RestoreError> {
    let mut world = read_snapshot(parts)?;
    world.skip_to(to);
    write_snapshot(world)
}

/// Encodes a world as the parts of a log snapshot.
///
/// # Errors
/// Returns [`RestoreError::Part`] if a part cannot be encoded.
pub fn write_snapshot(world: World) -> Result<Vec<Bytes>, RestoreError> {
    // The timestamp of a part is never read.
    let parts = ReplicaParts::new(world, HlcTimestamp::default());
    let encoded: Result<_, _> = parts.map(|part| replica::encode(&part)).collect();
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
        let entry = LogEntry {
            hlc: HlcTimestamp::default(),
            change: Change::PlayerLeft { player },
        };
        // The departure of a present player is never rejected.
        let _ = world.apply(world.log_index().next(), &entry, &mut Vec::new());
    }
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

/// Returns the world in a snapshot, and the timestamp at which the snapshot was taken.
pub(crate) fn decode_snapshot(parts: &[Bytes]) -> Result<(World, HlcTimestamp), RestoreError> {
    let mut content = SnapshotContent::default();
    for part in parts {
        content.take(replica::decode(part)?)?;
    }
    content.finish()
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
    /// When the snapshot was taken.
    hlc: HlcTimestamp,
    is_whole: bool,
}

impl SnapshotContent {
    /// Begins after the world's parts, with a patched world whose server-only state is outdated.
    pub(crate) fn patched(mut world: World, hlc: HlcTimestamp) -> Self {
        world.abandon_intents();
        world.forget_uninvited();
        Self {
            world: Some(world),
            hlc,
            ..Self::default()
        }
    }

    /// Returns the verified world, and the timestamp at which the snapshot was taken.
    pub(crate) fn finish(self) -> Result<(World, HlcTimestamp), RestoreError> {
        let world = self.world.filter(|_| self.is_whole);
        Ok((world.ok_or(RestoreError::Incomplete)?, self.hlc))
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
            ReplicaPart::End {
                last_player,
                touched_until,
                digest,
            } => {
                let world = self.world.as_mut().ok_or(RestoreError::Incomplete)?;
                world.finish_restore(last_player, touched_until, digest)?;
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
    use synced_protocol::{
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
            };
            let entry = LogEntry {
                hlc: HlcTimestamp::default(),
                change: Change::PlayerJoined {
                    player,
                    key_hash: JoinKeyHash([number as u8; 16]),
                    network: NetworkHash(7),
                    admission: None,
                },
            };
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
        let entry = LogEntry {
            hlc: HlcTimestamp::default(),
            change: Change::Transaction {
                player: PlayerId(2),
                seq: ClientSeq(78),
                transaction: Mutation::Spawn(spawn).into(),
            },
        };
        let applied = world.apply(LogIndex(20), &entry, &mut Vec::new());
        assert_eq!(applied, Ok(ApplyOutcome::Applied));
        world
    }

    fn encoded(world: &World) -> Vec<Bytes> {
        let parts = ReplicaParts::new(world.clone(), HlcTimestamp::default());
        parts.map(|part| replica::encode(&part).unwrap()).collect()
    }

    #[test]
    fn a_rebased_snapshot_is_the_same_world_at_another_index() {
        let before = world_with_players();
        let parts = rebase_snapshot(&encoded(&before), LogIndex(1_000)).unwrap();
        let after = read_snapshot(&parts).unwrap();
        assert_eq!(after.log_index(), LogIndex(1_000));
        assert_eq!(after.digest(), before.digest());
        let creators = [(NodeId::derived(NodeId::ROOT, "Cup"), NetworkHash(7))];
        assert_eq!(after.creators(NodeId(0), 9), creators);
        assert!(after.player_records().eq(before.player_records()));
        assert_eq!(after.last_player(), before.last_player());
    }

    #[test]
    fn the_snapshot_of_a_new_log_rebases_to_an_empty_world() {
        let parts = rebase_snapshot(&[], LogIndex(9)).unwrap();
        let world = read_snapshot(&parts).unwrap();
        assert_eq!(world.log_index(), LogIndex(9));
        assert_eq!(world.digest(), World::new().digest());
    }

    #[test]
    fn a_snapshot_with_a_missing_part_is_not_rebased() {
        let mut parts = encoded(&world_with_players());
        parts.pop();
        assert!(matches!(
            rebase_snapshot(&parts, LogIndex(9)),
            Err(RestoreError::Incomplete)
        ));
    }
}
