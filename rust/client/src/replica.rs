//! Applies commits to the local replica of the world, and emits their events.

use std::iter::Peekable;

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    message::{Change, Commit},
    mutation::{Mutation, Transaction},
    simulation::Simulator,
};
use synced_world::{ApplyOutcome, Effect, World};

use crate::event::{MethodCall, SessionEvent, SpawnedNode};

/// The replica differs from the server's world.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Diverged;

/// Applies a commit and emits its events in order, as seen by the player `me`. The effects remain
/// in `effects` for other components.
pub(crate) fn apply(
    world: &mut World,
    commit: Commit,
    me: PlayerId,
    effects: &mut Vec<Effect>,
    mut emit: impl FnMut(SessionEvent),
) -> Result<(), Diverged> {
    effects.clear();
    // A record could change the world without any event.
    if matches!(commit.entry.change, Change::BetweenRooms(_)) {
        return Err(Diverged);
    }
    // Servers only publish entries that were applied.
    match world.apply(commit.log_index, &commit.entry, effects) {
        Ok(ApplyOutcome::Applied) => {}
        Ok(ApplyOutcome::Duplicate) | Err(_) => return Err(Diverged),
    }
    let simulators = effects.iter().filter_map(simulator_changed);
    match commit.entry.change {
        Change::Transaction {
            player,
            transaction,
            ..
        } => {
            let players = (player, me);
            emit_transaction(commit.log_index, players, transaction, effects, &mut emit);
            emit_reshaped(world, effects, &mut emit);
        }
        Change::Settled(part) => {
            let players = (part.rights.player, me);
            emit_transaction(
                commit.log_index,
                players,
                part.transaction,
                effects,
                &mut emit,
            );
            emit_reshaped(world, effects, &mut emit);
        }
        Change::PlayerJoined { player, .. } => {
            emit(SessionEvent::PlayerJoined(player));
            effects.iter().filter_map(host_changed).for_each(&mut emit);
        }
        Change::PlayerReturned { player, .. } => emit(SessionEvent::PlayerReturned(player)),
        Change::HostChanged { player } => emit(SessionEvent::HostChanged(player)),
        Change::PlayerLeft { player } => {
            effects
                .iter()
                .filter_map(player_left_event)
                .for_each(&mut emit);
            emit(SessionEvent::PlayerLeft(player));
        }
        Change::FinalValues { .. } => {
            emit_final_values(world, commit.log_index, effects, &mut emit)
        }
        // Servers do not send these entries to clients.
        Change::TokenUsed { .. } | Change::Restore { .. } | Change::BetweenRooms(_) => {}
    }
    // Emit these last, because a body that the same commit puts to rest ends up without a
    // simulator.
    simulators.for_each(emit);
    Ok(())
}

/// Emits the reshaped nodes. Their transaction has no other steps, so `world` has their state.
fn emit_reshaped(world: &World, effects: &[Effect], mut emit: impl FnMut(SessionEvent)) {
    for effect in effects {
        if let Effect::Reshaped { node } = *effect
            && let Some(node) = world.node(node)
        {
            emit(SessionEvent::Reshaped(Box::new(node.into())));
        }
    }
}

/// Emits the final values that were set, as listed in `effects`.
fn emit_final_values(
    world: &World,
    version: LogIndex,
    effects: &[Effect],
    mut emit: impl FnMut(SessionEvent),
) {
    for effect in effects {
        if let Effect::PropertySet { node, property } = *effect
            && let Some(set) = world.node(node).and_then(|node| node.property(property))
        {
            emit(SessionEvent::PropertySet {
                node,
                property,
                value: set.value().clone(),
                version,
            });
        }
    }
}

/// Values and their order come from the transaction, and previous owners come from the effects.
fn emit_transaction(
    version: LogIndex,
    (caller, me): (PlayerId, PlayerId),
    transaction: Transaction,
    effects: &[Effect],
    mut emit: impl FnMut(SessionEvent),
) {
    let mut owners = effects.iter().filter_map(owner_changed).peekable();
    let mut detached = effects.iter().filter_map(detached_from).peekable();
    for step in transaction.steps {
        match step {
            Mutation::Spawn(spawn) => emit(SessionEvent::Spawned(Box::new(SpawnedNode {
                versions: vec![version; spawn.properties.len()],
                spawn,
                simulator: Simulator::default(),
            }))),
            Mutation::Despawn { node } => {
                while let Some((_, event)) = detached.next_if(|(carrier, _)| *carrier == node) {
                    emit(event);
                }
                emit(SessionEvent::Despawned { node });
            }
            Mutation::Reparent { node, parent } => emit(SessionEvent::Reparented {
                node,
                parent: Box::new(parent),
            }),
            Mutation::SetProperties { node, properties } => {
                for (property, value) in properties {
                    emit(SessionEvent::PropertySet {
                        node,
                        property,
                        value,
                        version,
                    });
                }
            }
            Mutation::TransferOwnership { node, to } => {
                take_owner_change(&mut owners, node, to)
                    .into_iter()
                    .for_each(&mut emit);
            }
            Mutation::EndScene { nodes } => {
                while let Some((_, event)) = detached.next_if(|(from, _)| nodes.contains(from)) {
                    emit(event);
                }
                emit(SessionEvent::SceneEnded { nodes });
            }
            Mutation::Call {
                node,
                method,
                arguments,
                receivers,
            } if receivers.include(me, caller) => {
                emit(SessionEvent::Called(Box::new(MethodCall {
                    node,
                    method,
                    arguments,
                    caller,
                })))
            }
            Mutation::Simulate { .. }
            | Mutation::Call { .. }
            | Mutation::Reshape(_)
            | Mutation::InRoom(_) => {}
        }
    }
}

/// Returns the event for a step that changed the owner. If the step changed nothing, the next
/// effect belongs to a later step and is left in place.
fn take_owner_change(
    owners: &mut Peekable<impl Iterator<Item = (NodeId, PlayerId, PlayerId)>>,
    node: NodeId,
    to: PlayerId,
) -> Option<SessionEvent> {
    let (node, from, to) = owners.next_if(|change| (change.0, change.2) == (node, to))?;
    Some(SessionEvent::OwnerChanged { node, from, to })
}

const fn owner_changed(effect: &Effect) -> Option<(NodeId, PlayerId, PlayerId)> {
    match *effect {
        Effect::OwnerChanged { node, from, to } => Some((node, from, to)),
        _ => None,
    }
}

const fn simulator_changed(effect: &Effect) -> Option<SessionEvent> {
    match *effect {
        Effect::SimulatorChanged { node, to } => Some(SessionEvent::SimulatorChanged { node, to }),
        _ => None,
    }
}

/// For a detached node, returns its former carrier and the event to emit.
fn detached_from(effect: &Effect) -> Option<(NodeId, SessionEvent)> {
    let Effect::Detached {
        node,
        carrier,
        parent,
    } = effect
    else {
        return None;
    };
    let (node, parent) = (*node, parent.clone());
    Some((*carrier, SessionEvent::Detached { node, parent }))
}

fn player_left_event(effect: &Effect) -> Option<SessionEvent> {
    match *effect {
        Effect::OwnerChanged { node, from, to } => {
            Some(SessionEvent::OwnerChanged { node, from, to })
        }
        Effect::Despawned { node } => Some(SessionEvent::Despawned { node }),
        Effect::HostChanged { .. } => host_changed(effect),
        _ => detached_from(effect).map(|(_, event)| event),
    }
}

const fn host_changed(effect: &Effect) -> Option<SessionEvent> {
    match *effect {
        Effect::HostChanged { to } => Some(SessionEvent::HostChanged(to)),
        _ => None,
    }
}
