//! Tests of rate and size limits, at and beyond each limit.

use std::net::Ipv4Addr;

use crate::common::{TestSession, config, messages::*, setups::*};
use synced_protocol::{
    edit::Edit,
    id::{ClientSeq, NodeId},
    limits::{MAX_DATAGRAM_BYTES, MAX_FRAME_BYTES, MAX_TRANSACTION_STEPS, MAX_UNSUBSCRIBED_NODES},
    link::CloseCode,
    live::{Datagram, Loss, MAX_UP_DATAGRAM_BYTES, ROOM_PREFIX_BYTES, encode_ping},
    message::ClientMessage,
    mutation::{Limit, Mutation, ParentRef, Rejection},
    time::Micros,
    value::Value,
};
use synced_server_core::{Limits, RateLimit, ServerConfig};

#[test]
fn the_largest_datagram_of_a_player_fits_when_relayed() {
    let (mut session, ann, mal) = session();
    let cup = session.spawn(mal, 1);
    let datagram = samples(0, session.session_time(), &[cup; 54]);
    assert_eq!(datagram.len(), MAX_UP_DATAGRAM_BYTES);
    session.send_datagram(mal, datagram);
    assert_eq!(
        session.client(ann).datagrams[0].len() + ROOM_PREFIX_BYTES,
        MAX_DATAGRAM_BYTES
    );
}

#[test]
fn unsubscribed_nodes_beyond_the_limit_are_relayed() {
    let (mut session, ann, mal) = session();
    let [last, beyond] = [1, 2].map(|counter| session.spawn(ann, counter));
    let unwanted = (1..MAX_UNSUBSCRIBED_NODES as u64).map(NodeId);
    for node in unwanted.chain([last, beyond]) {
        session.send(mal, &interest(node));
    }
    session.send_datagram(ann, samples(0, session.session_time(), &[last, beyond]));
    let bytes = &session.client(mal).datagrams[0];
    let Datagram::Down { live, .. } = Datagram::decode(bytes).unwrap() else {
        panic!("{bytes:?}");
    };
    let nodes: Vec<_> = live.blocks().map(|block| block.unwrap().node).collect();
    assert_eq!(nodes, [beyond]);
}

#[test]
fn too_many_interest_messages_disconnect_a_client() {
    let interests = RateLimit::new(10, 20);
    let (mut session, ann, mal) = session_with(Limits {
        interests,
        ..Limits::DEFAULT
    });
    (0..20).for_each(|number| session.send(mal, &interest(NodeId(number))));
    session.advance(Micros::from_millis(100));
    session.send(mal, &interest(NodeId(20)));
    assert_eq!(session.closed(mal), None);
    session.send(mal, &interest(NodeId(21)));
    assert_disconnected(session, ann, mal, CloseCode::Flooding);
}

fn interest(node: NodeId) -> ClientMessage {
    ClientMessage::Interest {
        node,
        wanted: false,
    }
}

#[test]
fn a_mutation_over_its_size_limit_is_rejected() {
    let (mut session, ann, mal) = session();
    let cup = session.spawn(mal, 1);
    let value = || (CONFIRMED, Value::PackedByteArray(vec![0; 80_000]));
    let set = |count| Mutation::SetProperties {
        node: cup,
        properties: vec![value(); count],
    };
    let seq = session.propose(mal, set(3));
    let reason = Rejection::TooLarge(Limit::MutationBytes);
    let expected = [(seq, session.log_index(), reason)];
    assert_eq!(session.client(mal).rejected[..], expected);
    session.propose(mal, set(2));
    assert_eq!(session.client(mal).rejected.len(), 1);
    session.assert_same_world(&[ann, mal]);
}

#[test]
fn an_edit_counts_with_its_whole_size_and_needs_a_base_on_its_connection() {
    let bytes = RateLimit::new(0, 5 * 16_000 + 2_000);
    let (mut session, ann, mal) = session_with(Limits {
        bytes,
        ..Limits::DEFAULT
    });
    let cup = session.spawn(mal, 1);
    let big = Value::PackedByteArray(vec![1; 16_000]);
    let first = session.propose(mal, set(cup, CONFIRMED, big.clone()));
    let edit = |seq| ClientMessage::ProposeEdits {
        seq: ClientSeq(seq),
        transaction: set(cup, CONFIRMED, Value::Nil).into(),
        edits: vec![(0, Edit::between(&big, &big).unwrap())],
    };
    for later in 1..=5 {
        assert_eq!(session.closed(mal), None);
        session.send(mal, &edit(first.0 + later));
    }
    assert_eq!(session.closed(mal), Some(CloseCode::Flooding));
    session.send(ann, &edit(1));
    assert_eq!(session.closed(ann), Some(CloseCode::Malformed));
}

#[test]
fn proposals_over_the_rate_are_rejected_and_a_flood_disconnects() {
    let proposals = RateLimit::new(10, 5);
    let (mut session, ann, mal) = session_with(Limits {
        proposals,
        ..Limits::DEFAULT
    });
    let nowhere = NodeId(1);
    let reasons = |session: &mut TestSession, count: usize| {
        session.client_mut(mal).rejected.clear();
        for _ in 0..count {
            session.propose(mal, despawn(nowhere));
        }
        let rejected = &session.client(mal).rejected;
        rejected
            .iter()
            .map(|rejection| rejection.2)
            .collect::<Vec<_>>()
    };
    assert_eq!(
        reasons(&mut session, 5),
        [Rejection::NodeMissing(nowhere); 5]
    );
    assert_eq!(reasons(&mut session, 2), [Rejection::TooMany; 2]);
    session.advance(Micros::from_millis(100));
    assert_eq!(reasons(&mut session, 1), [Rejection::NodeMissing(nowhere)]);
    assert_eq!(session.stats().counters.proposals_throttled, 2);
    reasons(&mut session, 40);
    assert_disconnected(session, ann, mal, CloseCode::Flooding);
}

#[test]
fn the_touched_node_limit_is_not_reset_by_a_reconnect() {
    let (mut session, ann, mal) = session();
    let player = session.player(mal);
    let [top, other] = [1, 2].map(|counter| NodeId::spawned(player, counter));
    let spawns = (1..=9_000).map(|counter| {
        let mut spawn = instance(player, counter);
        if counter > 2 {
            spawn.parent.anchor = top;
        }
        Mutation::Spawn(spawn)
    });
    let spawns: Vec<_> = spawns.collect();
    for spawns in spawns.chunks(MAX_TRANSACTION_STEPS) {
        session.propose(mal, steps(spawns.to_vec()));
    }
    let moves = [other, NodeId::ROOT].map(|anchor| Mutation::Reparent {
        node: top,
        parent: ParentRef {
            anchor,
            path: String::new(),
        },
    });
    let moves = moves.iter().cycle().take(MAX_TRANSACTION_STEPS);
    session.propose(mal, steps(moves.cloned()));
    session.disconnect(mal);
    let back = session.reconnect(mal);
    session.propose(back, despawn(top));
    let rejected = session.client(back).rejected.iter();
    let reasons: Vec<_> = rejected.map(|rejection| rejection.2).collect();
    let too_large = Rejection::TooLarge(Limit::TouchedNodes);
    assert_eq!(reasons, [too_large, Rejection::TooMany]);
    session.advance(Micros::from_secs(10));
    session.propose(back, despawn(top));
    assert_eq!(session.server.world().nodes().len(), 1);
    session.assert_same_world(&[ann, back]);
}

#[test]
fn too_many_bytes_on_either_lane_disconnect_a_client() {
    for on_live_lane in [false, true] {
        let (mut session, ann, mal) = session_with(Limits {
            bytes: RateLimit::new(1, 600),
            ..Limits::DEFAULT
        });
        let mut sent = 0;
        while session.closed(mal).is_none() {
            if on_live_lane {
                session.send_datagram(mal, encode_ping(Micros::ZERO, Loss::NONE).to_vec());
            } else {
                session.propose(mal, despawn(NodeId(1)));
            }
            sent += 1;
            assert!(sent < 100);
        }
        assert!(sent > 5, "{sent}");
        assert_eq!(session.closed(mal), Some(CloseCode::Flooding));
        assert_eq!(session.closed(ann), None);
    }
}

#[test]
fn datagrams_over_the_rate_are_dropped_and_a_flood_disconnects() {
    let datagrams = RateLimit::new(10, 5);
    let (mut session, ann, mal) = session_with(Limits {
        datagrams,
        ..Limits::DEFAULT
    });
    let cup = session.spawn(mal, 1);
    let send = |session: &mut TestSession, count| {
        let before = session.client(ann).datagrams.len();
        for sequence in 0..count {
            let datagram = samples(sequence, session.session_time(), &[cup]);
            session.send_datagram(mal, datagram);
        }
        session.client(ann).datagrams.len() - before
    };
    assert_eq!(send(&mut session, 7), 5);
    session.advance(Micros::from_millis(200));
    assert_eq!(send(&mut session, 3), 2);
    assert_eq!(session.stats().counters.datagrams_throttled, 3);
    assert_eq!(session.closed(mal), None);
    send(&mut session, 40);
    assert_eq!(session.closed(mal), Some(CloseCode::Flooding));
    assert_eq!(session.stats().cut_offs.flooding, 1);
}

#[test]
fn a_client_with_too_large_a_backlog_is_disconnected() {
    let limits = Limits {
        snapshot_bytes: RateLimit::new(0, MAX_FRAME_BYTES as u32),
        backlog_bytes_max: 300_000,
        ..Limits::DEFAULT
    };
    let mut session = TestSession::with(ServerConfig { limits, ..config() });
    let ann = session.join("Ann");
    let big = Value::PackedByteArray(vec![1; 16_000]);
    for counter in 1..=10 {
        let node = session.spawn(ann, counter);
        session.propose(ann, set(node, CONFIRMED, big.clone()));
    }
    let slow = session.join("Mal");
    let first = NodeId::spawned(session.player(ann), 1);
    for number in 2..22 {
        let other = Value::PackedByteArray(vec![number; 16_000]);
        session.propose(ann, set(first, CONFIRMED, other));
    }
    assert_eq!(session.closed(slow), Some(CloseCode::TooSlow));
    assert_eq!(session.stats().cut_offs.too_slow, 1);
    session.assert_same_world(&[ann]);
}

#[test]
fn paced_proposals_of_one_address_keep_their_order_and_delay_no_other_player() {
    let mut session = TestSession::new();
    let ann = session.join("Ann");
    let mal = session.join_from(Ipv4Addr::new(192, 0, 2, 1), "Mal");
    let [cup, can] = [ann, mal].map(|player| session.spawn(player, 1));
    let large = |number| Value::PackedByteArray(vec![number; 16_000]);
    for number in 1..=40 {
        session.propose(mal, set(can, CONFIRMED, large(number)));
    }
    session.propose(ann, set(cup, CONFIRMED, Value::Int(1)));
    let value = |session: &TestSession, node| {
        let world = session.world_of(ann);
        world
            .node(node)
            .unwrap()
            .property(CONFIRMED)
            .unwrap()
            .value()
            .clone()
    };
    assert_eq!(value(&session, cup), Value::Int(1));
    assert_ne!(value(&session, can), large(40), "all at once");
    session.advance(Micros::from_secs(2));
    assert_eq!(value(&session, can), large(40));
    assert_eq!(session.client(mal).rejected, []);
    session.assert_same_world(&[ann, mal]);
}
