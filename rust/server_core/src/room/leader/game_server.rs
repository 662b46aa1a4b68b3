//! The place of a room's game server. It is reserved before the first player joins, and kept while
//! there are players, so that no player ever becomes the host.

use synced_protocol::{
    id::{PlayerId, ServerId},
    time::Micros,
};

use super::{LeaderState, applicant::Applicant, registry::Client, seat::GameServerSeat};
use crate::{
    config::{GAME_SERVER_WAIT_MAX, GameServerMode, RECONNECTION_TIME},
    room::context::LeaderContext,
    timers::earliest,
};

impl LeaderState {
    pub(in crate::room) fn misses_game_server(&self, now: Micros) -> bool {
        self.seat.missing_at.is_some_and(|at| at <= now)
    }

    /// Whether `player` is the game server, and must stay although its client has gone.
    pub(super) fn keeps_game_server(
        &self,
        player: PlayerId,
        context: &LeaderContext<'_, '_>,
    ) -> bool {
        self.registry
            .game_server()
            .is_some_and(|(id, _)| id == player)
            && self.has_players()
            && context.io.game_server_mode().is_some()
    }

    /// Holds a join back until the game server has connected, or else returns the applicant.
    pub(super) fn wait_for_game_server(
        &mut self,
        from: ServerId,
        applicant: Applicant,
        context: &mut LeaderContext<'_, '_>,
    ) -> Option<Applicant> {
        if context.io.game_server_mode().is_none() || applicant.client.is_game_server() {
            return Some(applicant);
        }
        self.reserve_game_server(context);
        let key_hash = applicant.client.key_hash;
        self.seat
            .held
            .retain(|(_, other)| other.client.key_hash != key_hash);
        if self.seat.held_until <= context.io.now
            || self.seat.held.len() >= context.io.players_max() as usize
        {
            return Some(applicant);
        }
        self.seat.held.push((from, applicant));
        None
    }

    /// Admits the players who have waited enough, and removes the game server of a room that has
    /// been empty for as long as such a room is kept.
    pub(super) fn review_game_server(&mut self, context: &mut LeaderContext<'_, '_>) {
        self.seat.review_at = None;
        let (now, Some(mode)) = (context.io.now, context.io.game_server_mode()) else {
            return;
        };
        if self.has_players() {
            // A saved room may be older than the setting.
            self.reserve_game_server(context);
        }
        let game_server = self.registry.game_server();
        if self.seat.held_until <= now
            || game_server.is_none_or(|(_, client)| !client.is_reserved())
        {
            self.seat.held_until = Micros::ZERO;
            for (from, applicant) in std::mem::take(&mut self.seat.held) {
                self.join(from, applicant, context);
                self.claim_reservations(context);
            }
        }
        let Some((player, client)) = game_server else {
            self.seat = GameServerSeat::default();
            return;
        };
        let is_connected = self.registry.is_connected(player);
        let patience = if client.is_reserved() {
            Micros::ZERO
        } else {
            RECONNECTION_TIME
        };
        self.seat.missing_at =
            (!is_connected).then(|| self.seat.missing_at.unwrap_or(now + patience));
        // The default room never closes, so whoever has started its game server also stops it.
        let is_kept =
            is_connected && mode == GameServerMode::External && context.io.info().is_none();
        self.seat.empty_since =
            (!self.has_players() && !is_kept).then(|| self.seat.empty_since.unwrap_or(now));
        let rooms = context.io.config.rooms;
        let is_persistent = context.io.info().is_some_and(|info| info.is_persistent);
        let kept_for = if is_persistent {
            rooms.unload_after
        } else {
            rooms.close_after
        };
        let leaves_at = self.seat.empty_since.map(|since| since + kept_for);
        if leaves_at.is_some_and(|at| at <= now) {
            self.seat = GameServerSeat::default();
            return self.remove(player, context);
        }
        let held_until = (!self.seat.held.is_empty()).then_some(self.seat.held_until);
        self.seat.review_at = earliest([leaves_at, held_until]);
    }

    fn has_players(&self) -> bool {
        self.registry.count() > 0 || !self.seat.held.is_empty()
    }

    fn reserve_game_server(&mut self, context: &mut LeaderContext<'_, '_>) {
        if self.registry.game_server().is_some() {
            return;
        }
        let applicant = Applicant {
            client: Client::RESERVED,
            name: "Game server".to_owned(),
            roles: Vec::new(),
            admission: None,
        };
        self.join(context.io.cluster.membership().own_id(), applicant, context);
        if let Some((player, _)) = self.registry.game_server() {
            self.registry.schedule_departure(player, Micros(u64::MAX));
            self.seat.held_until = context.io.now + GAME_SERVER_WAIT_MAX;
        }
    }
}
