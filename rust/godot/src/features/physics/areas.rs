//! Listens to all areas of the scene. A body cannot list the areas that it is in, and a query of
//! the space would miss those without a collision layer.

use godot::prelude::*;
use synced_physics::AreaEntry;

use crate::{
    engine::{driven_body::object_id, hierarchy},
    state::Shared,
};

type Entries = Shared<Vec<AreaEntry>>;

#[derive(Debug)]
pub(super) struct AreaListener {
    entries: Entries,
}

impl AreaListener {
    /// Connects to the present and future areas of the scene tree.
    pub(super) fn start() -> Self {
        let entries = Entries::default();
        let queue = entries.clone();
        let on_entry = Callable::from_fn("on_body_entered", move |arguments| {
            // An earlier handler may have freed either node.
            let id = |argument: &Variant| Some(object_id(&argument.try_to().ok()?));
            if let [body, area] = arguments
                && let Some((body, area)) = id(body).zip(id(area))
            {
                queue.with(|queue| queue.push(AreaEntry { area, body }));
            }
        });
        if let Some((mut tree, root)) = hierarchy::scene_tree().zip(hierarchy::tree_root()) {
            let mut stack = vec![root];
            while let Some(node) = stack.pop() {
                stack.extend(node.get_children().iter_shared());
                listen(node, &on_entry);
            }
            let on_added = Callable::from_fn("on_node_added", move |arguments| {
                if let Some(node) = arguments
                    .first()
                    .and_then(|argument| argument.try_to().ok())
                {
                    listen(node, &on_entry);
                }
            });
            tree.connect("node_added", &on_added);
        }
        Self { entries }
    }

    /// Replaces `entries` with those since the last call.
    pub(super) fn take(&self, entries: &mut Vec<AreaEntry>) {
        entries.clear();
        self.entries.with(|queued| std::mem::swap(queued, entries));
    }
}

fn listen(mut node: Gd<Node>, on_entry: &Callable) {
    if node.is_class("Area3D") || node.is_class("Area2D") {
        let bound = on_entry.bind(&[node.to_variant()]);
        if !node.is_connected("body_entered", &bound) {
            node.connect("body_entered", &bound);
        }
    }
}
