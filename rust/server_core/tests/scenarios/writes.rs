//! Tests that each write takes effect or is rejected: in a bundle, in a conflict and at a
//! hand-over.

use synced_protocol::{
    bundle::{self, Company},
    id::{LogIndex, NodeId, PlayerId},
    link::ConnectionId,
    message::ClientMessage,
    mutation::{Access, Guard, Lane, Limit, Mutation, Policy, Rejection, Spawn, Transaction},
    note::{Former, Note},
    time::Micros,
    value::Value::{self, Int},
    versions::Format,
};
use synced_server_core::ServerConfig;
use synced_testbed::builders::{authored_node, call, property};

use crate::common::{TestSession, config, messages::*, setups::*};

fn board_id() -> NodeId {
    NodeId::derived(NodeId::ROOT, "Board")
}

fn board(value: Value, saved: u64) -> Mutation {
    Mutation::Spawn(Spawn {
        policy: Policy {
            write: Access::Anyone,
            saved,
            ..Policy::default()
        },
        properties: vec![property("lines", Lane::Confirmed, value)],
        ..authored_node(board_id())
    })
}

fn list(items: &[i64]) -> Value {
    Value::Array(items.iter().copied().map(Int).collect())
}

fn write(node: NodeId, seen: LogIndex, value: Value) -> Transaction {
    Transaction {
        guards: vec![Guard::Seen(seen)],
        steps: vec![set(node, CONFIRMED, value)],
    }
}

fn edit(seen: LogIndex, from: &[i64], to: &[i64]) -> Transaction {
    let mut edit = write(board_id(), seen, list(to));
    let former = Former::new(board_id(), CONFIRMED, &list(from), &list(to));
    edit.steps.push(Note::Former(former).into());
    edit
}

fn value(session: &TestSession, node: NodeId) -> Option<&Value> {
    Some(session.server.world().node(node)?.properties()[0].value())
}

fn codes(session: &TestSession, id: ConnectionId) -> Vec<&'static str> {
    let rejected = session.client(id).rejected.iter();
    rejected.map(|(.., reason)| reason.code()).collect()
}

/// Returns the number of the first proposal.
fn send_bundle(session: &mut TestSession, id: ConnectionId, proposals: Vec<Transaction>) -> u64 {
    let company = Company::of(&proposals[0]).unwrap();
    let last = &mut session.client_mut(id).last_seq;
    let first = last.0 + 1;
    last.0 += proposals.len() as u64;
    let (seq, transaction) = (*last, bundle::join(company, proposals.into_iter()));
    session.send(id, &ClientMessage::Propose { seq, transaction });
    first
}

#[test]
fn accepted_writes_of_a_bundle_share_an_entry_and_a_rejected_one_takes_none_with_it() {
    let (mut session, ann, bob) = session();
    let (cup, other) = (session.spawn(ann, 1), session.spawn(bob, 1));
    let cups = Vec::from_iter((2..=101).map(|number| session.spawn(ann, number)));
    let seen = session.log_index();
    // The second write of a property needs a version of its own.
    let writes = cups.iter().chain(&cups[..1]).zip(1..);
    let writes = writes.map(|(id, number)| write(*id, seen, Int(number)));
    send_bundle(&mut session, ann, writes.collect());
    assert_eq!(session.log_index(), seen.next().next());
    let commits = session.client(bob).commits.iter().rev().take(2);
    let sizes = Vec::from_iter(commits.map(|commit| commit.changes.len()));
    assert_eq!(sizes, [1, 100]);

    let writes = [(cup, 1), (other, 2), (cup, 3)].map(|(id, number)| write(id, seen, Int(number)));
    let first = send_bundle(&mut session, ann, writes.into());
    let rejected = &session.client(ann).rejected;
    assert!(
        matches!(rejected[..], [(seq, _, Rejection::NotOwner { .. })] if seq.0 == first + 1),
        "{rejected:?}"
    );
    assert_eq!(value(&session, cup), Some(&Int(3)));
    session.assert_same_world(&[ann, bob]);
}

#[test]
fn a_write_over_an_unseen_value_is_rejected_and_own_writes_count_as_seen() {
    let (mut session, ann, bob) = session();
    session.propose(ann, board(Int(0), 0));
    let seen = session.log_index();
    session.propose(ann, write(board_id(), seen, Int(1)));
    session.propose(ann, write(board_id(), seen, Int(2)));
    session.propose(bob, write(board_id(), seen, Int(2)));
    assert_eq!(
        (codes(&session, ann), codes(&session, bob)),
        (vec![], vec!["conflict"])
    );
    let reason = session.client(bob).rejected[0].2.to_string();
    assert!(reason.contains("add_to_property()"), "{reason}");

    let seen = session.log_index();
    for id in [bob, ann] {
        session.propose(id, write(board_id(), seen, Value::Bool(true)));
    }
    assert_eq!(codes(&session, ann), [""; 0]);
}

#[test]
fn a_conflict_tells_nothing_to_a_player_who_may_not_write() {
    let (mut session, ann, mal) = session();
    let cup = session.spawn(ann, 1);
    session.propose(mal, write(cup, LogIndex::ZERO, Int(5)));
    assert_eq!(codes(&session, mal), ["not_owner"]);
}

#[test]
fn a_chain_of_undecided_appends_keeps_what_its_first_one_was_merged_with() {
    let (mut session, ann, bob) = session();
    session.propose(ann, board(list(&[1]), 0));
    let seen = session.log_index();
    session.propose(ann, edit(seen, &[1], &[1, 2]));
    session.propose(bob, edit(seen, &[1], &[1, 3]));
    let chain = vec![
        edit(seen, &[1, 3], &[1, 3, 4]),
        edit(seen, &[1, 3, 4], &[1, 3, 4, 5]),
    ];
    send_bundle(&mut session, bob, chain);
    session.propose(ann, edit(seen, &[1, 2], &[9, 2]));
    assert_eq!(value(&session, board_id()), Some(&list(&[9, 2, 3, 4, 5])));
    session.assert_same_world(&[ann, bob]);
}

#[test]
fn an_owner_answers_a_call_after_it_has_lost_the_node_but_not_later_or_after_a_gift() {
    let (mut session, ann, bob) = session();
    let cups = [1, 2, 3].map(|counter| session.spawn(ann, counter));
    let [taken, given, uncalled] = cups;
    let taker = session.player(bob);
    session.propose(ann, call(taken, "cut", Vec::new()));
    session.propose(bob, call(given, "cut", Vec::new()));
    session.propose(ann, give(given, taker));
    for cup in [taken, uncalled] {
        session.propose(ann, give(cup, PlayerId::SERVER));
        session.propose(bob, give(cup, taker));
    }
    session.propose(ann, call(taken, "cut", Vec::new()));
    for cup in cups {
        let guards = vec![Guard::WasAuthority(cup)];
        let steps = vec![set(cup, CONFIRMED, Int(1))];
        session.propose(ann, Transaction { guards, steps });
    }
    session.advance(Micros::from_secs(2));
    session.propose(ann, set(taken, CONFIRMED, Int(2)));
    let values = cups.map(|cup| value(&session, cup).cloned());
    assert_eq!(values, [1, 0, 0].map(|number| Some(Int(number))));
}

/// Two games hold the board and free it. Returns whether the world still has it after each.
fn kept_after_freeing(saved: u64, is_changed: bool) -> [bool; 2] {
    let (mut session, ann, bob) = session();
    session.propose(ann, Mutation::from(Note::Holds(vec![board_id()])));
    session.propose(ann, board(Int(0), saved));
    session.propose(bob, Mutation::from(Note::Holds(vec![board_id()])));
    if is_changed {
        session.propose(bob, set(board_id(), CONFIRMED, Int(1)));
    }
    [ann, bob].map(|id| {
        session.propose(id, Mutation::from(Note::Freed(vec![board_id()])));
        session.assert_same_world(&[ann, bob]);
        value(&session, board_id()).is_some()
    })
}

#[test]
fn a_built_node_leaves_with_its_last_holder_unless_it_is_saved_or_changed_in_a_lasting_world() {
    assert_eq!(kept_after_freeing(0, false), [true, false]);
    assert_eq!(kept_after_freeing(1, false), [true, true]);
    assert_eq!(kept_after_freeing(0, true), [true, true]);
}

#[test]
fn a_large_value_waits_for_a_format_that_all_servers_can_read() {
    let large = || Value::PackedByteArray(vec![0; 100_000]);
    for (format, rejections) in [(Format::NEWEST, 0), (Format::try_from(23).unwrap(), 1)] {
        let mut session = TestSession::with(ServerConfig { format, ..config() });
        let ann = session.join("Ann");
        let cup = session.spawn(ann, 1);
        session.propose(ann, set(cup, CONFIRMED, large()));
        let rejected = session
            .client(ann)
            .rejected
            .iter()
            .map(|(.., reason)| *reason);
        let expected = vec![Rejection::TooLarge(Limit::BeforeUpgrade); rejections];
        assert_eq!(Vec::from_iter(rejected), expected);
    }
}
