//! Applies the session's values and owners to the nodes of the scene.

use godot::prelude::*;
use synced_client::event::SpawnedNode;
use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    simulation::Simulator,
    value::Value,
};
use synced_transport::clock;

use crate::{
    engine::property::PropertyWrite,
    scene::{
        audience,
        confirm::{self, ConfirmedProperty, ReadBack},
        confirmed_write::{set_confirmed, show_confirmed},
        scene_export, stray_writes,
    },
    state::{PropertyKey, SessionHandle, SessionQueries, SessionState},
};

/// Sets a confirmed property and emits `property_confirmed`. Returns the read-back value if the
/// caller still has to store it.
pub(super) fn show(session: &SessionHandle, confirmed: &ConfirmedProperty) -> Option<ReadBack> {
    let ConfirmedProperty {
        at,
        listened,
        write,
        expected,
    } = confirmed;
    if let Some((write, expected)) = write.as_ref().zip(expected.as_ref()) {
        stray_writes::check_confirmed(session, *at, expected, write);
    }
    let read_back = write
        .as_ref()
        .map(|write| set_confirmed(session, write, *at));
    let Some(node) = listened.as_ref().filter(|node| node.is_instance_valid()) else {
        return read_back;
    };
    let path = session.with(|state| {
        read_back
            .into_iter()
            .for_each(|read_back| confirm::read_back(state, read_back));
        confirm::property_path(state, *at).map(GString::from)
    });
    if let Some(path) = path {
        node.emit("property_confirmed", &[path.to_variant()]);
    }
    None
}

/// A change of owner that the game has yet to be told of.
#[derive(Debug)]
#[must_use]
pub(super) struct OwnerChange {
    id: NodeId,
    from: PlayerId,
    to: PlayerId,
}

impl OwnerChange {
    /// Whether this player is about to receive the node's owner-only values, which a handler needs.
    pub(super) fn precedes_values(&self, state: &SessionState) -> bool {
        let node = state.replicated.get(self.id);
        node.is_some_and(|node| node.spawn().policy.visibility.owner_only != 0)
            && state.is_authority(self.id, state.connection.me())
    }

    pub(super) fn emit(self, session: &SessionHandle) {
        if let Some(node) = session.with(|state| state.synced_node(self.id)) {
            let (from, to) = (i64::from(self.from.0), i64::from(self.to.0));
            node.emit("ownership_changed", vslice![from, to]);
        }
    }
}

pub(super) fn change_owner(
    session: &SessionHandle,
    id: NodeId,
    from: PlayerId,
    to: PlayerId,
    is_gift: bool,
) -> OwnerChange {
    let shown = session.with(|state| {
        state.replicated.set_owner(id, to);
        state.replicated.set_gift(id, is_gift);
        state.expect_movement(id);
        confirm::change_owner(state, id, to)
    });
    if to == PlayerId::SERVER {
        // The last streamed values will never be confirmed, so every player reverts to the
        // confirmed values.
        reset_live(session, id);
    } else {
        shown.iter().for_each(PropertyWrite::apply);
    }
    OwnerChange { id, from, to }
}

/// Resets a node's live properties to their confirmed values.
pub(super) fn reset_live(session: &SessionHandle, id: NodeId) {
    let confirmed = session.with(|state| confirm::reset_live(state, id));
    confirmed.iter().for_each(PropertyWrite::apply);
}

/// Applies what the session has made of a node that this player proposed.
pub(crate) fn confirm_own(session: &SessionHandle, spawned: SpawnedNode) {
    let SpawnedNode {
        spawn,
        versions,
        simulator,
        is_gift,
        ..
    } = spawned;
    let id = spawn.node;
    let from = session.with(|state| {
        if simulator != Simulator::default() {
            state.set_simulator(id, simulator, clock::now());
        }
        let node = state.replicated.get(id);
        node.map_or(PlayerId::SERVER, |node| node.owner())
    });
    let properties = spawn.properties.into_iter().zip(versions);
    for (at, (spec, version)) in PropertyKey::all_of(id).zip(properties) {
        // The scene rules have no value for global coordinates, so the local one stays.
        if spec.value != Value::Nil || !scene_export::is_global(&spec.path) {
            confirm_value(session, at, spec.value, version);
        }
    }
    if from != spawn.owner {
        change_owner(session, id, from, spawn.owner, is_gift).emit(session);
    }
    session.with(|state| audience::reconcile(state, id));
}

fn confirm_value(session: &SessionHandle, at: PropertyKey, value: Value, version: LogIndex) {
    show_confirmed(session, at, |state| {
        confirm::confirm_value(state, at, value, version)
    });
}
