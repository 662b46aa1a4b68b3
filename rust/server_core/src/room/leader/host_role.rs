//! Decides when the host role moves away from a host who is still in the room.

use synced_protocol::{id::PlayerId, time::Micros};
use synced_world::{Player, World};

use super::{presence::Presences, registry::PlayerRegistry};
use crate::config::RECONNECTION_TIME;

/// The host as of the last appended log entry. Joins and departures move the role as they do in
/// the world.
#[derive(Debug)]
pub(super) struct HostRole {
    host: PlayerId,
    /// Whether the host runs the server, and therefore keeps the role.
    is_fixed: bool,
    /// The role stays until then: the servers are still reporting their players to a new leader, or
    /// it has just moved.
    stays_until: Micros,
    review_at: Option<Micros>,
}

impl HostRole {
    pub(super) fn new(world: &World, now: Micros) -> Self {
        let host = world.player(world.host());
        Self {
            host: world.host(),
            is_fixed: host.is_some_and(Player::hosts),
            stays_until: host.map_or(now, |_| now + RECONNECTION_TIME),
            review_at: host.map(|_| now),
        }
    }

    /// When [`Self::review`] must run even if no player's state changes.
    pub(super) const fn deadline(&self) -> Option<Micros> {
        self.review_at
    }

    pub(super) const fn host(&self) -> PlayerId {
        self.host
    }

    /// The host, if its game runs the server.
    pub(super) fn fixed_host(&self) -> Option<PlayerId> {
        self.is_fixed.then_some(self.host)
    }

    pub(super) fn on_joined(&mut self, player: PlayerId, hosts: bool) {
        if self.host == PlayerId::SERVER || (hosts && !self.is_fixed) {
            self.host = player;
            self.is_fixed = hosts;
        }
    }

    /// Handles a player who was just removed from the registry. Returns a player who must be made
    /// the host first, because the world's own choice is not available.
    pub(super) fn on_left(
        &mut self,
        player: PlayerId,
        registry: &PlayerRegistry,
        presences: &Presences,
    ) -> Option<PlayerId> {
        if player != self.host {
            return None;
        }
        let (next, hosts) = registry.next_host().unwrap_or((PlayerId::SERVER, false));
        let better = presences
            .candidates()
            .next()
            .filter(|better| *better != next && !self.is_fixed);
        self.host = better.unwrap_or(next);
        self.is_fixed = hosts;
        better
    }

    /// Moves the role if that is due, and returns the previous and the new host.
    pub(super) fn review(
        &mut self,
        now: Micros,
        presences: &Presences,
    ) -> Option<(PlayerId, PlayerId)> {
        self.review_at = None;
        if self.is_fixed || !presences.gives_up_roles(self.host) {
            return None;
        }
        if now < self.stays_until {
            self.review_at = Some(self.stays_until);
            return None;
        }
        let to = presences.candidates().next()?;
        self.stays_until = now + RECONNECTION_TIME;
        Some((std::mem::replace(&mut self.host, to), to))
    }
}
