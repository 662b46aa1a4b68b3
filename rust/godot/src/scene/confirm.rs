//! Applies the session's decisions to the properties of nodes in the scene.

use godot::prelude::*;
use synced_protocol::{
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId},
    mutation::Mutation,
    value::Value,
};
use synced_transport::clock;

use crate::{
    classes::node::SyncedNode,
    engine::{
        property::{PropertyTarget, PropertyWrite},
        raw::{self, EngineValue},
        variant,
    },
    state::{
        BodyRole, NodeOwnership, OptimisticChange, PropertyKey, PropertyState, Proposal, SceneNode,
        SessionState, SharedBody,
    },
};

/// A property with a new confirmed value, and what is to be done about it while nothing is borrowed.
#[derive(Debug)]
pub(crate) struct ConfirmedProperty {
    pub at: PropertyKey,
    /// The node, if something is connected to its signal.
    pub listened: Option<Gd<SyncedNode>>,
    /// Present if the scene shows something else.
    pub write: Option<PropertyWrite>,
}

/// What a property reads after it was set: a setter may change the value.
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

impl SessionState {
    /// A property was confirmed. `signal` is the name of the signal that its node emits then.
    pub(crate) fn confirm(
        &mut self,
        at: PropertyKey,
        value: Value,
        version: LogIndex,
        signal: &StringName,
    ) -> ConfirmedProperty {
        let write = self.confirm_value(at, value, version);
        let node = self.scene.get(at.node).map(|node| &node.node);
        let listened = node.filter(|node| raw::is_connected(node.instance_id_unchecked(), signal));
        ConfirmedProperty {
            at,
            listened: listened.cloned(),
            write,
        }
    }

    /// A property was confirmed. Returns what to write to the scene, if that shows something else.
    pub(crate) fn confirm_value(
        &mut self,
        at: PropertyKey,
        value: Value,
        version: LogIndex,
    ) -> Option<PropertyWrite> {
        let me = self.connection.me();
        let is_own_write = self.proposals.has_write(at);
        let is_pose = !matches!(value, Value::Body(_));
        let confirmed = self.replicated.value_mut(at)?;
        let shown = variant::to_engine(&value, &self.directory);
        self.references.add(at, &value, &self.directory);
        let is_other = confirmed.replace(value, version);
        let node = self.scene.get_mut(at.node)?;
        let is_held = node.is_held_by(me);
        // What the former owner wrote last is older than what this player has written since the request.
        let is_older = node.ownership().is_some_and(NodeOwnership::is_requested);
        let is_simulated = node.body().is_some_and(SharedBody::is_simulated);
        // A rest is confirmed by itself, a jump together with the writes of its frame.
        let is_jump =
            is_simulated && !is_own_write && !is_held && node.binding()?.was_written_by(version);
        let property = node.binding_mut()?.property_mut(at.property)?;
        property.diverged_at = None;
        if let PropertyState::Live(live) = &mut property.state
            && property.is_of_body
            && is_simulated
        {
            live.confirmed_by_physics(version);
            if !is_own_write {
                // Else it would be shown once something here takes the body out of a snap zone.
                self.streams.end(at);
            }
            let write = is_jump.then(|| PropertyWrite {
                target: property.target.clone(),
                value: shown,
            });
            let body = node.body_mut()?;
            if is_jump || is_own_write || !is_pose || !body.is_thrown(self.clock.now()) {
                body.confirmed(is_own_write);
            }
            if is_jump {
                body.jump_confirmed();
            }
            return write;
        }
        let shown = match &mut property.state {
            PropertyState::Confirmed(slot) if is_other => {
                slot.committed_other(shown, version).cloned()
            }
            // A node that it refers to may have entered the scene since.
            PropertyState::Confirmed(slot) => slot.committed(shown, version, None).cloned(),
            PropertyState::Live(live) => {
                live.committed(shown, version, is_held, is_own_write || is_older)
            }
        };
        let is_live = matches!(property.state, PropertyState::Live(_));
        if is_live && shown.is_some() {
            self.streams.end(at);
        }
        let write = shown.map(|value| PropertyWrite {
            target: property.target.clone(),
            value,
        });
        if is_live {
            self.scene.recheck(at.node);
        }
        write
    }

    /// Returns what a property shows now that a node that it refers to is in the scene.
    pub(crate) fn confirm_again(&mut self, at: PropertyKey) -> Option<PropertyWrite> {
        let versions = self.replicated.get(at.node)?.versions();
        let version = *versions.get(usize::from(at.property.0))?;
        let value = self.replicated.value(at)?.clone();
        self.confirm_value(at, value, version)
    }

    /// Remembers what a property read after it was set, so that it does not count as a local change.
    pub(crate) fn read_back(&mut self, ReadBack { at, value }: ReadBack) {
        if let Some(property) = self.scene.property_mut(at) {
            property.read_back = Some(value);
        }
    }

    /// The path of a property as the inspector has it, if the node is in the scene here.
    pub(crate) fn property_path(&self, at: PropertyKey) -> Option<&String> {
        let listed = &self.scene.alive(at.node)?.config.properties;
        listed.get(usize::from(at.property.0)).map(|(path, _)| path)
    }

    /// This player wrote properties and proposed them as `seq`.
    pub(crate) fn wrote(&mut self, id: NodeId, properties: &[(PropertyId, Value)], seq: ClientSeq) {
        for (property, value) in properties {
            let shown = variant::to_engine(value, &self.directory);
            let at = PropertyKey {
                node: id,
                property: *property,
            };
            if let Some(property) = self.scene.property_mut(at)
                && let PropertyState::Confirmed(slot) = &mut property.state
            {
                slot.wrote(shown, seq);
                property.read_back = None;
            }
        }
    }

    /// Of this player's undecided write another value will be confirmed. Returns it, unless it is shown already.
    pub(crate) fn predicted(
        &mut self,
        seq: ClientSeq,
        at: PropertyKey,
        value: &Value,
    ) -> Option<PropertyWrite> {
        let value = variant::to_engine(value, &self.directory);
        let property = self.scene.property_mut(at)?;
        let PropertyState::Confirmed(slot) = &mut property.state else {
            return None;
        };
        if slot.pending() != Some(seq) || *slot.shown() == value {
            return None;
        }
        slot.wrote(value.clone(), seq);
        let target = property.target.clone();
        Some(PropertyWrite { target, value })
    }

    /// This player's own write of a confirmed property was decided; what was confirmed came before by [`Self::confirm_value`]. Returns what to
    /// show instead of it: the server's rules may have changed the value.
    pub(crate) fn own_write_decided(
        &mut self,
        at: PropertyKey,
        seq: ClientSeq,
    ) -> Option<PropertyWrite> {
        let property = self.scene.property_mut(at)?;
        let PropertyState::Confirmed(slot) = &mut property.state else {
            return None;
        };
        let value = slot.rejected(seq)?.clone();
        let target = property.target.clone();
        Some(PropertyWrite { target, value })
    }

    /// This player's own write was rejected. Returns what to show instead.
    pub(crate) fn write_rejected(
        &mut self,
        at: PropertyKey,
        seq: ClientSeq,
    ) -> Option<PropertyWrite> {
        if let PropertyState::Live(live) = &mut self.scene.property_mut(at)?.state {
            // It is proposed again after the rest time, not at once: the reason may still hold.
            live.unsettle(clock::now());
            return None;
        }
        self.own_write_decided(at, seq)
    }

    /// A node has another owner. Returns what to show: the last values that the former owner streamed.
    pub(crate) fn change_owner(&mut self, id: NodeId, to: PlayerId) -> Vec<PropertyWrite> {
        let (me, is_mine) = (self.connection.me(), self.connection.is_mine(to));
        let node = self.scene.get_mut(id).filter(|node| node.is_alive());
        let Some(node) = node else { return Vec::new() };
        let mut shown = Vec::new();
        if let Some(binding) = node.binding_mut() {
            // It counted as this player's since the request.
            let was_held = is_mine && binding.ownership.is_requested();
            binding.has_just_lost |= !is_mine;
            binding.ownership.set_owner(to);
            for (at, property) in PropertyKey::all_of(id).zip(&mut binding.properties) {
                let PropertyState::Live(live) = &mut property.state else {
                    continue;
                };
                // Whoever lets go of a body goes on streaming it.
                if property.is_of_body && !is_mine {
                    continue;
                }
                live.change_owner(is_mine);
                let newest = self.streams.end(at);
                if property.is_of_body || was_held {
                    live.resend();
                    continue;
                }
                shown.extend(newest.map(|value| PropertyWrite {
                    target: property.target.clone(),
                    value: variant::to_engine(&value, &self.directory),
                }));
            }
        }
        if let Some(tracker) = &mut node.tracker {
            tracker.forget_remote();
        }
        node.apply_authority(me);
        let is_still_sent = node.body_role(me) == Some(BodyRole::Own);
        if !is_still_sent && let Some(channel) = self.connection.channel() {
            channel.forget_live(id);
        }
        self.scene.changed(id);
        shown
    }

    /// A node was reparented: its streamed coordinates mean something else now. Returns its confirmed properties as they are
    /// shown, which it keeps.
    pub(crate) fn reparented(&mut self, id: NodeId) -> Vec<PropertyWrite> {
        let Some(node) = self.scene.get_mut(id) else {
            return Vec::new();
        };
        if let Some(tracker) = &mut node.tracker {
            tracker.forget_remote();
        }
        let mut shown = Vec::new();
        for (at, property) in PropertyKey::all_of(id).zip(self.scene.properties_mut(id)) {
            match &mut property.state {
                PropertyState::Live(_) => _ = self.streams.end(at),
                PropertyState::Confirmed(slot) => {
                    let value = property.read_back.as_ref().unwrap_or_else(|| slot.shown());
                    shown.push(PropertyWrite {
                        target: property.target.clone(),
                        value: value.clone(),
                    });
                }
            }
        }
        shown
    }

    /// Resets a node's live properties to their confirmed values, and returns these.
    pub(crate) fn reset_live(&mut self, id: NodeId) -> Vec<PropertyWrite> {
        let Some(node) = self.replicated.get(id) else {
            return Vec::new();
        };
        self.scene.recheck(id);
        let confirmed = node.spawn().properties.iter();
        let mut shown = Vec::new();
        let properties = self.scene.properties_mut(id).iter_mut();
        for (at, (property, spec)) in PropertyKey::all_of(id).zip(properties.zip(confirmed)) {
            if let PropertyState::Live(live) = &mut property.state
                && !property.is_of_body
            {
                let value = variant::to_engine(&spec.value, &self.directory);
                live.rest_at(value.clone());
                self.streams.end(at);
                let target = property.target.clone();
                shown.push(PropertyWrite { target, value });
            }
        }
        shown
    }

    /// A live property rests at a confirmed value: what was streamed of it is over.
    pub(crate) fn rest_at(&mut self, at: PropertyKey, value: EngineValue) {
        self.streams.end(at);
        let property = self.scene.property_mut(at);
        if let Some(PropertyState::Live(live)) = property.map(|property| &mut property.state) {
            live.rest_at(value);
        }
    }

    /// The confirmed properties of a node but one.
    pub(crate) fn other_confirmed(
        &self,
        at: PropertyKey,
    ) -> impl Iterator<Item = (PropertyKey, PropertyTarget)> {
        let binding = self.scene.get(at.node).and_then(SceneNode::binding);
        let properties = binding.into_iter().flat_map(|binding| &binding.properties);
        PropertyKey::all_of(at.node)
            .zip(properties)
            .filter(move |(other, property)| {
                *other != at && matches!(property.state, PropertyState::Confirmed(_))
            })
            .map(|(other, property)| (other, property.target.clone()))
    }

    /// The node's properties in the scene.
    pub(crate) fn targets(&self, id: NodeId) -> Vec<(PropertyId, PropertyTarget)> {
        let node = self.scene.get(id);
        node.map(|node| node.targets_where(|_| true))
            .unwrap_or_default()
    }

    /// The live properties of a node that this player holds.
    pub(crate) fn held_live_targets(&self, id: NodeId) -> Vec<(PropertyId, PropertyTarget)> {
        let node = self.scene.alive(id);
        let held = node.filter(|node| node.is_held_by(self.connection.me()));
        held.map_or_else(Vec::new, |node| {
            // A body that physics moves has not come to rest.
            let is_flying = node.body().is_some_and(|body| !body.is_held_still());
            node.targets_where(|property| {
                matches!(property.state, PropertyState::Live(_))
                    && !(property.is_of_body && is_flying)
            })
        })
    }

    /// Those of the values that differ from the confirmed ones, or were streamed since, which others have received rounded. What cannot be
    /// sent is left out.
    pub(crate) fn unconfirmed(
        &self,
        node: NodeId,
        values: Vec<(PropertyId, EngineValue)>,
    ) -> Vec<(PropertyId, Value)> {
        let values = values.into_iter().filter_map(|(property, value)| {
            Some((property, variant::to_value(&value, &self.directory).ok()?))
        });
        values
            .filter(|(property, value)| {
                let property = *property;
                let at = PropertyKey { node, property };
                self.scene.has_streamed(at) || self.replicated.value(at) != Some(value)
            })
            .collect()
    }

    /// Proposes the values at which live properties rest.
    pub(crate) fn propose_settled(&mut self, id: NodeId, values: Vec<(PropertyId, EngineValue)>) {
        let properties = self.unconfirmed(id, values);
        if properties.is_empty() {
            return;
        }
        for (property, _) in &properties {
            let (node, property) = (id, *property);
            let property = self.scene.property_mut(PropertyKey { node, property });
            if let Some(PropertyState::Live(live)) = property.map(|property| &mut property.state) {
                live.proposed();
            }
        }
        let settle = |(property, _): &(PropertyId, Value)| {
            let (node, property) = (id, *property);
            OptimisticChange::Settle(PropertyKey { node, property })
        };
        let changes = properties.iter().map(settle).collect();
        let node = id;
        self.propose(Proposal {
            transaction: Mutation::SetProperties { node, properties }.into(),
            changes,
        });
    }

    /// Whether every live property of the node is confirmed, or proposed to be.
    pub(crate) fn is_at_rest(&mut self, id: NodeId) -> bool {
        let mut properties = self.scene.properties_mut(id).iter();
        properties.all(|property| match &property.state {
            PropertyState::Confirmed(_) => true,
            PropertyState::Live(live) => live.is_settled(),
        })
    }
}
