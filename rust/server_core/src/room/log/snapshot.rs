//! Encodes the snapshots that compact the log, one part at a time.
//!
//! A snapshot has no live values, because servers replicate those separately.

use std::{mem, vec};

use bytes::Bytes;
use synced_protocol::{
    dormant::DormantValue,
    error::DecodeError,
    hlc::HlcTimestamp,
    id::NodeId,
    intent::StoredIntent,
    memory::frame_weight,
    replica::{self, DormantNode, PlayerRecord, ReplicaPart},
    versions::{Format, Release},
};
use synced_world::{SnapshotWriter, World};

use crate::config::{
    CREATORS_PART_NODES, INTENTS_PART_ITEMS, LEDGER_PART_PLAYERS, LOG_SNAPSHOT_PART_BYTES,
};

/// This many departures with the longest names fit into a frame.
const MODERATION_PART_RECORDS: usize = 128;

/// An iterator over the parts of a snapshot.
#[derive(Debug)]
pub(crate) struct ReplicaParts {
    world: SnapshotWriter,
    /// The last node whose creator was written.
    last_created: NodeId,
    /// The parts that follow the creator records.
    ledger_and_end: Option<vec::IntoIter<ReplicaPart>>,
}

/// A snapshot that is being encoded.
#[derive(Debug)]
pub(crate) struct LogSnapshotWriter {
    parts: ReplicaParts,
    encoded: Vec<Bytes>,
}

impl LogSnapshotWriter {
    pub(crate) fn new(world: World, hlc: HlcTimestamp) -> Self {
        Self {
            parts: ReplicaParts::new(world, hlc),
            encoded: Vec::new(),
        }
    }

    /// Encodes one part. Returns all parts once the snapshot is complete.
    pub(crate) fn encode_next(
        &mut self,
        format: Format,
    ) -> Result<Option<Vec<Bytes>>, DecodeError> {
        let Some(part) = self.parts.next() else {
            return Ok(Some(mem::take(&mut self.encoded)));
        };
        self.encoded.push(replica::encode(format, &part)?);
        Ok(None)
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

/// Returns the player records, the intents, the uninvited nodes, the bans, the departures, the
/// mutes, the dormant values, the names of levels and the final part.
pub(crate) fn ledger_and_end(world: &World) -> vec::IntoIter<ReplicaPart> {
    let ledger: Vec<PlayerRecord> = world.player_records().collect();
    let ledgers = ledger.chunks(LEDGER_PART_PLAYERS).map(|players| {
        let players = players.to_vec();
        ReplicaPart::PlayerRecords { players }
    });
    let end = ReplicaPart::End {
        last_player: world.last_player(),
        touched_until: world.touched_until(),
        digest: world.replica_digest(),
        release: Some(Release::OURS),
    };
    let (open, small): (Vec<_>, Vec<_>) = world
        .intents()
        .stored()
        .partition(|item| matches!(item, StoredIntent::Open(..)));
    let intents = open
        .chunks(1)
        .chain(small.chunks(INTENTS_PART_ITEMS))
        .map(|items| ReplicaPart::Intents(items.to_vec()));
    let uninvited = world.uninvited();
    let uninvited = uninvited
        .chunks(CREATORS_PART_NODES)
        .map(|nodes| ReplicaPart::Uninvited(nodes.to_vec()));
    let moderation: Vec<_> = world.moderation().records().collect();
    let moderation = moderation
        .chunks(MODERATION_PART_RECORDS)
        .map(|records| ReplicaPart::Moderation(records.to_vec()));
    let names = world.level_names();
    let parts: Vec<_> = ledgers
        .chain(intents)
        .chain(uninvited)
        .chain((!world.bans().is_empty()).then(|| ReplicaPart::Bans(world.bans().to_vec())))
        .chain(moderation)
        .chain(dormant_parts(world))
        .chain((!names.is_empty()).then(|| ReplicaPart::LevelNames(names.to_vec())))
        .chain([end])
        .collect();
    parts.into_iter()
}

/// Only a part with a single node exceeds the usual size.
fn dormant_parts(world: &World) -> impl Iterator<Item = ReplicaPart> {
    let (mut parts, mut bytes) = (Vec::<Vec<_>>::new(), 0);
    for node in world.dormant_nodes() {
        let (id, values) = (node.id(), node.dormant().to_vec());
        let encoded_bytes = size_of::<DormantNode>() + node.dormant_bytes();
        let weight = frame_weight(encoded_bytes, DormantValue::memory_bytes(&values));
        let entry = DormantNode { node: id, values };
        bytes += weight;
        match parts.last_mut() {
            Some(part) if bytes <= LOG_SNAPSHOT_PART_BYTES => part.push(entry),
            _ => {
                parts.push(vec![entry]);
                bytes = weight;
            }
        }
    }
    parts.into_iter().map(ReplicaPart::Dormant)
}
