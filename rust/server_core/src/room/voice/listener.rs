//! Chooses the loudest speakers for one listener.

use synced_protocol::{id::PlayerId, message::NetworkHash, time::Micros, voice::VoiceSettings};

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
}

impl Listener {
    pub(super) fn new(player: PlayerId) -> Self {
        Self {
            player,
            settings: VoiceSettings::default(),
            slots: Vec::new(),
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

    /// Returns whether a speaker is among the loudest. The link affords `slots_max` speakers.
    pub(super) fn admits(&mut self, now: Micros, speaker: Candidate, slots_max: usize) -> bool {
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
        if let Some(slot) = self.slots.iter_mut().find(|slot| slot.player == new.player) {
            (slot.level, slot.heard_at) = (new.level, now);
        } else if self.slots.len() < count {
            self.slots.push(new);
        } else if let Some(index) = self.displaced_by(now, &new) {
            self.slots[index] = new;
        } else {
            return false;
        }
        true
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
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loud_site_keeps_half_of_the_slots_when_others_speak_and_all_otherwise() {
        let mut listener = Listener::new(PlayerId(99));
        for frame in 0..100 {
            let speakers = if frame < 50 { 6 } else { 8 };
            let mut sites: Vec<u8> = Vec::new();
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
                if listener.admits(Micros::from_millis(20 * frame), speaker, 4) {
                    sites.push(site);
                }
            }
            match frame {
                ..50 => assert_eq!(sites, [1; 4]),
                50 => {}
                _ => assert_eq!(sites, [1, 1, 6, 7]),
            }
        }
    }
}
