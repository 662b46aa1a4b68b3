//! Forward error correction: chooses the number of previous batches that each datagram repeats.

use synced_protocol::{live::Loss, time::Micros};

use crate::config::LiveConfig;

/// The fraction of batches that may be lost despite the redundancy.
pub(super) const RESIDUAL_LOSS_MAX: f32 = 2e-3;
/// The time constant for rising loss.
const RISE_TIME: Micros = Micros::from_secs(1);
/// The time constant for falling loss.
const FALL_TIME: Micros = Micros::from_secs(4);
/// A measurement is weighted by the time since the previous measurement, up to this limit.
const MEASUREMENT_SPAN_MAX: Micros = Micros::from_secs(1);
/// Fill levels of the rate limiter's bucket, in percent. Redundancy is disabled at or below the
/// first level, and unrestricted at or above the second.
const LEVEL_NONE: u64 = 25;
const LEVEL_ALL: u64 = 75;

/// Adapts the redundancy to the measured loss.
#[derive(Debug)]
pub(super) struct Redundancy {
    min: u8,
    max: u8,
    loss: f32,
    up_loss: f32,
    learned_at: Micros,
    target: u8,
}

impl Redundancy {
    /// `config` must already be clamped to its limits.
    pub(super) const fn new(config: &LiveConfig) -> Self {
        Self {
            min: config.redundancy_min,
            max: config.redundancy_max,
            up_loss: 0.0,
            loss: 0.0,
            learned_at: Micros::ZERO,
            target: config.redundancy_min,
        }
    }

    /// Updates the end-to-end loss rate, a fraction from 0 to 1.
    pub(super) fn learn(&mut self, now: Micros, loss: f32) {
        let span = now.since(self.learned_at).min(MEASUREMENT_SPAN_MAX);
        let time = if loss > self.loss {
            RISE_TIME
        } else {
            FALL_TIME
        };
        let decay = (-span.as_secs_f64() / time.as_secs_f64()).exp() as f32;
        self.loss = loss + (self.loss - loss) * decay;
        self.learned_at = now;
        self.target = self.sufficient(self.min, self.loss);
    }

    /// Returns the redundancy while no receiver gets the datagrams themselves. It covers only the
    /// loss on the way to the server.
    pub(super) fn to_server(&self) -> u8 {
        self.sufficient(self.min.min(1), self.up_loss)
    }

    /// Records the loss rate on the way to the server.
    pub(super) fn learn_uplink(&mut self, loss: Loss) {
        self.up_loss = loss.ratio();
    }

    fn sufficient(&self, min: u8, loss: f32) -> u8 {
        let enough = |repeats: &u8| residual(loss, *repeats) <= RESIDUAL_LOSS_MAX;
        (min..self.max).find(enough).unwrap_or(self.max)
    }

    /// Returns the redundancy for a fill level of the rate limiter's bucket, in percent. Redundancy
    /// is reduced near the rate limit.
    pub(super) fn within(&self, level: u64) -> u8 {
        let share = level.clamp(LEVEL_NONE, LEVEL_ALL) - LEVEL_NONE;
        let target = u64::from(self.target) * share / (LEVEL_ALL - LEVEL_NONE);
        u8::try_from(target).unwrap_or(self.target)
    }
}

/// Returns the fraction of batches that is lost if each batch is sent once and repeated `repeats`
/// times.
fn residual(loss: f32, repeats: u8) -> f32 {
    loss.powi(i32::from(repeats) + 1)
}

/// Returns the end-to-end loss of this player's datagrams, from this client through the server to
/// the player with the worst connection.
///
/// Receivers measure loss from the sender's sequence numbers. With two players, the receiver has
/// only this sender, so its measurement covers both hops. With more players, each receiver reports
/// the minimum over all senders, which approximates the loss on its own downlink.
pub(super) fn end_to_end_loss(up: Loss, peers: Loss, others: usize) -> f32 {
    let (up, peers) = (up.ratio(), peers.ratio());
    if others <= 1 {
        up.max(peers)
    } else {
        1.0 - (1.0 - up) * (1.0 - peers)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Reports the loss twice a second.
    struct RedundancyTest {
        redundancy: Redundancy,
        now: Micros,
    }

    impl RedundancyTest {
        fn new() -> Self {
            Self {
                redundancy: Redundancy::new(&LiveConfig::default()),
                now: Micros::from_secs(100),
            }
        }

        fn redundancy_after(&mut self, seconds: u64, loss: f32) -> u8 {
            for _ in 0..2 * seconds {
                self.now = self.now + Micros::from_millis(500);
                self.redundancy.learn(self.now, loss);
            }
            self.redundancy.within(100)
        }
    }

    #[test]
    fn redundancy_is_the_lowest_that_loses_at_most_one_batch_in_500() {
        let target = |loss| RedundancyTest::new().redundancy_after(60, loss);
        assert_eq!(
            [0.0, 0.05, 0.0975, 0.12, 0.13, 0.19, 0.22, 0.4, 1.0].map(target),
            [2, 2, 2, 2, 3, 3, 4, 6, 6]
        );
    }

    #[test]
    fn redundancy_rises_within_two_seconds_and_falls_more_slowly() {
        let mut test = RedundancyTest::new();
        assert_eq!(test.redundancy_after(10, 0.0), 2);
        assert_eq!(test.redundancy_after(2, 0.3), 4);
        assert_eq!(test.redundancy_after(10, 0.3), 5);
        assert_eq!(test.redundancy_after(1, 0.0), 4);
        assert_eq!(test.redundancy_after(3, 0.0), 2);
    }

    #[test]
    fn redundancy_drops_to_zero_near_the_rate_limit() {
        let mut test = RedundancyTest::new();
        test.redundancy_after(60, 0.25);
        let levels = [100, 75, 70, 62, 50, 40, 25, 0];
        assert_eq!(
            levels.map(|level| test.redundancy.within(level)),
            [4, 4, 3, 2, 2, 1, 0, 0]
        );
    }

    #[test]
    fn uplink_loss_is_added_only_if_there_are_several_receivers() {
        let (up, peers) = (Loss::of(1, 10), Loss::of(1, 5));
        assert!((end_to_end_loss(up, peers, 1) - 0.2).abs() < 1e-4);
        assert!((end_to_end_loss(up, peers, 2) - 0.28).abs() < 1e-4);
        assert!((end_to_end_loss(peers, Loss::NONE, 0) - 0.2).abs() < 1e-4);
    }

    proptest! {
        #[test]
        fn redundancy_stays_within_its_limits(
            min in 0..=4_u8,
            more in 0..=4_u8,
            losses in prop::collection::vec(0.0_f32..=1.0, 0..50),
            level in 0..=100_u64,
        ) {
            let config = LiveConfig {
                redundancy_min: min,
                redundancy_max: min + more,
                ..LiveConfig::default()
            };
            let mut redundancy = Redundancy::new(&config);
            for (second, loss) in (1..).zip(losses) {
                redundancy.learn(Micros::from_secs(second), loss);
                prop_assert!((min..=min + more).contains(&redundancy.within(100)));
                prop_assert!(redundancy.within(level) <= redundancy.within(100));
            }
        }
    }
}
