//! The one table of the nodes' states. Its queues are derived from the transitions.

use std::{
    collections::{BTreeSet, VecDeque},
    mem,
    ops::Bound,
};

use synced_protocol::{id::NodeId, mutation::Spawn, time::Micros};

use crate::{
    engine::{Departure, Home, Tree},
    node_map::NodeMap,
    turns::Turns,
};

/// What a node without an instance waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Needs {
    /// Only the time to create one.
    Turn,
    /// Its parent, its spawner or a search. It is tried again after each change of either tree.
    Place,
}

/// How far the update of an outdated node has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum UpdateStage {
    /// The host has until this local time to update the node.
    Awaited(Micros),
    /// The host has not updated the node in time.
    Overdue,
    /// This player has proposed the update.
    Proposed,
    /// This player's proposal is decided. It is not repeated, whatever its result.
    Decided,
}

/// The state of one node. An authored node of a closed level has none.
#[derive(Debug)]
pub(super) enum Life<O> {
    /// The session has the node, and the tree lacks it.
    Missing(Needs),
    /// The instance is kept outside the tree, because its parent is in no open level.
    Parked { root: O, home: Option<Box<Home>> },
    /// The instance has left the tree, for a cause that is not known yet.
    Departed { traveler: Option<O> },
    /// The instance is in the tree, and not synced yet.
    Opening,
    /// The instance is not synced until its declaration is decided.
    Proposed,
    /// The instance is not synced until the host has updated the node's settings.
    Outdated,
    /// The instance is synced. Without its parent, it stays where it is.
    Bound { has_parent: bool },
    /// This player has proposed the end of the node's round. An instance belongs to the next one.
    Ending {
        successor: Option<Box<Spawn>>,
        parked: Option<O>,
    },
    /// The instance still shows a round that has ended.
    Ended,
    /// The instance is outside the view. If the session may lack the node, that `is_doubted`.
    Hidden {
        is_doubted: bool,
        expected_since: Option<Micros>,
    },
    /// The node was despawned or freed. Its instance may stay until the end of the frame.
    Gone(Option<Box<Home>>),
    /// A despawned authored node is about to be restored.
    Returning(Box<Home>),
}

/// When an unbound instance is next looked at.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Turn {
    /// Only after another event.
    None,
    /// At the end of this frame.
    Queued,
    /// When the frames' budget allows.
    Deferred,
    /// In every frame, until what it waits for has happened.
    Polled,
}

#[derive(Debug)]
struct Entry<O> {
    life: Life<O>,
    turn: Turn,
    /// Whether the instance was moved out of a freed ancestor, which the session has yet to decide.
    is_rescued: bool,
    update: Option<UpdateStage>,
    /// Where a missing authored node is restored if its round ends before it is found.
    home: Option<Box<Home>>,
}

/// The indexes that list an entry.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
struct Listing {
    is_due: bool,
    is_blocked: bool,
    is_polled: bool,
    is_outside: bool,
    is_doubted: bool,
    is_returning: bool,
    is_hidden: bool,
    is_unsettled: bool,
    is_waiting: bool,
    is_updating: bool,
}

impl<O> Entry<O> {
    fn listing(&self) -> Listing {
        let life = &self.life;
        let is_awaited = matches!(
            self.update,
            Some(UpdateStage::Awaited(_) | UpdateStage::Overdue)
        );
        Listing {
            is_due: matches!(life, Life::Missing(Needs::Turn)),
            is_blocked: matches!(life, Life::Missing(Needs::Place)),
            is_polled: self.turn == Turn::Polled
                || is_awaited
                || matches!(
                    life,
                    Life::Parked { .. } | Life::Bound { has_parent: false } | Life::Ended
                ),
            is_outside: life.outside_root().is_some(),
            is_doubted: matches!(
                life,
                Life::Hidden {
                    is_doubted: true,
                    ..
                }
            ),
            is_returning: matches!(life, Life::Returning(_)),
            is_hidden: matches!(life, Life::Hidden { .. }),
            is_unsettled: matches!(life, Life::Ending { .. } | Life::Ended),
            is_waiting: matches!(self.turn, Turn::Queued | Turn::Deferred),
            is_updating: self.update == Some(UpdateStage::Proposed),
        }
    }
}

impl<O> Life<O> {
    /// The root that the game keeps outside the tree, or may keep.
    pub(super) const fn outside_root(&self) -> Option<&O> {
        match self {
            Self::Parked { root, .. } => Some(root),
            Self::Ending { parked: root, .. } | Self::Departed { traveler: root } => root.as_ref(),
            _ => None,
        }
    }

    /// Whether an instance in this state may wait for a [`Turn`].
    const fn takes_turns(&self) -> bool {
        matches!(
            self,
            Self::Opening
                | Self::Ending {
                    successor: None,
                    ..
                }
        )
    }
}

/// The state of each node in one game. Only [`handle`](super::handle) and [`poll`](super::poll)
/// change it.
#[derive(Debug)]
pub struct Lives<T: Tree> {
    entries: NodeMap<Entry<T::Object>>,
    /// The nodes with [`Turn::Queued`] and [`Turn::Deferred`], in order. Both may list others too.
    queued: VecDeque<NodeId>,
    deferred: VecDeque<NodeId>,
    due: BTreeSet<NodeId>,
    blocked: BTreeSet<NodeId>,
    polled: Turns,
    outside: BTreeSet<NodeId>,
    doubted: Turns,
    returning: BTreeSet<NodeId>,
    hidden: usize,
    unsettled: usize,
    waiting: usize,
    updating: usize,
    /// The last blocked node that was retried, and the revisions of both trees before the first.
    retried: Option<NodeId>,
    revisions: Option<[u64; 2]>,
    /// The events that wait for a later moment.
    departures: Vec<Departure<T>>,
    despawned_parts: Vec<NodeId>,
    unannounced: Vec<NodeId>,
    replaced: Vec<T::Object>,
    unwanted: Vec<T::Object>,
    /// The authored nodes that are freed with an ancestor, because their own parent is missing.
    stranded: BTreeSet<NodeId>,
    /// The nodes that could not be restored, because their place was taken or missing.
    crowded: BTreeSet<NodeId>,
    /// Counts the sessions.
    epoch: u64,
}

impl<T: Tree> Default for Lives<T> {
    fn default() -> Self {
        Self {
            entries: NodeMap::default(),
            queued: VecDeque::new(),
            deferred: VecDeque::new(),
            due: BTreeSet::new(),
            blocked: BTreeSet::new(),
            polled: Turns::default(),
            outside: BTreeSet::new(),
            doubted: Turns::default(),
            returning: BTreeSet::new(),
            hidden: 0,
            unsettled: 0,
            waiting: 0,
            updating: 0,
            retried: None,
            revisions: None,
            departures: Vec::new(),
            despawned_parts: Vec::new(),
            unannounced: Vec::new(),
            replaced: Vec::new(),
            unwanted: Vec::new(),
            stranded: BTreeSet::new(),
            crowded: BTreeSet::new(),
            epoch: 0,
        }
    }
}

// Queries for games.
impl<T: Tree> Lives<T> {
    /// The nodes that have a state, in no particular order.
    pub fn ids(&self) -> impl Iterator<Item = NodeId> {
        self.entries.keys().copied()
    }

    /// Whether a node's instance is synced.
    #[must_use]
    pub fn is_bound(&self, id: NodeId) -> bool {
        matches!(self.life(id), Some(Life::Bound { .. }))
    }

    /// Whether this player has proposed the end of a node's round.
    #[must_use]
    pub fn is_ending(&self, id: NodeId) -> bool {
        self.unsettled > 0 && matches!(self.life(id), Some(Life::Ending { .. }))
    }

    /// Whether a node's instance is outside the view.
    #[must_use]
    pub fn is_hidden(&self, id: NodeId) -> bool {
        self.has_hidden() && matches!(self.life(id), Some(Life::Hidden { .. }))
    }

    /// Whether any instance is outside the view.
    #[must_use]
    pub const fn has_hidden(&self) -> bool {
        self.hidden > 0
    }

    /// Whether a node was despawned or freed, and has not returned.
    #[must_use]
    pub fn is_gone(&self, id: NodeId) -> bool {
        matches!(self.life(id), Some(Life::Gone(_) | Life::Returning(_)))
    }

    /// Whether a node's instance was moved out of a freed ancestor, and has no place in the session
    /// yet.
    #[must_use]
    pub fn is_rescued(&self, id: NodeId) -> bool {
        self.entries.get(&id).is_some_and(|entry| entry.is_rescued)
    }

    /// Whether the game keeps a node's instance outside the tree, or is about to.
    #[must_use]
    pub fn is_parked(&self, id: NodeId) -> bool {
        self.outside.contains(&id)
    }

    /// Whether a node only waits for its turn, which [`Needed`](super::LifeEvent::Needed) ends.
    #[must_use]
    pub fn is_waiting(&self, id: NodeId) -> bool {
        self.has_waiting()
            && (matches!(self.turn(id), Turn::Queued | Turn::Deferred) || self.due.contains(&id))
    }

    /// Whether any node [waits for its turn](Self::is_waiting).
    #[must_use]
    pub fn has_waiting(&self) -> bool {
        self.waiting > 0 || !self.due.is_empty()
    }

    /// Whether this player is updating nodes to its scenes.
    #[must_use]
    pub const fn is_updating(&self) -> bool {
        self.updating > 0
    }

    /// Whether any nodes have left the tree or are about to be restored. Both are processed at the
    /// end of the frame.
    #[must_use]
    pub fn has_changes(&self) -> bool {
        !self.departures.is_empty() || !self.returning.is_empty()
    }

    /// The roots that are [parked](Self::is_parked). No tree frees them.
    pub fn parked(&self) -> impl Iterator<Item = &T::Object> {
        let lives = self.outside.iter().filter_map(|id| self.life(*id));
        lives.filter_map(Life::outside_root)
    }

    /// Replaces `batch` with at most `count` hidden nodes that the session may lack, in turns.
    pub fn next_doubted(&mut self, count: usize, batch: &mut Vec<NodeId>) {
        self.doubted.next(count, batch);
    }

    /// Whether no node is on its way into the session or into the tree.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        !self.has_waiting() && !self.has_changes() && self.unsettled == 0
    }
}

// Transitions.
impl<T: Tree> Lives<T> {
    pub(super) const fn epoch(&self) -> u64 {
        self.epoch
    }

    pub(super) fn life(&self, id: NodeId) -> Option<&Life<T::Object>> {
        self.entries.get(&id).map(|entry| &entry.life)
    }

    pub(super) fn turn(&self, id: NodeId) -> Turn {
        self.entries.get(&id).map_or(Turn::None, |entry| entry.turn)
    }

    pub(super) fn update(&self, id: NodeId) -> Option<UpdateStage> {
        self.entries.get(&id)?.update
    }

    /// Returns the former state. The node keeps its turn if the new state can have one.
    pub(super) fn set(&mut self, id: NodeId, life: Life<T::Object>) -> Option<Life<T::Object>> {
        if self.entries.contains_key(&id) {
            return self.change(id, |entry| {
                if !life.takes_turns() {
                    entry.turn = Turn::None;
                }
                mem::replace(&mut entry.life, life)
            });
        }
        let entry = Entry {
            life,
            turn: Turn::None,
            is_rescued: false,
            update: None,
            home: None,
        };
        self.relist(id, Listing::default(), entry.listing());
        self.entries.insert(id, entry);
        None
    }

    pub(super) fn remove(&mut self, id: NodeId) -> Option<Life<T::Object>> {
        let entry = self.entries.remove(&id)?;
        self.relist(id, entry.listing(), Listing::default());
        Some(entry.life)
    }

    pub(super) fn set_turn(&mut self, id: NodeId, turn: Turn) {
        let before = self.change(id, |entry| {
            let turn = if entry.life.takes_turns() {
                turn
            } else {
                Turn::None
            };
            (mem::replace(&mut entry.turn, turn) != turn).then_some(turn)
        });
        match before.flatten() {
            Some(Turn::Queued) => self.queued.push_back(id),
            Some(Turn::Deferred) => self.deferred.push_back(id),
            _ => {}
        }
        // Without a session, nothing takes the nodes out of the queue.
        if self.queued.len() > 2 * self.entries.len() + 64 {
            self.queued = self.take_queued().into();
        }
    }

    /// Lets an unbound instance be looked at again. A deferred one keeps its place.
    pub(super) fn open(&mut self, id: NodeId) {
        self.set(id, Life::Opening);
        if self.turn(id) != Turn::Deferred {
            self.set_turn(id, Turn::Queued);
        }
    }

    /// Has an instance created for a node that has lost its only one.
    pub(super) fn lose(&mut self, id: NodeId, home: Option<Box<Home>>) {
        self.set(id, Life::Missing(Needs::Turn));
        self.change(id, |entry| entry.home = home);
    }

    pub(super) fn take_home(&mut self, id: NodeId) -> Option<Box<Home>> {
        self.entries.get_mut(&id)?.home.take()
    }

    pub(super) fn set_rescued(&mut self, id: NodeId, is_rescued: bool) {
        self.change(id, |entry| entry.is_rescued = is_rescued);
    }

    pub(super) fn set_update(&mut self, id: NodeId, update: Option<UpdateStage>) {
        self.change(id, |entry| entry.update = update);
    }

    fn change<R>(
        &mut self,
        id: NodeId,
        change: impl FnOnce(&mut Entry<T::Object>) -> R,
    ) -> Option<R> {
        let entry = self.entries.get_mut(&id)?;
        let (before, result) = (entry.listing(), change(entry));
        let now = entry.listing();
        self.relist(id, before, now);
        Some(result)
    }

    fn relist(&mut self, id: NodeId, before: Listing, now: Listing) {
        if before == now {
            return;
        }
        for (set, was, is) in [
            (&mut self.due, before.is_due, now.is_due),
            (&mut self.blocked, before.is_blocked, now.is_blocked),
            (&mut self.outside, before.is_outside, now.is_outside),
            (&mut self.returning, before.is_returning, now.is_returning),
        ] {
            match (was, is) {
                (false, true) => _ = set.insert(id),
                (true, false) => _ = set.remove(&id),
                _ => {}
            }
        }
        for (turns, was, is) in [
            (&mut self.polled, before.is_polled, now.is_polled),
            (&mut self.doubted, before.is_doubted, now.is_doubted),
        ] {
            match (was, is) {
                (false, true) => turns.insert(id),
                (true, false) => turns.remove(id),
                _ => {}
            }
        }
        for (count, was, is) in [
            (&mut self.hidden, before.is_hidden, now.is_hidden),
            (&mut self.unsettled, before.is_unsettled, now.is_unsettled),
            (&mut self.waiting, before.is_waiting, now.is_waiting),
            (&mut self.updating, before.is_updating, now.is_updating),
        ] {
            *count = *count + usize::from(is) - usize::from(was);
        }
    }

    /// The nodes whose state matches, in ascending order.
    pub(super) fn select(&self, matches: impl Fn(&Life<T::Object>) -> bool) -> Vec<NodeId> {
        let found = self
            .entries
            .iter()
            .filter(|(_, entry)| matches(&entry.life));
        let mut ids = Vec::from_iter(found.map(|(id, _)| *id));
        ids.sort_unstable();
        ids
    }

    /// Forgets the despawned authored nodes, so that none of them is restored.
    pub(super) fn forget_homes(&mut self) {
        for id in self.select(|life| matches!(life, Life::Gone(Some(_)) | Life::Returning(_))) {
            self.remove(id);
        }
    }

    /// Ends all [`Work`](super::Work), and drops the events that wait.
    pub(super) fn end_session(&mut self) {
        self.epoch += 1;
        (self.departures, self.despawned_parts, self.unannounced) = Default::default();
        (self.retried, self.revisions) = (None, None);
        (self.stranded, self.crowded) = Default::default();
        self.deferred.clear();
    }
}

// Queues.
impl<T: Tree> Lives<T> {
    /// Returns the queued nodes, which keep their [`Turn`] until the caller changes it.
    pub(super) fn take_queued(&mut self) -> Vec<NodeId> {
        let mut seen = NodeMap::default();
        let mut queued = Vec::from(mem::take(&mut self.queued));
        queued.retain(|id| self.turn(*id) == Turn::Queued && seen.insert(*id, ()).is_none());
        queued
    }

    /// The nodes that have entered the tree, and have not been looked at yet.
    #[must_use]
    pub fn queued(&self) -> Vec<NodeId> {
        let queued = self.queued.iter().copied();
        queued.filter(|id| self.turn(*id) == Turn::Queued).collect()
    }

    /// Undoes [`Self::take_queued`].
    pub(super) fn put_queued(&mut self, nodes: &[NodeId]) {
        self.queued.extend(nodes);
    }

    /// An upper bound on the number of queued nodes.
    pub(super) fn count_queued(&self) -> usize {
        self.queued.len().min(self.waiting)
    }

    pub(super) fn parked_ids(&self) -> impl Iterator<Item = NodeId> {
        self.outside.iter().copied()
    }

    pub(super) fn first_deferred(&mut self) -> Option<NodeId> {
        while self.turn(*self.deferred.front()?) != Turn::Deferred {
            self.deferred.pop_front();
        }
        self.deferred.front().copied()
    }

    pub(super) const fn due(&self) -> &BTreeSet<NodeId> {
        &self.due
    }

    pub(super) const fn returning(&self) -> &BTreeSet<NodeId> {
        &self.returning
    }

    pub(super) const fn polled(&mut self) -> &mut Turns {
        &mut self.polled
    }

    /// Returns the next blocked node. Each is returned once after either tree has got a new path.
    pub(super) fn next_blocked(&mut self, revisions: [u64; 2]) -> Option<NodeId> {
        let from = match self.retried {
            Some(last) => Bound::Excluded(last),
            None if self.revisions.replace(revisions) != Some(revisions) => Bound::Unbounded,
            None => return None,
        };
        self.retried = self.blocked.range((from, Bound::Unbounded)).next().copied();
        self.retried
    }

    pub(super) fn departures(&self) -> &[Departure<T>] {
        &self.departures
    }

    pub(super) const fn departures_mut(&mut self) -> &mut Vec<Departure<T>> {
        &mut self.departures
    }

    pub(super) const fn despawned_parts(&mut self) -> &mut Vec<NodeId> {
        &mut self.despawned_parts
    }

    pub(super) const fn replaced(&mut self) -> &mut Vec<T::Object> {
        &mut self.replaced
    }

    pub(super) const fn unwanted(&mut self) -> &mut Vec<T::Object> {
        &mut self.unwanted
    }

    pub(super) const fn stranded(&mut self) -> &mut BTreeSet<NodeId> {
        &mut self.stranded
    }

    pub(super) const fn crowded(&mut self) -> &mut BTreeSet<NodeId> {
        &mut self.crowded
    }

    pub(super) const fn unannounced(&mut self) -> &mut Vec<NodeId> {
        &mut self.unannounced
    }
}
