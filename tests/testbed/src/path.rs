//! The network path from one host to another: delay, loss, reordering, duplication and faults.

use synced_protocol::time::Micros;

use crate::random::Random;

/// The path from one host to another, in one direction.
#[derive(Debug, Clone, Default)]
pub struct NetworkPath {
    /// The number of faults that block the path.
    blocks: u16,
    blocked_since: Micros,
    /// No packet arrives before this time.
    clogged_until: Micros,
    delay_min: Micros,
    /// Mean of the exponentially distributed delay above the minimum.
    delay_mean: Micros,
}

/// The conditions that all paths have in common.
#[derive(Debug, Clone, Copy)]
pub struct NetworkConditions {
    /// Probability of packet loss, in millionths.
    pub loss_ppm: u32,
    /// Probability of a duplicated datagram, in millionths.
    pub duplication_ppm: u32,
    /// Probability that a datagram is delayed so that later ones overtake it, in millionths.
    pub reordering_ppm: u32,
    /// Additional delay.
    pub delay: Micros,
    /// The maximum random delay in addition to `delay`, uniformly distributed.
    pub jitter: Micros,
    /// Additional mean of the exponentially distributed delay.
    pub delay_mean: Micros,
}

impl NetworkConditions {
    /// No loss, and no delay in addition to that of each path.
    pub const CALM: Self = Self {
        loss_ppm: 0,
        duplication_ppm: 0,
        reordering_ppm: 0,
        delay: Micros::ZERO,
        jitter: Micros::ZERO,
        delay_mean: Micros::ZERO,
    };
}

/// The delay of a frame for each time that its packet is lost.
#[derive(Debug, Clone, Copy)]
pub struct Retransmission {
    min: Micros,
    /// The mean of the exponentially distributed delay above the minimum, in round trips.
    round_trips: u64,
}

impl Retransmission {
    /// About the probe timeout of QUIC (RFC 9002, section 6.2.1).
    pub const QUIC: Self = Self {
        min: Micros(1_000),
        round_trips: 2,
    };

    /// Returns a constant delay. With zero, packet loss does not affect frames.
    #[must_use]
    pub const fn after(timeout: Micros) -> Self {
        Self {
            min: timeout,
            round_trips: 0,
        }
    }
}

/// The additional delay of a reordered datagram, as a multiple of the mean delay.
const REORDERING_DELAY_FACTOR: u64 = 10;
/// The maximum number of consecutive losses of a frame.
const LOSSES_MAX: u32 = 8;

impl NetworkPath {
    /// A path with its minimum and mean delay, in microseconds.
    #[must_use]
    pub const fn new([min, mean]: [u64; 2]) -> Self {
        Self {
            blocks: 0,
            blocked_since: Micros::ZERO,
            clogged_until: Micros::ZERO,
            delay_min: Micros(min),
            delay_mean: Micros(mean - min),
        }
    }

    /// Returns whether a fault blocks the path.
    #[must_use]
    pub const fn is_blocked(&self) -> bool {
        self.blocks > 0
    }

    /// Returns whether the path is neither blocked nor clogged.
    #[must_use]
    pub fn is_clear(&self, now: Micros) -> bool {
        !self.is_blocked() && self.clogged_until <= now
    }

    /// Returns whether the path has been blocked continuously since `since`.
    #[must_use]
    pub fn is_blocked_since(&self, since: Micros) -> bool {
        self.is_blocked() && self.blocked_since == since
    }

    /// Adds a fault that blocks the path. Returns whether the path was open.
    pub fn block(&mut self, now: Micros) -> bool {
        self.blocks += 1;
        let was_open = self.blocks == 1;
        if was_open {
            self.blocked_since = now;
        }
        was_open
    }

    /// Removes a fault that blocks the path. Returns whether the path is open now.
    pub const fn unblock(&mut self) -> bool {
        self.blocks = self.blocks.saturating_sub(1);
        self.blocks == 0
    }

    /// Ends all faults. Returns whether the path was blocked.
    pub const fn heal(&mut self) -> bool {
        let was_blocked = self.is_blocked();
        self.blocks = 0;
        self.clogged_until = Micros::ZERO;
        was_blocked
    }

    /// Delays all packets until `until`.
    pub fn clog(&mut self, until: Micros) {
        self.clogged_until = self.clogged_until.max(until);
    }

    /// The arrival time of a packet.
    pub fn arrival(
        &self,
        now: Micros,
        conditions: NetworkConditions,
        random: &mut Random,
    ) -> Micros {
        let mean = self.delay_mean + conditions.delay_mean;
        let mut at = now + self.delay_min + conditions.delay + random.exponential(mean);
        if conditions.jitter > Micros::ZERO {
            at = at + Micros(random.between([0, conditions.jitter.0]));
        }
        if self.clogged_until > at {
            return self.clogged_until + random.exponential(self.delay_mean);
        }
        at
    }

    /// The arrival time of a frame, including retransmissions after loss.
    pub fn arrival_of_frame(
        &self,
        now: Micros,
        conditions: NetworkConditions,
        retransmission: Retransmission,
        random: &mut Random,
    ) -> Micros {
        let mut sent = now;
        let one_way = self.delay_min + self.delay_mean + conditions.delay + conditions.delay_mean;
        let mean = Micros(retransmission.round_trips * 2 * one_way.0);
        for _ in 0..LOSSES_MAX {
            if !happens(conditions.loss_ppm, random) {
                break;
            }
            sent = sent + retransmission.min + random.exponential(mean);
        }
        self.arrival(sent, conditions, random)
    }

    /// The arrival times of a datagram: none, one or two.
    pub fn arrivals_of_datagram(
        &self,
        now: Micros,
        conditions: NetworkConditions,
        random: &mut Random,
    ) -> [Option<Micros>; 2] {
        if self.is_blocked() || happens(conditions.loss_ppm, random) {
            return [None, None];
        }
        let mut first = self.arrival(now, conditions, random);
        if happens(conditions.reordering_ppm, random) {
            first = first + random.exponential(Micros(REORDERING_DELAY_FACTOR * self.delay_mean.0));
        }
        let twice = happens(conditions.duplication_ppm, random);
        let second = twice.then(|| self.arrival(now, conditions, random));
        [Some(first), second]
    }
}

fn happens(probability_ppm: u32, random: &mut Random) -> bool {
    probability_ppm > 0 && random.below(1_000_000) < u64::from(probability_ppm)
}
