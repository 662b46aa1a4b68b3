//! Gives a node that has left its level an instance in the tree exactly while its parent is there.

use std::{collections::BTreeSet, ops::Bound};

use godot::prelude::*;
use synced_protocol::{id::NodeId, mutation::Origin};

use super::search::LevelSearch;
use crate::{
    engine::{
        error_log::{self, Severity},
        hierarchy::path_from_root,
    },
    scene::{
        report, returning, travel,
        tree::{self, TreeChanges},
    },
    state::{SessionHandle, SessionState},
};

/// The number of nodes that a frame checks. Another player can displace thousands.
const POLLS_PER_FRAME: usize = 32;

#[derive(Debug, Default)]
pub(crate) struct InstancePass {
    /// The nodes that are left of the present turn.
    due: Vec<NodeId>,
    /// The displaced nodes that take part in the turns. One without an instance takes part once
    /// after each change of the tree.
    displaced: BTreeSet<NodeId>,
    /// The last node that was added to those, while more are to follow.
    listed: Option<NodeId>,
    changes: TreeChanges,
    search: LevelSearch,
}

enum Action {
    Park(Gd<Node>),
    /// Add the first node to the second.
    Add(Gd<Node>, Gd<Node>),
    Free(Gd<Node>),
    Search,
    ReportStranded,
}

impl InstancePass {
    /// Runs once per frame, before the nodes that have left the tree are processed. Runs scripts.
    pub(crate) fn run(&mut self, session: &SessionHandle) {
        if self.due.is_empty() {
            session.with(|state| {
                self.list_displaced(state);
                self.due.extend(
                    state
                        .travelers
                        .instances()
                        .chain(self.displaced.iter().copied())
                        .chain(
                            state
                                .attachments
                                .all_shown()
                                .map(|(id, _)| id)
                                .filter(|id| {
                                    state
                                        .scene
                                        .get(*id)
                                        .is_some_and(|node| node.binding().is_none())
                                }),
                        ),
                )
            });
        }
        for id in self
            .due
            .drain(self.due.len().saturating_sub(POLLS_PER_FRAME)..)
        {
            if !session.with(|state| needs_polling(state, id)) {
                self.displaced.remove(&id);
            }
            match session.with(|state| decide(state, id)) {
                Some(Action::Park(root)) => park(session, id, &root),
                Some(Action::Add(root, mut parent)) => {
                    parent.add_child_ex(&root).force_readable_name(true).done()
                }
                Some(Action::Free(mut root)) => {
                    root.queue_free();
                    if let Some(mut parent) = root.get_parent() {
                        parent.remove_child(&root);
                    }
                }
                Some(Action::Search) => self.search.want(id),
                Some(Action::ReportStranded) => report_stranded(session, id),
                None => {}
            }
        }
        self.search.run(session);
    }

    fn list_displaced(&mut self, state: &SessionState) {
        let from = match self.listed {
            Some(last) => Bound::Excluded(last),
            None if self.changes.take(state) => Bound::Unbounded,
            None => return,
        };
        // A turn is at most doubled, so that nodes with an instance do not wait for the others.
        let count = POLLS_PER_FRAME.max(self.displaced.len());
        let mut rest = state.replicated.displaced().range((from, Bound::Unbounded));
        self.displaced.extend(rest.clone().take(count));
        self.listed = rest.nth(count - 1).copied();
    }
}

/// Whether a node is displaced, and its next action can become due without a change of the tree.
fn needs_polling(state: &SessionState, id: NodeId) -> bool {
    state.replicated.displaced().contains(&id)
        && (state.scene.contains(id)
            || state.travelers.parked(id).is_some()
            || state.proposals.has_node(id)
            || state.waiting.is_ending(id)
            || state.waiting.has_changes())
}

fn decide(state: &mut SessionState, id: NodeId) -> Option<Action> {
    let present = state.directory.root(id);
    let is_obsolete = present.is_some() || !state.replicated.contains(id);
    // The scripts of a level refer to its own instance, so that one wins.
    if is_obsolete && let Some(parked) = state.travelers.unpark(id) {
        return Some(Action::Free(parked));
    }
    let Some(known) = state.replicated.get(id) else {
        if !state.travelers.take_visitor(id) {
            return None;
        }
        return present
            .filter(|root| state.roots.has_home(root))
            .map(Action::Free);
    };
    if let Some(root) = present {
        return (travel::is_elsewhere(state, id)
            && !state.proposals.has_node(id)
            && !state.roots.is_root(&root))
        .then_some(Action::Park(root));
    }
    let Some(parent) = tree::replicated_parent(state, id) else {
        if is_stranded(state, id) {
            return error_log::is_first(("stranded", id)).then_some(Action::ReportStranded);
        }
        let has_stayed =
            !state.replicated.displaced().contains(&id) && travel::carrier(state, id).is_none();
        return has_stayed
            .then(|| state.travelers.unpark(id))?
            .map(Action::Free);
    };
    if state.travelers.parked(id).is_none() {
        let has_spawner = known.scene().is_some_and(|(spawner, _)| {
            state
                .scene
                .spawner(spawner)
                .or(state.travelers.spawner(spawner))
                .is_some()
        });
        let is_wanted = state.replicated.displaced().contains(&id)
            && !state.proposals.has_node(id)
            && !state.waiting.has_changes();
        if is_wanted && has_spawner {
            state.waiting.queue_instantiation(id);
        }
        return (is_wanted && !has_spawner).then_some(Action::Search);
    }
    // Nobody knows where the node is until it is back in its player's hand.
    let is_stowed = state
        .attachments
        .chain(id, &state.replicated)
        .any(|(_, held)| {
            !held.mount.has_frame()
                && !held.mount.is_loose
                && held.mount.player != state.connection.me()
        });
    let is_waiting = is_stowed || state.waiting.is_ending(id) || !parent.is_node_ready();
    let root = (!is_waiting).then(|| state.travelers.unpark(id))??;
    if id.is_derived() {
        state.travelers.add_visitor(id);
    }
    Some(Action::Add(root, parent))
}

/// Whether a node of an open level has outlasted the round of the empty level in which it lies,
/// although the game has not asked to keep it. The last player may leave after the node is parked.
fn is_stranded(state: &SessionState, id: NodeId) -> bool {
    let roster = &state.roster;
    let own = roster.whereabouts(state.connection.me());
    let Some((known, own)) = state.replicated.get(id).zip(own) else {
        return false;
    };
    let mut reports = roster
        .players()
        .keys()
        .filter_map(|player| roster.whereabouts(*player));
    let around = state.replicated.level_around(id);
    known.spawn().origin == Origin::Authored
        && known.spawn().policy.saved == 0
        && known.attachment().is_none()
        && state.replicated.displaced().contains(&id)
        && own.scene(known.round().level).is_some()
        && !reports.any(|report| report.keeps_levels || report.scene(around).is_some())
}

fn report_stranded(session: &SessionHandle, id: NodeId) {
    error_log::print(
        Severity::Notice,
        &session.with(|state| report::place_of(state, id)),
        "the node is missing from its own level, because a player has left it in another one",
        ". To have it in every round, spawn it, or enable stay_in_level on its SyncedGrab. With \
         the default access and visibility, it also returns if all its properties are live",
    );
}

fn park(session: &SessionHandle, id: NodeId, root: &Gd<Node>) {
    let home = session.with(|state| {
        let home = state
            .scene
            .get(id)
            .and_then(|node| node.home())
            .map(str::to_owned);
        let path = state
            .roots
            .to_session(&home.clone().unwrap_or_else(|| path_from_root(root)));
        let is_original = !state.roots.has_home(root);
        state.roots.keep_home(root, &path);

        home.filter(|_| is_original)
    });
    // The node returns to its place if its round ends elsewhere.
    if let Some(home) = home {
        returning::remember(session, id, home);
    }
    if let Some(mut parent) = root.get_parent() {
        parent.remove_child(root);
    }
    if root.is_instance_valid() {
        session.with(|state| travel::park(state, id, root));
    }
}
