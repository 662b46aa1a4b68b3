//! `SyncedSession`: volume and blocks for this player, and mutes, kicks and bans for everyone.

use godot::prelude::*;
use synced_protocol::{id::PlayerId, message::PlayerEntry, short_text::Reason};

use super::{SyncedSession, start::identity_dir};
use crate::{
    classes::context,
    features::blocking::parse_identity,
    send::moderation,
    session::{device_key, options::Options},
    state::SessionState,
};

/// The highest factor for a player's voice.
const VOLUME_MAX: f64 = 2.0;

#[godot_api(secondary)]
impl SyncedSession {
    /// Sets how loud this player hears another one, as a linear factor from `0.0` to `2.0`. At
    /// `0.0`, the server stops sending the voice. It lasts until either player leaves the room.
    /// Prints an error if the player is not in the session, or the volume is out of range.
    #[func]
    fn set_player_volume(&self, player_id: i64, volume: f64) {
        if let Err(fault) = self.change_volume(player_id, volume) {
            godot_error!("SyncedSession.set_player_volume: {fault}");
        }
    }

    /// Returns the factor of [method set_player_volume], which is `1.0` by default.
    #[func]
    fn get_player_volume(&self, player_id: i64) -> f64 {
        let player = PlayerId(player_id.try_into().unwrap_or_default());
        let (state, listening) = (self.state.borrow(), &self.features.listening);
        listening.with(|it| it.volume(&state, player)).into()
    }

    /// Blocks or unblocks another player. Neither hears the other, the server stops sending that
    /// player's trackers, and [SyncedAvatar] hides the avatar. The other player is not notified.
    ///
    /// `player` is a player id, or the identity of a player who may be absent (see
    /// [method get_blocked_players]). The block is stored on this device by identity, so it also
    /// applies in other rooms and after a restart. A player without an identity is blocked until
    /// either player leaves. Prints an error if `player` is invalid. See also
    /// [signal player_blocked_changed].
    #[func]
    fn set_player_blocked(&self, player: Variant, #[opt(default = true)] blocked: bool) {
        if let Err(fault) = self.change_block(&player, blocked) {
            godot_error!("SyncedSession.set_player_blocked: {fault}");
        }
    }

    /// Returns `true` if the player is in the session, and this player has blocked them now or in
    /// an earlier session. It is already correct during [signal player_joined].
    #[func]
    fn is_player_blocked(&self, player_id: i64) -> bool {
        let (state, blocks) = (self.state.borrow(), &self.features.blocks);
        self.read_player(player_id, |player| {
            blocks.with(|it| it.contains(&state, player))
        })
    }

    /// Returns the stored blocks, also without a session. Each key is an identity, as from
    /// [method get_player_identity], and its value is the name that the player had when blocked.
    /// Each profile of the option `identity` has its own blocks. These are the blocks of the
    /// profile that has connected last.
    #[func]
    fn get_blocked_players(&self) -> VarDictionary {
        self.ensure_blocks();
        let mut players = VarDictionary::new();
        self.features.blocks.with(|blocks| {
            for (identity, name) in blocks.names() {
                players.set(identity.to_string().as_str(), name.as_str());
            }
        });
        players
    }

    /// Mutes or unmutes a player's voice for everyone, so that the server no longer forwards it.
    /// Only the host and players whose token has the role `"moderator"` can call this. Nobody but a
    /// hosting game can unmute themselves. A mute lasts while the player stays in the room. Returns
    /// the proposal's sequence number, and [signal player_muted_changed] is emitted once it is
    /// confirmed. If the call is invalid, prints an error and returns `0`.
    #[func(gd_self)]
    fn set_player_muted(_this: Gd<Self>, player_id: i64, muted: bool) -> i64 {
        moderation::set_muted(&context::session(), player_id, muted).unwrap_or_else(|fault| {
            godot_error!("SyncedSession.set_player_muted: {fault}");
            0
        })
    }

    /// Returns `true` if a player was muted with [method set_player_muted]. A `player_id` of `0`
    /// means this player.
    #[func]
    fn is_player_muted(&self, #[opt(default = 0)] player_id: i64) -> bool {
        self.read_player(player_id, |player| player.is_muted)
    }

    /// Removes a player from the room, whose [signal session_failed] is emitted with the code
    /// `kicked` and a message that ends with `reason`. The reason is cut to 95 bytes of UTF-8.
    ///
    /// With `ban_seconds` from `1` to `2592000` (30 days), the code is `banned`, and the room
    /// refuses the player for that long. In a persistent or default room of a dedicated server, a
    /// ban by a host who is no moderator lasts at most an hour.
    ///
    /// Returns the proposal's sequence number, and [signal player_left] follows. If an argument is
    /// invalid or [method can_kick_player] is `false`, prints an error and returns `0`.
    #[func(gd_self)]
    fn kick_player(
        _this: Gd<Self>,
        player_id: i64,
        #[opt(default = "")] reason: GString,
        #[opt(default = 0)] ban_seconds: i64,
    ) -> i64 {
        let (session, reason) = (context::session(), Reason::new(&reason.to_string()));
        moderation::kick(&session, player_id, reason, ban_seconds).unwrap_or_else(|fault| {
            godot_error!("SyncedSession.kick_player: {fault}");
            0
        })
    }

    /// Lifts the room's ban of the player who had `player_id`, or all of its bans if that is `0`.
    /// Bans by a player of a higher rank stay (see [method can_kick_player]). Returns the
    /// proposal's sequence number. Prints an error and returns `0` if this player is neither the
    /// host nor a moderator.
    #[func(gd_self)]
    fn unban_player(_this: Gd<Self>, player_id: i64) -> i64 {
        moderation::unban(&context::session(), player_id).unwrap_or_else(|fault| {
            godot_error!("SyncedSession.unban_player: {fault}");
            0
        })
    }

    /// Returns `true` if the player is in the session and has a lower rank than this player. From
    /// the highest, the ranks are: a hosting game or a game server, a player whose token has the
    /// role `"moderator"`, a host with host rights, and any other player.
    #[func]
    fn can_kick_player(&self, player_id: i64) -> bool {
        let state = self.state.borrow();
        self.read_player(player_id, |it| moderation::may_kick(&state, it.player))
    }
}

impl SyncedSession {
    /// Starts to read the blocks of the profile that the options select.
    pub(super) fn open_blocks(&self, options: Option<&Options>) {
        let path = device_key::block_file(options, &identity_dir());
        self.features.blocks.with(|it| it.open(path));
    }

    fn ensure_blocks(&self) {
        if !self.features.blocks.borrow().is_open() {
            self.open_blocks(None);
        }
    }

    fn change_volume(&self, player_id: i64, volume: f64) -> Result<(), String> {
        if !(0.0..=VOLUME_MAX).contains(&volume) {
            return Err(format!("the volume is {volume}: choose 0 to {VOLUME_MAX}"));
        }
        let (state, listening) = (self.state.borrow(), &self.features.listening);
        let player = other_player(&state, player_id)?.player;
        listening.with(|it| it.set_volume(&state, player, volume as f32));
        Ok(())
    }

    fn change_block(&self, player: &Variant, is_blocked: bool) -> Result<(), String> {
        self.ensure_blocks();
        let (state, blocks) = (self.state.borrow(), &self.features.blocks);
        if let Ok(player_id) = player.try_to::<i64>() {
            let player = other_player(&state, player_id)?;
            blocks.with(|it| it.set_player(&state, player, is_blocked));
        } else {
            let text = player.try_to_relaxed::<GString>().unwrap_or_default();
            let identity = parse_identity(&text.to_string())
                .ok_or("pass a player id, or an identity of 32 hexadecimal digits")?;
            blocks.with(|it| it.set_identity(&state, identity, is_blocked));
        }
        Ok(())
    }
}

fn other_player(state: &SessionState, player_id: i64) -> Result<&PlayerEntry, String> {
    let id = PlayerId(player_id.try_into().unwrap_or_default());
    let player = state.roster.players().get(&id);
    player
        .filter(|it| !it.is_game_server() && !state.connection.is_mine(id))
        .ok_or_else(|| format!("{player_id} is not the id of another player in the session"))
}
