//! Confirms where bodies rest, and puts them there.

use synced_protocol::{
    id::{NodeId, PropertyId},
    mutation::{Mutation, Transaction},
    value::Value,
};

use crate::{
    classes::session::with_state,
    engine::{
        property::{PropertyTarget, PropertyWrite},
        raw::EngineValue,
        rigid_body::RigidBody,
        variant,
    },
    state::{OptimisticChange, PropertyKey, Proposal, SceneNode, SessionState},
};

/// So many bodies are confirmed at once. If one of them has moved on, all are proposed again.
const BODIES_PER_TRANSACTION: usize = 16;

/// Proposes the present transforms of bodies that have come to rest.
pub(super) fn confirm(rested: &mut Vec<NodeId>) {
    for bodies in rested.chunks(BODIES_PER_TRANSACTION) {
        let steps = bodies.iter().filter_map(|id| transform_of(*id)).collect();
        let transaction = Transaction {
            guards: Vec::new(),
            steps,
        };
        let changes = bodies.iter().copied().map(OptimisticChange::Rest);
        let changes = changes.collect();
        if !transaction.steps.is_empty() {
            with_state(|state| {
                state.propose(Proposal {
                    transaction,
                    changes,
                })
            });
        }
    }
    rested.clear();
}

fn transform_of(node: NodeId) -> Option<Mutation> {
    let values = targets(node).into_iter();
    let values = values.map(|(property, target)| (property, target.get()));
    let values: Vec<_> = values.collect();
    let properties = with_state(|state| {
        let values = values.into_iter();
        let sent = values.map(|(property, value)| {
            let value = variant::to_value(&value, &state.directory).ok()?;
            Some((property, value))
        });
        sent.collect::<Option<Vec<(PropertyId, Value)>>>()
    })?;
    Some(Mutation::SetProperties { node, properties })
}

/// The properties that place a body.
fn targets(node: NodeId) -> Vec<(PropertyId, PropertyTarget)> {
    with_state(|state| {
        let node = state.scene.get(node);
        node.map(|node| node.targets_where(|property| property.is_of_body))
            .unwrap_or_default()
    })
}

/// Puts a body where the session has confirmed it, exactly. If it is far off, it goes there smoothly in the next ticks.
pub(super) fn place(id: NodeId) {
    let found = with_state(|state| {
        let body = state.scene.alive(id)?.body()?.engine_body();
        Some((body, confirmed_transform(state, id)))
    });
    let Some((mut body, writes)) = found else {
        return;
    };
    let before = body.state();
    let there: Vec<_> = writes.iter().map(|(_, write)| write.target.get()).collect();
    set_exactly(
        &mut body,
        writes.iter().map(|(_, write)| (write, &write.value)),
    );
    if !body.is_alive() {
        return;
    }
    let confirmed = body.state();
    let stays = with_state(|state| {
        let node = state.scene.get_mut(id).and_then(SceneNode::body_mut);
        node.is_some_and(|body| body.placed(&before, &confirmed))
    });
    if !stays {
        set_exactly(&mut body, writes.iter().map(|(_, write)| write).zip(&there));
        return;
    }
    body.sleep_here();
    with_state(|state| {
        for (at, write) in writes {
            state.rest_at(at, write.value);
        }
        state.scene.recheck(id);
    });
}

/// Sets a body's transform while the physics server is not told, since it would give it back rounded.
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

/// Shows a sleeping body exactly where it was confirmed.
pub(crate) fn show_exactly(id: NodeId, write: &PropertyWrite) {
    let body = with_state(|state| Some(state.scene.alive(id)?.body()?.engine_body()));
    if let Some(mut body) = body {
        set_exactly(&mut body, std::iter::once((write, &write.value)));
    }
}

fn confirmed_transform(state: &SessionState, node: NodeId) -> Vec<(PropertyKey, PropertyWrite)> {
    let known = state.scene.get(node);
    let targets = known.map(|node| node.targets_where(|property| property.is_of_body));
    let targets = targets.unwrap_or_default().into_iter();
    let writes = targets.filter_map(|(property, target)| {
        let at = PropertyKey { node, property };
        let value = variant::to_engine(state.replicated.value(at)?, &state.directory);
        Some((at, PropertyWrite { target, value }))
    });
    writes.collect()
}
