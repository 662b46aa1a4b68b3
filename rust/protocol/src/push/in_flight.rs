//! The datagrams that are neither acknowledged nor lost, and the aliases in each.

use std::collections::VecDeque;

use super::ack::{ACK_DELAY_MAX, Ack, is_after};
use crate::time::Micros;

/// The round trip that is assumed before the first acknowledgement.
const ROUND_TRIP_INITIAL: Micros = Micros::from_millis(100);
/// The allowance for jitter and reordering. It also limits how often a receiver can claim a loss.
const MARGIN: Micros = Micros::from_millis(15);
/// The timeout doubles while nothing is acknowledged, up to this.
const TIMEOUT_MAX: Micros = Micros::from_secs(2);
/// A path counts as lossy until this many datagrams in a row have arrived.
const LOSSY_FOR_DATAGRAMS: u16 = 256;

#[derive(Debug, Default)]
pub(super) struct InFlight {
    datagrams: VecDeque<Sent>,
    /// The aliases of all datagrams, in order.
    aliases: VecDeque<u16>,
    /// The smoothed time from sending to the acknowledgement.
    round_trip: Option<Micros>,
    newest_acked: Option<u32>,
    /// The number of timeouts since the last acknowledgement.
    backoff: u32,
    backoff_at: Micros,
    /// The number of datagrams that must still arrive before the path counts as free of loss.
    lossy_for: u16,
}

#[derive(Debug, Clone, Copy)]
struct Sent {
    sequence: u32,
    at: Micros,
    aliases: usize,
    is_acked: bool,
}

impl InFlight {
    /// Records that a datagram, which is the newest, contains an alias.
    pub(super) fn add(&mut self, now: Micros, sequence: u32, alias: u16) {
        self.aliases.push_back(alias);
        match self.datagrams.back_mut() {
            Some(sent) if sent.sequence == sequence => sent.aliases += 1,
            _ => self.datagrams.push_back(Sent {
                sequence,
                at: now,
                aliases: 1,
                is_acked: false,
            }),
        }
    }

    /// Passes each newly acknowledged alias to `acked`, with its datagram. Sequence numbers that
    /// are not in flight are ignored.
    pub(super) fn on_ack(&mut self, now: Micros, ack: Ack, mut acked: impl FnMut(u32, u16)) {
        let (mut end, mut sample) = (0, None);
        for sent in &mut self.datagrams {
            end += sent.aliases;
            if !sent.is_acked && ack.contains(sent.sequence) {
                sent.is_acked = true;
                self.lossy_for = self.lossy_for.saturating_sub(1);
                sample = Some(now.since(sent.at));
                self.newest_acked = Some(sent.sequence);
                let aliases = self.aliases.range(end - sent.aliases..end);
                aliases.for_each(|alias| acked(sent.sequence, *alias));
            }
        }
        if let Some(sample) = sample {
            let smoothed = self
                .round_trip
                .map(|old| Micros((3 * old.0 + sample.0) / 4));
            (self.round_trip, self.backoff) = (Some(smoothed.unwrap_or(sample)), 0);
        }
        while let Some(sent) = self.datagrams.pop_front_if(|sent| sent.is_acked) {
            self.aliases.drain(..sent.aliases);
        }
    }

    /// Passes each alias of the datagrams that are lost by now to `lost`.
    pub(super) fn expire(&mut self, now: Micros, mut lost: impl FnMut(u32, u16)) {
        while self.deadline().is_some_and(|at| at <= now)
            && let Some(sent) = self.datagrams.pop_front()
        {
            let aliases = self.aliases.drain(..sent.aliases);
            if sent.is_acked {
                continue;
            }
            aliases.for_each(|alias| lost(sent.sequence, alias));
            self.assume_loss();
            if !self.is_overtaken(&sent) && sent.at >= self.backoff_at {
                (self.backoff, self.backoff_at) = ((self.backoff + 1).min(8), now);
            }
        }
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.datagrams.capacity() * size_of::<Sent>() + self.aliases.capacity() * size_of::<u16>()
    }

    pub(super) const fn assume_loss(&mut self) {
        self.lossy_for = LOSSY_FOR_DATAGRAMS;
    }

    /// Whether a datagram was lost recently.
    pub(super) const fn is_lossy(&self) -> bool {
        self.lossy_for > 0
    }

    /// Whether a datagram is neither acknowledged nor lost.
    pub(super) fn contains(&self, sequence: u32) -> bool {
        let mut datagrams = self.datagrams.iter().rev();
        datagrams.any(|sent| sent.sequence == sequence && !sent.is_acked)
    }

    /// The sequence number of the oldest datagram.
    pub(super) fn oldest(&self) -> Option<u32> {
        self.datagrams.front().map(|sent| sent.sequence)
    }

    /// The time at which the oldest datagram counts as lost.
    pub(super) fn deadline(&self) -> Option<Micros> {
        let sent = self.datagrams.front()?;
        let round_trip = self.round_trip.unwrap_or(ROUND_TRIP_INITIAL).0;
        let overtaken = Micros(round_trip + round_trip / 2) + MARGIN;
        // Datagrams that were in flight together time out together.
        let doublings = self
            .backoff
            .saturating_sub((sent.at < self.backoff_at).into());
        let timeout = match sent.is_acked {
            true => Micros::ZERO,
            false if self.is_overtaken(sent) => overtaken,
            false => Micros((overtaken + ACK_DELAY_MAX).0 << doublings),
        };
        Some(sent.at + timeout.min(TIMEOUT_MAX))
    }

    fn is_overtaken(&self, sent: &Sent) -> bool {
        self.newest_acked
            .is_some_and(|newest| is_after(newest, sent.sequence))
    }
}
