//! `SyncedSession`: following an invitation, which anyone may have written.

use godot::{global::Error, prelude::*};

use super::{SyncedSession, start};
use crate::{
    classes::{context, optional::OptionalDictionary},
    engine::{error_log, game_server},
    receive::fault,
    session::{options::Options, room_options},
    state::{AcceptedInvitation, Invitation, SessionHandle, SessionState},
};

const METHOD: &str = "invitations.accept";
/// The options that are meant for the game's own server, besides the password.
const OWN_OPTIONS: [&str; 3] = ["token", "fingerprint", "ca_file"];

impl SyncedSession {
    pub(super) fn accept_invitation(text: &str, given: &VarDictionary) -> Error {
        let accepted = match text.parse().map(|invitation| resolve(invitation, given)) {
            Ok(Ok(accepted)) => accepted,
            Ok(Err(message)) => {
                error_log::error(&format!("SyncedSession.{METHOD}"), &message);
                return Error::ERR_INVALID_PARAMETER;
            }
            Err(fault) => {
                error_log::error(
                    &format!("SyncedSession.{METHOD}"),
                    &format!(
                        "the invitation is malformed: {fault}. Copy the whole \
                     invitation again"
                    ),
                );
                return Error::ERR_PARSE_ERROR;
            }
        };
        let session = context::session();
        if game_server::ticket().is_some() {
            error_log::warning(
                &format!("SyncedSession.{METHOD}"),
                "a game server cannot leave its room. Check is_game_server() first",
            );
            return Error::ERR_UNAVAILABLE;
        }
        if session.with(|state| state.connection.is_offline()) {
            return Self::follow_invitation(accepted);
        }
        let current = session.with(|state| Invitation::to_session(&state.connection));
        if !current.is_some_and(|current| current.is_like(&accepted.invitation)) {
            Self::leave(Self::singleton());
            session.with(|state| state.room_requests.postpone_invitation(accepted));
        }
        Error::OK
    }

    /// Follows the invitation for which the previous session was left, once that has ended.
    pub(in crate::classes) fn follow_postponed_invitation(session: &SessionHandle) {
        let due = session.with(|state| {
            let has_ended = state.connection.is_offline();
            has_ended.then(|| state.room_requests.take_invitation())?
        });
        let Some(accepted) = due else { return };
        if Self::follow_invitation(accepted) == Error::OK {
            // A handler of `session_left` may have opened a scene that starts a session itself.
            session.with(SessionState::scene_reopened);
        } else {
            session.with(|state| state.connection.set_fault(fault::INVALID_OPTION));
            let message = "the invitation was accepted with an invalid option";
            session.emit("session_failed", vslice![fault::INVALID_OPTION, message]);
        }
    }

    /// Reports a player's typing error like a refusal, because the script is not at fault.
    pub(super) fn refuse_typed(
        this: &mut Gd<Self>,
        method: &str,
        code: &'static str,
        message: &str,
    ) {
        context::session().with(|state| state.connection.set_fault(code));
        if !context::session().is_handled("session_failed") {
            error_log::warning(&format!("SyncedSession.{method}"), message);
        }
        this.call_deferred("emit_signal", vslice!["session_failed", code, message]);
    }

    /// Starts the session, which prints its own errors.
    fn follow_invitation(accepted: AcceptedInvitation) -> Error {
        let AcceptedInvitation {
            invitation,
            mut options,
            is_foreign,
        } = accepted;
        let (mut this, url) = (
            Self::singleton(),
            GString::from(&invitation.server.to_string()),
        );
        // A player with a password expects to meet only those who know it.
        let has_password = options
            .get("password")
            .is_some_and(|password| password.booleanize());
        if has_password && (is_foreign || invitation.room.is_none()) {
            let (code, message) = match invitation.room {
                Some(_) => (
                    "foreign_server",
                    "another server gets no password from this game",
                ),
                None => (
                    "wrong_password",
                    "the invitation leads to a session without a password",
                ),
            };
            Self::refuse_typed(&mut this, METHOD, code, message);
            return Error::OK;
        }
        if let Some(code) = invitation.room {
            options.set("server_url", &url.to_variant());
            Self::join_room(
                this,
                GString::from(&code.to_string()),
                OptionalDictionary(options),
            );
        } else {
            options.remove("password");
            Self::connect_to_server(this, url, OptionalDictionary(options));
        }
        context::session().with(|state| {
            let Some(threads) = state.connection.threads_mut() else {
                return Error::ERR_INVALID_PARAMETER;
            };
            threads.set_foreign(is_foreign);
            Error::OK
        })
    }
}

/// Discards either the invitation's address or the game's secrets, so that they never meet.
fn resolve(
    mut invitation: Invitation,
    given: &VarDictionary,
) -> Result<AcceptedInvitation, String> {
    let (mut options, mut chosen) = (given.duplicate_deep(), VarDictionary::new());
    if let Some(url) = options.remove("server_url") {
        chosen.set("server_url", &url);
    }
    let own = room_options::server_url(&Options::new(&chosen, &["server_url"])?).ok();
    let own = own.as_deref().map(start::address).transpose()?;
    let own = own.filter(|own| invitation.names(own));
    let is_foreign = own.is_none();
    match own {
        Some(own) => invitation.server = own,
        None => OWN_OPTIONS
            .into_iter()
            .for_each(|key| _ = options.remove(key)),
    }
    Ok(AcceptedInvitation {
        invitation,
        options,
        is_foreign,
    })
}
