//! The attachments that this game shows, and what it has done to their nodes.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, VecDeque, hash_map::Entry},
    rc::Rc,
};

use godot::prelude::*;
use synced_physics::{AttachmentState, Blend, HoldEvent, Role};
use synced_protocol::{
    attachment::{Attachment, HolderKind, MAX_ATTACHMENT_DEPTH, Mount},
    id::{NodeId, PlayerId},
    mutation::ParentRef,
    time::Micros,
};
use synced_scene::{ReplicatedNodes, visits};

use super::travelers::HolderKey;
use crate::engine::{joints::Dragged, sleepers::Sleepers, transform_listener::TransformListener};

/// The number of other players' actions that can wait for the end of a frame.
const ACTIONS_MAX: usize = 256;

/// A mount, with its holder in this game.
#[derive(Debug, Clone)]
pub(crate) struct Holder {
    pub mount: Mount,
    /// Whether this player has made the mount.
    pub is_own: bool,
    /// Whether the holder is a socket whose filter has refused the node in this game.
    pub is_filtered: bool,
    /// `None` if this game lacks the holder. The node may have been freed, and only an `Rc` can be
    /// cloned then.
    pub node: Option<Rc<Gd<Node3D>>>,
    /// The mount's second hand, likewise.
    pub second_hand: Option<Rc<Gd<Node3D>>>,
}

impl Holder {
    /// The holder, while it is in the tree.
    pub(crate) fn frame(&self) -> Option<&Gd<Node3D>> {
        self.node.as_deref().filter(is_in_tree)
    }

    /// The second hand, while it is in the tree.
    pub(crate) fn second_frame(&self) -> Option<&Gd<Node3D>> {
        self.second_hand.as_deref().filter(is_in_tree)
    }

    /// Whether the two differ at most in their offsets.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        let key = |holder: &Self| {
            (
                holder.mount.kind,
                (holder.mount.is_hand() && !holder.is_own).then_some(holder.mount.player),
                [&holder.node, &holder.second_hand]
                    .map(|node| node.as_deref().map(Gd::instance_id_unchecked)),
            )
        };
        key(self) == key(other)
    }
}

/// The instance of an attached node.
#[derive(Debug)]
pub(crate) struct Mounted {
    pub root: Gd<Node3D>,
    pub role: Role,
    /// Whether a toolkit has dropped the node, which may still get another holder in this frame.
    pub is_dropped: bool,
    /// The local transform in the last physics tick, if the node is in a socket.
    pub in_last_tick: Option<Transform3D>,
    /// The holder and the partner. Empty while the node returns to its confirmed pose.
    pub holders: Vec<Holder>,
    pub blend: Blend,
    /// The global scale when the node was attached.
    pub scale: Vector3,
    /// Whether the node turns with its holder. It does not if its rotation is not synced.
    pub turns: bool,
    /// The bodies that carry the node, and therefore do not collide with it.
    pub ignored: Vec<Rid>,
    pub dragged: Dragged,
    pub sleepers: Sleepers,
    /// The number of frames since the node has last been moved or changed.
    pub still_frames: u8,
    /// Reports a movement of the holder while the node rests.
    pub listener: Option<TransformListener>,
    /// Whether the node belongs at its confirmed pose when the attachment ends.
    pub has_final_pose: bool,
    /// Finds this player's holder again after a journey.
    pub key: Option<HolderKey>,
}

impl Mounted {
    fn anchor(&self) -> Option<NodeId> {
        Some(self.holders.first()?.mount.holder.anchor)
    }
}

/// A change of holders that the game has yet to be told of.
#[derive(Debug)]
pub(crate) struct HolderChange {
    pub id: NodeId,
    /// The node may have been freed.
    pub root: Gd<Node3D>,
    pub before: Vec<Holder>,
    pub now: Vec<Holder>,
    /// Whether this player has asked for the change.
    pub is_requested: bool,
}

impl HolderChange {
    fn is_parked(&self) -> bool {
        let is_away = |node: &Gd<Node3D>| node.is_instance_valid() && !node.is_inside_tree();
        is_away(&self.root)
            && self.before.iter().all(|holder| {
                !holder.mount.is_hand() && holder.node.as_deref().is_some_and(is_away)
            })
    }

    pub(crate) fn added(&self) -> impl Iterator<Item = &Holder> {
        self.now
            .iter()
            .filter(|holder| !self.before.iter().any(|old| old.is_same(holder)))
    }

    pub(crate) fn removed(&self) -> impl Iterator<Item = &Holder> {
        self.before
            .iter()
            .filter(|holder| !self.now.iter().any(|new| new.is_same(holder)))
    }
}

/// The hit by which a body is foreseen to stick.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Hit {
    /// The local time at which the body falls off.
    pub until: Micros,
    pub is_confirmed: bool,
}

/// All nodes that are attached, or about to be.
#[derive(Debug, Default)]
pub(crate) struct Attachments {
    states: BTreeMap<NodeId, AttachmentState>,
    /// The nodes with an instance that does not rest, or with an unfinished change. Passes visit
    /// only these, because a level can have thousands of others.
    active: BTreeSet<NodeId>,
    /// The nodes that are shown in each socket. It has two while this player's request is losing.
    contents: HashMap<ParentRef, Vec<NodeId>>,
    mounted: BTreeMap<NodeId, Mounted>,
    /// Each mounted node, after the synced node of its first holder.
    by_holder: BTreeSet<(NodeId, NodeId)>,
    /// The number of mounted nodes that are not active.
    resting: usize,
    /// The active ones among the mounted nodes, holders first. Outdated unless `is_sorted`.
    order: Vec<NodeId>,
    is_sorted: bool,
    changes: BTreeMap<(NodeId, InstanceId), HolderChange>,
    /// The movable nodes that were bound in this frame, and whether this game has created each.
    bound: BTreeMap<NodeId, bool>,
    /// Whether the action of a node in another player's hand was pressed or released.
    actions: VecDeque<(NodeId, bool)>,
    hits: BTreeMap<NodeId, Hit>,
}

impl Attachments {
    /// The method of the calls that report [actions](Self::add_action).
    pub(crate) const ACTION: &str = "_synced_action";

    pub(crate) fn get(&self, id: NodeId) -> Option<&AttachmentState> {
        visits::add(1);
        self.states.get(&id)
    }

    pub(crate) fn get_mut(&mut self, id: NodeId) -> Option<&mut AttachmentState> {
        self.activate(id);
        self.states.get_mut(&id)
    }

    pub(crate) fn entry(&mut self, id: NodeId) -> &mut AttachmentState {
        self.activate(id);
        self.active.insert(id);
        self.states.entry(id).or_default()
    }

    /// Returns the active node after `last`. Scripts can change the list between two calls.
    pub(crate) fn next(&self, last: Option<NodeId>) -> Option<NodeId> {
        let from = last.map_or(Some(0), |last| last.0.checked_add(1))?;
        self.active.range(NodeId(from)..).next().copied()
    }

    /// Lets the passes visit a node again if it is attached, and likewise what rests on it.
    pub(crate) fn activate(&mut self, id: NodeId) {
        if self.states.contains_key(&id)
            && self.active.insert(id)
            && let Some(mounted) = self.mounted.get_mut(&id)
        {
            (mounted.still_frames, self.is_sorted) = (0, false);
            self.resting -= 1;
            self.activate_contents(id);
        }
    }

    fn activate_contents(&mut self, holder: NodeId) {
        let contents = Vec::from_iter(self.mounted_on(holder));
        contents.into_iter().for_each(|id| self.activate(id));
    }

    /// Leaves a mounted node out of the passes until it is [activated](Self::activate).
    pub(crate) fn rest(&mut self, id: NodeId) {
        if self.mounted.contains_key(&id) && self.active.remove(&id) {
            (self.resting, self.is_sorted) = (self.resting + 1, false);
        }
    }

    pub(crate) const fn has_resting(&self) -> bool {
        self.resting > 0
    }

    /// Updates what a node shows with `advance`, which returns whether that has changed.
    pub(crate) fn show(
        &mut self,
        id: NodeId,
        advance: impl FnOnce(&mut AttachmentState) -> bool,
    ) -> bool {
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
    pub(crate) fn deactivate_if_idle(&mut self, id: NodeId, has_instance: bool) {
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

    pub(crate) fn shown(&self, id: NodeId) -> Option<&Attachment> {
        self.get(id)?.shown()
    }

    /// The attachments of all nodes that have an instance.
    pub(crate) fn all_shown(&self) -> impl Iterator<Item = (NodeId, &Attachment)> {
        let resting = self.mounted.keys().filter(|id| !self.active.contains(id));
        self.active_shown()
            .chain(resting.filter_map(|id| Some((*id, self.shown(*id)?))))
    }

    /// The attachments of the active nodes, which include all that a player holds or wears.
    pub(crate) fn active_shown(&self) -> impl Iterator<Item = (NodeId, &Attachment)> {
        self.active
            .iter()
            .filter_map(|id| Some((*id, self.shown(*id)?)))
    }

    /// Whether this player's hand has a node, by a granted or an undecided grab.
    pub(crate) fn is_in_hand(&self, id: NodeId) -> bool {
        self.get(id).is_some_and(AttachmentState::is_in_hand)
    }

    /// Takes the next event of any of this player's holds.
    pub(crate) fn next_event(&mut self) -> Option<(NodeId, HoldEvent)> {
        let mut active = self.active.iter();
        active.find_map(|id| Some((*id, self.states.get_mut(id)?.poll()?)))
    }

    pub(crate) fn content_of(&self, socket: &ParentRef) -> Option<NodeId> {
        let contents = self.contents.get(socket)?.iter().copied();
        contents.min_by_key(|id| (!self.mounted.contains_key(id), *id))
    }

    /// Returns the attachments with which a node moves, beginning with the nearest.
    pub(crate) fn chain<'a>(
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
    pub(crate) fn pull(&mut self, nodes: &mut ReplicatedNodes, at: Micros) {
        while let Some(id) = nodes.next_reattached() {
            let confirmed = nodes.get(id).and_then(|node| node.attachment()).cloned();
            if let Some(mounted) = self.mounted.get_mut(&id).filter(|_| confirmed.is_some()) {
                mounted.has_final_pose = false;
            }
            self.entry(id).confirm(confirmed, at);
        }
    }

    /// See [`AttachmentState::holder_restarted`].
    pub(crate) fn holder_restarted(&mut self, player: PlayerId) {
        for id in &self.active {
            self.states
                .entry(*id)
                .and_modify(|state| state.holder_restarted(player));
        }
    }

    /// Hands the hold of an authored node over to the scene that replaces it.
    pub(crate) fn rename(&mut self, former: NodeId, id: NodeId) {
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
        let changes = Vec::from_iter(self.changes.extract_if(.., |key, _| key.0 == former));
        for ((_, root), change) in changes {
            self.changes
                .insert((id, root), HolderChange { id, ..change });
        }
    }

    /// Records that a movable node was bound, and whether its state comes from this game.
    pub(crate) fn bound(&mut self, id: NodeId, is_created: bool, nodes: &ReplicatedNodes) {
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

    pub(crate) fn is_created(&self, id: NodeId) -> bool {
        self.bound.get(&id) == Some(&true)
    }

    pub(crate) fn just_bound(&self) -> impl Iterator<Item = NodeId> {
        self.bound.keys().copied()
    }

    /// Whether any node is about to change its holder.
    pub(crate) fn has_due(&self) -> bool {
        self.active
            .iter()
            .filter_map(|id| self.get(*id))
            .any(AttachmentState::is_due)
    }

    pub(crate) fn end_frame(&mut self) {
        self.bound.clear();
        self.actions.clear();
    }

    /// Keeps the scene nodes in this player's hands for the next session. A game that `keeps_scene`
    /// keeps the contents of sockets too.
    pub(crate) fn end_session(&mut self, me: PlayerId, keeps_scene: bool) {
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
    pub(crate) fn drop_provisional(&mut self) {
        let states = self.states.values_mut();
        states
            .filter(|state| state.is_provisional())
            .for_each(|state| state.reset(None));
    }

    /// Shows a body as stuck, unless it has a holder.
    pub(crate) fn foresee(&mut self, id: NodeId, attachment: Attachment, hit: Hit) {
        self.entry(id).foresee(Some(attachment));
        self.hits.insert(id, hit);
    }

    /// Forgets the hits that are settled or overdue at the local time `now`. Returns the confirmed
    /// ones, which the log has yet to attach.
    pub(crate) fn confirmed_hits(&mut self, now: Micros) -> Vec<(NodeId, Attachment)> {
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

    pub(crate) fn add_action(&mut self, id: NodeId, is_pressed: bool) {
        if self.actions.len() < ACTIONS_MAX {
            self.actions.push_back((id, is_pressed));
        }
    }

    pub(crate) fn take_actions(&mut self) -> VecDeque<(NodeId, bool)> {
        std::mem::take(&mut self.actions)
    }
}

// The instances.
impl Attachments {
    pub(crate) fn mounted(&self, id: NodeId) -> Option<&Mounted> {
        self.mounted.get(&id)
    }

    pub(crate) fn mounted_mut(&mut self, id: NodeId) -> Option<&mut Mounted> {
        self.mounted.get_mut(&id)
    }

    /// The mounted nodes that do not rest, in no particular order.
    pub(crate) fn active_mounted(&self) -> impl Iterator<Item = (NodeId, &Mounted)> {
        let active = self.active.iter();
        active.filter_map(|id| Some((*id, self.mounted.get(id)?)))
    }

    /// The mounted nodes whose first holder belongs to a synced node.
    pub(crate) fn mounted_on(&self, holder: NodeId) -> impl Iterator<Item = NodeId> {
        let pairs = (holder, NodeId(0))..=(holder, NodeId(u64::MAX));
        self.by_holder.range(pairs).map(|(_, id)| *id)
    }

    pub(crate) fn set_dropped(&mut self, id: NodeId, is_dropped: bool) {
        self.activate(id);
        if let Some(mounted) = self.mounted_mut(id) {
            mounted.is_dropped = is_dropped;
        }
    }

    pub(crate) fn take_mounted(&mut self, id: NodeId) -> Option<Mounted> {
        self.activate(id);
        self.is_sorted = false;
        let mounted = self.mounted.remove(&id)?;
        if let Some(anchor) = mounted.anchor() {
            self.by_holder.remove(&(anchor, id));
        }
        Some(mounted)
    }

    pub(crate) fn put_mounted(&mut self, id: NodeId, mounted: Mounted) {
        self.take_mounted(id);
        self.entry(id);
        self.by_holder
            .extend(mounted.anchor().map(|anchor| (anchor, id)));
        self.mounted.insert(id, mounted);
        self.activate_contents(id);
    }

    /// Orders the active instances if they have changed. Returns whether they have.
    pub(crate) fn sort(&mut self, nodes: &ReplicatedNodes) -> bool {
        let is_due = !std::mem::replace(&mut self.is_sorted, true);
        if is_due {
            let mut order: Vec<_> = self.active_mounted().map(|(id, _)| id).collect();
            order.sort_by_cached_key(|id| self.chain(*id, nodes).count());
            self.order = order;
        }
        is_due
    }

    /// Returns a node by its position in the order of placement, unless that is outdated.
    pub(crate) fn nth(&self, index: usize) -> Option<NodeId> {
        self.order.get(index).copied().filter(|_| self.is_sorted)
    }

    /// Queues the net change of an instance, unless only offsets differ.
    pub(crate) fn announce(&mut self, mut change: HolderChange) {
        let key = (change.id, change.root.instance_id_unchecked());
        if let Some(earlier) = self.changes.remove(&key) {
            change.before = earlier.before;
            change.is_requested |= earlier.is_requested;
        }
        if change.added().chain(change.removed()).next().is_some() {
            self.changes.insert(key, change);
        }
    }

    /// Returns the changes to announce. One of a parked node waits, and its return may undo it.
    pub(crate) fn take_changes(&mut self) -> Vec<HolderChange> {
        self.changes
            .extract_if(.., |_, change| !change.is_parked())
            .map(|(_, change)| change)
            .collect()
    }
}

fn socket_of(held: &Attachment) -> Option<&ParentRef> {
    (held.mount.kind == HolderKind::Socket).then_some(&held.mount.holder)
}

fn is_in_tree(node: &&Gd<Node3D>) -> bool {
    node.is_instance_valid() && node.is_inside_tree()
}
