//! `SyncedSession`: reporting a player to the operator.

use godot::prelude::*;
use synced_protocol::{id::PlayerId, player_report::ReportOutcome};

use super::SyncedSession;
use crate::{classes::context, receive::reports, state::RoomAnswer};

#[godot_api(secondary)]
impl SyncedSession {
    /// Reports a player to the operator of the dedicated server, which adds both identities, the
    /// room and the last 30 seconds of that player's movement. No other player is told. The player
    /// may be blocked, or may have left in the last two minutes. `reason` is cut at 255 bytes.
    /// ```gdscript
    /// var outcome: String = await SyncedSession.report_player(2, "Harassment")
    /// ```
    /// The result is `"stored"` once the servers have the report; `"no_operator"` in a game that a
    /// player hosts and without a session, where nothing is sent; `"too_many"` if this address has
    /// used up its reports; `"unknown_player"` for an id of no other present or recent player; or
    /// `"unavailable"` if the session ends first, or no server confirms it within about 15 seconds.
    #[func(gd_self)]
    fn report_player(
        this: Gd<Self>,
        player_id: i64,
        #[opt(default = "")] reason: GString,
    ) -> Signal {
        let player = u32::try_from(player_id).map_or(PlayerId::SERVER, PlayerId);
        let sent = context::session().with(|state| {
            state.connection.threads()?;
            let channel = state.connection.channel()?;
            let outcome = channel.report_player(player, &reason.to_string());
            let answer = RoomAnswer::new();
            state.room_requests.begin_report(answer.clone(), outcome);
            Some(answer.signal())
        });
        sent.unwrap_or_else(|| Self::answer_soon(this, &reports::code(ReportOutcome::NoOperator)))
    }
}
