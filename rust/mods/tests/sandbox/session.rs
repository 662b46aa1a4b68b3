//! A test world with one player and one node, and that player's proposals.

use synced_mods::{Decision, Mod, Rehearsal};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId},
    message::{Change, JoinKeyHash, LogEntry, NetworkHash, PlayerEntry},
    mutation::{Access, Lane, Mutation, Policy, Spawn, Transaction},
    short_text::Role,
    value::Value,
};
use synced_testbed::builders::{authored_node, below, property, set};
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
        host_rights: false,
        identity: None,
        team: Default::default(),
        returns: 0,
        is_muted: false,
        presence: Default::default(),
        whereabouts: None,
    };
    let key_hash = JoinKeyHash([1; 16]);
    let spawn = Spawn {
        parent: below(NodeId::ROOT, "Main"),
        name: "Board".to_owned(),
        policy: Policy {
            write: Access::Anyone,
            ..Policy::default()
        },
        properties: vec![property("score", Lane::Confirmed, Value::Int(5))],
        ..authored_node(board())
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
        let applied = world.apply(index, &LogEntry::new(hlc, change), &mut Vec::new());
        assert_eq!(applied, Ok(ApplyOutcome::Applied));
    }
    world
}

pub(crate) fn set_score(score: i64) -> Transaction {
    set(board(), PropertyId(0), Value::Int(score)).into()
}

/// The mod's decision on a score that Ann proposes.
pub(crate) fn decide(game_mod: &mut Mod, score: i64) -> Decision {
    game_mod.decide(&world(), ANN, &mut set_score(score), &mut Rehearsal(0))
}
