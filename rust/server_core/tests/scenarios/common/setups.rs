//! Setup and assertions that several scenarios share.

use synced_protocol::{
    id::{NodeId, PlayerId},
    link::{CloseCode, ConnectionId},
    time::Micros,
};
use synced_server_core::{Limits, ServerConfig};

use super::{TestSession, config, messages::*};

/// Creates a session with Ann, and with Mal, who is about to misbehave.
pub fn session() -> (TestSession, ConnectionId, ConnectionId) {
    session_with(Limits::DEFAULT)
}

pub fn session_with(limits: Limits) -> (TestSession, ConnectionId, ConnectionId) {
    let mut session = TestSession::with(ServerConfig { limits, ..config() });
    let (ann, mal) = (session.join("Ann"), session.join("Mal"));
    (session, ann, mal)
}

/// Asserts that Mal was disconnected with `code`, that Ann notices only his absence during the
/// grace period, and that she can still play.
pub fn assert_disconnected(
    mut session: TestSession,
    ann: ConnectionId,
    mal: ConnectionId,
    code: CloseCode,
) {
    assert_eq!(session.closed(mal), Some(code));
    assert_eq!(session.client(ann).datagrams.len(), 0);
    let received = session.client(ann).commits.len();
    session.advance(config().resume_grace - Micros(1));
    assert_eq!(session.client(ann).commits.len(), received + 1);
    assert!(session.world_of(ann).is_absent(session.player(mal)));
    session.spawn(ann, 1_000);
    session.assert_same_world(&[ann]);
}

/// Creates two players, and an unowned cup that the first player spawned.
pub fn two_players_and_a_cup() -> (TestSession, ConnectionId, ConnectionId, NodeId) {
    let mut session = TestSession::new();
    let (ann, bob) = (session.join("Ann"), session.join("Bob"));
    let cup = session.spawn(ann, 1);
    session.propose(ann, give(cup, PlayerId::SERVER));
    (session, ann, bob, cup)
}
