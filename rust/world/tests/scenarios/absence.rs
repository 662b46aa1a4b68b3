//! What others can take from a player who is away or absent.

use synced_protocol::{
    attachment::HolderKind::{Holster, Socket},
    id::{NodeId, PlayerId},
    message::Change,
    mutation::{Access, OnOwnerLeft, Policy, Rejection},
    presence::Presence::{self, Absent, Away, Present},
};
use synced_testbed::builders::attach;

use crate::{
    attachments::{grab, holder, make, share, with_things},
    common::{A, B, OWNED, SERVER, Session, give},
};

const AVATAR: Policy = Policy {
    on_owner_left: OnOwnerLeft::Despawn,
    call: Access::Anyone,
    ..OWNED
};

fn set_presence(session: &mut Session, player: PlayerId, presence: Presence) {
    let change = Change::PresenceChanged { player, presence };
    assert!(session.commit(change).is_ok());
}

#[test]
fn a_held_thing_can_be_taken_only_during_an_absence() {
    let (mut session, [key, cup]) = with_things();
    session.must(A, grab(key, A));
    session.must(A, grab(cup, A));
    set_presence(&mut session, A, Away);
    assert!(session.propose(B, grab(key, B)).is_err());
    set_presence(&mut session, A, Absent);
    assert!(session.propose(B, give(key, SERVER)).is_err());
    session.must(B, grab(key, B));
    set_presence(&mut session, A, Present);
    assert!(session.propose(B, grab(cup, B)).is_err());
    assert_eq!([session.owner(key), session.owner(cup)], [B, A]);
    assert_eq!(holder(&session, cup), Some(NodeId::ROOT));
}

#[test]
fn an_absent_player_keeps_its_avatar_and_what_it_wears() {
    let (mut session, [hat, feather, gun, ball]) = with_things();
    let avatar = make(&mut session, A, 1, AVATAR);
    session.must(A, attach(hat, avatar, Socket, A));
    session.must(A, attach(feather, hat, Socket, A));
    session.must(A, attach(gun, NodeId::ROOT, Holster, A));
    session.must(A, give(ball, A));
    set_presence(&mut session, A, Absent);
    for node in [avatar, hat, feather, gun] {
        assert!(session.propose(B, grab(node, B)).is_err(), "{node:?}");
    }
    session.must(B, give(ball, B));
}

#[test]
fn an_absent_player_yields_a_seat_but_a_thing_keeps_its_socket() {
    let (mut session, [seat, shelf, cup]) = with_things();
    let [first, second] = [A, B].map(|player| make(&mut session, player, 1, AVATAR));
    session.must(A, attach(first, seat, Socket, A));
    session.must(A, attach(cup, shelf, Socket, A));
    let full = Err(Rejection::SocketFull(second));
    assert_eq!(session.propose(B, attach(second, seat, Socket, B)), full);
    set_presence(&mut session, A, Absent);
    assert_eq!(holder(&session, first), Some(seat));
    assert_eq!(session.propose(B, attach(second, shelf, Socket, B)), full);
    session.must(B, attach(second, seat, Socket, B));
    assert_eq!((holder(&session, first), session.owner(first)), (None, A));
}

#[test]
fn a_partner_carries_on_alone() {
    for (absent, other) in [(A, B), (B, A)] {
        let (mut session, [table]) = with_things();
        session.must(A, share(table, NodeId::ROOT, A, SERVER));
        session.must(B, share(table, NodeId::ROOT, B, A));
        set_presence(&mut session, absent, Absent);
        let held = session.world.node(table).unwrap().attachment().unwrap();
        assert_eq!((held.mount.player, &held.partner), (other, &None));
        assert_eq!(session.owner(table), other);
    }
}

#[test]
fn a_hand_that_meant_to_join_an_absent_one_takes_over() {
    let (mut session, [table]) = with_things();
    session.must(A, share(table, NodeId::ROOT, A, SERVER));
    set_presence(&mut session, A, Absent);
    session.must(B, share(table, NodeId::ROOT, B, A));
    assert_eq!(session.owner(table), B);
}
