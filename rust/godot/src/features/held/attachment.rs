//! Displays the objects that are attached to a held object, such as a scope on a rifle.

use godot::{classes::Node3D, prelude::*};

use super::overlay::Overlay;
use crate::engine::physics_interpolation;

/// The longest chain of attachments that is followed. Players can also build a ring.
const DEPTH_MAX: u8 = 4;

/// An object that the scene moves with a socket in each physics tick, without being its child.
#[derive(Debug)]
pub(crate) struct Attached {
    pub object: Gd<Node3D>,
    pub socket: Gd<Node3D>,
    /// The object's transform relative to the socket.
    pub offset: Transform3D,
    /// The attachment ends when this node is freed.
    pub link: Gd<Node3D>,
}

impl Attached {
    fn is_alive(&self) -> bool {
        let is_alive = |node: &Gd<Node3D>| node.is_instance_valid() && node.is_inside_tree();
        [&self.object, &self.socket, &self.link]
            .into_iter()
            .all(is_alive)
            && !self.link.is_queued_for_deletion()
    }
}

/// All attached objects.
#[derive(Debug, Default)]
pub(super) struct Attachments(Vec<Attached>);

impl Attachments {
    pub(super) fn add(&mut self, attached: Attached) {
        self.0
            .retain(|it| it.is_alive() && it.object != attached.object);
        self.0.push(attached);
    }

    /// Moves the objects on `carrier` to where their sockets are displayed. May run scripts.
    pub(super) fn show(&self, carrier: &Gd<Node3D>, depth: u8, overlays: &mut Vec<Overlay>) {
        for it in self
            .0
            .iter()
            .filter(|it| depth < DEPTH_MAX && it.is_alive())
        {
            if carrier.is_instance_valid() && carrier.is_ancestor_of(&it.socket) {
                let shown = it.socket.get_global_transform() * it.offset;
                overlays.extend(Overlay::show(it.object.clone(), shown));
                physics_interpolation::skip(&it.object);
                self.show(&it.object, depth + 1, overlays);
            }
        }
    }
}
