//! The parts of the session state, and the operations that involve several parts.

use std::collections::{BTreeMap, HashSet};

use godot::{
    classes::{Engine, Node},
    prelude::*,
};
use synced_client::{
    MessageQueue, ReceivedMessage, Span,
    event::{ClockEstimate, Joined},
    limits::MESSAGES_COLLECTED_BYTES_MAX,
    stats::ClientStats,
};
use synced_physics::SimulatorActivity;
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    messaging::Service,
    mutation::Mutation,
    simulation::Simulator,
    time::Micros,
    value::Value,
};
use synced_scene::{
    Answer, FormerPaths, IdHasher, LevelState, LifeEvent, Lives, NodeReferences, OptimisticChange,
    Pending, PendingProposals, PlayoutTimes, Proposal, ReplicatedNodes, SessionClock,
    SessionQueries, SessionRoster, WriteOrder, pace::Pace,
};
use synced_transport::clock as process_clock;

use super::{
    diagnostics::{debug_log::DebugLog, frame_stats::FrameStats, link_meter::LinkMeter},
    hooks::{FeatureLink, Hooks, News},
    link::{
        connection::SessionConnection,
        local_session::LocalSession,
        loss::LostSession,
        peer::{Peer, PeerState},
        room_requests::RoomRequests,
        world_saves::{DescribedScenes, WorldSave},
    },
    nodes::{
        arrivals::Arrivals,
        authored::{AuthoredScene, Chore},
        built::BuiltNodes,
        handles::{LastOwner, NodeHandle, SpawnerHandle},
        scene::SceneNodes,
        scene_node::{SceneNode, TreeNode},
        transitions::{DetachedNode, UnsentSpawns},
        view::LocalView,
        watch_list::{WatchList, WatchListSlot},
    },
    player_data::PlayerData,
    values::live_streams::LiveStreams,
};
use crate::engine::{
    directory::NodeDirectory, game_server, hierarchy, raw::tick_length, roots::SceneRoots,
};

/// Further messages wait in the client's queue, which has a limit on its memory.
const INBOX_MAX: usize = 4_096;

/// The main thread's view of the session. The fields are in the order in which a frame uses them.
///
/// The open fields are parts that protect their own state, so a caller can borrow several at once.
#[derive(Debug, Default)]
pub(crate) struct SessionState {
    pub connection: SessionConnection,
    pub room_requests: RoomRequests,
    pub lost: LostSession,
    pub roster: SessionRoster,
    pub clock: SessionClock,
    peer: PeerState,
    /// Messages for scripts and calls that the peer's poll has come across.
    inbox: MessageQueue,
    /// The session's nodes, whether or not they are in the local scene.
    pub replicated: ReplicatedNodes,
    /// The local scene's nodes, whether or not they are in the session.
    pub scene: SceneNodes,
    pub roots: SceneRoots,
    pub levels: LevelState,
    pub streams: LiveStreams,
    /// Taken out while its properties are read, since a getter may call back into the session.
    watch_list: WatchListSlot,
    pub write_order: WriteOrder,
    pub pace: Pace,
    pub built: BuiltNodes,
    pub directory: NodeDirectory,
    pub references: NodeReferences,
    pub lives: Lives<Self>,
    /// Whether `session_joined` waits for this player's updates of a saved world.
    awaits_updates: bool,
    pub spawns: UnsentSpawns,
    /// The nodes that have lost their ancestor, and wait for their new transform.
    detached: BTreeMap<NodeId, DetachedNode>,
    pub described: DescribedScenes,
    pub view: LocalView,
    pub arrivals: Arrivals,
    pub authored: AuthoredScene,
    simulators: SimulatorActivity,
    pub features: FeatureLink<Self>,
    /// This player's pending proposals.
    pub proposals: PendingProposals,
    pub former_paths: FormerPaths,
    pub frame_stats: FrameStats,
    client_stats: Option<Box<ClientStats>>,
    pub link: LinkMeter,
    /// `None` unless the editor's debugger is recording.
    debug_log: Option<DebugLog>,
    /// The frame in which the session last reloaded the scene.
    reopened_at: Option<u64>,
    /// The nodes that this player owns only because it has spawned them or has returned.
    inherited: HashSet<NodeId, IdHasher>,
    pub world_save: WorldSave,
    pub player_data: PlayerData,
}

impl SessionState {
    /// Session time starts as system time, so that it barely jumps when a session starts.
    pub(crate) fn new(hooks: &'static dyn Hooks<Self>) -> Self {
        let mut state = Self {
            features: FeatureLink::new(hooks),
            ..Self::default()
        };
        state.clock.set_estimate(ClockEstimate {
            offset_us: process_clock::unix_now().offset_from(process_clock::now()),
            ..ClockEstimate::default()
        });
        state
    }

    pub(crate) fn peer(&mut self) -> Peer<'_> {
        Peer::new(&mut self.peer, &mut self.connection, &self.roster)
    }

    /// Passes the messages that have arrived to the peer, or keeps them for
    /// [`next_message`](Self::next_message).
    pub(crate) fn collect_messages(&mut self) {
        while self.inbox.len() < INBOX_MAX
            && self.inbox.memory_bytes() < MESSAGES_COLLECTED_BYTES_MAX
            && let Some(message) = self
                .connection
                .channel()
                .and_then(|channel| channel.next_message())
        {
            match message.channel.service {
                Service::Peer => self.peer().receive(message),
                Service::Script | Service::Call | Service::Touch => self.inbox.push(message),
            }
        }
    }

    pub(crate) fn next_message(&mut self) -> Option<ReceivedMessage> {
        // A message must follow its sender's `player_joined`, which waits for the world.
        if self.connection.is_connecting() || self.player_data.holds_events() {
            return None;
        }
        self.inbox.pop()
    }

    /// The latest statistics from the network thread.
    pub(crate) fn client_stats(&self) -> Option<&ClientStats> {
        self.client_stats.as_deref()
    }

    pub(crate) fn set_client_stats(&mut self, stats: Box<ClientStats>) {
        self.client_stats = Some(stats);
        if let Some(threads) = self.connection.threads() {
            let counters = threads.transport_stats().counters();
            self.link.update(process_clock::now(), counters);
        }
    }

    /// Starts or stops collecting for the debugger. Each new session needs another call.
    pub(crate) fn set_debugging(&mut self, is_debugging: bool) {
        if self.debug_log.is_some() != is_debugging {
            self.debug_log = is_debugging.then(DebugLog::default);
        }
        if let Some(channel) = self.connection.channel() {
            channel.set_inspecting(is_debugging);
        }
    }

    /// The data for the debugger, while it is recording.
    pub(crate) const fn debug_log(&mut self) -> Option<&mut DebugLog> {
        self.debug_log.as_mut()
    }

    /// Returns `None` while the list is already taken.
    pub(crate) const fn take_watch_list(&mut self) -> Option<Box<WatchList>> {
        self.watch_list.take()
    }

    pub(crate) fn restore_watch_list(&mut self, list: Box<WatchList>) {
        self.watch_list.put_back(list);
    }

    pub(crate) fn begin_frame(&mut self) {
        let (engine, now) = (Engine::singleton(), process_clock::now());
        let length = tick_length();
        let since_tick = engine.get_physics_interpolation_fraction() * length.0 as f64;
        let due_at = now - Micros(since_tick as u64);
        self.clock
            .ticks_done(engine.get_physics_frames(), due_at, length);
        self.clock.begin_frame(now);
        if let Some(replay) = self.connection.replay_mut() {
            let delta = hierarchy::tree_root().map_or(0.0, |root| root.get_process_delta_time());
            let speed = replay.advance(delta);
            self.clock.set_recorded_pace(speed, now - due_at, length);
        }
    }

    /// Records that the scene is being reloaded.
    pub(crate) fn scene_reopened(&mut self) {
        self.reopened_at = Some(Engine::singleton().get_process_frames());
    }

    /// Whether the session is reloading the scene, whose scripts may then try to start a session
    /// again.
    pub(crate) fn is_scene_reopened(&self) -> bool {
        let frame = Engine::singleton().get_process_frames();
        self.reopened_at.is_some_and(|at| frame <= at + 1)
    }

    /// A node's playout time in this frame.
    pub(crate) fn shown_at(&self, id: NodeId, node: &SceneNode) -> Micros {
        let now = self.clock.now();
        if let Some(at) = node.body().and_then(|body| body.logic().shown_at(now)) {
            return at;
        }
        let me = self.connection.me();
        let sender = node.sender();
        let followed = sender.filter(|sender| ![me, PlayerId::SERVER].contains(sender));
        let followed = followed.filter(|_| !node.is_claimed_by(me));
        followed.map_or(now, |sender| {
            self.playout_time(id, self.clock.shown_at(sender))
        })
    }

    /// The time that a node shows, given the `times` of the player who moves it.
    pub(crate) fn playout_time(&self, id: NodeId, times: PlayoutTimes) -> Micros {
        if times.trackers != times.values && self.hooks().follows_tracker(self, id) {
            times.trackers
        } else {
            self.clock.stream_time(id, times)
        }
    }

    /// The `SyncedNode` with this id, if it is in the local scene.
    pub(crate) fn synced_node(&self, id: NodeId) -> Option<NodeHandle> {
        self.scene.alive(id).map(|node| node.handle().clone())
    }

    /// A synced node's path for messages: its current path, or else its last known path, or else
    /// its path in the session.
    pub(crate) fn path_of(&self, id: NodeId) -> String {
        let node = self.synced_node(id).filter(|node| node.is_inside_tree());
        node.map(|node| node.get_path().to_string())
            .or_else(|| self.former_paths.get(id).map(str::to_owned))
            .or_else(|| self.replicated.path(id))
            .unwrap_or_else(|| "an unknown node".to_owned())
    }

    pub(crate) const fn detached(&mut self) -> &mut BTreeMap<NodeId, DetachedNode> {
        &mut self.detached
    }

    pub(crate) const fn awaits_updates(&self) -> bool {
        self.awaits_updates
    }

    /// Returns whether `session_joined` must wait, so that its handlers see the saved state.
    pub(crate) const fn await_updates(&mut self) -> bool {
        self.awaits_updates = self.lives.is_updating();
        self.awaits_updates
    }

    /// Passes an event to the nodes' state machine that results in no command.
    pub(crate) fn note(&mut self, event: LifeEvent<'_, Self>) {
        let work = synced_scene::handle(self, event);
        debug_assert!(work.is_done());
    }

    /// Records that this player owns a node only because it has spawned it.
    pub(crate) fn inherit(&mut self, id: NodeId) {
        self.inherited.insert(id);
    }

    /// Takes the bound nodes that this player owns without having asked for them in this game.
    pub(crate) fn take_inherited(&mut self) -> Vec<NodeId> {
        let is_bound = |id: &NodeId| self.scene.get(*id).and_then(SceneNode::binding).is_some();
        self.inherited.extract_if(is_bound).collect()
    }

    pub(crate) fn hooks(&self) -> &'static dyn Hooks<Self> {
        self.features.hooks()
    }

    /// Tells the features of a change. Runs no script.
    pub(crate) fn tell(&mut self, news: News<'_>) {
        self.hooks().hear(self, news);
    }

    /// The spawner that spawned a node's scene, if it is in the local scene.
    pub(crate) fn spawner_of(&self, id: NodeId) -> Option<SpawnerHandle> {
        let (spawner, _) = self.replicated.get(id)?.scene()?;
        self.scene.spawner(spawner).cloned()
    }

    /// For a scene that a script added with `add_child()` during a session, finds the spawner that
    /// should have been used. That spawner lists the scene, and its spawn path is the scene's
    /// parent.
    pub(crate) fn spawner_for(&self, root: &Gd<Node>) -> Option<SpawnerHandle> {
        let scene = root.get_scene_file_path().to_string();
        if scene.is_empty()
            || root.get_owner().is_some()
            || self.roots.has_home(root)
            || !self.connection.is_joined()
        {
            return None;
        }
        let parent = root.get_parent();
        let mut spawners = self.scene.spawners();
        let spawner = spawners.find(|spawner| {
            let spawner = spawner.class();
            spawner.scene_index(&scene).is_some() && spawner.spawn_parent() == parent
        });
        spawner.cloned()
    }

    /// Whether the session has exceeded its limit of memory, and must end.
    pub(crate) fn is_out_of_memory(&self) -> bool {
        let bytes = self.replicated.memory_bytes();
        self.connection
            .threads()
            .is_some_and(|threads| threads.report_memory(bytes))
    }

    /// Registers a `SyncedNode` that entered the tree. Returns the root of the instance that it
    /// replaces: that of a level's previous instance may stay until the end of the frame.
    pub(crate) fn register(&mut self, id: NodeId, node: SceneNode) -> Option<TreeNode> {
        let replaced = self.directory.root(id).map(TreeNode::new);
        let is_held =
            (self.scene.get(id)).is_some_and(|old| old.is_claimed_by(self.connection.me()));
        if is_held
            && id.is_derived()
            && !self.lives.is_ending(id)
            && !self.replicated.has_left_level(id)
        {
            self.propose(Proposal::give(id, PlayerId::SERVER));
        }
        self.unregister(id);
        if node.spawned_with().is_none() && self.connection.is_joined() {
            self.built.enter(id);
        }
        self.directory
            .insert(id, node.handle().instance_id(), node.root());
        self.scene.insert(id, node);
        self.tell(News::Registered(id));
        self.references.resolve(id);
        replaced
    }

    /// Whether a `SyncedNode` is the instance of a node, and has not been replaced.
    pub(crate) fn is_registered(&self, id: NodeId, instance: InstanceId) -> bool {
        let known = self.scene.get(id).map(SceneNode::handle);
        known.is_some_and(|node| node.instance_id_unchecked() == instance)
    }

    /// Unregisters the instance of a node.
    pub(crate) fn unregister(&mut self, id: NodeId) {
        self.end_streams(id);
        let Some(mut left) = self.scene.remove(id) else {
            return;
        };
        // The instance may return, and nothing would know that its body was frozen for a stream.
        left.unbind();
        left.apply_authority(PlayerId::SERVER);
        if left.spawned_with().is_none() {
            self.roots.mark_stale();
        }
        self.directory.remove(id);
        self.tell(News::Forgotten(id));
        self.arrivals.release(id);
        self.described.forget(id);
        self.view.released().extend(left.take_concealment());
        if let Some(channel) = self.connection.channel() {
            channel.forget_live(id);
            channel.detach_tracker(id);
            if !left.receives_live() {
                // Resubscribe, in case the node returns.
                channel.set_interest(id, true);
            }
        }
    }

    /// Drops what syncs a node with the session.
    pub(crate) fn unbind(&mut self, id: NodeId) {
        self.end_streams(id);
        self.references.forget(id);
        if let Some(node) = self.scene.get_mut(id) {
            node.unbind();
            self.scene.changed(id);
        }
    }

    /// Lets scripts read the owner of a node that is about to be forgotten.
    pub(crate) fn keep_last_owner(&self, id: NodeId) {
        if let Some((node, known)) = self.scene.alive(id).zip(self.replicated.get(id)) {
            node.handle().class().set_last_owner(Some(LastOwner {
                player: known.owner(),
                is_gift: known.is_gift(),
            }));
        }
    }

    /// Drops the data about a node that leaves the session or the view.
    pub(crate) fn forget(&mut self, id: NodeId) {
        self.inherited.remove(&id);
        self.tell(News::Forgotten(id));
        self.arrivals.release(id);
    }

    /// Subscribes to or unsubscribes from the stream of a node's owner.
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

    pub(crate) const fn simulators(&mut self) -> &mut SimulatorActivity {
        &mut self.simulators
    }

    /// The nodes without a tracker whose position is live, among the first `count` that each player
    /// owns.
    pub(crate) fn owned_movable(&self, count: usize) -> impl Iterator<Item = (NodeId, &SceneNode)> {
        let players = self.roster.players().keys();
        let owned = players.flat_map(move |player| self.replicated.owned_by(*player).take(count));
        owned
            .filter_map(|id| Some((id, self.scene.get(id)?)))
            .filter(|(_, node)| node.is_attachable())
    }

    /// Stores the new simulator of a body. `now` is local time.
    pub(crate) fn set_simulator(&mut self, id: NodeId, to: Simulator, now: Micros) {
        self.replicated.set_simulator(id, to);
        self.simulators.record_activity(to.player, now);
        self.expect_movement(id);
        if let Some(binding) = self.scene.get_mut(id).and_then(SceneNode::binding_mut) {
            binding.ownership_mut().set_simulator(to);
        }
    }

    /// Has the location of a node with a radius checked with the next report.
    pub(crate) fn expect_movement(&mut self, id: NodeId) {
        if self
            .replicated
            .get(id)
            .is_some_and(|node| node.visibility().radius_cm > 0)
        {
            self.view.moving_mut().insert(id);
        }
    }

    /// Discards all samples. Returns the nodes that show a stream.
    pub(crate) fn drop_live_data(&mut self) -> Vec<NodeId> {
        let streamed = self.streams.iter_mut().map(|stream| stream.node());
        let mut nodes: Vec<_> = streamed.collect();
        nodes.sort_unstable();
        nodes.dedup();
        self.scene.for_each_tracker(|node| {
            if let Some(tracker) = node.tracker_mut() {
                tracker.forget_remote();
            }
        });
        nodes
    }

    /// Discards another player's streams for a node.
    fn end_streams(&mut self, id: NodeId) {
        if let Some(node) = self.scene.get(id) {
            self.streams.end_node(id, node.config().properties.len());
        }
    }

    /// Whether the game plays without a session. One that is between two rooms does not, and
    /// neither does a game server.
    pub(crate) fn is_alone(&self) -> bool {
        self.connection.is_offline()
            && self.room_requests.change().is_none()
            && !game_server::has_started()
    }

    /// Whether scripts may act as the host or as the authority of unowned nodes, if this player has
    /// that role. They may not on an outdated scene: after a sleep, or on a session's remains.
    pub(crate) fn may_lead(&self) -> bool {
        if self.connection.is_offline() {
            !self.lost.remains() && !self.authored.is_restoring()
        } else {
            !self.connection.is_waking()
        }
    }

    /// Starts the session that decides what scripts do while the game is offline.
    pub(crate) fn begin_implicit(&mut self, local: LocalSession) {
        // The spawned nodes of a session that has just ended keep their ids until they are freed.
        let spawned = self
            .scene
            .iter()
            .filter_map(|(_, node)| node.spawned_with());
        let last = spawned.map(NodeId::counter).max();
        self.connection.begin_implicit(local, last.unwrap_or(0));
    }

    /// Updates the state after the server has accepted this player or resumed the session.
    pub(crate) fn joined(&mut self, joined: &Joined) {
        self.connection.joined(joined);
        if !self.connection.is_implicit() {
            self.lost = LostSession::default();
        }
        if joined.has_returned && !joined.resumed {
            let own = self
                .replicated
                .iter()
                .filter(|(_, node)| node.owner() == joined.player);
            self.inherited = own.map(|(id, _)| id).collect();
        }
        self.replicated.set_log_index(joined.log_index);
        for (id, node) in self.scene.iter_mut() {
            node.apply_authority(joined.player);
            if node.spawned_with().is_none() {
                self.built.enter(id);
            }
        }
    }

    /// Whether this player may write the confirmed properties of a bound node.
    pub(crate) fn may_write(&self, id: NodeId) -> bool {
        self.scene
            .get(id)
            .is_some_and(|node| node.is_writable_by(self.myself()))
    }

    /// Sends a proposal. Returns `None` without a session.
    pub(crate) fn propose(&mut self, proposal: Proposal) -> Option<ClientSeq> {
        self.propose_in(None, proposal)
    }

    /// Begins an operation, which is held back until the frame's writes have been found.
    pub(crate) fn begin_operation(&mut self) -> Option<Span> {
        let is_joined = self.connection.is_joined();
        let channel = self.connection.channel().filter(|_| is_joined)?;
        if channel.span().is_none() {
            self.write_order.forget_spans();
        }
        Some(channel.begin_operation())
    }

    /// The span of the last operation, if that is held back.
    pub(crate) fn span(&mut self) -> Option<Span> {
        self.connection.channel()?.span()
    }

    /// Like [`Self::propose`], for a write that precedes the operations after `span`.
    pub(crate) fn propose_in(
        &mut self,
        span: Option<Span>,
        proposal: Proposal,
    ) -> Option<ClientSeq> {
        if !self.connection.is_joined() {
            return None;
        }
        let (transaction, pending) = proposal.split();
        let me = self.connection.me();
        let values = transaction.steps.iter().flat_map(Mutation::values);
        let bytes = values.map(Value::encoded_len).sum();
        let seq = self.connection.channel()?.propose_in(span, transaction);
        self.pace.proposed(seq, bytes);
        for change in &pending.changes {
            if let OptimisticChange::Ownership(node) | OptimisticChange::Grab(node) = change {
                self.end_streams(*node);
                self.inherited.remove(node);
            } else if let OptimisticChange::Despawn(node) = change {
                self.tell(News::Despawning(*node, seq));
            }
            let node = self.scene.get_mut(change.node());
            let Some(binding) = node.and_then(SceneNode::binding_mut) else {
                continue;
            };
            match change {
                OptimisticChange::Ownership(_) | OptimisticChange::Grab(_) => {
                    binding.ownership_mut().request(seq);
                    self.scene.recheck(change.node());
                }
                OptimisticChange::Simulate(_, claim) => {
                    binding.ownership_mut().claim(seq, *claim, me)
                }
                _ => {}
            }
        }
        self.proposals.push(seq, pending);
        Some(seq)
    }

    /// Removes and returns a decided proposal, unless it is not pending.
    pub(crate) fn resolve(&mut self, seq: ClientSeq, answer: Answer) -> Option<Pending> {
        let pending = self.proposals.resolve(seq);
        self.pace.decided(synced_transport::clock::now(), seq);
        let changes = pending.as_ref().map_or(&[][..], |pending| &pending.changes);
        self.tell(News::Decided(seq, answer, changes));
        for change in changes {
            let node = self.scene.get_mut(change.node());
            if let Some(binding) = node.and_then(SceneNode::binding_mut) {
                binding.ownership_mut().resolve(seq);
            }
        }
        pending
    }

    /// Ends the session. Returns the roots of the spawned scenes, which the caller must free. The
    /// scene's own nodes remain, under local control.
    pub(crate) fn end_session(&mut self, has_lost_host: bool) -> Vec<Gd<Node>> {
        for (id, node) in self.scene.iter() {
            if node.spawned_with().is_some() {
                self.keep_last_owner(id);
            }
        }
        self.player_data.end_session();
        self.arrivals.release_all();
        self.directory.forget_departed();
        let spawned = self
            .replicated
            .iter()
            .filter(|(_, node)| node.scene().is_some());
        let mut roots = Vec::from_iter(spawned.filter_map(|(id, _)| self.directory.root(id)));
        roots.extend(self.hooks().end_session(self, has_lost_host));
        for (_, node) in self.scene.iter_mut() {
            node.unbind();
            *node.targets_mut() = None;
            node.apply_authority(PlayerId::SERVER);
            if let Some(tracker) = node.tracker_mut() {
                tracker.stop();
            }
            if node.is_alive() {
                // The ids of the next session belong to other players.
                let mut audience = node.handle().class().audience();
                audience.players.clear();
                node.handle().class().show_audience(audience);
            }
        }
        self.streams.clear();
        self.scene.all_changed();
        self.simulators = SimulatorActivity::default();
        if !self.connection.is_implicit() {
            self.peer().end_session();
        }
        self.inbox = MessageQueue::default();
        self.link = LinkMeter::default();
        self.connection.end();
        self.clock.begin(Micros::ZERO);
        self.roster = SessionRoster::default();
        self.levels = LevelState::default();
        (self.pace, self.built) = Default::default();
        self.inherited.clear();
        self.view.end_session();
        self.replicated = ReplicatedNodes::default();
        self.references = NodeReferences::default();
        self.former_paths = FormerPaths::default();
        self.scene.snapshots_mut().clear();
        self.spawns.returned().clear();
        self.detached.clear();
        self.awaits_updates = false;
        self.described = DescribedScenes::default();
        self.authored
            .chores()
            .retain(|chore| !matches!(chore, Chore::Begin | Chore::Record(_)));
        roots
    }
}
