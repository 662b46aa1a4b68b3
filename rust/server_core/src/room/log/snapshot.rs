//! Takes a snapshot of the replicated state, with which the log is compacted, one part at a time.
//!
//! Live values are not in it: servers send them to each other.

use std::vec;

use bytes::Bytes;
use synced_protocol::{
    error::DecodeError,
    hlc::HlcTimestamp,
    id::NodeId,
    replica::{self, PlayerRecord, ReplicaPart},
    time::Micros,
};
use synced_world::{SnapshotWriter, World};

use crate::{
    config::{
        CREATORS_PART_NODES, LEDGER_PART_PLAYERS, LOG_SNAPSHOT_PART_BYTES,
        LOG_SNAPSHOT_PART_INTERVAL,
    },
    server::Server,
};

/// Makes the parts of a snapshot one after the other.
#[derive(Debug)]
pub(crate) struct ReplicaParts {
    world: SnapshotWriter,
    /// The last node in the parts that say who has spawned which.
    last_created: NodeId,
    /// The parts after those.
    ledger_and_end: Option<vec::IntoIter<ReplicaPart>>,
}

/// A snapshot that is being encoded.
#[derive(Debug)]
pub(crate) struct LogSnapshotWriter {
    parts: ReplicaParts,
    encoded: Vec<Bytes>,
}

impl Server {
    /// Starts a snapshot of the state after the last event, unless there is one that has to be finished first.
    pub(crate) fn start_log_snapshot(&mut self, now: Micros) {
        if self.log_snapshot.is_some() {
            return;
        }
        self.log.begin_snapshot();
        let hlc = self.stamp(now);
        let parts = ReplicaParts::new(self.world.clone(), hlc);
        self.log_snapshot = Some(LogSnapshotWriter {
            parts,
            encoded: Vec::new(),
        });
    }

    /// When the next part is due.
    pub(crate) fn next_log_snapshot_part_at(&self) -> Option<Micros> {
        let is_encoding = self.log_snapshot.is_some();
        is_encoding.then(|| self.last_event_at + LOG_SNAPSHOT_PART_INTERVAL)
    }

    /// Encodes the next part; after the last one, the log gets them all.
    pub(crate) fn continue_log_snapshot(&mut self) {
        let Some(writer) = &mut self.log_snapshot else {
            return;
        };
        match writer.encode_next() {
            Ok(true) => {}
            Ok(false) => {
                if let Some(writer) = self.log_snapshot.take() {
                    self.log.snapshot(&writer.encoded);
                }
            }
            Err(error) => {
                tracing::error!("a part of the world cannot be kept: {error}");
                self.log_snapshot = None;
            }
        }
    }
}

impl LogSnapshotWriter {
    /// Returns whether there was another part.
    fn encode_next(&mut self) -> Result<bool, DecodeError> {
        let Some(part) = self.parts.next() else {
            return Ok(false);
        };
        self.encoded.push(replica::encode(&part)?);
        Ok(true)
    }
}

impl ReplicaParts {
    pub(crate) fn new(world: World, hlc: HlcTimestamp) -> Self {
        Self {
            world: SnapshotWriter::new(world, hlc, LOG_SNAPSHOT_PART_BYTES),
            last_created: NodeId(0),
            ledger_and_end: None,
        }
    }
}

impl Iterator for ReplicaParts {
    type Item = ReplicaPart;

    fn next(&mut self) -> Option<ReplicaPart> {
        if let Some(part) = self.world.next() {
            return Some(ReplicaPart::World(part));
        }
        let world = self.world.world();
        let creators = world.creators(self.last_created, CREATORS_PART_NODES);
        if let Some((last, _)) = creators.last() {
            self.last_created = *last;
            return Some(ReplicaPart::Creators { creators });
        }
        self.ledger_and_end
            .get_or_insert_with(|| ledger_and_end(world))
            .next()
    }
}

/// The parts after those of the world.
fn ledger_and_end(world: &World) -> vec::IntoIter<ReplicaPart> {
    let ledger: Vec<PlayerRecord> = world.player_records().collect();
    let ledgers = ledger.chunks(LEDGER_PART_PLAYERS).map(|players| {
        let players = players.to_vec();
        ReplicaPart::PlayerRecords { players }
    });
    let end = ReplicaPart::End {
        last_player: world.last_player(),
        touched_until: world.touched_until(),
        digest: world.replica_digest(),
    };
    let parts: Vec<_> = ledgers.chain([end]).collect();
    parts.into_iter()
}
