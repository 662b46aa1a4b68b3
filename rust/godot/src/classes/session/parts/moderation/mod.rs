//! `SyncedSession.moderation`: blocks for this player, and mutes, kicks and reports for everyone.

mod methods;

use godot::prelude::*;

/// Protects players from each other. Access it as [member SyncedSession.moderation].
///
/// Any player can [i]block[/i] another one, which affects only those two, and [i]report[/i] them to
/// the server's operator. The host and moderators can [i]mute[/i] or [i]kick[/i] a player, which
/// affects everyone in the room.
#[derive(GodotClass)]
#[class(no_init, tool, base = Object)]
pub(crate) struct SyncedSessionModeration {
    base: Base<Object>,
}

#[godot_api]
impl SyncedSessionModeration {
    /// Emitted at the end of the frame in which this player has blocked or unblocked a player of
    /// the session, or has met a player who was blocked earlier. See [method set_player_blocked].
    #[signal]
    fn player_blocked_changed(player_id: i64, blocked: bool);

    /// Emitted for every player when a moderator has muted or unmuted a player. See
    /// [method set_player_muted].
    #[signal]
    fn player_muted_changed(player_id: i64, muted: bool);
}

impl SyncedSessionModeration {
    pub(in crate::classes::session) fn new_gd() -> Gd<Self> {
        Gd::from_init_fn(|base| Self { base })
    }
}
