//! The attachments that one game shows, and the nodes among them that its passes visit.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque, hash_map::Entry};

use synced_physics::{AttachmentState, HoldEvent};
use synced_protocol::{
    attachment::{Attachment, HolderKind, MAX_ATTACHMENT_DEPTH},
    id::{NodeId, PlayerId},
    mutation::ParentRef,
    time::Micros,
};

use crate::{replicated::ReplicatedNodes, visits};

/// The number of other players' actions that can wait for the end of a frame.
const ACTIONS_MAX: usize = 256;

/// What a game keeps about the instance of an attached node.
pub trait MountedNode {
    /// The synced node of its first holder.
    fn anchor(&self) -> Option<NodeId>;
    /// The node has rested, and is visited again.
    fn wake(mounted: &mut Self);
    /// The log has another attachment for the node.
    fn reattach(mounted: &mut Self);
}

/// The hit by which a body is foreseen to stick.
#[derive(Debug, Clone, Copy)]
pub struct Hit {
    /// The local time at which the body falls off.
    pub until: Micros,
    /// Whether the log has the contact.
    pub is_confirmed: bool,
}

/// All nodes that are attached, or about to be.
#[derive(Debug)]
pub struct Attachments<M> {
    states: BTreeMap<NodeId, AttachmentState>,
    /// The nodes with an instance that does not rest, or with an unfinished change. Passes visit
    /// only these, because a level can have thousands of others.
    active: BTreeSet<NodeId>,
    /// The nodes that are shown in each socket. It has two while this player's request is losing.
    contents: HashMap<ParentRef, Vec<NodeId>>,
    mounted: BTreeMap<NodeId, M>,
    /// Each mounted node, after the synced node of its first holder.
    by_holder: BTreeSet<(NodeId, NodeId)>,
    /// The number of mounted nodes that are not active.
    resting: usize,
    /// The active ones among the mounted nodes, holders first. Outdated unless `is_sorted`.
    order: Vec<NodeId>,
    is_sorted: bool,
    /// The movable nodes that were bound in this frame, and whether this game has created each.
    bound: BTreeMap<NodeId, bool>,
    /// Whether the action of a node in another player's hand was pressed or released.
    actions: VecDeque<(NodeId, bool)>,
    hits: BTreeMap<NodeId, Hit>,
}

impl<M> Default for Attachments<M> {
    fn default() -> Self {
        Self {
            states: BTreeMap::new(),
            active: BTreeSet::new(),
            contents: HashMap::new(),
            mounted: BTreeMap::new(),
            by_holder: BTreeSet::new(),
            resting: 0,
            order: Vec::new(),
            is_sorted: false,
            bound: BTreeMap::new(),
            actions: VecDeque::new(),
            hits: BTreeMap::new(),
        }
    }
}

impl<M: MountedNode> Attachments<M> {
    /// A node's state machine, if it is attached or about to be.
    pub fn get(&self, id: NodeId) -> Option<&AttachmentState> {
        visits::add(1);
        self.states.get(&id)
    }

    /// Like [`Self::get`], and activates the node.
    pub fn get_mut(&mut self, id: NodeId) -> Option<&mut AttachmentState> {
        self.activate(id);
        self.states.get_mut(&id)
    }

    /// Like [`Self::get_mut`], and creates a missing state machine.
    pub fn entry(&mut self, id: NodeId) -> &mut AttachmentState {
        self.activate(id);
        self.active.insert(id);
        self.states.entry(id).or_default()
    }

    /// Returns the active node after `last`. Scripts can change the list between two calls.
    pub fn next(&self, last: Option<NodeId>) -> Option<NodeId> {
        let from = last.map_or(Some(0), |last| last.0.checked_add(1))?;
        self.active.range(NodeId(from)..).next().copied()
    }

    /// Lets the passes visit a node again if it is attached, and likewise what rests on it.
    pub fn activate(&mut self, id: NodeId) {
        if self.states.contains_key(&id)
            && self.active.insert(id)
            && let Some(mounted) = self.mounted.get_mut(&id)
        {
            M::wake(mounted);
            self.is_sorted = false;
            self.resting -= 1;
            self.activate_contents(id);
        }
    }

    fn activate_contents(&mut self, holder: NodeId) {
        let contents = Vec::from_iter(self.mounted_on(holder));
        contents.into_iter().for_each(|id| self.activate(id));
    }

    /// Leaves a mounted node out of the passes until it is [activated](Self::activate).
    pub fn rest(&mut self, id: NodeId) {
        if self.mounted.contains_key(&id) && self.active.remove(&id) {
            (self.resting, self.is_sorted) = (self.resting + 1, false);
        }
    }

    /// Whether any node [rests](Self::rest).
    pub const fn has_resting(&self) -> bool {
        self.resting > 0
    }

    /// Updates what a node shows with `advance`, which returns whether that has changed.
    pub fn show(&mut self, id: NodeId, advance: impl FnOnce(&mut AttachmentState) -> bool) -> bool {
        let before = self.shown(id).and_then(socket_of).cloned();
        let has_changed = self.get_mut(id).is_some_and(advance);
        if has_changed {
            self.leave_socket(id, before);
            self.enter_socket(id);
        }
        has_changed
    }

    fn enter_socket(&mut self, id: NodeId) {
        if let Some(socket) = self.shown(id).and_then(socket_of).cloned() {
            self.contents.entry(socket).or_default().push(id);
        }
    }

    fn leave_socket(&mut self, id: NodeId, socket: Option<ParentRef>) {
        if let Some(Entry::Occupied(mut contents)) =
            socket.map(|socket| self.contents.entry(socket))
        {
            contents.get_mut().retain(|content| *content != id);
            if contents.get().is_empty() {
                contents.remove();
            }
        }
    }

    /// Takes a node out of the passes if they have nothing left to do for it.
    pub fn deactivate_if_idle(&mut self, id: NodeId, has_instance: bool) {
        let Some(state) = self
            .states
            .get(&id)
            .filter(|_| !self.mounted.contains_key(&id))
        else {
            return;
        };
        let is_own = state.is_pending() || state.is_in_hand() || state.has_events();
        if state.is_idle() {
            self.active.remove(&id);
            self.states.remove(&id);
        } else if !(has_instance || is_own || state.is_due()) {
            self.active.remove(&id);
        }
    }

    /// The attachment that this game shows.
    pub fn shown(&self, id: NodeId) -> Option<&Attachment> {
        self.get(id)?.shown()
    }

    /// The attachments of all nodes that have an instance.
    pub fn all_shown(&self) -> impl Iterator<Item = (NodeId, &Attachment)> {
        let resting = self.mounted.keys().filter(|id| !self.active.contains(id));
        self.active_shown()
            .chain(resting.filter_map(|id| Some((*id, self.shown(*id)?))))
    }

    /// The attachments of the active nodes, which include all that a player holds or wears.
    pub fn active_shown(&self) -> impl Iterator<Item = (NodeId, &Attachment)> {
        self.active
            .iter()
            .filter_map(|id| Some((*id, self.shown(*id)?)))
    }

    /// Whether this player's hand has a node, by a granted or an undecided grab.
    pub fn is_in_hand(&self, id: NodeId) -> bool {
        self.get(id).is_some_and(AttachmentState::is_in_hand)
    }

    /// Takes the next event of any of this player's holds.
    pub fn next_event(&mut self) -> Option<(NodeId, HoldEvent)> {
        let mut active = self.active.iter();
        active.find_map(|id| Some((*id, self.states.get_mut(id)?.poll()?)))
    }

    /// The node that is shown in a socket.
    pub fn content_of(&self, socket: &ParentRef) -> Option<NodeId> {
        let contents = self.contents.get(socket)?.iter().copied();
        contents.min_by_key(|id| (!self.mounted.contains_key(id), *id))
    }

    /// Returns the attachments with which a node moves, beginning with the nearest.
    pub fn chain<'a>(
        &'a self,
        id: NodeId,
        nodes: &'a ReplicatedNodes,
    ) -> impl Iterator<Item = (NodeId, &'a Attachment)> {
        let nearest = move |id| {
            let mut lineage = std::iter::once(id)
                .chain(nodes.ancestry(id).map(|node| node.spawn().parent.anchor));
            lineage.find_map(|id| Some((id, self.shown(id)?)))
        };
        std::iter::successors(nearest(id), move |(_, held)| {
            nearest(held.mount.holder.anchor)
        })
        .take(2 * MAX_ATTACHMENT_DEPTH)
    }

    /// Takes over the log's changes, which were committed at about the session time `at`.
    pub fn pull(&mut self, nodes: &mut ReplicatedNodes, at: Micros) {
        while let Some(id) = nodes.next_reattached() {
            let confirmed = nodes.get(id).and_then(|node| node.attachment()).cloned();
            if let Some(mounted) = self.mounted.get_mut(&id).filter(|_| confirmed.is_some()) {
                M::reattach(mounted);
            }
            self.entry(id).confirm(confirmed, at);
        }
    }

    /// See [`AttachmentState::holder_restarted`].
    pub fn holder_restarted(&mut self, player: PlayerId) {
        for id in &self.active {
            self.states
                .entry(*id)
                .and_modify(|state| state.holder_restarted(player));
        }
    }

    /// Hands the hold of an authored node over to the scene that replaces it.
    pub fn rename(&mut self, former: NodeId, id: NodeId) {
        self.activate(former);
        let mounted = self.take_mounted(former);
        if let Some(state) = self.states.remove(&former) {
            self.active.remove(&former);
            self.leave_socket(former, state.shown().and_then(socket_of).cloned());
            self.leave_socket(id, self.shown(id).and_then(socket_of).cloned());
            *self.entry(id) = state;
            self.enter_socket(id);
        }
        if let Some(mounted) = mounted {
            self.put_mounted(id, mounted);
        }
    }

    /// Records that a movable node was bound, and whether its state comes from this game.
    pub fn bound(&mut self, id: NodeId, is_created: bool, nodes: &ReplicatedNodes) {
        self.bound.insert(id, is_created);
        self.activate(id);
        if !is_created && self.get(id).is_some_and(AttachmentState::is_provisional) {
            self.entry(id).reset(None);
            self.entry(id).confirm(
                nodes.get(id).and_then(|node| node.attachment()).cloned(),
                Micros::ZERO,
            );
        }
    }

    /// Whether this game has created a node that was [bound](Self::bound) in this frame.
    pub fn is_created(&self, id: NodeId) -> bool {
        self.bound.get(&id) == Some(&true)
    }

    /// The nodes that were [bound](Self::bound) in this frame.
    pub fn just_bound(&self) -> impl Iterator<Item = NodeId> {
        self.bound.keys().copied()
    }

    /// Whether any node is about to change its holder.
    pub fn has_due(&self) -> bool {
        self.active
            .iter()
            .filter_map(|id| self.get(*id))
            .any(AttachmentState::is_due)
    }

    /// Forgets what was recorded for this frame.
    pub fn end_frame(&mut self) {
        self.bound.clear();
        self.actions.clear();
    }

    /// Keeps the scene nodes in this player's hands for the next session. A game that `keeps_scene`
    /// keeps the contents of sockets too.
    pub fn end_session(&mut self, me: PlayerId, keeps_scene: bool) {
        let is_authored = |id: NodeId| id == NodeId::ROOT || id.is_derived() && !id.is_part();
        self.active.extend(self.states.keys());
        (self.resting, self.is_sorted) = (0, false);
        for (&id, state) in &mut self.states {
            let kept = state.shown().and_then(|held| {
                let mount = held.hand_of(me).or(Some(&held.mount)
                    .filter(|mount| keeps_scene && (mount.player == me || !mount.needs_owner())))?;
                (self.mounted.contains_key(&id)
                    && is_authored(id)
                    && is_authored(mount.holder.anchor))
                .then(|| Attachment {
                    mount: mount.clone(),
                    partner: None,
                    ..*held
                })
            });
            state.reset(kept);
        }
    }

    /// Detaches the nodes that were kept in their sockets for the next session.
    pub fn drop_provisional(&mut self) {
        let states = self.states.values_mut();
        states
            .filter(|state| state.is_provisional())
            .for_each(|state| state.reset(None));
    }

    /// Shows a body as stuck, unless it has a holder.
    pub fn foresee(&mut self, id: NodeId, attachment: Attachment, hit: Hit) {
        self.entry(id).foresee(Some(attachment));
        self.hits.insert(id, hit);
    }

    /// Forgets the hits that are settled or overdue at the local time `now`. Returns the confirmed
    /// ones, which the log has yet to attach.
    pub fn confirmed_hits(&mut self, now: Micros) -> Vec<(NodeId, Attachment)> {
        let mut confirmed = Vec::new();
        self.hits.retain(|id, hit| {
            let Some(state) = self.states.get_mut(id) else {
                return false;
            };
            if now >= hit.until {
                state.foresee(None);
            }
            confirmed.extend(
                state
                    .foreseen()
                    .filter(|_| hit.is_confirmed)
                    .map(|held| (*id, held.clone())),
            );
            state.foreseen().is_some()
        });
        confirmed
    }

    /// Records that another player has pressed or released the action of a held node.
    pub fn add_action(&mut self, id: NodeId, is_pressed: bool) {
        if self.actions.len() < ACTIONS_MAX {
            self.actions.push_back((id, is_pressed));
        }
    }

    /// Returns the [actions](Self::add_action) of this frame, in their order.
    pub fn take_actions(&mut self) -> VecDeque<(NodeId, bool)> {
        std::mem::take(&mut self.actions)
    }
}

// The instances.
impl<M: MountedNode> Attachments<M> {
    /// The instance of an attached node.
    pub fn mounted(&self, id: NodeId) -> Option<&M> {
        self.mounted.get(&id)
    }

    /// Like [`Self::mounted`]. The holder must not be changed.
    pub fn mounted_mut(&mut self, id: NodeId) -> Option<&mut M> {
        self.mounted.get_mut(&id)
    }

    /// The mounted nodes that do not rest, in no particular order.
    pub fn active_mounted(&self) -> impl Iterator<Item = (NodeId, &M)> {
        let active = self.active.iter();
        active.filter_map(|id| Some((*id, self.mounted.get(id)?)))
    }

    /// The mounted nodes whose first holder belongs to a synced node.
    pub fn mounted_on(&self, holder: NodeId) -> impl Iterator<Item = NodeId> {
        let pairs = (holder, NodeId(0))..=(holder, NodeId(u64::MAX));
        self.by_holder.range(pairs).map(|(_, id)| *id)
    }

    /// Removes the instance of a node, and activates the node.
    pub fn take_mounted(&mut self, id: NodeId) -> Option<M> {
        self.activate(id);
        self.is_sorted = false;
        let mounted = self.mounted.remove(&id)?;
        if let Some(anchor) = mounted.anchor() {
            self.by_holder.remove(&(anchor, id));
        }
        Some(mounted)
    }

    /// Adds or replaces the instance of a node.
    pub fn put_mounted(&mut self, id: NodeId, mounted: M) {
        self.take_mounted(id);
        self.entry(id);
        self.by_holder
            .extend(mounted.anchor().map(|anchor| (anchor, id)));
        self.mounted.insert(id, mounted);
        self.activate_contents(id);
    }

    /// Orders the active instances if they have changed. Returns whether they have.
    pub fn sort(&mut self, nodes: &ReplicatedNodes) -> bool {
        let is_due = !std::mem::replace(&mut self.is_sorted, true);
        if is_due {
            let mut order: Vec<_> = self.active_mounted().map(|(id, _)| id).collect();
            order.sort_by_cached_key(|id| self.chain(*id, nodes).count());
            self.order = order;
        }
        is_due
    }

    /// Returns a node by its position in the order of placement, unless that is outdated.
    pub fn nth(&self, index: usize) -> Option<NodeId> {
        self.order.get(index).copied().filter(|_| self.is_sorted)
    }
}

fn socket_of(held: &Attachment) -> Option<&ParentRef> {
    (held.mount.kind == HolderKind::Socket).then_some(&held.mount.holder)
}
