//! The places of players without a connection: how long they are kept, and who may take them.

use synced_protocol::{
    id::{PlayerId, ServerId},
    message::Change,
    presence::Presence,
    replica::LeaderReply,
    time::Micros,
};

use super::LeaderState;
use crate::room::{
    context::{LeaderContext, append, commit_final_values},
    io::RoomIo,
};

/// The time that other servers get to report their players to a new leader.
const REPORT_TIME_MAX: Micros = Micros::from_secs(1);

impl LeaderState {
    /// The number of absent players whose places a newcomer could take if the room is public.
    pub(in crate::room) const fn vacancies(&self) -> usize {
        self.presences.vacancies()
    }

    pub(super) fn attach(&mut self, player: PlayerId, server: ServerId, io: &mut RoomIo<'_>) {
        self.presences.on_attached(player);
        if let Some(previous) = self.registry.attach(player, server) {
            self.reply(previous, LeaderReply::Moved { player }, io);
        }
    }

    /// Starts the grace period of a player who has lost its connection `ago`.
    pub(super) fn detach(
        &mut self,
        (player, server): (PlayerId, ServerId),
        ago: Micros,
        is_absent: bool,
        io: &RoomIo<'_>,
    ) {
        let hosting_game = io.config.host_token.and(self.host_role.fixed_host());
        let leaves_at = if hosting_game == Some(player) {
            // The session ends with that game anyway.
            Micros(u64::MAX)
        } else {
            // Another server may be about to report the player as connected.
            io.now + io.resume_grace().since(ago).max(REPORT_TIME_MAX)
        };
        if self.registry.detach(player, server, leaves_at) {
            self.grace_timers.set(leaves_at, player);
            // A server that has slept with its game cannot tell who else was silent.
            let has_slept = hosting_game.is_some_and(|host| self.presences.is_absent(host));
            self.presences
                .on_detached(player, io.now.since(ago), is_absent && !has_slept);
        }
    }

    /// Appends the changes of presence that are due.
    pub(super) fn review_presence(&mut self, context: &mut LeaderContext<'_, '_>) {
        for (player, presence) in self.presences.review(context.io.now) {
            tracing::info!(player = player.0, ?presence, "presence changed");
            if presence == Presence::Absent {
                commit_final_values(player, |node| node.simulator().player == player, context);
            }
            append(Change::PresenceChanged { player, presence }, context);
        }
    }

    /// Returns the player whose place a newcomer to this full room takes.
    pub(super) fn longest_absent(&self, context: &LeaderContext<'_, '_>) -> Option<PlayerId> {
        let vacant = self.presences.vacant(context.io.now);
        let (_, player) = vacant
            .filter(|(_, player)| self.check_departure(*player, context).is_ok())
            .min()?;
        context.io.is_public().then_some(player)
    }

    pub(super) fn displace(&mut self, player: PlayerId, context: &mut LeaderContext<'_, '_>) {
        let own = context.io.cluster.membership().own_id();
        for server in context.io.cluster.peer_ids().into_iter().chain([own]) {
            self.reply(server, LeaderReply::Displaced { player }, context.io);
        }
        self.remove(player, context);
    }
}
