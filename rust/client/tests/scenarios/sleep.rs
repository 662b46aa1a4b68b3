//! A game that is suspended, and the guests of one.

use std::assert_matches;

use synced_client::{SessionConfig, command::SessionCommand, event::EndReason};
use synced_protocol::{
    control::encode,
    link::{CloseCode, CloseReason, Event, Measurement},
    message::{ClientMessage, ServerMessage},
    presence::{Presence, RESUME_GRACE},
    time::Micros,
};

use crate::common::{
    authored_cup, connected, game, ms, paint,
    scripted::{ME, OTHER, ScriptedServer, snapshot, welcome},
};

fn set_suspended(script: &mut ScriptedServer, is_suspended: bool) {
    let command = SessionCommand::SetSuspended(is_suspended);
    script.session.command(script.now, command);
    script.event(Event::Woken);
}

/// Returns the session of a guest, whose hosting game has this presence.
fn guest(presence: Presence) -> ScriptedServer {
    let mut script = ScriptedServer::new(SessionConfig::new(game(), "ann"));
    let mut world = snapshot(10);
    world.host = OTHER;
    (world.players[1].hosts, world.players[1].presence) = (true, presence);
    script.connect();
    script.send_first(&ServerMessage::Welcome(welcome(ME, 10)));
    script.send(&ServerMessage::Snapshot(world));
    script
}

#[test]
fn a_suspended_game_says_so_last_and_is_silent_until_it_wakes() {
    let mut script = ScriptedServer::up();
    script.propose(1, paint(authored_cup().node, 1));
    set_suspended(&mut script, true);
    let last = script.frames().pop();
    assert_eq!(last, encode(&ClientMessage::Suspend).ok());
    assert_eq!(script.closed_with(), Some(CloseCode::Suspended));

    script.outputs.clear();
    script.advance(RESUME_GRACE + RESUME_GRACE);
    assert_eq!((script.outputs.len(), &script.game.ended), (0, &None));
    set_suspended(&mut script, false);
    script.advance(Micros::ZERO);
    assert!(script.connect().resume.is_some());
}

#[test]
fn a_game_that_finds_that_it_has_slept_replaces_its_connection_at_once() {
    let mut script = ScriptedServer::up();
    script.event(Event::Measured(Measurement::Slept));
    script.advance(Micros::ZERO);
    assert!(script.connect().resume.is_some());
}

#[test]
fn a_guest_waits_longer_for_a_hosting_game_that_has_announced_its_sleep() {
    // The transport reports a silent host after three more seconds.
    for (presence, wait) in [
        (Presence::Present, ms(12_000)),
        (Presence::Absent, RESUME_GRACE),
    ] {
        let mut script = guest(presence);
        script.close(CloseReason::TimedOut);
        script.advance(wait - ms(2_000));
        script.outputs.clear();
        script.advance(ms(1_000));
        assert!(script.requested_connection().is_some(), "{presence:?}");
        assert_eq!(script.game.ended, None);
        script.advance(ms(2_000));
        assert_matches!(script.game.ended, Some(EndReason::Closed(_)));
    }
}

#[test]
fn a_guest_who_has_slept_waits_as_if_it_had_heard_an_announcement() {
    let mut script = guest(Presence::Present);
    set_suspended(&mut script, true);
    set_suspended(&mut script, false);
    script.advance(RESUME_GRACE - ms(2_000));
    assert_eq!(script.game.ended, None);
}

#[test]
fn a_suspension_that_ends_in_the_same_turn_still_replaces_the_connection() {
    let mut script = ScriptedServer::up();
    let suspend = SessionCommand::SetSuspended(true);
    script.session.command(script.now, suspend);
    set_suspended(&mut script, false);
    assert_eq!(script.closed_with(), Some(CloseCode::Suspended));
    assert!(script.connect().resume.is_some());
}

#[test]
fn a_suspended_game_connects_to_say_that_it_leaves() {
    for is_reachable in [true, false] {
        let mut script = ScriptedServer::up();
        set_suspended(&mut script, true);
        script.outputs.clear();
        script.session.command(script.now, SessionCommand::Leave);
        script.advance(Micros::ZERO);
        if is_reachable {
            script.event(connected(script.requested_connection().unwrap()));
        }
        script.advance(ms(1_000));
        let has_told = script.frames().pop() == encode(&ClientMessage::Leave).ok();
        assert_eq!(
            (has_told, script.game.ended),
            (is_reachable, Some(EndReason::Left))
        );
    }
}
