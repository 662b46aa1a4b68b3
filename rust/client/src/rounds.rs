//! The round that a game plays in each of its levels.
//!
//! A game tells [`Rounds`] what it loads and what the log says. In return, it learns which numbers
//! to report, and when to end a round.

use std::collections::BTreeMap;

use synced_protocol::whereabouts::{LevelEntry, OpenScene, Round, SceneKey};

/// How a game's instance of a level relates to the level's current round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Standing {
    /// The log lacks the arrival, so the nodes that the game sees may have ended already.
    Arriving,
    /// The game plays the current round.
    Current,
    /// The game has reloaded the level before the host. Its spawns belong to the next round.
    Ahead,
    /// An ordered restart has ended the round, and the game is about to replace its instance.
    Outdated,
}

/// Why a game has a new instance of a level.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Load {
    /// The game was not in the level.
    Arrival,
    /// A guest has replaced its instance.
    Reload,
    /// A host with host rights has replaced its instance.
    Restart,
}

#[derive(Debug, Default, Clone, Copy)]
struct Visit {
    /// See [`OpenScene::visit`].
    number: u8,
    /// The round that the game plays, or [`Round::UNKNOWN`].
    round: u64,
    /// The round for which the game has loaded its instance. It is lower after a restart that the
    /// game has followed without reloading.
    loaded_for: u64,
    /// The last round whose end the game has proposed, or [`Round::UNKNOWN`].
    ended: u64,
}

/// One game's rounds, in one session.
#[derive(Debug, Default)]
pub struct Rounds {
    levels: BTreeMap<SceneKey, LevelEntry>,
    visits: BTreeMap<SceneKey, Visit>,
    last_visit: u8,
    /// The restart that the host has ordered, until this game has loaded that level.
    ordered: Option<Round>,
    /// The last ordered end that this game has proposed.
    proposed: Round,
}

impl Rounds {
    /// Returns the confirmed state of a level that players are in.
    #[must_use]
    pub fn level(&self, level: SceneKey) -> Option<LevelEntry> {
        self.levels.get(&level).copied()
    }

    /// Returns this game's standing in a level that it has reported.
    #[must_use]
    pub fn standing(&self, level: SceneKey) -> Option<Standing> {
        let own = self.visits.get(&level)?.round;
        Some(match self.current(level) {
            current if [own, current].contains(&Round::UNKNOWN) => Standing::Arriving,
            current if own > current => Standing::Ahead,
            current if own < current => Standing::Outdated,
            _ => Standing::Current,
        })
    }

    /// Whether a round has ended in the log, or this game has restarted its level ahead of the log.
    #[must_use]
    pub fn is_over(&self, round: Round) -> bool {
        let visit = self.visits.get(&round.level);
        round.number < self.current(round.level)
            || visit.is_some_and(|visit| (1..=visit.ended).contains(&round.number))
    }

    /// Whether a node of this round may end while this game's own round goes on. The game declares
    /// such a node again before it spawns below it.
    #[must_use]
    pub fn may_end_first(&self, round: Round) -> bool {
        match self.standing(round.level) {
            Some(Standing::Arriving) => round.number != Round::UNKNOWN,
            Some(Standing::Ahead) => round.number <= self.current(round.level),
            _ => false,
        }
    }

    /// Returns what a host's order must end to restart a level. That includes the next round, which
    /// has the spawns of guests who have reloaded alone.
    #[must_use]
    pub fn restart_of(&self, level: SceneKey) -> Round {
        let number = match self.current(level) {
            Round::UNKNOWN => Round::UNKNOWN,
            current if self.proposed.level == level => current.max(self.proposed.number + 1) + 1,
            current => current + 1,
        };
        Round { level, number }
    }

    /// Follows the host's order to load a level again, or gives that up with `None`. The game must
    /// report afterward.
    pub fn set_order(&mut self, ends: Option<Round>) {
        let ends = ends.filter(|round| (1..u64::MAX / 2).contains(&round.number));
        if let Some(former) = std::mem::replace(&mut self.ordered, ends) {
            self.follow(former.level);
        }
    }

    /// Records a new instance of a level. Returns the round to end right after the next report.
    pub fn loaded(&mut self, level: SceneKey, load: Load) -> Option<Round> {
        let current = self.current(level);
        let visit = self.visits.entry(level).or_default();
        if load == Load::Arrival {
            self.last_visit = self.last_visit.wrapping_add(1);
            *visit = Visit {
                number: self.last_visit,
                ..Visit::default()
            };
        }
        let ordered = self.ordered.take_if(|round| round.level == level);
        if visit.round != Round::UNKNOWN {
            // A guest who has followed a restart in place only catches up with the host's reload.
            let goes_ahead =
                load == Load::Reload && ordered.is_none() && visit.loaded_for == current;
            visit.advance(current + u64::from(goes_ahead));
        }
        let end = match ordered {
            Some(round) => {
                self.proposed = round;
                (1..=round.number).contains(&current).then_some(round)
            }
            None => (load == Load::Restart).then_some(Round {
                level,
                number: Round::UNKNOWN,
            }),
        };
        if let Some(end) = end {
            visit.ended = visit.round.max(end.number);
        }
        end
    }

    /// Records that the room has refused to end a round of a level.
    pub fn refused(&mut self, level: SceneKey) {
        if self.proposed.level == level {
            self.proposed = Round::default();
        }
        if let Some(visit) = self.visits.get_mut(&level) {
            visit.ended = Round::UNKNOWN;
        }
    }

    /// Fills in the rounds of a report, and forgets the levels that it lacks.
    pub fn report(&mut self, scenes: &mut [OpenScene]) {
        self.visits
            .retain(|level, _| scenes.iter().any(|scene| scene.round.level == *level));
        for scene in scenes
            .iter_mut()
            .filter(|scene| !scene.round.level.is_nested())
        {
            let visit = self.visits.entry(scene.round.level).or_default();
            (scene.round.number, scene.visit) = (visit.round, visit.number);
        }
    }

    /// Takes this player's scenes as the log has them.
    pub fn confirmed(&mut self, scenes: &[OpenScene]) {
        for scene in scenes {
            let Round { level, number } = scene.round;
            if let Some(visit) = self
                .visits
                .get_mut(&level)
                .filter(|visit| visit.number == scene.visit && visit.round < number)
            {
                visit.advance(number);
            }
        }
    }

    /// Takes a level's state from the log. Returns whether the game must report a new round.
    pub fn changed(&mut self, level: SceneKey, entry: Option<LevelEntry>) -> bool {
        match entry {
            Some(entry) => self.levels.insert(level, entry),
            None => self.levels.remove(&level),
        };
        self.follow(level)
    }

    /// Lets the present instance go on in the current round, unless it is about to be replaced.
    fn follow(&mut self, level: SceneKey) -> bool {
        let follows = self.standing(level) == Some(Standing::Outdated)
            && self.ordered.is_none_or(|round| round.level != level);
        let current = self.current(level);
        if let Some(visit) = self.visits.get_mut(&level).filter(|_| follows) {
            visit.round = current;
        }
        follows
    }

    fn current(&self, level: SceneKey) -> u64 {
        self.level(level)
            .map_or(Round::UNKNOWN, |entry| entry.round)
    }
}

impl Visit {
    fn advance(&mut self, round: u64) {
        self.round = self.round.max(round);
        self.loaded_for = self.round;
    }
}
