//! The header of every message between servers: `[version u8][kind u8][hlc u64 LE][format u8]`.

use bytes::{BufMut as _, Bytes, BytesMut};
use synced_protocol::{error::DecodeError, hlc::HlcTimestamp, versions::Format};

/// The version of the header.
pub const PEER_ENVELOPE_VERSION: u8 = 1;
/// The length of the header.
pub(crate) const ENVELOPE_BYTES: usize = 11;

/// The size of a buffer for small messages. One message to a slow server keeps all of it allocated.
const SHARED_BYTES: usize = 2 * 1024;

/// The type of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EnvelopeKind {
    /// A Raft message.
    Consensus = 0,
    /// Live values of the sender's players.
    LiveValues = 1,
    /// A [`TimeSync`](super::clock::time_sync::TimeSync) message.
    TimeSync = 2,
    /// The members of the cluster.
    Roster = 3,
    /// A [`LeaderRequest`](synced_protocol::replica::LeaderRequest).
    Request = 4,
    /// A [`LeaderReply`](synced_protocol::replica::LeaderReply).
    Reply = 5,
    /// A [`ServerLoad`](super::load::ServerLoad).
    Load = 6,
    /// A [`Presence`](super::load::Presence) in a room.
    Presence = 7,
    /// A change for the directory's leader.
    Directory = 8,
    /// A room's leader has unloaded the room.
    Unload = 9,
    /// A server has opened a room, and may have missed its leader's announcement.
    Opened = 10,
    /// A [`TransactionMessage`](synced_protocol::intent::TransactionMessage) for a room.
    Transaction = 11,
    /// An [`AgreementMessage`](synced_protocol::replica::AgreementMessage).
    Agreement = 12,
}

/// A received message.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Envelope {
    pub(crate) kind: EnvelopeKind,
    pub(crate) hlc: HlcTimestamp,
    /// The number of the sender's format, which this server may not know.
    pub(crate) format: u8,
    pub(crate) body: Bytes,
}

/// Encodes a message with its header. Small messages share the memory of `buffer`.
pub(crate) fn encode(
    buffer: &mut BytesMut,
    kind: EnvelopeKind,
    hlc: HlcTimestamp,
    format: Format,
    body: &[u8],
) -> Bytes {
    let length = ENVELOPE_BYTES + body.len();
    let put = |buffer: &mut BytesMut| {
        buffer.put_u8(PEER_ENVELOPE_VERSION);
        buffer.put_u8(kind as u8);
        buffer.put_u64_le(hlc.0);
        buffer.put_u8(format.number());
        buffer.put_slice(body);
    };
    if length > SHARED_BYTES / 4 {
        let mut own = BytesMut::with_capacity(length);
        put(&mut own);
        return own.freeze();
    }
    if buffer.capacity() < length && !buffer.try_reclaim(length) {
        *buffer = BytesMut::with_capacity(SHARED_BYTES);
    }
    put(buffer);
    buffer.split().freeze()
}

/// Decodes the header; the body is not copied.
pub(crate) fn decode(bytes: &Bytes) -> Result<Envelope, DecodeError> {
    let (&[version, kind, h0, h1, h2, h3, h4, h5, h6, h7, format], _) = bytes
        .split_first_chunk::<ENVELOPE_BYTES>()
        .ok_or(DecodeError::Truncated)?;
    if version != PEER_ENVELOPE_VERSION {
        return Err(DecodeError::BadTag {
            what: "peer envelope version",
            tag: version,
        });
    }
    Ok(Envelope {
        kind: EnvelopeKind::from_tag(kind)?,
        hlc: HlcTimestamp(u64::from_le_bytes([h0, h1, h2, h3, h4, h5, h6, h7])),
        format,
        body: bytes.slice(ENVELOPE_BYTES..),
    })
}

impl EnvelopeKind {
    const fn from_tag(tag: u8) -> Result<Self, DecodeError> {
        match tag {
            0 => Ok(Self::Consensus),
            1 => Ok(Self::LiveValues),
            2 => Ok(Self::TimeSync),
            3 => Ok(Self::Roster),
            4 => Ok(Self::Request),
            5 => Ok(Self::Reply),
            6 => Ok(Self::Load),
            7 => Ok(Self::Presence),
            8 => Ok(Self::Directory),
            9 => Ok(Self::Unload),
            10 => Ok(Self::Opened),
            11 => Ok(Self::Transaction),
            12 => Ok(Self::Agreement),
            _ => Err(DecodeError::BadTag {
                what: "peer envelope",
                tag,
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn the_header_is_version_kind_timestamp_and_format() {
        for kind in [
            EnvelopeKind::Consensus,
            EnvelopeKind::LiveValues,
            EnvelopeKind::TimeSync,
            EnvelopeKind::Roster,
            EnvelopeKind::Request,
            EnvelopeKind::Reply,
            EnvelopeKind::Load,
        ] {
            let hlc = HlcTimestamp(0x0807_0605_0403_0201);
            let bytes = encode(
                &mut BytesMut::new(),
                kind,
                hlc,
                Format::OLDEST_WRITTEN,
                b"word",
            );
            let head = [
                1,
                kind as u8,
                1,
                2,
                3,
                4,
                5,
                6,
                7,
                8,
                Format::OLDEST_WRITTEN.number(),
            ];
            assert_eq!(bytes, [&head, b"word".as_slice()].concat());
            let body = Bytes::from_static(b"word");
            assert_eq!(
                decode(&bytes),
                Ok(Envelope {
                    kind,
                    hlc,
                    format: Format::OLDEST_WRITTEN.number(),
                    body
                })
            );
        }
    }

    #[test]
    fn truncated_headers_and_unknown_versions_and_kinds_are_errors() {
        let whole = encode(
            &mut BytesMut::new(),
            EnvelopeKind::TimeSync,
            HlcTimestamp::ZERO,
            Format::OLDEST_WRITTEN,
            b"",
        );
        for length in 0..ENVELOPE_BYTES {
            let cut = decode(&whole.slice(..length));
            assert_eq!(cut, Err(DecodeError::Truncated));
        }
        for (offset, byte) in [(0, 0), (0, 2), (1, 13), (1, 255)] {
            let mut other = whole.to_vec();
            other[offset] = byte;
            let opened = decode(&other.into());
            assert_matches!(opened, Err(DecodeError::BadTag { tag, .. }) if tag == byte);
        }
    }
}
