//! Applies events that run no script. These are the most frequent, so they are applied in batches.

use synced_client::event::SessionEvent;
use synced_physics::{BodyEvent, BodyMotion};
use synced_protocol::{
    id::NodeId,
    time::Micros,
    value::{BodyState, Value},
    view::Location,
};

use crate::{
    scene::audience,
    state::{News, PropertyKey, SessionState},
    tracker::Tracker,
};

/// Applies an event that runs no script. Returns any other event to the caller.
pub(super) fn apply(
    state: &mut SessionState,
    event: SessionEvent,
    now: Micros,
) -> Option<SessionEvent> {
    match state.player_data.apply(event)? {
        SessionEvent::Clock(estimate) => state.clock.set_estimate(estimate),
        SessionEvent::Room(room) => state.connection.set_room(room),
        SessionEvent::Files(files) => state.roots.expect_files(*files),
        SessionEvent::Servers(servers) => state.roster.set_servers(servers),
        SessionEvent::Stats(stats) => state.set_client_stats(stats),
        SessionEvent::Inspection(inspection) => {
            if let Some(log) = state.debug_log() {
                log.inspected(inspection);
            }
        }
        SessionEvent::PlayoutDelay { player, delay } => {
            state.clock.set_playout_delay(player, delay);
        }
        SessionEvent::LiveValue {
            node,
            property,
            stamp,
            value,
        } => {
            let at = PropertyKey { node, property };
            live_value(state, at, stamp, value, now);
        }
        SessionEvent::SimulatorChanged { node, to } => state.set_simulator(node, to, now),
        SessionEvent::ConsentChanged { node, is_gift } => state.replicated.set_gift(node, is_gift),
        SessionEvent::ToucherChanged(node, player) => {
            state.replicated.set_last_toucher(node, player)
        }
        SessionEvent::RoundChanged(node, round) => state.replicated.confirm(node, round),
        SessionEvent::Located { node, location } => {
            state.replicated.set_location(node, location);
            let runs_scripts = matches!(location, Some(Location::Left(..)));
            return runs_scripts.then_some(SessionEvent::Located { node, location });
        }
        SessionEvent::AttachmentChanged(node, attachment) => {
            state.replicated.set_attachment(node, attachment);
            state.tell(News::AttachmentChanged);
        }
        SessionEvent::AudienceChanged { node, audience } => {
            state.replicated.set_audience(node, Some(audience));
            audience::reconcile(state, node);
        }
        SessionEvent::CommitEnd(end) => {
            state.replicated.set_log_index(end.log_index);
            state.tell(News::CommitEnded(end.log_index));
            state.frame_stats.commit_applied(now - end.received_at);
            let runs_scripts =
                end.own.is_some() || state.player_data.has_news() || state.roster.has_new_host();
            return runs_scripts.then_some(SessionEvent::CommitEnd(end));
        }
        SessionEvent::Called(call) if state.hooks().takes_call(state, &call) => {}
        event => return apply_to_tracker(state, event),
    }
    None
}

/// Applies the trackers' events while all others wait, so that no hand waits for the disk.
pub(super) fn read_trackers_ahead(state: &mut SessionState) {
    use SessionEvent::{Aim, Detail, Input};
    let mut taken = Vec::new();
    if let Some(channel) = state.connection.channel() {
        channel.read_ahead(|event| {
            if !matches!(event, Input { .. } | Aim { .. } | Detail { .. }) {
                return Some(event);
            }
            taken.push(event);
            None
        });
    }
    for event in taken {
        apply_to_tracker(state, event);
    }
}

/// Returns the event if it is not for a tracker.
fn apply_to_tracker(state: &mut SessionState, event: SessionEvent) -> Option<SessionEvent> {
    match event {
        SessionEvent::Input { node, frame } => {
            if let Some(tracker) = tracker(state, node) {
                tracker.received(frame);
                // The first sample is shown at once.
                state.arrivals.streamed(node, Micros::ZERO);
            }
        }
        SessionEvent::Aim { node, aim } => {
            if let Some(tracker) = tracker(state, node) {
                tracker.received_aim(aim);
            }
        }
        SessionEvent::Detail { node, detail } => {
            if let Some(tracker) = tracker(state, node) {
                tracker.received_detail(&detail);
            }
        }
        event => return Some(event),
    }
    None
}

fn live_value(state: &mut SessionState, at: PropertyKey, stamp: Micros, value: Value, now: Micros) {
    if state.hooks().takes_live_value(state, at, stamp, &value) {
        return;
    }
    let Some(value) = state.streams.push(at, stamp, value) else {
        return;
    };
    let me = state.connection.me();
    let Some(node) = state.scene.get_mut(at.node) else {
        if state.replicated.contains(at.node) {
            state.arrivals.missed(at.node, now);
        }
        return;
    };
    let senders = [false, true].map(|is_body| node.sender_of(is_body).unwrap_or_default());
    // The former simulator does not know of the touch yet.
    if value.is_body_state()
        && node
            .ownership()
            .is_some_and(|ownership| ownership.announcer().is_some())
    {
        return;
    }
    let position = node.streamed_position(at.property, &value);
    let is_tracked = node.tracker().is_some();
    let followed = node.followed_mut(me);
    let property = followed.and_then(|binding| binding.property_mut(at.property));
    let Some(property) = property.filter(|property| property.is_live()) else {
        return;
    };
    let is_body = property.is_body();
    let sender = senders[usize::from(is_body)];
    if !is_tracked {
        state.arrivals.streamed(at.node, stamp);
    }
    // A recording's bodies are not simulated, and play their states like any other value.
    let simulated = match value {
        Value::Body(body) => Some(BodyMotion::Simulated(body)),
        _ => BodyState::from_anchored_value(&value)
            .filter(|_| is_body)
            .map(BodyMotion::Anchored),
    };
    let motion = if let Some(motion) = simulated.filter(|_| !state.connection.is_replaying()) {
        motion
    } else {
        if let Some(live) = property.live_mut() {
            live.left_to_others();
        }

        state
            .streams
            .begin(at, property.target(), is_body, sender, stamp, value);
        BodyMotion::Held
    };
    if let Some(body) = node.body_mut().filter(|_| is_body) {
        body.handle(BodyEvent::Received {
            sender,
            stamp,
            motion,
        });
        if let Some(position) = position {
            body.handle(BodyEvent::CaughtAt(position));
        }
        state.simulators().record_activity(sender, now);
    }
}

fn tracker(state: &mut SessionState, node: NodeId) -> Option<&mut Tracker> {
    let node = state.scene.get_mut(node)?;
    let receives_live = node.receives_live();
    node.tracker_mut().filter(|_| receives_live)
}
