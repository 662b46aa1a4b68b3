//! The lifetime of levels: each player reports its open scenes, and the host ends a scene that the
//! last player has left, or that the host has reloaded.

use std::{cmp::Reverse, collections::BTreeSet};

use godot::prelude::*;
use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::{Mutation, ParentRef, Rejection, Spawn},
    whereabouts::{Destination, LevelText, MAX_OPEN_SCENES, SceneKey, Whereabouts},
};
use synced_transport::clock;

use super::{authored, ending};
use crate::{
    engine::hierarchy::path_from_root,
    state::{OptimisticChange, Proposal, SessionHandle, SessionState},
};

/// Returns the session's path of a scene node or a spawner that is entering the tree.
pub(crate) fn enter(state: &mut SessionState, node: &Gd<Node>) -> String {
    let path = state.roots.enter(node);
    restart_reloaded(state);
    path
}

/// Ends the state of reloaded scenes, before their new nodes can be bound to it.
pub(crate) fn restart_reloaded(state: &mut SessionState) {
    let mut reloaded = state.roots.take_reloaded();
    if let Some((path, old)) = state.levels.reopening()
        && state
            .roots
            .named(path)
            .is_some_and(|it| it.instance_id() != old)
        && !reloaded.iter().any(|it| it == path)
    {
        reloaded.push(path.to_owned());
    }
    // A scene that the session reopens has been reset already.
    if reloaded.is_empty() || state.is_scene_reopened() {
        return;
    }
    for path in reloaded {
        if may_end(state) {
            restart(state, path);
        } else if let Some(own) = state.levels.report_reload(SceneKey::of(&path)) {
            propose_report(state, own);
        }
    }
}

/// Ends the old round of a scene that this host has reloaded.
fn restart(state: &mut SessionState, path: String) {
    let (key, me, now) = (SceneKey::of(&path), state.connection.me(), clock::now());
    let is_level = match state.levels.reopening() {
        Some((level, _)) => level == path,
        None => state.levels.has_reported(key),
    };
    if is_level {
        let is_here = |id| {
            state
                .roster
                .whereabouts(id)
                .is_some_and(|it| it.level == key)
        };
        let players = state.roster.players().keys().copied();
        let guests = players.filter(|id| *id != me && is_here(*id));
        state.levels.reloads_mut().host_reloaded(guests, now);
    }
    let mut nodes = nodes_at(state, &path);
    nodes.retain(|id| {
        let mut above = state.replicated.ancestry(*id).map(|it| it.spawn().node);
        let scene = above.find(|it| !it.is_part());
        !scene.is_some_and(|it| state.levels.reloads().is_of_new_round(it))
    });
    if is_level {
        let leftovers = nodes.iter().copied().filter(|id| !id.is_derived());
        state.levels.reopened(path, leftovers.collect(), now);
    }
    end_nodes(state, nodes);
}

/// Notes a guest's report before the roster has it. A reload divides its spawns between two rounds.
pub(crate) fn note_reload(
    state: &mut SessionState,
    guest: PlayerId,
    to: &Whereabouts,
) -> Option<()> {
    let from = state.roster.whereabouts(guest)?;
    if from.level != to.level {
        state.levels.reloads_mut().forget(guest);
        return None;
    }
    let is_reload = from.scenes.contains(&to.level) && !to.scenes.contains(&to.level);
    (is_reload && may_end(state) && state.levels.has_reported(to.level)).then_some(())?;
    let mut old = nodes_at(state, state.levels.visited(to.level)?);
    old.retain(|id| id.spawner() == Some(guest));
    let (last, reloads) = (old.iter().copied().max(), state.levels.reloads_mut());
    if reloads.guest_reloaded(guest, last, clock::now()) {
        state.levels.add_leftovers(old);
    }
    Some(())
}

/// Keeps a guest's spawn from going with the previous round of a level that it has just opened.
/// The host may be ending the spawn's anchor, so the spawn names that by its path.
pub(crate) fn prepare_spawn(state: &mut SessionState, spawn: &mut Spawn) -> Option<()> {
    let level = state.roots.level().filter(|_| !may_end(state))?;
    // The host would take a spawn that precedes the report for the remains of an empty level.
    if !state.levels.has_reported(state.roots.level_key()) {
        state.levels.outdate_report();
        report(state);
    }
    // A scene that the host may not see is ended only through its anchor.
    let visibility = spawn.policy.visibility;
    if visibility.is_public && visibility.radius_cm == 0 && state.levels.is_new_here(clock::now()) {
        let mut path = path_in_place_of(state, spawn.parent.anchor, &level)?;
        if !spawn.parent.path.is_empty() {
            path.extend(["/", &spawn.parent.path]);
        }
        spawn.parent = ParentRef {
            anchor: NodeId::ROOT,
            path,
        };
    }
    Some(())
}

/// The path of a level's node, if that can replace it as an anchor. A path does not follow a node
/// that is reparented, so a node below the root qualifies only while the level is being reloaded.
fn path_in_place_of(state: &SessionState, anchor: NodeId, level: &Gd<Node>) -> Option<String> {
    let node = state.scene.alive(anchor)?;
    let is_reloading = state.levels.has_reloaded() && node.binding().is_none();
    (node.root() == level || is_reloading && level.is_ancestor_of(node.root())).then_some(())?;
    let mut shared = Vec::new();
    for above in state.replicated.ancestry(anchor) {
        (above.scene().is_none() && above.visibility().is_open()).then_some(())?;
        shared.splice(..0, names(above.spawn()));
    }
    let path = state.roots.to_session(&path_from_root(node.root()));
    path.split('/').eq(shared).then_some(path)
}

/// Repeats an end that a room has rejected because a player took or despawned one of its nodes
/// first. Each attempt lists fewer nodes.
pub(crate) fn retry_end(state: &mut SessionState, changes: &[OptimisticChange], reason: Rejection) {
    let ended = changes
        .iter()
        .filter(|it| matches!(it, OptimisticChange::EndScene(_)));
    let mut nodes: Vec<_> = ended.map(OptimisticChange::node).collect();
    if let Rejection::NodeMissing(node)
    | Rejection::NodeDespawned(node)
    | Rejection::NotOwner { node, .. } = reason
        && nodes.contains(&node)
        && may_end(state)
    {
        nodes.retain(|id| *id != node);
        end_nodes(state, nodes);
    }
}

/// Sends all players to a level. That restarts it if this host is in it.
pub(crate) fn send_all_to(state: &mut SessionState, file: LevelText) {
    let number = state.levels.destination().number.wrapping_add(1);
    state.levels.head_for(&Destination { number, file }, false);
    if let Some(level) = state.roots.level()
        && level.get_scene_file_path() == file.as_str()
        && may_end(state)
    {
        let (path, old) = (state.roots.name_of(&level), level.instance_id());
        state.levels.begin_restart(path, old, clock::now());
    }
    report(state);
}

/// Ends the scenes that guests owned when their level restarted, which the host of a room may do
/// only after their release.
pub(crate) fn finish_restart(state: &mut SessionState) {
    state.levels.expire_restart(clock::now());
    let is_released = |id: &NodeId| {
        let node = state.replicated.get(*id);
        node.is_some_and(|it| it.owner() == PlayerId::SERVER)
    };
    if let Some((path, released)) = state.levels.take_leftovers(is_released)
        && may_end(state)
    {
        let mut nodes = nodes_at(state, &path);
        nodes.retain(|id| released.contains(id));
        end_nodes(state, nodes);
    }
}

/// Follows a new destination of the host. A player who joins may be there already.
pub(crate) fn follow_host(state: &mut SessionState, is_joining: bool) {
    if let Some(host) = state.roster.whereabouts(state.roster.acting_host())
        && host.destination.supersedes(state.levels.destination())
    {
        let has_arrived =
            is_joining && state.roots.whereabouts().level_file == host.destination.file;
        state.levels.head_for(&host.destination, has_arrived);
    }
}

/// Tells the session where this player is, if that has changed.
pub(crate) fn report(state: &mut SessionState) {
    let is_player = state.connection.is_joined() && !state.connection.is_replaying();
    if is_player
        && state.levels.is_report_due(clock::now())
        && let Some(own) = state.levels.report(state.roots.whereabouts(), clock::now())
    {
        for path in state.roots.open_scenes().take(MAX_OPEN_SCENES) {
            state.levels.visit(path);
        }
        propose_report(state, own);
    }
}

fn propose_report(state: &mut SessionState, own: Box<Whereabouts>) {
    let step = Mutation::SetWhereabouts(own);
    state.propose(Proposal::new(step, OptimisticChange::Whereabouts));
}

/// Ends the scenes that the last player has left, unless the world is saved.
pub(crate) fn end_deserted(state: &mut SessionState) {
    let mut left = state.levels.take_left();
    if left.is_empty() || !may_end(state) || is_saved(state) {
        return;
    }
    for path in state.roots.open_scenes() {
        left.remove(&SceneKey::of(path));
    }
    let mut are_all_listed = true;
    let players = state.roster.players().values();
    for other in players.filter_map(|it| it.whereabouts.as_deref()) {
        are_all_listed &= other.scenes.len() < MAX_OPEN_SCENES;
        for scene in other.scenes.iter().chain([&other.level]) {
            left.remove(scene);
        }
    }
    if left.is_empty() {
        return;
    }
    // A player could pass any node off as a scene, so a path below a root must be known here.
    let nested = left.iter().filter_map(|it| state.levels.visited(*it));
    let nested = nested.filter(|_| are_all_listed).map(String::as_str);
    let roots = state.replicated.children(NodeId::ROOT);
    let roots = roots.filter_map(|id| names(state.replicated.get(id)?.spawn()).next());
    let roots = roots.filter(|name| left.contains(&SceneKey::of(name)));
    let paths: BTreeSet<_> = nested.chain(roots).collect();
    let paths: Vec<_> = paths.into_iter().map(str::to_owned).collect();
    for path in paths {
        end_nodes(state, nodes_at(state, &path));
    }
}

/// Starts a level anew that the host ended before it knew of this player's arrival. A host who is
/// in the level declares its nodes itself. Runs scripts.
pub(crate) fn reopen_ended(session: &SessionHandle) -> Option<()> {
    let nodes = session.with(|state| {
        let host = state.roster.whereabouts(state.roster.acting_host());
        let own = state.waiting.has_ended().then(|| Whereabouts {
            level: state.roots.level_key(),
            ..Whereabouts::default()
        })?;
        if Whereabouts::share_level(host, Some(&own)) {
            return None;
        }
        let mut nodes = state.waiting.take_ended();
        nodes.retain(|id| state.scene.contains(*id) && !state.replicated.contains(*id));
        Some(nodes)
    })?;
    authored::restore_nodes(session, &nodes);
    session.with(|state| nodes.iter().for_each(|id| state.waiting.queue_binding(*id)));
    Some(())
}

fn may_end(state: &SessionState) -> bool {
    let connection = &state.connection;
    let is_temporary = connection.room().is_some_and(|room| !room.is_persistent);
    connection.is_joined()
        && (connection.is_hosting() || is_temporary && state.myself().acts_as_server)
}

fn is_saved(state: &SessionState) -> bool {
    let world = state.connection.hosted_world();
    state.levels.is_world_saved() || world.is_some_and(|world| world.is_loaded)
}

fn end_nodes(state: &mut SessionState, mut nodes: Vec<NodeId>) {
    let myself = state.myself();
    nodes.retain(|&id| {
        // The node was carried into the scene, and has outlived it.
        let is_kept = state.waiting.is_unloaded(id);
        let is_gone = |id| state.proposals.has(&OptimisticChange::Despawn(id));
        let mut above = state.replicated.ancestry(id);
        !is_kept
            && !state.waiting.is_ending(id)
            && !above.any(|it| is_gone(it.spawn().node))
            && (myself.hosts || !id.is_part() && state.is_authority(id, myself.player))
    });
    // A room refuses a list with a node that an earlier list has removed with its parent.
    nodes.sort_by_cached_key(|id| {
        let depth = state.replicated.ancestry(*id).count();
        (id.is_part(), Reverse(depth))
    });
    ending::propose_end(state, &nodes);
}

fn nodes_at(state: &SessionState, path: &str) -> Vec<NodeId> {
    let path: Vec<_> = path.split('/').collect();
    let (mut found, mut anchors) = (Vec::new(), vec![(NodeId::ROOT, path.as_slice())]);
    while let Some((anchor, rest)) = anchors.pop() {
        let children = state.replicated.children(anchor);
        for spawn in children.filter_map(|id| Some(state.replicated.get(id)?.spawn())) {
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
