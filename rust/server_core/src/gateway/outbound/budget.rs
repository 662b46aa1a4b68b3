//! Shares the bytes that one player may receive between frames, trackers and live values.
//!
//! Frames and messages are not held back here. Live data gets what they leave, and each
//! [`LiveClass`] is guaranteed half of that.

use synced_protocol::{
    limits::{MAX_DATAGRAM_BYTES, PACKET_OVERHEAD_BYTES},
    rate_limit::{RateLimit, TokenBucket},
    time::Micros,
};

use crate::{
    config::{
        BUDGET_AVERAGE_TIME, BUDGET_BURST_BYTES_MAX, BUDGET_BURST_TIME, LIVE_SHARE_MIN,
        MESSAGE_SHARE_MAX,
    },
    stats::BudgetStats,
};

/// The bytes that QUIC adds to each datagram within a packet: a type and a length.
const DATAGRAM_OVERHEAD_BYTES: usize = 3;
/// The bytes that a length prefix and QUIC's stream header add to a frame.
const FRAME_OVERHEAD_BYTES: usize = 12;
/// A budget counts as limiting from this usage on. Senders change their detail in steps.
const EXHAUSTED_SHARE: f32 = 0.7;

/// A kind of live data with its own share of a player's budget.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LiveClass {
    Trackers,
    Values,
}

/// The byte budget of one connection. All sizes include the headers of IP, UDP and QUIC.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Budget {
    /// The configured rate, in bytes per second.
    rate: f32,
    /// The rates to which congestion control and the server's load limit live data.
    link_limit: Option<u32>,
    load_limit: Option<u32>,
    updated_at: Micros,
    /// The bytes that each class may send.
    credit: [TokenBucket; 2],
    /// The recent rate of each class, in bytes per second.
    live_rates: [f32; 2],
    frame_rate: f32,
    message_rate: f32,
    /// The bytes of the frames since `updated_at`.
    frame_bytes: usize,
    /// The free space in the sender's current packet.
    packet_space: usize,
}

impl Budget {
    pub(crate) fn new(rate: u32, now: Micros) -> Self {
        Self {
            rate: rate as f32,
            link_limit: None,
            load_limit: None,
            updated_at: now,
            credit: [TokenBucket::new(class_limit(rate as f32), now); 2],
            live_rates: [0.0; 2],
            frame_rate: 0.0,
            message_rate: 0.0,
            frame_bytes: 0,
            packet_space: 0,
        }
    }

    pub(crate) fn set_link_limit(&mut self, now: Micros, limit: Option<u32>) {
        self.advance(now);
        self.link_limit = limit;
    }

    pub(super) const fn set_load_limit(&mut self, limit: Option<u32>) {
        self.load_limit = limit;
    }

    pub(crate) const fn with_load_limit(self, load_limit: Option<u32>) -> Self {
        Self { load_limit, ..self }
    }

    /// Returns the recent rate of live data, in bytes per second.
    pub(crate) fn live_usage(&self) -> f32 {
        self.live_rates[0] + self.live_rates[1]
    }

    pub(crate) fn add_stats(mut self, now: Micros, stats: &mut BudgetStats) {
        self.advance(now);
        let (rate, used) = (self.rate_for_live(), self.live_usage());
        stats.lowest = stats.lowest.min(rate as u32);
        stats.live_max = stats.live_max.max(used as u32);
        stats.players_congested += usize::from(self.link_limit.is_some());
        stats.players_limited += usize::from(used >= EXHAUSTED_SHARE * rate);
    }

    /// Returns the bytes per second that a class can plan with.
    pub(crate) fn live_rate(mut self, now: Micros, class: LiveClass) -> u32 {
        self.advance(now);
        let (both, other) = (self.rate_for_live(), self.live_rates[1 - class as usize]);
        (both - other).max(both / 2.0) as u32
    }

    /// Returns the payload that a class may send now, in bytes.
    pub(crate) fn allowance(&mut self, now: Micros, class: LiveClass) -> usize {
        self.advance(now);
        let credit = self.credit[class as usize].available(now);
        let overhead = PACKET_OVERHEAD_BYTES + DATAGRAM_OVERHEAD_BYTES;
        credit.saturating_sub(credit.div_ceil(MAX_DATAGRAM_BYTES + overhead) * overhead)
    }

    /// Returns the bytes that a datagram adds to the current packets.
    const fn append(&mut self, payload: usize) -> usize {
        let bytes = payload + DATAGRAM_OVERHEAD_BYTES;
        if let Some(space) = self.packet_space.checked_sub(bytes) {
            self.packet_space = space;
            return bytes;
        }
        self.packet_space = MAX_DATAGRAM_BYTES.saturating_sub(payload);
        bytes + PACKET_OVERHEAD_BYTES
    }

    /// Lets the next datagram pay for the headers of a new packet.
    pub(super) const fn end_packet(&mut self) {
        self.packet_space = 0;
    }

    pub(crate) fn charge_datagram(&mut self, now: Micros, class: LiveClass, payload: usize) {
        self.advance(now);
        let bytes = self.append(payload);
        self.credit[class as usize].overdraw(now, bytes);
        self.live_rates[class as usize] += bytes as f32 / seconds(BUDGET_AVERAGE_TIME);
    }

    /// Returns the bytes per second that messages may take.
    pub(crate) fn rate_for_messages(&self) -> f32 {
        MESSAGE_SHARE_MAX
            * self
                .link_limit
                .map_or(self.rate, |limit| self.rate.min(limit as f32))
    }

    /// Charges a datagram with messages or voice, which takes precedence over live data.
    pub(crate) fn charge_message(&mut self, now: Micros, payload: usize) {
        self.advance(now);
        self.message_rate += self.append(payload) as f32 / seconds(BUDGET_AVERAGE_TIME);
    }

    /// Charges a frame, which takes precedence over live data.
    pub(crate) const fn charge_frame(&mut self, payload: usize) {
        self.frame_bytes += payload + FRAME_OVERHEAD_BYTES;
    }

    fn advance(&mut self, now: Micros) {
        if now <= self.updated_at {
            return;
        }
        let (elapsed, span) = (
            seconds(now.since(self.updated_at)),
            seconds(BUDGET_AVERAGE_TIME),
        );
        let kept = (1.0 - elapsed / span).max(0.0);
        self.live_rates = [self.live_rates[0] * kept, self.live_rates[1] * kept];
        self.message_rate *= kept;
        let packets = self.frame_bytes.div_ceil(MAX_DATAGRAM_BYTES);
        let frame_bytes = self.frame_bytes + packets * PACKET_OVERHEAD_BYTES;
        self.frame_rate = self.frame_rate * kept + frame_bytes as f32 / span.max(elapsed);
        (self.updated_at, self.frame_bytes) = (now, 0);

        // What one class cannot store goes to the other.
        let limit = class_limit(self.rate_for_live());
        let [trackers, values] = &mut self.credit;
        let excess = [trackers.refill(now, limit), values.refill(now, limit)];
        values.refund(excess[0]);
        trackers.refund(excess[1]);
    }

    fn rate_for_live(&self) -> f32 {
        let left = (self.rate - self.frame_rate).max(self.rate * LIVE_SHARE_MIN);
        let left = self.link_limit.map_or(left, |limit| left.min(limit as f32));
        let left = (left - self.message_rate).max(left * (1.0 - MESSAGE_SHARE_MAX));
        self.load_limit.map_or(left, |limit| left.min(limit as f32))
    }
}

/// Returns the limit of one class if both have `rate` bytes per second. Even the lowest rate must
/// allow the largest datagram eventually.
fn class_limit(rate: f32) -> RateLimit {
    let packet = MAX_DATAGRAM_BYTES + PACKET_OVERHEAD_BYTES + DATAGRAM_OVERHEAD_BYTES;
    let burst = (rate * seconds(BUDGET_BURST_TIME)) as usize;
    RateLimit::new(
        rate as u32 / 2,
        burst.clamp(packet, BUDGET_BURST_BYTES_MAX) as u32,
    )
}

fn seconds(time: Micros) -> f32 {
    time.0 as f32 * 1e-6
}

#[cfg(test)]
mod tests {
    use super::{LiveClass::*, *};

    /// Lets classes send all that they may for two seconds, beside `frames` bytes per second.
    /// Returns the rate of each class at the end, in kB/s.
    fn saturate(mut budget: Budget, classes: &[LiveClass], frames: usize) -> [f32; 2] {
        let mut now = Micros::ZERO;
        for _ in 0..200 {
            now = now + Micros::from_millis(10);
            budget.end_packet();
            budget.charge_frame(frames / 100);
            for &class in classes {
                while budget.allowance(now, class) >= 200 {
                    budget.charge_datagram(now, class, 200);
                }
            }
        }
        budget.live_rates.map(|rate| rate / 1e3)
    }

    #[test]
    fn frames_come_first_and_each_class_may_use_what_the_other_leaves() {
        let budget = Budget::new(100_000, Micros::ZERO);
        let mut congested = budget;
        congested.set_link_limit(Micros::ZERO, Some(40_000));
        for (budget, classes, frames, expected) in [
            (budget, &[Trackers, Values][..], 0, [49.0, 49.0]),
            (budget, &[Values], 0, [0.0, 95.0]),
            (budget, &[Trackers, Values], 54_000, [20.0, 20.0]),
            (budget, &[Trackers], 500_000, [12.5, 0.0]),
            (congested, &[Trackers, Values], 0, [19.0, 19.0]),
            (
                budget.with_load_limit(Some(20_000)),
                &[Values],
                0,
                [0.0, 20.0],
            ),
        ] {
            let rates = saturate(budget, classes, frames);
            let is_close = |class: usize| {
                (rates[class] - expected[class]).abs() <= 0.05 * expected[class] + 1.0
            };
            assert!(
                is_close(0) && is_close(1),
                "{rates:?} instead of {expected:?}"
            );
        }
    }
}
