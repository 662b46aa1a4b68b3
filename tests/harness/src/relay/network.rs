//! Network conditions: packet loss, delay and jitter.

use std::time::Duration;

use synced_testbed::{Purpose, Random};

/// Network conditions, for both directions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Network {
    /// The packet loss.
    pub loss: Loss,
    /// The minimum delay of a packet.
    pub delay: Duration,
    /// The largest additional delay, uniformly distributed, so packets can be reordered.
    pub jitter: Duration,
}

/// Which packets are lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Loss {
    /// No packets are lost.
    #[default]
    None,
    /// Each packet is lost independently.
    Random {
        /// The loss rate per mille, at most 1000.
        permille: u16,
    },
    /// Packets are lost in bursts (Gilbert, 1960).
    Bursts {
        /// The loss rate per mille, below 1000.
        permille: u16,
        /// The mean length of a burst, at least 1.
        packets: u16,
    },
}

impl Network {
    /// A network with random packet loss, per mille.
    #[must_use]
    pub fn losing(permille: u16) -> Self {
        Self {
            loss: Loss::Random { permille },
            ..Self::default()
        }
    }

    /// The same network with jitter.
    #[must_use]
    pub const fn with_jitter(self, jitter: Duration) -> Self {
        Self { jitter, ..self }
    }
}

/// Decides the loss and delay of each packet of one direction.
#[derive(Debug)]
pub(super) struct PacketFates {
    random: Random,
    in_burst: bool,
}

impl PacketFates {
    pub(super) const fn new(seed: u64) -> Self {
        Self {
            random: Random::new(seed, Purpose::Network),
            in_burst: false,
        }
    }

    /// Returns the delay of the next packet, or `None` if it is lost. Always consumes two random
    /// numbers.
    pub(super) fn next(&mut self, network: &Network) -> Option<Duration> {
        let (loss, late) = (self.random.unit(), self.random.unit());
        let is_lost = self.is_lost(network.loss, loss);
        (!is_lost).then(|| network.delay + network.jitter.mul_f64(late))
    }

    fn is_lost(&mut self, loss: Loss, roll: f64) -> bool {
        let share = |permille: u16| f64::from(permille) / 1_000.0;
        match loss {
            Loss::None => false,
            Loss::Random { permille } => roll < share(permille),
            Loss::Bursts { permille, packets } => {
                let ends = 1.0 / f64::from(packets.max(1));
                let begins = ends * share(permille) / (1.0 - share(permille)).max(1e-3);
                self.in_burst = roll < if self.in_burst { 1.0 - ends } else { begins };
                self.in_burst
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fates(seed: u64, network: &Network) -> Vec<Option<Duration>> {
        let mut fates = PacketFates::new(seed);
        (0..20_000).map(|_| fates.next(network)).collect()
    }

    fn lost_per_mille(fates: &[Option<Duration>]) -> usize {
        fates.iter().filter(|fate| fate.is_none()).count() * 1_000 / fates.len()
    }

    #[test]
    fn the_loss_rate_is_as_configured_and_reproducible_from_the_seed() {
        let network = Network::losing(50);
        let first = fates(1, &network);
        assert!((40..60).contains(&lost_per_mille(&first)));
        assert_eq!(first, fates(1, &network));
        assert_ne!(first, fates(2, &network));
        assert_eq!(lost_per_mille(&fates(1, &Network::default())), 0);
        assert_eq!(lost_per_mille(&fates(1, &Network::losing(1_000))), 1_000);
    }

    #[test]
    fn bursts_have_the_configured_length_and_loss_rate() {
        let network = Network {
            loss: Loss::Bursts {
                permille: 100,
                packets: 5,
            },
            ..Network::default()
        };
        let fates = fates(1, &network);
        assert!((80..120).contains(&lost_per_mille(&fates)));
        let begins = fates
            .windows(2)
            .filter(|pair| pair[0].is_some() && pair[1].is_none());
        let length = lost_per_mille(&fates) * fates.len() / 1_000 / begins.count();
        assert!((4..=6).contains(&length), "{length}");
    }

    #[test]
    fn delays_are_uniform_between_their_bounds() {
        let network = Network {
            delay: Duration::from_millis(5),
            jitter: Duration::from_millis(20),
            ..Network::default()
        };
        let mut counts = [0; 4];
        for delay in fates(1, &network).into_iter().flatten() {
            let more = delay
                .checked_sub(network.delay)
                .expect("at least the delay");
            counts[(more.as_micros() as usize / 5_000).min(3)] += 1;
        }
        assert!(
            counts.iter().all(|count| (4_700..5_300).contains(count)),
            "{counts:?}"
        );
    }
}
