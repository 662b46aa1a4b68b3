//! A player's voice: frames of the default size, without a codec.

use std::sync::Arc;

use synced_client::{
    Session,
    command::SessionCommand,
    voice::{Spoken, VoicePort, voice_channel},
};
use synced_protocol::{
    time::Micros,
    voice::{FRAME_DURATION, Frame, Payload, Scope, Source},
};

/// The size of a frame at 32 kbit/s.
const FRAME_BYTES: usize = 80;
/// The default of `SyncedVoice`, in meters.
const RANGE_M: u16 = 25;

pub(super) struct Voice {
    port: VoicePort,
    /// The time of the next frame, or `None` for a player who only listens.
    frame_at: Option<Micros>,
    sequence: u16,
}

impl Voice {
    pub(super) fn attach(session: &mut Session, talks: bool) -> Self {
        let (port, feed) = voice_channel(Arc::new(|| {}));
        session.command(Micros::ZERO, SessionCommand::AttachVoice(feed));
        session.command(Micros::ZERO, SessionCommand::SetVoice(Box::default()));
        Self {
            port,
            frame_at: talks.then_some(Micros::ZERO),
            sequence: 0,
        }
    }

    pub(super) const fn deadline(&self) -> Option<Micros> {
        self.frame_at
    }

    /// Speaks the frame that is due, without ever pausing.
    pub(super) fn speak(&mut self, now: Micros, position: [f32; 3]) {
        let due = self.frame_at.filter(|at| *at <= now);
        let (Some(at), Some(payload)) = (due, Payload::new(&[0; FRAME_BYTES])) else {
            return;
        };
        self.frame_at = Some(at.max(now - FRAME_DURATION) + FRAME_DURATION);
        self.sequence = self.sequence.wrapping_add(1);
        self.port.speak(Spoken {
            scope: Scope::Room,
            source: Source {
                node: None,
                position,
                range_m: RANGE_M,
            },
            frame: Frame {
                sequence: self.sequence,
                time: now,
                loudness: 100,
                is_last: false,
                payload,
            },
        });
    }
}
