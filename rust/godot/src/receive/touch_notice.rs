//! Shows another player's touch of a flying body before its claim has arrived.
//!
//! A notice grants nothing. If no claim confirms it, the body returns to its former course.

use glam::Vec3;
use synced_client::physics::BodyMotion;
use synced_protocol::{
    control,
    id::PlayerId,
    mutation::{Access, Transfer},
    services::TouchNotice,
    time::Micros,
    value::Value,
};
use synced_transport::clock;

use crate::state::SessionState;

/// The largest size of a notice, and the largest difference between its time and the present.
const BYTES_MAX: usize = 128;
const AGE_MAX: Micros = Micros::from_millis(400);

/// Returns `None` if the notice is ignored.
pub(super) fn apply(state: &mut SessionState, from: PlayerId, bytes: &[u8]) -> Option<()> {
    let notice: TouchNotice =
        control::decode(Some(bytes).filter(|it| it.len() <= BYTES_MAX)?).ok()?;
    let (motion, position) = match notice.motion {
        Value::Body(body) if body.is_plausible() => (BodyMotion::Simulated(body), body.position),
        Value::Vector3(position) => (BodyMotion::Held, position),
        _ => return None,
    };
    let (me, now, position) = (state.connection.me(), clock::now(), Vec3::from(position));
    let node = state
        .scene
        .get_mut(notice.node)
        .filter(|it| it.is_alive())?;
    let ownership = *node.ownership()?;
    let is_open =
        ownership.owner() == PlayerId::SERVER || node.config().policy.transfer == Transfer::Always;
    let is_plausible = is_open
        && matches!(node.config().policy.write, Access::Owner | Access::Anyone)
        && ownership.mover(me) == notice.former
        && notice.former != from
        && state.clock.session_time(now).0.abs_diff(notice.at.0) < AGE_MAX.0
        && node.body()?.may_be_touched_at(from, position, now);
    if is_plausible && ownership.announcer().is_none() {
        node.binding_mut()?
            .ownership_mut()
            .set_announcer(Some(from));
        node.body_mut()?.begin_announced(now);
    } else if !is_plausible || ownership.announcer() != Some(from) {
        return None;
    }
    let body = node.body_mut()?;
    body.received(from, notice.at, motion);
    body.set_caught_at(position);
    Some(())
}
