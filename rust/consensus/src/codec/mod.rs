//! Encodes and decodes the Raft messages between servers.
//!
//! `wire.md` in this directory specifies the format. Decoding never panics. Any input produces a
//! value or an error, and allocates at most about 20 times its length.

mod bounds;
mod election;
mod header;
mod heartbeat;
mod membership;
mod replication;
mod snapshot;
mod versions;

use bytes::Bytes;
use synced_protocol::{
    bytes_io::{Reader, put_varint_u64},
    error::DecodeError,
    id::GroupId,
    time::Micros,
};

pub(crate) use bounds::INDEX_LIMIT;
pub(crate) use election::{VoteRequest, VoteResponse};
pub(crate) use header::{Header, PeerHello, Preamble};
pub(crate) use heartbeat::{HEARTBEAT_BYTES_MAX, Heartbeat, HeartbeatBatch, MAX_HEARTBEATS};
pub(crate) use membership::{
    MAX_REPLICAS, MembershipChange, MembershipStep, put_addresses, read_addresses,
};
pub(crate) use replication::{AppendEntries, AppendResponse};
pub(crate) use snapshot::{
    MAX_SNAPSHOT_BYTES, MAX_SNAPSHOT_CHUNKS, SnapshotChunk, SnapshotOffer, SnapshotPosition,
    SnapshotResponse,
};
pub use versions::{PEER_VERSION, PEER_VERSION_MIN, PeerVersions};

#[cfg(test)]
pub(crate) mod tests;

/// A message between two servers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Message {
    /// A message of one group.
    Group(GroupId, GroupMessage),
    /// The sender's tick length, and the heartbeats of the groups that it leads.
    Heartbeats(Micros, HeartbeatBatch),
    /// Heartbeat responses, which echo the leader's send time. The duration is the sender's leader
    /// stickiness, for which it promises not to vote for another candidate.
    HeartbeatResponses(Micros, HeartbeatBatch),
    /// A sign of life for all groups in which the receiver supports the sender. The next ping
    /// follows within `tick`.
    Ping { sent_at: Micros, tick: Micros },
    /// The response to the ping sent at `sent_at`. For `stickiness`, the sender grants no votes in
    /// the groups that it has supported since its `epoch` began.
    Pong {
        sent_at: Micros,
        stickiness: Micros,
        epoch: u64,
    },
}

/// A message of one group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum GroupMessage {
    AppendEntries(AppendEntries),
    AppendResponse(AppendResponse),
    VoteRequest(VoteRequest),
    VoteResponse(VoteResponse),
    /// The leader of this term asks the receiver to start an election immediately.
    TimeoutNow {
        term: u64,
    },
    SnapshotOffer(SnapshotOffer),
    SnapshotChunk(SnapshotChunk),
    SnapshotResponse(SnapshotResponse),
    /// The leader of this term sends a follower its commit index.
    Committed {
        term: u64,
        index: u64,
    },
    /// The leader of this term asks for support: its pings, one per `tick`, replace the heartbeats.
    Fortify {
        term: u64,
        tick: Micros,
    },
    /// The follower supports the leader of this term for as long as its `epoch` lasts.
    FortifyResponse {
        term: u64,
        epoch: u64,
    },
    /// The leader of this term no longer relies on the receiver's support.
    Defortify {
        term: u64,
    },
}

pub(crate) mod tag {
    //! The first byte of each message. Never reuse a number.
    pub(crate) const APPEND_ENTRIES: u8 = 1;
    pub(crate) const APPEND_RESPONSE: u8 = 2;
    pub(crate) const VOTE_REQUEST: u8 = 3;
    pub(crate) const VOTE_RESPONSE: u8 = 4;
    pub(crate) const TIMEOUT_NOW: u8 = 5;
    pub(crate) const HEARTBEATS: u8 = 6;
    pub(crate) const HEARTBEAT_RESPONSES: u8 = 7;
    pub(crate) const SNAPSHOT_OFFER: u8 = 8;
    pub(crate) const SNAPSHOT_CHUNK: u8 = 9;
    pub(crate) const SNAPSHOT_RESPONSE: u8 = 10;
    pub(crate) const COMMITTED: u8 = 11;
    pub(crate) const FORTIFY: u8 = 13;
    pub(crate) const FORTIFY_RESPONSE: u8 = 14;
    pub(crate) const DEFORTIFY: u8 = 15;
    pub(crate) const PING: u8 = 16;
    pub(crate) const PONG: u8 = 17;
}

impl Message {
    /// Decodes the next message. `reader` must be reading from `frame`.
    pub(crate) fn read(reader: &mut Reader<'_>, frame: &Bytes) -> Result<Self, DecodeError> {
        match reader.u8()? {
            tag::HEARTBEATS => {
                let tick = Micros(bounds::bounded_u64(reader, "tick")?);
                HeartbeatBatch::read(reader).map(|heartbeats| Self::Heartbeats(tick, heartbeats))
            }
            tag::HEARTBEAT_RESPONSES => {
                let stickiness = Micros(bounds::bounded_u64(reader, "promise")?);
                HeartbeatBatch::read(reader)
                    .map(|heartbeats| Self::HeartbeatResponses(stickiness, heartbeats))
            }
            tag::PING => Ok(Self::Ping {
                sent_at: Micros(reader.u64()?),
                tick: Micros(bounds::bounded_u64(reader, "tick")?),
            }),
            tag::PONG => Ok(Self::Pong {
                sent_at: Micros(reader.u64()?),
                stickiness: Micros(bounds::bounded_u64(reader, "promise")?),
                epoch: bounds::bounded_u64(reader, "epoch")?,
            }),
            tag => {
                let group = GroupId(bounds::bounded_u32(reader, "group")?);
                GroupMessage::read(tag, reader, frame).map(|message| Self::Group(group, message))
            }
        }
    }

    /// Appends the message to a frame.
    pub(crate) fn put(&self, out: &mut Vec<u8>) {
        match self {
            Self::Group(group, message) => message.put(*group, out),
            Self::Heartbeats(tick, heartbeats) => {
                out.push(tag::HEARTBEATS);
                put_varint_u64(out, tick.0);
                heartbeats.put(out);
            }
            Self::HeartbeatResponses(stickiness, heartbeats) => {
                out.push(tag::HEARTBEAT_RESPONSES);
                put_varint_u64(out, stickiness.0);
                heartbeats.put(out);
            }
            Self::Ping { sent_at, tick } => {
                out.push(tag::PING);
                out.extend_from_slice(&sent_at.0.to_le_bytes());
                put_varint_u64(out, tick.0);
            }
            Self::Pong {
                sent_at,
                stickiness,
                epoch,
            } => {
                out.push(tag::PONG);
                out.extend_from_slice(&sent_at.0.to_le_bytes());
                put_varint_u64(out, stickiness.0);
                put_varint_u64(out, *epoch);
            }
        }
    }
}

impl GroupMessage {
    fn read(tag: u8, reader: &mut Reader<'_>, frame: &Bytes) -> Result<Self, DecodeError> {
        Ok(match tag {
            tag::APPEND_ENTRIES => Self::AppendEntries(AppendEntries::read(reader, frame)?),
            tag::APPEND_RESPONSE => Self::AppendResponse(AppendResponse::read(reader)?),
            tag::VOTE_REQUEST => Self::VoteRequest(VoteRequest::read(reader)?),
            tag::VOTE_RESPONSE => Self::VoteResponse(VoteResponse::read(reader)?),
            tag::TIMEOUT_NOW => Self::TimeoutNow {
                term: bounds::term(reader)?,
            },
            tag::SNAPSHOT_OFFER => Self::SnapshotOffer(SnapshotOffer::read(reader)?),
            tag::SNAPSHOT_CHUNK => Self::SnapshotChunk(SnapshotChunk::read(reader, frame)?),
            tag::SNAPSHOT_RESPONSE => Self::SnapshotResponse(SnapshotResponse::read(reader)?),
            tag::COMMITTED => Self::Committed {
                term: bounds::term(reader)?,
                index: bounds::bounded_u64(reader, "index")?,
            },
            tag::FORTIFY => Self::Fortify {
                term: bounds::term(reader)?,
                tick: Micros(bounds::bounded_u64(reader, "tick")?),
            },
            tag::FORTIFY_RESPONSE => Self::FortifyResponse {
                term: bounds::term(reader)?,
                epoch: bounds::bounded_u64(reader, "epoch")?,
            },
            tag::DEFORTIFY => Self::Defortify {
                term: bounds::term(reader)?,
            },
            tag => {
                return Err(DecodeError::BadTag {
                    what: "peer message",
                    tag,
                });
            }
        })
    }

    /// Appends the message to a frame.
    pub(crate) fn put(&self, group: GroupId, out: &mut Vec<u8>) {
        out.push(self.tag());
        put_varint_u64(out, group.0.into());
        match self {
            Self::AppendEntries(append) => append.put(out),
            Self::AppendResponse(response) => response.put(out),
            Self::VoteRequest(request) => request.put(out),
            Self::VoteResponse(response) => response.put(out),
            Self::TimeoutNow { term } | Self::Defortify { term } => put_varint_u64(out, *term),
            Self::SnapshotOffer(offer) => offer.put(out),
            Self::SnapshotChunk(chunk) => chunk.put(out),
            Self::SnapshotResponse(response) => response.put(out),
            Self::Committed { term, index: value }
            | Self::Fortify {
                term,
                tick: Micros(value),
            }
            | Self::FortifyResponse { term, epoch: value } => {
                put_varint_u64(out, *term);
                put_varint_u64(out, *value);
            }
        }
    }

    const fn tag(&self) -> u8 {
        match self {
            Self::AppendEntries(_) => tag::APPEND_ENTRIES,
            Self::AppendResponse(_) => tag::APPEND_RESPONSE,
            Self::VoteRequest(_) => tag::VOTE_REQUEST,
            Self::VoteResponse(_) => tag::VOTE_RESPONSE,
            Self::TimeoutNow { .. } => tag::TIMEOUT_NOW,
            Self::SnapshotOffer(_) => tag::SNAPSHOT_OFFER,
            Self::SnapshotChunk(_) => tag::SNAPSHOT_CHUNK,
            Self::SnapshotResponse(_) => tag::SNAPSHOT_RESPONSE,
            Self::Committed { .. } => tag::COMMITTED,
            Self::Fortify { .. } => tag::FORTIFY,
            Self::FortifyResponse { .. } => tag::FORTIFY_RESPONSE,
            Self::Defortify { .. } => tag::DEFORTIFY,
        }
    }
}
