//! Encodes vote and pre-vote requests and responses.

use synced_protocol::{
    bytes_io::{Reader, put_varint_u64},
    error::DecodeError,
};

use super::bounds::{bounded_u64, term};

const PRE_VOTE: u8 = 1;
const LEADER_TRANSFER: u8 = 2;
const REJECTED: u8 = 4;

/// Raft's RequestVote RPC.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct VoteRequest {
    /// Whether this is a pre-vote, which does not change the term.
    pub(crate) pre_vote: bool,
    /// Whether the candidate campaigns because of a leader transfer.
    pub(crate) leader_transfer: bool,
    pub(crate) term: u64,
    /// Index and term of the candidate's last entry.
    pub(crate) last: (u64, u64),
    /// Index and term of the last entry that the candidate knows to be committed.
    pub(crate) committed: (u64, u64),
}

/// The response to a vote request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct VoteResponse {
    pub(crate) pre_vote: bool,
    pub(crate) rejected: bool,
    pub(crate) term: u64,
    /// Index and term of the last entry known to be committed, if the vote is rejected.
    pub(crate) committed: (u64, u64),
}

fn flags(reader: &mut Reader<'_>, known: u8) -> Result<u8, DecodeError> {
    let flags = reader.u8()?;
    if flags & !known == 0 {
        Ok(flags)
    } else {
        Err(DecodeError::BadTag {
            what: "vote",
            tag: flags,
        })
    }
}

fn pair(reader: &mut Reader<'_>) -> Result<(u64, u64), DecodeError> {
    Ok((bounded_u64(reader, "index")?, bounded_u64(reader, "term")?))
}

impl VoteRequest {
    pub(crate) fn put(self, out: &mut Vec<u8>) {
        out.push(
            if self.pre_vote { PRE_VOTE } else { 0 }
                | if self.leader_transfer {
                    LEADER_TRANSFER
                } else {
                    0
                },
        );
        let (last, committed) = (self.last, self.committed);
        for number in [self.term, last.0, last.1, committed.0, committed.1] {
            put_varint_u64(out, number);
        }
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let flags = flags(reader, PRE_VOTE | LEADER_TRANSFER)?;
        Ok(Self {
            pre_vote: flags & PRE_VOTE != 0,
            leader_transfer: flags & LEADER_TRANSFER != 0,
            term: term(reader)?,
            last: pair(reader)?,
            committed: pair(reader)?,
        })
    }
}

impl VoteResponse {
    pub(crate) fn put(self, out: &mut Vec<u8>) {
        out.push(
            if self.pre_vote { PRE_VOTE } else { 0 } | if self.rejected { REJECTED } else { 0 },
        );
        for number in [self.term, self.committed.0, self.committed.1] {
            put_varint_u64(out, number);
        }
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let flags = flags(reader, PRE_VOTE | REJECTED)?;
        Ok(Self {
            pre_vote: flags & PRE_VOTE != 0,
            rejected: flags & REJECTED != 0,
            term: term(reader)?,
            committed: pair(reader)?,
        })
    }
}
