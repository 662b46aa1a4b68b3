//! `SyncedSession`: the host role, being away, and the players' identities.

use godot::prelude::*;
use synced_protocol::{id::PlayerId, message::PlayerEntry, presence::Presence};

use super::{SyncedSession, single_player::ONLY_PLAYER};
use crate::{
    classes::context,
    send::hand_over,
    state::{AwayReason, SessionState},
};

#[godot_api(secondary)]
impl SyncedSession {
    /// Returns `true` if this player is the host. A session has exactly one host, whether it runs
    /// in a game or on a dedicated server. Use it for logic that must run only once, such as
    /// spawning enemies. Returns `true` without a session, and `false` while connecting.
    ///
    /// Also returns `false` after a sleep until the session has caught up, and after a session was
    /// lost, so that no script wins a round whose enemies have vanished. The game is its own host
    /// again once it calls [method leave] or opens another level.
    ///
    /// The host is the authority of unowned nodes, unless a dedicated server has disabled
    /// `host_rights`. See also [signal host_changed].
    #[func]
    fn is_host(&self) -> bool {
        let state = self.state.borrow();
        (state.is_alone() || state.connection.is_mine(state.roster.host())) && state.may_lead()
    }

    /// Returns the host's player id, `1` without a session, and `0` while connecting or
    /// after a session was lost.
    #[func]
    fn get_host_id(&self) -> i64 {
        let state = self.state.borrow();
        if state.is_alone() {
            return if state.may_lead() { ONLY_PLAYER } else { 0 };
        }
        i64::from(state.roster.host().0)
    }

    /// Marks this player as away, for example while a pause menu is open. A host who is away hands
    /// the role to a connected player who is not, unless its game runs the server.
    #[func(gd_self)]
    fn set_away(_this: Gd<Self>, away: bool) {
        hand_over::set_away(&context::session(), AwayReason::Script, away);
    }

    /// Returns `true` if a player is away: after [method set_away], while the headset is off or has
    /// no focus, and while that player [method is_absent]. A `player_id` of `0` means this player.
    #[func]
    fn is_away(&self, #[opt(default = 0)] player_id: i64) -> bool {
        let state = self.state.borrow();
        match other_player(&state, player_id) {
            Ok(player) => player.presence != Presence::Present || self.is_absent(player_id),
            Err(_) => [0, self.get_player_id()].contains(&player_id) && state.connection.is_away(),
        }
    }

    /// Returns `true` if another player's game is suspended, or has been silent for three seconds.
    /// Others can then take what that player holds, sits in or owns, but not what it wears. For a
    /// guest, the hosting game is also absent while it does not answer. See `docs/away.md`.
    #[func]
    fn is_absent(&self, player_id: i64) -> bool {
        let state = self.state.borrow();
        let is_cut_off = state.connection.is_cut_off();
        other_player(&state, player_id)
            .is_ok_and(|player| player.presence == Presence::Absent || player.hosts && is_cut_off)
    }

    /// Returns a player's identity as 32 hexadecimal digits. Unlike the player id, it is the same
    /// in later sessions on the same server, so use it as the key for saved progress. It is derived
    /// from the account in the player's token, or else from a key on the player's device. A
    /// `player_id` of `0` means this player. Returns an empty string for an unknown player, and for
    /// a player without an identity.
    ///
    /// `synced players identity` prints an account's identity. The device's key is
    /// `user://synced_node/device_key`. The environment variable
    /// `SYNCED_NODE_IDENTITY` selects a profile, like the option `identity`.
    #[func]
    fn get_player_identity(&self, #[opt(default = 0)] player_id: i64) -> GString {
        let state = self.state.borrow();
        let identity = read_player(&state, player_id, |player| player.identity);
        let ended = state.connection.ended().filter(|_| player_id == 0);
        identity
            .or_else(|| ended?.identity)
            .map(|identity| GString::from(&identity.to_string()))
            .unwrap_or_default()
    }

    /// Returns `true` if this game has taken the place of a player with the same identity who was
    /// still in the session, usually because the game was restarted. This player then has the same
    /// id as before, and owns the same nodes.
    ///
    /// What the player held with a [SyncedGrab] or XR Tools is released, and so is its seat.
    /// Release the nodes that your own scripts have requested. If the earlier game is still
    /// connected, its session fails with `superseded`.
    #[func]
    fn has_returned(&self) -> bool {
        self.state.borrow().connection.has_returned()
    }
}

/// Returns the default for an unknown player. A `player_id` of 0 means this player.
pub(super) fn read_player<T: Default>(
    state: &SessionState,
    player_id: i64,
    read: impl FnOnce(&PlayerEntry) -> T,
) -> T {
    let id = match player_id {
        0 => Some(state.connection.me()),
        id => u32::try_from(id).ok().map(PlayerId),
    };
    let player = id.and_then(|id| state.roster.players().get(&id));
    player.map(read).unwrap_or_default()
}

pub(super) fn other_player(state: &SessionState, player_id: i64) -> Result<&PlayerEntry, String> {
    let id = PlayerId(player_id.try_into().unwrap_or_default());
    let player = state.roster.players().get(&id);
    player
        .filter(|player| !player.is_game_server() && !state.connection.is_mine(id))
        .ok_or_else(|| format!("{player_id} is not the id of another player in the session"))
}
