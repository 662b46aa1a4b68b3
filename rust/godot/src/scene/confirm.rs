//! Applies confirmations and rejections to the properties of nodes in the scene.

use godot::prelude::*;
use synced_physics::{BodyEvent, Mover, NodeOwnership};
use synced_protocol::{
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId},
    mutation::Mutation,
    value::Value,
};
use synced_transport::clock;

use super::{owner_only, unseen};
use crate::{
    engine::{
        error_log,
        property::{PropertyTarget, PropertyWrite},
        raw::{self, EngineValue},
        variant,
    },
    state::{
        LiveProperty, News, NodeHandle, OptimisticChange, PropertyKey, PropertyState, Proposal,
        SceneNode, SessionState, SharedBody, SyncedProperty,
    },
};

/// A newly confirmed property, with the work to do once the state is no longer borrowed.
#[derive(Debug)]
pub(crate) struct ConfirmedProperty {
    pub at: PropertyKey,
    /// The node, if its `property_confirmed` signal is connected.
    pub listened: Option<NodeHandle>,
    /// The write to apply, or `None` if the scene already has this value.
    pub write: Option<PropertyWrite>,
    /// See [`SyncedProperty::expected`].
    pub expected: Option<EngineValue>,
}

/// A property's value, read back after a write. A setter may have changed the written value.
#[derive(Debug)]
pub(crate) struct ReadBack {
    at: PropertyKey,
    value: EngineValue,
}

impl ReadBack {
    pub(crate) const fn new(at: PropertyKey, value: EngineValue) -> Self {
        Self { at, value }
    }
}

/// Stores a confirmed value. `signal` is the cached name of the `property_confirmed` signal.
pub(crate) fn confirm(
    state: &mut SessionState,
    at: PropertyKey,
    value: Value,
    version: LogIndex,
    signal: &StringName,
) -> ConfirmedProperty {
    let node = state.scene.get(at.node);
    let checked = node.filter(|_| error_log::is_debug_build());
    let expected = checked.and_then(|node| {
        node.binding()?
            .properties()
            .get(usize::from(at.property.0))?
            .expected()
    });
    let listened = node
        .map(SceneNode::handle)
        .filter(|node| raw::is_connected(node.instance_id_unchecked(), signal))
        .cloned();
    let write = confirm_value(state, at, value, version);
    ConfirmedProperty {
        at,
        listened,
        write,
        expected,
    }
}

/// Stores a confirmed value. Returns a write if the scene has a different value.
pub(crate) fn confirm_value(
    state: &mut SessionState,
    at: PropertyKey,
    value: Value,
    version: LogIndex,
) -> Option<PropertyWrite> {
    let value = owner_only::substitute(state, at, &value, version).unwrap_or(value);
    let is_revealed = owner_only::is_withheld(state, at) && version != LogIndex::ZERO;
    let me = state.connection.me();
    let is_own_write = state.proposals.has_write(at);
    let is_pose = !matches!(value, Value::Body(_));
    let seen = state.replicated.log_index();
    let is_own_commit =
        (state.connection.channel()).is_some_and(|channel| channel.is_within_own_commit());
    let confirmed = state.replicated.value_mut(at)?;
    let shown = variant::to_engine(&value, &state.directory);
    state
        .references
        .add(at, &value, |id| state.directory.contains(id));
    let is_other = confirmed.replace(value, version);
    let node = state.scene.get_mut(at.node)?;
    let property = node
        .binding()?
        .properties()
        .get(usize::from(at.property.0))?;
    let is_held = node.streams(me, property.is_body());
    // If this player has requested the node, the former owner's last write is older than the local
    // writes.
    let is_older = node.ownership().is_some_and(NodeOwnership::is_requested);
    let is_simulated = node.body().is_some_and(SharedBody::is_simulated);
    // A jump is committed together with other writes to the node, whereas a resting pose is
    // committed alone.
    let is_jump =
        is_simulated && !is_own_write && !is_held && node.binding()?.was_written_by(version);
    let property = node.binding_mut()?.property_mut(at.property)?;
    property.take_diverged_at();
    if !is_own_commit && version > property.version() {
        property.written_by_other(seen);
    }
    if property.is_suspended() {
        property.live_mut()?.confirmed_by_physics(version);
        state.tell(News::PoseConfirmed(at.node));
        return None;
    }
    if property.is_body()
        && is_simulated
        && let Some(live) = property.live_mut()
    {
        live.confirmed_by_physics(version);
        if !is_own_write {
            // End the stream, or it would start playing when this player takes the body out of a
            // snap zone.
            state.streams.end(at);
        }
        let write = is_jump.then(|| property.write(shown));
        let body = node.body_mut()?;
        let is_in_flight = is_pose && body.logic().is_thrown(state.clock.now());
        pose_confirmed(body, is_own_write, is_jump, is_in_flight);
        return write;
    }
    let shown = match property.state_mut() {
        PropertyState::Confirmed(slot) if is_other => slot.committed_other(shown, version).cloned(),
        // The value is unchanged, but a node that it refers to may have entered the scene.
        PropertyState::Confirmed(slot) => slot.committed(shown, version, None).cloned(),
        // A new owner has streamed only the scene's own value so far, which must not last.
        PropertyState::Live(live) if is_revealed && is_held => {
            let shown = live.overwrite(shown, version);
            live.resend();
            Some(shown)
        }
        PropertyState::Live(live) => {
            live.committed(shown, version, is_held, is_own_write || is_older)
        }
    };
    let write = shown.map(|value| property.write(value));
    if property.is_live() {
        live_confirmed(state, at, write.is_some());
    }
    write
}

/// Resolves a property again after a node that it refers to has entered the scene.
pub(crate) fn confirm_again(state: &mut SessionState, at: PropertyKey) -> Option<PropertyWrite> {
    let versions = state.replicated.get(at.node)?.versions();
    let version = *versions.get(usize::from(at.property.0))?;
    let value = state.replicated.value(at)?.clone();
    confirm_value(state, at, value, version)
}

/// Stores a property's read-back value, so that it does not count as a local change.
pub(crate) fn read_back(state: &mut SessionState, ReadBack { at, value }: ReadBack) {
    if let Some(property) = state.scene.property_mut(at) {
        property.set_read_back(value);
    }
}

/// The property's path as listed in the inspector, if the node is in the local scene.
pub(crate) fn property_path(state: &SessionState, at: PropertyKey) -> Option<&String> {
    let listed = &state.scene.alive(at.node)?.config().properties;
    listed.get(usize::from(at.property.0)).map(|(path, _)| path)
}

/// Records that this player wrote properties and proposed them as `seq`.
pub(crate) fn wrote(
    state: &mut SessionState,
    id: NodeId,
    properties: Vec<(PropertyId, Value)>,
    seq: ClientSeq,
) {
    for (property, value) in properties {
        let shown = variant::to_engine(&value, &state.directory);
        let at = PropertyKey { node: id, property };
        state
            .references
            .wrote(at, &value, |id| state.directory.contains(id));
        if let Some(property) = state.scene.property_mut(at) {
            property.wrote(shown, value, seq);
        }
    }
}

/// Replaces this player's pending write with the predicted value. Returns a write unless the scene
/// already has that value.
pub(crate) fn predicted(
    state: &mut SessionState,
    seq: ClientSeq,
    at: PropertyKey,
    value: &Value,
) -> Option<PropertyWrite> {
    let value = variant::to_engine(value, &state.directory);
    state.scene.property_mut(at)?.predicted(value, seq)
}

/// Clears this player's pending write to a confirmed property, after [`confirm_value`] has applied
/// the result. Returns a write if the server's rules changed the value.
pub(crate) fn own_write_decided(
    state: &mut SessionState,
    at: PropertyKey,
    seq: ClientSeq,
) -> Option<PropertyWrite> {
    state.scene.property_mut(at)?.decided(seq)
}

/// Handles the rejection of this player's write. Returns the write that reverts it.
pub(crate) fn write_rejected(
    state: &mut SessionState,
    at: PropertyKey,
    seq: ClientSeq,
) -> Option<PropertyWrite> {
    if let Some(live) = state.scene.property_mut(at)?.live_mut() {
        // Wait for the rest time before proposing the value again, because an immediate retry may
        // be rejected too.
        live.unsettle(clock::now());
        return None;
    }
    own_write_decided(state, at, seq)
}

/// Handles an ownership change. Returns writes for the former owner's last streamed values.
pub(crate) fn change_owner(
    state: &mut SessionState,
    id: NodeId,
    to: PlayerId,
) -> Vec<PropertyWrite> {
    let (me, is_mine) = (state.connection.me(), state.connection.is_mine(to));
    let node = state.scene.get_mut(id).filter(|node| node.is_alive());
    let Some(node) = node else { return Vec::new() };
    let mut shown = Vec::new();
    if let Some(binding) = node.binding_mut() {
        // The node has been treated as this player's since ownership was requested.
        let was_held = is_mine && binding.ownership_mut().is_requested();
        if !is_mine {
            binding.mark_lost();
        }
        binding.ownership_mut().set_owner(to);
        for (at, property) in PropertyKey::all_of(id).zip(binding.properties_mut()) {
            let is_body = property.is_body();
            let Some(live) = property.live_mut() else {
                continue;
            };
            // A player who releases a body keeps streaming it.
            if is_body && !is_mine {
                continue;
            }
            live.change_owner(is_mine);
            let newest = state.streams.end(at);
            if is_body || was_held {
                live.resend();
                continue;
            }
            let newest = newest.map(|value| variant::to_engine(&value, &state.directory));
            shown.extend(newest.map(|value| property.write(value)));
        }
    }
    if let Some(tracker) = node.tracker_mut() {
        tracker.forget_remote();
    }
    node.apply_authority(me);
    let is_still_sent = node.mover(me) == Some(Mover::Me);
    if !is_still_sent && let Some(channel) = state.connection.channel() {
        channel.forget_live(id);
    }
    state.scene.changed(id);
    shown
}

/// Ends the streams of a reparented node, whose coordinates are now relative to another parent.
/// Returns writes that preserve its confirmed properties.
pub(crate) fn reparented(state: &mut SessionState, id: NodeId) -> Vec<PropertyWrite> {
    let Some(node) = state.scene.get_mut(id) else {
        return Vec::new();
    };
    if let Some(tracker) = node.tracker_mut() {
        tracker.forget_remote();
    }
    let mut shown = Vec::new();
    for (at, property) in PropertyKey::all_of(id).zip(state.scene.properties_mut(id)) {
        match property.shown() {
            Some(write) => shown.push(write),
            None => _ = state.streams.end(at),
        }
    }
    shown
}

/// Resets a node's live properties to their confirmed values, and returns the writes.
pub(crate) fn reset_live(state: &mut SessionState, id: NodeId) -> Vec<PropertyWrite> {
    let Some(node) = state.replicated.get(id) else {
        return Vec::new();
    };
    state.scene.recheck(id);
    let confirmed = node.spawn().properties.iter();
    let mut shown = Vec::new();
    let properties = state.scene.properties_mut(id).iter_mut();
    for (at, (property, spec)) in PropertyKey::all_of(id).zip(properties.zip(confirmed)) {
        if !property.is_body()
            && !property.is_suspended()
            && let Some(live) = property.live_mut()
        {
            let value = variant::to_engine(&spec.value, &state.directory);
            live.rest_at(value.clone());
            state.streams.end(at);
            shown.push(property.write(value));
        }
    }
    shown
}

/// Marks a live property as resting at a confirmed value, and ends its stream.
pub(crate) fn rest_at(state: &mut SessionState, at: PropertyKey, value: EngineValue) {
    state.streams.end(at);
    let property = state.scene.property_mut(at);
    if let Some(live) = property.and_then(SyncedProperty::live_mut) {
        live.rest_at(value);
    }
}

/// The confirmed properties of `at`'s node, excluding `at` itself.
pub(crate) fn other_confirmed(
    state: &SessionState,
    at: PropertyKey,
) -> impl Iterator<Item = (PropertyKey, PropertyTarget)> {
    let binding = state.scene.get(at.node).and_then(SceneNode::binding);
    let properties = binding.into_iter().flat_map(|binding| binding.properties());
    PropertyKey::all_of(at.node)
        .zip(properties)
        .filter(move |(other, property)| *other != at && !property.is_live())
        .map(|(other, property)| (other, property.target().clone()))
}

/// The resolved targets of all of the node's synced properties.
pub(crate) fn targets(state: &SessionState, id: NodeId) -> Vec<(PropertyId, PropertyTarget)> {
    let node = state.scene.get(id);
    node.map(|node| node.targets_where(|_| true))
        .unwrap_or_default()
}

/// The live properties of a node that this player holds.
pub(crate) fn held_live_targets(
    state: &SessionState,
    id: NodeId,
) -> Vec<(PropertyId, PropertyTarget)> {
    let node = state.scene.alive(id);
    let held = node.filter(|node| node.is_streamed_by(state.connection.me()));
    held.map_or_else(Vec::new, |node| {
        // A body that physics is moving has not come to rest.
        let is_flying = node.body().is_some_and(|body| !body.is_held_still());
        node.targets_where(|property| property.is_live() && !(property.is_body() && is_flying))
    })
}

/// Returns the values that need to be confirmed: values that differ from the confirmed state, and
/// values that were streamed, because other players received them quantized. Omits values that
/// cannot be sent.
pub(crate) fn unconfirmed(
    state: &SessionState,
    node: NodeId,
    values: Vec<(PropertyId, EngineValue)>,
) -> Vec<(PropertyId, Value)> {
    let values = values.into_iter().filter_map(|(property, value)| {
        let mut value = variant::to_value(&value, &state.directory).ok()?;
        unseen::keep(state, PropertyKey { node, property }, &mut value);
        Some((property, value))
    });
    values
        .filter(|(property, value)| {
            let property = *property;
            let at = PropertyKey { node, property };
            state.scene.has_streamed(at) || state.replicated.value(at) != Some(value)
        })
        .collect()
}

/// Proposes the resting values of live properties.
pub(crate) fn propose_settled(
    state: &mut SessionState,
    id: NodeId,
    values: Vec<(PropertyId, EngineValue)>,
) {
    let properties = unconfirmed(state, id, values);
    if properties.is_empty() {
        return;
    }
    for (property, _) in &properties {
        let (node, property) = (id, *property);
        let property = state.scene.property_mut(PropertyKey { node, property });
        if let Some(live) = property.and_then(SyncedProperty::live_mut) {
            live.proposed();
        }
    }
    let settle = |(property, _): &(PropertyId, Value)| {
        let (node, property) = (id, *property);
        OptimisticChange::Settle(PropertyKey { node, property })
    };
    let changes = properties.iter().map(settle).collect();
    let node = id;
    state.propose(Proposal::with_changes(
        Mutation::SetProperties { node, properties }.into(),
        changes,
    ));
}

/// Whether every live property of the node is confirmed or has been proposed.
pub(crate) fn is_at_rest(state: &mut SessionState, id: NodeId) -> bool {
    let mut properties = state.scene.properties_mut(id).iter();
    properties.all(|property| property.live().is_none_or(LiveProperty::is_settled))
}

/// Ends the stream of a live property that now shows its confirmed value.
fn live_confirmed(state: &mut SessionState, at: PropertyKey, is_shown: bool) {
    if is_shown {
        state.streams.end(at);
    }
    state.scene.recheck(at.node);
}

fn pose_confirmed(body: &mut SharedBody, is_own_write: bool, is_jump: bool, is_in_flight: bool) {
    if is_own_write {
        body.handle(BodyEvent::OwnPoseConfirmed);
    } else if is_jump {
        body.handle(BodyEvent::JumpConfirmed);
    } else if !is_in_flight {
        body.handle(BodyEvent::Confirmed);
    }
}
