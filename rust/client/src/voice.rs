//! Carries frames of speech between an audio thread and the server.
//!
//! Frames bypass the game's main thread, so its frame rate and its backlog do not delay them.

use std::{
    fmt,
    sync::{
        Arc,
        atomic::{AtomicU16, Ordering::Relaxed},
    },
};

use bytes::{Bytes, BytesMut};
use glam::Vec3;
use rtrb::{Consumer, Producer, RingBuffer};
use synced_protocol::{
    bytes_io::reserve_shared,
    control::encode,
    id::PlayerId,
    limits::MAX_DATAGRAM_BYTES,
    live::Loss,
    message::ClientMessage,
    time::Micros,
    voice::{Frame, FrameLoss, MAX_SPEAKERS, Scope, Source, Speech, VoiceDatagram, VoiceSettings},
};

use crate::{clock::ClockSync, report::Report};

const SPOKEN_FRAMES: usize = 32;
const HEARD_FRAMES: usize = 256;
/// An older frame would arrive too late to be played.
const FRAME_AGE_MAX: Micros = Micros::from_millis(500);
/// A new source is sent with this many consecutive frames, in case of loss.
const SOURCE_REPEATS: u8 = 3;
/// An unchanged source is sent with one of this many frames.
const SOURCE_INTERVAL: u16 = 16;
/// A source counts as new after moving this far, in meters.
const SOURCE_JUMP_M: f32 = 3.0;

/// A frame of this player's speech.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Spoken {
    /// The addressed players.
    pub scope: Scope,
    /// Where the voice comes from.
    pub source: Source,
    /// The frame, in local time.
    pub frame: Frame,
}

/// A frame of another player's speech. Frames may be lost, duplicated or reordered, and their
/// content is not validated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Heard {
    /// The speaker, who is in the room.
    pub speaker: PlayerId,
    /// The addressed players.
    pub scope: Scope,
    /// The frame, in local time.
    pub frame: Frame,
    /// The local time of the frame's arrival.
    pub received_at: Micros,
}

/// Creates both ends of the ring buffers for speech. [`VoicePort::speak`] calls `wake`.
pub fn voice_channel(wake: Arc<dyn Fn() + Send + Sync>) -> (VoicePort, VoiceFeed) {
    let (spoken_in, spoken) = RingBuffer::new(SPOKEN_FRAMES);
    let (heard, heard_out) = RingBuffer::new(HEARD_FRAMES);
    let loss = Arc::<AtomicU16>::default();
    let port = VoicePort {
        spoken: spoken_in,
        heard: heard_out,
        loss: Arc::clone(&loss),
        wake,
    };
    let feed = VoiceFeed {
        spoken,
        heard,
        loss,
    };
    (port, feed)
}

/// The audio thread's end. It never blocks, and either end drops frames that do not fit.
pub struct VoicePort {
    spoken: Producer<Spoken>,
    heard: Consumer<Heard>,
    loss: Arc<AtomicU16>,
    wake: Arc<dyn Fn() + Send + Sync>,
}

impl VoicePort {
    /// Sends a frame. It is dropped while the session has no connection.
    pub fn speak(&mut self, spoken: Spoken) {
        if self.spoken.push(spoken).is_ok() {
            (self.wake)();
        }
    }

    /// The recent loss on the way from this player to the player with the worst link.
    #[must_use]
    pub fn loss(&self) -> Loss {
        Loss(self.loss.load(Relaxed))
    }

    /// Returns the next frame that has arrived.
    pub fn next_heard(&mut self) -> Option<Heard> {
        self.heard.pop().ok()
    }
}

impl fmt::Debug for VoicePort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("VoicePort").finish_non_exhaustive()
    }
}

/// The session's end, for [`AttachVoice`](crate::command::SessionCommand::AttachVoice).
#[derive(Debug)]
pub struct VoiceFeed {
    spoken: Consumer<Spoken>,
    heard: Producer<Heard>,
    loss: Arc<AtomicU16>,
}

/// The session's state for voice.
#[derive(Debug, Default)]
pub(crate) struct VoiceLane {
    feed: Option<VoiceFeed>,
    settings: Report<VoiceSettings>,
    /// The last source that was sent, and how often it is still to be repeated.
    source: Option<Source>,
    source_repeats: u8,
    next_sequence: u16,
    /// The loss of at most [`MAX_SPEAKERS`] recent speakers.
    losses: Vec<(PlayerId, FrameLoss)>,
    buffer: BytesMut,
}

impl VoiceLane {
    pub(crate) fn attach(&mut self, feed: VoiceFeed) {
        self.feed = Some(feed);
    }

    /// Settings beyond their limits are ignored, because the server would close the connection.
    pub(crate) fn set_settings(&mut self, settings: VoiceSettings) {
        if settings.is_valid() {
            self.settings.set(settings, VoiceSettings::eq);
        }
    }

    /// Handles a new connection, whose server knows neither the settings nor the source.
    pub(crate) fn connected(&mut self) {
        self.settings.connected();
        self.source = None;
    }

    /// Returns the loss from the server to this player. This is the minimum over the speakers,
    /// because each one's loss includes its own uplink.
    pub(crate) fn loss(&mut self, now: Micros) -> Option<Loss> {
        self.losses.retain(|(_, meter)| !meter.is_outdated(now));
        self.losses
            .iter()
            .filter_map(|(_, meter)| meter.loss(now))
            .min()
    }

    /// Tells the audio thread the loss on both legs of its frames' path.
    pub(crate) fn learn_loss(&self, up: Loss, peers: Loss) {
        if let Some(feed) = &self.feed {
            feed.loss.store(up.0.saturating_add(peers.0), Relaxed);
        }
    }

    pub(crate) fn poll_deadline(&self) -> Option<Micros> {
        self.settings.poll_deadline()
    }

    pub(crate) fn poll_frame(&mut self, now: Micros) -> Option<Bytes> {
        encode(&ClientMessage::Voice(self.settings.poll(now)?)).ok()
    }

    pub(crate) fn poll_datagram(&mut self, now: Micros, clock: &ClockSync) -> Option<Bytes> {
        let feed = self.feed.as_mut()?;
        let mut spoken = std::iter::from_fn(|| feed.spoken.pop().ok());
        let spoken = spoken.find(|spoken| now.since(spoken.frame.time) <= FRAME_AGE_MAX)?;
        let speech = Speech {
            scope: spoken.scope,
            source: self.source_to_send(&spoken),
            frame: Frame {
                time: clock.session_time(spoken.frame.time),
                ..spoken.frame
            },
        };
        reserve_shared(&mut self.buffer, MAX_DATAGRAM_BYTES);
        speech.encode(&mut self.buffer);
        Some(self.buffer.split().freeze())
    }

    fn source_to_send(&mut self, Spoken { source, frame, .. }: &Spoken) -> Option<Source> {
        let is_known = |sent: Source| {
            (sent.node, sent.range_m) == (source.node, source.range_m)
                && Vec3::from(sent.position).distance(source.position.into()) < SOURCE_JUMP_M
        };
        if frame.sequence != self.next_sequence || !self.source.is_some_and(is_known) {
            self.source_repeats = SOURCE_REPEATS;
        }
        self.next_sequence = frame.sequence.wrapping_add(1);
        if self.source_repeats == 0 && !frame.sequence.is_multiple_of(SOURCE_INTERVAL) {
            return None;
        }
        self.source_repeats = self.source_repeats.saturating_sub(1);
        self.source = Some(*source);
        self.source
    }

    /// Passes a frame on, unless the player has silenced its speaker. The server may not know that
    /// yet, or may ignore it.
    pub(crate) fn receive(&mut self, now: Micros, clock: &ClockSync, voice: &VoiceDatagram) {
        let (Some(feed), Some(settings)) = (&mut self.feed, self.settings.current()) else {
            return;
        };
        let speaker = voice.speaker;
        if settings.muted.contains(&speaker) || settings.blocked.contains(&speaker) {
            return;
        }
        if let Some((_, meter)) = self.losses.iter_mut().find(|(id, _)| *id == speaker) {
            meter.record(now, &voice.frame);
        } else if self.losses.len() < MAX_SPEAKERS.into() {
            self.losses.push((speaker, FrameLoss::default()));
        }
        let time = now.since(voice.age(clock.session_time(now)));
        _ = feed.heard.push(Heard {
            speaker,
            scope: voice.scope,
            frame: Frame {
                time,
                ..voice.frame
            },
            received_at: now,
        });
    }
}
