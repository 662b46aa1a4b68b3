//! What other players can do to a room's part of a transaction between rooms.

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    intent::ExportedScene,
    limits::{MAX_NAME_BYTES, MAX_NODE_BYTES},
    message::{Change, FinalValue},
    mutation::{
        Guard, Lane, Mutation, OnOwnerLeft, ParentRef, Policy, Rejection, Spawn, Transaction,
    },
    room_part::{Action, Operation, SceneTransfer},
    value::Value,
    view::Visibility,
};
use synced_testbed::builders::{self, below};
use synced_world::{ExportedNodes, add_operations, export_scenes, import_scenes};

use crate::common::*;

const SWORD: NodeId = NodeId::spawned(A, 1);
const PRIVATE: Policy = Policy {
    visibility: Visibility {
        is_public: false,
        ..Visibility::OPEN
    },
    ..OWNED
};

fn with_sword() -> Session {
    let mut session = Session::with_players();
    session.must(A, Mutation::Spawn(instance(A, 1, OWNED)));
    session
}

fn placed(spawn: Spawn, parent: ParentRef, name: &str) -> Mutation {
    Mutation::Spawn(Spawn {
        parent,
        name: name.to_owned(),
        ..spawn
    })
}

/// Transfers the sword to the parent `Main/Shelf`.
fn transfer_sword(session: &mut Session) -> Vec<ExportedScene> {
    let transfer = SceneTransfer {
        node: SWORD,
        parent: "Main/Shelf".to_owned(),
        ..SceneTransfer::default()
    };
    let (rights, mut part) = (session.world.rights(A).unwrap(), Transaction::default());
    let scenes = export_scenes(&mut session.world, &rights, &[transfer], &mut part).unwrap();
    let id = session.promise(A, part);
    session.fulfill(id);
    scenes
}

/// The rules of a game whose scenes have no synced nodes.
#[derive(Debug)]
struct EmptyScenes;

impl ExportedNodes for EmptyScenes {
    fn contains(&self, _: NodeId) -> bool {
        false
    }

    fn at_path(&self, _: &str) -> &[NodeId] {
        &[]
    }
}

fn find(session: &Session, path: &str) -> Option<NodeId> {
    find_with(None, session, path)
}

fn find_with(
    exported: Option<&dyn ExportedNodes>,
    session: &Session,
    path: &str,
) -> Option<NodeId> {
    let (path, action, mut part) = (
        path.to_owned(),
        Action::RequireExists,
        Transaction::default(),
    );
    add_operations(
        &session.world,
        &[Operation { path, action }],
        exported,
        &mut part,
    )
    .ok()?;
    match part.guards[..] {
        [Guard::Exists { node }] => Some(node),
        _ => None,
    }
}

#[test]
fn a_final_value_cannot_take_the_space_that_a_promised_reparent_needs() {
    let mut session = Session::with_players();
    let mut properties =
        vec![property(Value::PackedByteArray(vec![0; (MAX_NODE_BYTES - 600) / 3])); 4];
    properties[3] = builders::property("live", Lane::Live, Value::Nil);
    session.must(
        A,
        Mutation::Spawn(Spawn {
            properties,
            ..instance(A, 1, OWNED)
        }),
    );
    let value = FinalValue {
        node: SWORD,
        property: PropertyId(3),
        value: Value::PackedByteArray(vec![0; 300]),
        newer_than: LogIndex(u64::MAX),
    };
    let change = Change::FinalValues {
        player: A,
        values: vec![value.clone()],
    };

    let parent = below(NodeId::ROOT, &"p".repeat(MAX_NAME_BYTES));
    let id = session.promise(
        A,
        Mutation::Reparent {
            node: SWORD,
            parent,
        },
    );
    assert!(session.commit(change.clone()).is_ok());
    session.fulfill(id);

    session.must(A, reparent(SWORD, NodeId::ROOT));
    assert!(session.commit(change).is_ok());
    assert_eq!(session.value(SWORD, 3), &value.value);
}

#[test]
fn a_departure_cannot_remove_the_parent_that_an_intent_needs() {
    let mut session = with_sword();
    let bag = instance(
        B,
        1,
        Policy {
            on_owner_left: OnOwnerLeft::Despawn,
            ..OWNED
        },
    );
    session.must(B, Mutation::Spawn(bag.clone()));
    let id = session.promise(A, reparent(SWORD, bag.node));
    assert_eq!(session.leave(B), Err(Rejection::Locked(bag.node)));
    session.fulfill(id);
    assert!(session.leave(B).is_ok());
}

#[test]
fn a_strangers_node_neither_travels_nor_blocks_however_it_was_attached() {
    let [ancestor, node] = [1, 2].map(|counter| NodeId::spawned(B, counter));
    let at = |anchor, policy| placed(instance(B, 2, policy), under(anchor), "Stowaway");
    for route in [
        vec![at(SWORD, OWNED)],
        vec![at(SWORD, PRIVATE)],
        vec![at(SWORD, OWNED), give(node, A)],
        vec![
            at(NodeId::ROOT, OPEN),
            give(node, PlayerId::SERVER),
            reparent(node, SWORD),
        ],
        vec![at(NodeId::ROOT, OPEN), give(node, A), reparent(node, SWORD)],
        vec![
            placed(instance(B, 1, OWNED), under(SWORD), "Ancestor"),
            at(NodeId::ROOT, OWNED),
            reparent(node, ancestor),
            give(node, A),
            despawn(ancestor),
        ],
        vec![placed(
            spawn(authored("Stowaway"), OWNED),
            under(SWORD),
            "Stowaway",
        )],
    ] {
        let mut session = with_sword();
        route.iter().for_each(|step| session.must(B, step.clone()));
        assert_eq!(transfer_sword(&mut session)[0].nodes.len(), 1, "{route:?}");
        let left: Vec<_> = session.world.nodes().map(|node| node.name()).collect();
        assert_eq!(left, ["Stowaway"], "{route:?}");
    }
}

#[test]
fn a_gift_travels_once_its_receiver_has_attached_it() {
    let (mut session, gem) = (with_sword(), NodeId::spawned(B, 1));
    session.must(
        B,
        steps([
            placed(instance(B, 1, OWNED), under(SWORD), "Gem"),
            give(gem, A),
        ]),
    );
    session.must(A, reparent(gem, SWORD));
    assert_eq!(transfer_sword(&mut session)[0].nodes.len(), 2);
    assert_eq!(session.world.nodes().len(), 0);
}

#[test]
fn a_lookup_skips_hidden_nodes_and_follows_each_change() {
    let (mut session, decoy) = (Session::with_players(), NodeId::spawned(B, 1));
    let seat = || below(NodeId::ROOT, "Main/Seat");
    session.must(A, placed(instance(A, 1, PRIVATE), seat(), "Wolf"));
    session.must(A, placed(instance(A, 2, OPEN), under(SWORD), "Tail"));
    assert_eq!(find(&session, "Main/Seat/Wolf/Tail"), None);
    session.must(B, placed(instance(B, 1, OWNED), seat(), "Wolf"));
    assert_eq!(find(&session, "/root/Main/Seat/Wolf"), Some(decoy));

    assert!(
        session
            .propose(B, steps([reparent(decoy, NodeId::ROOT), despawn(SWORD)]))
            .is_err()
    );
    assert_eq!(
        ["Main/Seat/Wolf", "Wolf"].map(|path| find(&session, path)),
        [Some(decoy), None]
    );
    session.must(B, reparent(decoy, NodeId::ROOT));
    assert_eq!(
        ["Main/Seat/Wolf", "Wolf"].map(|path| find(&session, path)),
        [None, Some(decoy)]
    );
}

#[test]
fn a_node_that_poses_as_the_parent_receives_no_arrivals() {
    let mut session = with_sword();
    let scenes = transfer_sword(&mut session);
    session.must(
        B,
        placed(instance(B, 1, OWNED), under(NodeId::ROOT), "Main"),
    );
    session.must(
        B,
        placed(
            spawn(authored("Fake"), OWNED),
            below(NodeId::ROOT, "Main"),
            "Shelf",
        ),
    );
    let mut part = Transaction::default();
    import_scenes(&session.world, &scenes, Some(&EmptyScenes), &mut part).unwrap();
    let parent = below(NodeId::ROOT, "Main/Shelf");
    assert!(
        matches!(&part.steps[..], [Mutation::Spawn(spawn)] if spawn.parent == parent),
        "{part:?}"
    );
}

#[test]
fn a_path_leads_to_the_scene_whose_id_is_in_its_name() {
    let (mut session, root) = (Session::with_players(), || under(NodeId::ROOT));
    for counter in 1..20 {
        session.must(A, placed(instance(A, counter, OPEN), root(), "Avatar_2_1"));
        session.must(
            A,
            placed(
                spawn(authored(&counter.to_string()), OPEN),
                root(),
                "Avatar_2_1",
            ),
        );
    }
    let avatar = |session: &Session| find_with(Some(&EmptyScenes), session, "Avatar_2_1");
    assert_eq!(avatar(&session), None);
    session.must(B, placed(instance(B, 1, OPEN), root(), "Avatar_2_1"));
    assert_eq!(avatar(&session), Some(NodeId::spawned(B, 1)));
}

#[test]
fn a_private_node_of_the_scene_is_the_anchor_of_its_arrivals() {
    let (mut session, shelf) = (with_sword(), authored("Main/Shelf/SyncedNode"));
    let scenes = transfer_sword(&mut session);
    session.must(
        B,
        placed(spawn(shelf, PRIVATE), below(NodeId::ROOT, "Main"), "Shelf"),
    );
    let mut part = Transaction::default();
    import_scenes(&session.world, &scenes, None, &mut part).unwrap();
    assert!(
        matches!(&part.steps[..], [Mutation::Spawn(spawn)] if spawn.parent == under(shelf)),
        "{part:?}"
    );
}
