//! Frames and datagrams between a client and a server.

use bytes::Bytes;
use synced_protocol::{
    limits::{MAX_DATAGRAM_BYTES, MAX_FRAME_BYTES, MAX_UDP_PAYLOAD_BYTES},
    link::Event,
};

use crate::support::{
    ConnectedPair, ScriptedEndpoint, client_config, numbered, relay_to, server_config,
};

const FRAMES: u32 = 10_000;

#[test]
fn frames_arrive_in_order_and_once_in_both_directions() {
    let pair = ConnectedPair::new();
    for number in 0..FRAMES {
        pair.client.sends(pair.at_client, numbered(number));
        pair.server.sends(pair.at_server, numbered(number));
    }
    for number in 0..FRAMES {
        assert_eq!(pair.server.frame(), (pair.at_server, numbered(number)));
        assert_eq!(pair.client.frame(), (pair.at_client, numbered(number)));
    }
    assert!(pair.server.events_so_far().is_empty());
    assert!(pair.client.events_so_far().is_empty());
}

#[test]
fn the_smallest_and_the_largest_frame_are_delivered() {
    let pair = ConnectedPair::new();
    for length in [1, MAX_FRAME_BYTES] {
        let frame = Bytes::from(vec![9; length]);
        pair.server.sends(pair.at_server, frame.clone());
        assert_eq!(pair.client.frame().1, frame);
    }
}

#[test]
fn datagrams_up_to_the_largest_are_delivered_both_ways() {
    let pair = ConnectedPair::new();
    for length in [0, 1, MAX_DATAGRAM_BYTES] {
        let datagram = Bytes::from(vec![3; length]);
        pair.client.sends_datagram(pair.at_client, datagram.clone());
        assert_eq!(pair.server.datagram(), datagram);
        pair.server.sends_datagram(pair.at_server, datagram.clone());
        assert_eq!(pair.client.datagram(), datagram);
    }
}

#[test]
fn an_oversized_datagram_is_dropped_and_counted() {
    let pair = ConnectedPair::new();
    pair.client
        .sends_datagram(pair.at_client, vec![0; MAX_DATAGRAM_BYTES + 1]);
    pair.client.sends_datagram(pair.at_client, "after");
    assert_eq!(pair.server.datagram(), "after");
    assert_eq!(pair.client.handle.stats().counters().datagrams_dropped, 1);
}

#[test]
fn a_burst_beyond_the_window_is_dropped_and_counted_but_a_small_datagram_passes() {
    let pair = ConnectedPair::new();
    let burst: u32 = 200;
    for number in 0..burst {
        let mut datagram = vec![0; if number + 1 < burst { 1000 } else { 4 }];
        datagram[..4].copy_from_slice(&number.to_le_bytes());
        pair.client.sends_datagram(pair.at_client, datagram);
    }
    let mut arrived = Vec::new();
    while arrived.last() != Some(&(burst - 1)) {
        let datagram = pair.server.datagram();
        arrived.push(u32::from_le_bytes(datagram[..4].try_into().unwrap()));
    }
    let dropped = pair.client.handle.stats().counters().datagrams_dropped;
    assert!(arrived.is_sorted());
    assert!(
        arrived.len() as u64 + dropped >= u64::from(burst),
        "{} arrived, {dropped} dropped",
        arrived.len()
    );
}

#[test]
fn frames_of_many_clients_are_not_mixed_up() {
    let (server, address) = ScriptedEndpoint::echo_server(server_config());
    let clients: Vec<_> = (0..20_u8)
        .map(|_| ScriptedEndpoint::client(client_config(address)))
        .collect();
    for (number, client) in clients.iter().enumerate() {
        let connection = client.connected();
        client.sends(connection, vec![u8::try_from(number).unwrap()]);
    }
    for (number, client) in clients.iter().enumerate() {
        assert_eq!(client.frame().1, vec![u8::try_from(number).unwrap()]);
    }
    let connected = server.events_so_far();
    assert_eq!(
        connected
            .iter()
            .filter(|event| matches!(event, Event::Connected { .. }))
            .count(),
        20
    );
    assert_eq!(server.handle.stats().counters().connections, 20);
}

#[test]
fn the_endpoint_counts_bytes_packets_and_datagrams() {
    let pair = ConnectedPair::new();
    pair.client.sends(pair.at_client, vec![1; 50_000]);
    pair.client.sends_datagram(pair.at_client, vec![1; 1000]);
    for _ in 0..2 {
        pair.server.next();
    }
    let (client, server) = (pair.client.handle.stats(), pair.server.handle.stats());
    pair.client.join();
    pair.server.join();
    let (client, server) = (client.counters(), server.counters());
    assert!(client.bytes_sent > 51_000 && server.bytes_received > 51_000);
    assert!(client.bytes_received > 0 && server.bytes_sent > 0);
    assert!(client.packets_sent > 40);
    assert_eq!((client.datagrams_sent, server.datagrams_received), (1, 1));
    assert!(client.round_trip_us > 0);
    assert_eq!((client.connections, server.connections), (0, 0));
}

#[test]
fn no_packet_exceeds_the_maximum_udp_payload() {
    for segmentation_offload in [true, false] {
        let mut config = server_config();
        config.segmentation_offload = segmentation_offload;
        let (server, address) = ScriptedEndpoint::echo_server(config);
        let relay = relay_to(address);
        let mut config = client_config(relay.address());
        config.segmentation_offload = segmentation_offload;
        let client = ScriptedEndpoint::client(config);
        let connection = client.connected();
        client.sends_datagram(connection, vec![1; MAX_DATAGRAM_BYTES]);
        for _ in 0..10 {
            client.sends(connection, vec![1; MAX_FRAME_BYTES]);
        }
        let mut echoed = 0;
        while echoed < 10 {
            echoed += usize::from(matches!(client.next(), Event::Frame { .. }));
        }
        client.join();
        server.join();
        let traffic = relay.traffic();
        assert!(traffic.packets() > 1000, "{traffic:?}");
        assert_eq!(traffic.largest_payload_bytes(), MAX_UDP_PAYLOAD_BYTES);
    }
}
