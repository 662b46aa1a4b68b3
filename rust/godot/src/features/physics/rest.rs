//! Confirms the resting poses of bodies, and moves the bodies to them.

use synced_physics::{BodyEvent, Deferred, Placement, RESTS_PER_TRANSACTION};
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
    features::holding::mechanisms,
    scene::confirm,
    send::teleport,
    state::{
        OptimisticChange, PropertyKey, Proposal, SceneNode, SessionHandle, SessionState,
        SyncedProperty,
    },
};

/// Proposes the current transforms of bodies that have come to rest.
pub(super) fn confirm(session: &SessionHandle, deferred: &mut Deferred) {
    session.with(|state| mechanisms::rest_together(state, &mut deferred.rested));
    for bodies in deferred.rested.chunks(RESTS_PER_TRANSACTION) {
        let (mut steps, mut changes) = (Vec::new(), Vec::new());
        for &node in bodies {
            if let Some(step) = transform_of(session, node) {
                steps.push(step);
                changes.push(OptimisticChange::Rest(node));
            } else {
                // The server would refuse the poses of the other bodies along with this one.
                session.with(|state| {
                    state
                        .scene
                        .get_mut(node)
                        .map(|node| node.tell_body(BodyEvent::Invalid))
                });
                deferred.invalid.push(node);
            }
        }
        if !steps.is_empty() {
            let transaction = Transaction {
                guards: Vec::new(),
                steps,
            };
            session.with(|state| state.propose(Proposal::with_changes(transaction, changes)));
        }
    }
    deferred.rested.clear();
}

/// Returns `None` if the transform is not valid for a body.
fn transform_of(session: &SessionHandle, node: NodeId) -> Option<Mutation> {
    let values = targets(session, node).into_iter();
    let values = values.map(|(property, target)| (property, target.get()));
    let values: Vec<_> = values.collect();
    let properties = session.with(|state| {
        let values = values.into_iter();
        let sent = values.map(|(property, value)| {
            let value = variant::to_value(&value, &state.directory).ok()?;
            value.is_valid_for_body().then_some((property, value))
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
            body.place(&before, &confirmed, tick)
        })
    });
    if placement != Placement::Exact {
        set_exactly(
            &mut body,
            writes.iter().map(|(_, write)| write).zip(&previous),
        );
        if let Placement::Glides(step) = placement {
            body.jump(&step);
            if body.is_alive() {
                body.sleep_here();
            }
        } else if placement == Placement::Kept {
            session.with(|state| teleport::mark(state, id));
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
