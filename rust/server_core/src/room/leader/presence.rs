//! Decides who is away and who is absent, and whose place a newcomer may take.

use std::collections::BTreeMap;

use synced_protocol::{
    id::PlayerId,
    identity::PlayerIdentity,
    presence::{AwayReport, Presence},
    time::Micros,
};
use synced_world::World;

use crate::config::{DISPLACEMENT_AFTER, RECONNECTION_TIME};

/// The players' presence as of the last appended log entry. A game server is not listed, because
/// no player may take anything from it.
#[derive(Debug)]
pub(super) struct Presences {
    players: BTreeMap<PlayerId, Attendance>,
    /// Until then, the servers are still reporting their players to a new leader.
    settled_at: Micros,
    review_at: Option<Micros>,
    vacancies: usize,
}

#[derive(Debug, Default)]
struct Attendance {
    logged: Presence,
    report: AwayReport,
    outage: Option<Outage>,
}

/// The time in which a player has no connection.
#[derive(Debug, Clone, Copy)]
struct Outage {
    began_at: Micros,
    absent_at: Micros,
}

impl Attendance {
    fn presence(&self, now: Micros) -> Presence {
        match self.outage {
            Some(outage) if outage.absent_at <= now || self.logged == Presence::Absent => {
                Presence::Absent
            }
            _ if self.report.is_away => Presence::Away,
            _ => Presence::Present,
        }
    }

    /// When a newcomer may take the place of this absent player.
    fn vacant_at(&self) -> Option<Micros> {
        let outage = self.outage.filter(|_| self.logged == Presence::Absent)?;
        Some(outage.began_at + DISPLACEMENT_AFTER)
    }
}

impl Presences {
    /// Starts a term, in which nobody is known to be connected yet.
    pub(super) fn new(world: &World, now: Micros) -> Self {
        let settled_at = now + RECONNECTION_TIME;
        let players = world
            .players()
            .filter(|(_, player)| player.identity() != Some(PlayerIdentity::GAME_SERVER))
            .map(|(id, player)| {
                let attendance = Attendance {
                    logged: player.presence(),
                    report: AwayReport::new(player.presence() == Presence::Away),
                    outage: Some(Outage {
                        began_at: now,
                        absent_at: settled_at,
                    }),
                };
                (id, attendance)
            });
        let players = BTreeMap::from_iter(players);
        let review_at = (!players.is_empty()).then_some(settled_at);
        Self {
            players,
            settled_at: review_at.unwrap_or(now),
            review_at,
            vacancies: 0,
        }
    }

    /// When [`Self::review`] must run even if no player's state changes.
    pub(super) const fn deadline(&self) -> Option<Micros> {
        self.review_at
    }

    /// Adds a player who has joined, or whose client has been replaced.
    pub(super) fn on_joined(&mut self, player: PlayerId) {
        self.players.insert(player, Attendance::default());
    }

    pub(super) fn on_left(&mut self, player: PlayerId) {
        self.players.remove(&player);
    }

    pub(super) fn on_report(&mut self, player: PlayerId, report: AwayReport) {
        if let Some(known) = self.players.get_mut(&player) {
            known.report = report;
        }
    }

    pub(super) fn on_attached(&mut self, player: PlayerId) {
        if let Some(known) = self.players.get_mut(&player) {
            known.outage = None;
        }
    }

    /// Records a connection that was lost at `began_at`. Unless the player `is_absent` for certain,
    /// it gets the time to change servers.
    pub(super) fn on_detached(&mut self, player: PlayerId, began_at: Micros, is_absent: bool) {
        let delay = if is_absent {
            Micros::ZERO
        } else {
            RECONNECTION_TIME
        };
        if let Some(known) = self.players.get_mut(&player) {
            known.outage = Some(Outage {
                began_at,
                absent_at: self.settled_at.max(began_at + delay),
            });
        }
    }

    /// Returns the changes that must be appended now.
    pub(super) fn review(&mut self, now: Micros) -> Vec<(PlayerId, Presence)> {
        let mut changes = Vec::new();
        for (&player, known) in &mut self.players {
            let presence = known.presence(now);
            if std::mem::replace(&mut known.logged, presence) != presence {
                changes.push((player, presence));
            }
        }
        let times = self
            .players
            .values()
            .filter_map(|known| known.vacant_at().or(Some(known.outage?.absent_at)));
        self.review_at = times.filter(|at| now < *at).min();
        self.vacancies = self.vacant(now).count();
        changes
    }

    pub(super) fn is_absent(&self, player: PlayerId) -> bool {
        self.players
            .get(&player)
            .is_some_and(|known| known.logged == Presence::Absent)
    }

    /// Whether another player should take over a player's roles.
    pub(super) fn gives_up_roles(&self, player: PlayerId) -> bool {
        self.players
            .get(&player)
            .is_some_and(|known| known.logged == Presence::Absent || known.report.declines_roles)
    }

    /// The connected players who can take over a role, ordered by id.
    pub(super) fn candidates(&self) -> impl Iterator<Item = PlayerId> {
        self.players
            .iter()
            .filter(|(_, known)| known.outage.is_none() && !known.report.declines_roles)
            .map(|(player, _)| *player)
    }

    /// The players whose places a newcomer may take, each with the time since which that is so.
    pub(super) fn vacant(&self, now: Micros) -> impl Iterator<Item = (Micros, PlayerId)> {
        let absent = self.players.iter();
        absent
            .filter_map(|(player, known)| Some((known.vacant_at()?, *player)))
            .filter(move |(since, _)| *since <= now)
    }

    /// The number of [vacant](Self::vacant) places at the last review.
    pub(super) const fn vacancies(&self) -> usize {
        self.vacancies
    }
}
