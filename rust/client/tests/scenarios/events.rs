//! Tests which events commits and datagrams cause.

use crate::common::{
    COLOUR, POSE, authored_cup, cup, give, ms, paint,
    scripted::{ME, OTHER, ScriptedServer, events, spawn_cup, transaction},
    under,
};
use bytes::Bytes;
use synced_client::{event::SessionEvent, limits::QUEUED_EVENTS_LIVE_MAX};
use synced_protocol::{
    control::encode,
    id::{LogIndex, NodeId, PlayerId},
    link::{Event, Logic},
    live::{Loss, encode_ping},
    message::{Change, FinalValue},
    mutation::{Mutation, OnOwnerLeft, Transaction},
    time::Micros,
    value::Value,
};
use synced_testbed::builders::values_datagram;

#[test]
fn every_step_of_a_transaction_emits_events_even_if_a_later_step_undoes_it() {
    let mut script = ScriptedServer::up();
    let [mug, tray] = [1, 2].map(|counter| NodeId::spawned(OTHER, counter));
    let steps = Transaction {
        guards: Vec::new(),
        steps: vec![
            Mutation::Spawn(cup(mug, OTHER)),
            Mutation::Spawn(cup(tray, OTHER)),
            Mutation::Reparent {
                node: mug,
                parent: under(tray),
            },
            paint(mug, 1),
            paint(mug, 2),
            give(tray, OTHER),
            give(tray, ME),
            Mutation::Despawn { node: mug },
        ],
    };
    script.send(&script.results(11, transaction(OTHER, 1, steps)));
    assert_eq!(script.closed_with(), None);
    script.game.assert_equals(script.session.world().unwrap());
    assert_eq!(script.game.nodes[&tray].owner, ME);
}

#[test]
fn a_transfer_to_the_current_owner_causes_no_event() {
    let mut script = ScriptedServer::up();
    let [mug, tray] = [1, 2].map(|counter| NodeId::spawned(OTHER, counter));
    let steps = Transaction {
        guards: Vec::new(),
        steps: vec![
            Mutation::Spawn(cup(mug, OTHER)),
            Mutation::Spawn(cup(tray, OTHER)),
            give(mug, OTHER),
            paint(tray, 1),
            give(tray, ME),
        ],
    };
    let message = script.results(11, transaction(OTHER, 1, steps));
    let (connection, bytes) = (script.connection(), encode(&message).unwrap());
    script
        .session
        .handle(script.now, Event::Frame { connection, bytes });
    let events = events(&mut script.session);
    let index = |wanted: fn(&SessionEvent) -> bool| events.iter().position(wanted).unwrap();
    let painted = index(|event| matches!(event, SessionEvent::PropertySet { .. }));
    let given = index(|event| matches!(event, SessionEvent::OwnerChanged { .. }));
    assert!(painted < given, "{events:?}");
}

/// Returns a live datagram with one value, as a server relays it.
fn relayed(player: PlayerId, sequence: u32, node: NodeId, stamp: Micros) -> Bytes {
    values_datagram(player, sequence, stamp, &[(node, POSE, Value::Nil)])
}

#[test]
fn own_datagrams_are_ignored_and_invalid_ones_are_counted() {
    let mut script = ScriptedServer::up();
    let node = NodeId::spawned(ME, 1);
    script.propose(1, Mutation::Spawn(cup(node, ME)));
    let change = transaction(ME, 1, Mutation::Spawn(cup(node, ME)));
    script.send(&script.results(11, change));
    script.datagram(relayed(ME, 0, node, ms(1)));
    assert!(script.game.live.is_empty());
    script.datagram(encode_ping(ms(1), Loss::NONE).to_vec());
    script.datagram(b"garbage".to_vec());
    script.now = script.now + Micros::from_secs(1);
    script.event(Event::Woken);
    let counters = script.game.stats.counters;
    assert_eq!(
        (counters.live_foreign, counters.datagrams_malformed),
        (1, 2)
    );
    assert_eq!(
        script.closed_with(),
        None,
        "a malformed datagram does not close the connection"
    );
}

#[test]
fn unread_live_values_do_not_accumulate() {
    let mut script = ScriptedServer::up();
    script.send(&script.results(11, spawn_cup(1)));
    let node = authored_cup().node;
    script.send(&script.results(12, transaction(OTHER, 2, give(node, OTHER))));
    let connection = script.connection();
    let count = 2 * QUEUED_EVENTS_LIVE_MAX as u64;
    for number in 0..count {
        let bytes = relayed(OTHER, number as u32, node, ms(number));
        script
            .session
            .handle(script.now, Event::Datagram { connection, bytes });
    }
    let waiting = script.session.queued_events();
    assert!(waiting <= QUEUED_EVENTS_LIVE_MAX + 1, "{waiting}");
    script.now = script.now + Micros::from_secs(1);
    script.event(Event::Woken);
    assert_eq!(script.game.stats.counters.live_received, count);
    let unread = script.game.stats.counters.live_unread;
    assert_eq!(
        unread as usize + script.game.live_values_received,
        count as usize
    );
}

#[test]
fn when_a_player_leaves_each_nodes_policy_is_applied() {
    let mut script = ScriptedServer::up();
    let [tray, mug] = [1, 2].map(|counter| NodeId::spawned(OTHER, counter));
    let mut gone = cup(tray, OTHER);
    gone.policy.on_owner_left = OnOwnerLeft::Despawn;
    let mut child = cup(mug, OTHER);
    child.parent = under(tray);
    let spawns = [gone, child, cup(NodeId::spawned(OTHER, 3), OTHER)];
    for (index, spawn) in (0..).zip(spawns) {
        let change = transaction(OTHER, 1 + index, Mutation::Spawn(spawn));
        script.send(&script.results(11 + index, change));
    }
    script.send(&script.results(20, Change::PlayerLeft { player: OTHER }));
    assert_eq!(script.closed_with(), None);
    script.game.assert_equals(script.session.world().unwrap());
    assert_eq!(script.game.nodes.len(), 1);
}

#[test]
fn final_values_are_reported_as_property_changes_unless_skipped() {
    let mut script = ScriptedServer::up();
    let [mug, tray] = [1, 2].map(|counter| NodeId::spawned(OTHER, counter));
    for (index, node) in (0..).zip([mug, tray]) {
        let change = transaction(OTHER, 1 + index, Mutation::Spawn(cup(node, OTHER)));
        script.send(&script.results(11 + index, change));
    }
    script.datagram(relayed(OTHER, 0, mug, ms(1)));
    let value = |node, property, number| FinalValue {
        node,
        property,
        newer_than: LogIndex(12),
        value: Value::Int(number),
    };
    let values = vec![
        value(mug, COLOUR, 1),
        value(mug, POSE, 2),
        value(authored_cup().node, POSE, 3),
        value(tray, POSE, 4),
    ];
    let player = OTHER;
    script.send(&script.results(13, Change::FinalValues { player, values }));
    script.send(&script.results(14, Change::PlayerLeft { player }));
    assert_eq!(script.closed_with(), None);
    script.game.assert_equals(script.session.world().unwrap());
    for (node, number) in [(mug, 2), (tray, 4)] {
        let values = &script.game.nodes[&node].values;
        assert_eq!(values[0].0, Value::Int(0));
        assert_eq!(values[1], (Value::Int(number), LogIndex(13)));
    }
    let ends = script.game.commits.iter().map(|end| end.log_index.0);
    assert!(ends.rev().take(2).eq([14, 13]));
}
