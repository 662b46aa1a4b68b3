//! Sends and receives the notices of touches.
//!
//! A notice grants nothing. If no claim confirms it, the body returns to its former course.

use synced_client::{OutgoingMessage, teleport::TeleportMark};
use synced_protocol::{
    control,
    id::{NodeId, PlayerId},
    messaging::{Channel, Delivery, Recipients, Service},
    mutation::{Access, Transfer},
    services::{ContactMessage, TouchNotice},
    time::Micros,
    value::Value,
};

use crate::{
    arbitration,
    body::BodyEvent,
    received_motion::BodyMotion,
    scene::{BodyMut, Request, Scene},
    thresholds::{NOTICE_AGE_MAX, NOTICE_BYTES_MAX},
    tick::Tick,
};

pub(super) fn send(
    scene: &mut impl Scene,
    tick: &Tick,
    node: NodeId,
    former: PlayerId,
    motion: Value,
) {
    let at = TeleportMark::default().stamp(tick.session_time);
    let Ok(bytes) = control::encode(&TouchNotice {
        node,
        former,
        at,
        motion,
    }) else {
        return;
    };
    // Servers do not filter messages by view.
    let to = if scene.is_public(node) {
        Recipients::Others
    } else {
        Recipients::One(former)
    };
    let channel = Channel {
        service: Service::Touch,
        number: 0,
    };
    scene.send(Request::Notice(OutgoingMessage {
        to,
        channel,
        delivery: Delivery::Unreliable,
        bytes,
    }));
}

/// Applies a message on a `channel` of [`Service::Touch`] at the local time `now`. A malformed or
/// implausible one changes nothing.
pub fn receive_notice(
    scene: &mut impl Scene,
    from: PlayerId,
    channel: u8,
    bytes: &[u8],
    now: Micros,
) {
    if channel == ContactMessage::CHANNEL {
        arbitration::messages::receive(scene, from, bytes, scene.session_time(now));
    } else if bytes.len() <= NOTICE_BYTES_MAX
        && let Ok(notice) = control::decode(bytes)
    {
        follow_notice(scene, from, &notice, now);
    }
}

fn follow_notice(scene: &mut impl Scene, from: PlayerId, notice: &TouchNotice, now: Micros) {
    let (motion, position) = match notice.motion {
        Value::Body(state) if state.is_plausible() => {
            (BodyMotion::Simulated(state), state.position.into())
        }
        Value::Vector3(position) => (BodyMotion::Held, position.into()),
        _ => return,
    };
    let Some(policy) = scene.policy(notice.node) else {
        return;
    };
    let me = scene.me();
    let is_recent = scene.session_time(now).0.abs_diff(notice.at.0) < NOTICE_AGE_MAX.0;
    let Some(BodyMut {
        body,
        engine,
        ownership,
    }) = scene.body(notice.node)
    else {
        return;
    };
    let is_next = match ownership.announcer() {
        Some(announcer) => announcer == from,
        // A notice that its own claim has overtaken would wait for another one.
        None => {
            ownership.mover(me).player(me) == notice.former
                && notice.former != from
                && ownership.sender() != from
        }
    };
    let is_open = (ownership.owner() == PlayerId::SERVER || policy.transfer == Transfer::Always)
        && matches!(policy.write, Access::Owner | Access::Anyone);
    let is_plausible = is_recent && is_next && is_open && engine.is_alive();
    if is_plausible && body.accept_notice(from, position, now, engine, ownership) {
        body.handle(BodyEvent::Received {
            sender: from,
            stamp: notice.at,
            motion,
        });
        body.handle(BodyEvent::CaughtAt(position));
    }
}
