//! Detects local changes to synced properties at the end of each frame.
//!
//! The [watch list](WatchList) polls the resting nodes, and only the active ones are compared with
//! the session's state. Reading a property may run a script, so the pass first reads their values
//! while the state is not borrowed. Its buffers are reused across frames.

use godot::prelude::*;
use smallvec::SmallVec;
use synced_physics::{BodyEvent, CARRIED_REST_TIME_MAX, Mover};
use synced_protocol::{
    id::{LogIndex, NodeId, PropertyId},
    mutation::{Access, Guard},
    time::Micros,
    value::Value,
};
use synced_scene::{FrameTime, SessionQueries};
use synced_transport::clock;
use synced_world::Proposer;

use super::{teleport, writes};
use crate::{
    engine::{
        difference,
        directory::NodeDirectory,
        error_log::{self, Severity},
        property::PropertyWrite,
        raw::EngineValue,
        variant::{self, Unsupported},
    },
    scene::{
        advice::{self, Goal},
        confirm, deferred, listeners, report, unseen,
    },
    state::{
        ActiveNode, Activity, LiveChange, LiveProperty, NodeBinding, OptimisticChange, PropertyKey,
        PropertyState, RestingProperty, SceneNode, SessionHandle, SessionState, Source,
        SyncedProperty, TURNS, WatchList, WatchedProperty,
    },
};

/// How many properties ahead a node is prefetched. Its address is prefetched as far ahead again.
const PREFETCH_DISTANCE: usize = 4;
/// How long a property that this player may not write can differ from the replicated value, in
/// addition to three round trips. For example, an animation that runs on every machine changes the
/// property locally before the owner's change arrives, which may take a retransmission.
const DIVERGENCE_GRACE: Micros = Micros::from_millis(250);

/// The change detection pass and its reusable buffers.
#[derive(Debug, Default)]
pub(crate) struct ChangeDetector {
    /// The values that were read, in the order of the active nodes; `None` for a freed node.
    values: Vec<Option<EngineValue>>,
    /// The current round-robin slot, less than [`TURNS`].
    turn: u8,
    found: Findings,
    streamed: Vec<NodeId>,
    /// The resting nodes that have changed, and those that are no longer read in every frame.
    changed: Vec<NodeId>,
    calmed: Vec<NodeId>,
    /// The active nodes that have nothing more to do.
    idle: Vec<(NodeId, Vec<RestingProperty>)>,
    has_hinted: bool,
    /// The nodes without polling that were found changed in this frame.
    unmarked: Vec<NodeId>,
}

/// The results of a comparison. The first five fields are drained after each node.
#[derive(Debug, Default)]
struct Findings {
    /// Whether this player has moved the frozen body as its authority, and has yet to claim it.
    is_carried: bool,
    changed: Vec<(PropertyId, Value)>,
    /// Effects that have ended locally, each with the version of the write that started it.
    ended: Vec<(PropertyId, Value, LogIndex)>,
    /// Changed live values, with the local time of the change.
    streamed: Vec<(PropertyId, Micros, Value)>,
    settled: Vec<(PropertyId, EngineValue)>,
    /// The confirmed properties that scripts have written. They are proposed after their nodes have
    /// been checked for jumps.
    written: Vec<(NodeId, Vec<(PropertyId, Value)>)>,
    reverts: Vec<PropertyWrite>,
    /// The confirmed transforms of sleeping bodies.
    exact: Vec<(NodeId, PropertyWrite)>,
    /// The sleeping bodies that have left their confirmed poses, and when that was first noticed.
    moved_in_sleep: Vec<(NodeId, Micros)>,
    /// The resting bodies that a script has moved in vain.
    moved: Vec<NodeId>,
    refused: Vec<RefusedWrite>,
    /// The live properties that were written right after an unowned spawn.
    set_after_spawn: Vec<PropertyKey>,
    /// The variables that were written without `mark_changed()`.
    unmarked: Vec<PropertyKey>,
}

/// A local write that is not sent to the session.
#[derive(Debug, Clone, Copy)]
struct RefusedWrite {
    at: PropertyKey,
    reason: WriteRefusal,
    /// Whether this player lost ownership too recently for the script to know. If so,
    /// `write_rejected` is emitted but no error is printed.
    is_excused: bool,
}

#[derive(Debug, Clone, Copy)]
enum WriteRefusal {
    NotPermitted,
    RoleMissing,
    /// The property is live, and only the owner may stream it.
    NotOwned,
    Unsupported(Unsupported),
}

/// The context for comparing one node's properties.
#[derive(Debug, Clone, Copy)]
struct Comparison<'a> {
    directory: &'a NodeDirectory,
    rights: WriteRights,
    frame: FrameTime,
    /// How long a local value is tolerated in a property that this player may not write.
    grace: Micros,
    /// Whether this player may have lost ownership in this frame, after a script wrote to the node.
    has_just_lost: bool,
}

/// This player's current permissions for a node.
#[derive(Debug, Clone, Copy)]
struct WriteRights {
    may_write: bool,
    /// Whether write access depends on the player's role.
    needs_role: bool,
    is_held: bool,
    is_owner: bool,
    /// Whether the server is known to relay this player's stream of the body.
    is_relayed: bool,
    /// Who moves the node's body, if it is unowned and this player is its authority.
    governed: Option<Mover>,
    /// Whether this player simulates the node's body, which is streamed separately, or all do.
    is_simulated: bool,
    /// Whether local physics is moving the node's body, regardless of who has authority.
    is_awake: bool,
    /// Whether the game has frozen the node's body.
    is_frozen: bool,
    /// Whether the node's body belongs at its confirmed pose.
    is_placed: bool,
    rest_time: Micros,
    polls_changes: bool,
}

impl ChangeDetector {
    /// Proposes changed confirmed properties, streams live properties, and confirms live properties
    /// that have come to rest.
    pub(crate) fn run(&mut self, session: &SessionHandle) {
        self.streamed.clear();
        deferred::bind_confirmed_writes(session);
        let Some(mut list) = session.with(SessionState::take_watch_list) else {
            return;
        };
        let now = clock::now();
        let is_scan = session.with(|state| {
            state.scene.take_moved();
            list.update(&mut state.scene);
            state.span().is_some()
        });
        list.poll(now, is_scan, &mut self.changed, &mut self.calmed);
        if !self.has_hinted
            && error_log::is_debug_build()
            && let Some((time, script, share)) = list.costly_script()
        {
            self.has_hinted = true;
            report_cost(time, &script, share);
        }
        session.with(|state| {
            let is_unpolled = |id: &NodeId| {
                let node = state.scene.get(*id);
                node.is_some_and(|node| !node.config().polls_changes)
            };
            (self.unmarked).extend(self.changed.iter().copied().filter(is_unpolled));
            self.changed.drain(..).for_each(|id| state.scene.wake(id));
            list.update(&mut state.scene);
        });
        for id in self.calmed.drain(..) {
            listeners::arm(session, id);
        }
        self.turn = (self.turn + 1) % TURNS;
        self.detect(session, &mut list, 0, now);
        session.with(|state| {
            state.restore_watch_list(list);
            state.write_order.end_frame();
            if let Some(channel) = state.connection.channel().filter(|_| is_scan) {
                channel.release();
                state.write_order.forget_spans();
            }
        });
        self.report(session);
    }

    /// Sends the first movement of resting nodes in its frame. The engine reports one by the
    /// frame's scripts only after [`Self::run`]. Returns whether there was any.
    pub(crate) fn run_for_moved(session: &SessionHandle) -> bool {
        let woken = session.with(|state| {
            if !state.scene.take_moved() || !state.connection.is_joined() {
                return None;
            }
            let mut list = state.take_watch_list()?;
            let first = list.active().len();
            list.update(&mut state.scene);
            Some((list, first))
        });
        let Some((mut list, first)) = woken else {
            return false;
        };
        let (mut detector, now) = (Self::default(), list.polled_at());
        detector.detect(session, &mut list, first, now);
        session.with(|state| state.restore_watch_list(list));
        detector.report(session);
        true
    }

    /// Reads and compares the active nodes from the index `first` on.
    fn detect(&mut self, session: &SessionHandle, list: &mut WatchList, first: usize, now: Micros) {
        let nodes = list.active().get_mut(first..).unwrap_or_default();
        let all = nodes.iter().flat_map(|node| &node.properties);
        let read = all.filter(|watched| watched.is_read);
        let mut far = read.clone().skip(2 * PREFETCH_DISTANCE);
        let mut near = read.clone().skip(PREFETCH_DISTANCE);
        self.values.extend(read.map(|watched| {
            far.next().inspect(|ahead| ahead.target.prefetch());
            near.next().inspect(|ahead| ahead.target.prefetch_node());
            watched.target.read()
        }));
        session.with(|state| self.compare_all(state, nodes, now));
        self.values.clear();
        for (id, properties) in self.idle.drain(..) {
            list.rest(id, properties, now);
        }
        for node in self.unmarked.drain(..) {
            let written = self.found.written.iter().filter(|(id, _)| *id == node);
            let mut written = written.flat_map(|(_, values)| values).map(|(property, _)| {
                let property = *property;
                PropertyKey { node, property }
            });
            let is_variable = |at: &PropertyKey| {
                session.with(|state| Some(state.scene.property(*at)?.target().notifier()))
                    == Some(None)
            };
            self.found.unmarked.extend(written.find(is_variable));
        }
        writes::propose_frame(session, &mut self.found.written, now);
    }

    /// Reverts and reports the writes that are not sent. Runs scripts.
    fn report(&mut self, session: &SessionHandle) {
        for write in self.found.reverts.drain(..) {
            write.apply();
        }
        for (node, write) in self.found.exact.drain(..) {
            show_exactly(session, node, &write);
        }
        for node in self.found.moved.drain(..) {
            report_moved(session, node);
        }
        for at in self.found.refused.drain(..) {
            report_refused(session, at);
        }
        for at in self.found.set_after_spawn.drain(..) {
            report_set_after_spawn(session, at);
        }
        for at in self.found.unmarked.drain(..) {
            report_unmarked(session, at);
        }
    }

    /// The nodes for which the last run has streamed a value.
    pub(crate) fn streamed(&self) -> &[NodeId] {
        &self.streamed
    }

    /// Compares the values that were read. Other nodes are skipped until their turn.
    fn compare_all(&mut self, state: &mut SessionState, nodes: &mut [ActiveNode], now: Micros) {
        let grace = Micros(3 * state.clock.round_trip().0) + DIVERGENCE_GRACE;
        let roles = state.roster.roles(state.connection.me()).to_vec();
        let me = state.myself_with(&roles);
        let frame = state.clock.frame_time(now);
        let mut values = self.values.iter();
        for node in nodes {
            let (id, is_turn) = (node.id, node.turn == self.turn);
            if is_turn || node.properties.iter().any(|watched| watched.is_read) {
                let read: SmallVec<_, 8> = (node.properties.iter())
                    .map(|watched| watched.is_read.then(|| values.next()).flatten())
                    .collect();
                let is_moving = state.scene.active_bodies().contains(&id);
                if let Some(known) = state.scene.visit(id)
                    && let Some(rights) = WriteRights::of(known, me)
                {
                    let comparison = Comparison {
                        directory: &state.directory,
                        rights,
                        frame,
                        grace,
                        has_just_lost: known.binding_mut().is_some_and(NodeBinding::take_lost),
                    };
                    let is_busy = comparison.compare_node(known, node, &read, &mut self.found);
                    match known.activity() {
                        _ if is_busy || is_moving => {
                            known.set_activity(Activity::Changed);
                            node.recent_until = None;
                        }
                        Activity::Changed if is_turn => known.set_activity(Activity::Unchanged),
                        Activity::Changed => {}
                        Activity::Unchanged if !is_turn => {}
                        Activity::Unchanged | Activity::Resting => {
                            if let Some(kept) = rights.at_rest(known, node, &read) {
                                known.set_activity(Activity::Resting);
                                self.idle.push((id, kept));
                            }
                        }
                    }
                }
                if !self.found.streamed.is_empty() {
                    self.streamed.push(id);
                }
                self.found.send(state, id);
            }
            if node.turn == (self.turn + 1) % TURNS {
                for watched in &mut node.properties {
                    watched.is_read |= watched.has_turns;
                }
            }
        }
        for (id, at) in self.found.moved_in_sleep.drain(..) {
            if let Some(node) = state.scene.get_mut(id) {
                node.tell_body(BodyEvent::MovedInSleep { at });
            }
        }
    }
}

/// A property's value in this frame: `None` if it was not read, and `Some(None)` for a freed node.
type Reading<'a> = Option<&'a Option<EngineValue>>;

impl WriteRights {
    fn of(node: &SceneNode, me: Proposer<'_>) -> Option<Self> {
        let (ownership, rest_time) = (node.ownership()?, node.config().rest_time);
        let is_carried = ownership.carries(me.player);
        let is_owner = ownership.is_owned_by(me.player) || ownership.stands_in();
        Some(Self {
            may_write: node.is_writable_by(me),
            needs_role: matches!(node.config().policy.write, Access::Role(_)),
            is_held: node.is_streamed_by(me.player) && (!is_carried || node.is_body_frozen()),
            governed: ownership.stands_in().then(|| ownership.mover(me.player)),
            is_owner,
            is_simulated: node
                .body()
                .is_some_and(|body| body.logic().is_simulated_by_me() || body.logic().is_pulled())
                || ownership.announcer().is_some(),
            is_awake: node.is_body_awake(),
            is_frozen: node.is_body_frozen(),
            is_placed: node.body().is_some_and(|body| body.logic().is_placed()),
            rest_time: if is_carried {
                rest_time.min(CARRIED_REST_TIME_MAX)
            } else {
                rest_time
            },
            is_relayed: is_owner && !(is_carried && ownership.is_claiming()),
            polls_changes: node.config().polls_changes,
        })
    }

    /// Whether this player streams a live property.
    const fn holds(&self, property: &SyncedProperty) -> bool {
        if !property.is_body() {
            return self.is_held || self.governed.is_some();
        }
        // A script may have frozen the body since the last physics tick.
        self.is_held && (!self.is_simulated || self.is_frozen)
    }

    /// Returns what has to be watched of an idle node, unless it moves or a value was not read.
    fn at_rest(
        &self,
        known: &SceneNode,
        node: &ActiveNode,
        read: &[Reading<'_>],
    ) -> Option<Vec<RestingProperty>> {
        let properties = known.binding()?.properties();
        let watched = || {
            let all = properties.iter().zip(&node.properties).zip(read);
            all.filter(|((property, watched), _)| watched.has_turns && !property.is_suspended())
        };
        // The engine would report the next step of another player's stream as a movement.
        let is_played =
            |watched: &WatchedProperty| !watched.has_turns && watched.target.notifier().is_some();
        if node.properties.iter().any(is_played) || watched().any(|(_, value)| value.is_none()) {
            return None;
        }
        let kept = watched().filter_map(|((property, watched), value)| {
            let source = match property.is_live() {
                false if self.may_write => Source::Confirmed,
                true if self.holds(property) => Source::Live,
                _ => Source::Stray,
            };
            let value = property.snapshot((*value)?.as_ref()?);
            Some(RestingProperty::new(
                node.id,
                &watched.target,
                value,
                source,
            ))
        });
        let mut all = Vec::with_capacity(watched().count());
        all.extend(kept);
        if !self.polls_changes && self.may_write && error_log::is_debug_build() {
            let variables = properties.iter().filter_map(SyncedProperty::shown);
            let unpolled = variables.filter(|shown| shown.target.notifier().is_none());
            all.extend(unpolled.map(|PropertyWrite { target, value }| {
                RestingProperty::new(node.id, &target, value, Source::Stray)
            }));
        }
        Some(all)
    }
}

impl Comparison<'_> {
    /// Returns whether anything was found, or the next frames have something to do anyway.
    fn compare_node(
        &self,
        known: &mut SceneNode,
        node: &mut ActiveNode,
        read: &[Reading<'_>],
        found: &mut Findings,
    ) -> bool {
        let body = known.body_mut();
        let is_moved = body.is_some_and(|body| body.take_undone_move(self.frame.now, self.grace));
        found.moved.extend(is_moved.then_some(node.id));
        let (findings, mut is_any_busy) = (found.len(), false);
        let properties = known.binding_mut().map(NodeBinding::properties_mut);
        let properties = properties.unwrap_or_default();
        for ((property, watched), value) in
            properties.iter_mut().zip(&mut node.properties).zip(read)
        {
            self.compare(property, watched, value.and_then(Option::as_ref), found);
            let is_busy = property.is_busy(self.rights.holds(property));
            if !self.rights.polls_changes && watched.target.notifier().is_none() {
                (watched.is_read, watched.has_turns) = (is_busy, false);
            }
            is_any_busy |= is_busy;
        }
        is_any_busy || found.len() > findings
    }

    fn compare(
        &self,
        property: &mut SyncedProperty,
        watched: &mut WatchedProperty,
        value: Option<&EngineValue>,
        found: &mut Findings,
    ) {
        let (at, target, rights) = (watched.at, &watched.target, &self.rights);
        let (may_write, is_body) = (rights.may_write, property.is_body());
        let is_held = rights.holds(property);
        watched.is_read = property.is_watched(may_write, is_held);
        watched.has_turns = !property.is_moved_by_others(is_held);
        let Some(value) = value.filter(|_| !property.is_suspended()) else {
            return;
        };
        let is_written = property.is_written(value);
        let diverged_at = property.take_diverged_at().unwrap_or(self.frame.now);
        let is_tolerated = !self.has_just_lost && self.frame.now.since(diverged_at) < self.grace;
        let has_ended = |shown: &EngineValue| target.has_ended(shown, value);
        match property.state_mut() {
            PropertyState::Confirmed(_) if !is_written => property.drop_stale_read_back(value),
            PropertyState::Confirmed(slot) if !may_write && has_ended(slot.shown()) => {
                // Reverting the value would restart the effect.
                property.set_read_back(value.clone());
            }
            PropertyState::Confirmed(_) if !may_write && is_tolerated => {
                property.set_diverged_at(diverged_at);
                watched.is_read = true;
            }
            PropertyState::Confirmed(slot) => match self.check(value) {
                Ok(ended) if slot.pending().is_none() && has_ended(slot.shown()) => {
                    found.ended.push((at.property, ended, slot.version()));
                }
                Ok(value) => found.changed.push((at.property, value)),
                Err(reason) => {
                    found.revert(watched, slot.shown().clone());
                    found.refused.push(self.refused(at, reason));
                }
            },
            PropertyState::Live(live) if is_held && is_endless(live, value) => {
                found.revert(watched, live.seen().clone());
                let reason = WriteRefusal::Unsupported(Unsupported::TooDeep);
                found.refused.push(self.refused(at, reason));
            }
            PropertyState::Live(live) if is_held => {
                self.compare_live(live, at, value, is_body, found)
            }
            PropertyState::Live(live) if is_body && rights.is_frozen && live.is_moved_to(value) => {
                let (rest, is_moved_again) = live.set_back();
                // Physics may have moved the copy of a body that another player simulates.
                let is_scripted = |mover| is_moved_again || !matches!(mover, Mover::Simulator(_));
                if rights.governed.is_some_and(is_scripted) {
                    found.is_carried = true;
                    return self.compare_live(live, at, value, is_body, found);
                }
                found.revert(watched, rest);
                if is_moved_again {
                    found.refused.push(self.refused(at, WriteRefusal::NotOwned));
                }
            }
            PropertyState::Live(live) if live.is_guarded() => {
                self.guard(live, watched, value, is_body, found)
            }
            PropertyState::Live(live) => match self.overwritten(live, value, is_body) {
                Some(_) if is_tolerated => {
                    property.set_diverged_at(diverged_at);
                    watched.is_read = true;
                }
                Some(_) if is_body => found.moved_in_sleep.push((at.node, diverged_at)),
                Some(value) => {
                    found.revert(watched, value);
                    found.refused.push(self.refused(at, WriteRefusal::NotOwned));
                }
                None => {}
            },
        }
    }

    /// The value to restore. Physics takes care of a body that is awake.
    fn overwritten(
        &self,
        live: &LiveProperty,
        value: &EngineValue,
        is_body: bool,
    ) -> Option<EngineValue> {
        let is_still = self.rights.is_placed && !self.rights.is_awake && !self.has_just_lost;
        live.overwritten(value)
            .filter(|rest| !is_body || (is_still && difference::is_clear(rest, value)))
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

    /// Restores a guarded value, unless the physics or a holder has moved the node.
    fn guard(
        &self,
        live: &mut LiveProperty,
        watched: &WatchedProperty,
        value: &EngineValue,
        is_body: bool,
        found: &mut Findings,
    ) {
        if !is_body && live.is_new() && difference::is_clear(&live.last_value(), value) {
            found.set_after_spawn.push(watched.at);
        }
        if self.rights.is_awake || (self.rights.is_held && live.is_moved_to(value)) {
            live.left_to_others();
        } else if let Some(value) = live.guard(value) {
            if is_body {
                let target = watched.target.clone();
                let write = PropertyWrite { target, value };
                found.exact.push((watched.at.node, write));
            } else {
                found.revert(watched, value);
            }
        }
    }

    fn refused(&self, at: PropertyKey, reason: WriteRefusal) -> RefusedWrite {
        RefusedWrite {
            at,
            reason,
            is_excused: self.has_just_lost && !matches!(reason, WriteRefusal::Unsupported(_)),
        }
    }

    fn compare_live(
        &self,
        live: &mut LiveProperty,
        at: PropertyKey,
        value: &EngineValue,
        is_body: bool,
        found: &mut Findings,
    ) {
        let WriteRights {
            may_write,
            is_owner,
            rest_time,
            ..
        } = self.rights;
        let rest_time = (is_owner && may_write).then_some(rest_time);
        // The server relays a pose from the moment of the commit. The thrower waits to see a catch,
        // and a player who takes a silent body over must have its authority's last move.
        if is_body && !self.rights.is_relayed {
            live.resend();
        }
        match live.read(value, self.frame, rest_time) {
            LiveChange::Changed(stamp) if is_owner || is_body => {
                found.is_carried |= is_body && self.rights.governed == Some(Mover::Nobody);
                match variant::to_live_value(value, self.directory) {
                    Ok(value) => found.streamed.push((at.property, stamp, value)),
                    Err(fault) => found.refused.push(RefusedWrite {
                        at,
                        reason: WriteRefusal::Unsupported(fault),
                        is_excused: false,
                    }),
                }
            }
            LiveChange::Settled => found.settled.push((at.property, value.clone())),
            LiveChange::Changed(_) | LiveChange::None => {}
        }
    }
}

/// Whether a live property has got a value that can be neither copied nor sent.
fn is_endless(live: &LiveProperty, value: &EngineValue) -> bool {
    variant::is_container(value.kind()) && live.seen() != value && !variant::is_finite(value)
}

impl Findings {
    /// The number of findings that have not been handled yet.
    const fn len(&self) -> usize {
        let sent = self.changed.len() + self.ended.len() + self.streamed.len() + self.settled.len();
        sent + self.reverts.len()
            + self.exact.len()
            + self.moved_in_sleep.len()
            + self.refused.len()
    }

    fn revert(&mut self, watched: &WatchedProperty, value: EngineValue) {
        let target = watched.target.clone();
        self.reverts.push(PropertyWrite { target, value });
    }

    fn send(&mut self, state: &mut SessionState, node: NodeId) {
        if std::mem::take(&mut self.is_carried) {
            teleport::claim(state, node);
        }
        if !self.settled.is_empty() {
            confirm::propose_settled(state, node, std::mem::take(&mut self.settled));
            if confirm::is_at_rest(state, node)
                && let Some(channel) = state.connection.channel()
            {
                channel.forget_live(node);
            }
        }
        for (property, stamp, mut value) in self.streamed.drain(..) {
            unseen::keep(state, PropertyKey { node, property }, &mut value);
            let binding = state.scene.get(node).and_then(SceneNode::binding);
            let mark = binding.map(NodeBinding::mark);
            if let Some((channel, mark)) = state.connection.channel().zip(mark) {
                channel.set_live_marked(node, property, stamp, mark, value);
            }
        }
        for (property, value, version) in self.ended.drain(..) {
            // Every player with write access proposes the end of the effect. The guard keeps a late
            // proposal from ending the next effect.
            let guard = Guard::VersionIs {
                node,
                property,
                version,
            };
            writes::propose(state, node, vec![(property, value)], Some(guard));
        }
        if !self.changed.is_empty() {
            self.written.push((node, std::mem::take(&mut self.changed)));
        }
    }
}

fn report_cost(time: Micros, script: &str, share: f32) {
    let text = format!(
        "polling the synced variables takes {:.1} ms per frame, {:.0}% of it for {script}",
        time.as_secs_f64() * 1e3,
        share * 100.0
    );
    let advice =
        ". Turn off poll_changes where a script can call mark_changed(). See docs/lanes.md";
    error_log::print(Severity::Notice, "SyncedSession", &text, advice);
}

fn report_unmarked(session: &SessionHandle, at: PropertyKey) {
    let path = session.with(|state| report::property_path(state, at).map(str::to_owned));
    let message = format!(
        "property \"{}\" was changed without mark_changed(), although poll_changes is off. Only a \
         debug build finds and sends such a change. Call mark_changed() after each one",
        path.unwrap_or_default()
    );
    report::error_at(session, at.node, &message);
}

fn report_set_after_spawn(session: &SessionHandle, at: PropertyKey) {
    let is_own_spawn = session.with(|state| {
        let scene = state.scene.get(at.node).and_then(SceneNode::spawned_with);
        scene.is_some_and(|scene| state.proposals.has(&OptimisticChange::Spawn(scene)))
    });
    if is_own_spawn {
        let advice = "Pass the value in spawn()'s properties, or check is_authority() first";
        report::lost_write(
            session,
            at,
            "the scene was spawned without an owner",
            advice,
        );
    }
}

fn report_refused(session: &SessionHandle, refused: RefusedWrite) {
    let RefusedWrite {
        at,
        reason,
        is_excused,
    } = refused;
    let Some(node) = session.with(|state| state.synced_node(at.node)) else {
        return;
    };
    let (code, cause) = match reason {
        WriteRefusal::NotPermitted => ("not_owner", "this player may not write the node"),
        WriteRefusal::RoleMissing => (
            "role_missing",
            "the node's write_access requires a role that this player does not have",
        ),
        WriteRefusal::NotOwned => (
            "not_owner",
            "only the node's owner may change a live property",
        ),
        WriteRefusal::Unsupported(fault) => (fault.code(), &*fault.to_string()),
    };
    let (path, advice) = session.with(|state| {
        let advice = match reason {
            WriteRefusal::Unsupported(_) => String::new(),
            _ => advice::for_rights(state, at.node, Goal::Change),
        };
        (
            report::property_path(state, at)
                .unwrap_or_default()
                .to_owned(),
            advice,
        )
    });
    let message = format!("{cause}{}", report::sentence(&advice));
    report::rejection(session, Some(at.node), code, |_| {
        format!("\"{path}\" was not synced: {message}")
    });
    if !is_excused && !error_log::is_handled(&node, "write_rejected") {
        let text = format!("property \"{path}\" was changed locally but is not synced: {cause}");
        report::refusal(&node, &text, &advice);
    }
    if node.is_instance_valid() {
        node.emit("write_rejected", vslice![code, message]);
    }
}

fn report_moved(session: &SessionHandle, node: NodeId) {
    let found = session.with(|state| {
        let (property, _) = *state
            .scene
            .get(node)?
            .targets_where(SyncedProperty::is_body)
            .first()?;
        Some((
            PropertyKey { node, property },
            advice::for_moving_body(state, node),
        ))
    });
    if let Some((at, advice)) = found {
        report::lost_write(
            session,
            at,
            "this player does not simulate the body",
            &advice,
        );
    }
}

/// Shows a sleeping body at its exact confirmed pose.
fn show_exactly(session: &SessionHandle, id: NodeId, write: &PropertyWrite) {
    let body = session.with(|state| Some(state.scene.alive(id)?.body()?.engine_body()));
    if let Some(mut body) = body {
        body.without_physics(|| write.apply());
    }
}
