//! Announces this player's touches of flying bodies.

use synced_client::{OutgoingMessage, teleport::TeleportMark};
use synced_protocol::{
    control,
    id::NodeId,
    messaging::{Channel, Delivery, Recipients, Service},
    services::TouchNotice,
    time::Micros,
};

use super::edge;
use crate::state::SessionState;

/// Runs for a body at the end of a tick with the local time `now`.
pub(super) fn send(state: &mut SessionState, id: NodeId, now: Micros) -> Option<()> {
    let (former, motion) = state.scene.get_mut(id)?.body_mut()?.take_notice()?;
    let at = TeleportMark::default().stamp(state.clock.session_time(now));
    let notice = TouchNotice {
        node: id,
        former,
        at,
        motion,
    };
    // Servers do not filter messages by view.
    let is_public = edge::restrictions(state, id) == (None, false);
    state.connection.send_message(OutgoingMessage {
        to: if is_public {
            Recipients::Others
        } else {
            Recipients::One(former)
        },
        channel: Channel {
            service: Service::Touch,
            number: 0,
        },
        delivery: Delivery::Unreliable,
        bytes: control::encode(&notice).ok()?,
    });
    Some(())
}
