//! Tests that edits are published only to players who hold their base.

use synced_protocol::{
    link::ConnectionId,
    mutation::{Mutation, Transaction},
    update::ViewChange,
    value::Value,
};
use synced_server_core::Limits;
use synced_testbed::builders::{give, steps};

use crate::common::{TestSession, messages::*, setups::*};

fn text(letters: usize) -> Value {
    Value::String("a".repeat(letters))
}

/// Proposes a transaction, and returns the number of edits that each of the players receives.
fn edits_of(
    session: &mut TestSession,
    players: [ConnectionId; 2],
    transaction: impl Into<Transaction>,
) -> [usize; 2] {
    let before = players.map(|id| (id, session.client(id).commits.len()));
    session.propose(players[0], transaction);
    before.map(|(id, seen)| {
        let changes = session.client(id).commits[seen..]
            .iter()
            .flat_map(|update| &update.changes);
        changes
            .filter(|change| matches!(change, ViewChange::Edit { .. }))
            .count()
    })
}

#[test]
fn only_the_first_write_to_a_property_in_a_commit_is_an_edit() {
    let (mut session, ann, bob) = session();
    let cup = session.spawn(ann, 1);
    for (lengths, edits) in [([0, 100], 0), ([101, 102], 1), ([3, 103], 0), ([104, 4], 1)] {
        let writes = steps(lengths.map(|letters| set(cup, CONFIRMED, text(letters))));
        assert_eq!(edits_of(&mut session, [ann, bob], writes), [edits; 2]);
        session.assert_same_world(&[ann, bob]);
    }
}

#[test]
fn an_edit_applies_only_to_the_version_of_its_base() {
    let (mut session, ann, bob) = session();
    let cup = session.spawn(ann, 1);
    session.propose(ann, set(cup, CONFIRMED, text(100)));
    session.propose(ann, set(cup, CONFIRMED, text(101)));
    let client = session.client(bob);
    let edit = &client.commits.last().unwrap().changes[0];
    assert!(
        client
            .world()
            .clone()
            .apply_change(edit, &mut Vec::new())
            .is_err()
    );
}

#[test]
fn an_owner_only_value_is_edited_only_for_a_player_who_had_it() {
    let (mut session, ann, bob) = session();
    let mut hand = instance(session.player(ann), 1);
    let node = hand.node;
    hand.policy.visibility.owner_only = 1 << CONFIRMED.0;
    hand.properties[usize::from(CONFIRMED.0)].value = text(100);
    session.propose(ann, Mutation::Spawn(hand));
    let write = |letters| set(node, CONFIRMED, text(letters));
    assert_eq!(edits_of(&mut session, [ann, bob], write(101)), [1, 0]);
    let handover = steps([write(102), give(node, session.player(bob))]);
    assert_eq!(edits_of(&mut session, [ann, bob], handover), [0, 0]);
    assert_eq!(edits_of(&mut session, [bob, ann], write(103)), [1, 0]);
    let held = session.client(bob).world().node(node).unwrap();
    assert_eq!(*held.property(CONFIRMED).unwrap().value(), text(103));
}

#[test]
fn missed_edits_count_against_the_resume_buffer_with_their_whole_size() {
    for (missed, needs_snapshot) in [(8, false), (11, true)] {
        let (mut session, ann, bob) = session_with(Limits {
            resume_bytes_max: 10_000,
            ..Limits::DEFAULT
        });
        let cup = session.spawn(ann, 1);
        session.propose(ann, set(cup, CONFIRMED, text(1_000)));
        session.disconnect(bob);
        for more in 1..=missed {
            session.propose(ann, set(cup, CONFIRMED, text(1_000 + more)));
        }
        let back = session.reconnect(bob);
        assert_eq!(session.client(back).snapshot_frames > 0, needs_snapshot);
        session.assert_same_world(&[ann, back]);
    }
}
