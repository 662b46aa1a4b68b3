//! This player's observers, and the nodes of the local scene that are outside its view.

use std::{collections::HashMap, mem};

use godot::{classes::Node, prelude::*};
use synced_protocol::{id::NodeId, time::Micros, view::Observers};

use super::turns::Turns;
use crate::engine::{concealment::Concealment, game_server, viewpoint};

/// The main thread's part of this player's view. The nodes inside it are the replicated ones.
#[derive(Debug, Default)]
pub(crate) struct LocalView {
    /// The observers that a script has named. They outlast a session.
    observer_nodes: Vec<Gd<Node>>,
    /// The positions that the network thread has been told.
    observers: Observers,
    outside: HashMap<NodeId, OutsideNode>,
    /// The scene nodes outside the view that the session may lack.
    undeclared: Turns,
    /// Hidden nodes that have left the tree. Showing them may run scripts, so it is done later.
    released: Vec<Concealment>,
    /// The bound nodes with a radius.
    ranged: Turns,
    /// The nodes with a radius that this player is likely to move.
    moving: Turns,
}

#[derive(Debug)]
struct OutsideNode {
    /// `None` if the root belongs to another `SyncedNode`.
    concealment: Option<Concealment>,
    /// The local time since which the node has been expected to enter the view.
    expected_since: Option<Micros>,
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

    pub(crate) fn is_outside(&self, id: NodeId) -> bool {
        self.outside.contains_key(&id)
    }

    pub(crate) fn has_outside(&self) -> bool {
        !self.outside.is_empty()
    }

    /// The nodes outside the view, in ascending order.
    pub(crate) fn outside(&self) -> Vec<NodeId> {
        let mut nodes: Vec<_> = self.outside.keys().copied().collect();
        nodes.sort_unstable();
        nodes
    }

    /// The game's own value of `visible`, if the node's root is hidden.
    pub(crate) fn was_visible(&self, id: NodeId) -> Option<bool> {
        self.outside.get(&id)?.concealment.as_ref()?.was_visible()
    }

    pub(crate) fn add_outside(&mut self, id: NodeId, concealment: Option<Concealment>) {
        self.outside.insert(
            id,
            OutsideNode {
                concealment,
                expected_since: None,
            },
        );
    }

    /// Stops treating a node as outside, and queues its root to be shown. Returns whether it was
    /// outside.
    pub(crate) fn release(&mut self, id: NodeId) -> bool {
        let Some(node) = self.outside.remove(&id) else {
            return false;
        };
        self.undeclared.remove(id);
        self.released.extend(node.concealment);
        true
    }

    pub(crate) fn next_released(&mut self) -> Option<Concealment> {
        self.released.pop()
    }

    /// Records that the session may lack a node, if that node is outside the view.
    pub(crate) fn doubt(&mut self, id: NodeId) {
        if let Some(node) = self.outside.get_mut(&id) {
            node.expected_since = None;
            self.undeclared.insert(id);
        }
    }

    /// Records whether a node should be in the view by now. Returns for how long that has been so.
    pub(crate) fn expect(&mut self, id: NodeId, is_expected: bool, now: Micros) -> Micros {
        self.outside.get_mut(&id).map_or(Micros::ZERO, |node| {
            node.expected_since = is_expected.then(|| node.expected_since.unwrap_or(now));
            now.since(node.expected_since.unwrap_or(now))
        })
    }

    pub(crate) const fn undeclared_mut(&mut self) -> &mut Turns {
        &mut self.undeclared
    }

    pub(crate) const fn ranged_mut(&mut self) -> &mut Turns {
        &mut self.ranged
    }

    pub(crate) const fn moving_mut(&mut self) -> &mut Turns {
        &mut self.moving
    }

    /// Stops reporting locations. Nodes stay outside until they are released.
    pub(in crate::state) fn end_session(&mut self) {
        (self.ranged, self.moving) = Default::default();
    }
}
