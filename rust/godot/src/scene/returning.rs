//! Restores despawned scene nodes from their scene file.

use std::collections::BTreeMap;

use godot::{
    classes::{Node, PackedScene, ResourceLoader},
    prelude::*,
};
use synced_protocol::id::NodeId;
use synced_scene::{Home, LifeEvent, TreeCommand};

use crate::{
    engine::{hierarchy, transplant::Transplant},
    state::{SessionHandle, SessionState},
};

/// Temporary scene instances outside the tree, by file. Restored nodes are taken from them.
type SceneInstances = BTreeMap<String, Option<Gd<Node>>>;

/// Describes the original place of a scene node by its path.
pub(super) fn locate(state: &SessionState, path: &str) -> Home {
    let tree_root = hierarchy::tree_root();
    let at = |end: usize| tree_root.as_ref()?.get_node_or_null(&path[..end]);
    let ends = || path.match_indices('/').map(|(end, _)| end);
    let scenes = ends().chain([path.len()]).filter_map(|end| {
        let file = at(end)?.get_scene_file_path().to_string();
        (!file.is_empty()).then(|| (path[..end].to_owned(), file))
    });
    let level = ends()
        .rev()
        .find_map(at)
        .and_then(|above| state.roots.root_around(&above));
    Home {
        path: path.to_owned(),
        scenes: scenes.collect(),
        level: level.as_ref().map(hierarchy::key),
    }
}

/// Restores all despawned scene nodes between two sessions. A scene that a script has added during
/// the last one returns only `with_added`, because the script would add it a second time.
pub(super) fn restore_all(session: &SessionHandle, with_added: bool) {
    let has_scene = hierarchy::scene_tree().is_some_and(|tree| tree.get_current_scene().is_some());
    let event = LifeEvent::ReturnsDue { all: true };
    let mut work = session.with(|state| synced_scene::handle(state, event));
    while let Some(mut command) = session.with(|state| synced_scene::poll(state, &mut work)) {
        let homes = match &mut command {
            TreeCommand::Restore(homes) => homes.as_mut_slice(),
            _ => &mut [],
        };
        for (id, Home { path, scenes, .. }) in homes {
            let is_replaced = has_scene && !path.contains('/');
            if is_replaced || !with_added && !session.with(|state| state.authored.is_initial(*id)) {
                scenes.retain(|(scene, _)| scene != path);
            }
        }
        session.execute(command);
    }
}

/// Creates scene nodes from their files again. Runs scripts.
pub(crate) fn restore(session: &SessionHandle, homes: &[(NodeId, Home)]) {
    let Some(tree_root) = hierarchy::tree_root() else {
        return;
    };
    let mut instances = SceneInstances::new();
    let exists = |level: u64| InstanceId::from_i64(level.cast_signed()).lookup_validity();
    for (_, home) in homes {
        // The node may have come back with an ancestor. A new instance of the level has its own.
        if !tree_root.has_node(&home.path) && home.level.is_none_or(exists) {
            fill(session, home, &tree_root, &mut instances);
        }
    }
    for instance in instances.into_values().flatten() {
        instance.free();
    }
}

fn fill(
    session: &SessionHandle,
    location: &Home,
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
    location: &Home,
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
