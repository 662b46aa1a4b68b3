//! Applies updates to the local copy of the player's view, and emits their events.

use bytes::Bytes;
use synced_protocol::{
    control::decode,
    id::PlayerId,
    limits::MAX_WORLD_BYTES,
    message::ServerMessage,
    update::{Update, ViewChange, ViewChanges},
};
use synced_world::{Effect, World};

use crate::{
    event::{MethodCall, SessionEvent},
    event_queue::EventQueue,
    world_diff::event_of,
};

/// The maximum size of an update, in bytes. It allows for a whole world.
const UPDATE_BYTES_MAX: usize = 2 * MAX_WORLD_BYTES;

/// An update cannot be applied to the replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Diverged;

/// The frames of an update whose last frame has not arrived. They stay encoded, which takes far
/// less memory.
#[derive(Debug, Default)]
pub(crate) struct UpdateParts {
    frames: Vec<Bytes>,
    bytes: usize,
}

impl UpdateParts {
    /// Keeps a frame. Returns `false` if the update is too large.
    pub(crate) fn add(&mut self, frame: &[u8]) -> bool {
        self.bytes += frame.len() + size_of::<Bytes>();
        self.frames.push(Bytes::copy_from_slice(frame));
        self.bytes <= UPDATE_BYTES_MAX
    }

    fn into_changes(self) -> impl Iterator<Item = ViewChange> {
        self.frames
            .into_iter()
            .flat_map(|frame| match decode(&frame) {
                Ok(ServerMessage::Update(update)) => update.changes,
                _ => ViewChanges::new(),
            })
    }
}

/// Whether the replica could deliver the calls of an update.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Calls {
    Delivered,
    /// A call to this player was dropped, because the replica lacks its node.
    Dropped,
}

/// Applies an update behind its `earlier` frames, and emits its events for the player `me`. The
/// effects remain in `effects` for other components.
///
/// After an error, the replica and the events reflect the changes up to the invalid one.
pub(crate) fn apply(
    world: &mut World,
    earlier: UpdateParts,
    update: Update,
    me: PlayerId,
    effects: &mut Vec<Effect>,
    events: &mut EventQueue,
) -> Result<Calls, Diverged> {
    effects.clear();
    world.begin_update(update.log_index);

    let mut calls = Calls::Delivered;
    for change in earlier.into_changes().chain(update.changes) {
        if let ViewChange::Call {
            node,
            caller,
            receivers,
            ..
        } = &change
            && receivers.include(me, *caller)
            && world.node(*node).is_none()
        {
            calls = Calls::Dropped;
        }
        apply_change(world, change, me, effects, events)?;
    }
    Ok(calls)
}

fn apply_change(
    world: &mut World,
    change: ViewChange,
    me: PlayerId,
    effects: &mut Vec<Effect>,
    events: &mut EventQueue,
) -> Result<(), Diverged> {
    let first = effects.len();
    if events.has_overflowed()
        || events.is_out_of_memory()
        || world.apply_change(&change, effects).is_err()
    {
        return Err(Diverged);
    }
    let version = world.log_index();
    // Values are moved out of the change where that saves a copy.
    let event = match (change, &effects[first..]) {
        (ViewChange::Despawn(node), _) => SessionEvent::Despawned { node },
        (ViewChange::EndScene(nodes), _) => SessionEvent::SceneEnded { nodes },
        (_, [.., Effect::Despawned { node }]) => SessionEvent::Left { node: *node },
        (
            ViewChange::Set {
                node,
                property,
                value,
            },
            [_],
        ) => SessionEvent::PropertySet {
            node,
            property,
            value,
            version,
        },
        (
            ViewChange::Call {
                node,
                method,
                arguments,
                caller,
                receivers,
            },
            [_],
        ) if receivers.include(me, caller) => SessionEvent::Called(Box::new(MethodCall {
            node,
            method,
            arguments,
            caller,
        })),
        (ViewChange::Contact(confirmed), [touch @ .., Effect::Contacted { .. }]) => {
            if let Some(event) = touch.first().and_then(|effect| event_of(world, effect)) {
                events.push_back(event);
            }
            SessionEvent::Contact(confirmed)
        }
        (ViewChange::Enter(entry), [Effect::Spawned { .. }]) => {
            SessionEvent::Spawned(Box::new((*entry).into()))
        }
        (
            ViewChange::Reparent {
                node,
                parent,
                is_detached: true,
            },
            [_],
        ) => SessionEvent::Detached {
            node,
            parent: Box::new(parent),
        },
        (_, effects) => {
            effects
                .iter()
                .filter_map(|effect| event_of(world, effect))
                .for_each(|event| events.push_back(event));
            return Ok(());
        }
    };
    events.push_back(event);
    Ok(())
}
