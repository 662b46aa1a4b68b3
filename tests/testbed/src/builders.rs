//! Builders for the nodes, mutations and datagrams that tests send.

use bytes::Bytes;
use synced_protocol::{
    attachment::{Attachment, HolderKind, Mount},
    contact::{ColliderKind, Contact, ContactClaim, ContactKind, Sighting, Witness},
    id::{NodeId, PlayerId, PropertyId, SpawnerId},
    input::{InputFrame, Pose, Precision},
    limits::MAX_PROPERTIES,
    live::{Fit, LiveWriter, NodeRef, Positions},
    messaging::{Address, Channel, Chunk, Fragment, PacketWriter, Service, UnreliableChunk},
    mutation::{
        Addition, Lane, Mutation, Origin, ParentRef, Policy, PropertySpec, Receivers, Spawn,
        Transaction,
    },
    push::{Packed, ValueName, ValueUpdate, ValueWriter},
    time::Micros,
    value::Value,
    voice::{Frame, Payload, Scope, Source, Speech},
    whereabouts::{OpenScene, Round, SceneKey, Whereabouts},
};

/// An authored node named `Cup` below the root, owned by the server, with the default policy and
/// no properties.
#[must_use]
pub fn authored_node(node: NodeId) -> Spawn {
    Spawn {
        node,
        origin: Origin::Authored,
        parent: under(NodeId::ROOT),
        name: "Cup".to_owned(),
        policy: Policy::default(),
        owner: PlayerId::SERVER,
        properties: Vec::new(),
    }
}

/// Like [`authored_node`], but an instance of the first scene of the spawner at `Spawner`.
#[must_use]
pub fn scene_instance(node: NodeId, owner: PlayerId) -> Spawn {
    let spawner = SpawnerId::opened("Spawner");
    Spawn {
        origin: Origin::listed(spawner, 0),
        owner,
        ..authored_node(node)
    }
}

/// The parent `anchor` itself.
#[must_use]
pub fn under(anchor: NodeId) -> ParentRef {
    below(anchor, "")
}

/// The parent at `path`, relative to `anchor`.
#[must_use]
pub fn below(anchor: NodeId, path: &str) -> ParentRef {
    let path = path.to_owned();
    ParentRef { anchor, path }
}

/// A property with its initial value.
#[must_use]
pub fn property(path: &str, lane: Lane, value: Value) -> PropertySpec {
    let path = path.to_owned();
    PropertySpec { path, lane, value }
}

/// Sets one property.
#[must_use]
pub fn set(node: NodeId, property: PropertyId, value: Value) -> Mutation {
    let properties = vec![(property, value)];
    Mutation::SetProperties { node, properties }
}

/// Transfers the ownership of a node.
#[must_use]
pub const fn give(node: NodeId, to: PlayerId) -> Mutation {
    Mutation::TransferOwnership { node, to }
}

/// Despawns a node.
#[must_use]
pub const fn despawn(node: NodeId) -> Mutation {
    Mutation::Despawn { node }
}

/// Calls a method on all players.
#[must_use]
pub fn call(node: NodeId, method: &str, arguments: Vec<Value>) -> Mutation {
    Mutation::Call {
        node,
        method: method.to_owned(),
        arguments,
        receivers: Receivers::Everyone,
    }
}

/// A transaction without guards.
#[must_use]
pub fn steps(steps: impl IntoIterator<Item = Mutation>) -> Transaction {
    Transaction {
        guards: Vec::new(),
        steps: steps.into_iter().collect(),
    }
}

/// A datagram with exact live values of a player, all stamped with the send time. It needs no
/// earlier datagram to be read.
///
/// # Panics
/// Panics unless there is a value and all values fit.
#[must_use]
pub fn values_datagram(
    player: PlayerId,
    sequence: u32,
    stamp: Micros,
    values: &[(NodeId, PropertyId, Value)],
) -> Bytes {
    let mut writer = ValueWriter::default();
    writer.begin(sequence, stamp);
    for &(node, property, ref value) in values {
        let packed = &Packed::new(value, None, &mut Vec::new()).expect("the value is small enough");
        let name = ValueName {
            node,
            property,
            player,
        };
        assert!(
            writer.add(ValueUpdate {
                name,
                stamp,
                is_thinned: false,
                packed
            }),
            "the values fit"
        );
    }
    writer.finish().expect("there is a value")
}

/// A datagram with a block of 20 bytes for each node: the sample of a resting tracker.
///
/// # Panics
/// Panics unless all blocks fit.
#[must_use]
pub fn samples(sequence: u32, sent_at: Micros, nodes: &[NodeId]) -> Vec<u8> {
    let mut writer = LiveWriter::default();
    writer.begin(sequence, sent_at);
    let frame = InputFrame {
        sampled_at: sent_at,
        ..InputFrame::default()
    };
    for node in nodes {
        assert_eq!(writer.input(*node, &[frame], Precision::Fine), Fit::Written);
    }
    writer.bytes().to_vec()
}

/// A datagram that reports a node on the x axis, in meters.
#[must_use]
pub fn position_report(player: PlayerId, node: NodeId, x: f32) -> Vec<u8> {
    let mut bytes = Vec::new();
    Positions::begin(player, &mut bytes);
    Positions::put(NodeRef::Id(node), [x, 0.0, 0.0], &mut bytes);
    bytes
}

/// A datagram with a frame of speech for the whole room, at the highest loudness.
#[must_use]
pub fn loud_speech(sequence: u16, node: Option<NodeId>) -> Vec<u8> {
    let payload = Payload::new(&[0; 40]).expect("the payload fits");
    let speech = Speech {
        scope: Scope::Room,
        source: Some(Source {
            node,
            position: [0.0; 3],
            range_m: 0,
        }),
        frame: Frame {
            sequence,
            time: Micros::ZERO,
            loudness: 127,
            is_last: false,
            payload,
        },
    };
    let mut bytes = Vec::new();
    speech.encode(&mut bytes);
    bytes
}

/// A datagram with an unreliable message of one byte. No `receivers` stand for all other players.
#[must_use]
pub fn short_message(sender: PlayerId, receivers: &[PlayerId]) -> Vec<u8> {
    let chunk = Chunk::Unreliable(UnreliableChunk {
        channel: Channel {
            service: Service::Script,
            number: 0,
        },
        is_ordered: false,
        fragment: Fragment::default(),
        bytes: &[0],
    });
    let mut writer = PacketWriter::default();
    writer.add(sender, Address::new(receivers), &chunk);
    writer.finish().unwrap_or_default().into()
}

/// As many live properties as a node can have.
#[must_use]
pub fn live_properties() -> Vec<PropertySpec> {
    (0..MAX_PROPERTIES)
        .map(|index| property(&index.to_string(), Lane::Live, Value::Nil))
        .collect()
}

/// A datagram that renews all [`live_properties`] of the nodes.
///
/// # Panics
/// Panics unless there are one to three nodes.
#[must_use]
pub fn all_values(sequence: u32, stamp: Micros, nodes: &[NodeId]) -> Vec<u8> {
    let of_node =
        |&node| (0..MAX_PROPERTIES).map(move |index| (node, PropertyId(index as u8), Value::Nil));
    let values: Vec<_> = nodes.iter().flat_map(of_node).collect();
    values_datagram(PlayerId::SERVER, sequence, stamp, &values).into()
}

/// Returns the step that adds to an integer, unless the sum would be negative.
#[must_use]
pub const fn add(node: NodeId, property: PropertyId, amount: i64) -> Mutation {
    Mutation::Add(Addition {
        node,
        property,
        amount: Value::Int(amount),
        sum_min: 0.0,
        sum_max: f64::INFINITY,
    })
}

/// Attaches a node at the origin of a holder, for `player` alone.
#[must_use]
pub fn attach(node: NodeId, holder: NodeId, kind: HolderKind, player: PlayerId) -> Mutation {
    let attachment = Box::new(Attachment::new(Mount::new(under(holder), kind, player)));
    Mutation::Attach {
        node,
        attachment,
        beside: PlayerId::SERVER,
    }
}

/// A contact of `striker` with `target`, both moved by `player`.
#[must_use]
pub fn contact(
    kind: ContactKind,
    [striker, target]: [NodeId; 2],
    player: PlayerId,
    witness: Witness,
) -> Mutation {
    let side = |node, kind| Sighting {
        collider: under(node),
        kind,
        player,
        cause: player,
        at: Micros::ZERO,
        pose: Pose::default().into(),
    };
    let role = if kind == ContactKind::Shot {
        ColliderKind::Ray
    } else {
        ColliderKind::Free
    };
    let claim = ContactClaim {
        kind,
        striker: side(striker, role),
        target: side(target, ColliderKind::Body),
        position: [0.0; 3],
        sticks: false,
        round: Round::default(),
    };
    Mutation::Contact(Box::new(Contact { claim, witness }))
}

/// The report of a player who has only this level open.
#[must_use]
pub fn level_report(level: &str) -> Mutation {
    let level = SceneKey::of(level);
    let scene = OpenScene {
        round: Round {
            level,
            number: Round::UNKNOWN,
        },
        is_level: true,
        visit: 0,
        has_started: true,
    };
    Mutation::SetWhereabouts(Box::new(Whereabouts {
        level,
        scenes: vec![scene],
        ..Whereabouts::default()
    }))
}
