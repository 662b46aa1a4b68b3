//! The live lane, from the players' view.

use crate::common::{TestSession, config, messages::*};
use bytes::Bytes;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{NodeId, PlayerId},
    input::{InputFrame, Precision},
    link::ConnectionId,
    live::{Datagram, Fit, LiveDatagram, LiveWriter, Loss, encode_ping},
    message::ClientMessage,
    mutation::{Access, Mutation, Policy, Spawn},
    time::Micros,
    value::Value,
};
use synced_server_core::config::{
    PACKET_INTERVAL_PER_PLAYER, SENDER_QUEUE_BYTES_MAX, UNPACED_PLAYERS_MAX,
};

/// Creates a session with three players. The first one owns a cup.
fn session() -> (TestSession, [ConnectionId; 3], NodeId) {
    let mut session = TestSession::new();
    let ids = ["Ann", "Bob", "Cid"].map(|name| session.join(name));
    let cup = session.spawn(ids[0], 1);
    (session, ids, cup)
}

/// All live datagrams that a client received.
fn received(
    session: &TestSession,
    id: ConnectionId,
) -> Vec<(PlayerId, HlcTimestamp, LiveDatagram<'_>)> {
    let datagrams = session.client(id).datagrams.iter();
    let down = datagrams.map(|bytes| match Datagram::decode(bytes).unwrap() {
        Datagram::Down { player, hlc, live } => (player, hlc, live),
        other => panic!("{other:?}"),
    });
    down.collect()
}

fn nodes(live: &LiveDatagram<'_>) -> Vec<NodeId> {
    live.blocks().map(|block| block.unwrap().node).collect()
}

/// All values that a client received.
fn values(session: &TestSession, id: ConnectionId) -> Vec<(NodeId, Value)> {
    let entries = session.client(id).values().into_iter();
    entries.map(|entry| (entry.node, entry.value)).collect()
}

#[test]
fn a_sample_is_relayed_at_once_with_the_leaders_timestamp() {
    let (mut session, [ann, bob, cid], cup) = session();
    let sent_at = session.session_time() - Micros(700);
    session.send_datagram(ann, samples(5, sent_at, &[cup]));
    session.send_datagram(ann, samples(6, sent_at, &[cup]));
    for id in [bob, cid] {
        let received = received(&session, id);
        let (player, hlc, live) = &received[0];
        assert_eq!(*player, session.player(ann));
        assert_eq!(hlc.physical(), session.session_time());
        assert_eq!((live.sequence, live.sent_at), (5, sent_at));
        assert_eq!(nodes(live), [cup]);
        assert!(received[1].1 > *hlc);
    }
    assert_eq!(session.client(ann).datagrams.len(), 0);
    let propagation = session.stats().propagation;
    assert_eq!(propagation.count, 2);
    assert!(propagation.max_us.abs_diff(700) <= 7, "{propagation:?}");
}

/// Creates a session that is large enough to pace packets, and returns two of its players. The
/// first one owns a cup.
fn crowd() -> (TestSession, [ConnectionId; 2], NodeId) {
    let mut session = TestSession::new();
    let ids: Vec<_> = (0..=UNPACED_PLAYERS_MAX)
        .map(|number| session.join(&format!("Player {number}")))
        .collect();
    let cup = session.spawn(ids[0], 1);
    (session, [ids[0], ids[1]], cup)
}

#[test]
fn with_many_players_datagrams_are_sent_in_batches() {
    let (mut session, [ann, bob], cup) = crowd();
    let batch_span = PACKET_INTERVAL_PER_PLAYER;
    let send = |session: &mut TestSession, sequence: u32| {
        let now = session.session_time();
        session.send_datagram(ann, samples(sequence, now, &[cup]));
        session.client(bob).datagrams.len()
    };
    assert_eq!(send(&mut session, 1), 1);
    assert_eq!([2, 3].map(|sequence| send(&mut session, sequence)), [1, 1]);
    session.advance(batch_span);
    let sequences: Vec<_> = received(&session, bob)
        .iter()
        .map(|(_, _, live)| live.sequence)
        .collect();
    assert_eq!(sequences, [1, 2, 3]);
    assert_eq!(send(&mut session, 4), 3, "the next round has begun");
    session.advance(batch_span);
    session.advance(batch_span);
    assert_eq!(send(&mut session, 5), 5, "none had begun");
}

#[test]
fn a_full_batch_is_sent_early() {
    let (mut session, [ann, bob], cup) = crowd();
    let now = session.session_time();

    let mut sent = 0;
    while session.client(bob).datagrams.len() <= 1 {
        sent += 1;
        session.send_datagram(ann, samples(sent, now, &[cup; 20]));
    }
    let bytes: usize = session.client(bob).datagrams[1..]
        .iter()
        .map(Bytes::len)
        .sum();
    assert!(
        (SENDER_QUEUE_BYTES_MAX..SENDER_QUEUE_BYTES_MAX + 1_200).contains(&bytes),
        "{bytes}"
    );
    assert_eq!(session.client(bob).datagrams.len(), sent as usize);
}

#[test]
fn all_receivers_share_one_copy() {
    let (mut session, [ann, bob, cid], cup) = session();
    let now = session.session_time();
    session.send_datagram(ann, samples(0, now, &[cup]));
    let at = |id| session.client(id).datagrams[0].as_ptr();
    assert_eq!(at(bob), at(cid));
}

#[test]
fn values_with_another_players_node_a_confirmed_property_or_invalid_numbers_are_rejected() {
    let (mut session, [ann, bob, cid], cup) = session();
    let bobs = session.spawn(bob, 1);
    let plate = session.spawn(ann, 2);
    let now = session.session_time();
    let blocks = [
        (cup, LIVE, Value::Int(1)),
        (bobs, LIVE, Value::Int(2)),
        (cup, CONFIRMED, Value::Int(3)),
        (cup, synced_protocol::id::PropertyId(9), Value::Int(4)),
        (NodeId(99), LIVE, Value::Int(5)),
        (cup, LIVE, Value::Vector3([f32::NAN, 0.0, 0.0])),
        (plate, LIVE, Value::Int(6)),
    ];
    session.send_datagram(ann, live(0, now, &blocks));
    assert_eq!(
        values(&session, cid),
        [(cup, Value::Int(1)), (plate, Value::Int(6))]
    );
    let counters = session.stats().counters;
    assert_eq!((counters.blocks_relayed, counters.blocks_refused), (2, 5));
    session.send_datagram(ann, live(1, now, &blocks[1..6]));
    assert_eq!(
        session.client(cid).datagrams.len(),
        1,
        "all blocks were removed"
    );
}

#[test]
fn input_is_relayed_unchanged_and_only_from_the_owner() {
    let (mut session, [ann, bob, cid], cup) = session();
    let now = session.session_time();
    let mut writer = LiveWriter::default();
    writer.begin(0, now);
    let frame = InputFrame {
        sampled_at: now,
        ..InputFrame::default()
    };
    assert_eq!(
        writer.input(cup, &[frame; 3], Precision::Fine),
        Fit::Written
    );
    session.send_datagram(bob, writer.bytes().to_vec());
    session.send_datagram(ann, writer.bytes().to_vec());
    let datagrams = &session.client(cid).datagrams;
    assert_eq!(datagrams.len(), 1);
    assert!(datagrams[0].ends_with(&writer.bytes()[1..]));
}

#[test]
fn only_the_new_owner_of_a_node_may_stream_it() {
    let (mut session, [ann, bob, cid], cup) = session();
    session.propose(ann, give(cup, session.player(bob)));
    for (id, number) in [(ann, 1), (bob, 2)] {
        let value = [(cup, LIVE, Value::Int(number))];
        session.send_datagram(id, live(0, session.session_time(), &value));
    }
    assert_eq!(values(&session, cid), [(cup, Value::Int(2))]);
}

#[test]
fn an_owner_without_write_access_cannot_stream() {
    let (mut session, [ann, bob, _], _) = session();
    let spawn = instance(session.player(ann), 2);
    let policy = Policy {
        write: Access::Server,
        ..spawn.policy
    };
    let node = spawn.node;
    session.propose(ann, Mutation::Spawn(Spawn { policy, ..spawn }));
    let datagram = live(0, session.session_time(), &[(node, LIVE, Value::Int(1))]);
    session.send_datagram(ann, datagram);
    assert_eq!(session.client(bob).datagrams.len(), 0);
}

#[test]
fn a_datagram_from_too_far_in_the_future_is_dropped_and_counted() {
    let (mut session, [ann, bob, _], cup) = session();
    let latest = session.session_time() + config().clock_offset_max;
    let value = [(cup, LIVE, Value::Int(1))];
    session.send_datagram(ann, live(0, latest + Micros(1), &value));
    assert_eq!(session.client(bob).datagrams.len(), 0);
    assert_eq!(session.stats().counters.datagrams_ahead, 1);
    session.send_datagram(ann, live(1, latest, &value));
    assert_eq!(session.client(bob).datagrams.len(), 1);
}

#[test]
fn a_ping_is_answered_at_once_even_before_the_handshake() {
    let (mut session, [ann, ..], _) = session();
    let stranger = session.connect();
    for id in [ann, stranger] {
        session.send_datagram(id, encode_ping(Micros(123), Loss::NONE).to_vec());
        let bytes = &session.client(id).datagrams[0];
        let Datagram::Pong(pong) = Datagram::decode(bytes).unwrap() else {
            panic!("{bytes:?}");
        };
        assert_eq!(pong.ping_sent_at, Micros(123));
        assert_eq!(pong.received_at, session.session_time());
        assert_eq!(pong.sent_at, session.session_time());
    }
}

#[test]
fn live_values_of_clients_that_have_not_joined_are_ignored() {
    let (mut session, [ann, ..], cup) = session();
    let stranger = session.connect();
    let datagram = live(0, session.session_time(), &[(cup, LIVE, Value::Int(1))]);
    session.send_datagram(stranger, datagram);
    assert_eq!(session.client(ann).datagrams.len(), 0);
    assert_eq!(session.closed(stranger), None);
}

fn interest(node: NodeId, wanted: bool) -> ClientMessage {
    ClientMessage::Interest { node, wanted }
}

#[test]
fn unsubscribed_nodes_are_filtered_for_that_player_only() {
    let (mut session, [ann, bob, cid], cup) = session();
    let plate = session.spawn(ann, 2);
    let now = session.session_time();
    let both = [cup, plate];
    session.send(bob, &interest(cup, false));
    session.send_datagram(ann, samples(0, now, &both));
    session.send_datagram(ann, samples(1, now, &both[..1]));
    session.send_datagram(ann, samples(2, now, &both[1..]));
    session.send(bob, &interest(cup, true));
    session.send_datagram(ann, samples(3, now, &both));
    let entries = |id| -> Vec<_> {
        let received = received(&session, id).into_iter();
        received
            .map(|(_, hlc, live)| (hlc, live.sequence, nodes(&live).len()))
            .collect()
    };
    let (all, wanted) = (entries(cid), entries(bob));
    assert_eq!(
        all.iter().map(|(_, s, n)| (*s, *n)).collect::<Vec<_>>(),
        [(0, 2), (1, 1), (2, 1), (3, 2)]
    );
    assert_eq!(wanted, [(all[0].0, 0, 1), all[2], all[3]]);
    assert_eq!(nodes(&received(&session, bob)[0].2), [plate]);

    session.send(bob, &interest(plate, false));
    session.send_datagram(
        ann,
        live(0, now, &both.map(|node| (node, LIVE, Value::Nil))),
    );
    assert_eq!(values(&session, bob), [(cup, Value::Nil)]);
    assert_eq!(values(&session, cid).len(), 2);
}

#[test]
fn receivers_share_one_copy_unless_it_has_unsubscribed_nodes() {
    let (mut session, [ann, bob, cid], cup) = session();
    session.send(bob, &interest(NodeId(99), false));
    let now = session.session_time();
    session.send_datagram(ann, samples(0, now, &[cup]));
    let at = |id| session.client(id).datagrams[0].as_ptr();
    assert_eq!(at(bob), at(cid));
}

#[test]
fn a_reconnect_resets_subscriptions() {
    let (mut session, [ann, bob, _], cup) = session();
    session.send(bob, &interest(cup, false));
    session.disconnect(bob);
    let bob = session.reconnect(bob);
    let now = session.session_time();
    session.send_datagram(ann, live(0, now, &[(cup, LIVE, Value::Int(3))]));
    assert_eq!(session.client(bob).datagrams.len(), 1);
}

/// The live values that a player who joins now receives.
fn late_joiners_values(session: &mut TestSession) -> Vec<(NodeId, Micros, Value)> {
    let id = session.join("Late");
    let live = session.client(id).live.clone();
    session.disconnect(id);
    live.into_iter()
        .map(|entry| (entry.node, entry.stamp, entry.value))
        .collect()
}

#[test]
fn a_late_joiner_gets_the_newest_live_values() {
    let (mut session, [ann, ..], cup) = session();
    let now = session.session_time();
    let older = now - Micros(10);
    session.send_datagram(ann, live(1, now, &[(cup, LIVE, Value::Int(2))]));
    session.send_datagram(ann, live(0, older, &[(cup, LIVE, Value::Int(1))]));
    assert_eq!(
        late_joiners_values(&mut session),
        [(cup, now, Value::Int(2))]
    );
}

#[test]
fn a_committed_value_replaces_older_live_ones() {
    let (mut session, [ann, ..], cup) = session();
    let before = session.session_time();
    session.send_datagram(ann, live(0, before, &[(cup, LIVE, Value::Int(1))]));
    session.advance(Micros(1_000));
    session.propose(ann, set(cup, LIVE, Value::Int(2)));
    assert_eq!(late_joiners_values(&mut session), []);
    let late = live(1, before + Micros(500), &[(cup, LIVE, Value::Int(1))]);
    session.send_datagram(ann, late);
    assert_eq!(late_joiners_values(&mut session), []);
    let after = session.session_time() + Micros(1);
    session.send_datagram(ann, live(2, after, &[(cup, LIVE, Value::Int(3))]));
    assert_eq!(
        late_joiners_values(&mut session),
        [(cup, after, Value::Int(3))]
    );
}

#[test]
fn the_live_values_of_a_despawned_node_are_removed() {
    let (mut session, [ann, ..], cup) = session();
    let other = session.spawn(ann, 2);
    let now = session.session_time();
    let values = [cup, other].map(|node| (node, LIVE, Value::Int(1)));
    session.send_datagram(ann, live(0, now, &values));
    session.propose(ann, despawn(cup));
    assert_eq!(
        late_joiners_values(&mut session),
        [(other, now, Value::Int(1))]
    );
}
