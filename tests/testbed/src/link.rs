//! Links with common conditions. Frames arrive in order; datagrams are lost, duplicated and
//! reordered.

use std::collections::BTreeMap;

use bytes::Bytes;
use synced_protocol::{
    id::ServerId,
    link::{ConnectionId, Event},
    peer::PeerEvent,
    time::Micros,
};

use crate::{
    path::{NetworkConditions, NetworkPath},
    random::{Purpose, Random},
};

/// How bytes travel over a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConnectionLane {
    /// Reliable and ordered.
    Frame,
    /// Reliable and ordered, independent of frames.
    Bulk,
    /// Unreliable and unordered.
    Datagram,
}

impl ConnectionLane {
    /// Returns the event for `bytes` that arrived on this lane from another server.
    #[must_use]
    pub const fn peer_event(self, server: ServerId, bytes: Bytes) -> PeerEvent {
        match self {
            Self::Frame => PeerEvent::Frame { server, bytes },
            Self::Bulk => PeerEvent::Bulk { server, bytes },
            Self::Datagram => PeerEvent::Datagram { server, bytes },
        }
    }

    /// Returns the event for `bytes` that arrived on this lane of a client's connection.
    #[must_use]
    pub const fn event(self, connection: ConnectionId, bytes: Bytes) -> Event {
        match self {
            Self::Frame | Self::Bulk => Event::Frame { connection, bytes },
            Self::Datagram => Event::Datagram { connection, bytes },
        }
    }
}

/// Links with common conditions. The caller chooses the key of each link.
#[derive(Debug)]
pub struct Links<K> {
    conditions: NetworkConditions,
    links: BTreeMap<K, Link>,
    /// The delay of a frame for each time that it is lost.
    retransmission: Option<Micros>,
    random: Random,
}

/// One direction between two ends.
#[derive(Debug, Default)]
struct Link {
    path: NetworkPath,
    /// The arrival time of the last frame, which later frames must not overtake.
    frames_clear_at: Micros,
    bulk_clear_at: Micros,
}

impl<K: Ord> Links<K> {
    /// Links under these conditions.
    #[must_use]
    pub const fn new(seed: u64, conditions: NetworkConditions) -> Self {
        Self {
            conditions,
            links: BTreeMap::new(),
            retransmission: None,
            random: Random::new(seed, Purpose::Network),
        }
    }

    /// Makes packet loss affect frames: each loss delays a frame, and those behind it, by
    /// `timeout`.
    pub const fn set_retransmission(&mut self, timeout: Micros) {
        self.retransmission = Some(timeout);
    }

    /// Returns the conditions of all links. By default, packet loss does not affect frames.
    pub const fn conditions_mut(&mut self) -> &mut NetworkConditions {
        &mut self.conditions
    }

    /// Returns the arrival times of a packet that is sent now: none, one or two.
    pub fn arrivals(&mut self, now: Micros, link: K, lane: ConnectionLane) -> [Option<Micros>; 2] {
        let (conditions, random) = (self.conditions, &mut self.random);
        let link = self.links.entry(link).or_default();
        let clear_at = match lane {
            ConnectionLane::Frame => &mut link.frames_clear_at,
            ConnectionLane::Bulk => &mut link.bulk_clear_at,
            ConnectionLane::Datagram => {
                return link.path.arrivals_of_datagram(now, conditions, random);
            }
        };
        if link.path.is_blocked() {
            return [None, None];
        }
        let mut sent = now;
        while let Some(timeout) = self.retransmission
            && random.chance(f64::from(conditions.loss_ppm) / 1e6)
        {
            sent = sent + timeout;
        }
        *clear_at = link.path.arrival(sent, conditions, random).max(*clear_at);
        [Some(*clear_at), None]
    }

    /// Blocks a link, so that all of its packets are lost, including frames.
    pub fn block(&mut self, link: K) {
        self.links.entry(link).or_default().path.block(Micros::ZERO);
    }

    /// Unblocks all links.
    pub fn heal(&mut self) {
        self.links.values_mut().for_each(|link| {
            link.path.heal();
        });
    }
}

impl<H: Copy + Ord> Links<(H, H)> {
    /// Blocks both directions between a host and others.
    pub fn isolate(&mut self, host: H, others: impl IntoIterator<Item = H>) {
        for other in others {
            self.block((host, other));
            self.block((other, host));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROUGH: NetworkConditions = NetworkConditions {
        loss_ppm: 100_000,
        duplication_ppm: 100_000,
        delay: Micros(500),
        jitter: Micros(2_000),
        ..NetworkConditions::CALM
    };

    /// Sends a packet every ten microseconds, and returns the arrival times.
    fn arrivals(links: &mut Links<(u8, u8)>, lane: ConnectionLane) -> Vec<Micros> {
        let sent = (0..100).map(|number| Micros(10 * number));
        let arrivals = sent.flat_map(|now| {
            let arrivals = links.arrivals(now, (1, 2), lane).into_iter().flatten();
            arrivals.inspect(move |at| {
                let took = *at - now;
                assert!((ROUGH.delay..=ROUGH.delay + ROUGH.jitter).contains(&took));
            })
        });
        arrivals.collect()
    }

    #[test]
    fn frames_are_reliable_and_ordered_but_datagrams_are_not() {
        let mut links = Links::new(1, ROUGH);
        for lane in [ConnectionLane::Frame, ConnectionLane::Bulk] {
            let arrivals = arrivals(&mut links, lane);
            assert!(arrivals.is_sorted() && arrivals.len() == 100);
        }
        let datagrams = arrivals(&mut links, ConnectionLane::Datagram);
        assert!(!datagrams.is_sorted());
        let mut copies = |ppm: [u32; 2]| {
            [links.conditions.loss_ppm, links.conditions.duplication_ppm] = ppm;
            arrivals(&mut links, ConnectionLane::Datagram).len()
        };
        assert_eq!(copies([0, 1_000_000]), 200);
        assert_eq!(copies([1_000_000, 0]), 0);
    }

    #[test]
    fn an_isolated_host_receives_nothing_until_the_network_heals() {
        let mut links = Links::new(1, ROUGH);
        links.isolate(2, [1, 3]);
        for lane in [ConnectionLane::Frame, ConnectionLane::Datagram] {
            assert_eq!(arrivals(&mut links, lane), []);
        }
        links.heal();
        assert_eq!(arrivals(&mut links, ConnectionLane::Frame).len(), 100);
    }
}
