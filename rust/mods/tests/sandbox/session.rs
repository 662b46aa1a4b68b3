//! A test world with one player and one node, and that player's proposals.

use synced_mods::{Decision, Mod};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId},
    message::{Change, JoinKeyHash, LogEntry, NetworkHash, PlayerEntry},
    mutation::{
        Access, Lane, Mutation, OnOwnerLeft, Origin, ParentRef, Policy, PropertySpec, Spawn,
        Transaction, Transfer,
    },
    short_text::Role,
    value::Value,
};
use synced_world::{ApplyOutcome, World};

pub(crate) const ANN: PlayerId = PlayerId(1);

pub(crate) fn board() -> NodeId {
    NodeId::derived(NodeId::ROOT, "Main/Board")
}

/// A world in which the board has 5 points.
pub(crate) fn world() -> World {
    let player = PlayerEntry {
        player: ANN,
        name: "Ann".to_owned(),
        hosts: false,
        roles: vec![Role::new("score")],
    };
    let key_hash = JoinKeyHash([1; 16]);
    let spawn = Spawn {
        node: board(),
        origin: Origin::Authored,
        parent: ParentRef {
            anchor: NodeId::ROOT,
            path: "Main".to_owned(),
        },
        name: "Board".to_owned(),
        policy: Policy {
            write: Access::Anyone,
            call: Access::Anyone,
            transfer: Transfer::WhenFree,
            on_owner_left: OnOwnerLeft::Release,
            players_can_despawn: false,
        },
        owner: PlayerId::SERVER,
        properties: vec![PropertySpec {
            path: "score".to_owned(),
            lane: Lane::Confirmed,
            value: Value::Int(5),
        }],
    };
    let changes = [
        Change::PlayerJoined {
            player,
            key_hash,
            network: NetworkHash::UNKNOWN,
            admission: None,
        },
        Change::Transaction {
            player: ANN,
            seq: ClientSeq(1),
            transaction: Mutation::Spawn(spawn).into(),
        },
    ];
    let mut world = World::new();
    for (index, change) in (1..).map(LogIndex).zip(changes) {
        let hlc = HlcTimestamp::default();
        let applied = world.apply(index, &LogEntry { hlc, change }, &mut Vec::new());
        assert_eq!(applied, Ok(ApplyOutcome::Applied));
    }
    world
}

pub(crate) fn set_score(score: i64) -> Transaction {
    Mutation::SetProperties {
        node: board(),
        properties: vec![(PropertyId(0), Value::Int(score))],
    }
    .into()
}

/// The mod's decision on a score that Ann proposes.
pub(crate) fn decide(game_mod: &mut Mod, score: i64) -> Decision {
    game_mod.decide(&world(), ANN, &mut set_score(score))
}
