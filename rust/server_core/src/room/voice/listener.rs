//! Chooses the loudest speakers for one listener.

use bytes::Bytes;
use synced_protocol::{id::PlayerId, message::NetworkHash, time::Micros, voice::VoiceSettings};

use crate::gateway::ledger::price::Audience;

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
    pub(super) site: NetworkHash,
    /// The level at the listener, in decibels.
    pub(super) level: f32,
    pub(super) is_last: bool,
}

#[derive(Debug, Clone, Copy)]
struct Slot {
    player: PlayerId,
    site: NetworkHash,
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
    pending_since: Option<Micros>,
}

impl Listener {
    pub(super) fn new(player: PlayerId) -> Self {
        Self {
            player,
            settings: VoiceSettings::default(),
            slots: Vec::new(),
            pending: Vec::new(),
            pending_since: None,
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
        audience: &mut Audience,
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
            site: speaker.site,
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
        } else if let Some(index) = self.displaced_by(now, &new) {
            self.slots[index] = new;
        } else {
            return;
        }
        audience.copy(1, datagram.len());
        audience.open_packet(self.pending.is_empty());
        self.pending.push(datagram.clone());
        self.pending_since.get_or_insert(now);
    }

    /// Returns the slot that a speaker gets when none is free. Loudness is only a claim, so a site
    /// keeps more than half of the slots only while no other site wants one.
    fn displaced_by(&self, now: Micros, new: &Slot) -> Option<usize> {
        let share = self.slots.len().div_ceil(2);
        let held = |site| {
            self.slots
                .iter()
                .filter(|slot| slot.site == site && site != NetworkHash::UNKNOWN)
                .count()
        };
        let quietest = |is_open: &dyn Fn(&Slot) -> bool| {
            let open = self
                .slots
                .iter()
                .enumerate()
                .filter(|(_, slot)| is_open(slot));
            open.min_by(|(_, a), (_, b)| a.level.total_cmp(&b.level))
                .map(|(index, _)| index)
        };
        let has_share = held(new.site) >= share;
        let is_drowned = |slot: &Slot| {
            now.since(slot.taken_at) >= SLOT_TIME_MIN
                && new.level > slot.level + LEVEL_MARGIN
                && (!has_share || slot.site == new.site)
        };
        quietest(&|slot| !has_share && held(slot.site) > share).or_else(|| quietest(&is_drowned))
    }

    /// The local time at which the oldest queued frame arrived.
    pub(super) const fn pending_since(&self) -> Option<Micros> {
        self.pending_since
    }

    pub(super) fn take_pending(&mut self) -> impl ExactSizeIterator<Item = Bytes> {
        self.pending_since = None;
        self.pending.drain(..)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loud_site_keeps_half_of_the_slots_when_others_speak_and_all_otherwise() {
        let mut listener = Listener::new(PlayerId(99));
        for frame in 0..100 {
            let speakers = if frame < 50 { 6 } else { 8 };
            for number in 0..speakers {
                let (site, level) = if number < 6 {
                    (1, 127.0)
                } else {
                    (number, 60.0)
                };
                let speaker = Candidate {
                    player: PlayerId(number.into()),
                    site: NetworkHash(site.into()),
                    level,
                    is_last: false,
                };
                listener.offer(
                    Micros::from_millis(20 * frame),
                    speaker,
                    4,
                    &Bytes::from(vec![site]),
                    &mut Audience::default(),
                );
            }
            let sites: Vec<u8> = listener
                .take_pending()
                .map(|datagram| datagram[0])
                .collect();
            match frame {
                ..50 => assert_eq!(sites, [1; 4]),
                50 => {}
                _ => assert_eq!(sites, [1, 1, 6, 7]),
            }
        }
    }
}
