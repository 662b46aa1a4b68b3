//! Encodes AppendEntries and its response.

use bytes::Bytes;
use synced_protocol::{
    bytes_io::{Reader, put_varint, put_varint_u64},
    error::DecodeError,
    id::{LogIndex, Term},
    limits::MAX_FRAME_BYTES,
    store::{EntryKind, RaftEntry},
};

use super::{
    bounds::{bounded_u64, term},
    membership::MembershipChange,
};

/// Maximum number of entries in a message.
pub(crate) const MAX_APPEND_ENTRIES: usize = 32 * 1024;
/// Minimum size of an entry.
const ENTRY_BYTES_MIN: usize = 3;
/// Maximum size of an entry's data.
const MAX_ENTRY_BYTES: usize = MAX_FRAME_BYTES;

/// Replicates the leader's entries to a follower.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AppendEntries {
    pub(crate) term: u64,
    /// Index and term of the entry that precedes `entries`. It always exists, because entry 1 is
    /// created with the group.
    pub(crate) previous: (u64, u64),
    pub(crate) committed: u64,
    pub(crate) entries: Vec<RaftEntry>,
}

/// The response to AppendEntries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct AppendResponse {
    pub(crate) term: u64,
    /// The last index that matches the leader's log, or the missing index if the request was
    /// rejected.
    pub(crate) index: u64,
    pub(crate) committed: u64,
    /// For a rejection, the index and term from which to retry (raft-rs: `reject_hint`).
    pub(crate) rejected: Option<(u64, u64)>,
}

impl AppendEntries {
    pub(crate) fn read(reader: &mut Reader<'_>, frame: &Bytes) -> Result<Self, DecodeError> {
        let sent_in = term(reader)?;
        let previous = (bounded_u64(reader, "index")?, term(reader)?);
        if previous.1 > sent_in {
            return Err(DecodeError::OutOfRange { what: "term" });
        }
        let committed = bounded_u64(reader, "index")?;
        let count = reader.varint("entries", MAX_APPEND_ENTRIES)?;
        let mut entries = Vec::with_capacity(count.min(reader.rest().len() / ENTRY_BYTES_MIN));
        let (mut last_index, mut last_term) = previous;
        for _ in 0..count {
            let entry = read_entry(reader, frame, last_index, last_term, sent_in)?;
            (last_index, last_term) = (entry.index.0, entry.term.0);
            entries.push(entry);
        }
        Ok(Self {
            term: sent_in,
            previous,
            committed,
            entries,
        })
    }

    pub(crate) fn put(&self, out: &mut Vec<u8>) {
        for number in [self.term, self.previous.0, self.previous.1, self.committed] {
            put_varint_u64(out, number);
        }
        put_varint(out, self.entries.len());
        for entry in &self.entries {
            put_entry(out, entry);
        }
    }
}

/// Encodes an entry without its index, which follows from the previous entry.
fn put_entry(out: &mut Vec<u8>, entry: &RaftEntry) {
    out.push(match entry.kind {
        EntryKind::Normal => 0,
        EntryKind::Membership => 1,
    });
    put_varint_u64(out, entry.term.0);
    put_varint(out, entry.data.len());
    out.extend_from_slice(&entry.data);
}

fn read_entry(
    reader: &mut Reader<'_>,
    frame: &Bytes,
    index: u64,
    previous_term: u64,
    sent_in: u64,
) -> Result<RaftEntry, DecodeError> {
    let kind = match reader.u8()? {
        0 => EntryKind::Normal,
        1 => EntryKind::Membership,
        tag => {
            return Err(DecodeError::BadTag {
                what: "log entry",
                tag,
            });
        }
    };
    let term = bounded_u64(reader, "term")?;
    if term < previous_term || term == 0 || term > sent_in {
        return Err(DecodeError::OutOfRange { what: "entry term" });
    }
    let length = reader.varint("entry", MAX_ENTRY_BYTES)?;
    let data = frame.slice_ref(reader.take(length)?);
    if kind == EntryKind::Membership {
        MembershipChange::decode(&data)?;
    }
    let index = LogIndex(index).next();
    Ok(RaftEntry {
        index,
        term: Term(term),
        kind,
        data,
    })
}

impl AppendResponse {
    pub(crate) fn put(self, out: &mut Vec<u8>) {
        for number in [self.term, self.index, self.committed] {
            put_varint_u64(out, number);
        }
        out.push(u8::from(self.rejected.is_some()));
        if let Some((hint, hint_term)) = self.rejected {
            put_varint_u64(out, hint);
            put_varint_u64(out, hint_term);
        }
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            term: term(reader)?,
            index: bounded_u64(reader, "index")?,
            committed: bounded_u64(reader, "index")?,
            rejected: if reader.flag("answer")? {
                Some((bounded_u64(reader, "index")?, bounded_u64(reader, "term")?))
            } else {
                None
            },
        })
    }
}
