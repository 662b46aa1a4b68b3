//! Detects local changes of synced properties, at the end of each frame.
//!
//! Reading a property may run a script. So a pass first reads everything while nothing is borrowed, and then compares. It reuses
//! its lists from frame to frame.

use godot::prelude::*;
use synced_protocol::{
    id::{NodeId, PropertyId},
    mutation::{Access, Mutation},
    time::Micros,
    value::Value,
};
use synced_transport::clock;

use crate::{
    classes::with_state,
    directory::NodeDirectory,
    engine::EngineValue,
    physics::{self, SharedBody},
    property::{PropertyTarget, PropertyWrite},
    report,
    state::{
        FrameTime, LiveChange, LiveProperty, Myself, OptimisticChange, PropertyKey, PropertyState,
        Proposal, SceneNode, SessionState, SyncedProperty,
    },
    variant::{self, Unsupported},
};

/// Properties that this player may not write are read once in this many frames, to detect a script that writes them all the same.
const TURNS: u8 = 16;

/// The pass, with the lists that it reuses.
#[derive(Debug, Default)]
pub(crate) struct ChangeDetector {
    generation: Option<u64>,
    rechecks: Option<u64>,
    watched: Vec<WatchedProperty>,
    /// The values of those properties that are read, in their order; `None` for a freed node.
    values: Vec<Option<EngineValue>>,
    /// Whose turn it is, below [`TURNS`].
    turn: u8,
    found: Findings,
}

#[derive(Debug)]
struct WatchedProperty {
    at: PropertyKey,
    target: PropertyTarget,
    /// Whether the next frame has to read it.
    is_read: bool,
    /// Whether a script could write it unnoticed: what others move is overwritten anyway.
    has_turns: bool,
}

/// What a comparison found. All but the last two lists are of one node at a time.
#[derive(Debug, Default)]
struct Findings {
    changed: Vec<(PropertyId, Value)>,
    /// With the local time of the change.
    streamed: Vec<(PropertyId, Micros, Value)>,
    settled: Vec<(PropertyId, EngineValue)>,
    reverts: Vec<PropertyWrite>,
    /// Transforms of sleeping bodies, as they were confirmed.
    exact: Vec<(NodeId, PropertyWrite)>,
    refused: Vec<RefusedWrite>,
}

/// A local write that is not sent to the session.
#[derive(Debug, Clone, Copy)]
struct RefusedWrite {
    at: PropertyKey,
    reason: WriteRefusal,
}

#[derive(Debug, Clone, Copy)]
enum WriteRefusal {
    NotPermitted,
    RoleMissing,
    /// Of a live property, which only its owner streams.
    NotOwned,
    Unsupported(Unsupported),
}

/// What a node's properties are compared with.
#[derive(Debug, Clone, Copy)]
struct Comparison<'a> {
    directory: &'a NodeDirectory,
    rights: WriteRights,
    frame: FrameTime,
}

/// What this player may do with a node now.
#[derive(Debug, Clone, Copy)]
struct WriteRights {
    may_write: bool,
    /// Whether that depends on the player's role.
    needs_role: bool,
    is_held: bool,
    is_owner: bool,
    /// Whether physics moves the node's body for this player, which is streamed by itself.
    is_simulated: bool,
    /// Whether physics moves the node's body here, whoever decides.
    is_awake: bool,
    /// Whether the game has frozen the node's body.
    is_frozen: bool,
    rest_time: Micros,
}

impl ChangeDetector {
    /// Proposes confirmed properties that changed, streams live ones, and confirms live ones at rest.
    pub(crate) fn run(&mut self) {
        self.list_properties();
        self.values.clear();
        let read = self.watched.iter().filter(|watched| watched.is_read);
        self.values
            .extend(read.map(|watched| watched.target.read()));
        let now = clock::now();
        with_state(|state| self.compare_all(state, now));
        for write in self.found.reverts.drain(..) {
            write.apply();
        }
        for (node, write) in self.found.exact.drain(..) {
            physics::show_exactly(node, &write);
        }
        for index in 0..self.found.refused.len() {
            report_refused(self.found.refused[index]);
        }
        self.found.refused.clear();
    }

    /// Lists the properties again after nodes came or went.
    fn list_properties(&mut self) {
        with_state(|state| {
            let generation = Some(state.scene.generation());
            if self.generation == generation {
                return;
            }
            self.generation = generation;
            let mut ids: Vec<_> = state.scene.iter().map(|(id, _)| id).collect();
            ids.sort_unstable();
            let watched = ids.into_iter().flat_map(|node| {
                let targets = state.targets(node).into_iter();
                targets.map(move |(property, target)| WatchedProperty {
                    at: PropertyKey { node, property },
                    target,
                    is_read: true,
                    has_turns: true,
                })
            });
            self.watched = watched.collect();
        });
    }

    /// Skips the nodes of which nothing was read. These are most nodes of most games: other players', at rest or streamed.
    fn compare_all(&mut self, state: &mut SessionState, now: Micros) {
        self.turn = (self.turn + 1) % TURNS;
        let rechecks = state.scene.rechecks();
        let all = self.rechecks.replace(rechecks) != Some(rechecks);
        let roles = state.roster.roles(state.connection.me()).to_vec();
        let me = state.connection.myself(&roles);
        let frame = state.clock.frame_time(now);
        let mut values = self.values.iter();
        let nodes = self
            .watched
            .chunk_by_mut(|one, next| one.at.node == next.at.node);
        for (properties, turn) in nodes.zip((0..TURNS).cycle()) {
            let is_turn = turn == self.turn;
            if !all && !properties.iter().any(|watched| watched.is_read) {
                for watched in properties {
                    watched.is_read = is_turn && watched.has_turns;
                }
                continue;
            }
            let id = properties[0].at.node;
            let node = state.scene.get_mut(id);
            let mut compared = node.and_then(|node| {
                let comparison = Comparison {
                    directory: &state.directory,
                    rights: WriteRights::of(node, me)?,
                    frame,
                };
                Some((comparison, node.binding_mut()?))
            });
            for watched in &mut *properties {
                let value = if watched.is_read { values.next() } else { None };
                if let Some((comparison, binding)) = &mut compared
                    && let Some(property) = binding.property_mut(watched.at.property)
                {
                    let value = value.and_then(Option::as_ref);
                    comparison.compare(property, watched, value, &mut self.found);
                }
                watched.is_read |= is_turn && watched.has_turns;
            }
            self.found.send(state, id);
        }
    }
}

impl WriteRights {
    fn of(node: &SceneNode, me: Myself<'_>) -> Option<Self> {
        let ownership = node.ownership()?;
        Some(Self {
            may_write: ownership.may_write(node.config.policy.write, me),
            needs_role: matches!(node.config.policy.write, Access::Role(_)),
            is_held: ownership.is_held_by(me.id),
            is_owner: ownership.is_owned_by(me.id),
            is_simulated: node.body().is_some_and(SharedBody::is_simulated_by_me),
            is_awake: node.is_body_awake(),
            is_frozen: node.is_body_frozen(),
            rest_time: node.config.rest_time,
        })
    }
}

impl Comparison<'_> {
    fn compare(
        &self,
        property: &mut SyncedProperty,
        watched: &mut WatchedProperty,
        value: Option<&EngineValue>,
        found: &mut Findings,
    ) {
        let WatchedProperty {
            at,
            target,
            is_read,
            has_turns,
        } = watched;
        let WriteRights {
            may_write,
            is_held,
            is_simulated,
            is_frozen,
            ..
        } = self.rights;
        let is_held = is_held && !(property.is_of_body && is_simulated);
        *is_read = property.is_watched(may_write, is_held);
        *has_turns = !property.is_moved_by_others(is_held);
        let Some(value) = value else { return };
        let is_written = property.is_written(value);
        let mut revert = |value| {
            let target = target.clone();
            found.reverts.push(PropertyWrite { target, value });
        };
        match &mut property.state {
            PropertyState::Confirmed(_) if !is_written => {}
            PropertyState::Confirmed(slot) => match self.check(value) {
                Ok(value) => found.changed.push((at.property, value)),
                Err(reason) => {
                    revert(slot.shown().clone());
                    found.refused.push(RefusedWrite { at: *at, reason });
                }
            },
            PropertyState::Live(live) if is_held => self.compare_live(live, *at, value, found),
            PropertyState::Live(live)
                if property.is_of_body && is_frozen && live.is_moved_to(value) =>
            {
                let (value, is_moved_again) = live.set_back();
                revert(value);
                if is_moved_again {
                    let reason = WriteRefusal::NotOwned;
                    found.refused.push(RefusedWrite { at: *at, reason });
                }
            }
            PropertyState::Live(live) if live.is_guarded() && self.rights.is_awake => {
                live.left_to_others();
            }
            PropertyState::Live(live) if live.is_guarded() => {
                if let Some(value) = live.guard(value) {
                    let target = target.clone();
                    let write = PropertyWrite { target, value };
                    if property.is_of_body {
                        found.exact.push((at.node, write));
                    } else {
                        found.reverts.push(write);
                    }
                }
            }
            PropertyState::Live(live) => {
                if let Some(value) = live.overwritten(value).filter(|_| !property.is_of_body) {
                    revert(value);
                    let reason = WriteRefusal::NotOwned;
                    found.refused.push(RefusedWrite { at: *at, reason });
                }
            }
        }
    }

    fn check(&self, value: &Variant) -> Result<Value, WriteRefusal> {
        if self.rights.may_write {
            variant::to_value(value, self.directory).map_err(WriteRefusal::Unsupported)
        } else if self.rights.needs_role {
            Err(WriteRefusal::RoleMissing)
        } else {
            Err(WriteRefusal::NotPermitted)
        }
    }

    fn compare_live(
        &self,
        live: &mut LiveProperty,
        at: PropertyKey,
        value: &EngineValue,
        found: &mut Findings,
    ) {
        let WriteRights {
            may_write,
            is_owner,
            rest_time,
            ..
        } = self.rights;
        let rest_time = (is_owner && may_write).then_some(rest_time);
        match live.read(value, self.frame, rest_time) {
            LiveChange::Changed(stamp) if is_owner => {
                match variant::to_value(value, self.directory) {
                    Ok(value) => found.streamed.push((at.property, stamp, value)),
                    Err(fault) => found.refused.push(RefusedWrite {
                        at,
                        reason: WriteRefusal::Unsupported(fault),
                    }),
                }
            }
            LiveChange::Settled => found.settled.push((at.property, value.clone())),
            LiveChange::Changed(_) | LiveChange::None => {}
        }
    }
}

impl Findings {
    fn send(&mut self, state: &mut SessionState, node: NodeId) {
        if !self.settled.is_empty() {
            state.propose_settled(node, std::mem::take(&mut self.settled));
            if state.is_at_rest(node)
                && let Some(channel) = state.connection.channel()
            {
                channel.forget_live(node);
            }
        }
        for (property, stamp, value) in self.streamed.drain(..) {
            let binding = state.scene.get(node).and_then(SceneNode::binding);
            if let Some((channel, binding)) = state.connection.channel().zip(binding) {
                channel.set_live_marked(node, property, stamp, binding.mark(), value);
            }
        }
        if !self.changed.is_empty() {
            propose(state, node, std::mem::take(&mut self.changed));
        }
    }
}

/// Proposes what the game has just written to a node, before this player gives it away and may not write it any more.
pub(crate) fn send_written(id: NodeId) {
    let targets = with_state(|state| {
        let roles = state.roster.roles(state.connection.me());
        let node = state.scene.get(id)?;
        let may_write = WriteRights::of(node, state.connection.myself(roles))?.may_write;
        let is_confirmed =
            |property: &SyncedProperty| matches!(property.state, PropertyState::Confirmed(_));
        may_write.then(|| node.targets_where(is_confirmed))
    });
    let targets = targets.unwrap_or_default().into_iter();
    let values: Vec<_> = targets
        .map(|(property, target)| (property, target.get()))
        .collect();
    with_state(|state| {
        let written = values.into_iter().filter_map(|(property, value)| {
            let known = state
                .scene
                .property_mut(PropertyKey { node: id, property })?;
            let value = known.is_written(&value).then_some(value)?;
            Some((property, variant::to_value(&value, &state.directory).ok()?))
        });
        let written: Vec<_> = written.collect();
        if !written.is_empty() {
            propose(state, id, written);
        }
    });
}

fn propose(state: &mut SessionState, node: NodeId, properties: Vec<(PropertyId, Value)>) {
    let change = |(property, _): &(PropertyId, Value)| {
        let property = *property;
        OptimisticChange::Property(PropertyKey { node, property })
    };
    let changes = properties.iter().map(change).collect();
    let mutation = Mutation::SetProperties {
        node,
        properties: properties.clone(),
    };
    let transaction = mutation.into();
    if let Some(seq) = state.propose(Proposal {
        transaction,
        changes,
    }) {
        state.wrote(node, &properties, seq);
    }
}

fn report_refused(RefusedWrite { at, reason }: RefusedWrite) {
    let (code, message) = match reason {
        WriteRefusal::NotPermitted => (
            "not_owner",
            "this player may not write the node. Call request_ownership() first, or choose another write_access".to_owned(),
        ),
        WriteRefusal::RoleMissing => (
            "role_missing",
            "the node's write_access requires a role that this player does not have".to_owned(),
        ),
        WriteRefusal::NotOwned => (
            "not_owner",
            "it is live, and only the node's owner moves it. Call request_ownership() first".to_owned(),
        ),
        WriteRefusal::Unsupported(fault) => (fault.code(), fault.to_string()),
    };
    report_once(at, &message);
    if let Some(node) = with_state(|state| state.synced_node(at.node)) {
        node.signals()
            .write_rejected()
            .emit(&GString::from(code), &GString::from(&message));
    }
}

/// Reports once for each property: the game may write it in every frame.
fn report_once(at: PropertyKey, reason: &str) {
    let path = with_state(|state| {
        let is_first = state.reported.refused_property(at);
        let node = state.scene.get(at.node).filter(|_| is_first)?;
        let (path, _) = node.config.properties.get(usize::from(at.property.0))?;
        Some(path.clone())
    });
    if let Some(path) = path {
        let message = format!("property \"{path}\" was changed here but is not synced: {reason}");
        report::error_at(at.node, &message);
    }
}
