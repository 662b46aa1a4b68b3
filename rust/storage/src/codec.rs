//! Encodes the contents of log records, which are sequences of operations.
//!
//! All integers are little-endian, and lengths have 32 bits. Decoding allocates no more than the
//! size of its input.

use bytes::Bytes;
use synced_protocol::{
    bytes_io::Reader,
    error::DecodeError,
    id::{GroupId, LogIndex, ReplicaId, Term},
    store::{EntryKind, HardState, Members, RaftEntry},
};

use crate::group_state::{GroupState, Place, SnapshotRef};

const WRITE: u8 = 0;
const STATE: u8 = 1;
const REMOVE: u8 = 2;

/// A change to one group.
#[derive(Debug)]
pub(crate) enum Operation {
    /// Replaces the hard state, and the entries from the first one's index onward.
    Write(HardState, Vec<RaftEntry>),
    /// Creates the group or replaces its state. Entries between the snapshot and `last` are kept.
    State {
        hard_state: HardState,
        snapshot: SnapshotRef,
        last: LogIndex,
        is_unloaded: bool,
    },
    /// Deletes the group.
    Remove,
}

pub(crate) fn put_state(out: &mut Vec<u8>, group: GroupId, state: &GroupState) {
    put_head(out, STATE, group);
    put_hard_state(out, &state.hard_state());
    let snapshot = state.snapshot();
    put_numbers(out, &[snapshot.index.0, snapshot.term.0]);
    // No file has number 0, because files are named after records, which start at 1.
    put_numbers(out, &[snapshot.file().unwrap_or(0)]);
    if let Place::Inline(members) = &snapshot.place {
        for replicas in [
            &members.voters,
            &members.outgoing,
            &members.learners,
            &members.learners_next,
        ] {
            put_len(out, replicas.len());
            for replica in replicas {
                put_numbers(out, &[replica.0]);
            }
        }
        out.push(members.auto_leave.into());
    }
    put_numbers(out, &[state.last().0]);
    out.push(state.unloaded_flag().into());
}

pub(crate) fn put_remove(out: &mut Vec<u8>, group: GroupId) {
    put_head(out, REMOVE, group);
}

pub(crate) fn put_write<'a>(
    out: &mut Vec<u8>,
    group: GroupId,
    hard_state: &HardState,
    entries: impl ExactSizeIterator<Item = &'a RaftEntry>,
) {
    put_head(out, WRITE, group);
    put_hard_state(out, hard_state);
    put_len(out, entries.len());
    for entry in entries {
        put_numbers(out, &[entry.index.0, entry.term.0]);
        out.push(match entry.kind {
            EntryKind::Normal => 0,
            EntryKind::Membership => 1,
        });
        put_bytes(out, &entry.data);
    }
}

pub(crate) fn read_operation(reader: &mut Reader<'_>) -> Result<(GroupId, Operation), DecodeError> {
    let (tag, group) = (reader.u8()?, GroupId(reader.u32()?));
    let operation = match tag {
        WRITE => Operation::Write(read_hard_state(reader)?, read_entries(reader)?),
        STATE => Operation::State {
            hard_state: read_hard_state(reader)?,
            snapshot: read_snapshot_ref(reader)?,
            last: LogIndex(reader.u64()?),
            is_unloaded: reader.u8()? != 0,
        },
        REMOVE => Operation::Remove,
        tag => {
            return Err(DecodeError::BadTag {
                what: "operation",
                tag,
            });
        }
    };
    Ok((group, operation))
}

fn read_snapshot_ref(reader: &mut Reader<'_>) -> Result<SnapshotRef, DecodeError> {
    let (index, term) = (LogIndex(reader.u64()?), Term(reader.u64()?));
    let place = match reader.u64()? {
        0 => Place::Inline(Box::new(Members {
            voters: read_replicas(reader)?,
            outgoing: read_replicas(reader)?,
            learners: read_replicas(reader)?,
            learners_next: read_replicas(reader)?,
            auto_leave: reader.u8()? != 0,
            addresses: Vec::new(),
        })),
        file => Place::File(file),
    };
    Ok(SnapshotRef { index, term, place })
}

fn read_replicas(reader: &mut Reader<'_>) -> Result<Vec<ReplicaId>, DecodeError> {
    (0..reader.u32()?)
        .map(|_| reader.u64().map(ReplicaId))
        .collect()
}

/// The entries are copied, so that they do not keep the whole segment in memory.
fn read_entries(reader: &mut Reader<'_>) -> Result<Vec<RaftEntry>, DecodeError> {
    let mut entries = Vec::new();
    for _ in 0..reader.u32()? {
        entries.push(RaftEntry {
            index: LogIndex(reader.u64()?),
            term: Term(reader.u64()?),
            kind: match reader.u8()? {
                0 => EntryKind::Normal,
                1 => EntryKind::Membership,
                tag => return Err(DecodeError::BadTag { what: "entry", tag }),
            },
            data: Bytes::copy_from_slice(take_bytes(reader)?),
        });
    }
    Ok(entries)
}

fn put_head(out: &mut Vec<u8>, tag: u8, group: GroupId) {
    out.push(tag);
    out.extend_from_slice(&group.0.to_le_bytes());
}

fn put_hard_state(out: &mut Vec<u8>, hard_state: &HardState) {
    // No replica has id 0, because server ids start at 1.
    let vote = hard_state.vote.map_or(0, |replica| replica.0);
    put_numbers(out, &[hard_state.term.0, vote, hard_state.committed.0]);
}

fn read_hard_state(reader: &mut Reader<'_>) -> Result<HardState, DecodeError> {
    Ok(HardState {
        term: Term(reader.u64()?),
        vote: Some(ReplicaId(reader.u64()?)).filter(|replica| replica.0 > 0),
        committed: LogIndex(reader.u64()?),
    })
}

fn put_numbers(out: &mut Vec<u8>, numbers: &[u64]) {
    for number in numbers {
        out.extend_from_slice(&number.to_le_bytes());
    }
}

fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put_len(out, bytes.len());
    out.extend_from_slice(bytes);
}

fn take_bytes<'a>(reader: &mut Reader<'a>) -> Result<&'a [u8], DecodeError> {
    let len = usize::try_from(reader.u32()?).map_err(|_| DecodeError::Truncated)?;
    reader.take(len)
}

#[expect(clippy::cast_possible_truncation, reason = "see WRITE_BYTES_MAX")]
fn put_len(out: &mut Vec<u8>, len: usize) {
    out.extend_from_slice(&(len as u32).to_le_bytes());
}
