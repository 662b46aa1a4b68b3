//! Tests how a session ends, and its statistics.

use crate::common::{
    authored_cup, connected, cup, game, give, ms,
    scripted::{OTHER, ScriptedServer, commit, events, spawn_cup, transaction},
};
use synced_client::{
    SessionConfig, command::SessionCommand, event::EndReason, limits::QUEUED_EVENTS_MAX,
};
use synced_protocol::{
    control::encode,
    id::{NodeId, PropertyId},
    link::{CloseCode, CloseReason, Event, Logic, Output},
    message::ClientMessage,
    mutation::{Lane, Mutation, PropertySpec},
    time::Micros,
    value::Value,
};

#[test]
fn a_disconnect_ends_the_session_if_reconnection_is_disabled() {
    let mut config = SessionConfig::new(game(), "ann");
    config.retry.reconnect = false;
    let mut script = ScriptedServer::up_with(config);
    script.close(CloseReason::TimedOut);
    assert_eq!(
        script.game.ended,
        Some(EndReason::Closed(CloseReason::TimedOut))
    );
}

#[test]
fn leaving_notifies_the_server_and_also_works_while_disconnected() {
    let mut script = ScriptedServer::up();
    script.session.command(script.now, SessionCommand::Leave);
    script.event(Event::Woken);
    assert_eq!(script.frames().len(), 1);
    assert_eq!(script.closed_with(), Some(CloseCode::Done));
    assert_eq!(script.game.ended, Some(EndReason::Left));
    assert_eq!(script.session.poll_deadline(), None);

    let mut script = ScriptedServer::new(SessionConfig::new(game(), "ann"));
    script.connect();
    script.outputs.clear();
    script.session.command(script.now, SessionCommand::Leave);
    script.event(Event::Woken);
    let leave = encode(&ClientMessage::Leave).unwrap();
    assert_eq!(
        script.frames(),
        [leave],
        "the leave message follows the hello"
    );
    assert_eq!(script.closed_with(), Some(CloseCode::Done));

    let mut script = ScriptedServer::up();
    script.close(CloseReason::TimedOut);
    script.session.command(script.now, SessionCommand::Leave);
    script.event(Event::Woken);
    assert_eq!(script.game.ended, Some(EndReason::Left));
}

#[test]
fn leaving_while_connecting_cancels_the_attempt_once() {
    let mut script = ScriptedServer::new(SessionConfig::new(game(), "ann"));
    let connection = script.requested_connection().unwrap();
    script.outputs.clear();
    script.session.command(script.now, SessionCommand::Leave);
    script.event(Event::Woken);
    script.event(connected(connection));
    let close = Output::Close {
        connection,
        code: CloseCode::Done,
    };
    assert_eq!(script.outputs, [close]);
    assert_eq!(script.game.ended, Some(EndReason::Left));
}

#[test]
fn a_game_that_reads_no_events_ends_the_session_with_a_reason() {
    let mut script = ScriptedServer::up();
    let node = NodeId::spawned(OTHER, 1);
    let mut spawn = cup(node, OTHER);
    spawn.properties = (0..64)
        .map(|index| PropertySpec {
            path: format!(":p{index}"),
            lane: Lane::Confirmed,
            value: Value::Nil,
        })
        .collect();
    script.send(&commit(11, transaction(OTHER, 1, Mutation::Spawn(spawn))));
    let all = || {
        (0..64)
            .map(|index| (PropertyId(index), Value::Nil))
            .collect()
    };
    let connection = script.connection();
    for index in 0..10_000 {
        let set = Mutation::SetProperties {
            node,
            properties: all(),
        };
        let message = commit(12 + index, transaction(OTHER, 2 + index, set));
        let bytes = encode(&message).unwrap();
        script
            .session
            .handle(script.now, Event::Frame { connection, bytes });
    }
    let limit = QUEUED_EVENTS_MAX;
    assert!(script.session.is_finished());
    assert!(script.session.queued_events() < limit + 200);
    let unread = events(&mut script.session);
    let reason = CloseReason::ByUs(CloseCode::TooSlow);
    let last = format!("{:?}", unread.last());
    assert_eq!(
        last,
        format!("Some(Ended({:?}))", EndReason::Closed(reason))
    );
}

#[test]
fn statistics_are_sent_every_second_and_at_the_end() {
    let mut script = ScriptedServer::up();
    let before = script.game.stats.counters.frames_received;
    script.send(&commit(11, spawn_cup(1)));
    assert_eq!(script.game.stats.counters.frames_received, before);
    script.now = script.now + Micros::from_secs(1);
    script.event(Event::Woken);
    assert_eq!(script.game.stats.counters.commits, 1);
    assert_eq!(script.game.stats.world.log_index, 11);
    script.now = script.now + ms(10);
    script.send(&commit(
        12,
        transaction(OTHER, 2, give(authored_cup().node, OTHER)),
    ));
    script.session.command(script.now, SessionCommand::Leave);
    script.event(Event::Woken);
    assert_eq!(script.game.stats.counters.commits, 2);
}
