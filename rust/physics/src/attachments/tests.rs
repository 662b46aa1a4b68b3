//! Plays the state machine of one attachment.

use synced_protocol::{
    attachment::{Attachment, Coupling, HolderKind, Mount},
    id::{ClientSeq, NodeId, PlayerId},
    live::MAX_VALUE_AGE,
    mutation::{Mutation, ParentRef},
    time::Micros,
};

use super::*;

const ME: PlayerId = PlayerId(1);
const OTHER: PlayerId = PlayerId(2);
const NODE: NodeId = NodeId(9);

/// A hold that has begun at 1,000 ms.
fn hand(player: PlayerId) -> Attachment {
    let mount = Mount {
        since: Micros::from_millis(1_000),
        ..Mount::new(ParentRef::at(NodeId(3)), HolderKind::Hand, player)
    };
    Attachment {
        is_shared: true,
        ..Attachment::new(mount)
    }
}

fn confirmed(attachment: Attachment) -> AttachmentState {
    let mut state = AttachmentState::default();
    state.confirm(Some(attachment), Micros::from_millis(1_100));
    state
}

/// Returns the holding players on a screen that shows the others at a time in milliseconds.
fn holders(state: &mut AttachmentState, ms: u64) -> Vec<PlayerId> {
    let owner = state.logged_hand(OTHER).map_or(PlayerId::SERVER, |_| OTHER);
    state.advance(ME, owner, false, |_, at| at <= Micros::from_millis(ms));
    state
        .shown()
        .into_iter()
        .flat_map(Attachment::mounts)
        .map(|mount| mount.player)
        .collect()
}

#[test]
fn a_grab_is_shown_at_once_and_until_it_is_refused() {
    let mut state = AttachmentState::default();
    state.attach(hand(ME), true, true);
    assert_eq!(holders(&mut state, 0), [ME]);
    state.sent(ClientSeq(2));
    state.confirm(Some(hand(OTHER)), Micros::ZERO);
    state.resolve(ClientSeq(1), Ok(()));
    assert_eq!(
        (holders(&mut state, 0), events(&mut state)),
        (vec![ME], vec![])
    );
    state.resolve(ClientSeq(2), Err(OTHER));
    assert_eq!(holders(&mut state, 0), [OTHER]);
    assert_eq!(events(&mut state), [HoldEvent::Denied(OTHER)]);
}

fn events(state: &mut AttachmentState) -> Vec<HoldEvent> {
    std::iter::from_fn(|| state.poll()).collect()
}

#[test]
fn a_grab_that_is_released_before_its_answer_still_gets_it() {
    for (answer, verdict) in [
        (Ok(()), HoldEvent::Granted),
        (Err(OTHER), HoldEvent::Denied(OTHER)),
    ] {
        let mut state = AttachmentState::default();
        state.attach(hand(ME), true, true);
        state.sent(ClientSeq(1));
        state.let_go(true);
        state.sent(ClientSeq(2));
        state.resolve(ClientSeq(1), answer);
        state.resolve(ClientSeq(2), Ok(()));
        assert_eq!(events(&mut state), [HoldEvent::Lost, verdict]);
        assert!(holders(&mut state, 0).is_empty() && state.is_idle());
    }
}

#[test]
fn a_refused_grab_shows_the_winner_at_once_although_the_hand_has_let_go() {
    let mut state = AttachmentState::default();
    state.attach(hand(ME), false, true);
    state.sent(ClientSeq(1));
    state.let_go(true);
    state.sent(ClientSeq(2));
    assert!(holders(&mut state, 0).is_empty());
    state.confirm(Some(hand(OTHER)), Micros::from_millis(1_100));
    state.resolve(ClientSeq(1), Err(OTHER));
    assert_eq!(holders(&mut state, 0), [OTHER]);
}

#[test]
fn a_pulling_hand_lets_go_as_soon_as_the_log_tells() {
    for (coupling, left) in [(Coupling::Pulled, vec![]), (Coupling::Rigid, vec![OTHER])] {
        let mut held = hand(OTHER);
        held.mount.coupling = coupling;
        let mut state = confirmed(held);
        assert_eq!(holders(&mut state, 1_900), [OTHER]);
        state.confirm(None, Micros::from_millis(2_000));
        assert_eq!(holders(&mut state, 1_900), left);
    }
}

#[test]
fn a_hold_ends_once_when_the_log_takes_it_away() {
    for (next, end) in [
        (None, HoldEvent::Lost),
        (Some(hand(OTHER)), HoldEvent::Denied(OTHER)),
    ] {
        let mut state = AttachmentState::default();
        state.attach(hand(ME), true, true);
        assert!(state.grant());
        state.sent(ClientSeq(1));
        state.confirm(Some(hand(ME)), Micros::ZERO);
        state.resolve(ClientSeq(1), Ok(()));
        assert_eq!(holders(&mut state, 0), [ME]);
        state.confirm(next, Micros::ZERO);
        (0..2).for_each(|_| _ = holders(&mut state, 0));
        assert_eq!(events(&mut state), [end]);
    }
}

#[test]
fn a_new_grab_does_not_get_the_end_of_the_last_one() {
    let mut state = AttachmentState::default();
    state.attach(hand(ME), true, true);
    state.let_go(true);
    state.attach(hand(ME), true, true);
    assert!(state.is_in_hand() && !state.has_events());
}

#[test]
fn only_a_hand_is_kept_for_a_session_that_has_the_node_already() {
    for (kind, is_provisional) in [(HolderKind::Hand, false), (HolderKind::Socket, true)] {
        let (mut state, mut kept) = (AttachmentState::default(), hand(ME));
        kept.mount.kind = kind;
        state.reset(Some(kept));
        assert_eq!(state.is_provisional(), is_provisional);
    }
}

#[test]
fn a_despawn_empties_a_socket_until_it_is_refused_but_not_a_hand() {
    for (kind, pending) in [
        (HolderKind::Socket, vec![]),
        (HolderKind::Hand, vec![OTHER]),
    ] {
        let mut held = hand(OTHER);
        held.mount.kind = kind;
        let mut state = confirmed(held);
        assert_eq!(holders(&mut state, 2_000), [OTHER]);
        state.despawning(ClientSeq(2));
        assert_eq!(holders(&mut state, 2_000), pending);
        assert!(state.outgoing(NODE, ME).is_none());
        state.resolve(ClientSeq(2), Err(OTHER));
        assert_eq!(holders(&mut state, 2_000), [OTHER]);
    }
}

#[test]
fn another_players_grab_and_throw_are_shown_with_its_hand() {
    let mut state = confirmed(hand(OTHER));
    assert_eq!(holders(&mut state, 999), []);
    assert_eq!(holders(&mut state, 1_000), [OTHER]);
    assert!(state.streamed(Micros::from_millis(2_000), Micros::from_millis(2_100)));
    state.confirm(None, Micros::from_millis(2_300));
    assert_eq!(holders(&mut state, 1_999), [OTHER]);
    assert_eq!(holders(&mut state, 2_000), []);
    assert!(state.is_idle());
}

#[test]
fn the_streams_of_a_former_mover_and_of_a_dragged_body_are_no_throws() {
    let mut dragged = hand(OTHER);
    (dragged.mount.coupling, dragged.mount.is_streamed) = (Coupling::Loose, true);
    for (attachment, ms, is_used) in [(hand(OTHER), 1_080, false), (dragged, 2_000, true)] {
        let mut state = confirmed(attachment);
        let stamp = Micros::from_millis(ms);
        assert_eq!(state.streamed(stamp, stamp), is_used);
        assert_eq!(holders(&mut state, 3_000), [OTHER]);
    }
}

#[test]
fn a_repeated_state_from_before_the_grab_is_no_throw() {
    let mut state = confirmed(hand(OTHER));
    let now = Micros::from_secs(10);
    assert!(!state.streamed(now - MAX_VALUE_AGE, now));
    assert_eq!(holders(&mut state, 10_000), [OTHER]);
}

#[test]
fn a_release_that_a_wrong_clock_has_dated_is_shown_at_once() {
    let mut state = confirmed(hand(OTHER));
    holders(&mut state, 2_000);
    state.confirm(None, Micros::from_secs(60));
    assert_eq!(holders(&mut state, 2_000), []);
}

#[test]
fn a_partner_takes_no_ownership_and_leaves_the_first_hand() {
    let mut state = confirmed(hand(OTHER));
    holders(&mut state, 2_000);
    state.attach(hand(ME), true, true);
    assert_eq!(holders(&mut state, 2_000), [OTHER, ME]);
    assert!(
        state
            .outgoing(NODE, ME)
            .is_some_and(|outgoing| !outgoing.takes)
    );
    state.let_go(true);
    assert_eq!(holders(&mut state, 2_000), [OTHER]);
}

#[test]
fn a_hold_that_only_the_log_has_is_given_up() {
    let mut state = confirmed(hand(ME));
    assert_eq!(holders(&mut state, 0), []);
    let outgoing = state
        .outgoing(NODE, ME)
        .map(|outgoing| (outgoing.transaction.steps, outgoing.releases));
    assert_eq!(
        outgoing,
        Some((
            vec![Mutation::Detach {
                node: NODE,
                player: ME
            }],
            true
        ))
    );
}
