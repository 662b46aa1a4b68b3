//! What an update takes from the game stays in the world, and returns.

use synced_protocol::{
    dormant::DormantValue,
    hlc::HlcTimestamp,
    id::{ClientSeq, NodeId, PlayerId},
    intent::Rights,
    limits::{MAX_DORMANT_VALUES, MAX_LEVEL_NAMES_BYTES, MAX_PROPERTIES},
    message::{Change, LogEntry},
    mutation::{Lane, Limit, Mutation, Origin, Policy, Rejection, Spawn, Transaction},
    room_part::SceneTransfer,
    scene_file::{LevelName, SceneFile},
    value::Value,
    versions::Format,
    view::Visibility,
};
use synced_testbed::builders::{self, below};
use synced_world::{SceneProperty, World, export_scenes, import_scenes, plan_reshape};

use crate::{
    common::*,
    levels::{in_yard, report, restart, yard_with},
};

const ZERO: Value = Value::Int(0);
const GEMS: Value = Value::Int(70);
const NO: Value = Value::Bool(false);
const SECRETIVE: Policy = Policy {
    visibility: Visibility {
        owner_only: 1,
        ..Visibility::OPEN
    },
    ..OWNED
};

/// Returns the update to a scene with these typed properties.
fn update(world: &World, id: NodeId, policy: Policy, scene: &[(&str, Value)]) -> Mutation {
    let node = world.node(id).unwrap();
    let stored = node.properties().iter();
    let stored = stored.map(|property| (property.path(), property.lane(), property.value()));
    let scene = scene.iter().map(|(path, default)| SceneProperty {
        path,
        lane: Lane::Confirmed,
        default,
        is_typed: true,
    });
    Mutation::Reshape(plan_reshape((id, None), node.policy(), stored, policy, scene).unwrap())
}

fn must_update(session: &mut Session, id: NodeId, policy: Policy, scene: &[(&str, Value)]) {
    session.must(HOST, update(&session.world, id, policy, scene));
}

/// Spawns a scene of A, whose only synced property has the gems.
fn with_purse(policy: Policy) -> (Session, NodeId) {
    let (mut session, mut purse) = (Session::with_players(), instance(A, 1, policy));
    purse.properties = vec![
        builders::property("gems", Lane::Confirmed, GEMS),
        builders::property("gems", Lane::Spawn, Value::Int(1)),
    ];
    session.must(A, Mutation::Spawn(purse));
    (session, NodeId::spawned(A, 1))
}

fn name(name: &str, uid: u64) -> LevelName {
    LevelName {
        name: name.to_owned(),
        file: SceneFile::new(uid, name),
    }
}

#[test]
fn a_value_returns_with_its_property_and_with_its_type() {
    let (mut session, purse) = with_purse(OWNED);
    must_update(&mut session, purse, OWNED, &[]);
    must_update(&mut session, purse, OWNED, &[("gems", NO)]);
    assert_eq!(session.value(purse, 0), &NO);
    session.must(A, set(purse, 0, Value::Bool(true)));
    for _ in 0..3 {
        must_update(&mut session, purse, OWNED, &[("gems", ZERO)]);
        assert_eq!(session.value(purse, 0), &GEMS);
        must_update(&mut session, purse, OWNED, &[("gems", NO)]);
        assert_eq!(session.value(purse, 0), &Value::Bool(true));
    }
    assert_eq!(session.world.node(purse).unwrap().dormant().len(), 1);

    must_update(&mut session, purse, OWNED, &[]);
    must_update(&mut session, purse, OWNED, &[("gems", ZERO)]);
    assert_eq!(
        session.value(purse, 0),
        &GEMS,
        "the spawn property is older"
    );
}

#[test]
fn an_entry_of_an_earlier_format_drops_the_value_as_it_did() {
    let (mut session, purse) = with_purse(OWNED);
    let change = Change::Transaction {
        player: SERVER,
        seq: ClientSeq::default(),
        transaction: update(&session.world, purse, OWNED, &[]).into(),
    };
    let entry = LogEntry {
        format: Format::OLDEST_WRITTEN,
        ..LogEntry::new(HlcTimestamp::default(), change)
    };
    let world = &mut session.world;
    _ = world
        .apply(world.log_index().next(), &entry, &mut Vec::new())
        .unwrap();
    assert_eq!(world.dormant(), []);
}

#[test]
fn dormant_values_take_no_property_and_an_update_beyond_their_limit_changes_nothing() {
    let (mut session, cup) = with_cup(OPEN);
    let paths =
        |version: usize| Vec::from_iter((0..MAX_PROPERTIES).map(|n| format!("{version}.{n}")));
    let to_version = |session: &mut Session, version, default: Value| {
        let paths = paths(version);
        let scene = Vec::from_iter(paths.iter().map(|path| (path.as_str(), default.clone())));
        session.propose(HOST, update(&session.world, cup, OPEN, &scene))
    };
    let versions = MAX_DORMANT_VALUES / MAX_PROPERTIES;
    for version in 0..versions {
        _ = to_version(&mut session, version, GEMS).unwrap();
    }
    let before = session.world.dormant();
    let refused = to_version(&mut session, versions, GEMS);
    assert_eq!(refused, Err(Rejection::TooLarge(Limit::Properties)));
    assert_eq!(session.world.dormant(), before);
    _ = to_version(&mut session, 0, ZERO).unwrap();
    assert_eq!(session.value(cup, 63), &GEMS);
}

#[test]
fn only_the_server_sets_dormant_values_and_they_count_toward_the_size() {
    let (mut session, node) = with_purse(OWNED);
    let values = vec![DormantValue {
        sealed_for: None,
        path: "gold".to_owned(),
        value: Value::PackedByteArray(vec![0; 1_000]),
        is_saved: false,
        is_owner_only: false,
    }];
    let (step, bytes) = (Mutation::SetDormant { node, values }, session.world.bytes());
    for player in [A, HOST] {
        let refused = session.propose(player, step.clone());
        assert_eq!(refused, Err(Rejection::ServerOnly(node)));
    }
    session.must(SERVER, step);
    assert!(session.world.bytes() > bytes + 1_000);
}

#[test]
fn a_host_cannot_wake_the_secret_of_another_player_as_a_public_value() {
    let (mut session, purse) = with_purse(SECRETIVE);
    session.must(SERVER, update(&session.world, purse, OWNED, &[]));
    assert_eq!(
        session
            .world
            .node(purse)
            .unwrap()
            .entry()
            .spawn
            .properties
            .len(),
        1
    );
    _ = session.leave(HOST).unwrap();
    let stranger = PlayerId(4);
    let mut entry = session.world.player(B).unwrap().entry(stranger);
    entry.host_rights = true;
    _ = session.add(entry, Default::default()).unwrap();
    _ = session
        .commit(Change::HostChanged { player: stranger })
        .unwrap();

    session.must(
        stranger,
        update(&session.world, purse, OWNED, &[("gems", ZERO)]),
    );
    assert_ne!(session.value(purse, 0), &GEMS);
    assert_eq!(session.world.node(purse).unwrap().dormant()[0].value, GEMS);
}

#[test]
fn a_new_round_resets_the_dormant_values_that_were_not_saved() {
    let saved = Policy { saved: 1, ..OPEN };
    let (mut session, board) = (yard_with(&[HOST], &[("Board", saved)]), authored("Board"));
    session.must(HOST, steps([set(board, 0, GEMS), set(board, 1, GEMS)]));
    must_update(&mut session, board, OPEN, &[]);
    session.must(HOST, restart("Yard"));
    session.must(HOST, report(&["Yard"], 0));
    session.must(HOST, Mutation::Spawn(in_yard("Board", OPEN)));
    must_update(
        &mut session,
        board,
        saved,
        &[("score", ZERO), ("health", ZERO)],
    );
    assert_eq!(
        [0, 1].map(|index| session.value(board, index)),
        [&GEMS, &ZERO]
    );
}

#[test]
fn dormant_values_and_parts_travel_to_another_room_and_survive_a_restore() {
    let (mut home, node) = with_purse(OWNED);
    let clasp = Spawn {
        origin: Origin::Part,
        parent: below(node, ""),
        name: "Clasp".to_owned(),
        owner: A,
        ..spawn(NodeId::derived(node, "Clasp/SyncedNode"), OWNED)
    };
    home.must(A, Mutation::Spawn(clasp));
    must_update(&mut home, node, OWNED, &[]);
    let restored = home.world.clone().continuing(&World::new()).unwrap();
    assert_eq!(restored.dormant(), home.world.dormant());

    // The game no longer knows the clasp, so it does not list that part.
    let transfer = SceneTransfer {
        node,
        ..SceneTransfer::default()
    };
    let (rights, mut part) = (home.world.rights(A).unwrap(), Transaction::default());
    let scenes = export_scenes(&mut home.world, &rights, &[transfer], &mut part).unwrap();
    let (mut other, mut part) = (Session::with_players(), Transaction::default());
    let arrived = import_scenes(&other.world, &scenes, None, &mut part)
        .unwrap()
        .roots[0];
    let visitor = Rights {
        player: PlayerId::VISITOR,
        ..Rights::default()
    };
    let id = other.promise_with(visitor, part);
    other.fulfill(id);
    must_update(&mut other, arrived, OWNED, &[("gems", ZERO)]);
    assert_eq!(other.value(arrived, 0), &GEMS);
    assert!(
        other
            .world
            .node(NodeId::derived(arrived, "Clasp/SyncedNode"))
            .is_some()
    );
}

#[test]
fn a_guest_names_only_new_levels_and_fills_at_most_half_of_the_list() {
    let mut session = yard_with(&[A], &[("Board", OPEN)]);
    let mut propose = |player, level| {
        session.must(player, Mutation::NameLevel(level));
        session.world.level_names().to_vec()
    };
    assert_eq!(propose(A, name("Yard~decoy", 1)), []);
    assert_eq!(propose(HOST, name("Yard", 1)), [name("Yard", 1)]);
    assert_eq!(propose(A, name("Yard", 2)), [name("Yard", 1)]);
    let mut names = Vec::new();
    for number in 0..200 {
        names = propose(A, name(&format!("Yard~{number:0200}"), 3));
    }
    let half = MAX_LEVEL_NAMES_BYTES / 2;
    assert!((half - 300..=half).contains(&LevelName::bytes(&names)));
    assert!(propose(HOST, name(&"Cave".repeat(60), 4)).len() > names.len());
}
