//! Reports the contacts of the bodies that this player moves, in each physics tick.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    mutation::{Mutation, Receivers},
    time::Micros,
    value::Value,
};
use synced_transport::clock;

use super::{
    areas::{AreaEntry, AreaListener},
    sensor::ContactSensor,
};
use crate::state::{
    BodyRole, Contact, ContactReport, OptimisticChange, Proposal, SessionHandle, SessionState,
};

/// The least time between two answers, so that questions cannot use up this player's quota.
const ANSWER_INTERVAL: Micros = Micros::from_millis(50);

#[derive(Debug, Default)]
pub(crate) struct OutcomePass {
    /// `None` until a body needs it.
    areas: Option<AreaListener>,
    entries: Vec<AreaEntry>,
    sensors: BTreeMap<NodeId, ContactSensor>,
    found: Vec<Contact>,
    /// The log index in the previous tick, if the session was running.
    seen: Option<LogIndex>,
    /// The local time of the last answer.
    answered_at: Micros,
}

impl OutcomePass {
    /// Runs after the physics pass, so that a report follows the claim that entitles to it. The
    /// engine has simulated `delta` seconds.
    pub(crate) fn run(&mut self, session: &SessionHandle, delta: f64) {
        if session.with(|state| !state.scene.confirming().is_empty()) {
            self.areas.get_or_insert_with(AreaListener::start);
            session.ensure();
        }
        let Some(areas) = &self.areas else { return };
        areas.take(&mut self.entries);
        session.with(|state| {
            self.sensors
                .retain(|id, _| state.scene.confirming().contains(id));
            if state.connection.is_joined() && !state.connection.is_replaying() {
                self.update(state, Micros((delta * 1e6) as u64));
                self.answer(state, clock::now());
            }
            let is_running = state.connection.is_joined_explicitly() && state.connection.is_up();
            self.seen = is_running.then(|| state.replicated.log_index());
        });
    }

    fn update(&mut self, state: &mut SessionState, step: Micros) {
        for &id in state.scene.confirming() {
            self.sensors.entry(id).or_default();
        }
        let me = state.connection.me();
        for (&id, sensor) in &mut self.sensors {
            let Some(node) = state.scene.alive(id) else {
                continue;
            };
            let Some((role, body)) = node.body_role(me).zip(node.body()) else {
                continue;
            };
            let is_on_course = body.is_awake() && (role == BodyRole::Free || body.follows_sender());
            sensor.sense_areas(state, node.root(), step, &self.entries, &mut self.found);
            sensor.sense_colliders(state, node, step, &mut self.found);
            if state.contacts.get(id).is_none() && has_unknown_past(state, id, self.seen) {
                call(state, id, Vec::new());
            }
            let body = state.scene.get_mut(id).and_then(|it| it.body_mut());
            self.found.extend(
                body.is_some_and(|it| it.take_touch())
                    .then_some(Contact::Touch),
            );

            let record = state.contacts.entry(id);
            let last_toucher = if record.local.has_touched() {
                me
            } else {
                record.confirmed.last_toucher()
            };
            self.found.drain(..).for_each(|it| record.local.meet(it));
            let contacts = record.local.end_tick(step, role, is_on_course);
            if !contacts.is_empty() {
                report(state, id, last_toucher, contacts);
            }
        }
    }

    fn answer(&mut self, state: &mut SessionState, now: Micros) {
        while now.since(self.answered_at) >= ANSWER_INTERVAL
            && let Some(id) = state.contacts.take_question()
        {
            let last_toucher = state.contacts.get(id).map(|it| it.confirmed.last_toucher());
            if let Some(last_toucher) = last_toucher.filter(|it| *it != PlayerId::SERVER) {
                self.answered_at = now;
                report(state, id, last_toucher, Vec::new());
            }
        }
    }
}

/// Records the touches by a tick's scripts, which precede the contacts of the following step.
pub(crate) fn collect_touches(state: &mut SessionState) {
    state.scene.for_each_confirming(|id, node| {
        if state.contacts.get(id).is_some() && node.body_mut().is_some_and(|it| it.take_touch()) {
            state.contacts.entry(id).local.meet(Contact::Touch);
        }
    });
}

/// Whether other players may have touched a body before this one got it. They have not if it was
/// spawned after the log index `seen`.
fn has_unknown_past(state: &SessionState, id: NodeId, seen: Option<LogIndex>) -> bool {
    let is_old = |version: &LogIndex| seen.is_none_or(|seen| *version <= seen);
    state.replicated.get(id).is_some_and(|node| {
        let is_own_spawn = !node.is_confirmed() && !id.is_derived();
        !is_own_spawn && node.versions().iter().any(is_old)
    })
}

fn report(state: &mut SessionState, id: NodeId, last_toucher: PlayerId, contacts: Vec<Contact>) {
    let report = ContactReport {
        seen: state.replicated.log_index(),
        last_toucher,
        contacts,
    };
    call(state, id, report.into_arguments());
}

fn call(state: &mut SessionState, node: NodeId, arguments: Vec<Value>) {
    let call = Mutation::Call {
        node,
        method: ContactReport::METHOD.to_owned(),
        arguments,
        receivers: Receivers::Everyone,
    };
    state.propose(Proposal::new(call, OptimisticChange::Contacts));
}
