//! The work for levels in each frame.

mod loading;
mod mismatch;

use godot::prelude::*;

use self::loading::LevelLoading;
use crate::{engine::hierarchy, scene::deferred, scene::levels, state::SessionHandle};

/// Reports this player's level, and takes the player to the host's destination.
#[derive(Debug, Default)]
pub(crate) struct LevelPass {
    loading: LevelLoading,
}

impl LevelPass {
    /// The nodes that have left the tree must be processed first.
    pub(crate) fn report(session: &SessionHandle) {
        session.with(|state| {
            if state.roots.refresh() {
                state.levels.outdate_report();
                hierarchy::note_new_path();
            }
            if state.connection.is_joined() {
                levels::follow_host(state, false);
                levels::report(state);
            }
        });
        mismatch::warn(session);
    }

    /// May run scripts, and replace the current scene.
    pub(crate) fn load(&mut self, session: &SessionHandle) {
        self.loading.run(session);
    }
}

/// Finds the levels that are in the tree, and those that enter it later. Call it once.
pub(crate) fn watch_tree(session: SessionHandle) {
    let Some((mut tree, root)) = hierarchy::scene_tree().zip(hierarchy::tree_root()) else {
        return;
    };
    let watched = session.clone();
    let notice = move |node: &Gd<Node>| {
        session.with(|state| {
            state.roots.notice(node);
            levels::note_loaded(state);
        });
    };
    let mut stack = vec![root];
    while let Some(node) = stack.pop() {
        stack.extend(
            node.get_children()
                .iter_shared()
                .filter(|child| child.is_inside_tree()),
        );
        notice(&node);
    }
    let on_added = Callable::from_fn("notice_level", move |arguments| {
        hierarchy::note_new_path();
        let node = arguments
            .first()
            .and_then(|argument| argument.try_to::<Gd<Node>>().ok());
        if let Some(node) = node.filter(|node| !node.get_scene_file_path().is_empty()) {
            notice(&node);
        }
    });
    tree.connect("node_added", &on_added);
    let on_renamed = Callable::from_fn("notice_name", |_| hierarchy::note_new_path());
    tree.connect("node_renamed", &on_renamed);
    // This connection precedes those of the scripts that await the signal.
    let on_changed = Callable::from_fn("notice_scene", move |_| deferred::watch_queued(&watched));
    tree.connect("scene_changed", &on_changed);
}
