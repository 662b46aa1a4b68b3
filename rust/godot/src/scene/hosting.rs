//! Describes a hosting game's scenes to its server, which checks the guests against them as a
//! dedicated server does. Scripts can build and change scenes, so exported rules are not enough.

use godot::prelude::*;
use synced_protocol::{
    id::NodeId,
    mutation::{Access, Mutation, PropertySpec, Transfer},
};
use synced_server_core::scene_rules::SceneDescription;

use super::{scene_export, tree};
use crate::state::{
    DescribedScenes, Label, Proposal, ReplicatedNode, SessionHandle, SessionState, SpawnerHandle,
};

/// Begins with the spawners that are in the tree when a session starts.
pub(crate) fn begin(state: &mut SessionState) {
    let server = state
        .connection
        .hosted_world()
        .and_then(|world| world.scenes.clone());
    state.described = DescribedScenes::new(server);
    for spawner in state.scene.spawners().map(SpawnerHandle::class) {
        if let Some(id) = spawner.id() {
            state
                .described
                .send(SceneDescription::Spawner(id.spawner, spawner.policy()));
        }
    }
}

/// Whether the server has yet to be told of a node. One from another level is not at its place.
pub(super) fn lacks_node(state: &mut SessionState, id: NodeId) -> bool {
    let is_at_home = state
        .scene
        .alive(id)
        .is_some_and(|node| node.spawned_with().is_none() && !state.roots.has_home(node.root()));
    is_at_home && state.described.lacks_node(id)
}

pub(super) fn describe_node(state: &mut SessionState, id: NodeId, properties: Vec<PropertySpec>) {
    let above = state
        .scene
        .alive(id)
        .and_then(|node| tree::parent_of(state, node.tree_node()));
    if let Some((mut spawn, above)) = tree::declaration(state, id, properties)
        .map(Box::new)
        .zip(above)
    {
        // An ancestor that has yet to be declared may have to hide the node.
        spawn.parent = tree::path_from(state, &above, |node| {
            state.directory.id_of(node.instance_id())
        });
        // The host's scripts must not act on a forged value, even for a frame.
        let is_guarded =
            spawn.policy.write == Access::Server || spawn.policy.transfer == Transfer::ByOwner;
        let differs = state
            .replicated
            .get(id)
            .map(ReplicatedNode::spawn)
            .is_some_and(|known| {
                (&known.parent, known.policy) != (&spawn.parent, spawn.policy)
                    || is_guarded && known.properties != spawn.properties
            });
        let is_doubted = differs && state.connection.is_joined();
        state.described.doubted().extend(is_doubted.then_some(id));
        let is_continued = state.authored.is_continued(id);
        state.described.send(SceneDescription::Node {
            spawn,
            is_continued,
        });
    }
}

/// Describes a spawnable scene by an instance that no script has seen yet. Runs getters.
pub(super) fn describe_scene(
    session: &SessionHandle,
    spawner: &SpawnerHandle,
    index: u16,
    root: &Gd<Node>,
) {
    let id = spawner.class().id().map(|id| id.spawner);
    if let Some(id) = id.filter(|id| session.with(|state| state.described.lacks_scene(*id, index)))
    {
        let nodes = scene_export::describe(session, root).nodes;
        let file = spawner.class().listed_file(index);
        session.with(|state| {
            state
                .described
                .send(SceneDescription::Scene(id, index, file, nodes))
        });
    }
}

/// Has the server read this frame's descriptions, which it does before each proposal.
pub(crate) fn end_frame(state: &mut SessionState) {
    if state.connection.is_joined() && state.described.take_news() {
        let nothing = Mutation::Locate { nodes: Vec::new() };
        state.propose(Proposal::labeled(nothing, Label::Locations));
    } else if !state.proposals.has_label(&Label::Locations) {
        state.described.doubted().clear();
    }
}
