//! Whether an owner has asked for its node.

use synced_protocol::{
    id::{NodeId, PlayerId},
    identity::PlayerIdentity,
    intent::{Record, Reservation, StoredIntent},
    message::{Change, JoinKeyHash, NetworkHash, PlayerEntry},
    mutation::{Mutation, Spawn, Transaction},
    room_part::SceneTransfer,
    time::Micros,
};
use synced_testbed::builders::steps;
use synced_world::{Effect, LiveData, export_scenes, import_scenes, push_differences};

use crate::{common::*, histories::from_snapshot};

const HAND: NodeId = NodeId::spawned(A, 1);

fn with_hand() -> Session {
    let mut session = Session::with_players();
    session.must(A, Mutation::Spawn(instance(A, 1, OPEN)));
    session
}

/// Returns whether `node` is a gift after a step, on which a client and a late joiner must agree.
fn is_gift_after(session: &mut Session, player: PlayerId, step: Mutation, node: NodeId) -> bool {
    let mut client = session.world.clone();
    session.must(player, step);
    let (world, entry) = (&session.world, session.log.last().unwrap().1.clone());
    follow(&mut client, &world.results(entry, &session.effects));
    let late = from_snapshot(world);
    assert_eq!([client.digest(), late.digest()], [world.digest(); 2]);
    world.node(node).unwrap().is_gift()
}

#[test]
fn only_an_owners_own_step_gives_consent_and_only_until_the_owner_changes() {
    let mut session = with_hand();
    for (player, to, is_gift) in [
        (SERVER, A, false),
        (A, B, true),
        (SERVER, B, true),
        (B, B, false),
        (B, A, true),
        (B, B, false),
        (B, SERVER, false),
        (HOST, B, true),
        (B, SERVER, false),
        (SERVER, A, true),
    ] {
        let found = is_gift_after(&mut session, player, give(HAND, to), HAND);
        assert_eq!(found, is_gift, "{player} gives it to {to}");
        let hand = session.world.node(HAND).unwrap();
        assert_eq!(session.world.may_track(to, hand), to != SERVER && !is_gift);
    }
}

#[test]
fn a_scene_that_the_server_spawns_for_a_player_is_a_gift() {
    let spawn = Spawn {
        owner: B,
        ..instance(SERVER, 1, OWNED)
    };
    let node = spawn.node;
    assert!(is_gift_after(
        &mut with_hand(),
        SERVER,
        Mutation::Spawn(spawn),
        node
    ));
}

#[test]
fn a_rejected_transaction_accepts_nothing() {
    let mut session = with_hand();
    session.must(A, give(HAND, B));
    let failing = steps([give(HAND, B), despawn(authored("Missing"))]);
    assert!(session.propose(B, failing).is_err());
    assert!(session.world.node(HAND).unwrap().is_gift());
}

#[test]
fn a_repair_finds_that_a_node_was_taken_and_given_back() {
    let mut session = with_hand();
    let before = session.world.clone();
    session.must(B, steps([give(HAND, B), give(HAND, A)]));
    assert_ne!(before.digest(), session.world.digest());
    let [before, now] = [&before, &session.world].map(|world| world.node(HAND).unwrap());
    let mut effects = Vec::new();
    push_differences(before, now, LiveData::KeptIfSameShape, &mut effects);
    assert_eq!(
        effects,
        [Effect::ConsentChanged {
            node: HAND,
            owner: A,
            is_gift: true
        }]
    );
}

#[test]
fn a_change_of_rooms_neither_gives_nor_ends_consent() {
    let (mut home, gift) = (with_hand(), NodeId::spawned(B, 1));
    home.must(
        B,
        steps([Mutation::Spawn(instance(B, 1, OWNED)), give(gift, A)]),
    );
    let transfers = [HAND, gift].map(|node| SceneTransfer {
        node,
        ..SceneTransfer::default()
    });
    let (rights, mut part) = (home.world.rights(A).unwrap(), Transaction::default());
    let scenes = export_scenes(&mut home.world, &rights, &transfers, &mut part).unwrap();

    let mut room = Session::with_players();
    let arrivals = import_scenes(&room.world, &scenes, None, &mut part).unwrap();
    assert_eq!(arrivals.owned, arrivals.roots);
    assert_eq!(arrivals.gifts, arrivals.roots[1..]);

    let nodes = ["Hand", "Gift"].map(authored);
    room.must(
        A,
        steps(nodes.map(|node| Mutation::Spawn(spawn(node, OWNED)))),
    );
    let (player, identity) = (PlayerId(9), PlayerIdentity([1; 16]));
    let network = NetworkHash::UNKNOWN;
    let reservation = Reservation {
        identity,
        network,
        nodes: nodes.into(),
        gifts: vec![nodes[1]],
    };
    room.world
        .restore_intent(StoredIntent::Reserved(reservation, Micros::from_secs(1)));
    let join = Change::PlayerJoined {
        player: PlayerEntry {
            identity: Some(identity),
            ..home.world.player(A).unwrap().entry(player)
        },
        key_hash: JoinKeyHash::default(),
        network,
        admission: None,
    };
    for change in [join, Change::BetweenRooms(Box::new(Record::Claim(player)))] {
        assert!(room.commit(change).is_ok());
    }
    let claimed = nodes.map(|node| (room.owner(node), room.world.node(node).unwrap().is_gift()));
    assert_eq!(claimed, [(player, false), (player, true)]);
}
