//! Sends and receives the notices of touches.
//!
//! A notice grants nothing. If no claim confirms it, the body returns to its former course.

use synced_client::{OutgoingMessage, teleport::TeleportMark};
use synced_protocol::{
    contact::ContactMessage,
    control,
    id::{NodeId, PlayerId},
    messaging::{Channel, Delivery, Recipients, Service},
    mutation::{Access, Transfer},
    services::TouchNotice,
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
    } else {
        follow_notice(scene, from, bytes, now);
    }
}

fn follow_notice(scene: &mut impl Scene, from: PlayerId, bytes: &[u8], now: Micros) -> Option<()> {
    let notice: TouchNotice =
        control::decode(Some(bytes).filter(|bytes| bytes.len() <= NOTICE_BYTES_MAX)?).ok()?;
    let (motion, position) = match notice.motion {
        Value::Body(state) if state.is_plausible() => {
            (BodyMotion::Simulated(state), state.position.into())
        }
        Value::Vector3(position) => (BodyMotion::Held, position.into()),
        _ => return None,
    };
    let (me, policy) = (scene.me(), scene.policy(notice.node)?);
    let is_recent = scene.session_time(now).0.abs_diff(notice.at.0) < NOTICE_AGE_MAX.0;
    let BodyMut {
        body,
        engine,
        ownership,
    } = scene.body(notice.node)?;
    let is_next = match ownership.announcer() {
        Some(announcer) => announcer == from,
        None => ownership.mover(me).player(me) == notice.former && notice.former != from,
    };
    let is_open = (ownership.owner() == PlayerId::SERVER || policy.transfer == Transfer::Always)
        && matches!(policy.write, Access::Owner | Access::Anyone);
    let is_plausible = is_recent && is_next && is_open && engine.is_alive();
    (is_plausible && body.accept_notice(from, position, now, engine, ownership)).then(|| {
        body.handle(BodyEvent::Received {
            sender: from,
            stamp: notice.at,
            motion,
        });
        body.handle(BodyEvent::CaughtAt(position));
    })
}
