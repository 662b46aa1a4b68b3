//! Hands levels over: the last values of a former authority enter the log before it is replaced.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::{
    id::PlayerId,
    message::Change,
    mutation::{Mutation, Policy, Transaction},
    time::Micros,
    whereabouts::{Round, SceneKey, Whereabouts},
};
use synced_world::{LevelFinder, Node, Player};

use super::presence::Presences;
use crate::{
    config::RECONNECTION_TIME,
    room::context::{LeaderContext, append, commit_final_values},
};

/// Replaces a guest who is the authority of a level, but is away or absent.
#[derive(Debug, Default)]
pub(super) struct AbsentAuthorities {
    /// When each of them is replaced, if another player is available by then.
    due_at: BTreeMap<PlayerId, Micros>,
}

impl AbsentAuthorities {
    pub(super) fn deadline(&self) -> Option<Micros> {
        self.due_at.values().copied().min()
    }

    pub(super) fn review(
        &mut self,
        host: PlayerId,
        presences: &Presences,
        context: &mut LeaderContext<'_, '_>,
    ) {
        let (world, now) = (context.world, context.io.now);
        let gives_up = |player: &PlayerId| *player != host && presences.gives_up_roles(*player);
        self.due_at.retain(|player, _| gives_up(player));
        for player in world
            .levels()
            .map(|(_, level)| level.authority)
            .filter(gives_up)
        {
            // A short look at a menu is not worth the hand-over.
            let delay = if presences.is_absent(player) {
                Micros::ZERO
            } else {
                RECONNECTION_TIME
            };
            self.due_at.entry(player).or_insert(now + delay);
        }
        for (&from, due_at) in self.due_at.iter_mut().filter(|(_, at)| **at <= now) {
            *due_at = now + RECONNECTION_TIME;
            let successor = |level| {
                let mut candidates = presences.candidates();
                Some((
                    level,
                    candidates.find(|player| world.may_lead(*player, level))?,
                ))
            };
            let led = world.levels().filter(|(_, level)| level.authority == from);
            let moves: BTreeMap<_, _> = led.filter_map(|(level, _)| successor(level)).collect();
            hand_over(moves.keys().copied(), PlayerId::SERVER, context);
            for (level, player) in moves {
                append(Change::AuthorityChanged { level, player }, context);
            }
        }
    }
}

/// Commits the streams that a report or a restart is about to end.
pub(super) fn before_proposal(
    player: PlayerId,
    transaction: &Transaction,
    context: &mut LeaderContext<'_, '_>,
) {
    match &transaction.steps[..] {
        [Mutation::SetWhereabouts(report)] => before_report(player, report, context),
        [Mutation::EndRound(round)] => before_end(player, *round, context),
        _ => {}
    }
}

/// Commits the streams of the nodes that keep their saved properties in a restart.
fn before_end(player: PlayerId, round: Round, context: &mut LeaderContext<'_, '_>) {
    let world = context.world;
    if !world.would_end(player, round) {
        return;
    }
    let is_saved = |node: &Node| {
        node.round().level == round.level && ![0, Policy::SAVED_NODE].contains(&node.policy().saved)
    };
    let senders = world
        .nodes()
        .filter(|node| is_saved(node))
        .flat_map(|node| [node.owner(), world.stand_in(node)]);
    for sender in senders
        .filter(|sender| *sender != PlayerId::SERVER)
        .collect::<BTreeSet<_>>()
    {
        commit_final_values(sender, is_saved, context);
    }
}

/// Commits the streams that a player's report ends: its own in the levels that it leaves, and those
/// of guests in the levels that the host enters or may now take over.
fn before_report(player: PlayerId, report: &Whereabouts, context: &mut LeaderContext<'_, '_>) {
    let (world, open) = (context.world, keys(report).collect::<BTreeSet<_>>());
    let before = world
        .player(player)
        .and_then(Player::whereabouts)
        .into_iter()
        .flat_map(keys);
    let left: BTreeSet<_> = before
        .filter(|level| !open.contains(level) && !level.is_nested())
        .collect();
    if !left.is_empty() {
        let mut levels = LevelFinder::default();
        // A game confirms the values of its own nodes before it releases them.
        let is_left = |node: &Node| {
            if node.is_body() {
                left.contains(&levels.of_body(world, node))
            } else {
                node.owner() != player && left.contains(&node.round().level)
            }
        };
        commit_final_values(player, is_left, context);
    }
    if player == world.host() {
        hand_over(open.into_iter(), player, context);
    } else if let Some(host) = world.player(world.host()).and_then(Player::whereabouts) {
        let started = report.scenes.iter().filter(|scene| scene.has_started);
        let due = started.map(|scene| scene.round.level).filter(|level| {
            let entry = world.level(*level).filter(|_| host.scene(*level).is_some());
            entry.is_some_and(|entry| !entry.is_started && entry.authority == player)
        });
        hand_over(due, world.host(), context);
    }
}

/// Commits the streams of the guests whom a new host replaces in its levels.
pub(super) fn before_host_change(host: PlayerId, context: &mut LeaderContext<'_, '_>) {
    if let Some(report) = context.world.player(host).and_then(Player::whereabouts) {
        hand_over(keys(report), host, context);
    }
}

/// Commits the streams of the guests other than `to` who lead these levels.
fn hand_over(
    levels: impl Iterator<Item = SceneKey>,
    to: PlayerId,
    context: &mut LeaderContext<'_, '_>,
) {
    let world = context.world;
    let led = levels.filter_map(|level| Some((level, world.level(level)?.authority)));
    let led: BTreeMap<_, _> = led
        .filter(|(_, from)| ![to, world.host(), PlayerId::SERVER].contains(from))
        .collect();
    for &from in led.values().collect::<BTreeSet<_>>() {
        commit_final_values(
            from,
            |node| node.owner() != from && led.contains_key(&node.round().level),
            context,
        );
    }
}

fn keys(report: &Whereabouts) -> impl Iterator<Item = SceneKey> {
    report.scenes.iter().map(|scene| scene.round.level)
}
