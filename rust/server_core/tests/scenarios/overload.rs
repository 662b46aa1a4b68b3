//! A server that cannot keep up admits no more players.

use synced_protocol::{
    link::{Event, Measurement},
    message::{ClientMessage, Refusal},
};

use crate::common::TestSession;

/// Reports a load as the driver does, ten times per second.
fn report_load(session: &mut TestSession, busy_percent: u8, seconds: u32) {
    for _ in 0..10 * seconds {
        session.handle(Event::Measured(Measurement::Load { busy_percent }));
    }
}

fn refusal(session: &mut TestSession, address: [u8; 4]) -> Option<Refusal> {
    let id = session.join_from(address, "Bob");
    session.client(id).refused.clone()
}

#[test]
fn new_players_are_refused_only_while_a_long_overload_lasts() {
    let mut session = TestSession::new();
    report_load(&mut session, 100, 5);
    assert_eq!(refusal(&mut session, [192, 0, 2, 1]), None);
    report_load(&mut session, 100, 5);
    let refused = refusal(&mut session, [192, 0, 2, 2]);
    assert_eq!(refused, Some(Refusal::Overloaded));
    assert_eq!(refusal(&mut session, [127, 0, 0, 1]), None);
    report_load(&mut session, 70, 1);
    assert_eq!(refusal(&mut session, [192, 0, 2, 2]), None);
}

#[test]
fn short_dips_do_not_hide_an_overload() {
    let mut session = TestSession::new();
    for _ in 0..8 {
        session.handle(Event::Measured(Measurement::Load { busy_percent: 60 }));
        report_load(&mut session, 97, 2);
    }
    let refused = refusal(&mut session, [192, 0, 2, 1]);
    assert_eq!(refused, Some(Refusal::Overloaded));
}

#[test]
fn a_player_resumes_on_an_overloaded_server() {
    let mut session = TestSession::new();
    let before = session.join_from([192, 0, 2, 1], "Ann");
    report_load(&mut session, 100, 20);
    session.disconnect(before);
    let hello = session.client(before).resume_hello();
    let after = session.connect_from([192, 0, 2, 1]);
    session.send_first(after, &ClientMessage::Hello(hello));
    assert_eq!(session.client(after).refused, None);
    assert_eq!(session.stats().counters.players_resumed, 1);
}
