use std::ops::Range;

use bytes::Bytes;
use synced_protocol::{id::ServerId, peer::PeerEvent, time::Micros};

use super::{ConnectionLane, Input, LinkConfig, NetworkEvent, Transport, TransportConfig};
use crate::{
    event_queue::Due,
    host::{HostId, Path},
    members::address,
    path::{NetworkConditions, Retransmission},
    random::{Purpose, Random},
    scheduler::Scheduler,
};

const PATH: Path = (HostId(1), HostId(2));
const IDLE: Micros = Micros::from_secs(1);
const SOON: Micros = Micros::from_millis(100);
const ROUGH: NetworkConditions = NetworkConditions {
    loss_ppm: 100_000,
    duplication_ppm: 100_000,
    delay: Micros(500),
    jitter: Micros(2_000),
    ..NetworkConditions::CALM
};

/// What the server at the end of [`PATH`] receives.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Seen {
    Up,
    Down,
    Message(u8),
}

fn messages(numbers: Range<u8>) -> Vec<Seen> {
    numbers.map(Seen::Message).collect()
}

/// Two connected servers.
struct Pair {
    transport: Transport,
    scheduler: Scheduler<NetworkEvent>,
}

impl Pair {
    fn new() -> Self {
        let link = LinkConfig {
            delay_us: [0, 0],
            conditions: ROUGH,
            retransmission: Retransmission::QUIC,
            idle_timeout: IDLE,
        };
        let config = TransportConfig {
            peers: link,
            players: link,
            connect_timeout: IDLE,
            frame_bytes_per_second: 1_000_000,
            bulk_bytes_per_second: 1_000_000,
        };
        let mut pair = Self {
            transport: Transport::new(config, 1),
            scheduler: Scheduler::starting_at(Micros::ZERO),
        };
        let peers = [1, 2].map(|id| address(ServerId(id)).peer);
        for host in [PATH.0, PATH.1] {
            pair.transport.set_peers(&mut pair.scheduler, host, &peers);
        }
        assert_eq!(pair.run(SOON), [Seen::Up]);
        pair
    }

    fn send(&mut self, lane: ConnectionLane, numbers: Range<u8>) {
        for bytes in numbers.map(|number| Bytes::from(vec![number])) {
            self.transport
                .send_to_peer(&mut self.scheduler, PATH, lane, bytes);
        }
    }

    fn block(&mut self) {
        self.transport
            .network_mut()
            .block(&mut self.scheduler, PATH);
    }

    fn heal(&mut self) {
        self.transport.network_mut().heal(&mut self.scheduler, PATH);
    }

    fn run(&mut self, span: Micros) -> Vec<Seen> {
        let Self {
            transport,
            scheduler,
        } = self;
        let (end, mut seen) = (scheduler.now() + span, Vec::new());
        let random = &mut Random::new(1, Purpose::Players);
        while let Some(Due::Event(event)) = scheduler.pop(end) {
            transport.handle(event);
            while let Some((host, input)) = transport.poll_delivery(scheduler, |_| true, random) {
                seen.extend((host == PATH.1).then(|| summary(input)));
            }
        }
        seen
    }
}

fn summary(input: Input) -> Seen {
    match input {
        Input::Peer(PeerEvent::Up { .. }) => Seen::Up,
        Input::Peer(PeerEvent::Down { .. }) => Seen::Down,
        Input::Peer(
            PeerEvent::Frame { bytes, .. }
            | PeerEvent::Bulk { bytes, .. }
            | PeerEvent::Datagram { bytes, .. },
        ) => Seen::Message(bytes[0]),
        other => panic!("{other:?}"),
    }
}

#[test]
fn frames_are_reliable_and_ordered_but_datagrams_are_not() {
    let mut pair = Pair::new();
    for lane in [ConnectionLane::Frame, ConnectionLane::Bulk] {
        pair.send(lane, 0..100);
        assert_eq!(pair.run(SOON), messages(0..100));
    }
    pair.send(ConnectionLane::Datagram, 0..100);
    assert!(!pair.run(SOON).is_sorted());
    for (loss_ppm, copies) in [(0, 200), (1_000_000, 0)] {
        pair.transport
            .network_mut()
            .change_conditions(|conditions| {
                (conditions.loss_ppm, conditions.duplication_ppm) = (loss_ppm, 1_000_000);
            });
        pair.send(ConnectionLane::Datagram, 0..100);
        assert_eq!(pair.run(SOON).len(), copies);
    }
}

#[test]
fn a_packet_takes_the_delay_and_at_most_the_jitter() {
    let mut pair = Pair::new();
    pair.send(ConnectionLane::Datagram, 0..100);
    assert_eq!(pair.run(ROUGH.delay - Micros(1)), []);
    assert_ne!(pair.run(ROUGH.jitter + Micros(1)), []);
    assert_eq!(pair.run(SOON), []);
}

#[test]
fn a_briefly_blocked_path_holds_frames_and_loses_datagrams() {
    let mut pair = Pair::new();
    pair.block();
    pair.send(ConnectionLane::Frame, 0..10);
    pair.send(ConnectionLane::Datagram, 10..20);
    assert_eq!(pair.run(IDLE - Micros(1)), []);
    pair.heal();
    assert_eq!(pair.run(IDLE), messages(0..10));
}

#[test]
fn a_path_that_stays_blocked_ends_the_connection_until_it_heals() {
    let mut pair = Pair::new();
    pair.block();
    pair.send(ConnectionLane::Frame, 0..10);
    assert_eq!(pair.run(IDLE + IDLE), [Seen::Down]);
    pair.heal();
    assert_eq!(pair.run(SOON), [Seen::Up]);
}

#[test]
fn a_severed_connection_loses_the_frames_on_their_way_and_is_replaced() {
    let mut pair = Pair::new();
    pair.send(ConnectionLane::Frame, 0..10);
    pair.transport
        .network_mut()
        .sever(&mut pair.scheduler, PATH, SOON);
    assert_eq!(pair.run(SOON), [Seen::Down]);
    assert_eq!(pair.run(SOON), [Seen::Up]);
}
