//! Applies the session's events once per frame, on the main thread.

use godot::prelude::*;
use synced_client::event::{EndReason, SessionEvent};
use synced_protocol::{id::NodeId, mutation::Origin, time::Micros};
use synced_scene::{LifeEvent, ReparentLimit};
use synced_transport::clock;

use super::{
    answers, between_rooms, host_role, lifecycle, messages, nodes, players, prefetch, replay,
    rpc_call, script_free, unsent,
};
use crate::{
    scene::{
        authored, binding,
        confirm::{self, ConfirmedProperty, ReadBack},
        deferred, dropping, last_values, levels, player_data, shift,
    },
    state::{News, PropertyKey, SessionHandle, SessionState},
};

/// The number of cheap events between two clock readings.
const EVENTS_PER_CLOCK_READING: u32 = 16;
/// The time that an event takes in lockstep.
const EVENT_COST: Micros = Micros(2);
/// The estimated time that the engine takes to free one node. Nodes are freed at the end of the
/// frame, outside this pass.
const FREE_COST: Micros = Micros(5);
/// A commit that has waited this long adds the budget to its frame once more, and twice as long a
/// wait adds it twice. Otherwise a game that spawns more than the budget allows would never catch
/// up.
const BEHIND_TIME: Micros = Micros::from_millis(100);
const EXTRA_BUDGETS_MAX: u64 = 24;
/// A departure of up to this size is not split, so that `player_left` finds the player's nodes.
const DEPARTURE_EVENTS_AT_ONCE: usize = 64;

/// Applies events until the queue is empty or the budget is used up. Returns the number applied.
///
/// A commit is applied within one frame. The exceptions can touch thousands of independent nodes:
/// a player's departure, the end of a round, the world at a join, and a seek.
///
/// `propose_writes` sends what scripts have written to a node, before an event can replace that or
/// take the right to it.
pub(crate) fn run(
    session: &SessionHandle,
    budget: Micros,
    reparents: &mut ReparentLimit,
    propose_writes: fn(&SessionHandle, NodeId),
) -> u64 {
    session.with(|state| state.connection.step());
    unsent::find(session, propose_writes);
    let mut pass = ApplyPass::new(clock::now(), budget);
    let mut new_owner: Option<nodes::OwnerChange> = None;
    authored::advance(session, pass.deadline);
    loop {
        let event = session.with(|state| pass.next(state));
        let is_value = matches!(event, Some(ScriptedEvent::Confirmed(_)));
        if let Some(change) = new_owner.take_if(|_| !is_value) {
            change.emit(session);
        }
        let Some(event) = event else { break };
        match event {
            ScriptedEvent::Other(SessionEvent::OwnerChanged {
                node,
                from,
                to,
                is_gift,
            }) => {
                let change = nodes::change_owner(session, node, from, to, is_gift);
                if session.with(|state| change.precedes_values(state)) {
                    new_owner = Some(change);
                } else {
                    change.emit(session);
                }
            }
            ScriptedEvent::Confirmed(confirmed) => {
                pass.read_back = nodes::show(session, &confirmed)
            }
            ScriptedEvent::Needed(id) => _ = session.report(LifeEvent::Needed(id)),
            ScriptedEvent::Other(SessionEvent::Welcomed(player)) => {
                levels::enter_world(session);
                session.with(authored::begin);
                authored::advance(session, pass.deadline);
                session.with(|state| state.connection.welcomed(player));
            }
            ScriptedEvent::Other(SessionEvent::Despawned { node: id }) => {
                let left =
                    session.with(|state| Some(state.connection.channel()?.left_of_removal()));
                let more_follow = left > Some(0);
                pass.charge_freeing(session.report(LifeEvent::Despawned { id, more_follow }));
            }
            ScriptedEvent::Other(SessionEvent::Left { node }) => {
                pass.charge_freeing(session.report(LifeEvent::LeftView(node)));
            }
            ScriptedEvent::Other(SessionEvent::Located { node, .. }) => {
                last_values::show_late_pose(session, node)
            }
            ScriptedEvent::Other(SessionEvent::Reparented { node: id, parent }) => {
                let (parent, is_now) = (*parent, reparents.allows(id));
                session.report(LifeEvent::Reparented { id, parent, is_now });
            }
            ScriptedEvent::Other(event) => {
                // A call or a confirmation must find the data that precedes it in the log.
                player_data::follow_news(session);
                let answering = unsent::answering(&event);
                apply(session, event);
                answering.inspect(|id| propose_writes(session, *id));
            }
        }
    }
    // At the end of the frame, this would overwrite what scripts have changed meanwhile.
    binding::show_resolved_references(session);
    if pass.now <= pass.deadline {
        reparents.caught_up();
    }
    end_pass(session);
    pass.applied
}

fn end_pass(session: &SessionHandle) {
    // A simulator whose states are held back is not silent.
    if !session.with(|state| state.player_data.holds_events() || state.player_data.holds_commits())
    {
        session.with(|state| state.simulators().applied(clock::now()));
    }
    player_data::follow_news(session);
    session.with(|state| state.player_data.write(Some(clock::now())));
    if session.with(|state| state.awaits_updates() || state.player_data.is_join_postponed()) {
        lifecycle::finish_join(session);
    }
    if !session.with(|state| state.player_data.holds_answers())
        && let Some(reason) = session.with(|state| state.connection.silent_end())
    {
        lifecycle::ended(session, &reason);
    }
}

/// The state of the apply step during one frame.
#[derive(Debug)]
struct ApplyPass {
    now: Micros,
    deadline: Micros,
    budget: Micros,
    /// How many times the budget has been added to the deadline again.
    extra_budgets: u64,
    applied: u64,
    /// The number of events since the clock was last read.
    since_reading: u32,
    within_commit: bool,
    /// The number of events after which the next values must be prefetched.
    prefetched_until: u64,
    /// The cached name of the `property_confirmed` signal.
    signal: StringName,
    /// The value read back from the most recently set property. It is stored before the next event
    /// is processed.
    read_back: Option<ReadBack>,
    /// The event whose node is being bound.
    held: Option<SessionEvent>,
}

/// An event that may run a script, and must be applied while the state is not borrowed.
#[derive(Debug)]
enum ScriptedEvent {
    /// The most frequent case: a property has a new confirmed value, which is already stored.
    Confirmed(ConfirmedProperty),
    /// The next event is about a node that has been waiting for its turn.
    Needed(NodeId),
    Other(SessionEvent),
}

impl ApplyPass {
    fn new(now: Micros, budget: Micros) -> Self {
        Self {
            now,
            deadline: now + budget,
            budget,
            extra_budgets: 0,
            applied: 0,
            since_reading: 0,
            within_commit: false,
            prefetched_until: 0,
            signal: StringName::from("property_confirmed"),
            read_back: None,
            held: None,
        }
    }

    /// Applies events until it reaches an event that may run a script, and returns that event.
    /// Returns `None` when the pass is over.
    fn next(&mut self, state: &mut SessionState) -> Option<ScriptedEvent> {
        if let Some(read_back) = self.read_back.take() {
            confirm::read_back(state, read_back);
        }
        loop {
            let event = match self.held.take() {
                Some(event) => state.connection.is_joined().then_some(event)?,
                None => {
                    let event = self.take_event(state)?;
                    if let Some(id) = waiting_subject(&event, state) {
                        (self.held, self.since_reading) = (Some(event), EVENTS_PER_CLOCK_READING);
                        return Some(ScriptedEvent::Needed(id));
                    }
                    event
                }
            };
            match script_free::apply(state, event, self.now) {
                None => {}
                Some(SessionEvent::PropertySet {
                    node,
                    property,
                    value,
                    version,
                }) => {
                    if self.applied >= self.prefetched_until {
                        self.prefetched_until = self.applied + prefetch::EVENTS as u64;
                        prefetch::upcoming_values(state);
                    }
                    let at = PropertyKey { node, property };
                    let confirmed = confirm::confirm(state, at, value, version, &self.signal);
                    return Some(ScriptedEvent::Confirmed(confirmed));
                }
                Some(event) => {
                    // Scripts can run for an arbitrarily long time.
                    self.since_reading = EVENTS_PER_CLOCK_READING;
                    return Some(ScriptedEvent::Other(event));
                }
            }
        }
    }

    fn take_event(&mut self, state: &mut SessionState) -> Option<SessionEvent> {
        if self.is_over(state) || state.authored.holds_events() {
            return None;
        }
        // This cannot wait for the end of a commit, which may hold a whole world.
        if state.is_out_of_memory() {
            state.connection.leave();
            return Some(SessionEvent::Ended(EndReason::OutOfMemory));
        }
        if state.player_data.holds_events() {
            player_data::read_ahead(state);
            return None;
        }
        if state.player_data.holds_commits() {
            script_free::read_trackers_ahead(state);
            return None;
        }
        if state.player_data.holds_answers() && is_at_border(state) {
            return None;
        }
        let event = state.connection.channel()?.next_event()?;
        self.count(&event);
        self.within_commit &= !may_pause_after(&event, state);
        Some(event)
    }

    fn count(&mut self, event: &SessionEvent) {
        self.applied += 1;
        self.since_reading += 1;
        self.within_commit = event.is_part_of_commit();
        if let SessionEvent::CommitEnd(end) = event {
            self.read_clock();
            let due = (self.now.since(end.received_at).0 / BEHIND_TIME.0).min(EXTRA_BUDGETS_MAX);
            let more = due.saturating_sub(self.extra_budgets);
            self.extra_budgets += more;
            self.deadline = self.deadline + Micros(more * self.budget.0);
        }
    }

    /// Deducts the cost of freeing `nodes` engine nodes from the budget.
    fn charge_freeing(&mut self, nodes: usize) {
        self.deadline = self.deadline - Micros(FREE_COST.0 * nodes as u64);
    }

    fn is_over(&mut self, state: &mut SessionState) -> bool {
        if self.applied == 0 || (self.within_commit && !may_pause_loading(state)) {
            return false;
        }
        if self.since_reading >= EVENTS_PER_CLOCK_READING {
            self.read_clock();
        }
        let is_over = self.now > self.deadline;
        if is_over {
            state.frame_stats.budget_exceeded();
        }
        is_over
    }

    fn read_clock(&mut self) {
        self.now = clock::now_after(Micros(EVENT_COST.0 * u64::from(self.since_reading)));
        self.since_reading = 0;
    }
}

/// Whether the next event ends a session or begins one, and must therefore follow all answers so
/// far. The implicit session cannot wait, because it starts within a script's call.
fn is_at_border(state: &mut SessionState) -> bool {
    let mut is_border = false;
    if !state.connection.is_implicit()
        && let Some(channel) = state.connection.channel()
    {
        channel.peek(1, |next| {
            is_border = matches!(next, SessionEvent::Ended(_) | SessionEvent::Welcomed(_));
        });
    }
    is_border
}

/// Returns the node of an event whose scripts must not find that node unbound or missing.
fn waiting_subject(event: &SessionEvent, state: &SessionState) -> Option<NodeId> {
    use SessionEvent::{Called, Detached, OwnerChanged, PropertySet};
    let id = match event {
        _ if !state.lives.has_waiting() => return None,
        PropertySet { node, .. } | OwnerChanged { node, .. } | Detached { node, .. } => *node,
        Called(call) => call.node,
        _ => return None,
    };
    let is_missing = state.lives.is_waiting(id) && !state.scene.contains(id);
    (state.connection.is_joined() && (is_missing || deferred::is_deferred(state, id))).then_some(id)
}

/// Whether the rest of the event's commit may wait for the next frame.
fn may_pause_after(event: &SessionEvent, state: &mut SessionState) -> bool {
    use SessionEvent::{Despawned, Detached, OwnerChanged, Reshaped, SceneEnded};
    let channel = state.connection.channel();
    matches!(
        event,
        Despawned { .. } | Detached { .. } | OwnerChanged { .. } | Reshaped(_) | SceneEnded { .. }
    ) && channel.is_some_and(|channel| channel.left_of_removal() > DEPARTURE_EVENTS_AT_ONCE + 1)
}

/// Whether the rest of a world that is being loaded may wait for the next frame. A spawned scene is
/// not separated from its parts, so that its scripts never run without their values.
fn may_pause_loading(state: &mut SessionState) -> bool {
    let mut may_pause = state.connection.is_loading();
    if may_pause && let Some(channel) = state.connection.channel() {
        channel.peek(1, |next| {
            may_pause =
                !matches!(next, SessionEvent::Spawned(node) if node.spawn.origin == Origin::Part);
        });
    }
    may_pause
}

/// Lists every event, so that a new one cannot be forgotten.
fn apply(session: &SessionHandle, event: SessionEvent) {
    match event {
        SessionEvent::Joined(..)
        | SessionEvent::ServerChanged { .. }
        | SessionEvent::Reconnecting { .. }
        | SessionEvent::Ended(..)
        | SessionEvent::PlayerJoined(..)
        | SessionEvent::PlayerReturned(..)
        | SessionEvent::HostChanged(..)
        | SessionEvent::MutedChanged { .. }
        | SessionEvent::PresenceChanged(..)
        | SessionEvent::WhereaboutsChanged(..)
        | SessionEvent::LevelChanged(..)
        | SessionEvent::TeamChanged { .. }
        | SessionEvent::PlayerLeft(..)
        | SessionEvent::MessagesDropped(..)
        | SessionEvent::MaintenanceAnnounced { .. }
        | SessionEvent::MaintenanceCancelled => apply_to_session(session, event),
        SessionEvent::Spawned(..)
        | SessionEvent::Reshaped(..)
        | SessionEvent::SceneEnded { .. }
        | SessionEvent::Detached { .. }
        | SessionEvent::Called(..)
        | SessionEvent::Contact(..)
        | SessionEvent::CommitEnd(..)
        | SessionEvent::PredictedValue { .. }
        | SessionEvent::Rejected { .. }
        | SessionEvent::Decided { .. }
        | SessionEvent::Outcome { .. }
        | SessionEvent::CommitsSkipped
        | SessionEvent::OutcomeUnknown { .. }
        | SessionEvent::PlaybackJumped(..)
        | SessionEvent::Played(..) => apply_to_world(session, event),
        // Applied by `run` and `script_free`.
        SessionEvent::Welcomed(..)
        | SessionEvent::Clock(..)
        | SessionEvent::Room(..)
        | SessionEvent::Files(..)
        | SessionEvent::Servers(..)
        | SessionEvent::Stats(..)
        | SessionEvent::Inspection(..)
        | SessionEvent::PlayoutDelay { .. }
        | SessionEvent::LiveValue { .. }
        | SessionEvent::SimulatorChanged { .. }
        | SessionEvent::ToucherChanged(..)
        | SessionEvent::ConsentChanged { .. }
        | SessionEvent::RoundChanged(..)
        | SessionEvent::Located { .. }
        | SessionEvent::AttachmentChanged(..)
        | SessionEvent::AudienceChanged { .. }
        | SessionEvent::Input { .. }
        | SessionEvent::Aim { .. }
        | SessionEvent::Detail { .. }
        | SessionEvent::PropertySet { .. }
        | SessionEvent::OwnerChanged { .. }
        | SessionEvent::Despawned { .. }
        | SessionEvent::Left { .. }
        | SessionEvent::Reparented { .. } => {}
    }
}

fn apply_to_session(session: &SessionHandle, event: SessionEvent) {
    match event {
        SessionEvent::Joined(joined) => lifecycle::joined(session, &joined),
        SessionEvent::ServerChanged {
            server, release, ..
        } => lifecycle::server_changed(session, server, release),
        SessionEvent::Reconnecting { attempt, reason } => {
            lifecycle::reconnecting(session, attempt, &reason);
        }
        SessionEvent::Ended(EndReason::Left)
            if session.with(|state| state.connection.close_server()) => {}
        SessionEvent::Ended(reason) => lifecycle::ended(session, &reason),
        SessionEvent::PlayerJoined(player) => lifecycle::player_joined(session, player),
        SessionEvent::PlayerReturned(player) => host_role::player_returned(session, player),
        SessionEvent::HostChanged(host) => host_role::changed(session, host),
        SessionEvent::PresenceChanged(player, presence) => {
            players::presence_changed(session, player, presence)
        }
        SessionEvent::MutedChanged { player, is_muted } => {
            players::muted_changed(session, player, is_muted)
        }
        SessionEvent::WhereaboutsChanged(player, to) => {
            session.report(LifeEvent::RemovalFinished);
            lifecycle::player_moved(session, player, to);
        }
        SessionEvent::LevelChanged(level, entry) => host_role::level_changed(session, level, entry),
        SessionEvent::TeamChanged { player, team } => players::team_changed(session, player, team),
        SessionEvent::PlayerLeft(player) => {
            session.report(LifeEvent::RemovalFinished);
            lifecycle::player_left(session, player);
        }
        SessionEvent::MessagesDropped(player) => messages::dropped(session, player),
        SessionEvent::MaintenanceAnnounced {
            starts_in,
            duration,
            message,
        } => session.emit(
            "maintenance_announced",
            vslice![starts_in.as_secs_f64(), duration.as_secs_f64(), message],
        ),
        SessionEvent::MaintenanceCancelled => session.emit("maintenance_canceled", &[]),
        event => debug_assert!(false, "{event:?} is not about the session"),
    }
}

fn apply_to_world(session: &SessionHandle, event: SessionEvent) {
    match event {
        SessionEvent::Spawned(node) => _ = session.report(LifeEvent::Spawned(node)),
        SessionEvent::Reshaped(node) => _ = session.report(LifeEvent::Reshaped(node)),
        SessionEvent::SceneEnded { nodes } => _ = session.report(LifeEvent::SceneEnded(&nodes)),
        SessionEvent::Detached { node: id, parent } => dropping::detach(session, id, || {
            let (parent, is_now) = (*parent, true);
            session.report(LifeEvent::Reparented { id, parent, is_now });
        }),
        SessionEvent::Contact(confirmed) => session.hooks().contact_confirmed(session, &confirmed),
        SessionEvent::Called(called) => {
            rpc_call::run(session, &called);
            shift::follow(session);
        }
        SessionEvent::CommitEnd(end) => {
            if let Some(seq) = end.own {
                answers::confirmed(session, seq);
            }
            host_role::announce_if_new(session);
        }
        SessionEvent::PredictedValue {
            seq,
            node,
            property,
            value,
        } => answers::predicted(session, seq, PropertyKey { node, property }, &value),
        SessionEvent::Rejected { seq, reason } => answers::rejected(session, seq, reason, |_| None),
        SessionEvent::Decided { seq, .. } => between_rooms::decided(session, seq),
        SessionEvent::Outcome { seq, outcome } => between_rooms::ended(session, seq, *outcome),
        SessionEvent::CommitsSkipped => {
            session.with(|state| state.tell(News::CommitsSkipped));
            lifecycle::changes_skipped(session);
        }
        SessionEvent::OutcomeUnknown { seq } => answers::unknown(session, seq),
        SessionEvent::PlaybackJumped(at) => {
            session.with(|state| state.tell(News::CommitsSkipped));
            replay::jumped(session, at);
        }
        SessionEvent::Played(point) => replay::played(session, point),
        event => debug_assert!(false, "{event:?} is not about the world"),
    }
}
