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

/// Lets the hands of this player hold and throw its parent node.
///
/// Add it as a child of a [RigidBody3D], or any other [Node3D], next to the [SyncedNode] that synchronizes its `transform` on the
/// live lane. Then call [method grab] with the [SyncedNode] of the hand, and [method release]; or enable [member auto_grab].
///
/// A grabbed node is in the hand in the same frame, while the session is asked for its ownership. If two players grab one cup,
/// exactly one gets it, and [signal grab_confirmed] is emitted there. For the other player [signal grab_denied] is emitted, and
/// the cup returns by itself. A released body flies with the velocity that the hand really had. It is fitted over the hand's last
/// samples, of which there are a thousand per second with a [member SyncedNode.tracker].
///
/// All this works without a session, too: then every grab is confirmed at once.
#[derive(GodotClass)]
#[class(tool, init, base = Node)]
pub(crate) struct SyncedGrab {
    /// The node to hold. One of its children has to be a [SyncedNode] whose root it is.
    #[export]
    #[init(val = NodePath::from(".."))]
    root_path: NodePath,

    /// How much of the hand's last motion counts for a throw, in milliseconds.
    #[export(range = (5.0, 200.0, 1.0, suffix = "ms"))]
    #[init(val = 50.0)]
    velocity_window_msec: f64,

    /// The factor by which the linear velocity of a throw is multiplied.
    #[export(range = (0.0, 4.0, 0.01, or_greater))]
    #[init(val = 1.0)]
    throw_scale: f64,

    /// If `true`, this player owns the node after releasing it, too, and nobody else can grab it. Else it can be caught in flight: this
    /// player goes on simulating it, until another one grabs or touches it.
    #[export]
    keep_ownership: bool,

    /// If `true`, a hand of this player grabs the node when its grip closes within [member reach_m], and releases it when the grip
    /// opens. Hands are nodes with [member SyncedNode.tracker] set to one.
    #[export_group(name = "Auto Grab")]
    #[export]
    auto_grab: bool,

    /// The maximum distance of the hand from the node's origin.
    #[export(range = (0.01, 2.0, 0.01, or_greater, suffix = "m"))]
    #[init(val = 0.15)]
    reach_m: f64,

    /// The grip that grabs, from `0` to `1`. The node is released a quarter below that.
    #[export(range = (0.05, 1.0, 0.01))]
    #[init(val = 0.6)]
    grip_threshold: f64,

    base: Base<Node>,
}

const NOT_STREAMED: &str = "The SyncedNode beside it does not sync transform on the live lane: others would not see the \
    node move.";
const REFUSED: &str =
    "The SyncedNode beside it gives its ownership by owner alone: a grab would be refused.";
const NOT_THROWN: &str = "Throw scale has no effect: only a RigidBody3D is thrown.";

#[godot_api]
impl SyncedGrab {
    /// Emitted at once when a hand of this player takes the node, also from the other hand.
    #[signal]
    pub(crate) fn grabbed(hand: Gd<SyncedNode>);

    /// Emitted when the session confirms that the grabbed node belongs to this player, and to nobody else.
    #[signal]
    pub(crate) fn grab_confirmed();

    /// Emitted when the node belongs to another player, who was first or took it out of the hand. `owner_id` is `0` if the
    /// session rejected the grab itself. The held node returns by itself.
    #[signal]
    pub(crate) fn grab_denied(owner_id: i64);

    /// Emitted when a hand releases the node, with the global velocity of the center of mass in meters per second and the angular
    /// velocity in radians per second. A body already has them.
    #[signal]
    pub(crate) fn released(linear_velocity: Vector3, angular_velocity: Vector3);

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
            synced.ok_or_else(|| format!("{} has no SyncedNode as a child", root.get_name()))?;
        Ok((root, synced))
    }

    /// The window and the scale of a throw.
    pub(crate) fn throw(&self) -> (Micros, f32) {
        let window = self.velocity_window_msec.clamp(1.0, 1_000.0);
        (Micros((window * 1e3) as u64), self.throw_scale as f32)
    }

    pub(crate) const fn keeps_ownership(&self) -> bool {
        self.keep_ownership
    }

    pub(crate) const fn grip_threshold(&self) -> f32 {
        self.grip_threshold as f32
    }

    /// The reach of a hand whose grip has changed like this; `None` if the hand does not grab.
    pub(crate) fn reach_of_grip(&self, before: f32, now: f32) -> Option<f32> {
        let threshold = self.grip_threshold();
        (self.auto_grab && before < threshold && threshold <= now).then_some(self.reach_m as f32)
    }

    fn root(&self) -> Result<Gd<Node3D>, String> {
        let root = self.base().get_node_or_null(&self.root_path);
        let root =
            root.ok_or_else(|| format!("Root path \"{}\" leads to no node", self.root_path))?;
        root.try_cast()
            .map_err(|root| format!("{} is no Node3D", root.get_name()))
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
            (!is_body && self.throw_scale != 1.0, NOT_THROWN),
        ];
        let given = warnings.into_iter().filter(|(is_given, _)| *is_given);
        given.map(|(_, warning)| warning.to_owned()).collect()
    }
}

/// Whether a property has the node's position.
fn is_position(path: &str) -> bool {
    [
        "transform",
        "global_transform",
        "position",
        "global_position",
    ]
    .contains(&path)
}
