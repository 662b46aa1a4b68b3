//! The round and the authority of each level that players are in.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{NodeId, PlayerId},
    limits::MAX_PLAYERS,
    mutation::{Limit, Mutation, Origin, Policy, Rejection},
    versions::Format,
    whereabouts::{LevelEntry, MAX_NESTED_SCENES, MAX_OPEN_SCENES, Round, SceneKey, Whereabouts},
};

use crate::{
    digest,
    effect::{ApplyOutcome, Effect},
    level_finder::LevelFinder,
    node::Node,
    permissions::Proposer,
    player::Player,
    round_end::RoundEnd,
    secrets::Seals,
    world::World,
};

/// The number of a level's topmost nodes that tell whether it has kept its round.
const SAMPLED_NODES: usize = 16;

/// What a report or a restart changes. Only the tree can be rolled back, so the nodes go first.
#[derive(Debug)]
pub(super) struct Move {
    player: PlayerId,
    to: Whereabouts,
    ended: Vec<Round>,
    is_report: bool,
}

// Queries.
impl World {
    /// Returns a level that players are in, or whose restart the host has ordered.
    #[must_use]
    pub fn level(&self, level: SceneKey) -> Option<LevelEntry> {
        self.levels.get(&level).copied()
    }

    /// All [levels](Self::level), ordered by key.
    pub fn levels(&self) -> impl ExactSizeIterator<Item = (SceneKey, LevelEntry)> {
        self.levels.iter().map(|(level, entry)| (*level, *entry))
    }

    /// Returns the first name in the paths of a level's nodes, or `None` if it has no nodes.
    #[must_use]
    pub fn level_name(&self, level: SceneKey) -> Option<&str> {
        let top = self.node(self.tree.tops_of(level).next()?)?;
        top.parent()
            .path
            .split_terminator('/')
            .next()
            .or(Some(top.name()))
    }

    /// Returns the player who stands in for the server while a node is unowned: the authority of
    /// its level, or else the host. That player may still lack a role that the node requires.
    #[must_use]
    pub fn stand_in(&self, node: &Node) -> PlayerId {
        node.policy()
            .stand_in(self.level(node.round().level), self.host)
    }

    /// Whether a player is in a level, and may become its authority.
    #[must_use]
    pub fn may_lead(&self, player: PlayerId, level: SceneKey) -> bool {
        let runs_server =
            self.player(self.host).is_some_and(|host| host.hosts) && self.game_server().is_none();
        self.round_of(player, level).is_some()
            && !level.is_nested()
            && self
                .player(player)
                .is_some_and(|known| runs_server || known.hosts || known.host_rights)
    }

    /// Whether a player's [`Mutation::EndRound`] would end a round of a level now.
    #[must_use]
    pub fn would_end(&self, player: PlayerId, round: Round) -> bool {
        let is_allowed = self.acts_as_server(player)
            || self
                .player(self.host)
                .is_some_and(|host| host.has_ordered(round));
        is_allowed
            && self
                .plan_move(player, &Mutation::EndRound(round))
                .is_some_and(|planned| !planned.ended.is_empty())
    }

    pub(crate) fn first_level_from(&self, from: SceneKey) -> Option<(SceneKey, LevelEntry)> {
        self.levels
            .range(from..)
            .next()
            .map(|(level, entry)| (*level, *entry))
    }

    fn whereabouts(&self, player: PlayerId) -> Option<&Whereabouts> {
        self.player(player)?.whereabouts()
    }

    fn round_of(&self, player: PlayerId, level: SceneKey) -> Option<u64> {
        Some(self.whereabouts(player)?.scene(level)?.round.number)
    }
}

// Reports and restarts.
impl World {
    /// Returns what an authorized step changes, if it is a report or an effective restart.
    pub(super) fn plan_move(&self, player: PlayerId, step: &Mutation) -> Option<Box<Move>> {
        let (to, ended) = match step {
            Mutation::SetWhereabouts(report) => {
                let to = self.with_rounds(player, report);
                let ended = self.deserted_by(player, &to);
                (to, ended)
            }
            Mutation::EndRound(round) if round.level.is_nested() => {
                let number = self.level(round.level).map_or(0, |scene| scene.round);
                (
                    self.whereabouts(player)?.clone(),
                    vec![Round { number, ..*round }],
                )
            }
            Mutation::EndRound(Round { level, number }) => {
                let (level, current) = (*level, self.level(*level)?.round);
                let number = match *number {
                    Round::UNKNOWN => self.round_of(player, level)?,
                    number => number.min(current + 1),
                };
                let mut to = self.whereabouts(player)?.clone();
                for scene in to
                    .scenes
                    .iter_mut()
                    .filter(|scene| scene.round.level == level)
                {
                    let next = scene.round.number.max(current).max(number + 1);
                    scene.has_started &= next == scene.round.number;
                    scene.round.number = next;
                }
                (
                    to,
                    Vec::from_iter((number >= current).then_some(Round { level, number })),
                )
            }
            _ => return None,
        };
        Some(Box::new(Move {
            player,
            to,
            ended,
            is_report: matches!(step, Mutation::SetWhereabouts(_)),
        }))
    }

    /// Returns a report with the rounds that count. A player arrives in the current round, never
    /// goes back, and is at most one round ahead.
    fn with_rounds(&self, player: PlayerId, report: &Whereabouts) -> Whereabouts {
        let mut to = report.clone();
        to.scenes
            .retain(|scene| scene.round.level != SceneKey::NONE);
        to.scenes.sort_by_key(|scene| scene.round.level);
        to.scenes.dedup_by_key(|scene| scene.round.level);
        for scene in &mut to.scenes {
            let Round { level, number } = scene.round;
            let (current, before) = (
                self.current_round(level),
                self.whereabouts(player)
                    .and_then(|before| before.scene(level)),
            );
            let before = before.filter(|before| before.visit == scene.visit);
            scene.round.number = match before {
                _ if level.is_nested() => Round::UNKNOWN,
                Some(before) => number.min(current + 1).max(before.round.number),
                None => current,
            };
            // A report about another round says nothing about this one.
            if ![Round::UNKNOWN, scene.round.number].contains(&number) {
                scene.has_started =
                    before.is_some_and(|before| before.has_started && before.round == scene.round);
            }
        }
        to
    }

    /// A level begins with a number above all that it has had, so the world can forget an empty
    /// level. One entry ends at most two rounds.
    fn current_round(&self, level: SceneKey) -> u64 {
        self.level(level)
            .map_or(2 * self.log_index.0, |entry| entry.round)
    }

    /// Returns the rounds that lose their last player by a report.
    fn deserted_by(&self, player: PlayerId, to: &Whereabouts) -> Vec<Round> {
        let keeps_levels = to.keeps_levels
            || !self.acts_as_server(self.host)
            || self
                .whereabouts(self.host)
                .is_some_and(|host| host.keeps_levels);
        let before = self.whereabouts(player).filter(|_| !keeps_levels);
        let left = before
            .into_iter()
            .flat_map(|before| &before.scenes)
            .filter_map(|scene| {
                let (level, current) = (scene.round.level, self.level(scene.round.level)?.round);
                let number = match to.scene(level) {
                    None if !may_have_open(to, level) => current + 1,
                    Some(now) if now.round.number > scene.round.number.max(current) => current,
                    _ => return None,
                };
                Some(Round { level, number })
            });
        let others = || {
            self.players()
                .filter(|(id, _)| *id != player)
                .filter_map(|(_, other)| other.whereabouts())
        };
        left.filter(|round| !others().any(|other| may_have_open(other, round.level)))
            .collect()
    }

    /// Removes the nodes of the rounds that a move ends. A player may leave a level even if it
    /// cannot afford that, and the level then keeps its state.
    pub(super) fn end_rounds(
        &mut self,
        planned: &mut Move,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        let (savepoint, effects_before) = (self.tree.savepoint(), effects.len());
        let result = self.remove_ended(planned, effects);
        if result.is_err() && planned.is_report {
            self.tree.roll_back(savepoint);
            effects.truncate(effects_before);
            planned.ended.clear();
            return Ok(());
        }
        result
    }

    fn remove_ended(&mut self, planned: &Move, effects: &mut Vec<Effect>) -> Result<(), Rejection> {
        let host = Proposer::find(&self.players, &self.levels, self.host, self.host);
        let host = host.ok_or(Rejection::ServerOnly(NodeId::ROOT))?;
        let (players, version) = (&self.players, self.log_index);
        let seals = Seals { players, version };
        for &last in &planned.ended {
            // A key does not tell which level contains a nested scene.
            let open = planned
                .to
                .scenes
                .iter()
                .map(|scene| scene.round.level)
                .filter(|_| last.level.is_nested());
            for level in open.chain([last.level]).filter(|level| !level.is_nested()) {
                RoundEnd {
                    last,
                    level,
                    host,
                    seals,
                }
                .run(&mut self.tree, effects)?;
            }
        }
        Ok(())
    }

    /// Changes the player and the levels, once the nodes are gone.
    pub(super) fn finish_move(
        &mut self,
        planned: Move,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        let Move {
            player, to, ended, ..
        } = planned;
        let before = self
            .whereabouts(player)
            .into_iter()
            .flat_map(|before| &before.scenes);
        let left: Vec<_> = before
            .map(|scene| scene.round.level)
            .filter(|level| to.scene(*level).is_none())
            .collect();
        if left.iter().any(|level| !level.is_nested()) {
            let mut levels = LevelFinder::default();
            let is_left = |world: &Self, body: &Node| left.contains(&levels.around(world, body));
            self.stop_simulating(player, is_left, effects)?;
        }
        self.change_player(player, |known| known.whereabouts = Some(Box::new(to)));
        effects.push(Effect::WhereaboutsChanged { player });
        for Round { level, number } in ended {
            let next = self.level(level).map(|entry| LevelEntry {
                round: number + 1,
                is_started: false,
                ..entry
            });
            self.set_level(level, next, effects);
        }
        self.review_levels(effects);
        Ok(())
    }
}

// The table of levels.
impl World {
    /// Adds and removes levels, and chooses their authorities, after a player or the host changed.
    pub(super) fn review_levels(&mut self, effects: &mut Vec<Effect>) {
        let mut occupied = BTreeMap::<SceneKey, Option<PlayerId>>::new();
        for (id, player) in self.players() {
            for level in player
                .whereabouts()
                .iter()
                .flat_map(|report| &report.scenes)
                .map(|scene| scene.round.level)
            {
                // A guest could pass any node off as a nested scene, and then end it.
                if !level.is_nested() || id == self.host || self.level(level).is_some() {
                    let first = occupied.entry(level).or_default();
                    *first = first.or_else(|| self.may_lead(id, level).then_some(id));
                }
            }
        }
        // All players may be behind loading screens during a restart.
        if let Some(Round { level, number }) = self
            .whereabouts(self.host)
            .map(|host| host.destination.ends)
            && self.level(level).is_some_and(|entry| entry.round <= number)
        {
            occupied.entry(level).or_default();
        }
        let empty = self
            .levels
            .keys()
            .copied()
            .filter(|level| !occupied.contains_key(level));
        for level in empty.collect::<Vec<_>>() {
            self.set_level(level, None, effects);
        }
        for (level, first) in occupied {
            // Formats 8 and 9 have no set-up of a round.
            let is_started = !self.tree.format().includes(22) || self.is_started(level);
            let mut entry = self.appoint(level, first, is_started);
            let report = self.whereabouts(entry.referee);
            let scene = report.and_then(|report| report.scene(level));
            if scene.is_some_and(|scene| scene.has_started && scene.round.number == entry.round) {
                entry = self.appoint(level, first, true);
            }
            self.set_level(level, Some(entry), effects);
        }
    }

    /// Chooses a level's authority and referee. Those of the previous entry stay, so that no guest
    /// gains a role by reporting a level. Only the host displaces them, once the round is started.
    fn appoint(&self, level: SceneKey, first: Option<PlayerId>, is_started: bool) -> LevelEntry {
        let candidates = |role: fn(LevelEntry) -> PlayerId| {
            let previous = self.level(level).map(role);
            let starter = previous.filter(|_| !is_started);
            starter.into_iter().chain([self.host]).chain(previous)
        };
        let leaders = || candidates(|entry| entry.authority).chain(first);
        // A player who has reloaded ahead of the others would never set their round up.
        let is_ahead = |player| self.round_of(player, level) > Some(self.current_round(level));
        let starters = leaders().chain(self.players.keys().copied());
        let authority = starters
            .take_while(|_| !is_started)
            .filter(|player| !is_ahead(*player))
            .chain(leaders())
            .find(|player| self.may_lead(*player, level));
        let referee = authority.or_else(|| {
            let players = candidates(|entry| entry.referee).chain(self.players.keys().copied());
            players
                .filter(|player| !level.is_nested() && self.round_of(*player, level).is_some())
                .min_by_key(|player| self.player(*player).map(Player::presence))
        });
        LevelEntry {
            round: self.current_round(level),
            authority: authority.unwrap_or(PlayerId::SERVER),
            referee: self.as_referee(referee.unwrap_or(PlayerId::SERVER)),
            is_started,
        }
    }

    /// Formats 8 and 9 have no referees, and their entries must lead to what their snapshots hold.
    const fn as_referee(&self, player: PlayerId) -> PlayerId {
        if self.tree.format().includes(22) {
            player
        } else {
            PlayerId::SERVER
        }
    }

    /// Whether a level's round is started. An empty level has no entry, but has kept its round if
    /// it has a node that the end of a round removes.
    fn is_started(&self, level: SceneKey) -> bool {
        let children = |id| self.tree.children(id).take(SAMPLED_NODES);
        let is_saved = |id| self.node(id).is_some_and(|node| node.policy().saved != 0);
        let is_of_round = |node: &Node| match node.origin() {
            _ if node.round().is_vacant() || node.round().level != level => false,
            Origin::Authored => node.policy().saved != Policy::SAVED_NODE,
            Origin::Scene { .. } => !is_saved(node.id()) && !children(node.id()).any(is_saved),
            Origin::Part | Origin::PlayerData => false,
        };
        self.level(level).map_or_else(
            || {
                let tops = self.tree.tops_of(level).take(SAMPLED_NODES);
                tops.flat_map(|top| [top].into_iter().chain(children(top)))
                    .any(|id| self.node(id).is_some_and(is_of_round))
            },
            |entry| entry.is_started,
        )
    }

    /// Replaces a level's authority, unless the level has changed since the leader decided that.
    pub(super) fn change_authority(
        &mut self,
        level: SceneKey,
        authority: PlayerId,
        effects: &mut Vec<Effect>,
    ) -> ApplyOutcome {
        let entry = self.level(level).filter(|entry| {
            ![self.host, authority].contains(&entry.authority) && self.may_lead(authority, level)
        });
        entry.map_or(ApplyOutcome::Duplicate, |entry| {
            self.set_level(
                level,
                Some(LevelEntry {
                    authority,
                    referee: self.as_referee(authority),
                    ..entry
                }),
                effects,
            );
            ApplyOutcome::Applied
        })
    }

    /// Like [`Self::set_level`], for an entry from the network or from a file.
    pub(super) fn put_level(
        &mut self,
        level: SceneKey,
        entry: Option<LevelEntry>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        if entry.is_some_and(|entry| {
            entry.round > u64::MAX / 2 || self.levels.len() > MAX_PLAYERS * MAX_OPEN_SCENES
        }) {
            return Err(Rejection::TooLarge(Limit::Numbers));
        }
        self.set_level(level, entry, effects);
        Ok(())
    }

    pub(super) fn set_level(
        &mut self,
        level: SceneKey,
        entry: Option<LevelEntry>,
        effects: &mut Vec<Effect>,
    ) {
        let before = match entry {
            Some(entry) => self.levels.insert(level, entry),
            None => self.levels.remove(&level),
        };
        if before != entry {
            let hash = |entry: Option<_>| {
                entry.map_or(0, |entry| digest::hash_level(level, entry, Format::NEWEST))
            };
            self.players_digest = self
                .players_digest
                .wrapping_sub(hash(before))
                .wrapping_add(hash(entry));
            let stand_in = |entry| Policy::default().stand_in(entry, self.host);
            let is_handed_over =
                stand_in(before) != stand_in(entry) && self.tree.tops_of(level).next().is_some();
            effects.push(Effect::LevelChanged {
                level,
                is_handed_over,
            });
        }
    }
}

/// Whether a report lists a scene, or may have omitted it.
fn may_have_open(report: &Whereabouts, key: SceneKey) -> bool {
    // The keys of nested scenes come first.
    let is_partial = report
        .scenes
        .get(MAX_NESTED_SCENES - 1)
        .is_some_and(|scene| scene.round.level.is_nested());
    report.scene(key).is_some() || key.is_nested() && is_partial
}
