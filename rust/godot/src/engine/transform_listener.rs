//! Learns from the engine that a node has moved, so that its transform need not be read at rest.
//!
//! Only a node itself receives `NOTIFICATION_TRANSFORM_CHANGED`, and its script belongs to the
//! game. The listener is therefore an internal child without an owner, which `get_children()`,
//! `duplicate()` and saved scenes leave out.

use std::cell::RefCell;

use godot::{
    classes::{
        Node,
        node::InternalMode,
        notify::{CanvasItemNotification, Node3DNotification},
    },
    prelude::*,
};
use synced_protocol::id::NodeId;

use super::hierarchy;

thread_local! {
    /// Not part of the session's state, which may be borrowed while the engine reports a movement.
    static MOVED: RefCell<Vec<NodeId>> = RefCell::default();
}

/// Takes the next node whose listener was notified.
pub(crate) fn next_moved() -> Option<NodeId> {
    MOVED.with_borrow_mut(Vec::pop)
}

/// Calls `then` in this frame, once the engine has reported what `_process()` has moved. It runs
/// timers after those reports, and still draws what they move.
pub(crate) fn after_reports(then: &Callable) {
    let timer = hierarchy::scene_tree().map(|mut tree| tree.call("create_timer", vslice![0.0]));
    if let Some(Ok(mut timer)) = timer.map(|timer| timer.try_to::<Gd<RefCounted>>()) {
        timer.connect("timeout", then);
    }
}

#[derive(GodotClass)]
#[class(init, internal, base = Node3D)]
pub(crate) struct SyncedListener3D {
    id: NodeId,
    base: Base<Node3D>,
}

#[godot_api]
impl INode3D for SyncedListener3D {
    fn on_notification(&mut self, what: Node3DNotification) {
        // A listener that the game removes is replaced when the node rests again.
        if let Node3DNotification::TRANSFORM_CHANGED
        | Node3DNotification::UNPARENTED
        | Node3DNotification::EXIT_TREE = what
        {
            self.base_mut().set_notify_transform(false);
            MOVED.with_borrow_mut(|moved| moved.push(self.id));
        }
    }
}

#[derive(GodotClass)]
#[class(init, internal, base = Node2D)]
pub(crate) struct SyncedListener2D {
    id: NodeId,
    base: Base<Node2D>,
}

#[godot_api]
impl INode2D for SyncedListener2D {
    fn on_notification(&mut self, what: CanvasItemNotification) {
        if let CanvasItemNotification::TRANSFORM_CHANGED | CanvasItemNotification::UNPARENTED = what
        {
            self.base_mut().set_notify_transform(false);
            MOVED.with_borrow_mut(|moved| moved.push(self.id));
        }
    }
}

/// A listener below one node. It reports one movement after each call of [`Self::arm`], so that a
/// moving node costs no notifications. Dropping it frees the child.
#[derive(Debug)]
pub(crate) struct TransformListener {
    parent: InstanceId,
    child: Gd<Node>,
}

impl TransformListener {
    /// Adds an armed listener to a `Node3D` or `Node2D`, which reports `id`. Returns `None` if the
    /// node was freed. May run the node's `_notification()`.
    pub(crate) fn attach(parent: InstanceId, id: NodeId) -> Option<Self> {
        let mut node = Gd::<Node>::try_from_instance_id(parent).ok()?;
        let mut child: Gd<Node> = if node.clone().try_cast::<Node3D>().is_ok() {
            Gd::from_init_fn(|base| SyncedListener3D { id, base }).upcast()
        } else {
            Gd::from_init_fn(|base| SyncedListener2D { id, base }).upcast()
        };
        child.set_name("SyncedListener");
        // The game's handlers of `child_entered_tree` and `node_added` expect only its own nodes.
        let mut emitters: [Gd<Object>; 2] =
            [node.clone().upcast(), hierarchy::scene_tree()?.upcast()];
        let were_blocked = emitters
            .each_ref()
            .map(|object| object.is_blocking_signals());
        emitters
            .iter_mut()
            .for_each(|object| object.set_block_signals(true));
        node.add_child_ex(&child)
            .internal(InternalMode::BACK)
            .done();
        for (object, was_blocked) in emitters.iter_mut().zip(were_blocked) {
            if object.is_instance_valid() {
                object.set_block_signals(was_blocked);
            }
        }
        let listener = Self { parent, child };
        listener.arm();
        Some(listener)
    }

    pub(crate) const fn parent(&self) -> InstanceId {
        self.parent
    }

    /// Returns `false` if the game has freed or removed the child.
    pub(crate) fn arm(&self) -> bool {
        let parent = self
            .child
            .is_instance_valid()
            .then(|| self.child.get_parent());
        if parent.flatten().map(|parent| parent.instance_id()) != Some(self.parent) {
            return false;
        }
        match self.child.clone().try_cast::<Node3D>() {
            Ok(mut child) => child.set_notify_transform(true),
            Err(child) => child.cast::<Node2D>().set_notify_transform(true),
        }
        true
    }
}

impl Drop for TransformListener {
    fn drop(&mut self) {
        // The parent may be leaving the tree, and cannot lose a child then.
        if self.child.is_instance_valid() && hierarchy::scene_tree().is_some() {
            self.child.queue_free();
        }
    }
}
