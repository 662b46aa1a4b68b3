//! Supports object pools: spawned scenes that the game removes from the tree and adds again later.
//!
//! `remove_child()` despawns the scene for the other players. When the instance reenters the tree,
//! it is spawned with a new id, its current values and its old name.

use godot::{
    classes::{Node, object::ConnectFlags},
    prelude::*,
};
use synced_protocol::{
    id::{NodeId, PlayerId, SpawnerId},
    mutation::PropertySpec,
    scene_file::SceneFile,
};

use super::{instance, parts::SyncedParts, report, spawn_pose};
use crate::{
    engine::hierarchy::self_and_ancestors,
    state::{
        NodeHandle, OptimisticChange, PooledScene, ReturnedScene, SceneInstance, SessionHandle,
        SpawnerHandle,
    },
};

/// Pools the spawned scene `id`, whose root has left the tree, so that it is spawned again when it
/// reenters. `listed` is its number of synced properties.
pub(crate) fn keep(session: &SessionHandle, id: NodeId, root: &Gd<Node>, listed: usize) {
    let pooled = session.with(|state| {
        let node = state.replicated.get(id)?;
        let initial = node.spawn().properties.iter().skip(listed);
        let spawner = state
            .spawner_of(id)
            .or_else(|| find_spawner(session, root, node.scene()?.0))?;
        let listed = spawner
            .is_instance_valid()
            .then(|| spawner.class().find_scene(node.spawn().origin));
        Some(PooledScene {
            id,
            session: state.connection.session_number(),
            root: root.clone(),
            spawner,
            scene: listed.flatten().unwrap_or(node.scene()?.1),
            is_owned: node.owner() != PlayerId::SERVER,
            initial: initial.cloned().collect(),
        })
    });
    if let Some(pooled) = pooled {
        await_return(session, pooled);
    }
}

/// Finds a spawner that has left the tree together with `root`.
fn find_spawner(session: &SessionHandle, root: &Gd<Node>, id: SpawnerId) -> Option<SpawnerHandle> {
    let spawners = SyncedParts::of(session, &self_and_ancestors(root).last()?).spawners;
    spawners
        .into_iter()
        .find(|spawner| spawner.class().assigned_id() == Some(id))
}

fn await_return(session: &SessionHandle, pooled: PooledScene) {
    let mut root = pooled.root.clone();
    // The root emits this signal before its `SyncedNode`s enter the tree and register their
    // ids.
    let session = session.clone();
    let renew = Callable::from_fn("renew", move |_| renew(&session, pooled.clone()));
    root.connect_flags("tree_entered", &renew, ConnectFlags::ONE_SHOT);
}

fn renew(session: &SessionHandle, mut pooled: PooledScene) {
    let renewed = session.with(|state| {
        let changes = [OptimisticChange::Despawn, OptimisticChange::FreedBelow];
        let is_pending = changes
            .iter()
            .any(|change| state.proposals.has(&change(pooled.id)));
        let was_kept = state.scene.contains(pooled.id)
            && !is_pending
            && pooled.session == state.connection.session_number();
        pooled.session = state.connection.session_number();
        Some((
            state.connection.next_spawn_id()?,
            state.connection.me(),
            was_kept,
        ))
    });
    let Some((id, me, was_kept)) = renewed else {
        return;
    };
    let owner = if pooled.is_owned {
        me
    } else {
        PlayerId::SERVER
    };
    let instance = instance::renew(
        session,
        pooled.root.clone(),
        pooled.id,
        id,
        owner,
        file(&pooled),
    );
    if was_kept {
        let message = "the pooled instance is freed: the server rejected its despawn after \
            remove_child(), and a new instance has replaced it";
        report::error(&pooled.root, message);
        pooled.root.queue_free();
        return;
    }
    let returned = ReturnedScene { pooled, instance };
    session.with(|state| state.spawns.returned().push(returned));
}

fn file(pooled: &PooledScene) -> SceneFile {
    let spawner = Some(&pooled.spawner).filter(|spawner| spawner.is_instance_valid());
    spawner.map_or(SceneFile::UNKNOWN, |spawner| {
        spawner.class().listed_file(pooled.scene)
    })
}

/// Calls `propose` for each pooled scene that has reentered the tree, passing its spawner,
/// instance, index in the spawner's list and spawn properties.
pub(crate) fn take_returned(
    session: &SessionHandle,
    propose: impl Fn(SpawnerHandle, SceneInstance, u16, Vec<PropertySpec>),
) {
    let returned = session.with(|state| std::mem::take(state.spawns.returned()));
    for ReturnedScene { pooled, instance } in returned {
        let Some(&(id, _)) = instance.nodes.first().filter(|_| instance.is_alive()) else {
            continue;
        };
        if !pooled.root.is_inside_tree() {
            // The scene was removed again within the frame.
            await_return(session, PooledScene { id, ..pooled });
            continue;
        }
        let is_entering = |(_, node): &(NodeId, NodeHandle)| {
            node.is_instance_valid()
                && !node.is_inside_tree()
                && pooled.root.is_ancestor_of(node.node())
        };
        if instance.nodes.iter().any(is_entering) {
            session.with(|state| {
                state
                    .spawns
                    .returned()
                    .push(ReturnedScene { pooled, instance })
            });
            continue;
        }
        let PooledScene {
            root,
            spawner,
            scene,
            mut initial,
            ..
        } = pooled;
        if let Some(name) = synced_scene::respawned_name(&root.get_name().to_string(), id) {
            root.clone().set_name(&name);
        }
        spawn_pose::replace(session, &root, &mut initial);
        propose(spawner, instance, scene, initial);
    }
}
