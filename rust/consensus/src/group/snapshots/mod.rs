//! Snapshots: taking them, and transferring them in chunks alongside other messages.

mod compaction;
mod incoming;
mod outgoing;
mod receive;
mod send;
mod trust;

use bytes::Bytes;
use synced_protocol::store::LogSnapshot;

pub(super) use self::{incoming::IncomingSnapshot, outgoing::OutgoingSnapshot};
use crate::codec::SnapshotPosition;

fn position(snapshot: &LogSnapshot) -> SnapshotPosition {
    SnapshotPosition {
        index: snapshot.index.0,
        term: snapshot.term.0,
    }
}

fn count(parts: &[Bytes]) -> u32 {
    u32::try_from(parts.len()).unwrap_or(u32::MAX)
}

fn size(parts: &[Bytes]) -> u64 {
    parts.iter().map(|part| part.len() as u64).sum()
}
