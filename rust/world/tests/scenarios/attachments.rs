//! Hands, sockets and the way between levels.

use synced_protocol::{
    attachment::{
        Attachment, Coupling,
        HolderKind::{Hand, Node, Rack, Socket},
        MAX_ATTACHMENT_DEPTH, Mount, SecondHand,
    },
    id::{NodeId, PlayerId},
    mutation::{Access, Limit, Mutation, OnOwnerLeft, ParentRef, Policy, Rejection},
    view::VisibilityChange,
};
use synced_testbed::builders::{attach, below};

use crate::common::{
    A, B, HOST, OWNED, SERVER, Session, despawn, give, instance, reparent, steps, under,
};

const THING: Policy = Policy {
    call: Access::Anyone,
    ..OWNED
};

/// A session with unowned things that the host has made.
pub(crate) fn with_things<const N: usize>() -> (Session, [NodeId; N]) {
    let mut session = Session::with_players();
    let things = std::array::from_fn(|index| make(&mut session, HOST, index as u32 + 1, THING));
    session.must(HOST, steps(things.map(|thing| give(thing, SERVER))));
    (session, things)
}

pub(crate) fn make(
    session: &mut Session,
    player: PlayerId,
    counter: u32,
    policy: Policy,
) -> NodeId {
    session.must(player, Mutation::Spawn(instance(player, counter, policy)));
    NodeId::spawned(player, counter)
}

pub(crate) fn grab(node: NodeId, player: PlayerId) -> Mutation {
    attach(node, NodeId::ROOT, Hand, player)
}

pub(crate) fn share(node: NodeId, hand: NodeId, player: PlayerId, beside: PlayerId) -> Mutation {
    let attachment = Attachment {
        is_shared: true,
        ..Attachment::new(Mount::new(under(hand), Hand, player))
    };
    Mutation::Attach {
        node,
        attachment: Box::new(attachment),
        beside,
    }
}

pub(crate) fn depart(node: NodeId, level: &str) -> Mutation {
    Mutation::Reparent {
        node,
        parent: ParentRef::transit(level),
    }
}

pub(crate) fn holder(session: &Session, node: NodeId) -> Option<NodeId> {
    Some(session.world.node(node)?.attachment()?.mount.holder.anchor)
}

fn path(session: &Session, node: NodeId) -> &str {
    &session.world.node(node).unwrap().parent().path
}

#[test]
fn a_socket_takes_one_thing_and_drops_it_when_it_is_despawned() {
    let (mut session, [plate, egg, ham]) = with_things();
    session.must(A, attach(egg, plate, Socket, A));
    assert_eq!(
        session.propose(B, attach(ham, plate, Socket, B)),
        Err(Rejection::SocketFull(ham))
    );
    session.must(A, grab(egg, A));
    session.must(B, attach(ham, plate, Socket, B));
    session.must(HOST, despawn(plate));
    assert_eq!((holder(&session, ham), session.owner(ham)), (None, B));
}

fn attach_by(node: NodeId, mount: Mount) -> Mutation {
    Mutation::Attach {
        node,
        attachment: Box::new(Attachment::new(mount)),
        beside: SERVER,
    }
}

#[test]
fn a_player_tows_only_one_personal_node_behind_another_player() {
    let (mut session, [thing]) = with_things();
    let personal = Policy {
        on_owner_left: OnOwnerLeft::Despawn,
        ..OWNED
    };
    let hand = make(&mut session, A, 1, personal);
    let [avatar, twin] = [1, 2].map(|counter| make(&mut session, B, counter, personal));
    let by = |coupling| Mount {
        coupling,
        ..Mount::new(under(hand), Node, B)
    };
    let loose = attach_by(avatar, by(Coupling::Loose));
    assert!(session.propose(B, loose).is_err());
    session.must(B, attach_by(avatar, by(Coupling::Towed)));
    for (node, refusal) in [
        (thing, Rejection::OutOfReach(thing)),
        (twin, Rejection::SocketFull(twin)),
    ] {
        let step = attach_by(node, by(Coupling::Towed));
        assert_eq!(session.propose(B, step), Err(refusal));
    }
    session.must(A, despawn(hand));
    assert_eq!(holder(&session, avatar), None);
}

#[test]
fn only_a_hand_pulls_or_has_a_second_hand_within_reach() {
    let (mut session, [node, plate]) = with_things();
    let hand = Mount::new(under(NodeId::ROOT), Hand, A);
    let socket = Mount::new(under(plate), Socket, A);
    let with_second = |mount: &Mount, x| {
        let mut offset = mount.offset;
        offset.position[0] = x;
        Mount {
            second_hand: Some(Box::new(SecondHand {
                hand: plate,
                offset,
            })),
            ..mount.clone()
        }
    };
    let coupled = |mount: &Mount, coupling| Mount {
        coupling,
        ..mount.clone()
    };
    for mount in [
        with_second(&socket, 0.0),
        with_second(&hand, 5.0),
        with_second(&hand, f32::NAN),
        coupled(&socket, Coupling::Pulled),
        coupled(&socket, Coupling::Towed),
        coupled(&hand, Coupling::Towed),
    ] {
        assert_eq!(
            session.propose(A, attach_by(node, mount)),
            Err(Rejection::OutOfReach(node))
        );
    }
    let valid = with_second(&coupled(&hand, Coupling::Pulled), 1.0);
    session.must(A, attach_by(node, valid));
}

#[test]
fn nothing_supports_itself_and_chains_are_short() {
    let (mut session, things) = with_things::<{ MAX_ATTACHMENT_DEPTH + 2 }>();
    let link = |index: usize| attach(things[index + 1], things[index], Node, HOST);
    session.must(HOST, steps((0..MAX_ATTACHMENT_DEPTH).map(link)));
    assert_eq!(
        session.propose(HOST, link(MAX_ATTACHMENT_DEPTH)),
        Err(Rejection::TooLarge(Limit::TreeDepth))
    );
    for step in [
        attach(things[0], things[2], Node, HOST),
        reparent(things[0], things[2]),
    ] {
        assert_eq!(
            session.propose(HOST, step),
            Err(Rejection::WouldCycle(things[0]))
        );
    }
}

#[test]
fn a_thing_is_handed_over_but_not_stolen() {
    let (mut session, [node]) = with_things();
    let refusal = Err(Rejection::NotOwner { node, owner: A });
    session.must(A, grab(node, A));
    assert_eq!(session.propose(B, share(node, NodeId::ROOT, B, A)), refusal);
    session.must(A, share(node, NodeId::ROOT, A, SERVER));
    session.must(B, share(node, NodeId::ROOT, B, A));
    for theft in [
        grab(node, B),
        Mutation::Detach { node, player: A },
        depart(node, "Yard"),
    ] {
        assert_eq!(session.propose(B, theft), refusal);
    }
    session.must(A, Mutation::Detach { node, player: A });
    assert_eq!(session.owner(node), B);
    session.must(A, share(node, NodeId::ROOT, A, B));
    assert!(session.leave(B).is_ok());
    assert_eq!(
        (session.owner(node), holder(&session, node)),
        (A, Some(NodeId::ROOT))
    );
}

#[test]
fn a_partner_keeps_a_thing_whose_first_hand_is_despawned() {
    let (mut session, [plank]) = with_things();
    let [first, second] = [A, B].map(|player| make(&mut session, player, 1, THING));
    session.must(A, share(plank, first, A, SERVER));
    session.must(B, share(plank, second, B, A));
    session.must(A, despawn(first));
    assert_eq!(
        (holder(&session, plank), session.owner(plank)),
        (Some(second), B)
    );
}

#[test]
fn a_rack_in_another_players_hand_takes_several_things() {
    let (mut session, [rifle, scope, lamp]) = with_things();
    session.must(A, grab(rifle, A));
    for thing in [scope, lamp] {
        session.must(B, attach(thing, rifle, Rack, B));
    }
    assert_eq!(
        [scope, lamp].map(|thing| holder(&session, thing)),
        [Some(rifle); 2]
    );
}

#[test]
fn only_a_socket_on_a_thing_is_open_to_other_players() {
    let (mut session, [plate, egg]) = with_things();
    let personal = Policy {
        on_owner_left: OnOwnerLeft::Despawn,
        ..THING
    };
    let [driver, passenger] = [A, B].map(|player| make(&mut session, player, 1, personal));
    session.must(A, grab(plate, A));
    for (node, kind) in [
        (driver, Hand),
        (driver, Socket),
        (driver, Rack),
        (plate, Node),
    ] {
        assert_eq!(
            session.propose(B, attach(egg, node, kind, B)),
            Err(Rejection::NotOwner { node, owner: A })
        );
    }
    session.must(B, attach(egg, plate, Socket, B));
    session.must(
        B,
        steps([
            reparent(passenger, driver),
            attach(egg, passenger, Socket, B),
        ]),
    );
}

#[test]
fn hidden_reserved_and_distant_things_cannot_be_attached() {
    let (mut session, [cup, secret]) = with_things();
    let reserved = make(
        &mut session,
        HOST,
        3,
        Policy {
            write: Access::Server,
            ..THING
        },
    );
    session.must(
        HOST,
        steps([
            give(reserved, SERVER),
            Mutation::SetVisibility {
                node: secret,
                change: VisibilityChange::Public(false),
            },
        ]),
    );
    let mut distant = grab(cup, A);
    if let Mutation::Attach { attachment, .. } = &mut distant {
        attachment.mount.offset.position[0] = 5.0;
    }
    for (step, reason) in [
        (grab(secret, A), Rejection::NodeMissing(secret)),
        (
            attach(cup, secret, Socket, A),
            Rejection::NodeMissing(secret),
        ),
        (grab(reserved, A), Rejection::ServerOnly(reserved)),
        (grab(cup, B), Rejection::ForeignId(cup)),
        (distant, Rejection::OutOfReach(cup)),
    ] {
        assert_eq!(session.propose(A, step), Err(reason));
    }
}

#[test]
fn litter_goes_with_its_maker_and_not_with_its_holder() {
    let mut session = Session::with_players();
    let tied = Policy {
        on_owner_left: OnOwnerLeft::DespawnWithMaker,
        ..THING
    };
    let [litter, cup] = [(A, B), (B, A)].map(|(maker, other)| {
        let node = make(&mut session, maker, 1, tied);
        session.must(maker, give(node, SERVER));
        session.must(other, grab(node, other));
        node
    });
    assert!(session.leave(A).is_ok());
    assert!(session.world.node(litter).is_none());
    assert_eq!((session.owner(cup), holder(&session, cup)), (SERVER, None));
}

#[test]
fn contents_travel_unless_they_are_another_players() {
    let (mut session, [tray, egg, mug, spoon, plank]) = with_things();
    session.must(
        B,
        steps([
            attach(egg, tray, Node, B),
            give(egg, SERVER),
            attach(mug, tray, Socket, B),
            attach(spoon, mug, Socket, B),
            share(plank, NodeId::ROOT, B, SERVER),
        ]),
    );
    session.must(
        A,
        steps([
            grab(tray, A),
            share(plank, tray, A, B),
            depart(tray, "Yard"),
        ]),
    );
    assert_eq!(
        [egg, mug, spoon, plank].map(|node| holder(&session, node)),
        [Some(tray), None, Some(mug), Some(NodeId::ROOT)]
    );
    assert_eq!(
        session.propose(B, grab(egg, B)),
        Err(Rejection::OutOfReach(egg))
    );
    assert_eq!(
        session.propose(B, attach(mug, tray, Socket, B)),
        Err(Rejection::OutOfReach(mug))
    );
    session.must(
        A,
        Mutation::Reparent {
            node: tray,
            parent: below(NodeId::ROOT, "Hall"),
        },
    );
    assert_eq!(
        [tray, egg, mug].map(|node| path(&session, node)),
        ["Hall", "Hall", ""]
    );
}

#[test]
fn nothing_stays_in_transit_without_a_hand() {
    for ending in 0..4 {
        let (mut session, [tray, plate, egg]) = with_things();
        session.must(
            B,
            steps([
                give(plate, B),
                reparent(plate, tray),
                attach(egg, plate, Socket, B),
                give(egg, SERVER),
            ]),
        );
        session.must(A, steps([grab(tray, A), depart(tray, "Yard")]));
        assert_eq!(path(&session, egg), "@/Yard");
        match ending {
            0 => session.must(A, give(tray, B)),
            1 => session.must(A, despawn(tray)),
            2 => session.must(B, reparent(plate, NodeId::ROOT)),
            _ => assert!(session.leave(A).is_ok()),
        }
        assert_eq!(
            (path(&session, egg), holder(&session, egg)),
            ("Yard", Some(plate))
        );
        assert_ne!(path(&session, plate), "@/Yard");
    }
}

#[test]
fn only_a_hand_leads_into_transit() {
    let (mut session, [cup]) = with_things();
    let mut spawn = instance(A, 1, THING);
    spawn.parent = ParentRef::transit("Yard");
    for attempt in [
        steps([Mutation::Spawn(spawn)]),
        steps([give(cup, A), depart(cup, "Yard")]),
        steps([grab(cup, A), depart(cup, "@/Yard")]),
    ] {
        assert!(session.propose(A, attempt).is_err());
    }
}

#[test]
fn an_intent_that_would_close_a_cycle_drops_only_what_its_node_holds() {
    let (mut session, [bag, purse, sword]) = with_things();
    session.must(B, grab(sword, B));
    session.must(
        A,
        steps([give(bag, A), give(purse, A), reparent(purse, sword)]),
    );
    let intent = session.promise(A, reparent(bag, purse));
    session.must(A, attach(purse, bag, Node, A));
    session.fulfill(intent);
    assert_eq!(
        [purse, sword].map(|node| holder(&session, node)),
        [None, Some(NodeId::ROOT)]
    );
}
