//! Frames, bulk frames and datagrams between servers.

use bytes::Bytes;
use synced_protocol::{
    id::ServerId,
    limits::{MAX_DATAGRAM_BYTES, MAX_PEER_FRAME_BYTES, MAX_UDP_PAYLOAD_BYTES},
    peer::{PeerEvent, PeerOutput},
};
use synced_transport::NetworkConditions;

use crate::support::{
    ServerEvent,
    cluster::{ScriptedServer, TestCluster, connect_pair},
    disk::MemoryDisk,
    numbered, relay_to,
};

const ONE: ServerId = ServerId(1);
const TWO: ServerId = ServerId(2);

#[test]
fn servers_exchange_frames_bulk_and_datagrams() {
    let (one, two) = TestCluster::new().pair();
    for (from, to) in [(&one, &two), (&two, &one)] {
        from.sends(to.id, "frame");
        assert_eq!(to.frame(), "frame");
        from.sends_bulk(to.id, "bulk");
        assert_eq!(to.bulk(), "bulk");
        from.sends_datagram(to.id, "datagram");
        assert_eq!(to.datagram(), "datagram");
    }
}

#[test]
fn frames_arrive_in_order_and_once_on_both_streams_in_both_directions() {
    const FRAMES: u32 = 10_000;
    let (one, two) = TestCluster::new().pair();
    for number in 0..FRAMES {
        for (from, to) in [(&one, TWO), (&two, ONE)] {
            from.sends(to, numbered(number));
            from.sends_bulk(to, numbered(number));
        }
    }
    for server in [&one, &two] {
        let (mut frames, mut bulk) = (0, 0);
        while frames + bulk < 2 * FRAMES {
            let (next, bytes) = match server.next_peer_event() {
                PeerEvent::Frame { bytes, .. } => (&mut frames, bytes),
                PeerEvent::Bulk { bytes, .. } => (&mut bulk, bytes),
                other => panic!("{other:?}"),
            };
            assert_eq!(bytes, numbered(*next));
            *next += 1;
        }
        assert!(server.events_so_far().is_empty());
    }
}

#[test]
fn data_of_valid_size_is_delivered_and_larger_data_dropped() {
    let (one, two) = TestCluster::new().pair();
    for length in [1, MAX_PEER_FRAME_BYTES] {
        let frame = Bytes::from(vec![9; length]);
        one.sends(TWO, frame.clone());
        assert_eq!(two.frame(), frame);
        one.sends_bulk(TWO, frame.clone());
        assert_eq!(two.bulk(), frame);
    }
    for length in [0, MAX_DATAGRAM_BYTES] {
        one.sends_datagram(TWO, vec![9; length]);
        assert_eq!(two.datagram().len(), length);
    }
    one.sends(TWO, vec![9; MAX_PEER_FRAME_BYTES + 1]);
    one.sends(TWO, "");
    one.sends_datagram(TWO, vec![9; MAX_DATAGRAM_BYTES + 1]);
    one.sends(TWO, "still here");
    assert_eq!(two.frame(), "still here");
    assert_eq!(one.stats.counters().datagrams_dropped, 1);
}

#[test]
fn data_for_a_disconnected_server_is_dropped() {
    let cluster = TestCluster::new();
    let (one, two) = (cluster.start(1), cluster.start(2));
    one.sends(TWO, "too early");
    one.sends_datagram(TWO, "too early");
    connect_pair(&one, &two);
    one.sends(TWO, "in time");
    assert_eq!(two.frame(), "in time");
}

#[test]
fn a_burst_of_datagrams_between_servers_is_not_dropped() {
    let (one, two) = TestCluster::new().pair();
    let datagrams = |count| (0..count).map(|_| Bytes::from(vec![7; 1000]));
    let cast = |bytes| PeerOutput::Datagram { server: TWO, bytes };
    one.outputs_all(datagrams(100).map(cast));
    for _ in 0..100 {
        two.datagram();
    }
    assert_eq!(one.stats.counters().datagrams_dropped, 0);
}

#[test]
fn small_frames_share_packets() {
    let cluster = TestCluster::new();
    let (one, two) = (cluster.start(1), cluster.start(2));
    let relay = relay_to(two.peer_addr);
    two.connects_to_peers(&[one.address()]);
    one.connects_to_peers(&[two.address_at(relay.address())]);
    assert_eq!((one.up(), two.up()), (TWO, ONE));
    let before = relay.traffic().packets();
    let frame = Bytes::from_static(b"twenty bytes, more..");
    one.outputs_all((0..200).map(|_| PeerOutput::Frame {
        server: TWO,
        bytes: frame.clone(),
    }));
    for _ in 0..200 {
        assert_eq!(two.frame(), frame);
    }
    let after = relay.traffic().packets();
    // The frames need four packets; the others are acknowledgements and keep-alives.
    assert!(after - before < 50, "{} packets", after - before);
}

#[test]
fn the_ordered_stream_has_priority_over_bulk() {
    const BULK: usize = 60;
    let (one, two) = TestCluster::new().pair();
    let frame = Bytes::from(vec![7; MAX_PEER_FRAME_BYTES]);
    let bulk = || PeerOutput::Bulk {
        server: TWO,
        bytes: frame.clone(),
    };
    one.outputs_all((0..BULK).map(|_| bulk()));
    two.bulk();
    one.sends(TWO, "urgent");
    let mut before = 1;
    while let PeerEvent::Bulk { .. } = two.next_peer_event() {
        before += 1;
    }
    assert!(before < BULK, "the urgent frame came after all of the bulk");
    for _ in before..BULK {
        two.bulk();
    }
}

#[test]
fn both_streams_are_delivered_before_a_close() {
    const FRAMES: u32 = 1000;
    let cluster = TestCluster::new();
    // Frames queue up at the slow server, while the sender receives its acknowledgements and
    // closes.
    let slow = |_: &PeerEvent| {
        std::thread::sleep(std::time::Duration::from_micros(200));
        None
    };
    for send in [
        ScriptedServer::sends::<Bytes>,
        ScriptedServer::sends_bulk::<Bytes>,
    ] {
        let one = cluster.start(1);
        let two = ScriptedServer::with_replies(cluster.peer_config(2), MemoryDisk::default(), slow);
        connect_pair(&one, &two);
        for number in 0..FRAMES {
            send(&one, TWO, numbered(number));
        }
        one.connects_to_peers(&[]);
        for number in 0..FRAMES {
            let (PeerEvent::Frame { bytes, .. } | PeerEvent::Bulk { bytes, .. }) =
                two.next_peer_event()
            else {
                panic!("the connection ended before frame {number}")
            };
            assert_eq!(bytes, numbered(number));
        }
        assert_eq!(two.down(), ONE);
    }
}

#[test]
fn lost_packets_lose_no_frames() {
    let cluster = TestCluster::new();
    let (one, two) = (cluster.start(1), cluster.start(2));
    let relay = relay_to(two.peer_addr);
    two.connects_to_peers(&[one.address()]);
    one.connects_to_peers(&[two.address_at(relay.address())]);
    assert_eq!((one.up(), two.up()), (TWO, ONE));
    relay.set_network(NetworkConditions::losing(1.0 / 7.0));
    for number in 0..2000 {
        one.sends(TWO, numbered(number));
        two.sends_bulk(ONE, numbered(number));
    }
    for number in 0..2000 {
        assert_eq!(two.frame(), numbered(number));
        assert_eq!(one.bulk(), numbered(number));
    }
}

#[test]
fn no_packet_between_servers_exceeds_the_maximum_udp_payload() {
    for segmentation_offload in [true, false] {
        let cluster = TestCluster::new();
        let start = |server| {
            let mut config = cluster.peer_config(server);
            config.segmentation_offload = segmentation_offload;
            ScriptedServer::start(config, MemoryDisk::default())
        };
        let (one, two) = (start(1), start(2));
        let relay = relay_to(two.peer_addr);
        two.connects_to_peers(&[one.address()]);
        one.connects_to_peers(&[two.address_at(relay.address())]);
        assert_eq!((one.up(), two.up()), (TWO, ONE));
        for (from, to) in [(&one, &two), (&two, &one)] {
            from.sends_datagram(to.id, vec![1; MAX_DATAGRAM_BYTES]);
            for _ in 0..4 {
                from.sends(to.id, vec![1; MAX_PEER_FRAME_BYTES]);
            }
            let mut frames = 0;
            while frames < 4 {
                frames += usize::from(matches!(to.next_peer_event(), PeerEvent::Frame { .. }));
            }
        }
        one.join();
        two.join();
        let traffic = relay.traffic();
        assert!(traffic.packets() > 1000, "{traffic:?}");
        assert_eq!(traffic.largest_payload_bytes(), MAX_UDP_PAYLOAD_BYTES);
    }
}

#[test]
fn a_stopping_server_delivers_queued_frames() {
    let (one, two) = TestCluster::new().pair();
    one.outputs_all((0..200).map(|number| PeerOutput::Frame {
        server: TWO,
        bytes: numbered(number),
    }));
    // When this datagram arrives, the other server's outputs have been performed.
    two.sends_datagram(ONE, "mark");
    one.datagram();
    let last = one.join();
    assert!(
        matches!(
            last[..],
            [ServerEvent::Peer(PeerEvent::Down { server: TWO })]
        ),
        "{last:?}"
    );
    for number in 0..200 {
        assert_eq!(two.frame(), numbered(number));
    }
    assert_eq!(two.down(), ONE);
}

#[test]
fn the_peer_endpoint_has_its_own_counters() {
    let (one, two) = TestCluster::new().pair();
    one.sends(TWO, vec![1; 50_000]);
    one.sends_datagram(TWO, vec![1; 1000]);
    for _ in 0..2 {
        two.endpoint.next();
    }
    let (at_one, at_two) = (one.stats.clone(), two.stats.clone());
    assert_eq!(at_one.counters().connections, 1);
    one.join();
    two.join();
    let (at_one, at_two) = (at_one.counters(), at_two.counters());
    assert!(at_one.bytes_sent > 51_000 && at_two.bytes_received > 51_000);
    assert_eq!((at_one.datagrams_sent, at_two.datagrams_received), (1, 1));
    assert_eq!((at_one.connections, at_two.connections), (0, 0));
    assert_eq!(at_two.refused, 0);
}

#[test]
fn a_removed_server_is_disconnected_after_its_queued_frames() {
    let (one, two) = TestCluster::new().pair();
    for number in 0..100 {
        one.sends(TWO, numbered(number));
    }
    one.connects_to_peers(&[]);
    assert_eq!(one.down(), TWO);
    for number in 0..100 {
        assert_eq!(two.frame(), numbered(number));
    }
    assert_eq!(two.down(), ONE);
    one.connects_to_peers(&[two.address()]);
    assert_eq!(one.up(), TWO);
    assert_eq!(two.up(), ONE);
}
