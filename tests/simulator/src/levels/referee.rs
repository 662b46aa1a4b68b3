//! Checks rounds, authorities and things after each entry, with its own record of the spawns.

use std::collections::BTreeMap;

use synced_protocol::{
    attachment::HolderKind,
    id::{NodeId, PlayerId, PropertyId},
    message::Change,
    mutation::{Mutation, OnOwnerLeft, Rejection, Spawn},
    value::Value,
    whereabouts::{Round, SceneKey},
};
use synced_world::{Node, World};

use super::places::{LEVELS, id_at, place_of};
use crate::checker::{Invariant, Violation, check_attachments, ensure};

/// Follows the log of a room in which [games](super::TreeGame) play.
#[derive(Debug, Default)]
pub struct LevelReferee {
    before: World,
    /// The scenes that must exist, with their rounds. A saved scene has the highest number. A scene
    /// is no longer followed once its fate depends on another one.
    scenes: BTreeMap<NodeId, Round>,
    /// The players who may still set a round up, once for each time that they were appointed.
    starters: Vec<(Round, PlayerId)>,
    set_up: Vec<Round>,
    events: Vec<&'static str>,
}

impl LevelReferee {
    /// Checks the world after an entry, which was applied unless it has a `rejection`.
    ///
    /// # Errors
    /// Returns the violated invariant.
    pub fn check(
        &mut self,
        change: &Change,
        rejection: Option<Rejection>,
        world: &World,
    ) -> Result<(), Violation> {
        let (player, steps) = match change {
            Change::Transaction {
                player,
                transaction,
                ..
            } => (*player, &transaction.steps[..]),
            _ => (PlayerId::SERVER, &[][..]),
        };
        let step = steps.first();
        match step {
            Some(Mutation::Spawn(spawn)) if !spawn.node.is_derived() => {
                self.check_spawn(player, spawn, rejection)?;
            }
            Some(Mutation::Despawn { node }) if rejection.is_none() => _ = self.scenes.remove(node),
            _ => {}
        }
        for step in steps {
            if let Mutation::SetProperties { node, properties } = step {
                self.check_set_up(player, *node, properties)?;
            }
        }
        // A gift or a loan outlasts its owner.
        let has_left = |node: &Node| {
            node.policy().on_owner_left == OnOwnerLeft::Despawn
                && *change
                    == Change::PlayerLeft {
                        player: node.owner(),
                    }
        };
        self.scenes
            .retain(|id, _| !self.before.node(*id).is_some_and(has_left));
        let followed = Vec::from_iter(self.scenes.keys().copied());
        if matches!(change, Change::AuthorityChanged { .. }) {
            self.events.push("absent authorities");
        }
        if let Change::PlayerLeft { player } = *change {
            let is_tied = |node: &Node| {
                node.policy().on_owner_left == OnOwnerLeft::DespawnWithMaker
                    && node.id().spawner() == Some(player)
            };
            self.scenes
                .retain(|id, _| !self.before.node(*id).is_some_and(is_tied));
        }
        check_attachments(world)?;
        self.check_things(player, step, world)?;
        self.events.extend(match rejection {
            Some(Rejection::SocketFull(_)) => Some("refusals of a full socket"),
            Some(Rejection::WouldCycle(_)) => Some("refusals of a cycle"),
            _ => None,
        });
        for level in LEVELS.map(SceneKey::of) {
            check_authority(level, world)?;
            self.check_start(level, change, world)?;
            self.check_round(level, player, step, world)?;
        }
        let present = followed.into_iter().filter(|id| world.node(*id).is_some());
        let present: Vec<_> = present.collect();
        ensure!(
            self.scenes.keys().eq(&present),
            WholeRounds,
            "{change:?} leaves {present:?} instead of {:?}",
            self.scenes
        );
        for node in world.nodes().filter(|node| !node.id().is_part()) {
            if place_of(node.parent()).is_none() && node.parent().left_level().is_none() {
                self.scenes.remove(&node.id());
                self.scenes.remove(&node.parent().anchor);
            }
        }
        self.before = world.clone();
        Ok(())
    }

    /// The notable events so far.
    pub fn events(&self) -> &[&'static str] {
        &self.events
    }

    /// Checks that only absent hands are robbed, and that contents follow a holder in transit.
    fn check_things(
        &mut self,
        player: PlayerId,
        step: Option<&Mutation>,
        world: &World,
    ) -> Result<(), Violation> {
        let both = |id| self.before.node(id).zip(world.node(id));
        let is_in_transit = |node: &Node| node.parent().left_level().is_some();
        for old in self.before.nodes() {
            let Some((held, new)) = old
                .attachment()
                .and_then(|held| Some((held, world.node(old.id())?)))
            else {
                continue;
            };
            if new.round().is_vacant() {
                continue;
            }
            let (mount, has_moved) = (&held.mount, old.parent() != new.parent());
            if mount.is_hand() {
                let is_kept = new.attachment().is_some_and(|now| now.mount == *mount);
                let is_there = world
                    .player(mount.player)
                    .is_some_and(|holder| !holder.is_absent() || mount.kind == HolderKind::Holster);
                ensure!(
                    is_kept || mount.player == player || !is_there,
                    Authorization,
                    "{step:?} of {player} has robbed {mount:?}"
                );
                self.events.extend(match new.attachment() {
                    Some(now) if now.mount.player != mount.player => Some("hand-overs"),
                    Some(_) if has_moved && is_in_transit(old) => Some("journeys"),
                    None if has_moved => Some("drops in transit"),
                    _ => None,
                });
            } else if let Some((from, to)) = both(mount.holder.anchor)
                && is_in_transit(from) != is_in_transit(to)
                && !old.id().is_part()
                && (is_in_transit(old) || place_of(old.parent()).is_some())
                && [player, PlayerId::SERVER].contains(&old.owner())
            {
                ensure!(
                    new.parent() == to.parent() && new.attachment() == Some(held),
                    Conservation,
                    "{step:?} has left {} behind",
                    old.id()
                );
                self.events.push("moves of contents");
            }
        }
        Ok(())
    }

    fn check_spawn(
        &mut self,
        player: PlayerId,
        spawn: &Spawn,
        rejection: Option<Rejection>,
    ) -> Result<(), Violation> {
        let Some(level) = place_of(&spawn.parent).map(SceneKey::of) else {
            return Ok(());
        };
        let current = self.before.level(level).map_or(0, |level| level.round);
        let own = round_of(&self.before, player, level).unwrap_or(current);
        let is_saved = spawn.policy.saved != 0;
        if rejection.is_none() {
            self.scenes.insert(
                spawn.node,
                Round {
                    level,
                    number: if is_saved { u64::MAX } else { own },
                },
            );
        }
        self.events
            .extend((own > current).then_some("spawns for the next round"));
        self.events
            .extend((own < current).then_some("spawns for an ended round"));
        let is_right = if own < current {
            is_saved || rejection.is_some()
        } else {
            matches!(rejection, None | Some(Rejection::PlayerMissing(_)))
        };
        ensure!(
            is_right,
            WholeRounds,
            "{} of round {own} got {rejection:?} in round {current}",
            spawn.node
        );
        Ok(())
    }

    /// Checks a game's write of the round that it sets up.
    fn check_set_up(
        &mut self,
        player: PlayerId,
        root: NodeId,
        values: &[(PropertyId, Value)],
    ) -> Result<(), Violation> {
        if let (Some(level), [(_, Value::Int(number))]) = (level_of(root), values) {
            let round = Round {
                level,
                number: number.cast_unsigned(),
            };
            let turn = self
                .starters
                .iter()
                .position(|starter| *starter == (round, player));
            ensure!(
                turn.is_some(),
                OneStart,
                "{player} sets {round:?} up out of turn"
            );
            turn.map(|index| self.starters.remove(index));
            self.set_up.push(round);
            self.events.push("rounds that were set up");
        }
        Ok(())
    }

    /// Checks that a round keeps its starter, and counts as started only once it is set up.
    fn check_start(
        &mut self,
        level: SceneKey,
        change: &Change,
        world: &World,
    ) -> Result<(), Violation> {
        let Some(entry) = world.level(level) else {
            return Ok(());
        };
        let round = Round {
            level,
            number: entry.round,
        };
        let before = self
            .before
            .level(level)
            .filter(|before| before.round == entry.round);
        let visit =
            |world: &World, player| Some(world.player(player)?.whereabouts()?.scene(level)?.visit);
        let stays = |player| visit(&self.before, player) == visit(world, player);
        match before {
            Some(before) if before.is_started => {
                ensure!(
                    entry.is_started,
                    OneStart,
                    "{change:?} lets {round:?} start again"
                );
            }
            Some(_) if entry.is_started => {
                ensure!(
                    self.set_up.contains(&round),
                    OneStart,
                    "nobody has set {round:?} up"
                );
            }
            Some(before)
                if stays(before.referee)
                    && round_of(world, before.referee, level) <= Some(entry.round)
                    && !matches!(
                        change,
                        Change::AuthorityChanged { .. } | Change::PresenceChanged { .. }
                    ) =>
            {
                ensure!(
                    before.referee == entry.referee,
                    OneStart,
                    "{change:?} replaces the starter of {round:?}"
                );
            }
            _ if entry.is_started => {}
            Some(before) if before.referee == entry.referee && stays(entry.referee) => {}
            _ => self.starters.push((round, entry.referee)),
        }
        Ok(())
    }

    /// Checks why a round has ended or goes on, and forgets the scenes of an ended one.
    fn check_round(
        &mut self,
        level: SceneKey,
        player: PlayerId,
        step: Option<&Mutation>,
        world: &World,
    ) -> Result<(), Violation> {
        let Some(current) = self.before.level(level).map(|level| level.round) else {
            return Ok(());
        };
        let (own, host) = (round_of(&self.before, player, level), self.before.host());
        let order = self
            .before
            .player(host)
            .and_then(|host| Some(host.whereabouts()?.destination.ends));
        let is_alone = occupants(&self.before, level).eq([player]);
        let ended = match step {
            Some(Mutation::EndRound(round)) if round.level != level => None,
            Some(Mutation::EndRound(round)) if round.number == Round::UNKNOWN => own
                .filter(|_| player == host)
                .zip(Some("restarts by a reload")),
            Some(Mutation::EndRound(round)) if player == host || order == Some(*round) => {
                Some((round.number.min(current + 1), "ordered restarts"))
            }
            Some(Mutation::SetWhereabouts(report)) if is_alone && !report.keeps_levels => {
                match round_of(world, player, level) {
                    None => Some((current + 1, "deserted levels")),
                    now => (now > own.max(Some(current))).then_some((current, "lone reloads")),
                }
            }
            _ => None,
        };
        let ended = ended.filter(|(last, _)| *last >= current);
        let expected = ended.map_or(current, |(last, _)| last + 1);
        let found = world.level(level).map_or(expected, |level| level.round);
        ensure!(
            found == expected,
            WholeRounds,
            "{step:?} of {player} leads to round {found} instead of {expected}"
        );
        if let Some((last, event)) = ended {
            self.events.push(event);
            self.scenes.retain(|id, round| {
                let inside = self
                    .before
                    .node(*id)
                    .filter(|scene| place_of(scene.parent()).map(SceneKey::of) == Some(level));
                inside.is_none_or(|scene| {
                    if round.level == level {
                        round.number > last
                    } else {
                        round.number == u64::MAX || scene.owner() != PlayerId::SERVER
                    }
                })
            });
            let root = world
                .nodes()
                .find(|node| level_of(node.id()) == Some(level));
            ensure!(
                root.is_none_or(|root| root.round().is_vacant()),
                WholeRounds,
                "{root:?} outlasts its round"
            );
        }
        Ok(())
    }
}

fn check_authority(level: SceneKey, world: &World) -> Result<(), Violation> {
    let players: Vec<_> = occupants(world, level).collect();
    let authority = world
        .level(level)
        .map_or(PlayerId::SERVER, |level| level.authority);
    let is_started = world.level(level).is_some_and(|level| level.is_started);
    let is_right = match players.as_slice() {
        [] => authority == PlayerId::SERVER,
        _ if is_started && players.contains(&world.host()) => authority == world.host(),
        _ => players.contains(&authority),
    };
    ensure!(
        is_right,
        OneAuthority,
        "{authority} is the authority of {players:?}"
    );
    if let Some(root) = world
        .nodes()
        .find(|node| level_of(node.id()) == Some(level) && !players.is_empty())
    {
        let senders: Vec<_> = world
            .players()
            .map(|(id, _)| id)
            .filter(|id| world.may_stream(*id, root))
            .collect();
        ensure!(
            senders == [authority],
            OneAuthority,
            "{senders:?} may stream for {authority}"
        );
    }
    Ok(())
}

/// Returns the level whose root is this node.
fn level_of(root: NodeId) -> Option<SceneKey> {
    LEVELS
        .into_iter()
        .find(|name| id_at(name) == root)
        .map(SceneKey::of)
}

fn occupants(world: &World, level: SceneKey) -> impl Iterator<Item = PlayerId> {
    world
        .players()
        .map(|(id, _)| id)
        .filter(move |id| round_of(world, *id, level).is_some())
}

fn round_of(world: &World, player: PlayerId, level: SceneKey) -> Option<u64> {
    Some(
        world
            .player(player)?
            .whereabouts()?
            .scene(level)?
            .round
            .number,
    )
}
