//! One direction of an emulated network: drops packets, or holds them until they arrive.

use std::collections::BTreeMap;

use synced_protocol::{id::mix, time::Micros};

use super::conditions::NetworkConditions;
use crate::limits::{CONDITIONER_BACKLOG_MAX, CONDITIONER_QUEUE_BYTES_MAX};

/// The IPv4 and UDP headers of a packet.
const HEADER_BYTES: usize = 28;
/// The increment of SplitMix64 (Steele, Lea and Flood, 2014).
const GOLDEN_GAMMA: u64 = 0x9e37_79b9_7f4a_7c15;
/// Each period of this length has one stall, at a random time.
const STALL_PERIOD: Micros = Micros::from_millis(300);

/// The packets in flight in one direction. `H` is the socket's metadata for a packet.
#[derive(Debug)]
pub struct Link<H> {
    seed: u64,
    random_state: u64,
    /// The start of the first period with a stall.
    stalls_from: Option<Micros>,
    /// Ordered by arrival time, then by send order.
    packets: BTreeMap<(Micros, u64), (H, Vec<u8>)>,
    packet_count: u64,
    queued_bytes: usize,
    /// The time at which the last accepted packet finishes transmitting at the limited bandwidth.
    busy_until: Micros,
    is_in_loss_burst: bool,
}

impl<H> Link<H> {
    /// Creates an empty link. The same seed loses and delays the same packets.
    #[must_use]
    pub const fn new(seed: u64) -> Self {
        Self {
            seed,
            random_state: mix(seed),
            stalls_from: None,
            packets: BTreeMap::new(),
            packet_count: 0,
            queued_bytes: 0,
            busy_until: Micros::ZERO,
            is_in_loss_burst: false,
        }
    }

    /// Queues a packet. Returns `false` if the packet is randomly lost or a queue is full.
    pub fn push(
        &mut self,
        now: Micros,
        conditions: &NetworkConditions,
        header: H,
        payload: &[u8],
    ) -> bool {
        let (loss_roll, jitter_roll) = (self.random(), self.random());
        let bytes = payload.len() + HEADER_BYTES;
        if self.is_lost(conditions, loss_roll)
            || self.queued_bytes + bytes > CONDITIONER_QUEUE_BYTES_MAX
        {
            return false;
        }
        let Some(sent_at) = self.transmit(now, bytes, conditions.bits_per_second) else {
            return false;
        };
        let jitter = (conditions.jitter.0 as f64 * jitter_roll) as u64;
        let arrives_at = sent_at + Micros(conditions.round_trip.0 / 2) + Micros(jitter);
        let arrives_at = self.after_stall(arrives_at, conditions.stall);
        self.packet_count += 1;
        self.queued_bytes += bytes;
        self.packets
            .insert((arrives_at, self.packet_count), (header, payload.to_vec()));
        true
    }

    /// Returns the arrival time of the next packet, or `None` if no packet is in flight.
    #[must_use]
    pub fn next_arrival(&self) -> Option<Micros> {
        self.packets.first_key_value().map(|((at, _), _)| *at)
    }

    /// The next packet that has arrived by `now`.
    pub fn pop(&mut self, now: Micros) -> Option<(H, Vec<u8>)> {
        let first = self.packets.first_entry()?;
        let packet = (first.key().0 <= now).then(|| first.remove())?;
        self.queued_bytes -= packet.1.len() + HEADER_BYTES;
        Some(packet)
    }

    /// Decides the loss of a packet from a uniformly distributed `roll`.
    fn is_lost(&mut self, conditions: &NetworkConditions, roll: f64) -> bool {
        let loss = conditions.loss;
        let probability = if conditions.loss_burst_packets == 0 || loss <= 0.0 || loss >= 1.0 {
            loss
        } else {
            // A two-state Markov chain that spends the share `loss` of its steps in a burst.
            let burst_ends = 1.0 / f64::from(conditions.loss_burst_packets);
            if self.is_in_loss_burst {
                1.0 - burst_ends
            } else {
                burst_ends * loss / (1.0 - loss)
            }
        };
        self.is_in_loss_burst = roll < probability;
        self.is_in_loss_burst
    }

    /// Returns the time at which a packet finishes transmitting, or `None` if the backlog is too
    /// long.
    fn transmit(&mut self, now: Micros, bytes: usize, bits_per_second: u64) -> Option<Micros> {
        let Some(duration) = (bytes as u64 * 8_000_000).checked_div(bits_per_second) else {
            return Some(now);
        };
        if self.busy_until.since(now) > CONDITIONER_BACKLOG_MAX {
            return None;
        }
        self.busy_until = self.busy_until.max(now) + Micros(duration);
        Some(self.busy_until)
    }

    /// Returns the end of the stall that includes `at`, or else `at`. The stalls do not depend on
    /// the number of packets, so two protocols meet the same ones.
    fn after_stall(&mut self, at: Micros, longest: Micros) -> Micros {
        if longest == Micros::ZERO {
            return at;
        }
        let elapsed = at.since(*self.stalls_from.get_or_insert(at)).0;
        let (period, phase) = (elapsed / STALL_PERIOD.0, elapsed % STALL_PERIOD.0);
        let roll = mix(mix(self.seed).wrapping_sub((period + 1).wrapping_mul(GOLDEN_GAMMA)));
        let longest = longest.min(STALL_PERIOD).0;
        let length = longest - roll % (longest / 2 + 1);
        let start = mix(roll) % (STALL_PERIOD.0 - length + 1);
        if (start..start + length).contains(&phase) {
            at + Micros(start + length - phase)
        } else {
            at
        }
    }

    /// A uniformly distributed number in `0.0..1.0`.
    fn random(&mut self) -> f64 {
        self.random_state = self.random_state.wrapping_add(GOLDEN_GAMMA);
        (mix(self.random_state) >> 11) as f64 / (1_u64 << 53) as f64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAYLOAD: [u8; 1_000 - HEADER_BYTES] = [0; 1_000 - HEADER_BYTES];

    /// Sends a 1,000-byte packet every millisecond. Returns the send time and the delay of each
    /// delivered packet, in arrival order.
    fn play(seed: u64, conditions: NetworkConditions, count: u64) -> Vec<(Micros, Micros)> {
        let mut link = Link::new(seed);
        for now in (0..count).map(Micros::from_millis) {
            link.push(now, &conditions, now, &PAYLOAD);
        }
        let mut arrivals = Vec::new();
        while let Some(at) = link.next_arrival() {
            assert!(at == Micros::ZERO || link.pop(at - Micros(1)).is_none());
            let (sent_at, _) = link.pop(at).unwrap();
            arrivals.push((sent_at, at - sent_at));
        }
        assert_eq!(link.queued_bytes, 0);
        arrivals
    }

    #[test]
    fn each_direction_takes_half_of_the_round_trip() {
        let conditions = NetworkConditions {
            round_trip: Micros::from_millis(80),
            ..NetworkConditions::default()
        };
        let expected: Vec<_> = (0..100)
            .map(|sent| (Micros::from_millis(sent), Micros::from_millis(40)))
            .collect();
        assert_eq!(play(1, conditions, 100), expected);
    }

    #[test]
    fn jitter_spreads_delays_and_reorders_packets() {
        let conditions = NetworkConditions {
            jitter: Micros::from_millis(20),
            ..NetworkConditions::default()
        };
        let arrivals = play(1, conditions, 4_000);
        let mut counts = [0; 4];
        for (_, delay) in &arrivals {
            counts[delay.0 as usize / 5_000] += 1;
        }
        assert!(counts.iter().all(|count| (900..1_100).contains(count)));
        assert!(!arrivals.is_sorted());
    }

    #[test]
    fn wifi_holds_packets_a_few_times_per_second_and_releases_them_in_order() {
        let wifi = |seed| play(seed, NetworkConditions::wifi(), 3_000);
        let arrivals = wifi(1);
        assert!(arrivals.len() == 3_000 && arrivals.is_sorted());
        let together = arrivals.chunk_by(|a, b| a.0 + a.1 == b.0 + b.1);
        let bursts: Vec<_> = together
            .map(<[_]>::len)
            .filter(|length| *length > 1)
            .collect();
        assert_eq!(bursts.len(), 10);
        assert!(
            bursts.iter().all(|length| (20..=41).contains(length)),
            "{bursts:?}"
        );
        assert_eq!(arrivals, wifi(1));
        assert_ne!(arrivals, wifi(2));
    }

    #[test]
    fn the_loss_rate_is_as_configured_and_reproducible_from_the_seed() {
        let losing = NetworkConditions::losing;
        let arrivals = play(1, losing(0.1), 4_000);
        assert!((3_520..3_680).contains(&arrivals.len()));
        assert_eq!(arrivals, play(1, losing(0.1), 4_000));
        assert_ne!(arrivals, play(2, losing(0.1), 4_000));
        assert_eq!(play(1, losing(1.0), 4_000), []);
    }

    #[test]
    fn bursts_have_the_configured_length_and_loss_rate() {
        let bursts = |loss| NetworkConditions {
            loss_burst_packets: 5,
            ..NetworkConditions::losing(loss)
        };
        let arrivals = play(1, bursts(0.1), 4_000);
        let lost = 4_000 - arrivals.len();
        assert!((320..480).contains(&lost), "{lost}");
        let pairs = arrivals.windows(2);
        let gaps = pairs.filter(|pair| pair[1].0 - pair[0].0 > Micros::from_millis(1));
        let length = lost / gaps.count();
        assert!((4..=6).contains(&length), "{length}");
        assert_eq!(play(1, bursts(1.0), 4_000), []);
    }

    #[test]
    fn traffic_above_the_bandwidth_is_delayed_and_then_dropped() {
        // A quarter of the offered load of 8 Mbit/s.
        let conditions = NetworkConditions {
            bits_per_second: 2_000_000,
            ..NetworkConditions::default()
        };
        let arrivals = play(1, conditions, 4_000);
        let per_packet = Micros::from_millis(4);
        for (number, (sent_at, delay)) in (1..).zip(&arrivals) {
            assert_eq!(*sent_at + *delay, Micros(number * per_packet.0));
            assert!(*delay <= CONDITIONER_BACKLOG_MAX + per_packet);
        }
        assert!((1_000..1_100).contains(&arrivals.len()));
    }

    #[test]
    fn the_bytes_in_flight_are_bounded() {
        let conditions = NetworkConditions {
            round_trip: Micros::from_secs(100),
            ..NetworkConditions::default()
        };
        let arrivals = play(1, conditions, 10_000);
        assert_eq!(arrivals.len(), CONDITIONER_QUEUE_BYTES_MAX / 1_000);
    }
}
