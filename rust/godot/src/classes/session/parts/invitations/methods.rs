//! The methods of `SyncedSession.invitations`.

use godot::{classes::Os, global::Error, prelude::*};

use super::SyncedSessionInvitations;
use crate::{
    classes::{context, optional::OptionalDictionary, session::SyncedSession},
    state::Invitation,
};

#[godot_api(secondary)]
impl SyncedSessionInvitations {
    /// Returns the text with which a friend joins this room or hosted game, such as
    /// `synced://game.example.org:4870/KWDMXB#sha256=...`. It holds no token or password, and names
    /// only as many servers of a cluster as fit into 255 bytes.
    ///
    /// Empty without a session, and until the room is known, which it is in
    /// [signal SyncedSession.session_joined].
    #[func]
    fn create(&self) -> GString {
        let invitation = Invitation::to_session(&context::state().borrow().connection);
        invitation
            .map(|invitation| GString::from(&invitation.to_string()))
            .unwrap_or_default()
    }

    /// Joins the session of an invitation or an invite URL, after leaving the running one.
    /// [signal SyncedSession.session_joined] or [signal SyncedSession.session_failed] follows. Does
    /// nothing if this game is already in that session or connecting to it, or is a game server.
    ///
    /// The options are those of [method SyncedSession.join_room]. `token`, `password`,
    /// `fingerprint` and `ca_file` apply only if the invitation is for the game's own server, which
    /// is the option `server_url` or else the project setting. Any other server is joined without
    /// them, and not at all if there is a `password`.
    ///
    /// Prints an error and returns [constant ERR_PARSE_ERROR] for a malformed invitation, and
    /// the running session continues. An invalid option gives [constant ERR_INVALID_PARAMETER], or
    /// [signal SyncedSession.session_failed] if a session had to be left first.
    #[func(gd_self)]
    fn accept(
        _this: Gd<Self>,
        invitation: GString,
        #[opt(default = &OptionalDictionary::default())] options: OptionalDictionary,
    ) -> Error {
        SyncedSession::accept_invitation(&invitation.to_string(), &options)
    }

    /// Calls [method accept] with the first command-line argument that begins with `synced://`,
    /// before or after `--`. Returns [constant ERR_DOES_NOT_EXIST] if there is none, and in every
    /// call but the first, so a menu can call this whenever it opens.
    #[func(gd_self)]
    fn accept_from_command_line(
        this: Gd<Self>,
        #[opt(default = &OptionalDictionary::default())] options: OptionalDictionary,
    ) -> Error {
        let is_first = context::state().with(|state| state.room_requests.claim_command_line());
        let lists = [
            Os::singleton().get_cmdline_args(),
            Os::singleton().get_cmdline_user_args(),
        ];
        let mut arguments = lists.iter().flat_map(PackedStringArray::as_slice);
        match arguments.find(|argument| argument.to_string().starts_with(Invitation::PREFIX)) {
            Some(invitation) if is_first => Self::accept(this, invitation.clone(), options),
            _ => Error::ERR_DOES_NOT_EXIST,
        }
    }
}
