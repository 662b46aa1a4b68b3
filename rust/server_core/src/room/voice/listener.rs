//! Chooses the loudest speakers for one listener.

use bytes::Bytes;
use synced_protocol::{id::PlayerId, time::Micros, voice::VoiceSettings};

/// A speaker loses its slot after this time without a frame.
const SLOT_TIMEOUT: Micros = Micros::from_millis(300);
/// A slot changes hands at most this often, which bounds the frames that many speakers can send
/// through it.
const SLOT_TIME_MIN: Micros = Micros::from_millis(200);
/// A speaker must be this much louder to displace another, in decibels. Speakers of similar
/// loudness would otherwise chop each other up.
const LEVEL_MARGIN: f32 = 6.0;

/// The speaker of a frame, as one listener would hear it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Candidate {
    pub(super) player: PlayerId,
    /// The level at the listener, in decibels.
    pub(super) level: f32,
    pub(super) is_last: bool,
}

#[derive(Debug, Clone, Copy)]
struct Slot {
    player: PlayerId,
    level: f32,
    taken_at: Micros,
    heard_at: Micros,
}

#[derive(Debug)]
pub(super) struct Listener {
    player: PlayerId,
    /// Its lists are in ascending order.
    settings: VoiceSettings,
    slots: Vec<Slot>,
    pending: Vec<Bytes>,
}

impl Listener {
    pub(super) fn new(player: PlayerId) -> Self {
        Self {
            player,
            settings: VoiceSettings::default(),
            slots: Vec::new(),
            pending: Vec::new(),
        }
    }

    pub(super) fn set(&mut self, settings: VoiceSettings) {
        self.settings = settings;
        self.settings.muted.sort_unstable();
        self.settings.blocked.sort_unstable();
    }

    pub(super) const fn player(&self) -> PlayerId {
        self.player
    }

    pub(super) fn blocked(&self) -> &[PlayerId] {
        &self.settings.blocked
    }

    pub(super) const fn listens_to(&self, channel: u8) -> bool {
        self.settings.channels >> channel & 1 != 0
    }

    pub(super) fn wants(&self, speaker: PlayerId) -> bool {
        speaker != self.player
            && self.settings.muted.binary_search(&speaker).is_err()
            && self.settings.blocked.binary_search(&speaker).is_err()
    }

    /// Queues a frame if its speaker is among the loudest. The link affords `slots_max` speakers.
    pub(super) fn offer(
        &mut self,
        now: Micros,
        speaker: Candidate,
        slots_max: usize,
        datagram: &Bytes,
    ) {
        let count = slots_max.min(self.settings.speakers_max.into());
        self.slots
            .retain(|slot| now.since(slot.heard_at) < SLOT_TIMEOUT);
        if self.slots.len() > count {
            self.slots.sort_by(|a, b| b.level.total_cmp(&a.level));
            self.slots.truncate(count);
        }
        let new = Slot {
            player: speaker.player,
            level: if speaker.is_last {
                f32::MIN
            } else {
                speaker.level
            },
            taken_at: now,
            heard_at: now,
        };
        if let Some(slot) = self.slots.iter_mut().find(|it| it.player == new.player) {
            (slot.level, slot.heard_at) = (new.level, now);
        } else if self.slots.len() < count {
            self.slots.push(new);
        } else {
            let settled = self
                .slots
                .iter_mut()
                .filter(|it| now.since(it.taken_at) >= SLOT_TIME_MIN);
            match settled.min_by(|a, b| a.level.total_cmp(&b.level)) {
                Some(slot) if new.level > slot.level + LEVEL_MARGIN => *slot = new,
                _ => return,
            }
        }
        self.pending.push(datagram.clone());
    }

    pub(super) fn take_pending(&mut self) -> impl ExactSizeIterator<Item = Bytes> {
        self.pending.drain(..)
    }
}
