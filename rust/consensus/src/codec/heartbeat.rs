//! Encodes heartbeats. The heartbeats of all groups to one server share a datagram.

use synced_protocol::{
    bytes_io::{Reader, put_varint, put_varint_u64},
    error::DecodeError,
    id::GroupId,
    time::Micros,
};

use super::bounds::{bounded_u32, bounded_u64, term};

/// Maximum number of heartbeats in a datagram.
pub(crate) const MAX_HEARTBEATS: usize = 256;
/// Maximum size of one heartbeat.
pub(crate) const HEARTBEAT_BYTES_MAX: usize = 5 + 9 + 9;

/// The heartbeat of one group, or a heartbeat response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Heartbeat {
    pub(crate) group: GroupId,
    pub(crate) term: u64,
    /// In a heartbeat, the leader's commit index, capped at the follower's match index. In a
    /// response, the follower's commit index.
    pub(crate) committed: u64,
}

/// Heartbeats that were sent at the same time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct HeartbeatBatch {
    /// The send time on the leader's clock. Responses echo it.
    pub(crate) sent_at: Micros,
    pub(crate) heartbeats: Vec<Heartbeat>,
}

impl HeartbeatBatch {
    pub(crate) fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.sent_at.0.to_le_bytes());
        put_varint(out, self.heartbeats.len());
        for heartbeat in &self.heartbeats {
            for number in [
                u64::from(heartbeat.group.0),
                heartbeat.term,
                heartbeat.committed,
            ] {
                put_varint_u64(out, number);
            }
        }
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let sent_at = Micros(reader.u64()?);
        let count = reader.varint("heartbeats", MAX_HEARTBEATS)?;
        let heartbeats = (0..count)
            .map(|_| Heartbeat::read(reader))
            .collect::<Result<_, _>>()?;
        Ok(Self {
            sent_at,
            heartbeats,
        })
    }
}

impl Heartbeat {
    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            group: GroupId(bounded_u32(reader, "group")?),
            term: term(reader)?,
            committed: bounded_u64(reader, "index")?,
        })
    }
}
