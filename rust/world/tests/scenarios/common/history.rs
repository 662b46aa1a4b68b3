//! Generates random sequences of log entries, most of which are valid.

use proptest::prelude::*;
use synced_protocol::{
    attachment::{Attachment, HolderKind, Mount},
    contact::{ContactKind, Witness},
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId, SpawnerId},
    message::{Change, FinalValue, JoinKeyHash, NetworkHash, PlayerEntry},
    mutation::{
        Access, Guard, Lane, Mutation, OnOwnerLeft, Origin, ParentRef, Policy, PropertyShape,
        PropertySpec, Receivers, Reshape, Spawn, Transaction, Transfer,
    },
    presence::Presence,
    short_text::Role,
    simulation::SimulationClaim,
    value::Value,
};
use synced_testbed::builders::contact;
use synced_world::Node;

use super::Session;

/// The number of players is small, so that their transactions conflict.
const PLAYERS: u32 = 4;

/// Generates a sequence of numbered changes, most of which refer to existing nodes.
pub fn history() -> impl Strategy<Value = Vec<Change>> {
    let changes = prop::collection::vec(change(), 0..80);
    changes.prop_map(|mut changes| {
        changes.splice(0..0, (1..=PLAYERS).map(joins));
        let mut session = Session::default();
        for (index, change) in (1..).zip(&mut changes) {
            let mut known: Vec<_> = session.world.nodes().map(Node::id).collect();
            fit(change, index, &mut known);
            let _ = session.commit(change.clone());
        }
        changes
    })
}

const PRESENCES: &[Presence] = &[Presence::Present, Presence::Away, Presence::Absent];

fn joins(id: u32) -> Change {
    let player = PlayerEntry {
        player: PlayerId(id),
        name: String::new(),
        hosts: id == 1,
        roles: Vec::new(),
        host_rights: false,
        identity: None,
        team: Default::default(),
        returns: 0,
        is_muted: false,
        presence: Default::default(),
        whereabouts: None,
    };
    Change::PlayerJoined {
        player,
        key_hash: JoinKeyHash::default(),
        network: NetworkHash::UNKNOWN,
        admission: None,
    }
}

/// Adjusts a random change so that it is plausible at its index in the sequence.
fn fit(change: &mut Change, index: u32, known: &mut Vec<NodeId>) {
    match change {
        Change::Transaction {
            player,
            seq,
            transaction,
        } => {
            *seq = ClientSeq(index.into());
            fit_transaction(transaction, *player, index, known);
        }
        Change::FinalValues { values, .. } => {
            for value in values {
                pick(&mut value.node, known);
            }
        }
        Change::PlayerJoined { .. }
        | Change::PlayerLeft { .. }
        | Change::TokenUsed { .. }
        | Change::PlayerReturned { .. }
        | Change::HostChanged { .. }
        | Change::AuthorityChanged { .. }
        | Change::PresenceChanged { .. }
        | Change::Restore { .. }
        | Change::BetweenRooms(_) => {}
    }
}

fn fit_transaction(
    transaction: &mut Transaction,
    player: PlayerId,
    index: u32,
    known: &mut Vec<NodeId>,
) {
    for guard in &mut transaction.guards {
        match guard {
            Guard::Exists { node }
            | Guard::OwnerIs { node, .. }
            | Guard::ValueIs { node, .. }
            | Guard::VersionIs { node, .. } => {
                pick(node, known);
            }
            Guard::SpawnLimit { .. }
            | Guard::Seen(_)
            | Guard::Covers(_)
            | Guard::WasAuthority(_) => {}
        }
    }
    for (number, step) in (0..).zip(&mut transaction.steps) {
        fit_step(step, player, index * 10 + number, known);
    }
}

fn fit_step(step: &mut Mutation, player: PlayerId, counter: u32, known: &mut Vec<NodeId>) {
    match step {
        Mutation::Spawn(spawn) => {
            if spawn.node.0 % 2 == 0 && spawn.origin != Origin::Part {
                spawn.parent.anchor = NodeId::ROOT;
            }
            pick(&mut spawn.parent.anchor, known);
            fit_spawn(spawn, player, counter);
            known.push(spawn.node);
        }
        Mutation::Reparent { node, parent } => {
            pick(node, known);
            pick(&mut parent.anchor, known);
        }
        Mutation::Attach {
            node, attachment, ..
        } => {
            pick(node, known);
            pick(&mut attachment.mount.holder.anchor, known);
            attachment.mount.player = player;
        }
        Mutation::Detach { node, .. }
        | Mutation::Despawn { node }
        | Mutation::SetProperties { node, .. }
        | Mutation::Reshape(Reshape { node, .. })
        | Mutation::TransferOwnership { node, .. }
        | Mutation::SetVisibility { node, .. }
        | Mutation::Call { node, .. } => pick(node, known),
        Mutation::Contact(contact) => pick(&mut contact.claim.striker.collider.anchor, known),
        Mutation::Add(addition) => pick(&mut addition.node, known),
        Mutation::Locate { nodes } => nodes.iter_mut().for_each(|(node, _)| pick(node, known)),
        Mutation::Simulate { nodes, .. } | Mutation::EndScene { nodes } => {
            nodes.iter_mut().for_each(|node| pick(node, known))
        }
        Mutation::InRoom(_)
        | Mutation::SetTeam { .. }
        | Mutation::SetWhereabouts(_)
        | Mutation::EndRound(_)
        | Mutation::SetMuted { .. }
        | Mutation::Kick { .. }
        | Mutation::Unban { .. }
        | Mutation::SetDormant { .. }
        | Mutation::Note(_)
        | Mutation::NameLevel(_) => {}
    }
}

/// Makes the id of a spawn valid, except in one case out of sixteen.
fn fit_spawn(spawn: &mut Spawn, player: PlayerId, counter: u32) {
    if spawn.node.0.is_multiple_of(16) {
        return;
    }
    let anchor = spawn.parent.anchor;
    (spawn.node, spawn.owner) = match spawn.origin {
        Origin::Scene { .. } => (NodeId::spawned(player, counter), player),
        Origin::PlayerData | Origin::Part => {
            (NodeId::derived(anchor, &spawn.name), PlayerId::SERVER)
        }
        Origin::Authored => (NodeId::derived(NodeId::ROOT, &spawn.name), PlayerId::SERVER),
    };
}

/// Usually replaces a random id with the root or a known id.
fn pick(id: &mut NodeId, known: &[NodeId]) {
    if *id == NodeId::ROOT {
        return;
    }
    let choices = known.len() as u64 + 1;
    match id.0 % (choices + choices / 16 + 1) {
        index if index < known.len() as u64 => *id = known[usize::try_from(index).unwrap()],
        index if index == known.len() as u64 => *id = NodeId::ROOT,
        _ => {}
    }
}

fn change() -> impl Strategy<Value = Change> {
    let entry = (player(), "[a-z]{0,5}", any::<bool>());
    let joins = entry.prop_map(|(player, name, hosts)| Change::PlayerJoined {
        player: PlayerEntry {
            player,
            name,
            hosts,
            roles: Vec::new(),
            host_rights: false,
            identity: None,
            team: Default::default(),
            returns: 0,
            is_muted: false,
            presence: Default::default(),
            whereabouts: None,
        },
        key_hash: JoinKeyHash::default(),
        network: NetworkHash::UNKNOWN,
        admission: None,
    });
    let seq = ClientSeq::default();
    let proposes =
        (player(), transaction()).prop_map(move |(player, transaction)| Change::Transaction {
            player,
            seq,
            transaction,
        });
    prop_oneof![
        40 => proposes,
        3 => joins,
        1 => player().prop_map(|player| Change::PlayerLeft { player }),
        1 => player().prop_map(|player| Change::HostChanged { player }),
        2 => (player(), prop::sample::select(PRESENCES))
            .prop_map(|(player, presence)| Change::PresenceChanged { player, presence }),
        1 => (player(), 0..9_u32).prop_map(|(player, number)| Change::TokenUsed { player, number }),
        3 => (player(), prop::collection::vec(final_value(), 0..5))
            .prop_map(|(player, values)| Change::FinalValues { player, values }),
    ]
}

fn final_value() -> impl Strategy<Value = FinalValue> {
    let newer_than = (0..100_u64).prop_map(LogIndex);
    (node(), property_id(), newer_than, value()).prop_map(|(node, property, newer_than, value)| {
        FinalValue {
            node,
            property,
            newer_than,
            value,
        }
    })
}

fn transaction() -> impl Strategy<Value = Transaction> {
    let guards = prop_oneof![9 => Just(vec![]), 1 => prop::collection::vec(guard(), 1..3)];
    let steps = prop_oneof![
        3 => prop::collection::vec(mutation(), 1..2),
        1 => prop::collection::vec(mutation(), 2..5),
        1 => holding(),
    ];
    (guards, steps).prop_map(|(guards, steps)| Transaction { guards, steps })
}

fn guard() -> impl Strategy<Value = Guard> {
    prop_oneof![
        node().prop_map(|node| Guard::Exists { node }),
        (node(), owner()).prop_map(|(node, owner)| Guard::OwnerIs { node, owner }),
        (node(), property_id(), 1..50_u64).prop_map(|(node, property, version)| {
            let version = LogIndex(version);
            Guard::VersionIs {
                node,
                property,
                version,
            }
        }),
    ]
}

fn mutation() -> impl Strategy<Value = Mutation> {
    let values = prop::collection::vec((property_id(), value()), 0..3);
    prop_oneof![
        6 => spawn().prop_map(Mutation::Spawn),
        1 => node().prop_map(|node| Mutation::Despawn { node }),
        3 => (node(), parent()).prop_map(|(node, parent)| Mutation::Reparent { node, parent }),
        4 => (node(), values).prop_map(|(node, properties)| {
            Mutation::SetProperties { node, properties }
        }),
        3 => (node(), owner()).prop_map(|(node, to)| Mutation::TransferOwnership { node, to }),
        3 => (prop::collection::vec(node(), 0..4), claim())
            .prop_map(|(nodes, claim)| Mutation::Simulate { nodes, claim }),
        1 => prop::collection::vec(node(), 0..3).prop_map(|nodes| Mutation::EndScene { nodes }),
        1 => (spawn(), any::<bool>()).prop_map(reshape),
        1 => node().prop_map(|node| {
            let witness = Witness::Mover { seen: Default::default() };
            contact(ContactKind::Touch, [node, NodeId::ROOT], PlayerId::SERVER, witness)
        }),
        1 => (node(), "[a-z]{1,5}").prop_map(|(node, method)| Mutation::Call {
            node,
            method,
            arguments: vec![Value::Bool(true)],
            receivers: Receivers::Everyone,
        }),
    ]
}

/// Attaches or detaches a node, or takes it into transit.
fn holding() -> impl Strategy<Value = Vec<Mutation>> {
    use synced_protocol::attachment::Coupling::{Loose, Pulled, Rigid, Towed};
    let coupling = proptest::sample::select(vec![Rigid, Rigid, Loose, Loose, Pulled, Towed]);
    (0..8, node(), node(), owner(), coupling).prop_map(
        |(choice, node, holder, player, coupling)| {
            let attach = |holder, kind| {
                let mount = Mount {
                    coupling,
                    ..Mount::new(ParentRef::at(holder), kind, player)
                };
                let attachment = Box::new(Attachment {
                    is_shared: true,
                    ..Attachment::new(mount)
                });
                Mutation::Attach {
                    node,
                    attachment,
                    beside: player,
                }
            };
            match choice {
                0 => vec![Mutation::Detach { node, player }],
                1 | 2 => vec![attach(holder, HolderKind::Hand)],
                3 | 4 => vec![attach(holder, HolderKind::Socket)],
                5 => vec![attach(holder, HolderKind::Node)],
                _ => vec![
                    attach(NodeId::ROOT, HolderKind::Hand),
                    Mutation::Reparent {
                        node,
                        parent: ParentRef::transit("a"),
                    },
                ],
            }
        },
    )
}

fn reshape((like, keeps_values): (Spawn, bool)) -> Mutation {
    let properties = like.properties.into_iter().map(|spec| PropertyShape {
        path: spec.path,
        lane: spec.lane,
        value: (!keeps_values).then_some(spec.value),
        is_typed: false,
    });
    Mutation::Reshape(Reshape {
        node: like.node,
        policy: like.policy,
        properties: properties.collect(),
        file: Default::default(),
    })
}

fn spawn() -> impl Strategy<Value = Spawn> {
    let spawner = (node(), node()).prop_map(|(within, spawner)| SpawnerId { within, spawner });
    let scene = spawner.prop_map(|spawner| Origin::listed(spawner, 1));
    let origin = prop_oneof![
        3 => scene,
        2 => Just(Origin::Authored),
        1 => Just(Origin::Part),
    ];
    let header = (node(), origin, parent(), "[a-z]{1,2}");
    (header, policy(), owner(), properties()).prop_map(
        |((node, origin, parent, name), policy, owner, properties)| Spawn {
            node,
            origin,
            parent,
            name,
            policy,
            owner,
            properties,
        },
    )
}

fn properties() -> impl Strategy<Value = Vec<PropertySpec>> {
    let lane = prop_oneof![
        2 => Just(Lane::Confirmed),
        3 => Just(Lane::Live),
        1 => Just(Lane::Body),
    ];
    let property = ("[a-z]{0,5}", lane, value());
    let spec = property.prop_map(|(path, lane, value)| {
        let value = if lane == Lane::Body {
            Value::Vector3([0.0; 3])
        } else {
            value
        };
        PropertySpec { path, lane, value }
    });
    prop::collection::vec(spec, 0..4)
}

fn policy() -> impl Strategy<Value = Policy> {
    let transfer = prop_oneof![
        Just(Transfer::WhenFree),
        Just(Transfer::Always),
        Just(Transfer::ByOwner)
    ];
    let left = prop_oneof![
        Just(OnOwnerLeft::Release),
        Just(OnOwnerLeft::Despawn),
        Just(OnOwnerLeft::DespawnWithMaker)
    ];
    (access(), access(), transfer, left, any::<bool>()).prop_map(
        |(write, call, transfer, on_owner_left, players_can_despawn)| Policy {
            sticks: false,
            write,
            call,
            transfer,
            on_owner_left,
            players_can_despawn,
            visibility: Default::default(),
            saved: 0,
        },
    )
}

fn access() -> impl Strategy<Value = Access> {
    prop_oneof![
        2 => Just(Access::Owner),
        3 => Just(Access::Anyone),
        1 => Just(Access::Server),
        1 => Just(Access::Role(Role::new("referee"))),
    ]
}

fn player() -> impl Strategy<Value = PlayerId> {
    (1..=PLAYERS).prop_map(PlayerId)
}

fn owner() -> impl Strategy<Value = PlayerId> {
    (0..=PLAYERS + 1).prop_map(PlayerId)
}

fn node() -> impl Strategy<Value = NodeId> {
    any::<u64>().prop_map(NodeId)
}

fn parent() -> impl Strategy<Value = ParentRef> {
    (node(), "[a-z]{0,3}").prop_map(|(anchor, path)| ParentRef { anchor, path })
}

fn property_id() -> impl Strategy<Value = PropertyId> {
    (0..3_u8).prop_map(PropertyId)
}

fn value() -> impl Strategy<Value = Value> {
    prop_oneof![
        Just(Value::Nil),
        any::<i64>().prop_map(Value::Int),
        "[a-z]{0,12}".prop_map(Value::String),
        prop::array::uniform3(-10_f32..10.0).prop_map(Value::Vector3),
        prop::collection::vec(any::<u8>(), 0..300).prop_map(Value::PackedByteArray),
    ]
}

fn claim() -> impl Strategy<Value = SimulationClaim> {
    let since = || (0..20_u64).prop_map(LogIndex);
    prop_oneof![
        since().prop_map(|since| SimulationClaim::Touch { since }),
        since().prop_map(|since| SimulationClaim::Contact { since }),
        owner().prop_map(|from| SimulationClaim::Takeover { from }),
    ]
}
