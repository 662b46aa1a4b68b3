//! Confirms the resting poses of bodies, and moves the bodies to them.

use synced_protocol::{
    id::{NodeId, PropertyId},
    mutation::{Mutation, Transaction},
    value::Value,
};

use crate::{
    engine::{
        property::{PropertyTarget, PropertyWrite},
        raw::{EngineValue, tick_length},
        rigid_body::RigidBody,
        variant,
    },
    scene::confirm,
    state::{
        OptimisticChange, Placement, PropertyKey, Proposal, SceneNode, SessionHandle, SessionState,
        SyncedProperty,
    },
};

/// The number of bodies confirmed in one transaction. If one of them has moved again, all are
/// proposed again.
const BODIES_PER_TRANSACTION: usize = 16;

/// Proposes the current transforms of bodies that have come to rest.
pub(super) fn confirm(session: &SessionHandle, rested: &mut Vec<NodeId>) {
    for bodies in rested.chunks(BODIES_PER_TRANSACTION) {
        let steps = bodies
            .iter()
            .filter_map(|id| transform_of(session, *id))
            .collect();
        let transaction = Transaction {
            guards: Vec::new(),
            steps,
        };
        let changes = bodies.iter().copied().map(OptimisticChange::Rest);
        let changes = changes.collect();
        if !transaction.steps.is_empty() {
            session.with(|state| {
                state.propose(Proposal {
                    transaction,
                    changes,
                })
            });
        }
    }
    rested.clear();
}

fn transform_of(session: &SessionHandle, node: NodeId) -> Option<Mutation> {
    let values = targets(session, node).into_iter();
    let values = values.map(|(property, target)| (property, target.get()));
    let values: Vec<_> = values.collect();
    let properties = session.with(|state| {
        let values = values.into_iter();
        let sent = values.map(|(property, value)| {
            let value = variant::to_value(&value, &state.directory).ok()?;
            Some((property, value))
        });
        sent.collect::<Option<Vec<(PropertyId, Value)>>>()
    })?;
    Some(Mutation::SetProperties { node, properties })
}

/// The properties that hold a body's pose.
fn targets(session: &SessionHandle, node: NodeId) -> Vec<(PropertyId, PropertyTarget)> {
    session.with(|state| {
        let node = state.scene.get(node);
        node.map(|node| node.targets_where(SyncedProperty::is_body))
            .unwrap_or_default()
    })
}

/// Moves a body to its exact confirmed pose. If it is far from that pose, it is corrected smoothly
/// over the next ticks.
pub(super) fn place(session: &SessionHandle, id: NodeId) {
    let found = session.with(|state| {
        let body = state.scene.alive(id)?.body()?.engine_body();
        Some((body, confirmed_transform(state, id)))
    });
    let Some((mut body, writes)) = found else {
        return;
    };
    let before = body.state();
    let previous: Vec<_> = writes.iter().map(|(_, write)| write.target.get()).collect();
    set_exactly(
        &mut body,
        writes.iter().map(|(_, write)| (write, &write.value)),
    );
    if !body.is_alive() {
        return;
    }
    let confirmed = body.state();
    let tick = tick_length();
    let placement = session.with(|state| {
        let node = state.scene.get_mut(id).and_then(SceneNode::body_mut);
        node.map_or(Placement::Later, |body| {
            body.placed(&before, &confirmed, tick)
        })
    });
    if placement != Placement::Stays {
        set_exactly(
            &mut body,
            writes.iter().map(|(_, write)| write).zip(&previous),
        );
        if let Placement::Glides(step) = placement {
            body.jump(&step);
            if body.is_alive() {
                body.sleep_here();
            }
        }
        return;
    }
    body.sleep_here();
    session.with(|state| {
        for (at, write) in writes {
            confirm::rest_at(state, at, write.value);
        }
        state.scene.recheck(id);
    });
}

/// Sets a body's transform without notifying the physics server, which would write it back rounded.
fn set_exactly<'a>(
    body: &mut RigidBody,
    writes: impl Iterator<Item = (&'a PropertyWrite, &'a EngineValue)>,
) {
    body.without_physics(|| {
        for (write, value) in writes {
            write.target.set(value);
        }
    });
}

fn confirmed_transform(state: &SessionState, node: NodeId) -> Vec<(PropertyKey, PropertyWrite)> {
    let known = state.scene.get(node);
    let targets = known.map(|node| node.targets_where(SyncedProperty::is_body));
    let targets = targets.unwrap_or_default().into_iter();
    let writes = targets.filter_map(|(property, target)| {
        let at = PropertyKey { node, property };
        let value = variant::to_engine(state.replicated.value(at)?, &state.directory);
        Some((at, PropertyWrite { target, value }))
    });
    writes.collect()
}
