//! Reads datagrams without copying them.

use super::{
    BLOCK_AIM, BLOCK_DETAIL, BLOCK_INPUT, Block, BlockKind, Demand, KIND_BUNDLE, KIND_DEMAND,
    KIND_DOWN, KIND_PING, KIND_PONG, KIND_POSITIONS, KIND_UP, Loss, MAX_UP_DATAGRAM_BYTES,
    MAX_VALUE_AGE, Positions, TrackerBundle, aim,
};
use crate::{
    bytes_io::Reader,
    error::DecodeError,
    hlc::HlcTimestamp,
    id::{NodeId, PlayerId},
    limits::MAX_DATAGRAM_BYTES,
    messaging::{KIND_FORWARDED, KIND_MESSAGES, Packets},
    push::{Ack, KIND_ACK, KIND_CHECK, KIND_VALUES, ValueCheck, ValuesDatagram},
    time::Micros,
    voice::{KIND_RELAYED_SPEECH, KIND_SPEECH, KIND_VOICE, RelayedSpeech, Speech, VoiceDatagram},
};

/// A datagram of the live lane, decoded as far as its kind and header.
#[derive(Debug)]
pub enum Datagram<'a> {
    /// Live data sent by a client to its server.
    Up(LiveDatagram<'a>),
    /// Live data relayed by a server to a client.
    Down {
        /// The original sender.
        player: PlayerId,
        /// The time at which the server relayed the datagram.
        hlc: HlcTimestamp,
        /// The player's datagram.
        live: LiveDatagram<'a>,
    },
    /// A client's request for clock synchronization.
    Ping {
        /// The client's local time.
        sent_at: Micros,
        /// The recent loss rate of live datagrams from the server to this client.
        down_loss: Loss,
    },
    /// The response to a ping.
    Pong(Pong),
    /// Live values, in any direction.
    Values(ValuesDatagram<'a>),
    /// The acknowledgement of live values.
    Ack(Ack),
    /// The positions of a player's streamed nodes, for servers.
    Positions(Positions<'a>),
    /// Reduced trackers of other players, from a server to a client.
    TrackerBundle(TrackerBundle<'a>),
    /// The detail that receivers need, from a server to a client or another server.
    Demand(Demand<'a>),
    /// Checksums of live values, between a client and its server.
    Check(ValueCheck<'a>),
    /// Parts of messages with their receivers, from a client to its server or between servers.
    Messages(Packets<'a>),
    /// Parts of messages, from a server to their receiver.
    Forwarded {
        /// The sender, which the server has verified.
        sender: PlayerId,
        /// The encoded [chunks](crate::messaging::Chunk).
        chunks: &'a [u8],
    },
    /// A frame of speech, from its speaker to a server.
    Speech(Speech),
    /// A frame of speech, between servers.
    RelayedSpeech(RelayedSpeech<'a>),
    /// A frame of speech, from a server to a listener.
    Voice(VoiceDatagram),
}

/// A server's response to a ping.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Pong {
    /// The client's local time, echoed from the ping.
    pub ping_sent_at: Micros,
    /// The time at which the ping arrived, in session time.
    pub received_at: Micros,
    /// The time at which the pong was sent, in session time.
    pub sent_at: Micros,
    /// The recent loss rate of live datagrams from this client to the server.
    pub up_loss: Loss,
    /// The highest [`down_loss`](Datagram::Ping::down_loss) that any other player has reported
    /// recently.
    pub peers_loss: Loss,
}

/// A player's live datagram.
#[derive(Debug, Clone, Copy)]
pub struct LiveDatagram<'a> {
    /// The sequence number among this player's live datagrams. It starts at 0 and wraps around.
    pub sequence: u32,
    /// The send time, in the sender's estimate of session time.
    pub sent_at: Micros,
    body: &'a [u8],
}

impl<'a> Datagram<'a> {
    /// Reads the header of a datagram.
    ///
    /// # Errors
    /// Returns a [`DecodeError`] if the datagram is too long, is truncated or has an unknown type.
    pub fn decode(bytes: &'a [u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let kind = reader.u8()?;
        Self::check_length(kind, bytes)?;
        let datagram = match kind {
            KIND_UP => return LiveDatagram::take(&mut reader).map(Self::Up),
            KIND_DOWN => {
                let player = PlayerId(reader.u32()?);
                let hlc = HlcTimestamp(reader.u64()?);
                return Ok(Self::Down {
                    player,
                    hlc,
                    live: LiveDatagram::take(&mut reader)?,
                });
            }
            KIND_POSITIONS => return Positions::take(bytes, &mut reader).map(Self::Positions),
            KIND_BUNDLE => {
                let sent_at = Micros(reader.u64()?);
                return Ok(Self::TrackerBundle(TrackerBundle {
                    sent_at,
                    body: reader.rest(),
                }));
            }
            KIND_DEMAND => {
                return Ok(Self::Demand(Demand {
                    phase_ms: reader.u8()?,
                    body: reader.rest(),
                }));
            }
            KIND_MESSAGES => Self::Messages(Packets::take(bytes, &mut reader)?),
            KIND_FORWARDED => {
                let sender = PlayerId(reader.varint_u32("player")?);
                return Ok(Self::Forwarded {
                    sender,
                    chunks: reader.rest(),
                });
            }
            KIND_SPEECH => Self::Speech(Speech::take(&mut reader)?),
            KIND_RELAYED_SPEECH => Self::RelayedSpeech(RelayedSpeech::take(&mut reader)?),
            KIND_VOICE => Self::Voice(VoiceDatagram::take(&mut reader)?),
            KIND_PING => Self::Ping {
                sent_at: Micros(reader.u64()?),
                down_loss: Loss(reader.u16()?),
            },
            KIND_PONG => Self::Pong(Pong {
                ping_sent_at: Micros(reader.u64()?),
                received_at: Micros(reader.u64()?),
                sent_at: Micros(reader.u64()?),
                up_loss: Loss(reader.u16()?),
                peers_loss: Loss(reader.u16()?),
            }),
            KIND_VALUES => Self::Values(ValuesDatagram::take(&mut reader)?),
            KIND_ACK => Self::Ack(Ack::take(&mut reader)?),
            KIND_CHECK => Self::Check(ValueCheck::take(&mut reader)?),
            tag => {
                return Err(DecodeError::BadTag {
                    what: "datagram",
                    tag,
                });
            }
        };
        reader.finish()?;
        Ok(datagram)
    }

    fn check_length(kind: u8, bytes: &[u8]) -> Result<(), DecodeError> {
        let limit = if matches!(kind, KIND_UP | KIND_POSITIONS | KIND_MESSAGES) {
            MAX_UP_DATAGRAM_BYTES
        } else {
            MAX_DATAGRAM_BYTES
        };
        if bytes.len() > limit {
            return Err(DecodeError::TooLong {
                what: "datagram",
                limit,
            });
        }
        Ok(())
    }
}

impl<'a> LiveDatagram<'a> {
    /// The blocks, in order.
    #[must_use]
    pub fn blocks(&self) -> Blocks<'a> {
        Blocks {
            sent_at: self.sent_at,

            reader: Reader::new(self.body),
        }
    }

    fn take(reader: &mut Reader<'a>) -> Result<Self, DecodeError> {
        let sequence = reader.u32()?;
        let sent_at = Micros(reader.u64()?);
        Ok(Self {
            sequence,
            sent_at,
            body: reader.rest(),
        })
    }
}

/// Iterates over the blocks of a datagram, up to the first error.
#[derive(Debug, Clone)]
pub struct Blocks<'a> {
    sent_at: Micros,
    reader: Reader<'a>,
}

impl<'a> Iterator for Blocks<'a> {
    type Item = Result<Block<'a>, DecodeError>;

    fn next(&mut self) -> Option<Self::Item> {
        let block = self.take().transpose();
        if let Some(Err(_)) = block {
            self.reader = Reader::new(&[]);
        }
        block
    }
}

impl<'a> Blocks<'a> {
    fn take(&mut self) -> Result<Option<Block<'a>>, DecodeError> {
        let start = self.reader.rest();
        if start.is_empty() {
            return Ok(None);
        }
        let (tag, node) = (self.reader.u8()?, NodeId(self.reader.u64()?));
        let kind = match tag {
            BLOCK_INPUT => {
                let count = self.reader.varint("input batch", MAX_DATAGRAM_BYTES)?;
                BlockKind::Input {
                    batch: self.reader.take(count)?,
                }
            }
            BLOCK_AIM => BlockKind::Aim {
                stamp: self.take_stamp("age of an aim")?,
                aim: aim::take(&mut self.reader)?,
            },
            BLOCK_DETAIL => self.take_detail()?,
            tag => return Err(DecodeError::BadTag { what: "block", tag }),
        };
        let raw = self.since(start);
        Ok(Some(Block { node, kind, raw }))
    }

    fn take_detail(&mut self) -> Result<BlockKind<'a>, DecodeError> {
        let stamp = self.take_stamp("age of a detail")?;
        let count = self.reader.varint("detail", MAX_DATAGRAM_BYTES)?;
        let packed = self.reader.take(count)?;
        Ok(BlockKind::Detail { stamp, packed })
    }

    /// The bytes that were read since `start`.
    fn since(&self, start: &'a [u8]) -> &'a [u8] {
        let length = start.len() - self.reader.rest().len();
        &start[..length]
    }

    fn take_stamp(&mut self, what: &'static str) -> Result<Micros, DecodeError> {
        let age = self.reader.varint(what, MAX_VALUE_AGE.0 as usize)?;
        Ok(self.sent_at - Micros(age as u64))
    }
}
