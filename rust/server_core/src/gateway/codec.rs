//! Converts between a client's dialect and the newest encoding. Every frame passes through here, so
//! the rest of the server knows only the newest one.

use std::collections::BTreeMap;

use bytes::Bytes;
use synced_protocol::{
    control::{self, FirstFrame, Negotiation},
    link::CloseCode,
    message::{ClientMessage, ServerMessage},
    versions::{Dialect, Features, Offer},
};

/// The dialect of one connection.
#[derive(Debug)]
pub(super) struct Codec(Negotiation);

/// The last frame that was translated to each set of features, so that all receivers of a broadcast
/// share the result.
#[derive(Debug, Default)]
pub(super) struct Translations(BTreeMap<u64, Translation>);

#[derive(Debug, Default)]
struct Translation {
    original: Bytes,
    result: Option<Bytes>,
}

impl Codec {
    pub(super) const fn new(offer: Offer) -> Self {
        Self(Negotiation::new(offer))
    }

    pub(super) const fn dialect(&self) -> Option<Dialect> {
        self.0.dialect()
    }

    #[inline]
    pub(super) const fn is_plain(&self) -> bool {
        self.0.is_plain()
    }

    pub(super) fn translates(&self) -> bool {
        self.0.features() != Features::ALL
    }

    pub(super) fn decode_first(
        &mut self,
        frame: &[u8],
    ) -> Result<FirstFrame<ClientMessage>, CloseCode> {
        // A client whose hello is deferred has nothing more to say until it is answered.
        if self.dialect().is_some() {
            return Err(CloseCode::Malformed);
        }
        self.0.decode(frame).map_err(|_| CloseCode::Malformed)
    }

    /// Returns a frame after the first in the newest encoding.
    pub(super) fn incoming(&self, frame: Bytes) -> Result<Bytes, CloseCode> {
        control::translate::<ClientMessage>(frame, self.0.features(), Features::ALL)
            .map_err(|_| CloseCode::Malformed)
    }

    /// Returns a frame without the fields that the client lacks, or `None` for a kind that it
    /// lacks.
    pub(super) fn outgoing(
        &mut self,
        mut frame: Bytes,
        shared: &mut Translations,
    ) -> Option<Bytes> {
        if self.translates() {
            frame = shared.of(frame, self.0.features())?;
        }
        self.0.with_preface(frame).ok()
    }
}

impl Translations {
    fn of(&mut self, frame: Bytes, to: Features) -> Option<Bytes> {
        let last = self.0.entry(to.0).or_default();
        if last.original != frame {
            last.result =
                control::translate::<ServerMessage>(frame.clone(), Features::ALL, to).ok();
            last.original = frame;
        }
        last.result.clone()
    }
}
