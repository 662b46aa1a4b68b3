//! The fact that a node is fixed to a holder: a hand, a socket or another node.
//!
//! An attached node keeps its parent in the tree. Every game places it in its holder's frame.

use glam::{Quat, Vec3};
use serde::{Deserialize, Serialize};

use crate::{
    id::{NodeId, PlayerId},
    input::Pose,
    limits::MAX_COORDINATE_M,
    parent_ref::ParentRef,
    time::Micros,
    value::Value,
    versions::Since,
};

/// The largest distance between a hand or a socket and the origin of its node, in meters.
pub const MAX_REACH_M: f32 = 4.0;
/// The maximum number of attachments between a node and the root.
pub const MAX_ATTACHMENT_DEPTH: usize = 8;

/// What holds a node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Attachment {
    /// The holder. If that is a hand, its player owns the node.
    pub mount: Mount,
    /// The hand of a second player, who gets the node when the first one lets go.
    pub partner: Option<Mount>,
    /// Whether another player may become the partner.
    pub is_shared: bool,
    /// Whether the node follows its player out of a level or a room.
    pub travels: bool,
}

/// One holder of a node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Mount {
    /// The holder, by its nearest synced ancestor. A hand that is not synced is the root.
    pub holder: ParentRef,
    /// The rules that apply to the holder.
    pub kind: HolderKind,
    /// The player who has attached the node.
    pub player: PlayerId,
    /// The node's pose in the holder's frame.
    pub offset: Offset,
    /// The session time at which the node had that pose in the player's game.
    pub since: Micros,
    /// How the node follows the holder.
    pub coupling: Coupling,
    /// Whether other games cannot follow the hand, so that the node keeps its ordinary stream.
    pub is_streamed: bool,
    /// The player's other hand, if that holds the node too.
    #[serde(with = "Since::<22>")]
    pub second_hand: Option<Box<SecondHand>>,
}

/// How a node follows its holder.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Coupling {
    /// The node keeps its offset.
    Rigid,
    /// The player's game moves the node itself, and streams the changes of the offset.
    Loose,
    /// The node is a body on a joint. In every game, the hand pulls it toward its offset.
    Pulled,
    /// Like `Loose`, but the offset does not turn with the holder. A player holds on to another
    /// one in this way. Games accept only a holder whose owner has allowed that.
    Towed,
}

/// The hand that holds a node beside another hand of the same player.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SecondHand {
    /// The hand's node. Games ignore one that they lack, or that another player owns.
    pub hand: NodeId,
    /// The node's pose in that hand's frame.
    pub offset: Offset,
}

/// The rules that apply to a holder.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum HolderKind {
    /// A node of the attaching player. Nobody else can take the node from it, unless the node's
    /// policy lets them take the ownership.
    Hand,
    /// A place for one node. Games accept only a holder that their scene declares as a socket.
    Socket,
    /// Any other node. It can hold any number of nodes.
    Node,
    /// Like a socket, but for any number of nodes at different offsets, such as a rifle's rail.
    Rack,
    /// A place on the attaching player's body that only its own game has. It counts as a hand,
    /// except that the node stays there while the player is absent.
    Holster,
}

/// A pose in a holder's frame, without scale.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Offset {
    /// The position in meters.
    pub position: [f32; 3],
    /// A unit quaternion, as x, y, z and w.
    pub rotation: [f32; 4],
}

impl Attachment {
    /// Returns an attachment that nobody can share, and that stays in its level.
    #[must_use]
    pub const fn new(mount: Mount) -> Self {
        Self {
            mount,
            partner: None,
            is_shared: false,
            travels: false,
        }
    }

    /// The holder, followed by the partner.
    pub fn mounts(&self) -> impl Iterator<Item = &Mount> {
        std::iter::once(&self.mount).chain(&self.partner)
    }

    /// Returns the mount with which a player's hand holds the node.
    #[must_use]
    pub fn hand_of(&self, player: PlayerId) -> Option<&Mount> {
        self.mounts()
            .find(|mount| mount.is_hand() && mount.player == player)
    }

    /// Returns what remains when a player's hand lets go.
    #[must_use]
    pub fn without(&self, player: PlayerId) -> Option<Self> {
        let mut left = self
            .mounts()
            .filter(|mount| !mount.is_hand() || mount.player != player)
            .cloned();
        Some(Self {
            mount: left.next()?,
            partner: left.next(),
            ..*self
        })
    }

    /// Returns the result of [`Mutation::Attach`](crate::mutation::Mutation::Attach) on a node that
    /// has the attachment `before`, regardless of rights. Games predict with it.
    #[must_use]
    pub fn applied_to(&self, before: Option<&Self>, beside: PlayerId) -> Self {
        let player = self.mount.player;
        match before.filter(|before| before.mount.is_hand() && self.mount.is_hand()) {
            Some(before) if before.mount.player == player => Self {
                partner: before.partner.clone().filter(|_| self.is_shared),
                ..self.clone()
            },
            Some(before) if before.mount.player == beside && before.has_room_for(player) => Self {
                partner: Some(self.mount.clone()),
                ..before.clone()
            },
            _ => Self {
                partner: None,
                ..self.clone()
            },
        }
    }

    /// Whether a player could become the partner, or is that already.
    #[must_use]
    pub fn has_room_for(&self, player: PlayerId) -> bool {
        self.is_shared
            && self.mount.is_hand()
            && self
                .partner
                .as_ref()
                .is_none_or(|partner| partner.player == player)
    }

    /// An upper bound on the size, encoded or in memory, in bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        /// The size must not depend on the platform, because it decides on rejections.
        const FIXED_BYTES: usize = 192;
        const { assert!(size_of::<Self>() <= FIXED_BYTES) };
        const SECOND_HAND_BYTES: usize = 48;
        const { assert!(size_of::<SecondHand>() <= SECOND_HAND_BYTES) };
        let own_bytes = |mount: &Mount| {
            mount.holder.path.len() + usize::from(mount.second_hand.is_some()) * SECOND_HAND_BYTES
        };
        FIXED_BYTES + self.mounts().map(own_bytes).sum::<usize>()
    }
}

impl Mount {
    /// Returns a rigid mount at the holder's origin.
    #[must_use]
    pub fn new(holder: ParentRef, kind: HolderKind, player: PlayerId) -> Self {
        Self {
            holder,
            kind,
            player,
            offset: Pose::default().into(),
            since: Micros::ZERO,
            coupling: Coupling::Rigid,
            is_streamed: false,
            second_hand: None,
        }
    }

    /// Whether the holder is a [hand](HolderKind::Hand).
    #[must_use]
    pub const fn is_hand(&self) -> bool {
        matches!(self.kind, HolderKind::Hand | HolderKind::Holster)
    }

    /// Whether the player's game moves the node itself, and streams the changes of the offset.
    #[must_use]
    pub const fn is_loose(&self) -> bool {
        matches!(self.coupling, Coupling::Loose | Coupling::Towed)
    }

    /// Whether a node that [sticks](crate::mutation::Policy::sticks) is stuck by this mount.
    #[must_use]
    pub const fn is_fixed_to_node(&self) -> bool {
        matches!(
            (self.kind, self.coupling),
            (HolderKind::Node, Coupling::Rigid)
        )
    }

    /// Whether the hand [pulls](Coupling::Pulled) the node.
    #[must_use]
    pub fn is_pulled(&self) -> bool {
        self.coupling == Coupling::Pulled
    }

    /// Whether the offsets are valid, and within the holder's reach.
    #[must_use]
    pub fn is_in_reach(&self) -> bool {
        let second = self.second_hand.iter().map(|second| second.offset);
        second
            .chain([self.offset])
            .all(|offset| offset.is_within(self.reach_m()))
    }

    /// Whether the mount ends when its player loses the node's ownership.
    #[must_use]
    pub const fn needs_owner(&self) -> bool {
        self.is_hand() || self.is_loose()
    }

    /// Whether the holder names a node.
    #[must_use]
    pub fn has_frame(&self) -> bool {
        self.holder.anchor != NodeId::ROOT || !self.holder.path.is_empty()
    }

    /// The largest valid length of the offset, in meters.
    #[must_use]
    pub const fn reach_m(&self) -> f32 {
        match self.kind {
            HolderKind::Hand | HolderKind::Holster | HolderKind::Socket | HolderKind::Rack => {
                MAX_REACH_M
            }
            HolderKind::Node => MAX_COORDINATE_M,
        }
    }
}

impl Offset {
    /// Whether the rotation is a unit quaternion, and the position is within `reach_m` meters.
    #[must_use]
    pub fn is_within(self, reach_m: f32) -> bool {
        Vec3::from(self.position).length() <= reach_m
            && (Quat::from_array(self.rotation).length() - 1.0).abs() < 0.01
    }

    /// Returns the live value that a loosely attached node streams in place of its position. Its
    /// type tells the frame, so it may overtake an entry of the log.
    #[must_use]
    pub fn to_value(self) -> Value {
        Value::PackedFloat32Array([&self.position[..], &self.rotation].concat())
    }

    /// Returns `None` unless the value is a valid result of [`Self::to_value`].
    #[must_use]
    pub fn from_value(value: &Value) -> Option<Self> {
        let Value::PackedFloat32Array(numbers) = value else {
            return None;
        };
        let (position, rotation) = numbers.split_first_chunk()?;
        let offset = Self {
            position: *position,
            rotation: rotation.try_into().ok()?,
        };
        offset.is_within(MAX_COORDINATE_M).then_some(offset)
    }
}

impl From<Pose> for Offset {
    fn from(pose: Pose) -> Self {
        Self {
            position: pose.position.into(),
            rotation: pose.orientation.to_array(),
        }
    }
}

impl From<Offset> for Pose {
    fn from(offset: Offset) -> Self {
        Self {
            position: offset.position.into(),
            orientation: Quat::from_array(offset.rotation).normalize(),
        }
    }
}
