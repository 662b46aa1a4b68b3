//! Tests the channel between the game's and the network's thread.

use std::{
    assert_matches,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use crate::common::{
    cup, game, give,
    network::{GOOD, Network},
    paint,
};
use synced_client::{
    NetworkSession, Session, SessionChannel, SessionConfig,
    event::{EndReason, SessionEvent},
    limits::{COMMAND_RING, EVENT_RETRY, EVENT_RING},
    session_channel,
};
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    link::{Event, Logic},
    message::JoinKey,
    mutation::{Mutation, Receivers},
    time::Micros,
};

const NOW: Micros = Micros::from_secs(1);

fn channel_pair() -> (SessionChannel, NetworkSession, Arc<AtomicUsize>) {
    let wakes = Arc::new(AtomicUsize::new(0));
    let count = wakes.clone();
    let session = Session::new(SessionConfig::new(game(), "ann"), JoinKey([1; 16]), 1);
    let (channel, session) = session_channel(session, move || {
        count.fetch_add(1, Ordering::Relaxed);
    });
    (channel, session, wakes)
}

/// Reads all events.
fn read(channel: &mut SessionChannel) -> Vec<SessionEvent> {
    std::iter::from_fn(|| channel.next_event()).collect()
}

#[test]
fn a_flush_wakes_the_network_thread_once_and_only_for_new_commands() {
    let (mut channel, _session, wakes) = channel_pair();
    channel.flush();
    assert_eq!(wakes.load(Ordering::Relaxed), 0);
    for colour in 0..10 {
        channel.propose(paint(NodeId(1), colour));
    }
    channel.flush();
    channel.flush();
    assert_eq!(wakes.load(Ordering::Relaxed), 1);
}

#[test]
fn dropping_the_game_side_of_the_channel_leaves_the_session() {
    let mut net = Network::new(GOOD, 3);
    let [ann, _] = net.joined(["ann", "bob"]);
    let (other, _, _) = channel_pair();
    drop(std::mem::replace(&mut net.client_mut(0).channel, other));
    net.run_for(Micros::from_secs(2));
    assert!(net.client(0).session.is_finished());
    assert!(net.server_world().player(ann).is_none());
    assert!(!net.client(1).game.players.contains_key(&ann));
}

#[test]
fn peeking_shows_the_next_events_and_leaves_them_queued() {
    let mut net = Network::new(GOOD, 1);
    let [ann] = net.joined(["ann"]);
    let node = NodeId::spawned(ann, 1);
    net.client_mut(0).reads = false;
    net.client_mut(0)
        .channel
        .propose(Mutation::Spawn(cup(node, ann)));
    net.client_mut(0).channel.propose(paint(node, 1));
    net.run_for(Micros::from_millis(200));
    let channel = &mut net.client_mut(0).channel;
    while !matches!(channel.next_event().unwrap(), SessionEvent::Spawned(_)) {}
    let mut seen = Vec::new();
    channel.peek(2, |event| seen.push(format!("{event:?}")));
    let next = [(); 2].map(|()| format!("{:?}", channel.next_event().unwrap()));
    assert_eq!(seen, next);
}

#[test]
fn both_ends_can_be_sent_to_other_threads() {
    fn assert_send<T: Send>(_: &T) {}
    let (channel, session, _) = channel_pair();
    assert_send(&channel);
    assert_send(&session);
}

#[test]
fn commands_that_overflow_the_ring_buffer_arrive_in_order() {
    let mut net = Network::new(GOOD, 1);
    let [ann] = net.joined(["ann"]);
    let count = COMMAND_RING as u64 + 500;
    let channel = &mut net.client_mut(0).channel;
    let seqs: Vec<_> = (1..=count)
        .map(|counter| {
            let node = NodeId::spawned(ann, counter as u32);
            channel.propose(Mutation::Spawn(cup(node, ann)))
        })
        .collect();
    assert_eq!(seqs, (1..=count).map(ClientSeq).collect::<Vec<_>>());
    net.run_for(Micros::from_secs(5));
    assert_eq!(net.server_world().nodes().len() as u64, count);
    let own: Vec<_> = net
        .client(0)
        .game
        .commits
        .iter()
        .filter_map(|end| end.own)
        .collect();
    assert_eq!(own, seqs);
}

#[test]
fn a_game_that_pauses_misses_no_commit_and_catches_up() {
    let mut net = Network::new(GOOD, 2);
    let [ann, _] = net.joined(["ann", "bob"]);
    net.client_mut(1).reads = false;
    let node = NodeId::spawned(ann, 1);
    net.client_mut(0)
        .channel
        .propose(Mutation::Spawn(cup(node, ann)));
    for colour in 0..3 * EVENT_RING as i64 {
        net.client_mut(0).channel.propose(paint(node, colour));
        if colour % 400 == 0 {
            net.run_for(Micros::from_secs(1));
        }
    }
    net.run_for(Micros::from_secs(10));
    assert!(net.client(1).session.session().queued_events() > EVENT_RING);
    net.client_mut(1).reads = true;
    net.run_for(Micros::from_secs(1));
    net.assert_all_agree();
}

#[test]
fn events_that_overflow_the_ring_buffer_are_retried_without_a_wake_up() {
    let (mut channel, mut session, _) = channel_pair();
    let rejected = |channel: &mut SessionChannel| {
        let huge = synced_protocol::value::Value::PackedByteArray(vec![0; 140_000]);
        channel.propose(Mutation::Call {
            node: NodeId(1),
            method: "eat".into(),
            arguments: vec![huge],
            receivers: Receivers::Everyone,
        });
    };
    for _ in 0..EVENT_RING + 10 {
        rejected(&mut channel);
        channel.flush();
        session.handle(NOW, Event::Woken);
    }
    assert_eq!(session.poll_deadline(), Some(NOW + EVENT_RETRY));
    let first = read(&mut channel).len();
    assert_eq!(first, EVENT_RING);
    session.handle(NOW + EVENT_RETRY, Event::Woken);
    let numbers: Vec<_> = read(&mut channel)
        .into_iter()
        .filter_map(|event| match event {
            SessionEvent::Rejected { seq, .. } => Some(seq.0),
            _ => None,
        })
        .collect();
    assert_eq!(numbers.last(), Some(&(EVENT_RING as u64 + 10)));
    assert!(numbers.is_sorted());
}

#[test]
fn the_driver_runs_until_the_game_reads_the_last_event_or_drops_the_channel() {
    let (mut channel, mut session, _) = channel_pair();
    for _ in 0..EVENT_RING {
        channel.propose(Mutation::Call {
            node: NodeId(1),
            method: "eat".into(),
            arguments: vec![synced_protocol::value::Value::PackedByteArray(vec![
                0;
                140_000
            ])],
            receivers: Receivers::Everyone,
        });
        channel.flush();
        session.handle(NOW, Event::Woken);
    }
    channel.leave();
    channel.flush();
    session.handle(NOW, Event::Woken);
    assert!(session.session().is_finished() && !session.is_finished());
    let last = read(&mut channel).pop();
    assert!(!matches!(last, Some(SessionEvent::Ended(_))));
    session.handle(NOW, Event::Woken);
    assert!(session.is_finished());
    let last = read(&mut channel).pop();
    assert_matches!(last, Some(SessionEvent::Ended(EndReason::Left)));
    drop(session);
    assert!(channel.is_abandoned());
    channel.propose(give(NodeId(1), PlayerId(1)));
}
