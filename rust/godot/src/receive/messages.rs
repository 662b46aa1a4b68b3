//! Delivers the messages of other players to scripts.

use godot::prelude::*;
use synced_protocol::{id::PlayerId, messaging::Service, time::Micros};
use synced_transport::clock;

use super::rpc_call;
use crate::{
    engine::{error_log, lockstep::STEP_COST},
    state::{Label, News, Proposal, SessionHandle, SessionState},
};

/// Delivers the messages that have arrived, until a budget of time is used up.
pub(crate) fn run(session: &SessionHandle, budget: Option<Micros>) {
    let deadline = budget.map(|budget| clock::now() + budget);
    session.with(|state| {
        state.peer().close_if_freed();
        while let Some(removal) = state.peer().next_removal() {
            state.propose(Proposal::labeled(removal, Label::Disconnect));
        }
        state.collect_messages();
    });
    while let Some(message) = session.with(SessionState::next_message) {
        if !session.with(|state| state.roster.players().contains_key(&message.from)) {
            continue;
        }
        if message.channel.service == Service::Call {
            rpc_call::run_unreliable(session, message.from, &message.bytes);
        } else if message.channel.service == Service::Touch {
            session.with(|state| state.tell(News::Touch(&message)));
        } else {
            let bytes = PackedByteArray::from(&message.bytes[..]);
            let (from, channel) = (i64::from(message.from.0), i64::from(message.channel.number));
            session.emit("message_received", vslice![from, bytes, channel]);
        }
        if deadline.is_some_and(|deadline| clock::now_after(STEP_COST) > deadline) {
            break;
        }
    }
}

/// Handles the loss of a reliable message. Godot's multiplayer cannot continue after a gap.
pub(super) fn dropped(session: &SessionHandle, player: PlayerId) {
    session.with(|state| state.peer().end_link(player));
    if !session.is_handled("messages_dropped") && error_log::admits_remote(("dropped", player)) {
        godot_warn!(
            "SyncedSession: reliable messages to or from {player} were dropped, because too many \
             were waiting. Send less, or connect messages_dropped to handle this"
        );
    }
    session.emit("messages_dropped", vslice![i64::from(player.0)]);
}
