//! Estimates the rate that a path carries, from acknowledgements and losses. It does no I/O.
//!
//! A path has no limit until it shows one. Time is divided into rounds. If even the fastest packet
//! is late in two rounds in a row, a queue has formed, and the rate that arrived meanwhile is the
//! path's capacity. The sender then stays below it until the queue has drained. Afterwards the rate
//! creeps up, faster once it has passed the old capacity, until a queue forms again or the limit is
//! lifted.
//!
//! A busy processor at either end also delays packets, and the "capacity" is then only what the
//! sender happened to send. So the rate rises quickly until a long or a second queue confirms it.
//!
//! Rates are in bytes of UDP payload per second, and `f32` times are in seconds.

use std::mem;

use synced_protocol::{limits::MAX_UDP_PAYLOAD_BYTES, time::Micros};

use super::{delay::PathDelay, loss::PathLoss};
use crate::limits::{
    BANDWIDTH_MIN, CONGESTION_ROUND_MIN, CONGESTION_WINDOW_BYTES, INITIAL_WINDOW_BYTES,
    MAX_ACK_DELAY,
};

const PACKET_BYTES: f32 = MAX_UDP_PAYLOAD_BYTES as f32;
/// A longer pause between acknowledgements is an outage or idle time, and says nothing about rates.
const PAUSE_MAX: Micros = Micros::from_millis(400);
/// With less data in flight, a delay is not caused by this connection.
const QUEUE_BYTES_MIN: f32 = 5.0 * PACKET_BYTES;
const WINDOW_BYTES_MIN: f32 = 4.0 * PACKET_BYTES;
/// Without a limit, the window allows this multiple of the highest recent rate.
const WINDOW_HEADROOM: f32 = 3.0;
/// The window allows for bursts of this duration, unless a queue is draining.
const BURST_TIME: f32 = 0.03;
/// The part of the capacity that is used after a queue has drained, and at most while it drains.
const CRUISE_SHARE: f32 = 0.9;
/// The lowest part of the capacity that is used while a queue drains.
const DRAIN_SHARE_MIN: f32 = 0.5;
/// While a queue drains, only a rate below this part of the capacity replaces it. Acknowledgements
/// come in clumps then, and a capacity that is too low would later be passed too quickly.
const CAPACITY_ERROR: f32 = 0.8;
/// A queue should drain within this time.
const DRAIN_TIME: f32 = 0.4;
/// Each round in which the queue does not shrink lowers the share by this much.
const DRAIN_STEP: f32 = 0.1;
/// After this many such rounds, the delay is blamed on a new route or on other traffic.
const STUCK_ROUNDS_MAX: u8 = 8;
/// The growth per round near the capacity. It determines how long a queue gets before it is
/// noticed.
const GROWTH_MIN: f32 = 0.005;
const GROWTH_MAX: f32 = 0.25;
/// After this many rounds without congestion, the rate grows by [`GROWTH_CALM`] even if it is
/// unused.
const CALM_ROUNDS: u32 = 80;
const GROWTH_CALM: f32 = 0.05;
/// A queue that forms only after the limit has passed this multiple of the arrivals is a new one.
const CONFIRMING_RATE_MAX: f32 = 1.5;
/// Arrivals below this part of the recent peak need no second queue: a delay alone keeps the rate.
const CONFIRMING_DROP: f32 = 0.5;
/// A longer delay needs no second queue either, because a busy processor rarely causes it.
const CONFIRMING_DELAY: f32 = 0.06;
/// The limit is lifted at this multiple of the capacity.
const LIFT_FACTOR: f32 = 4.0;
/// The part of the rate that datagrams keep while frames want all of it.
const DATAGRAM_SHARE_MIN: f32 = 0.125;

/// The congestion state of one direction of one path.
#[derive(Debug, Default, Clone)]
pub(super) struct Estimator {
    delay: PathDelay,
    loss: PathLoss,
    round: Round,
    acked_at: Micros,
    /// The end of the last pause. Packets from before it do not count as lost.
    resumed_at: Micros,
    /// The rate that arrived in the previous round, and whether that round was late.
    previous: (f32, bool),
    /// The highest recent rate that arrived.
    peak: f32,
    /// The recent rate of everything but the contents of datagrams.
    overhead: f32,
    limit: Option<Limit>,
}

#[derive(Debug, Default, Clone)]
struct Round {
    began_at: Micros,
    acked_bytes: f32,
    overhead_bytes: f32,
    round_trip_min: Option<f32>,
}

#[derive(Debug, Clone, Copy)]
struct Limit {
    capacity: f32,
    rate: f32,
    calm_rounds: u32,
    /// Whether the capacity is the path's, and not the effect of a passing delay.
    is_confirmed: bool,
    queue: Option<Queue>,
}

/// A queue that is being drained.
#[derive(Debug, Clone, Copy)]
struct Queue {
    /// The round-trip time when it last changed noticeably, and the time of that change.
    round_trip: f32,
    changed_at: Micros,
    stuck_rounds: u8,
}

impl Estimator {
    /// Records packets that were sent.
    pub(super) fn on_sent(&mut self, bytes: u64) {
        self.round.overhead_bytes += bytes as f32;
    }

    /// Records the contents of a datagram, which [`on_sent`](Self::on_sent) will include.
    pub(super) fn on_datagram(&mut self, bytes: usize) {
        self.round.overhead_bytes -= bytes as f32;
    }

    /// Records an acknowledged packet.
    pub(super) fn on_acked(&mut self, bytes: u64) {
        self.round.acked_bytes += bytes as f32;
        self.loss.on_acked(bytes as f32);
    }

    /// Records a round-trip time, without the time for which the receiver held its acknowledgement.
    pub(super) fn on_round_trip(&mut self, seconds: f32) {
        self.delay.add(seconds);
        let min = self.round.round_trip_min.get_or_insert(seconds);
        *min = min.min(seconds);
    }

    /// Records lost packets, the last of which was sent at `sent_at`.
    pub(super) fn on_lost(&mut self, sent_at: Micros, bytes: u64) {
        if sent_at >= self.resumed_at {
            self.loss.on_lost(bytes as f32);
        }
    }

    /// Ends a batch of acknowledgements, after which `in_flight` bytes are unacknowledged.
    pub(super) fn on_batch_end(&mut self, now: Micros, in_flight: u64) {
        let next = Round {
            began_at: now,
            ..Round::default()
        };
        if now.since(mem::replace(&mut self.acked_at, now)) > PAUSE_MAX {
            (self.round, self.resumed_at, self.previous.1) = (next, now, false);
            return;
        }
        let span = now.since(self.round.began_at);
        let seconds = span.as_secs_f64() as f32;
        if let Some(round_trip) = self.round.round_trip_min
            && span >= CONGESTION_ROUND_MIN
            && seconds >= self.delay.base()
        {
            let round = mem::replace(&mut self.round, next);
            self.overhead = self.overhead.midpoint(round.overhead_bytes / seconds);
            self.end_round(
                now,
                round.acked_bytes / seconds,
                round_trip,
                in_flight as f32,
            );
        }
    }

    /// Returns how many bytes may be unacknowledged.
    pub(super) fn window(&self) -> u64 {
        let is_draining = self.limit.is_some_and(|limit| limit.queue.is_some());
        let burst = if is_draining { 0.0 } else { BURST_TIME };
        let time = self.delay.base() + self.tolerance() + MAX_ACK_DELAY.as_secs_f32() + burst;
        let bytes = match self.limit {
            // A lost packet counts as in flight for two round trips.
            Some(limit) => {
                (limit.rate * time * (1.0 + 2.0 * self.loss.usual())).max(WINDOW_BYTES_MIN)
            }
            None => (WINDOW_HEADROOM * self.peak * time).max(INITIAL_WINDOW_BYTES as f32),
        };
        (bytes as u64).min(CONGESTION_WINDOW_BYTES)
    }

    /// Returns the bytes per second that frames and headers leave for the contents of datagrams, or
    /// `None` if the path has shown no limit.
    pub(super) fn datagram_rate(&self) -> Option<u32> {
        let rate = self.limit?.rate;
        let left = (rate - self.overhead.max(0.0)).max(rate * DATAGRAM_SHARE_MIN);
        Some((left as u32).max(BANDWIDTH_MIN / 2))
    }

    fn tolerance(&self) -> f32 {
        let packet_time = self
            .limit
            .map_or(0.0, |limit| PACKET_BYTES / limit.capacity);
        self.delay.tolerance(packet_time)
    }

    fn end_round(&mut self, now: Micros, arrived: f32, round_trip: f32, in_flight: f32) {
        let (delay, tolerance) = (round_trip - self.delay.base(), self.tolerance());
        let is_late = delay > tolerance && (self.limit.is_some() || in_flight >= QUEUE_BYTES_MIN);
        let (before, was_late) = mem::replace(&mut self.previous, (arrived, is_late));
        self.peak = arrived.max(self.peak * CRUISE_SHARE);
        let is_probing = self.limit.is_some_and(|limit| limit.rate > limit.capacity);
        let is_overloaded = self.loss.poll_overload(is_probing);
        let measured = Limit::new(arrived.midpoint(before));

        if is_late && was_late {
            let draining = self.limit.and_then(|limit| Some((limit, limit.queue?)));
            let changed = Queue {
                round_trip,
                changed_at: now,
                stuck_rounds: 0,
            };
            let (limit, queue) = match draining {
                Some((limit, queue)) if round_trip < queue.round_trip - tolerance => {
                    (limit, changed)
                }
                Some((limit, queue)) if round_trip <= queue.round_trip + tolerance => {
                    (limit, queue.unchanged(now))
                }
                Some((limit, _)) if measured.capacity > CAPACITY_ERROR * limit.capacity => {
                    (limit, changed)
                }
                // Only a growing queue proves that the arrivals are all that the path can carry.
                _ => {
                    let is_confirmed = measured.capacity < CONFIRMING_DROP * self.peak
                        || self
                            .limit
                            .is_some_and(|limit| limit.is_confirmed_by(measured.capacity));
                    (
                        Limit {
                            is_confirmed,
                            ..measured
                        },
                        changed,
                    )
                }
            };
            self.limit = Some(limit.draining(queue, delay));
            if queue.stuck_rounds >= STUCK_ROUNDS_MAX {
                self.delay.set_base(round_trip);
                self.limit = (delay < 3.0 * tolerance).then(|| Limit::new(limit.capacity));
            }
        } else if is_overloaded {
            self.limit = Some(measured);
        } else if is_late {
            self.limit = self.limit.map(Limit::cautious);
        } else {
            self.limit = self.limit.and_then(|limit| limit.grown(arrived));
        }
    }
}

impl Limit {
    fn new(capacity: f32) -> Self {
        let capacity = capacity.max(BANDWIDTH_MIN as f32);
        Self {
            capacity,
            rate: capacity * CRUISE_SHARE,
            calm_rounds: 0,
            is_confirmed: true,
            queue: None,
        }
    }

    /// Whether a queue at this capacity shows that the path has a limit.
    fn is_confirmed_by(self, capacity: f32) -> bool {
        self.is_confirmed || self.queue.is_none() && self.rate < CONFIRMING_RATE_MAX * capacity
    }

    fn draining(self, queue: Queue, delay: f32) -> Self {
        let share = (1.0 - delay / DRAIN_TIME).min(CRUISE_SHARE)
            - DRAIN_STEP * f32::from(queue.stuck_rounds);
        Self {
            rate: self.capacity * share.max(DRAIN_SHARE_MIN),
            is_confirmed: self.is_confirmed || delay > CONFIRMING_DELAY,
            queue: Some(queue),
            ..self
        }
    }

    /// Returns the limit after one late round, which may be jitter or the start of a queue.
    fn cautious(self) -> Self {
        Self {
            rate: self.rate.max(self.capacity) * CRUISE_SHARE,
            ..self
        }
    }

    /// Returns the limit after a round without congestion, or `None` if it is lifted.
    fn grown(self, arrived: f32) -> Option<Self> {
        if self.queue.is_some() {
            return Some(Self {
                is_confirmed: self.is_confirmed,
                ..Self::new(self.capacity)
            });
        }
        // The margin covers the error of counting whole packets in a short round.
        let excess = (arrived.min(self.rate) / self.capacity - 1.1) / 2.0;
        let least = if self.is_confirmed && self.calm_rounds < CALM_ROUNDS {
            GROWTH_MIN
        } else {
            GROWTH_CALM
        };
        let rate = self.rate * (1.0 + excess.clamp(least, GROWTH_MAX));
        let calm_rounds = self.calm_rounds.saturating_add(1);
        (rate < LIFT_FACTOR * self.capacity).then_some(Self {
            rate,
            calm_rounds,
            ..self
        })
    }
}

impl Queue {
    /// A round counts as stuck only if its packets were sent after the last reaction.
    fn unchanged(self, now: Micros) -> Self {
        let is_stuck = now.since(self.changed_at).as_secs_f64() as f32 > self.round_trip;
        Self {
            stuck_rounds: self.stuck_rounds + u8::from(is_stuck),
            ..self
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_passing_delay_limits_a_steady_stream_only_briefly() {
        const RATE: u32 = 200_000;
        let (mut estimator, mut limited_ms) = (Estimator::default(), 0);
        for millis in (0..10_000).step_by(20) {
            let rate = estimator
                .datagram_rate()
                .map_or(RATE, |limit| limit.min(RATE));
            limited_ms += if rate < RATE { 20 } else { 0 };
            estimator.on_acked((rate / 50).into());
            estimator.on_round_trip(if (2_000..2_300).contains(&millis) {
                0.03
            } else {
                0.001
            });
            estimator.on_batch_end(Micros::from_millis(millis), 8_000);
        }
        assert!((1..=600).contains(&limited_ms), "{limited_ms} ms");
        assert_eq!(estimator.datagram_rate(), None);
    }
}
