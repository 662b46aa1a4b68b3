//! Decides when the host role moves away from a host who is still in the room.

use std::collections::BTreeSet;

use synced_protocol::{id::PlayerId, time::Micros};
use synced_world::{Player, World};

use super::registry::PlayerRegistry;
use crate::config::HOST_ABSENCE_MAX;

/// The host as of the last appended log entry. Joins and departures move the role as they do in
/// the world.
#[derive(Debug)]
pub(super) struct HostRole {
    host: PlayerId,
    /// Whether the host runs the server, and therefore keeps the role.
    is_fixed: bool,
    /// Since when the host has had no connection.
    absent_since: Option<Micros>,
    away: BTreeSet<PlayerId>,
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
            absent_since: None,
            away: BTreeSet::new(),
            stays_until: host.map_or(now, |_| now + HOST_ABSENCE_MAX),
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

    /// Whether a player's game can be expected to run.
    pub(super) fn is_available(&self, player: PlayerId, registry: &PlayerRegistry) -> bool {
        registry.is_connected(player) && !self.away.contains(&player)
    }

    pub(super) fn set_away(&mut self, player: PlayerId, is_away: bool) {
        if is_away {
            self.away.insert(player);
        } else {
            self.away.remove(&player);
        }
    }

    pub(super) fn on_joined(&mut self, player: PlayerId, hosts: bool) {
        if self.host == PlayerId::SERVER || (hosts && !self.is_fixed) {
            self.set_host(player);
            self.is_fixed = hosts;
        }
    }

    /// Handles a player who was just removed from the registry. Returns a player who must be made
    /// the host first, because the world's own choice is not available.
    pub(super) fn on_left(
        &mut self,
        player: PlayerId,
        registry: &PlayerRegistry,
    ) -> Option<PlayerId> {
        self.away.remove(&player);
        if player != self.host {
            return None;
        }
        let (next, hosts) = registry.next_host().unwrap_or((PlayerId::SERVER, false));
        let better = self
            .successor(registry)
            .filter(|better| *better != next && !self.is_fixed);
        self.set_host(better.unwrap_or(next));
        self.is_fixed = hosts;
        better
    }

    /// Moves the role if that is due, and returns the previous and the new host.
    pub(super) fn review(
        &mut self,
        now: Micros,
        registry: &PlayerRegistry,
    ) -> Option<(PlayerId, PlayerId)> {
        self.review_at = None;
        if self.is_fixed || self.host == PlayerId::SERVER {
            return None;
        }
        let is_absent = !registry.is_connected(self.host);
        self.absent_since = is_absent.then(|| self.absent_since.unwrap_or(now));
        let due_at = if self.away.contains(&self.host) {
            now
        } else {
            self.absent_since? + HOST_ABSENCE_MAX
        };
        let due_at = due_at.max(self.stays_until);
        if now < due_at {
            self.review_at = Some(due_at);
            return None;
        }
        let (from, to) = (self.host, self.successor(registry)?);
        self.set_host(to);
        self.stays_until = now + HOST_ABSENCE_MAX;
        Some((from, to))
    }

    fn successor(&self, registry: &PlayerRegistry) -> Option<PlayerId> {
        registry
            .connected()
            .find(|player| !self.away.contains(player))
    }

    const fn set_host(&mut self, player: PlayerId) {
        self.host = player;
        self.absent_since = None;
    }
}
