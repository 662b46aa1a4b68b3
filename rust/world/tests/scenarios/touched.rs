//! Rate limits on the number of nodes that transactions touch.

use crate::common::*;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{NodeId, PlayerId},
    limits::{
        GRANTED_TOUCHED_NODES, MAX_NODES, MAX_TOUCHED_NODES, MAX_TRANSACTION_STEPS,
        SHARED_TOUCHED_NODES,
    },
    mutation::{Limit, Mutation, OnOwnerLeft, Policy, Rejection, Spawn, Transaction},
    time::Micros,
};
use synced_world::{ApplyOutcome::Applied, SnapshotWriter, World};

/// Spawns `nodes` nodes for a player, all below the first node, and returns the first node.
fn level(session: &mut Session, player: PlayerId, nodes: usize, policy: Policy) -> NodeId {
    let top = NodeId::spawned(player, 1);
    let counters: Vec<u32> = (1..).take(nodes).collect();
    for counters in counters.chunks(MAX_TRANSACTION_STEPS) {
        let spawns = counters.iter().map(|&counter| {
            let anchor = if counter == 1 { NodeId::ROOT } else { top };
            Mutation::Spawn(Spawn {
                parent: under(anchor),
                ..instance(player, counter, policy)
            })
        });
        session.must(player, steps(spawns));
    }
    top
}

/// Returns a session with a table and the nodes of [`level`].
fn with_level(nodes: usize) -> (Session, NodeId, NodeId) {
    let mut session = Session::with_players();
    let table = authored("Table");
    session.must(A, Mutation::Spawn(spawn(table, OPEN)));
    let top = level(&mut session, A, nodes, OPEN);
    (session, top, table)
}

/// Returns a transaction that repeatedly reparents `top` between the table and the root. Its last
/// step fails.
fn repeated_moves(top: NodeId, table: NodeId) -> Transaction {
    let anchors = [table, NodeId::ROOT].into_iter().cycle();
    let moves = anchors.map(|anchor| reparent(top, anchor));
    let fails = despawn(NodeId(77));
    steps(moves.take(MAX_TRANSACTION_STEPS - 1).chain([fails]))
}

/// The world of a client that joins now.
fn client(session: &Session) -> World {
    let parts = SnapshotWriter::new(session.world.clone(), HlcTimestamp::ZERO, 30_000);
    World::from_snapshot(parts).unwrap()
}

#[test]
fn all_nodes_of_a_full_world_may_be_moved_or_despawned_at_once() {
    let (mut session, top, table) = with_level(MAX_NODES - 1);
    for (player, mutation) in [(B, reparent(top, table)), (A, despawn(top))] {
        session.must(player, mutation);
        assert_eq!(session.world.touched(), MAX_NODES - 2);
    }
}

#[test]
fn a_transaction_stops_at_the_limit_of_touched_nodes() {
    let (mut session, top, table) = with_level(9_000);
    let digest = session.world.digest();
    let too_large = Err(Rejection::TooLarge(Limit::TouchedNodes));
    assert_eq!(session.propose(B, repeated_moves(top, table)), too_large);
    let touched = session.world.touched();
    assert!(touched <= MAX_TOUCHED_NODES, "{touched}");
    assert_eq!(session.propose(B, despawn(top)), Err(Rejection::TooMany));
    let touched = session.world.touched();
    assert!(touched < 1_000, "{touched}");
    assert_eq!(session.world.digest(), digest);
}

#[test]
fn every_reparenting_touches_the_descendants() {
    let (mut session, top, table) = with_level(9_000);
    let other = authored("Other");
    session.must(B, Mutation::Spawn(spawn(other, OPEN)));
    for anchor in [table, other, NodeId::ROOT] {
        session.must(B, reparent(top, anchor));
        assert_eq!(session.world.touched(), 8_999);
    }
}

#[test]
fn at_the_limit_small_changes_succeed_and_large_changes_succeed_on_retry() {
    let (mut session, top, table) = with_level(9_000);
    assert!(session.propose(B, repeated_moves(top, table)).is_err());
    session.must(B, Mutation::Spawn(instance(B, 1, OPEN)));
    session.must(B, despawn(NodeId::spawned(B, 1)));
    let done_after = (0..10).find(|&second| {
        session.now = Micros::from_secs(second);
        session.propose(B, despawn(top)) == Ok(Applied)
    });
    assert!(done_after.is_some_and(|seconds| seconds > 0));
}

#[test]
fn a_hundred_players_cannot_use_up_another_players_guaranteed_quota() {
    let (mut session, top, table) = with_level(GRANTED_TOUCHED_NODES + 1);
    let mut touched = 0;
    for player in (10..110).map(PlayerId) {
        assert_eq!(session.join(player, false), Ok(Applied));
        for _ in 0..3 {
            assert!(session.propose(player, repeated_moves(top, table)).is_err());
            touched += session.world.touched();
        }
    }
    let most = SHARED_TOUCHED_NODES + 100 * (GRANTED_TOUCHED_NODES + 3);
    assert!(touched <= most, "{touched} of {most}");
    session.must(B, despawn(top));
}

#[test]
fn visiting_ancestors_counts_toward_the_limit() {
    let mut session = Session::with_players();
    let mut anchor = NodeId::ROOT;
    for counter in 1..=60 {
        let spawn = Spawn {
            parent: under(anchor),
            ..instance(A, counter, OPEN)
        };
        anchor = spawn.node;
        session.must(A, Mutation::Spawn(spawn));
    }
    let leaf = anchor;
    let stays = reparent(leaf, session.world.node(leaf).unwrap().parent().anchor);
    session.must(A, steps(vec![stays; MAX_TRANSACTION_STEPS]));
    assert_eq!(session.world.touched(), 7 * MAX_TRANSACTION_STEPS);
    assert_eq!(client(&session).digest(), session.world.digest());
}

#[test]
fn leaving_is_not_limited() {
    let (mut session, _, table) = with_level(1);
    let policy = Policy {
        on_owner_left: OnOwnerLeft::Despawn,
        ..OPEN
    };
    let top = level(&mut session, B, 9_000, policy);
    assert!(session.propose(B, repeated_moves(top, table)).is_err());
    assert_eq!(session.leave(B), Ok(Applied));
    assert_eq!(session.world.nodes().len(), 2);
}

#[test]
fn a_client_without_rate_limit_state_accepts_every_applied_entry() {
    let (mut session, top, table) = with_level(9_000);
    assert!(session.propose(B, repeated_moves(top, table)).is_err());
    let mut client = client(&session);
    for second in 0..60 {
        session.now = Micros::from_secs(second);
        let anchor = [table, NodeId::ROOT][usize::from(second % 2 == 1)];
        if session.propose(B, reparent(top, anchor)) == Ok(Applied) {
            let (log_index, entry) = session.log.last().unwrap();
            let applied = client.apply(*log_index, entry, &mut Vec::new());
            assert_eq!(applied, Ok(Applied));
        }
    }
    assert_eq!(client.digest(), session.world.digest());
}
