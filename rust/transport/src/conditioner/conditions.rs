//! The properties of an emulated network, and the schedule of its outages.

use synced_protocol::time::Micros;

/// An emulated network between a client and its server. The default changes nothing.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct NetworkConditions {
    /// The added round-trip time. Each direction gets half of it.
    pub round_trip: Micros,
    /// The maximum extra delay of a packet in each direction. The delay is uniformly distributed,
    /// so packets can be reordered.
    pub jitter: Micros,
    /// The longest stall, as on Wi-Fi. Once in every 300 ms, each direction holds its packets for
    /// between half and all of this time, and then releases them in order. Zero disables stalls.
    pub stall: Micros,
    /// The probability that a packet is lost, from 0 to 1, in each direction.
    pub loss: f64,
    /// The mean number of consecutive packets that are lost together (Gilbert, 1960). It does not
    /// change the share of lost packets. With zero, each packet is lost independently.
    pub loss_burst_packets: u16,
    /// The bandwidth of each direction in bits per second, including IP and UDP headers. Zero means
    /// unlimited.
    pub bits_per_second: u64,
    /// The duration of a repeating outage, during which all packets are lost. Zero disables
    /// outages.
    pub outage: Micros,
    /// How long the network works before each repeating outage.
    pub outage_interval: Micros,
}

impl NetworkConditions {
    /// A network that only loses packets, each with this probability from 0 to 1.
    #[must_use]
    pub fn losing(loss: f64) -> Self {
        Self {
            loss,
            ..Self::default()
        }
    }

    /// A Wi-Fi link to a nearby server, which delivers its packets in bursts.
    #[must_use]
    pub fn wifi() -> Self {
        Self {
            round_trip: Micros::from_millis(6),
            stall: Micros::from_millis(40),
            ..Self::default()
        }
    }

    /// The same network with another round-trip time.
    #[must_use]
    pub const fn with_round_trip(self, round_trip: Micros) -> Self {
        Self { round_trip, ..self }
    }

    /// The same network with another jitter.
    #[must_use]
    pub const fn with_jitter(self, jitter: Micros) -> Self {
        Self { jitter, ..self }
    }

    /// Whether packets pass unchanged.
    #[must_use]
    pub fn is_perfect(&self) -> bool {
        let effective = Self {
            loss_burst_packets: 0,
            outage_interval: Micros::ZERO,
            ..*self
        };
        effective == Self::default()
    }
}

/// The conditions over time.
#[derive(Debug, Default)]
pub(super) struct Schedule {
    conditions: NetworkConditions,
    /// The start of the first outage interval.
    started_at: Micros,
    /// The end of the one-off outage.
    outage_ends_at: Micros,
}

impl Schedule {
    pub(super) const fn set(&mut self, now: Micros, conditions: NetworkConditions) {
        self.conditions = conditions;
        self.started_at = now;
    }

    pub(super) fn begin_outage(&mut self, now: Micros, length: Micros) {
        self.outage_ends_at = now + length;
    }

    /// Whether no packet is affected from `now` on.
    pub(super) fn is_idle(&self, now: Micros) -> bool {
        self.conditions.is_perfect() && now >= self.outage_ends_at
    }

    /// The conditions for a packet at `now`. During an outage, the loss probability is 1.
    pub(super) fn at(&self, now: Micros) -> NetworkConditions {
        let conditions = self.conditions;
        let period = conditions.outage_interval + conditions.outage;
        let phase = now.since(self.started_at).0.checked_rem(period.0);
        let is_repeating_outage = phase.is_some_and(|phase| phase >= conditions.outage_interval.0);
        if is_repeating_outage || now < self.outage_ends_at {
            NetworkConditions {
                loss: 1.0,
                ..conditions
            }
        } else {
            conditions
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outages(schedule: &Schedule) -> Vec<u64> {
        (100..120)
            .filter(|now| schedule.at(Micros(*now)).loss == 1.0)
            .collect()
    }

    #[test]
    fn an_outage_repeats_after_each_interval() {
        let mut schedule = Schedule::default();
        let conditions = NetworkConditions {
            outage: Micros(2),
            outage_interval: Micros(7),
            ..NetworkConditions::default()
        };
        schedule.set(Micros(100), conditions);
        assert_eq!(outages(&schedule), [107, 108, 116, 117]);
        assert!(!schedule.is_idle(Micros(100)));
    }

    #[test]
    fn the_schedule_is_idle_after_a_single_outage() {
        let mut schedule = Schedule::default();
        assert!(outages(&schedule).is_empty());
        schedule.begin_outage(Micros(100), Micros(3));
        assert_eq!(outages(&schedule), [100, 101, 102]);
        assert!(!schedule.is_idle(Micros(102)) && schedule.is_idle(Micros(103)));
    }
}
