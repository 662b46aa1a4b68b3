//! Joins the room again as a new player after this player's place is gone. That is a room change
//! without a transaction.

use synced_client::event::EndReason;
use synced_protocol::{
    message::Refusal,
    room::{Password, RoomRefusal, RoomRequest},
    time::Micros,
};
use synced_transport::clock;

use crate::{
    engine::game_server,
    state::{RoomAnswer, RoomChange, Route, SessionState},
};

/// How long the game has to answer `token_needed`.
const TOKEN_WAIT_MAX: Micros = Micros::from_secs(60);

/// What follows the end of a session.
#[derive(Debug)]
pub(super) enum Sequel {
    /// The session has ended for good, for this reason.
    End(EndReason),
    /// The game joins again by this route.
    Rejoin(Box<Route>),
    /// The player has lost its place during a room change, and goes on to the destination. The
    /// carried nodes may be there already.
    MoveOn,
    /// The attempt to join again waits for a new token.
    RenewToken,
}

impl Sequel {
    /// Decides on the running session, which ends for `reason`. The game must be willing to renew
    /// its token if it `has_token_handler`.
    pub(super) fn of(state: &SessionState, reason: EndReason, has_token_handler: bool) -> Self {
        let Some(change) = state.room_requests.change() else {
            return route_back(state, &reason).map_or(Self::End(reason), Self::Rejoin);
        };
        match reason {
            EndReason::Refused(Refusal::Token(_))
                if has_token_handler && change.may_renew_token() =>
            {
                Self::RenewToken
            }
            EndReason::Expired | EndReason::Refused(Refusal::Displaced) => Self::MoveOn,
            EndReason::Refused(Refusal::Full { .. }) if change.was_displaced() => {
                Self::End(EndReason::Refused(Refusal::Displaced))
            }
            reason => Self::End(reason),
        }
    }

    /// Starts or continues the room change, once the session has ended for `reason`.
    pub(super) fn begin(&self, state: &mut SessionState, reason: &EndReason) {
        let requests = &mut state.room_requests;
        match (self, requests.change_mut()) {
            (Self::Rejoin(route), _) => {
                let was_displaced = *reason == EndReason::Refused(Refusal::Displaced);
                let change = RoomChange::rejoin(Route::clone(route), was_displaced);
                requests.begin_change(RoomAnswer::new(), change);
            }
            (Self::RenewToken, Some(change)) => change.await_token(clock::now() + TOKEN_WAIT_MAX),
            (Self::MoveOn, Some(change)) => change.move_on(),
            (_, Some(change)) => change.session_ended(),
            (_, None) => {}
        }
    }
}

/// Returns the route to the same room, if only an absence has ended the session. A carrier is
/// closed with its session.
fn route_back(state: &SessionState, reason: &EndReason) -> Option<Box<Route>> {
    let connection = &state.connection;
    let threads = connection.threads().filter(|threads| {
        connection.is_joined()
            && !(connection.is_leaving() || threads.is_hosting() || game_server::has_started())
            && threads.route().carrier.is_none()
    })?;
    let mut route = Box::new(threads.route().clone());
    let request = &mut route.config.room;
    match (reason, &*request) {
        (EndReason::Expired | EndReason::Refused(Refusal::Displaced), _) => {
            if let Some(room) = connection.room() {
                let (code, password) = (room.code, Password(request.password().to_owned()));
                *request = RoomRequest::Code { code, password };
            }
        }
        // The room has closed during the absence, and these requests find or create another.
        (
            EndReason::Refused(Refusal::Room(RoomRefusal::Closed)),
            RoomRequest::JoinOrCreate(_) | RoomRequest::QuickMatch { .. },
        ) if connection.is_waking() => {}
        _ => return None,
    }
    route.config.retry.is_changing_room = true;
    Some(route)
}
