//! The message header, and the hello that negotiates the protocol version between two servers.

use synced_protocol::{bytes_io::Reader, error::DecodeError};

use super::versions::PeerVersions;

/// Marks a [`PeerHello`], in place of the version.
const HELLO: u8 = 0;

/// The protocol version, and the incarnations of sender and receiver. The server ids are implied by
/// the connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Header {
    /// The version of the messages that follow, from 1.
    pub(crate) version: u8,
    /// The sender's incarnation.
    pub(crate) from: u32,
    /// The receiver's incarnation.
    pub(crate) to: u32,
}

/// The first message on a connection. Its layout must stay the same in all versions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PeerHello {
    /// The versions that the sender supports.
    pub(crate) versions: PeerVersions,
    /// The sender's incarnation.
    pub(crate) from: u32,
    /// Whether the sender has not received the peer's hello yet.
    pub(crate) wants_reply: bool,
    /// Whether the sender has yet to take its server's place among the members of the cluster.
    pub(crate) is_joining: bool,
}

/// The start of a frame or datagram.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Preamble {
    /// A hello, which no messages follow.
    Hello(PeerHello),
    /// A header, followed by messages up to the end of the input.
    Messages(Header),
}

impl Header {
    pub(crate) fn put(self, out: &mut Vec<u8>) {
        out.push(self.version);
        out.extend_from_slice(&self.from.to_le_bytes());
        out.extend_from_slice(&self.to.to_le_bytes());
    }
}

impl PeerHello {
    pub(crate) fn encode(self) -> Vec<u8> {
        let mut out = vec![HELLO, self.versions.min, self.versions.max];
        out.extend_from_slice(&self.from.to_le_bytes());
        out.push(u8::from(self.wants_reply));
        out.push(u8::from(self.is_joining));
        out
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let (min, max) = (reader.u8()?, reader.u8()?);
        if min == HELLO || min > max {
            return Err(DecodeError::OutOfRange { what: "version" });
        }
        let hello = Self {
            versions: PeerVersions { min, max },
            from: reader.u32()?,
            wants_reply: reader.flag("hello")?,
            is_joining: reader.flag("hello")?,
        };
        reader.finish().map(|()| hello)
    }
}

impl Preamble {
    /// Reads the start of a frame or datagram. Rejects versions outside `versions`.
    pub(crate) fn read(
        reader: &mut Reader<'_>,
        versions: PeerVersions,
    ) -> Result<Self, DecodeError> {
        match reader.u8()? {
            HELLO => PeerHello::read(reader).map(Self::Hello),
            version if versions.contains(version) => Ok(Self::Messages(Header {
                version,
                from: reader.u32()?,
                to: reader.u32()?,
            })),
            tag => Err(DecodeError::BadTag {
                what: "peer protocol version",
                tag,
            }),
        }
    }
}
