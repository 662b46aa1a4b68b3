//! What the logic needs from one player's scene and session.

use glam::Vec3;
use synced_client::{OutgoingMessage, teleport::TeleportMark};
use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    input::Pose,
    mutation::{Mutation, ParentRef, Policy},
    simulation::SimulationClaim,
    time::Micros,
    value::Value,
};

use crate::{
    arbitration::{Arbiter, Jurisdiction},
    body::Body,
    engine::{EngineBody, ObjectId},
    outcomes::ContactRecords,
    ownership::NodeOwnership,
    takeover::SimulatorActivity,
};

/// The parts of a shared body.
pub struct BodyMut<'a> {
    /// The state machine.
    pub body: &'a mut Body,
    /// The local copy, which the game may have deleted.
    pub engine: &'a mut dyn EngineBody,
    /// Who may move the body.
    pub ownership: &'a mut NodeOwnership,
}

/// What a collider belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Collider {
    /// A synced node or one of its descendants.
    Synced(NodeId),
    /// This player's hand or character, which is not synced.
    Own,
    /// A wall, or anything else.
    Other,
}

/// What moves a node that a player owns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AnchorKind {
    /// A headset or a controller.
    Tracker,
    /// A script or a hand.
    Moved,
    /// Physics. Such a node is a ball, unless its owner has no other anchor.
    Loose,
}

/// A node from which its owner may touch bodies.
#[derive(Debug, Clone, Copy)]
pub struct AnchorNode {
    /// The owner.
    pub player: PlayerId,
    /// What moves the node.
    pub kind: AnchorKind,
    /// The node in the engine.
    pub object: ObjectId,
}

/// Something that this player sends to the session.
#[derive(Debug)]
pub enum Request {
    /// Propose to simulate bodies, and record that with [`NodeOwnership::claim`].
    Claim(Vec<NodeId>, SimulationClaim),
    /// Propose a mutation without an effect. [`Scene::is_behind`] holds until its answer.
    CatchUp(Box<Mutation>),
    /// Propose contacts in one transaction. A rejection is no error, because a body can change
    /// hands meanwhile.
    Report(Vec<Mutation>),
    /// Send the notice of a touch.
    Notice(OutgoingMessage),
    /// Send a body's state on the live lane.
    Stream {
        /// The body's node.
        node: NodeId,
        /// The property that carries the state.
        property: PropertyId,
        /// The local time of the state.
        at: Micros,
        /// The body's last teleport.
        mark: TeleportMark,
        /// The pose and the velocities, in the world's frame or that of a moving anchor.
        value: Value,
    },
}

/// One player's scene and session. No method may run a script of the game.
pub trait Scene: Jurisdiction {
    /// The last log entry that was applied.
    fn log_index(&self) -> LogIndex;
    /// Converts a local time.
    fn session_time(&self, local: Micros) -> Micros;
    /// The session time that a node shows at a local time, while `player` moves it. A hand and
    /// what it holds or has just thrown may be ahead of that player's other nodes.
    fn shown_at(&self, id: NodeId, player: PlayerId, local: Micros) -> Micros;
    /// The most ticks that the engine runs in one frame.
    fn burst_max(&self) -> u64;
    /// Whether a [`Request::CatchUp`] is unanswered.
    fn is_behind(&self) -> bool;

    /// A number that changes whenever nodes are added or removed.
    fn generation(&self) -> u64;
    /// The active bodies, in ascending order. A body becomes active when it is added, when the
    /// session changes it, and when the engine reports its movement. So does a removed one.
    fn bodies(&self) -> impl Iterator<Item = NodeId>;
    /// Adds a body to the active ones, or removes it.
    fn set_active(&mut self, id: NodeId, is_active: bool);
    /// Returns `None` unless the node is a body in the session. Does not activate the body.
    fn body(&mut self, id: NodeId) -> Option<BodyMut<'_>>;
    /// Visits each active body for which [`Self::body`] has a result.
    fn for_each_body(&mut self, visit: impl FnMut(BodyMut<'_>));
    /// Returns `None` unless the node is in the session.
    fn ownership(&self, id: NodeId) -> Option<&NodeOwnership>;
    /// The access settings of a node in the scene.
    fn policy(&self, id: NodeId) -> Option<Policy>;
    /// A property's value in the log.
    fn confirmed(&self, node: NodeId, property: PropertyId) -> Option<&Value>;
    /// The owned nodes with a live position, trackers first.
    fn movable(&self) -> impl Iterator<Item = NodeId>;
    /// Returns `None` unless a player has accepted the ownership of the node.
    fn anchor(&self, id: NodeId) -> Option<AnchorNode>;
    /// Where a node is on this screen.
    fn position(&self, id: NodeId) -> Option<Vec3>;
    /// Finds out what a collider belongs to. The result is kept while the contact lasts.
    fn collider(&self, object: ObjectId) -> Collider;
    /// The path by which other players find a node, if it has one.
    fn path_of(&self, object: ObjectId) -> Option<ParentRef>;

    /// Where a collider is in shared space, if it is a 3D node.
    fn pose_of(&self, object: ObjectId) -> Option<Pose>;
    /// The player who answers for a body's contacts while `mover` moves it on this screen.
    fn cause(&self, id: NodeId, mover: PlayerId) -> PlayerId;
    /// Whether the body's support may be outside this player's view.
    fn is_at_edge(&self, id: NodeId) -> bool;
    /// Whether this player has the right to simulate the body while it is unowned.
    fn may_simulate(&self, id: NodeId) -> bool;
    /// Whether this player is the one to simulate the body if it moves by itself.
    fn is_responsible(&self, id: NodeId) -> bool;

    /// When other players have last streamed a body.
    fn activity(&mut self) -> &mut SimulatorActivity;
    /// The contacts of the bodies that confirm them.
    fn records(&mut self) -> &mut ContactRecords;
    /// The contacts between the things of two players.
    fn arbiter(&mut self) -> &mut Arbiter;
    /// Sends a request at once.
    fn send(&mut self, request: Request);
}
