//! The methods of `SyncedSession.moderation`.

use godot::prelude::*;
use synced_protocol::{id::PlayerId, player_report::ReportOutcome, short_text::Reason};

use super::SyncedSessionModeration;
use crate::{
    classes::{
        context,
        session::{
            SyncedSession,
            players::{other_player, read_player},
        },
    },
    engine::error_log,
    features::blocking::parse_identity,
    receive::reports,
    send::{moderation, propose},
    session::network,
    state::{RoomAnswer, SessionState},
};

#[godot_api(secondary)]
impl SyncedSessionModeration {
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
            error_log::error("SyncedSession.moderation.set_player_blocked", &fault);
        }
    }

    /// Returns `true` if the player is in the session, and this player has blocked them now or in
    /// an earlier session. It is already correct during [signal SyncedSession.player_joined].
    #[func]
    fn is_player_blocked(&self, player_id: i64) -> bool {
        let (state, blocks) = (context::state(), context::features().blocks);
        let state = state.borrow();
        read_player(&state, player_id, |player| {
            blocks.with(|blocks| blocks.contains(&state, player))
        })
    }

    /// Returns the stored blocks, also without a session. Each key is an identity, as from
    /// [method SyncedSession.get_player_identity], and its value is the name that the player had
    /// when blocked. Each profile of the option `identity` has its own blocks. These are the blocks
    /// of the profile that has connected last.
    #[func]
    fn get_blocked_players(&self) -> VarDictionary {
        self.ensure_blocks();
        let mut players = VarDictionary::new();
        context::features().blocks.with(|blocks| {
            for (identity, name) in blocks.names() {
                players.set(identity.to_string().as_str(), name.as_str());
            }
        });
        players
    }

    /// Mutes or unmutes a player's voice for everyone, so that the server no longer forwards it.
    /// Muting needs a higher rank than the player has (see [method can_kick_player]). Unmuting
    /// needs the rank of whoever has muted the player, and a higher one to unmute yourself. A
    /// hosting game can do either to anyone. A player who leaves and joins again is still muted.
    ///
    /// Returns the proposal's sequence number. [signal player_muted_changed] or
    /// [signal SyncedSession.mutation_rejected] follows. If the call is invalid, prints an error
    /// and returns `0`.
    #[func(gd_self)]
    fn set_player_muted(
        _this: Gd<Self>,
        player_id: i64,
        #[opt(default = true)] muted: bool,
    ) -> i64 {
        let method = "moderation.set_player_muted";
        propose::for_session(&context::session(), method, |session| {
            moderation::set_muted(session, player_id, muted)
        })
    }

    /// Returns `true` if a player was muted with [method set_player_muted]. A `player_id` of `0`
    /// means this player.
    ///
    /// Check it when a player joins, because [signal player_muted_changed] is not repeated. A
    /// host's mute outlasts an absence of an hour, and that of a higher rank 30 days.
    #[func]
    fn is_player_muted(&self, #[opt(default = 0)] player_id: i64) -> bool {
        read_player(&context::state().borrow(), player_id, |player| {
            player.is_muted
        })
    }

    /// Removes a player from the room, whose [signal SyncedSession.session_failed] is emitted with
    /// the code `kicked` and a message that ends with `reason`. A reason of over 95 bytes of
    /// UTF-8 is cut, with a warning.
    ///
    /// With `ban_seconds` from `1` to `2592000` (30 days), the code is `banned`, and the room
    /// refuses the player for that long. In a persistent or default room of a dedicated server, a
    /// ban by a host who is no moderator lasts at most an hour. A player who has left in the last
    /// three minutes can still be banned, and is removed if they have joined again.
    ///
    /// Returns the proposal's sequence number, and [signal SyncedSession.player_left] follows. If
    /// an argument is invalid or [method can_kick_player] is `false`, prints an error and returns
    /// `0`.
    #[func(gd_self)]
    fn kick_player(
        _this: Gd<Self>,
        player_id: i64,
        #[opt(default = "")] reason: GString,
        #[opt(default = 0)] ban_seconds: i64,
    ) -> i64 {
        let given = reason.to_string();
        let reason = Reason::new(&given);
        if reason.as_str() != given {
            godot_warn!("SyncedSession.moderation.kick_player(): the reason is cut to {reason:?}");
        }
        propose::for_session(&context::session(), "moderation.kick_player", |session| {
            moderation::kick(session, player_id, reason, ban_seconds)
        })
    }

    /// Lifts the room's ban of the player who had `player_id`, or all of its bans if that is `0`.
    /// Bans by a player of a higher rank stay (see [method can_kick_player]). Returns the
    /// proposal's sequence number. Prints an error and returns `0` if this player is neither the
    /// host nor a moderator.
    ///
    /// A ban covers the account, or without tokens the device and new players from its IP address.
    /// It is stored with the room, which keeps up to 256. An operator lifts any of them with
    /// `synced players unban NAME --room CODE`.
    #[func(gd_self)]
    fn unban_player(_this: Gd<Self>, player_id: i64) -> i64 {
        propose::for_session(&context::session(), "moderation.unban_player", |session| {
            moderation::unban(session, player_id)
        })
    }

    /// Returns `true` if the player is in the session or has left in the last three minutes, and
    /// has a lower rank than this player. From the highest, the ranks are: a hosting game or a game
    /// server, a player whose token has the role `"moderator"`, a host with host rights, and any
    /// other player.
    #[func]
    fn can_kick_player(&self, player_id: i64) -> bool {
        u32::try_from(player_id)
            .is_ok_and(|id| moderation::may_kick(&context::state().borrow(), PlayerId(id)))
    }

    /// Reports a player to the operator of the dedicated server, which adds both identities, the
    /// room and the last 30 seconds of that player's movement. No other player is told. The player
    /// may be blocked, or may have left in the last three minutes. `reason` is cut at 255 bytes.
    ///
    /// This also works for three minutes after this player was kicked or banned or has left, with
    /// the ids of that session, until another session is joined.
    /// ```gdscript
    /// var outcome: String = await SyncedSession.moderation.report_player(2, "Harassment")
    /// ```
    /// The result is `"stored"` once the servers have the report; `"no_operator"` in a game that a
    /// player hosts and before any session, where nothing is sent; `"too_many"` if this address has
    /// used up its reports; `"unknown_player"` for an id of no other present or recent player; or
    /// `"unavailable"` if the session ends first, or no server confirms it within about 15 seconds.
    ///
    /// Await the result before [method SyncedSession.leave]. An address has ten reports at once,
    /// and then one every two minutes.
    #[func(gd_self)]
    fn report_player(
        _this: Gd<Self>,
        player_id: i64,
        #[opt(default = "")] reason: GString,
    ) -> Signal {
        let player = u32::try_from(player_id).map_or(PlayerId::SERVER, PlayerId);
        let sent = context::session().with(|state| send_report(state, player, &reason.to_string()));
        sent.unwrap_or_else(|outcome| {
            let answer = RoomAnswer::new();
            let signal = answer.signal();
            let give = move |_: &[&Variant]| reports::give(answer.clone(), outcome);
            Callable::from_fn("report_player", give).call_deferred(&[]);
            signal
        })
    }
}

/// Returns the signal of the outcome, or the outcome itself if nothing is sent.
fn send_report(
    state: &mut SessionState,
    player: PlayerId,
    reason: &str,
) -> Result<Signal, ReportOutcome> {
    let (answer, requests) = (RoomAnswer::new(), &mut state.room_requests);
    if let Some((route, reporter)) = state.connection.late_report(player, reason) {
        if !requests.may_begin_late_report() {
            return Err(ReportOutcome::TooMany);
        }
        let thread = network::report_late(route, reporter).or(Err(ReportOutcome::Unavailable))?;
        requests.begin_late_report(answer.clone(), thread);
    } else {
        let threads = state
            .connection
            .threads_mut()
            .ok_or(ReportOutcome::NoOperator)?;
        requests.begin_report(
            answer.clone(),
            threads.channel().report_player(player, reason),
        );
    }
    Ok(answer.signal())
}

impl SyncedSessionModeration {
    fn ensure_blocks(&self) {
        if !context::features().blocks.borrow().is_open() {
            SyncedSession::singleton().bind().open_blocks(None);
        }
    }

    fn change_block(&self, player: &Variant, is_blocked: bool) -> Result<(), String> {
        self.ensure_blocks();
        let (state, blocks) = (context::state(), context::features().blocks);
        let state = state.borrow();
        if let Ok(player_id) = player.try_to::<i64>() {
            let player = other_player(&state, player_id)?;
            blocks.with(|blocks| blocks.set_player(&state, player, is_blocked));
        } else {
            let text = player.try_to_relaxed::<GString>().unwrap_or_default();
            let identity = parse_identity(&text.to_string())
                .ok_or("pass a player id, or an identity of 32 hexadecimal digits")?;
            blocks.with(|blocks| blocks.set_identity(&state, identity, is_blocked));
        }
        Ok(())
    }
}
