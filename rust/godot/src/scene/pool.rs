//! Spawned scenes that the game takes out of the tree and adds again later, as an object pool does.
//!
//! `remove_child()` despawns the scene for the other players. When the instance enters the tree
//! again, it is spawned with a new id, its present values and its old name.

use godot::{
    classes::{Node, object::ConnectFlags},
    prelude::*,
};
use synced_protocol::{
    id::{NodeId, PlayerId, SpawnerId},
    mutation::PropertySpec,
};

use super::{
    instantiate::{SceneInstance, SyncedParts},
    pool_name, report, spawn_pose,
    tree::self_and_ancestors,
};
use crate::{
    classes::{node::SyncedNode, session::with_state, spawner::SyncedSpawner},
    state::OptimisticChange,
};

/// The data that is needed to spawn an instance again.
#[derive(Debug, Clone)]
struct PooledScene {
    id: NodeId,
    root: Gd<Node>,
    spawner: Gd<SyncedSpawner>,
    /// The scene's index in the spawner's list.
    scene: u16,
    is_owned: bool,
    /// The properties that were set once, by the first spawn.
    initial: Vec<PropertySpec>,
}

/// A pooled scene that is in the tree again and is not proposed yet.
#[derive(Debug)]
pub(crate) struct ReturnedScene {
    pooled: PooledScene,
    instance: SceneInstance,
}

/// Prepares the spawned scene `id`, whose root has left the tree, for its return. It syncs `listed`
/// properties.
pub(crate) fn keep(id: NodeId, root: &Gd<Node>, listed: usize) {
    let pooled = with_state(|state| {
        let node = state.replicated.get(id)?;
        let initial = node.spawn().properties.iter().skip(listed);
        Some(PooledScene {
            id,
            root: root.clone(),
            spawner: state
                .spawner_of(id)
                .or_else(|| find_spawner(root, node.scene()?.0))?,
            scene: node.scene()?.1,
            is_owned: node.owner() != PlayerId::SERVER,
            initial: initial.cloned().collect(),
        })
    });
    pooled.into_iter().for_each(PooledScene::await_return);
}

/// Finds a spawner that has left the tree together with `root`.
fn find_spawner(root: &Gd<Node>, id: SpawnerId) -> Option<Gd<SyncedSpawner>> {
    let spawners = SyncedParts::of(&self_and_ancestors(root).last()?).spawners;
    spawners
        .into_iter()
        .find(|spawner| spawner.bind().assigned_id() == Some(id))
}

impl PooledScene {
    fn await_return(self) {
        let mut root = self.root.clone();
        // The root emits this signal before its `SyncedNode`s enter the tree and register their
        // ids.
        let renew = Callable::from_fn("renew", move |_| self.clone().renew());
        root.connect_flags("tree_entered", &renew, ConnectFlags::ONE_SHOT);
    }

    fn renew(mut self) {
        let renewed = with_state(|state| {
            let changes = [OptimisticChange::Despawn, OptimisticChange::FreedBelow];
            let is_pending = changes.iter().any(|it| state.proposals.has(&it(self.id)));
            let was_kept = state.scene.contains(self.id) && !is_pending;
            let connection = &mut state.connection;
            let is_joined = connection.is_joined();
            is_joined.then(|| (connection.next_spawn_id(), connection.me(), was_kept))
        });
        let Some((id, me, was_kept)) = renewed else {
            return;
        };
        let owner = if self.is_owned { me } else { PlayerId::SERVER };
        let instance = SceneInstance::renew(self.root.clone(), (self.id, id), owner, &self.file());
        if was_kept {
            let message = "it is freed: the session did not despawn it at remove_child(), and has added another instance since";
            report::error(&self.root, message);
            self.root.queue_free();
            return;
        }
        let returned = ReturnedScene {
            pooled: self,
            instance,
        };
        with_state(|state| state.waiting.returned.push(returned));
    }

    fn file(&self) -> String {
        let spawner = Some(&self.spawner).filter(|spawner| spawner.is_instance_valid());
        spawner.map_or_else(String::new, |spawner| {
            spawner.bind().listed_scene(self.scene)
        })
    }
}

/// Calls `propose` for each scene that has returned, with its spawner, its index in the spawner's
/// list and the properties that are set once.
pub(crate) fn take_returned(
    propose: impl Fn(Gd<SyncedSpawner>, SceneInstance, u16, Vec<PropertySpec>),
) {
    let returned = with_state(|state| std::mem::take(&mut state.waiting.returned));
    for ReturnedScene { pooled, instance } in returned {
        let Some(&(id, _)) = instance.nodes.first().filter(|_| instance.is_alive()) else {
            continue;
        };
        if !pooled.root.is_inside_tree() {
            // It was taken out again within the frame.
            PooledScene { id, ..pooled }.await_return();
            continue;
        }
        let is_entering = |(_, node): &(NodeId, Gd<SyncedNode>)| {
            node.is_instance_valid() && !node.is_inside_tree() && pooled.root.is_ancestor_of(node)
        };
        if instance.nodes.iter().any(is_entering) {
            with_state(|state| {
                state
                    .waiting
                    .returned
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
        pool_name::adapt(&root, id);
        spawn_pose::replace(&root, &mut initial);
        propose(spawner, instance, scene, initial);
    }
}
