//! The parts of the session state, and the operations that involve several parts.

use godot::{
    classes::{Engine, Node},
    prelude::*,
};
use synced_client::{event::ClockEstimate, stats::ClientStats};
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    time::Micros,
};
use synced_transport::clock as process_clock;

use super::{
    clock::SessionClock,
    connection::SessionConnection,
    frame_stats::FrameStats,
    live_streams::LiveStreams,
    ownership::NodeOwnership,
    proposals::{OptimisticChange, PendingProposals, Proposal},
    references::NodeReferences,
    replicated::ReplicatedNodes,
    reported::ReportedErrors,
    roster::SessionRoster,
    scene::SceneNodes,
    scene_node::SceneNode,
    simulators::SimulatorActivity,
    waiting::WaitingNodes,
    watch_list::WatchListSlot,
    write_order::WriteOrder,
};
use crate::{
    classes::{node::SyncedNode, spawner::SyncedSpawner},
    engine::{directory::NodeDirectory, raw::tick_length},
    features::{grab::Grabs, xr_tools::XrTools},
    tracker::DeviceEvents,
};

/// The session as the main thread sees it, in the order in which a frame goes through the parts.
#[derive(Debug, Default)]
pub(crate) struct SessionState {
    pub connection: SessionConnection,
    pub roster: SessionRoster,
    pub clock: SessionClock,
    /// The session's nodes, in the scene here or not.
    pub replicated: ReplicatedNodes,
    /// The scene's nodes, in the session or not.
    pub scene: SceneNodes,
    pub streams: LiveStreams,
    /// Taken out while its properties are read, since a getter may call back into the session.
    pub watch_list: WatchListSlot,
    pub write_order: WriteOrder,
    pub directory: NodeDirectory,
    pub references: NodeReferences,
    pub waiting: WaitingNodes,
    pub grabs: Grabs,
    pub simulators: SimulatorActivity,
    pub xr_tools: XrTools,
    pub device_events: DeviceEvents,
    /// Own proposals without an answer.
    pub proposals: PendingProposals,
    pub reported: ReportedErrors,
    pub frame_stats: FrameStats,
    pub client_stats: Option<Box<ClientStats>>,
    /// The frame in which the host has begun the world anew, and the scene was opened again.
    reopened_at: Option<u64>,
}

impl SessionState {
    /// Session time begins as the system's time, so that it hardly jumps when a session starts.
    pub(crate) fn new() -> Self {
        let mut state = Self::default();
        state.clock.set_estimate(ClockEstimate {
            offset_us: process_clock::unix_now().offset_from(process_clock::now()),
            ..ClockEstimate::default()
        });
        state
    }

    pub(crate) fn begin_frame(&mut self) {
        let (engine, now) = (Engine::singleton(), process_clock::now());
        let length = tick_length();
        let since_tick = engine.get_physics_interpolation_fraction() * length.0 as f64;
        let due_at = now - Micros(since_tick as u64);
        self.clock
            .ticks_done(engine.get_physics_frames(), due_at, length);
        self.clock.begin_frame(now);
    }

    /// The scene is opened again.
    pub(crate) fn scene_reopened(&mut self) {
        self.reopened_at = Some(Engine::singleton().get_process_frames());
    }

    /// Whether the scene is being opened again by the session, so that its scripts may start a session as in the beginning.
    pub(crate) fn is_scene_reopened(&self) -> bool {
        let frame = Engine::singleton().get_process_frames();
        self.reopened_at.is_some_and(|at| frame <= at + 1)
    }

    /// The session time that a node is shown at in this frame.
    pub(crate) fn shown_at(&self, node: &SceneNode) -> Micros {
        let me = self.connection.me();
        let sender = node.ownership().map(NodeOwnership::sender);
        let followed = sender.filter(|sender| ![me, PlayerId::SERVER].contains(sender));
        let followed = followed.filter(|_| !node.is_held_by(me));
        followed.map_or(self.clock.now(), |sender| self.clock.shown_at(sender))
    }

    /// The `SyncedNode` with this id, if it is in the scene here.
    pub(crate) fn synced_node(&self, id: NodeId) -> Option<Gd<SyncedNode>> {
        self.scene.alive(id).map(|node| node.node.clone())
    }

    /// Whether a player may call the node's `authority` methods: its owner, or the host while
    /// nobody owns it. The server's mods always may.
    pub(crate) fn is_authority(&self, node: NodeId, player: PlayerId) -> bool {
        let owner = self.replicated.get(node).map(|node| node.owner());
        player == PlayerId::SERVER
            || owner == Some(player)
            || (owner == Some(PlayerId::SERVER) && self.roster.is_host(player))
    }

    /// The spawner that a node's scene came from, if it is in the scene here.
    pub(crate) fn spawner_of(&self, id: NodeId) -> Option<Gd<SyncedSpawner>> {
        let (spawner, _) = self.replicated.get(id)?.scene()?;
        self.scene.spawner(spawner).cloned()
    }

    /// The spawner that was to add a scene which a script has added during a session, where it adds its scenes.
    pub(crate) fn spawner_for(&self, root: &Gd<Node>) -> Option<Gd<SyncedSpawner>> {
        let scene = root.get_scene_file_path().to_string();
        if scene.is_empty() || root.get_owner().is_some() || !self.connection.is_joined() {
            return None;
        }
        let parent = root.get_parent();
        let mut spawners = self.scene.spawners();
        let spawner = spawners.find(|spawner| {
            let spawner = spawner.bind();
            spawner.scene_index(&scene).is_some() && spawner.spawn_parent() == parent
        });
        spawner.cloned()
    }

    /// A `SyncedNode` entered the tree.
    pub(crate) fn register(&mut self, id: NodeId, node: SceneNode) {
        self.directory
            .insert(id, node.node.instance_id(), &node.root);
        self.scene.insert(id, node);
        self.waiting.unbound.insert(id);
        self.references.resolve(id);
    }

    /// A `SyncedNode` left the tree. Returns whether it is this player's.
    pub(crate) fn unregister(&mut self, id: NodeId, node: &Gd<SyncedNode>) -> bool {
        let is_known = |known: &SceneNode| known.node.instance_id_unchecked() == node.instance_id();
        if !self.scene.get(id).is_some_and(is_known) {
            return false;
        }
        self.end_streams(id);
        // A rejection may still name it: of a pending proposal, or of its despawn.
        if node.is_inside_tree() && (self.proposals.has_node(id) || self.replicated.contains(id)) {
            self.reported.remember_path(id, node.get_path().to_string());
        }
        let left = self.scene.remove(id);
        self.directory.remove(id);
        self.waiting.unbound.remove(&id);
        self.waiting.parentless.remove(&id);
        if let Some(channel) = self.connection.channel() {
            channel.forget_live(id);
            channel.detach_tracker(id);
            if !left.is_some_and(|left| left.receives_live()) {
                // It may be wanted if it comes back.
                channel.set_interest(id, true);
            }
        }
        let replicated = self.replicated.get(id);
        replicated.is_some_and(|node| self.connection.is_mine(node.owner()))
    }

    /// The nodes to bind.
    pub(crate) fn take_unbound(&mut self) -> Vec<NodeId> {
        let unbound = std::mem::take(&mut self.waiting.unbound);
        self.parents_first(unbound.into_iter().collect())
    }

    /// Sorts nodes by their depth in the tree, since a parent is named by the synced node above it.
    pub(crate) fn parents_first(&self, mut nodes: Vec<NodeId>) -> Vec<NodeId> {
        nodes.sort_by_cached_key(|id| {
            let node = self.scene.alive(*id);
            node.map_or(0, |node| node.node.get_path().get_name_count())
        });
        nodes
    }

    /// Whether the session has the node, or will have it before this player's next proposal.
    pub(crate) fn takes_proposals(&self, id: NodeId) -> bool {
        self.replicated.contains(id) || self.proposals.has(&OptimisticChange::Declare(id))
    }

    /// Unbinds a node until it can be bound again.
    pub(crate) fn unbind(&mut self, id: NodeId) {
        self.end_streams(id);
        if let Some(node) = self.scene.get_mut(id) {
            node.unbind();
            self.waiting.unbound.insert(id);
            self.scene.changed(id);
        }
    }

    /// Forgets despawned nodes.
    pub(crate) fn forget(&mut self, nodes: &[NodeId]) {
        for id in nodes {
            self.replicated.remove(*id);
            self.waiting.uninstantiated.remove(id);
            self.waiting.postponed_parts.remove(id);
            self.waiting.unloaded.remove(id);
            self.waiting.unchecked.remove(id);
            self.references.forget(*id);
            self.reported.forget(*id);
            self.end_streams(*id);
            if let Some(node) = self.scene.get_mut(*id) {
                node.unbind();
                self.scene.changed(*id);
            }
        }
    }

    /// Forgets nodes whose scene has ended for the host. Those that are still in this scene begin anew.
    pub(crate) fn end_scene(&mut self, nodes: &[NodeId]) {
        self.forget(nodes);
        let in_scene = nodes.iter().filter(|id| self.scene.contains(**id));
        if self.connection.is_hosting() {
            self.waiting.unbound.extend(in_scene);
        } else {
            self.waiting.ended[0].extend(in_scene);
        }
    }

    /// Adds to the session what nobody has added anew after its scene had ended for the host. To be called every other second.
    pub(crate) fn declare_ended(&mut self) {
        let [newer, older] = &mut self.waiting.ended;
        let due = std::mem::replace(older, std::mem::take(newer));
        let is_unbound = |id: &NodeId| {
            let node = self.scene.get(*id);
            node.is_some_and(|node| node.binding().is_none())
        };
        self.waiting
            .unbound
            .extend(due.into_iter().filter(is_unbound));
    }

    /// Begins or ends to receive what a node's owner streams.
    pub(crate) fn set_receives_live(&mut self, id: NodeId, wanted: bool) {
        self.end_streams(id);
        let Some(node) = self.scene.get_mut(id) else {
            return;
        };
        node.set_receives_live(wanted);
        if node.binding().is_some()
            && let Some(channel) = self.connection.channel()
        {
            channel.set_interest(id, wanted);
        }
    }

    /// Forgets what another player streamed of a node.
    fn end_streams(&mut self, id: NodeId) {
        if let Some(node) = self.scene.get(id) {
            self.streams.end_node(id, node.config.properties.len());
        }
    }

    /// Sends a proposal. Returns `None` without a session.
    pub(crate) fn propose(&mut self, proposal: Proposal) -> Option<ClientSeq> {
        if !self.connection.is_joined() {
            return None;
        }
        let Proposal {
            transaction,
            changes,
        } = proposal;
        let me = self.connection.me();
        let seq = self.connection.channel()?.propose(transaction);
        for change in &changes {
            if let OptimisticChange::Ownership(node) = change {
                self.end_streams(*node);
            }
            let node = self.scene.get_mut(change.node());
            let Some(binding) = node.and_then(SceneNode::binding_mut) else {
                continue;
            };
            match change {
                OptimisticChange::Ownership(_) => {
                    binding.ownership.request(seq);
                    self.scene.recheck(change.node());
                }
                OptimisticChange::Simulate(_, claim) => binding.ownership.claim(seq, *claim, me),
                _ => {}
            }
        }
        self.proposals.push(seq, changes);
        Some(seq)
    }

    /// A proposal has its answer. Returns the changes that it showed.
    pub(crate) fn resolve(&mut self, seq: ClientSeq) -> Vec<OptimisticChange> {
        let changes = self.proposals.resolve(seq);
        for change in &changes {
            let node = self.scene.get_mut(change.node());
            if let Some(binding) = node.and_then(SceneNode::binding_mut) {
                binding.ownership.resolve(seq);
            }
        }
        changes
    }

    /// Ends the session. Returns the roots of what was spawned in it, which are to be freed. What the scene itself has stays,
    /// and belongs to this game alone.
    pub(crate) fn end_session(&mut self) -> Vec<Gd<Node>> {
        let spawned = self
            .replicated
            .iter()
            .filter(|(_, node)| node.scene().is_some());
        let roots = spawned
            .filter_map(|(id, _)| self.directory.root(id))
            .collect();
        for node in self.scene.iter_mut() {
            node.unbind();
            node.apply_authority(PlayerId::SERVER);
            if let Some(tracker) = &mut node.tracker {
                tracker.stop();
            }
        }
        self.streams.clear();
        self.scene.all_changed();
        self.simulators = SimulatorActivity::default();
        self.connection.end();
        self.clock.begin(Micros::ZERO);
        self.roster = SessionRoster::default();
        self.replicated = ReplicatedNodes::default();
        self.references = NodeReferences::default();
        self.reported = ReportedErrors::default();
        self.waiting = WaitingNodes {
            unbound: self.scene.iter().map(|(id, _)| id).collect(),
            ..WaitingNodes::default()
        };
        roots
    }
}
