//! This player's observers, and the nodes whose locations it reports.

use std::mem;

use godot::{classes::Node, prelude::*};
use synced_protocol::view::Observers;
use synced_scene::Turns;

use crate::engine::{concealment::Concealment, game_server, viewpoint};

/// The main thread's part of this player's view. The nodes inside it are the replicated ones.
#[derive(Debug, Default)]
pub(crate) struct LocalView {
    /// The observers that a script has named. They outlast a session.
    observer_nodes: Vec<Gd<Node>>,
    /// The positions that the network thread has been told.
    observers: Observers,
    /// Hidden nodes that have left the tree. Showing them may run scripts, so it is done later.
    released: Vec<Concealment>,
    /// The bound nodes with a radius.
    ranged: Turns,
    /// The nodes with a radius that this player is likely to move.
    moving: Turns,
}

impl LocalView {
    pub(crate) fn set_observer_nodes(&mut self, nodes: Vec<Gd<Node>>) {
        self.observer_nodes = nodes;
    }

    /// The present positions of the named observers, or of the head if none is in the tree.
    fn locate_observers(&self) -> Observers {
        let named = Observers::new(self.observer_nodes.iter().filter_map(viewpoint::position));
        // A game server's camera shows nothing, and would lower the detail of distant trackers.
        if named.positions().is_empty() && !game_server::has_started() {
            Observers::new(viewpoint::player())
        } else {
            named
        }
    }

    /// Returns the observers' positions for the hello of a new session.
    pub(crate) fn begin_session(&mut self) -> Observers {
        self.observers = self.locate_observers();
        self.observers
    }

    /// Returns the observers' new positions if they have moved.
    pub(crate) fn update_observers(&mut self) -> Option<Observers> {
        let observers = self.locate_observers();
        (mem::replace(&mut self.observers, observers) != observers).then_some(observers)
    }

    pub(crate) fn has_observers(&self) -> bool {
        !self.observers.positions().is_empty()
    }

    /// Whether an observer is within `radius` meters of the node. A node without a position is
    /// near everyone.
    pub(crate) fn is_near(&self, node: &Gd<Node>, radius: f32) -> bool {
        viewpoint::position(node).is_none_or(|position| {
            self.observers
                .distance_to(position)
                .is_some_and(|distance| distance <= radius)
        })
    }

    pub(crate) const fn released(&mut self) -> &mut Vec<Concealment> {
        &mut self.released
    }

    pub(crate) const fn ranged_mut(&mut self) -> &mut Turns {
        &mut self.ranged
    }

    pub(crate) const fn moving_mut(&mut self) -> &mut Turns {
        &mut self.moving
    }

    /// Stops reporting locations.
    pub(in crate::state) fn end_session(&mut self) {
        (self.ranged, self.moving) = Default::default();
    }
}
