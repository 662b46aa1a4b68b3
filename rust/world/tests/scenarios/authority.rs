//! Permissions and ownership.

use crate::common::*;
use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::{Access, Mutation, OnOwnerLeft, Policy, Receivers, Rejection, Transfer},
    short_text::Role,
    value::Value,
};
use synced_world::{ApplyOutcome::Applied, Effect};

const fn not_owner(node: NodeId, owner: PlayerId) -> Result<synced_world::ApplyOutcome, Rejection> {
    Err(Rejection::NotOwner { node, owner })
}

#[test]
fn only_one_of_two_simultaneous_grabs_succeeds() {
    let (mut session, cup) = with_cup(OWNED);
    assert_eq!(session.propose(B, give(cup, B)), Ok(Applied));
    assert_eq!(session.propose(A, give(cup, A)), not_owner(cup, B));
    assert_eq!(session.owner(cup), B);
}

#[test]
fn only_the_server_writes_a_node_that_no_player_owns() {
    let (mut session, cup) = with_cup(OWNED);
    let write = || set(cup, 0, Value::Int(1));
    assert_eq!(session.propose(A, write()), not_owner(cup, SERVER));
    assert_eq!(session.propose(HOST, write()), Ok(Applied));
    session.must(A, give(cup, A));
    assert_eq!(session.propose(A, write()), Ok(Applied));
    assert_eq!(session.propose(HOST, write()), not_owner(cup, A));
}

#[test]
fn only_the_owner_writes_reparents_despawns_and_calls() {
    let (mut session, cup) = with_cup(OWNED);
    session.must(A, give(cup, A));
    for mutation in [
        despawn(cup),
        reparent(cup, NodeId::ROOT),
        set(cup, 0, Value::Nil),
        call(cup, "ring"),
    ] {
        assert_eq!(session.propose(B, mutation.clone()), not_owner(cup, A));
    }
    assert_eq!(session.propose(A, call(cup, "ring")), Ok(Applied));
    assert_eq!(session.effects, [Effect::Called { node: cup, step: 0 }]);
}

#[test]
fn a_call_to_an_absent_player_is_rejected() {
    let (mut session, cup) = with_cup(OPEN);
    let call_to = |player| Mutation::Call {
        node: cup,
        method: "ring".to_owned(),
        arguments: Vec::new(),
        receivers: Receivers::Player(player),
    };
    assert_eq!(session.propose(A, call_to(B)), Ok(Applied));
    for missing in [SERVER, PlayerId(99)] {
        assert_eq!(
            session.propose(A, call_to(missing)),
            Err(Rejection::PlayerMissing(missing))
        );
    }
}

#[test]
fn only_a_hosting_player_has_the_servers_rights() {
    let policy = Policy {
        write: Access::Server,
        call: Access::Server,
        ..OPEN
    };
    let (mut session, cup) = with_cup(policy);
    session.must(A, give(cup, A));
    for mutation in [set(cup, 0, Value::Nil), call(cup, "reset")] {
        assert_eq!(
            session.propose(A, mutation.clone()),
            Err(Rejection::ServerOnly(cup))
        );
        assert_eq!(session.propose(HOST, mutation), Ok(Applied));
    }
}

#[test]
fn anyone_may_write_an_open_node() {
    let (mut session, cup) = with_cup(OPEN);
    assert_eq!(session.propose(B, set(cup, 0, Value::Int(5))), Ok(Applied));
    assert_eq!(session.value(cup, 0), &Value::Int(5));
}

#[test]
fn the_always_transfer_policy_lets_a_player_take_an_owned_node() {
    let (mut session, cup) = with_cup(OPEN);
    session.must(A, give(cup, A));
    assert_eq!(session.propose(B, give(cup, B)), Ok(Applied));
    let (node, from, to) = (cup, A, B);
    assert_eq!(
        session.effects,
        [Effect::OwnerChanged {
            node,
            from,
            to,
            is_gift: false
        }]
    );
}

#[test]
fn requesting_an_already_owned_node_changes_nothing() {
    let (mut session, cup) = with_cup(OWNED);
    session.must(A, give(cup, A));
    assert_eq!(session.propose(A, give(cup, A)), Ok(Applied));
    assert_eq!(session.effects, []);
}

#[test]
fn a_player_cannot_transfer_a_node_on_behalf_of_another() {
    let (mut session, cup) = with_cup(OPEN);
    assert_eq!(session.propose(A, give(cup, B)), not_owner(cup, SERVER));
    session.must(A, give(cup, A));
    assert_eq!(session.propose(B, give(cup, SERVER)), not_owner(cup, A));
    assert_eq!(session.propose(HOST, give(cup, B)), not_owner(cup, A));
}

#[test]
fn an_owner_can_give_a_node_to_any_player_or_the_server() {
    let policy = Policy {
        transfer: Transfer::ByOwner,
        ..OWNED
    };
    let (mut session, cup) = with_cup(policy);
    assert_eq!(session.propose(A, give(cup, A)), not_owner(cup, SERVER));
    assert_eq!(session.propose(HOST, give(cup, A)), Ok(Applied));
    let absent = PlayerId(99);
    assert_eq!(
        session.propose(A, give(cup, absent)),
        Err(Rejection::PlayerMissing(absent))
    );
    assert_eq!(session.propose(A, give(cup, B)), Ok(Applied));
    assert_eq!(session.propose(B, give(cup, SERVER)), Ok(Applied));
    assert_eq!(session.owner(cup), SERVER);
}

#[test]
fn a_hosting_player_owns_the_servers_nodes() {
    let (mut session, cup) = with_cup(OWNED);
    let owns = |session: &Session, player| {
        let node = session.world.node(cup).unwrap();
        session.world.owns(player, node)
    };
    assert!(owns(&session, HOST) && !owns(&session, A));
    session.must(A, give(cup, A));
    assert!(owns(&session, A) && !owns(&session, HOST) && !owns(&session, PlayerId(99)));
}

#[test]
fn only_an_owner_with_write_access_may_stream() {
    let streams = |policy, player| {
        let (mut session, cup) = with_cup(policy);
        session.must(A, give(cup, A));
        let node = session.world.node(cup).unwrap();
        session.world.may_stream(player, node)
    };
    let servers = Policy {
        write: Access::Server,
        ..OPEN
    };
    assert!(streams(OWNED, A) && streams(OPEN, A));
    assert!(!streams(OWNED, B) && !streams(OPEN, B) && !streams(servers, A));
}

#[test]
fn the_policy_decides_what_happens_when_an_owner_leaves() {
    let mut session = Session::with_players();
    let goes = Policy {
        on_owner_left: OnOwnerLeft::Despawn,
        ..OWNED
    };
    let spawns = [
        instance(A, 1, goes),
        instance(A, 2, OWNED),
        instance(B, 1, goes),
    ];
    let [hand, cup, other] = spawns.clone().map(|spawn| spawn.node);
    for (player, spawn) in [A, A, B].into_iter().zip(spawns) {
        session.must(player, Mutation::Spawn(spawn));
    }
    assert_eq!(session.leave(A), Ok(Applied));
    assert_eq!(session.owner(other), B);
    let expected = [
        Effect::Despawned { node: hand },
        Effect::OwnerChanged {
            node: cup,
            from: A,
            to: SERVER,
            is_gift: false,
        },
        Effect::PlayerLeft { player: A },
    ];
    assert_eq!(session.effects, expected);
    assert_eq!(
        session.propose(A, give(cup, A)),
        Err(Rejection::PlayerMissing(A))
    );
}

#[test]
fn a_node_despawned_with_its_owner_also_despawns_its_children() {
    let mut session = Session::with_players();
    let goes = Policy {
        on_owner_left: OnOwnerLeft::Despawn,
        ..OWNED
    };
    let mut second = instance(A, 2, OWNED);
    second.parent = under(NodeId::spawned(A, 1));
    session.must(
        A,
        steps([instance(A, 1, goes), second].map(Mutation::Spawn)),
    );
    assert_eq!(session.leave(A), Ok(Applied));
    assert_eq!(session.world.nodes().len(), 0);
}

#[test]
fn joining_with_an_invalid_id_and_leaving_twice_are_rejected() {
    let mut session = Session::with_players();
    for player in [SERVER, PlayerId(PlayerId::MAX.0 + 1)] {
        assert_eq!(
            session.join(player, true),
            Err(Rejection::PlayerMissing(player))
        );
    }
    assert_eq!(session.leave(A), Ok(Applied));
    assert_eq!(session.leave(A), Err(Rejection::PlayerMissing(A)));
}

#[test]
fn game_rules_may_do_everything_and_never_reuse_an_id() {
    let (mut session, cup) = with_cup(OWNED);
    session.must(A, give(cup, A));
    for mutation in [
        set(cup, 0, Value::Int(1)),
        call(cup, "ring"),
        give(cup, B),
        despawn(cup),
    ] {
        session.must(SERVER, mutation);
    }
    let spawn = |counter, owner| {
        Mutation::Spawn(synced_protocol::mutation::Spawn {
            owner,
            ..instance(SERVER, counter, OWNED)
        })
    };
    let (spawned, absent) = (
        NodeId::spawned(SERVER, 1),
        synced_protocol::id::PlayerId(99),
    );
    assert_eq!(
        session.propose(SERVER, spawn(1, absent)),
        Err(Rejection::PlayerMissing(absent))
    );
    session.must(SERVER, spawn(1, B));
    assert_eq!(
        (
            session.owner(spawned),
            session.world.count_spawned_by_server()
        ),
        (B, 1)
    );
    session.must(SERVER, despawn(spawned));
    assert_eq!(
        session.propose(SERVER, spawn(1, B)),
        Err(Rejection::ForeignId(spawned))
    );
    assert_eq!(session.world.last_shared_counter(), 1);

    // After a recovery, an id that a lost entry may have used is not given out again.
    session.world.skip_ids(10);
    assert_eq!(session.world.last_shared_counter(), 11);
    assert_eq!(
        session.propose(SERVER, spawn(11, B)),
        Err(Rejection::ForeignId(NodeId::spawned(SERVER, 11)))
    );
}

#[test]
fn role_restricted_writes_calls_and_transfers_require_the_role() {
    let role = Role::new("referee");
    let (mut session, cup) = with_cup(Policy {
        write: Access::Role(role),
        call: Access::Role(role),
        transfer: Transfer::Role(role),
        ..OPEN
    });
    let referee = PlayerId(4);
    let joined = session.join_as(referee, vec![Role::new("guest"), role]);
    assert_eq!(joined, Ok(Applied));
    let missing = Err(Rejection::RoleMissing { node: cup, role });
    for mutation in [
        set(cup, 0, Value::Int(1)),
        call(cup, "ring"),
        reparent(cup, NodeId::ROOT),
    ] {
        assert_eq!(session.propose(A, mutation.clone()), missing);
        assert_eq!(session.propose(referee, mutation.clone()), Ok(Applied));
        assert_eq!(session.propose(HOST, mutation), Ok(Applied));
    }
    assert_eq!(session.propose(A, give(cup, A)), missing);
    assert_eq!(session.propose(referee, give(cup, referee)), Ok(Applied));
    assert_eq!(session.propose(A, despawn(cup)), missing);
}
