//! A `SyncedNode` in the local scene tree.

use glam::Vec3;
use godot::{
    classes::{Engine, Node},
    prelude::*,
};
use synced_client::teleport::TeleportMark;
use synced_physics::{BodyEvent, BodyMut, Mover, NodeOwnership};
use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    mutation::{Lane, OnOwnerLeft},
    value::Value,
};
use synced_world::Proposer;

use super::{handles::NodeHandle, replication_config::ReplicationConfig, shared_body::SharedBody};
use crate::{
    engine::{
        concealment::Concealment, property::PropertyTarget, transform_listener::TransformListener,
    },
    state::values::synced_property::SyncedProperty,
    tracker::Tracker,
};

/// A node that may have been freed. Unlike a `Gd`, it can still be cloned then.
pub(crate) type TreeNode = std::rc::Rc<Gd<Node>>;

/// One `SyncedNode` in the tree.
#[derive(Debug)]
pub(crate) struct SceneNode {
    node: NodeHandle,
    root: TreeNode,
    config: ReplicationConfig,
    /// The root of the spawned scene that contains the node. `None` if the node is part of every
    /// player's scene.
    spawned_with: Option<NodeId>,
    /// The root's original path below the tree's root, if the node is part of every player's scene.
    home: Option<String>,
    tracker: Option<Tracker>,
    /// `None` while the node is not bound to the session.
    binding: Option<NodeBinding>,
    /// Whether this player is subscribed to the owner's stream.
    receives_live: bool,
    /// `None` unless the root is a physics body with a live transform.
    body: Option<SharedBody>,
    /// Whether `entered_view` was emitted, and `left_view` has not been since.
    has_entered_view: bool,
    /// What hides the root, while the node is outside the view.
    concealment: Option<Concealment>,
    /// The properties, from their first use until the binding.
    targets: Option<Vec<PropertyTarget>>,
    is_declared: bool,
    activity: Activity,
    /// One for each node whose transform is synced, once the node has rested.
    listeners: Vec<TransformListener>,
}

/// How far a node has come to rest, for change detection. It advances once per turn, so that a node
/// which keeps changing stays active.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Activity {
    Changed,
    Unchanged,
    /// The node is not compared with the session's state until it is woken.
    Resting,
}

/// The state of a node that is bound to the session.
#[derive(Debug)]
pub(crate) struct NodeBinding {
    ownership: NodeOwnership,
    /// The authority while the node is unowned, or [`PlayerId::SERVER`].
    stand_in: PlayerId,
    properties: Vec<SyncedProperty>,
    /// Identifies this player's last teleport. Sent with each streamed value.
    mark: TeleportMark,
    /// Whether this player may have lost ownership in this frame, after a script wrote to the node.
    has_just_lost: bool,
    /// Whether the pose comes from an attachment.
    is_suspended: bool,
    /// The frame number of the last teleport.
    teleported_in: Option<u64>,
}

impl NodeBinding {
    /// Whether this player teleported the node in the given frame.
    pub(crate) fn was_teleported_in(&self, frame: u64) -> bool {
        self.teleported_in == Some(frame)
    }

    /// Whether the commit at `version` wrote one of the node's confirmed properties.
    pub(crate) fn was_written_by(&self, version: LogIndex) -> bool {
        self.properties
            .iter()
            .any(|property| !property.is_live() && property.version() == version)
    }

    pub(crate) const fn mark(&self) -> TeleportMark {
        self.mark
    }

    pub(crate) fn property_mut(&mut self, property: PropertyId) -> Option<&mut SyncedProperty> {
        self.properties.get_mut(usize::from(property.0))
    }

    pub(crate) const fn ownership_mut(&mut self) -> &mut NodeOwnership {
        &mut self.ownership
    }

    pub(crate) fn properties(&self) -> &[SyncedProperty] {
        &self.properties
    }

    pub(crate) fn properties_mut(&mut self) -> &mut [SyncedProperty] {
        &mut self.properties
    }

    /// Records that this player may have lost ownership in this frame.
    pub(crate) const fn mark_lost(&mut self) {
        self.has_just_lost = true;
    }

    pub(crate) const fn has_just_lost(&self) -> bool {
        self.has_just_lost
    }

    /// Clears the flag set by [`Self::mark_lost`], and returns whether it was set.
    pub(crate) fn take_lost(&mut self) -> bool {
        std::mem::take(&mut self.has_just_lost)
    }
}

impl SceneNode {
    /// Creates an unbound node.
    pub(crate) fn new(
        node: NodeHandle,
        root: Gd<Node>,
        config: ReplicationConfig,
        receives_live: bool,
        spawned_with: Option<NodeId>,
        home: Option<String>,
        tracker: Option<Tracker>,
    ) -> Self {
        Self {
            body: SharedBody::new(&root, &config),
            node,
            root: root.into(),
            config,
            spawned_with,
            home,
            tracker,
            binding: None,
            receives_live,
            has_entered_view: false,
            concealment: None,
            targets: None,
            is_declared: false,
            activity: Activity::Changed,
            listeners: Vec::new(),
        }
    }

    pub(crate) const fn handle(&self) -> &NodeHandle {
        &self.node
    }

    pub(crate) fn root(&self) -> &Gd<Node> {
        &self.root
    }

    pub(crate) const fn tree_node(&self) -> &TreeNode {
        &self.root
    }

    pub(crate) const fn config(&self) -> &ReplicationConfig {
        &self.config
    }

    pub(crate) const fn spawned_with(&self) -> Option<NodeId> {
        self.spawned_with
    }

    pub(crate) fn home(&self) -> Option<&str> {
        self.home.as_deref()
    }

    pub(crate) const fn tracker(&self) -> Option<&Tracker> {
        self.tracker.as_ref()
    }

    pub(crate) const fn tracker_mut(&mut self) -> Option<&mut Tracker> {
        self.tracker.as_mut()
    }

    /// The tracker, together with the `SyncedNode` and its root.
    pub(crate) fn tracked(&mut self) -> Option<(&mut Tracker, &NodeHandle, &Gd<Node>)> {
        Some((self.tracker.as_mut()?, &self.node, &self.root))
    }

    /// Drops a tracker that failed to start.
    pub(crate) fn remove_tracker(&mut self) {
        self.tracker = None;
    }

    pub(crate) fn is_alive(&self) -> bool {
        self.node.is_instance_valid() && self.root.is_instance_valid()
    }

    pub(crate) const fn binding(&self) -> Option<&NodeBinding> {
        self.binding.as_ref()
    }

    pub(crate) const fn binding_mut(&mut self) -> Option<&mut NodeBinding> {
        self.binding.as_mut()
    }

    /// Binds the node to the session.
    pub(crate) fn bind(&mut self, ownership: NodeOwnership, properties: Vec<SyncedProperty>) {
        self.binding = Some(NodeBinding {
            ownership,
            stand_in: PlayerId::SERVER,
            properties,
            mark: TeleportMark::default(),
            has_just_lost: false,
            is_suspended: false,
            teleported_in: None,
        });
    }

    pub(crate) fn unbind(&mut self) {
        self.binding = None;
    }

    pub(crate) const fn activity(&self) -> Activity {
        self.activity
    }

    pub(crate) const fn set_activity(&mut self, activity: Activity) {
        self.activity = activity;
    }

    pub(crate) const fn set_polls_changes(&mut self, polls: bool) {
        self.config.polls_changes = polls;
    }

    /// Arms the listeners. Returns the next node that has a synced transform, but no listener.
    pub(crate) fn arm_listeners(&mut self) -> Option<InstanceId> {
        self.listeners.retain(TransformListener::arm);
        let is_missing = |node: &InstanceId| {
            self.listeners.iter().all(|known| known.parent() != *node) && node.lookup_validity()
        };
        let properties = self.binding.as_ref()?.properties.iter();
        properties
            .filter_map(|property| property.target().notifier())
            .find(is_missing)
    }

    pub(crate) fn add_listener(&mut self, listener: TransformListener) {
        self.listeners.reserve_exact(1);
        self.listeners.push(listener);
    }

    /// Whether a declaration was read from this instance of the node.
    pub(crate) const fn is_declared(&self) -> bool {
        self.is_declared
    }

    pub(crate) const fn mark_declared(&mut self) {
        self.is_declared = true;
    }

    pub(crate) const fn has_entered_view(&self) -> bool {
        self.has_entered_view
    }

    /// Returns whether `entered_view` is due.
    pub(crate) const fn enter_view(&mut self) -> bool {
        !std::mem::replace(&mut self.has_entered_view, true)
    }

    pub(crate) const fn targets_mut(&mut self) -> &mut Option<Vec<PropertyTarget>> {
        &mut self.targets
    }

    pub(crate) const fn concealment(&self) -> Option<&Concealment> {
        self.concealment.as_ref()
    }

    pub(crate) const fn take_concealment(&mut self) -> Option<Concealment> {
        self.concealment.take()
    }

    /// Discards what this player knew of the node's motion.
    pub(crate) fn left_view(&mut self, concealment: Concealment) {
        self.concealment = Some(concealment);
        self.has_entered_view = false;
        self.tracker.iter_mut().for_each(Tracker::forget_remote);
        self.living_body().into_iter().for_each(SharedBody::thaw);
    }

    /// Starts over with a body that is back in the simulation.
    pub(crate) fn reset_body(&mut self) {
        if self.living_body().is_some() {
            self.body = SharedBody::new(&self.root, &self.config);
        }
    }

    pub(crate) fn ownership(&self) -> Option<&NodeOwnership> {
        self.binding.as_ref().map(|binding| &binding.ownership)
    }

    /// Whether this player owns the node or has requested it.
    pub(crate) fn is_claimed_by(&self, me: PlayerId) -> bool {
        self.ownership()
            .is_some_and(|ownership| ownership.is_claimed_by(me))
    }

    /// Whether this player is the source of the node's live properties: it holds the node, or is
    /// the authority of the unowned node. That of a body streams its pose only while it carries it.
    pub(crate) fn is_streamed_by(&self, me: PlayerId) -> bool {
        self.streams(me, self.body.is_some())
    }

    /// The same for either the state of a body or the other live properties.
    pub(crate) fn streams(&self, me: PlayerId, is_body: bool) -> bool {
        self.ownership().is_some_and(|ownership| {
            ownership.is_claimed_by(me)
                || ownership.carries(me)
                || (ownership.stands_in() && !is_body)
        })
    }

    /// Whether its authority streams the node while it is unowned. A body has its own simulator,
    /// and a tracker needs an owner.
    pub(crate) fn has_plain_stream(&self) -> bool {
        let mut properties = self.config.properties.iter();
        self.tracker.is_none() && properties.any(|(_, lane)| *lane == Lane::Live)
    }

    /// Records who the authority is while the node is unowned. Returns the previous one.
    pub(crate) fn set_stand_in(&mut self, player: PlayerId, me: PlayerId) -> Option<PlayerId> {
        let has_stream = self.has_plain_stream() || self.body.is_some();
        let stands_in = player == me && me != PlayerId::SERVER && has_stream;
        let binding = self.binding.as_mut()?;
        binding.ownership.set_stands_in(stands_in);
        Some(std::mem::replace(&mut binding.stand_in, player))
    }

    /// The player who streams the node, if it is bound.
    pub(crate) fn sender(&self) -> Option<PlayerId> {
        self.sender_of(self.body.is_some())
    }

    /// The same for either the state of a body or the other live properties.
    pub(crate) fn sender_of(&self, is_body: bool) -> Option<PlayerId> {
        let binding = self.binding()?;
        Some(match binding.ownership.owner() {
            PlayerId::SERVER if !is_body && self.has_plain_stream() => binding.stand_in,
            _ => binding.ownership.sender(),
        })
    }

    /// Whether the node is bound, and this player's next write will have access to it.
    pub(crate) fn is_writable_by(&self, me: Proposer<'_>) -> bool {
        let policy = self.config().policy;
        self.binding().is_some_and(|binding| {
            let owner = match binding.ownership.expected_owner(me.player) {
                PlayerId::SERVER if binding.stand_in == me.player => me.player,
                owner => owner,
            };
            me.has_access(policy.write, policy, owner)
        })
    }

    pub(crate) const fn receives_live(&self) -> bool {
        self.receives_live
    }

    /// Starts or stops playing the owner's stream.
    pub(crate) fn set_receives_live(&mut self, wanted: bool) {
        self.receives_live = wanted;
        if let Some(tracker) = self.tracker.as_mut().filter(|_| !wanted) {
            tracker.forget_remote();
        }
    }

    /// The binding, if the node plays another player's live values.
    pub(crate) fn followed_mut(&mut self, me: PlayerId) -> Option<&mut NodeBinding> {
        let follows = self.receives_live && !self.is_streamed_by(me);
        self.binding.as_mut().filter(|_| follows)
    }

    /// Returns the node's body to the physics simulation if this player controls it or the node is
    /// unbound.
    pub(crate) fn apply_authority(&mut self, me: PlayerId) {
        let is_elsewhere = self.binding.is_some() && !self.is_claimed_by(me);
        if let Some(body) = self.living_body().filter(|_| !is_elsewhere) {
            body.thaw();
        }
    }

    pub(crate) const fn body(&self) -> Option<&SharedBody> {
        self.body.as_ref()
    }

    pub(crate) const fn body_mut(&mut self) -> Option<&mut SharedBody> {
        self.body.as_mut()
    }

    /// The parts of the body, if the node is bound.
    pub(crate) fn bound_body(&mut self) -> Option<BodyMut<'_>> {
        Some(
            self.body
                .as_mut()?
                .with(&mut self.binding.as_mut()?.ownership),
        )
    }

    /// Passes an event to the body, if the node has one.
    pub(crate) fn tell_body(&mut self, event: BodyEvent) {
        if let Some(body) = &mut self.body {
            body.handle(event);
        }
    }

    /// The body, unless it was freed. The root is not necessarily an ancestor of its `SyncedNode`.
    fn living_body(&mut self) -> Option<&mut SharedBody> {
        let is_alive = |_: &&mut SharedBody| self.root.is_instance_valid();
        self.body.as_mut().filter(is_alive)
    }

    /// Whether local physics is currently moving the body.
    pub(crate) fn is_body_awake(&self) -> bool {
        let body = self.body.as_ref().filter(|body| body.is_simulated());
        body.is_some_and(|body| self.root.is_instance_valid() && body.is_awake())
    }

    /// Whether the game has frozen the body.
    pub(crate) fn is_body_frozen(&self) -> bool {
        let body = self.body.as_ref().filter(|_| self.root.is_instance_valid());
        body.is_some_and(SharedBody::is_frozen_by_game)
    }

    /// Whether other games can place the node in a holder's frame. Its owner could move it anyway.
    pub(crate) fn is_attachable(&self) -> bool {
        self.tracker.is_none() && self.config.has_live_position()
    }

    /// Whether the node is a character, or leaves with its owner like an avatar, and is no thing.
    pub(crate) fn may_be_character(&self) -> bool {
        let is_personal = self.config.policy.on_owner_left == OnOwnerLeft::Despawn
            && !self.config.confirms_contacts;
        !self.config.is_grabbable
            && self.is_alive()
            && (is_personal || self.root().is_class("CharacterBody3D"))
    }

    /// Stops or resumes syncing the pose as a property. Returns whether that is a change.
    pub(crate) fn suspend_pose(&mut self, is_suspended: bool) -> bool {
        let Some(binding) = self
            .binding
            .as_mut()
            .filter(|binding| binding.is_suspended != is_suspended)
        else {
            return false;
        };
        binding.is_suspended = is_suspended;
        for (index, property) in binding.properties.iter_mut().enumerate() {
            if self.config.is_pose(index) {
                property.set_suspended(is_suspended);
            }
        }
        true
    }

    /// Whether the pose is suspended, and the body's state machine has paused for a holder.
    pub(crate) fn is_seated(&self) -> bool {
        self.binding().is_some_and(|binding| binding.is_suspended)
            && self.body().is_none_or(|body| body.logic().is_seated())
    }

    /// Records that no local node holds the body any more.
    pub(crate) fn body_let_go(&mut self, me: PlayerId) {
        let mover = self.mover(me).unwrap_or(Mover::Nobody);
        if let Some(body) = self.living_body() {
            body.let_go(mover);
        }
    }

    /// Marks the next streamed values and samples as a teleport, so that other players do not
    /// interpolate to them.
    pub(crate) fn teleported(&mut self) {
        if let Some(binding) = &mut self.binding {
            binding.mark = binding.mark.next();
            binding.teleported_in = Some(Engine::singleton().get_process_frames());
        }
        self.tell_body(BodyEvent::Teleported);
        self.tracker.iter_mut().for_each(Tracker::teleported);
    }

    /// Has the matching live properties streamed when they are next read, even if they are
    /// unchanged.
    pub(crate) fn outdate_live(&mut self, wanted: impl Fn(&SyncedProperty) -> bool) {
        let properties = self
            .binding
            .iter_mut()
            .flat_map(|binding| &mut binding.properties);
        let properties = properties.filter(|property| wanted(property));
        for live in properties.filter_map(SyncedProperty::live_mut) {
            live.outdate();
        }
    }

    /// Marks a node that has jumped along with this player, if this player streams it. It is marked
    /// only once per frame, because the marks repeat.
    pub(crate) fn jumped_with(&mut self, me: PlayerId) {
        let frame = Engine::singleton().get_process_frames();
        if self.is_streamed_by(me)
            && !self
                .binding()
                .is_some_and(|binding| binding.was_teleported_in(frame))
        {
            self.teleported();
        }
    }

    /// The shared position in meters at which a streamed value puts a body that is flying here.
    pub(crate) fn streamed_position(&self, property: PropertyId, value: &Value) -> Option<Vec3> {
        let body = self
            .body
            .as_ref()
            .filter(|body| body.logic().lag().is_some() && self.is_alive())?;
        let is_global = self.config.position_is_global(property.0.into())?;
        body.engine_body().position_at(value, is_global)
    }

    /// The player who moves the node's body.
    pub(crate) fn mover(&self, me: PlayerId) -> Option<Mover> {
        self.ownership().map(|ownership| ownership.mover(me))
    }

    pub(crate) fn property_id(&self, path: &str) -> Option<PropertyId> {
        let mut listed = self.config.properties.iter();
        let index = listed.position(|(known, _)| known == path)?;
        u8::try_from(index).ok().map(PropertyId)
    }

    /// The targets of the properties that match `wanted`.
    pub(crate) fn targets_where(
        &self,
        wanted: impl Fn(&SyncedProperty) -> bool,
    ) -> Vec<(PropertyId, PropertyTarget)> {
        let Some(binding) = self.binding.as_ref().filter(|_| self.is_alive()) else {
            return Vec::new();
        };
        let numbered = (0_u8..)
            .zip(&binding.properties)
            .filter(|(_, property)| wanted(property));
        numbered
            .map(|(index, property)| (PropertyId(index), property.target().clone()))
            .collect()
    }
}
