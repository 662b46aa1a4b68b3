//! Restores despawned scene nodes from their scene file.

use std::collections::BTreeMap;

use godot::{
    classes::{Node, PackedScene, ResourceLoader},
    prelude::*,
};
use synced_protocol::id::NodeId;

use crate::{
    engine::{hierarchy, transplant::Transplant},
    state::{HomeLocation, SessionHandle, SessionState},
};

/// Temporary scene instances outside the tree, by file. Restored nodes are taken from them.
type SceneInstances = BTreeMap<String, Option<Gd<Node>>>;

/// Records a despawned scene node that is about to be freed. `home` is its original path.
pub(crate) fn remember(session: &SessionHandle, id: NodeId, home: String) {
    let Some(tree_root) = hierarchy::tree_root() else {
        return;
    };
    let ends = home.match_indices('/').map(|(end, _)| end);
    let scenes = ends.chain([home.len()]).filter_map(|end| {
        let above = tree_root.get_node_or_null(&home[..end])?;
        let file = above.get_scene_file_path().to_string();
        (!file.is_empty()).then(|| (home[..end].to_owned(), file))
    });
    let scenes = scenes.collect();
    let above = home
        .rmatch_indices('/')
        .find_map(|(end, _)| tree_root.get_node_or_null(&home[..end]));
    let level = session.with(|state| Some(state.roots.root_around(&above?)?.instance_id()));
    let location = HomeLocation {
        path: home,
        scenes,
        level,
    };
    session.with(|state| state.waiting.remember_home(id, location));
}

/// Restores all despawned scene nodes between two sessions. A scene that a script has added returns
/// only if it `is_initial`, because the script would otherwise add it a second time.
pub(super) fn restore_all(session: &SessionHandle, is_initial: impl Fn(NodeId) -> bool) {
    let tree = hierarchy::tree_root().and_then(|root| root.get_tree_or_null());
    let has_scene = tree.is_some_and(|tree| tree.get_current_scene().is_some());
    for (id, mut location) in session.with(|state| state.waiting.take_away()) {
        let path = location.path.clone();
        let is_replaced = has_scene && !path.contains('/');
        if is_replaced || !is_initial(id) {
            location.scenes.retain(|(scene, _)| *scene != path);
        }
        session.with(|state| state.waiting.postpone_return(path, location));
    }
    run(session);
}

/// Restores the nodes that are scheduled to be restored. Runs once per frame.
pub(crate) fn run(session: &SessionHandle) {
    let returning = session.with(|state| state.waiting.take_returning());
    let Some(tree_root) = hierarchy::tree_root().filter(|_| !returning.is_empty()) else {
        return;
    };
    let mut instances = SceneInstances::new();
    // Parents come first.
    for (path, location) in returning {
        match tree_root.get_node_or_null(&path) {
            // The node was despawned in this frame.
            Some(node) if node.is_queued_for_deletion() => {
                session.with(|state| state.waiting.postpone_return(path, location));
            }
            // The node was restored along with an ancestor, or its scene was reloaded.
            Some(_) => {}
            // A new instance of the level has its own nodes.
            None if location.level.is_some_and(|level| !level.lookup_validity()) => {}
            None => fill(session, &location, &tree_root, &mut instances),
        }
    }
    for instance in instances.into_values().flatten() {
        instance.free();
    }
}

fn fill(
    session: &SessionHandle,
    location: &HomeLocation,
    tree_root: &Gd<Node>,
    instances: &mut SceneInstances,
) {
    let (parent, name) = location
        .path
        .rsplit_once('/')
        .unwrap_or(("", &location.path));
    let parent = if parent.is_empty() {
        Some(tree_root.clone())
    } else {
        tree_root.get_node_or_null(parent)
    };
    // If the scene is no longer loaded, the node reappears when the scene is loaded again.
    let Some(mut parent) = parent else { return };
    let mut scenes = location.scenes.iter();
    let found = scenes.find_map(|(scene, file)| take(location, tree_root, instances, scene, file));
    let Some((mut node, index)) = found else {
        // Without other players, nobody has the node.
        if !session.with(|state| state.connection.is_joined_explicitly()) {
            return;
        }
        godot_warn!(
            "SyncedSession: cannot restore {}, because no scene file contains it. The node is \
             synced again when a script adds it",
            location.path
        );
        return;
    };
    node.set_name(name);
    let is_opened = parent == *tree_root;
    if is_opened {
        session.with(SessionState::scene_reopened);
    }
    parent.add_child(&node);
    if is_opened {
        open(&node);
    }
    let is_child = |node: &Gd<Node>| node.get_parent().as_ref() == Some(&parent);
    if let Some(index) = index.filter(|_| node.is_instance_valid() && is_child(&node)) {
        let last = parent.get_child_count() - 1;
        parent.move_child(&node, index.min(last));
    }
}

/// Takes the node out of a scene instance that contains it. Also returns its child index, unless
/// the node is the scene's root.
fn take(
    location: &HomeLocation,
    tree_root: &Gd<Node>,
    instances: &mut SceneInstances,
    scene: &str,
    file: &str,
) -> Option<(Gd<Node>, Option<i32>)> {
    let instance = instances
        .entry(file.to_owned())
        .or_insert_with(|| instantiate_file(file));
    let Some(within) = location.path[scene.len()..].strip_prefix('/') else {
        return Some((instance.take()?, None));
    };
    let source = instance.as_ref()?;
    let node = source.get_node_or_null(within)?;
    let index = node.get_index();
    let open_scene = tree_root.get_node_or_null(scene);
    // Another level may have taken the place of the node's own.
    let open_scene = open_scene.filter(|scene| scene.get_scene_file_path() == file)?;
    Transplant::new(source, &open_scene, &node).take_out();
    Some((node, Some(index)))
}

fn instantiate_file(file: &str) -> Option<Gd<Node>> {
    let scene = ResourceLoader::singleton().load(file)?;
    scene.try_cast::<PackedScene>().ok()?.instantiate()
}

/// Makes a restored scene the current scene, if there is none.
fn open(scene: &Gd<Node>) {
    let tree = hierarchy::tree_root().and_then(|root| root.get_tree_or_null());
    if let Some(mut tree) = tree.filter(|_| scene.is_instance_valid())
        && tree.get_current_scene().is_none()
    {
        tree.set_current_scene(scene);
    }
}
