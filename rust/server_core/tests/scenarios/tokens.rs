//! Tests of a server that requires signed tokens.

use crate::common::{EPOCH, TestSession, config, letters::Letters, messages::*};
use synced_protocol::{
    link::{CloseCode, ConnectionId},
    message::{ClientMessage, Hello, Refusal, SignedToken, TokenFault},
    short_text::Role,
    time::Micros,
    value::Value,
};
use synced_server_core::ServerConfig;

/// The local time after which no player may resume.
const RESUMES_UNTIL: Micros = Micros::from_secs(100);

fn letters() -> Letters {
    Letters {
        resumes_until: RESUMES_UNTIL + EPOCH,
        ..Letters::default()
    }
}

fn session(verifier: Letters) -> TestSession {
    let mut session = TestSession::with(ServerConfig {
        players_max: 3,
        resume_grace: Micros::from_secs(1_000),
        ..config()
    });
    session.server.require_tokens(Box::new(verifier));
    session
}

fn bring(session: &mut TestSession, token: &str) -> ConnectionId {
    let id = session.connect();
    let hello = Hello {
        token: SignedToken(token.to_owned()),
        ..session.client(id).hello("somebody")
    };
    session.send_first(id, &ClientMessage::Hello(hello));
    id
}

fn refusal(session: &TestSession, id: ConnectionId) -> Option<TokenFault> {
    match session.client(id).refused {
        Some(Refusal::Token(fault)) => Some(fault),
        _ => None,
    }
}

#[test]
fn once_a_port_is_open_a_player_from_the_internet_needs_the_key_of_the_invitation() {
    let config = config();
    let key = config.invitation_key.clone();
    let mut session = TestSession::with(config);
    let mut end_of = |address: [u8; 4], token: &str| {
        let id = session.connect_from(address);
        let hello = Hello {
            token: SignedToken(token.to_owned()),
            ..session.client(id).hello("somebody")
        };
        session.send_first(id, &ClientMessage::Hello(hello));
        assert_eq!(
            session.client(id).has_world(),
            refusal(&session, id).is_none()
        );
        refusal(&session, id)
    };
    let far = [203, 0, 113, 9];
    assert_eq!(end_of(far, ""), None);
    key.set("sesame".to_owned()).unwrap();
    for wrong in ["", "sesam"] {
        assert_eq!(end_of(far, wrong), Some(TokenFault::NotInvited));
    }
    assert_eq!(end_of(far, "sesame"), None);
    assert_eq!(end_of([192, 168, 1, 7], ""), None);
}

#[test]
fn a_client_without_a_valid_token_gets_no_player_slot_and_no_snapshot() {
    let mut session = session(letters());
    let before = session.log_index();
    let too_long = "x".repeat(8 * 1024 + 1);
    for (token, fault) in [
        ("", TokenFault::Missing),
        ("1", TokenFault::Invalid),
        (&too_long, TokenFault::Invalid),
    ] {
        let id = bring(&mut session, token);
        assert_eq!(refusal(&session, id), Some(fault));
        assert_eq!(session.closed(id), Some(CloseCode::Refused));
    }
    let stats = session.stats();
    assert_eq!((stats.players, stats.counters.snapshots_made), (0, 0));
    assert_eq!(session.log_index(), before);
}

#[test]
fn players_see_the_name_and_roles_of_a_token_but_not_its_account() {
    let mut session = session(letters());
    let ben = bring(&mut session, "ben");
    let anna = bring(&mut session, "anna");
    for viewer in [ben, anna] {
        let player = session.player(anna);
        let player = session.world_of(viewer).player(player).unwrap();
        assert_eq!(
            (player.name(), player.roles()),
            ("ANNA", [Role::new("guest")].as_slice())
        );
        assert_eq!(player.admission(), None);
    }
    session.assert_same_world(&[ben, anna]);
}

#[test]
fn an_account_that_joins_again_takes_over_its_player() {
    let mut session = session(letters());
    let ben = bring(&mut session, "ben");
    let mut before = bring(&mut session, "anna");
    for _ in 0..5 {
        let anna = bring(&mut session, "anna");
        assert_eq!(session.closed(before), Some(CloseCode::Superseded));
        assert_eq!(session.stats().players, 2);
        assert_eq!(session.player(anna), session.player(before));
        session.assert_same_world(&[ben, anna]);
        before = anna;
    }
}

#[test]
fn a_replaced_player_who_resumes_does_not_evict_the_current_one() {
    let mut session = session(letters());
    let before = bring(&mut session, "anna");
    session.disconnect(before);
    let anna = bring(&mut session, "anna");
    let back = session.connect();
    let hello = Hello {
        token: SignedToken("anna".to_owned()),
        ..session.client(before).resume_hello()
    };
    session.send_first(back, &ClientMessage::Hello(hello));
    assert_eq!(session.closed(back), Some(CloseCode::Superseded));
    session.assert_same_world(&[anna]);
}

#[test]
fn a_player_resumes_without_a_token_until_the_deadline() {
    let mut session = session(letters());
    let anna = bring(&mut session, "anna");
    session.disconnect(anna);
    session.advance(RESUMES_UNTIL - session.now);
    let back = session.reconnect(anna);
    assert_eq!(session.player(back), session.player(anna));
    session.disconnect(back);
    session.advance(Micros(1));
    let late = session.reconnect(back);
    assert_eq!(refusal(&session, late), Some(TokenFault::Expired));
}

#[test]
fn a_new_player_waits_for_the_keys_without_blocking_other_players() {
    let mut session = session(letters());
    let ben = bring(&mut session, "ben");
    session.server.require_tokens(Box::new(Letters {
        undecided: 3,
        ..letters()
    }));
    let anna = bring(&mut session, "anna");
    let cup = session.spawn(ben, 1);
    session.propose(ben, set(cup, CONFIRMED, Value::Int(1)));
    assert!(session.client(anna).welcome.is_none() && session.closed(anna).is_none());
    session.advance(Micros::from_secs(1));
    session.assert_same_world(&[ben, anna]);
}
