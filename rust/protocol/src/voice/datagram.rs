//! The datagrams of a frame: to the speaker's server, between servers, and to a listener.

use std::iter;

use bytes::BufMut;

use super::{
    CHANNELS, Frame, KIND_RELAYED_SPEECH, KIND_SPEECH, KIND_VOICE, MAX_FRAME_BYTES, MAX_LOUDNESS,
    MAX_SILENCED, Payload, Scope, Source,
};
use crate::{
    bytes_io::{Reader, put_varint, put_varint_u32},
    error::DecodeError,
    id::{NodeId, PlayerId},
    limits::MAX_COORDINATE_M,
    time::Micros,
};

const FIRST_CHANNEL: u8 = 2;
const IS_LAST: u8 = 1 << 7;
const HAS_SOURCE: u8 = 1 << 7;

/// A frame from a speaker to its server.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Speech {
    /// The addressed players.
    pub scope: Scope,
    /// Most frames omit the source. The last one that was sent applies to them.
    pub source: Option<Source>,
    /// The frame, in session time.
    pub frame: Frame,
}

impl Speech {
    /// Appends the datagram. A position beyond [`MAX_COORDINATE_M`] is clamped.
    pub fn encode(&self, out: &mut impl BufMut) {
        out.put_u8(KIND_SPEECH);
        self.put(out);
    }

    /// Appends the datagram for other servers. It lists at most [`MAX_SILENCED`] of `blocked`.
    pub fn encode_relayed(&self, speaker: PlayerId, blocked: &[PlayerId], out: &mut impl BufMut) {
        let blocked = &blocked[..blocked.len().min(MAX_SILENCED)];
        out.put_u8(KIND_RELAYED_SPEECH);
        put_varint_u32(out, speaker.0);
        put_varint(out, blocked.len());
        blocked.iter().for_each(|player| out.put_u32_le(player.0));
        self.put(out);
    }

    /// Appends the datagram for listeners, which does not reveal the source.
    pub fn encode_for_listeners(&self, speaker: PlayerId, out: &mut impl BufMut) {
        out.put_u8(KIND_VOICE);
        put_varint_u32(out, speaker.0);
        put_frame(out, self.scope, &self.frame);
    }

    fn put(&self, out: &mut impl BufMut) {
        let flag = if self.source.is_some() { HAS_SOURCE } else { 0 };
        out.put_u8(flag | self.frame.loudness.min(MAX_LOUDNESS));
        if let Some(source) = self.source {
            out.put_u64_le(source.node.unwrap_or(NodeId::ROOT).0);
            for coordinate in source.position {
                let number = if coordinate.is_nan() { 0.0 } else { coordinate };
                out.put_f32_le(number.clamp(-MAX_COORDINATE_M, MAX_COORDINATE_M));
            }
            out.put_u16_le(source.range_m);
        }
        put_frame(out, self.scope, &self.frame);
    }

    pub(crate) fn take(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let first = reader.u8()?;
        let source = (first & HAS_SOURCE != 0).then(|| take_source(reader));
        let source = source.transpose()?;
        let (scope, frame) = take_frame(reader, first & !HAS_SOURCE)?;
        Ok(Self {
            scope,
            source,
            frame,
        })
    }
}

/// A frame between servers, which the speaker's server has accepted.
#[derive(Debug, Clone, Copy)]
pub struct RelayedSpeech<'a> {
    /// The player whose voice the frame carries.
    pub speaker: PlayerId,
    blocked: &'a [u8],
    speech: &'a [u8],
}

impl<'a> RelayedSpeech<'a> {
    pub(crate) fn take(reader: &mut Reader<'a>) -> Result<Self, DecodeError> {
        let speaker = PlayerId(reader.varint_u32("player")?);
        let count = reader.varint("blocked players", MAX_SILENCED)?;
        let blocked = reader.take(count * size_of::<u32>())?;
        let speech = reader.take(reader.rest().len())?;
        Ok(Self {
            speaker,
            blocked,
            speech,
        })
    }

    /// The players whom the speaker has blocked.
    pub fn blocked(&self) -> impl Iterator<Item = PlayerId> + use<'a> {
        let mut reader = Reader::new(self.blocked);
        iter::from_fn(move || reader.u32().ok().map(PlayerId))
    }

    /// Decodes the frame.
    ///
    /// # Errors
    /// Returns a [`DecodeError`] if the frame is malformed.
    pub fn speech(&self) -> Result<Speech, DecodeError> {
        Speech::take(&mut Reader::new(self.speech))
    }
}

/// A frame from a server to a listener.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct VoiceDatagram {
    /// The speaker, which the server has verified.
    pub speaker: PlayerId,
    /// The addressed players.
    pub scope: Scope,
    /// The frame, whose time has wrapped around. See [`Self::age`].
    pub frame: Frame,
}

impl VoiceDatagram {
    pub(crate) fn take(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let speaker = PlayerId(reader.varint_u32("player")?);
        let (scope, frame) = take_frame(reader, 0)?;
        Ok(Self {
            speaker,
            scope,
            frame,
        })
    }

    /// Returns how long before session time `now` the frame was captured: at most 32.8 seconds, and
    /// zero for a frame that claims to be from the future.
    #[must_use]
    pub fn age(&self, now: Micros) -> Micros {
        let age = wrapped_millis(now).wrapping_sub(wrapped_millis(self.frame.time));
        Micros::from_millis(age.cast_signed().try_into().unwrap_or(0))
    }
}

const fn wrapped_millis(time: Micros) -> u16 {
    (time.0 / 1_000) as u16
}

fn put_frame(out: &mut impl BufMut, scope: Scope, frame: &Frame) {
    let scope = match scope {
        Scope::Room => 0,
        Scope::Team => 1,
        Scope::Channel(channel) => FIRST_CHANNEL + channel.min(CHANNELS - 1),
    };
    out.put_u8(scope | if frame.is_last { IS_LAST } else { 0 });
    out.put_u16_le(frame.sequence);
    out.put_u16_le(wrapped_millis(frame.time));
    out.put_slice(&frame.payload);
}

fn take_frame(reader: &mut Reader<'_>, loudness: u8) -> Result<(Scope, Frame), DecodeError> {
    let tag = reader.u8()?;
    let scope = match tag & !IS_LAST {
        0 => Scope::Room,
        1 => Scope::Team,
        number if number < FIRST_CHANNEL + CHANNELS => Scope::Channel(number - FIRST_CHANNEL),
        _ => return Err(DecodeError::BadTag { what: "scope", tag }),
    };
    let (sequence, time) = (reader.u16()?, Micros::from_millis(reader.u16()?.into()));
    let payload = Payload::new(reader.take(reader.rest().len())?).ok_or(DecodeError::TooLong {
        what: "frame of speech",
        limit: MAX_FRAME_BYTES,
    })?;
    let frame = Frame {
        sequence,
        time,
        loudness,
        is_last: tag & IS_LAST != 0,
        payload,
    };
    Ok((scope, frame))
}

fn take_source(reader: &mut Reader<'_>) -> Result<Source, DecodeError> {
    let node = Some(NodeId(reader.u64()?)).filter(|node| *node != NodeId::ROOT);
    let position = [reader.array()?, reader.array()?, reader.array()?].map(f32::from_le_bytes);
    if !position
        .iter()
        .all(|coordinate| coordinate.abs() <= MAX_COORDINATE_M)
    {
        return Err(DecodeError::OutOfRange {
            what: "position of a voice",
        });
    }
    Ok(Source {
        node,
        position,
        range_m: reader.u16()?,
    })
}
