//! Tests that each component that stores data from a hostile server stays within its own limit.

use std::assert_matches;

use allocation_counter::measure;
use synced_client::{
    SessionConfig,
    event::{EndReason, SessionEvent},
    limits::{
        EVENT_RING_MEMORY_MAX, LIVE_HEAP_MEMORY_MAX, QUEUED_EVENTS_LIVE_MEMORY_MAX,
        QUEUED_EVENTS_MEMORY_MAX, REMOTE_PLAYERS_MAX, SNAPSHOT_LIVE_MEMORY_MAX,
    },
    session_channel,
};
use synced_protocol::{
    control::encode,
    hlc::HlcTimestamp,
    id::{LogIndex, NodeId, PlayerId},
    limits::MAX_WORLD_MEMORY_BYTES,
    link::{CloseCode, CloseReason, Event, Logic},
    live::relay_header,
    message::{LiveEntry, NodeEntry, PlayerEntry, ServerMessage, SnapshotPart},
    mutation::{Mutation, Receivers},
    value::Value,
};
use synced_testbed::builders::values_datagram;

use crate::common::{
    POSE, authored_cup, cup, game, ms,
    scripted::{
        ME, OTHER, ScriptedServer, commit, events, snapshot, spawn_cup, transaction, welcome,
    },
};

/// Returns a value that costs 296 bytes of memory per encoded byte.
fn dictionaries(count: usize) -> Value {
    Value::Array(vec![Value::Dictionary(Vec::new()); count])
}

/// Returns a generator of frame events, each with a call whose argument costs 512 KiB.
fn large_call(script: &ScriptedServer) -> impl Fn(u64) -> Event + use<> {
    let connection = script.connection();
    move |number| {
        let call = Mutation::Call {
            node: authored_cup().node,
            method: "say".to_owned(),
            arguments: vec![dictionaries(880)],
            receivers: Receivers::Everyone,
        };
        let message = commit(12 + number, transaction(OTHER, 2 + number, call));
        let bytes = encode(&message).unwrap();
        Event::Frame { connection, bytes }
    }
}

fn with_cup() -> ScriptedServer {
    let mut script = ScriptedServer::up();
    script.send(&commit(11, spawn_cup(1)));
    script
}

/// Passes a live value to the session, but does not read its events.
fn stream(script: &mut ScriptedServer, player: PlayerId, node: NodeId, step: u64, value: &Value) {
    let bytes = values_datagram(
        player,
        step as u32,
        ms(step),
        &[(node, POSE, value.clone())],
    );
    let connection = script.connection();
    let datagram = Event::Datagram { connection, bytes };
    script.session.handle(script.now, datagram);
}

fn live_values(script: &mut ScriptedServer) -> usize {
    let is_live = |event: &&SessionEvent| matches!(event, SessionEvent::LiveValue { .. });
    events(&mut script.session).iter().filter(is_live).count()
}

/// A session that has been welcomed and waits for its snapshot.
fn joining() -> ScriptedServer {
    let mut script = ScriptedServer::new(SessionConfig::new(game(), "ann"));
    script.connect();
    script.send_first(&ServerMessage::Welcome(welcome(ME, 10)));
    script
}

#[test]
fn the_session_ends_when_unread_events_exceed_the_memory_limit() {
    let mut script = with_cup();
    let call = large_call(&script);
    let fitting = (QUEUED_EVENTS_MEMORY_MAX / dictionaries(880).memory_bytes()) as u64;
    for number in 0..=fitting {
        assert!(number > fitting - 2 || !script.session.is_finished());
        script.session.handle(script.now, call(number));
    }
    let too_slow = EndReason::Closed(CloseReason::ByUs(CloseCode::TooSlow));
    let last = events(&mut script.session).pop();
    assert_matches!(last, Some(SessionEvent::Ended(reason)) if reason == too_slow);
}

#[test]
fn the_event_ring_buffer_holds_only_a_few_large_events_at_a_time() {
    let script = with_cup();
    let (call, now) = (large_call(&script), script.now);
    let (mut channel, mut network) = session_channel(script.session, || {});
    (0..40).for_each(|number| network.handle(now, call(number)));
    let batches = [(); 3].map(|()| {
        let events = std::iter::from_fn(|| channel.next_event());
        let calls = events.filter(|event| matches!(event, SessionEvent::Called(_)));
        let count = calls.count();
        network.handle(now, Event::Woken);
        count
    });
    let fitting = EVENT_RING_MEMORY_MAX / dictionaries(880).memory_bytes();
    assert_eq!(batches, [fitting, fitting, 40 - 2 * fitting]);
}

#[test]
fn a_snapshot_is_refused_if_its_world_or_live_values_exceed_the_memory_limit() {
    let node = |counter| {
        let mut spawn = cup(NodeId::spawned(OTHER, counter), PlayerId::SERVER);
        spawn.properties[0].value = dictionaries(880);
        NodeEntry {
            last_toucher: Default::default(),
            spawn,
            versions: vec![LogIndex(1); 2],
            simulator: Default::default(),
            moved_from: None,
            audience: None,
            location: None,
            attachment: None,
            is_gift: false,
            round: Default::default(),
        }
    };
    let live = LiveEntry {
        node: NodeId(1),
        property: POSE,
        stamp: ms(1),
        value: dictionaries(880),
    };
    for (is_live, limit) in [
        (false, MAX_WORLD_MEMORY_BYTES),
        (true, SNAPSHOT_LIVE_MEMORY_MAX),
    ] {
        let mut script = joining();
        let refused_at = (1..200).find(|counter| {
            let mut part = SnapshotPart {
                players: Vec::new(),
                last: false,
                ..snapshot(10)
            };
            if is_live {
                part.live.push(live.clone());
            } else {
                part.nodes.push(node(*counter));
            }
            script.send(&ServerMessage::Snapshot(part));
            script.closed_with() == Some(CloseCode::Malformed)
        });
        let parts = refused_at.unwrap() as usize;
        assert!(parts.abs_diff(limit / live.memory_bytes()) <= 1, "{parts}");
    }
}

#[test]
fn large_live_values_are_limited_both_in_the_queue_and_in_total() {
    let mut script = ScriptedServer::up();
    let value = dictionaries(27);
    let fitting = LIVE_HEAP_MEMORY_MAX / value.memory_bytes();
    let nodes: Vec<_> = (1..=fitting as u32 + 1)
        .map(|n| NodeId::spawned(OTHER, n))
        .collect();
    for (seq, node) in (1..).zip(&nodes) {
        let spawn = Mutation::Spawn(cup(*node, OTHER));
        script.send(&commit(10 + seq, transaction(OTHER, seq, spawn)));
    }
    (1..2_000).for_each(|step| stream(&mut script, OTHER, nodes[0], step, &value));
    let queued = live_values(&mut script);
    assert!(queued * value.memory_bytes() <= QUEUED_EVENTS_LIVE_MEMORY_MAX + 16_384);
    assert!(queued > 1_000 && !script.session.is_finished());

    let is_delivered = |script: &mut ScriptedServer, node, step, value: &Value| {
        stream(script, OTHER, node, step, value);
        live_values(script) == 1
    };
    let delivered = nodes
        .iter()
        .filter(|node| is_delivered(&mut script, **node, 3_000, &value));
    assert_eq!(delivered.count(), fitting);
    let last = nodes[fitting];
    assert!(is_delivered(&mut script, last, 3_001, &Value::Int(1)));
    let despawn = Mutation::Despawn { node: nodes[0] };
    script.send(&commit(9_000, transaction(OTHER, 9_000, despawn)));
    assert!(is_delivered(&mut script, last, 3_002, &value));
}

#[test]
fn thousands_of_streaming_players_take_no_more_memory_than_a_thousand() {
    let mut script = joining();
    let players: Vec<_> = (100..100 + 3 * REMOTE_PLAYERS_MAX as u32)
        .map(PlayerId)
        .collect();
    let mut part = snapshot(10);
    part.players
        .extend(players.iter().map(|player| PlayerEntry {
            player: *player,
            name: String::new(),
            hosts: false,
            roles: Vec::new(),
            host_rights: false,
            identity: None,
            team: Default::default(),
            returns: 0,
            is_muted: false,
            presence: Default::default(),
            whereabouts: None,
        }));
    script.send(&ServerMessage::Snapshot(part));
    let mut held_by = |players: &[PlayerId]| {
        let send = |player: &PlayerId| {
            // A datagram of trackers that has no blocks.
            let header = relay_header(*player, HlcTimestamp::ZERO);
            let (connection, bytes) =
                (script.connection(), [&header[..], &[0; 12]].concat().into());
            script
                .session
                .handle(script.now, Event::Datagram { connection, bytes });
        };
        measure(|| players.iter().for_each(send)).bytes_current
    };
    let (first, further) = players.split_at(REMOTE_PLAYERS_MAX);
    let (first, further) = (held_by(first), held_by(further));
    assert!(
        first < 32 << 20 && further < first / 100,
        "{first}, {further}"
    );
}
