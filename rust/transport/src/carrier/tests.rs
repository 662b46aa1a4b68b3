use std::{
    io::IoSliceMut,
    iter,
    net::SocketAddr,
    sync::Arc,
    task::{Context, Waker},
};

use proptest::{collection::vec, prelude::*};
use quinn::udp::RecvMeta;
use synced_protocol::{limits::MAX_UDP_PAYLOAD_BYTES, network::Network, time::Micros};

use super::{
    exchange::{Carrier, CarrierRole},
    message::Packet,
    path::CarrierStatus,
    socket::CarrierSocket,
};
use crate::{
    limits::{
        CARRIER_HALVES_MAX, CARRIER_LINGER_MAX, CARRIER_MESSAGE_BYTES_MAX,
        CARRIER_PEER_MESSAGES_MAX, CARRIER_QUEUE_PACKETS_MAX, CARRIER_SILENCE_MAX, CONNECTIONS_MAX,
    },
    socket::udp::{Socket, transmit},
};

/// A whole packet of one byte, for the port 1.
const MESSAGE: [u8; 5] = [0, 1, 0, 0, 42];

fn host() -> (Carrier, Arc<CarrierSocket>) {
    let (mut carrier, path) = Carrier::new(CarrierRole::Host);
    carrier.set_status(CarrierStatus::Connected);
    (carrier, CarrierSocket::of_host(path.claim().unwrap()))
}

fn read(socket: &CarrierSocket) -> Vec<(SocketAddr, Vec<u8>)> {
    let next = || {
        let (mut buffer, mut metas) = ([0; MAX_UDP_PAYLOAD_BYTES], [RecvMeta::default()]);
        let mut cx = Context::from_waker(Waker::noop());
        let polled = socket.poll_recv(&mut cx, &mut [IoSliceMut::new(&mut buffer)], &mut metas);
        polled
            .is_ready()
            .then(|| (metas[0].addr, buffer[..metas[0].len].to_vec()))
    };
    iter::from_fn(next).collect()
}

fn messages(number: u16, packet: &[u8]) -> Vec<Vec<u8>> {
    let (mut messages, bytes) = (Vec::new(), packet.to_vec().into());
    let packet = Packet {
        peer: 1,
        port: 1,
        bytes,
    };
    packet.split(number, |message| messages.push(message.to_vec()));
    messages
}

#[test]
fn packets_of_every_size_arrive_whatever_the_order_of_their_halves() {
    let (mut carrier, socket) = host();
    for size in 1..=MAX_UDP_PAYLOAD_BYTES {
        let packet: Vec<u8> = (0..251).cycle().take(size).collect();
        let mut messages = messages(7, &packet);
        messages.rotate_left(size % 2);
        for message in messages {
            assert!(message.len() <= CARRIER_MESSAGE_BYTES_MAX);
            carrier.receive(2, &message);
        }
        assert_eq!(read(&socket)[0].1, packet);
    }
}

#[test]
fn a_half_is_forgotten_after_many_others_and_never_joins_that_of_another_peer() {
    let (mut carrier, socket) = host();
    let halves = |number| messages(number, &[0; MAX_UDP_PAYLOAD_BYTES]);
    for number in (0..).take(CARRIER_HALVES_MAX + 1) {
        carrier.receive(2, &halves(number)[0]);
    }
    for (peer, number, packets) in [(3, 1, 0), (2, 1, 1), (2, 0, 0)] {
        carrier.receive(peer, &halves(number)[1]);
        assert_eq!(read(&socket).len(), packets);
    }
}

#[test]
fn each_guest_is_a_remote_site_of_its_own_and_is_answered_until_it_leaves() {
    let (mut carrier, socket) = host();
    for peer in [-2, 0, 1, 2, 3, i32::MAX] {
        carrier.receive(peer, &MESSAGE);
    }
    let mut sites = Vec::new();
    for (address, packet) in read(&socket) {
        sites.push(Network::of(address.ip()).unwrap().site());
        socket.send(&[transmit(address, &packet)]);
    }
    sites.dedup();
    assert_eq!(sites.len(), 3);
    carrier.lose(3);
    let mut answered = Vec::new();
    carrier.send(|peer, _| {
        answered.push(peer);
        true
    });
    assert_eq!(answered, [2, i32::MAX]);
}

#[test]
fn a_guest_hears_only_the_host_and_only_on_its_latest_socket() {
    let (mut carrier, path) = Carrier::new(CarrierRole::Guest);
    let end = path.claim().unwrap();
    assert!(path.claim().is_err());
    let [(old, _), (new, host)] = [end.clone(), end].map(CarrierSocket::of_guest);
    carrier.receive(1, &MESSAGE);
    carrier.receive(5, &[0, 2, 0, 0, 5]);
    carrier.receive(1, &[0, 2, 0, 0, 1]);
    assert_eq!((read(&old), read(&new)), (vec![], vec![(host, vec![1])]));
}

#[test]
fn floods_are_bounded_and_hide_neither_other_peers_nor_their_loss() {
    for (peers, each, expected) in [
        (2, CARRIER_QUEUE_PACKETS_MAX, 2 * CARRIER_PEER_MESSAGES_MAX),
        (20, CARRIER_PEER_MESSAGES_MAX, CARRIER_QUEUE_PACKETS_MAX),
        (CONNECTIONS_MAX + 1, 1, CONNECTIONS_MAX),
    ] {
        let (mut carrier, socket) = host();
        for peer in (2..).take(peers) {
            (0..each).for_each(|_| carrier.receive(peer, &MESSAGE));
        }
        carrier.set_status(CarrierStatus::Disconnected);
        assert_eq!(read(&socket).len(), expected);
        assert_eq!(
            iter::from_fn(|| socket.take_lost()).count(),
            peers.min(CONNECTIONS_MAX)
        );
    }
}

#[test]
fn a_host_waits_a_limited_time_for_its_guests_to_leave() {
    let (mut carrier, socket) = host();
    assert!(!carrier.is_finished(Micros::ZERO));
    carrier.receive(2, &MESSAGE);
    drop(socket);
    assert!(!carrier.is_finished(Micros::ZERO));
    assert!(carrier.is_finished(CARRIER_LINGER_MAX));
    carrier.lose(2);
    assert!(carrier.is_finished(Micros::ZERO));
}

proptest! {
    #[test]
    fn arbitrary_messages_fit_the_receive_buffer(shapes in vec((0..4u8, 0..1_400usize), 0..40)) {
        let (mut carrier, socket) = host();
        for (part, size) in shapes {
            let message: Vec<_> = iter::once(part).chain(iter::repeat(0)).take(size).collect();
            carrier.receive(2, &message);
        }
        prop_assert!(read(&socket).iter().all(|(_, packet)| !packet.is_empty()));
    }
}

#[test]
fn a_silent_peer_is_lost_but_not_while_this_game_stands_still() {
    let (mut carrier, socket) = host();
    carrier.receive(2, &MESSAGE);
    let resumed_at = Micros::from_secs(60);
    for now in [Micros::ZERO, resumed_at] {
        carrier.lose_silent(now);
    }
    assert_eq!((read(&socket).len(), socket.take_lost()), (1, None));
    for elapsed in (0..CARRIER_SILENCE_MAX.0).step_by(10_000) {
        carrier.lose_silent(resumed_at + Micros(elapsed));
    }
    read(&socket);
    assert!(socket.take_lost().is_some());
}
