//! Encodes the contents of log records: writes, and the state of every group at the start of a
//! segment.
//!
//! All integers are little-endian, and lengths have 32 bits. Decoding allocates no more than the
//! size of its input.

use std::collections::BTreeMap;

use bytes::Bytes;
use synced_protocol::{
    bytes_io::Reader,
    error::DecodeError,
    id::{GroupId, LogIndex, ReplicaId, Term},
    store::{EntryKind, HardState, RaftEntry},
};

use crate::group_state::GroupState;

/// Appends the state of every group, without the locations of its entries.
pub(crate) fn put_groups(out: &mut Vec<u8>, groups: &BTreeMap<GroupId, GroupState>) {
    put_bytes(out, serde_json::json!(groups).to_string().as_bytes());
}

pub(crate) fn read_groups(
    reader: &mut Reader<'_>,
) -> Result<BTreeMap<GroupId, GroupState>, DecodeError> {
    serde_json::from_slice(take_bytes(reader)?).map_err(|_| DecodeError::BadMessage)
}

pub(crate) fn put_write(
    out: &mut Vec<u8>,
    group: GroupId,
    hard_state: &HardState,
    entries: &[RaftEntry],
) {
    out.extend_from_slice(&group.0.to_le_bytes());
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

/// Reads a write's group, hard state and entries. The entries are copied, so that they do not keep
/// the whole log in memory.
pub(crate) fn read_write(
    reader: &mut Reader<'_>,
) -> Result<(GroupId, HardState, Vec<RaftEntry>), DecodeError> {
    let (group, hard_state) = (GroupId(reader.u32()?), read_hard_state(reader)?);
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
    Ok((group, hard_state, entries))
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
