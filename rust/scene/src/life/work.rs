//! The steps that remain of one event.

use smallvec::SmallVec;
use synced_protocol::{id::NodeId, time::Micros, whereabouts::Round};

use super::command::TreeCommand;
use crate::engine::{Home, Tree};

/// Up to this many nodes are bound in the frame in which they enter the tree. The limit is a count,
/// so that a small scene behaves the same on a headset as on its author's computer.
pub const SMALL_SCENE_NODES: usize = 128;

/// An attempt to restore a node at its original place.
#[derive(Debug)]
pub(super) struct Attempt {
    pub id: NodeId,
    pub home: Home,
    pub was_crowded_out: bool,
}

/// The parts of a frame, in their order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    /// Instantiate the scenes that are due.
    Supply,
    /// Retry this many more scenes whose parent or spawner was missing.
    Retry(usize),
    /// Bind the nodes that have entered the tree.
    Bind,
    /// Bind the nodes of large scenes, at least one if `is_first`.
    Backlog {
        is_first: bool,
    },
    Announce,
    /// Have the next round set up, or tell of the next level that is ready.
    Start,
}

#[derive(Debug)]
pub(super) enum Step<T: Tree> {
    Command(TreeCommand<T>),
    /// Bind, declare or hide an unbound node, whichever is due.
    Advance(NodeId),
    Declare(NodeId),
    /// Move an unbound node to its parent, and go on with its binding.
    Place(NodeId),
    Bind {
        id: NodeId,
        has_parent: bool,
    },
    /// Move a node to its parent, after the nodes that are in the way.
    Follow(NodeId),
    Move(NodeId),
    /// Like `Follow`, for a node whose present ancestor is about to be freed.
    Escape(NodeId),
    /// Give a node an instance, if the tree has what that needs.
    Supply(NodeId),
    Poll(NodeId),
    Hide(NodeId),
    LeaveView(NodeId),
    Despawn(NodeId),
    /// Forget nodes and free their instances. Parents come first.
    Free(Vec<(NodeId, Option<Home>)>),
    EndScene(NodeId),
    EndNodes {
        top: NodeId,
        nodes: Vec<NodeId>,
    },
    CheckParts {
        former: NodeId,
        id: NodeId,
    },
    FreeReplaced,
    Recover(Vec<Attempt>),
    ForgetHomes,
    Started(Round),
    Stage(Stage),
}

/// What is left to do for one event. Each event has its own, so a script's request does not run the
/// steps of the command that has called the script.
#[derive(Debug)]
#[must_use = "the work must be polled"]
pub struct Work<T: Tree> {
    /// The next step is the last of the first `scheduled`. The others are in their order.
    steps: SmallVec<Step<T>, 4>,
    scheduled: usize,
    epoch: u64,
    deadline: Micros,
    is_between_commits: bool,
    freed: usize,
}

impl<T: Tree> Work<T> {
    pub(super) fn new(epoch: u64) -> Self {
        Self {
            steps: SmallVec::new(),
            scheduled: 0,
            epoch,
            deadline: Micros::ZERO,
            is_between_commits: false,
            freed: 0,
        }
    }

    /// The number of objects that the commands so far have freed, including descendants.
    #[must_use]
    pub const fn freed(&self) -> usize {
        self.freed
    }

    /// Whether no step is left.
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.steps.is_empty()
    }

    /// Adds a step, which follows those that the present step has added.
    pub(super) fn then(&mut self, step: Step<T>) {
        self.steps.push(step);
    }

    pub(super) fn then_all(&mut self, steps: impl IntoIterator<Item = Step<T>>) {
        self.steps.extend(steps);
    }

    pub(super) fn command(&mut self, command: TreeCommand<T>) {
        self.then(Step::Command(command));
    }

    /// Puts the added steps before all earlier ones.
    pub(super) fn schedule(&mut self) {
        self.steps[self.scheduled..].reverse();
        self.scheduled = self.steps.len();
    }

    /// Returns `None` in any later session than that of the event.
    pub(super) fn next(&mut self, epoch: u64) -> Option<Step<T>> {
        let step = self.steps.pop().filter(|_| epoch == self.epoch)?;
        self.scheduled -= 1;
        Some(step)
    }

    pub(super) const fn count_freed(&mut self, objects: usize) {
        self.freed += objects;
    }

    pub(super) const fn set_frame(&mut self, deadline: Micros, is_between_commits: bool) {
        (self.deadline, self.is_between_commits) = (deadline, is_between_commits);
    }

    pub(super) const fn deadline(&self) -> Micros {
        self.deadline
    }

    pub(super) const fn is_between_commits(&self) -> bool {
        self.is_between_commits
    }
}
