//! `SyncedGrab`: its properties, signals and configuration.

mod methods;

use godot::{
    classes::{Node, Node3D, RigidBody3D},
    prelude::*,
};
use synced_protocol::{
    mutation::{Lane, Transfer},
    time::Micros,
};

use super::node::SyncedNode;

/// Lets this player's hands hold and throw the parent node.
///
/// Add it as a child of a [RigidBody3D] or any other [Node3D], next to the [SyncedNode] that has
/// `transform` as a live property. Then call [method grab] with the hand's [SyncedNode], and later
/// [method release]. Alternatively, enable [member auto_grab].
///
/// A grabbed node follows the hand in the same frame, while ownership is requested from the
/// session. If two players grab a free node at once, exactly one gets it and receives
/// [signal grab_confirmed]. The other player receives [signal grab_denied], and the node is pulled
/// out of their hand automatically. A released body keeps the hand's actual velocity, which is
/// fitted to the hand's most recent samples. A [member SyncedNode.tracker] provides a thousand
/// samples per second.
///
/// A body on a [Joint3D], such as a door or its knob, stays on the joint. The hand pulls it with at
/// most 500 N, and lets go 0.5 m from its grip. Several hands can pull at once. A pulled body
/// enters no socket, and stays in its level. If the joints lead to nothing fixed, a hand carries
/// the heaviest part and pulls the lighter ones. Such siblings go to another level as their parent,
/// which needs a [SyncedNode] and no other bodies. Otherwise they stay, with a warning.
///
/// A joint can also lead to a moving platform or a vehicle. A vehicle that is a [RigidBody3D] must
/// be ten times as heavy as the part. If any other one stops or leaps within one tick, as it does
/// after a long frame, the parts keep their places on it.
///
/// This node also works without a session, and then accepts a hand that nobody owns.
#[derive(GodotClass)]
#[class(tool, init, base = Node)]
pub(crate) struct SyncedGrab {
    /// The node to hold. It must have a [SyncedNode] child that uses it as its root.
    #[export]
    #[init(val = NodePath::from(".."))]
    root_path: NodePath,

    /// The [Marker3D]s below the node at which a right hand holds it. The node snaps so that the
    /// nearest free marker has the hand's position and rotation. For a left hand, the markers are
    /// mirrored along the node's X axis. If empty, the node keeps its offset from the hand. A body
    /// that is pulled on a joint does not snap. The editor draws both hands and the reach.
    #[export]
    grip_points: Array<NodePath>,

    /// The length of recent hand motion used to compute the velocity of a throw, in milliseconds.
    #[export(range = (5.0, 200.0, 1.0, suffix = "ms"))]
    #[init(val = 50.0)]
    velocity_window_msec: f64,

    /// The multiplier for the linear velocity of a throw.
    #[export(range = (0.0, 4.0, 0.01, or_greater))]
    #[init(val = 1.0)]
    throw_scale: f64,

    /// If `true`, this player keeps ownership after releasing the node, and nobody else can grab
    /// it. If `false`, the node can be caught in flight: this player keeps simulating it until
    /// another player grabs or touches it.
    #[export]
    keep_ownership: bool,

    /// If `true`, a second player can grab the node while it is held. Both then carry it, and the
    /// second player keeps it when the first one lets go. Nobody can pull it out of another
    /// player's hand. It has no effect with [member keep_ownership].
    ///
    /// The second hand loses the node 1 m from its grip.
    #[export]
    #[init(val = true)]
    shareable: bool,

    /// If `true`, the node is dropped when its holder leaves the level or the room. If `false`, it
    /// goes along, with everything that is attached to it.
    ///
    /// It then becomes a child of the new level's root, and returns to the same hand, which emits
    /// [signal grabbed] again. After five seconds without that hand, it drops. Its own level lacks
    /// it until the round ends in the level where it lies. A spawned node is despawned then, and a
    /// scene node with confirmed properties stays. A game that does not have the result of a
    /// [member SyncedSpawner.spawn_function] cannot build it in another level.
    ///
    /// A scene node that leaves its level becomes a spawned node, with a new
    /// [method SyncedNode.get_synced_id] and possibly another name. It keeps
    /// [member SyncedNode.players_can_despawn], and cannot be pooled. With
    /// [member SyncedNode.saved], it outlasts restarts, and its level stays without it.
    #[export]
    stay_in_level: bool,

    /// If `true`, this player's hands grab the node when their grip closes within [member reach],
    /// and release it when the grip opens. A hand is a node whose [member SyncedNode.tracker] is
    /// `left_hand` or `right_hand`.
    #[export_group(name = "Auto Grab")]
    #[export]
    auto_grab: bool,

    /// The maximum distance between the hand and the node's collision shapes, its origin or one of
    /// its [member grip_points], in meters.
    #[export(range = (0.01, 2.0, 0.01, or_greater, suffix = "m"))]
    #[init(val = 0.15)]
    reach: f64,

    /// The grip value at which the node is grabbed, from `0` to `1`. The node is released when the
    /// grip falls below three quarters of this value.
    #[export(range = (0.05, 1.0, 0.01))]
    #[var(set = set_grip_threshold)]
    #[init(val = 0.6)]
    grip_threshold: f64,

    base: Base<Node>,
}

const NOT_STREAMED: &str = "The sibling SyncedNode does not have transform in live_properties, \
    so other players will not see the node move.";
const REFUSED: &str =
    "The sibling SyncedNode has ownership_transfer set to By Owner, so a grab will be denied.";
const NO_GRIP: &str = "Each of the Grip Points must be a Marker3D below the node that is held.";
const NOT_THROWN: &str = "Throw scale has no effect: only a RigidBody3D can be thrown.";

#[godot_api]
impl SyncedGrab {
    /// Emitted in every game when a hand takes the node, including from the other hand. A player
    /// who joins later gets it too. `hand.is_owner()` tells whether the hand is this player's.
    #[signal]
    pub(crate) fn grabbed(hand: Gd<SyncedNode>);

    /// Emitted when the session confirms this player's grab.
    #[signal]
    pub(crate) fn grab_confirmed();

    /// Emitted when another player owns the node, because they grabbed it first or took it from
    /// this player's hand. `owner_id` is `0` if the session rejected the grab for another reason.
    /// The node leaves the hand automatically.
    #[signal]
    pub(crate) fn grab_denied(owner_id: i64);

    /// Emitted in every game when a player's last hand releases the node. `linear_velocity` is the
    /// global velocity of the center of mass in meters per second, and `angular_velocity` is in
    /// radians per second. If the node is a body, both have already been applied to it. Both are
    /// zero in other players' games, which receive the flight instead.
    #[signal]
    pub(crate) fn released(linear_velocity: Vector3, angular_velocity: Vector3);

    #[func]
    fn set_grip_threshold(&mut self, threshold: f64) {
        self.grip_threshold = threshold;
        if !godot::init::is_editor_hint() && self.base().is_inside_tree() {
            self.note_threshold();
        }
    }

    /// The node to hold, and its `SyncedNode`.
    pub(crate) fn parts(&self) -> Result<(Gd<Node3D>, Gd<SyncedNode>), String> {
        let root = self.root()?;
        let root_node = root.clone().upcast();
        let children = root.get_children();
        let synced = children
            .iter_shared()
            .filter_map(|child| child.try_cast::<SyncedNode>().ok())
            .find(|synced| synced.bind().get_root().as_ref() == Some(&root_node));
        let synced =
            synced.ok_or_else(|| format!("{} has no SyncedNode child", root.get_name()))?;
        Ok((root, synced))
    }

    /// The velocity window and the velocity multiplier of a throw.
    pub(crate) fn throw(&self) -> (Micros, f32) {
        let window = self.velocity_window_msec.clamp(1.0, 1_000.0);
        (Micros((window * 1e3) as u64), self.throw_scale as f32)
    }

    pub(crate) const fn keeps_ownership(&self) -> bool {
        self.keep_ownership
    }

    pub(crate) const fn is_shared(&self) -> bool {
        self.shareable && !self.keep_ownership
    }

    pub(crate) const fn travels(&self) -> bool {
        !self.stay_in_level
    }

    pub(crate) const fn grip_threshold(&self) -> f32 {
        self.grip_threshold as f32
    }

    /// Returns the reach in meters if a grip change from `before` to `now` starts a grab.
    pub(crate) fn reach_of_grip(&self, before: f32, now: f32) -> Option<f32> {
        let threshold = self.grip_threshold();
        (self.auto_grab && before < threshold && threshold <= now).then_some(self.reach as f32)
    }

    pub(super) fn root(&self) -> Result<Gd<Node3D>, String> {
        let root = self.base().get_node_or_null(&self.root_path);
        let root = root
            .ok_or_else(|| format!("Root path \"{}\" does not point to a node", self.root_path))?;
        root.try_cast()
            .map_err(|root| format!("{} is not a Node3D", root.get_name()))
    }

    /// The grip points, with `None` for an invalid one.
    pub(super) fn grip_nodes(&self) -> impl Iterator<Item = Option<Gd<Node3D>>> {
        self.grip_points.iter_shared().map(|path| {
            let node = self.base().get_node_or_null(&path)?;
            self.root()
                .ok()?
                .is_ancestor_of(&node)
                .then(|| node.try_cast().ok())?
        })
    }

    fn warnings(&self) -> Vec<String> {
        let (root, synced) = match self.parts() {
            Ok(parts) => parts,
            Err(fault) => return vec![format!("{fault}.")],
        };
        let config = synced.bind().config();
        let is_streamed = |(path, lane): &(String, Lane)| lane.is_live() && is_position(path);
        let is_body = root.try_cast::<RigidBody3D>().is_ok();
        let warnings = [
            (!config.properties.iter().any(is_streamed), NOT_STREAMED),
            (config.policy.transfer == Transfer::ByOwner, REFUSED),
            (self.grip_nodes().any(|node| node.is_none()), NO_GRIP),
            (!is_body && self.throw_scale != 1.0, NOT_THROWN),
        ];
        let given = warnings.into_iter().filter(|(is_given, _)| *is_given);
        given.map(|(_, warning)| warning.to_owned()).collect()
    }
}

/// Whether a property includes the node's position.
fn is_position(path: &str) -> bool {
    [
        "transform",
        "global_transform",
        "position",
        "global_position",
    ]
    .contains(&path)
}
