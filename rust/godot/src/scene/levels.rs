//! Tells the session which scenes this game has open. The world decides when their rounds end.

use godot::prelude::*;
use synced_client::rounds::{Load, Standing};
use synced_protocol::{
    id::NodeId,
    mutation::{Mutation, Policy, Spawn},
    whereabouts::{Destination, LevelText, Round, SceneKey},
};
use synced_transport::clock;

use super::travel;
use crate::{
    engine::error_log,
    state::{OptimisticChange, Proposal, SessionHandle, SessionState},
};

/// Returns the session's path of a scene node or a spawner that is entering the tree.
pub(crate) fn enter(state: &mut SessionState, node: &Gd<Node>) -> String {
    let path = state.roots.enter(node);
    note_loaded(state);
    path
}

/// Handles the scenes that have just entered the tree, before their nodes can be bound.
pub(crate) fn note_loaded(state: &mut SessionState) {
    for (path, is_reload) in state.roots.take_loaded() {
        // A scene that the session reopens has been reset already.
        if !is_player(state) || is_reload && state.is_scene_reopened() {
            continue;
        }
        let load = match is_reload {
            true if state.myself().acts_as_server => Load::Restart,
            true => Load::Reload,
            false => Load::Arrival,
        };
        let level = SceneKey::of(&path);
        if (!level.is_nested() || load == Load::Restart)
            && let Some(round) = state.levels.loaded(level, load)
        {
            end_round(state, &path, round);
        }
    }
}

/// Keeps the new instance of a scene from showing the old round, until the log has ended that.
fn end_round(state: &mut SessionState, path: &str, round: Round) {
    let is_saved_part = |id: NodeId| {
        id.is_part()
            && state
                .replicated
                .get(id)
                .is_some_and(|part| part.spawn().policy.saved != 0)
    };
    let mut nodes = nodes_at(state, path);
    nodes.retain(|&id| {
        let stays = state
            .replicated
            .get(id)
            .is_none_or(|node| match node.scene() {
                Some(_) => {
                    node.spawn().policy.saved != 0
                        || state.replicated.children(id).any(is_saved_part)
                }
                None => id.is_part() || node.spawn().policy.saved == Policy::SAVED_NODE,
            });
        !stays && !state.waiting.is_unloaded(id) && !state.waiting.is_ending(id)
    });
    // A nested scene has no round of its own, and may be ending with its level.
    if round.level.is_nested() && nodes.is_empty() {
        return;
    }
    state.waiting.begin_ending(&nodes);
    let change = OptimisticChange::EndRound(round.level, nodes.into());
    state
        .levels
        .queue_end(Proposal::new(Mutation::EndRound(round), change));
}

/// Shows the nodes that have outlasted this game's end of a round, once that is decided.
pub(crate) fn show_survivors(state: &mut SessionState, nodes: &[NodeId]) {
    if !state.waiting.has_ending() {
        return;
    }
    for &id in nodes {
        if state.waiting.is_ending(id) {
            state.waiting.finish_ending(id);
            state.waiting.queue_binding(id);
            state.waiting.queue_instantiation(id);
        }
    }
}

/// Whether a scene node is in an instance whose round has ended, and that is about to be replaced.
pub(super) fn is_outdated(state: &SessionState, id: NodeId) -> bool {
    let level = state.levels.destination().ends.level;
    state.levels.rounds().standing(level) == Some(Standing::Outdated)
        && state.scene.alive(id).is_some_and(|node| {
            node.spawned_with().is_none() && state.roots.key_around(node.root()) == level
        })
}

/// Sends all players to a level. That restarts it if this host is in it.
pub(crate) fn send_all_to(state: &mut SessionState, file: LevelText) {
    let open = state.roots.key_of_file(file.as_str());
    let destination = Destination {
        number: state.levels.destination().number.wrapping_add(1),
        file,
        ends: open
            .map(|level| state.levels.rounds().restart_of(level))
            .unwrap_or_default(),
    };
    state.levels.head_for(&destination, false);
    report(state);
}

/// Follows a new destination of the host. A player who joins may be there already.
pub(crate) fn follow_host(state: &mut SessionState, is_joining: bool) {
    if let Some(host) = state.roster.whereabouts(state.roster.acting_host())
        && host.destination.supersedes(state.levels.destination())
    {
        let has_arrived = is_joining
            && state
                .roots
                .key_of_file(host.destination.file.as_str())
                .is_some();
        state.levels.head_for(&host.destination, has_arrived);
    }
}

/// Tells the session where this player is, if that has changed. A new node gets the round of the
/// last report, so this must precede each spawn and declaration.
pub(crate) fn report(state: &mut SessionState) {
    travel::depart(state);
    if is_player(state) && state.levels.is_report_due(clock::now()) {
        let mut own = state.roots.whereabouts();
        own.keeps_levels = state
            .connection
            .hosted_world()
            .is_some_and(|world| world.is_loaded);
        if let Some(own) = state.levels.report(own) {
            state.propose(Proposal::new(
                Mutation::SetWhereabouts(own),
                OptimisticChange::Whereabouts,
            ));
        }
    }
    for end in state.levels.take_ends() {
        state.propose(end);
    }
}

/// Emits `level_failed`, or prints an error if nothing is connected to it.
pub(crate) fn fail(session: &SessionHandle, file: &str, code: &str, advice: &str) {
    let message = format!("the level {file:?} {advice}");
    if !session.is_handled("level_failed") && error_log::admits_remote(&message) {
        godot_error!("SyncedSession: {message}. Connect level_failed to notify the player");
    }
    session.emit("level_failed", vslice![file, code, message]);
}

fn is_player(state: &SessionState) -> bool {
    state.connection.is_joined() && !state.connection.is_replaying()
}

fn nodes_at(state: &SessionState, path: &str) -> Vec<NodeId> {
    let path: Vec<_> = path.split('/').collect();
    let (mut found, mut anchors) = (Vec::new(), vec![(NodeId::ROOT, path.as_slice())]);
    while let Some((anchor, rest)) = anchors.pop() {
        let children = state.replicated.children(anchor);
        for spawn in children.filter_map(|id| Some(state.replicated.get_any(id)?.spawn())) {
            if names(spawn).zip(rest).all(|(name, wanted)| name == *wanted) {
                match rest.get(names(spawn).count()..) {
                    // A spawned scene lasts until it is despawned.
                    Some([]) if !spawn.node.is_derived() => {}
                    None | Some([]) => found.extend(state.replicated.subtree(spawn.node)),
                    Some(rest) => anchors.push((spawn.node, rest)),
                }
            }
        }
    }
    found
}

/// The path from a node's anchor to the node.
fn names(spawn: &Spawn) -> impl Iterator<Item = &str> {
    let above = spawn.parent.path.split_terminator('/');
    above.chain([spawn.name.as_str()])
}
