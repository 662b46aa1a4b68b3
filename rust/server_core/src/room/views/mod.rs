//! The view of each connected player: the part of the world that it receives.
//!
//! A room in which every node is open has no state here beyond its list of players, and sends each
//! commit to all of them as one frame.

mod exposure;
mod ranges;
mod restricted;
pub(super) mod selection;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use synced_protocol::{
    control::encode_update,
    error::DecodeError,
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    link::ConnectionId,
    time::Micros,
    update::{Cause, Update, ViewChange},
    view::Sight,
};
use synced_world::{Effect, Node, World};

use self::{
    exposure::{Exposures, OPEN, Transition},
    ranges::{Seeker, Units, starts_in_range},
    restricted::RestrictedNodes,
    selection::{Selection, private_receiver},
};
use super::{
    io::{RoomIo, for_client},
    start::Start,
};
use crate::{
    gateway::{Gateway, ledger::price, outbound::budget::LiveClass},
    timers::earliest,
};

/// The shortest time between two searches of a player's range.
const SEARCH_INTERVAL: Micros = Micros::from_millis(100);
/// The number of units that the searches of one tick may examine, and the pause that follows.
const SEARCH_WORK_MAX: usize = 20_000;
const SEARCH_PAUSE: Micros = Micros::from_millis(10);
/// Encoding this many bytes for a player counts as examining one unit.
const BYTES_PER_SEARCH_WORK: usize = 16;
/// The maximum size of the units that enter a range per search, in bytes. One unit always fits.
const ENTERING_BYTES_MAX: usize = 32 * 1024;
/// A player receives a blank update after this many commits that did not concern it. Its cursor
/// would otherwise fall out of the resume buffer.
const SKIPPED_COMMITS_MAX: u32 = 128;

#[derive(Debug, Default)]
pub(super) struct Views {
    exposures: Exposures,
    units: Units,
    restricted: RestrictedNodes,
    viewers: BTreeMap<ConnectionId, Viewer>,
    /// The host that the exposures reflect.
    host: PlayerId,
    /// The last entry that may have hidden an existing node or property from someone.
    changed_at: LogIndex,
    /// The time of the next search, if a range may be outdated.
    search_at: Option<Micros>,
    /// The end of the pause after the last searches. No player's activity shortens it.
    paused_until: Micros,
    /// The nodes of which a player has gained sight, until the live lane takes the list.
    shown: Vec<(ConnectionId, NodeId)>,
}

#[derive(Debug)]
struct Viewer {
    player: PlayerId,
    /// The units in range. The rules may hide them regardless.
    range: BTreeSet<NodeId>,
    is_outdated: bool,
    /// The earliest time of the next search.
    rests_until: Micros,
    skipped_commits: u32,
}

/// What one connection may receive.
#[derive(Debug, Clone, Copy)]
pub(super) struct View<'a> {
    exposures: &'a Exposures,
    viewer: Option<&'a Viewer>,
}

impl View<'_> {
    fn sight(self, node: NodeId) -> Sight {
        let exposure = self.exposures.get(node);
        self.viewer.map_or(Sight::Hidden, |viewer| {
            exposure.sight_within(viewer.player, &viewer.range)
        })
    }

    pub(super) fn shows(self, node: NodeId) -> bool {
        self.sight(node) != Sight::Hidden
    }

    pub(super) fn shows_property(self, node: NodeId, property: PropertyId) -> bool {
        match self.sight(node) {
            Sight::Partial => !self.exposures.get(node).is_owner_only(property),
            sight => sight == Sight::Full,
        }
    }

    /// Returns the part of the world that the player receives.
    pub(super) fn filter(self, world: &World) -> World {
        world.view(|node| self.sight(node))
    }
}

/// The results of a commit.
#[derive(Debug)]
pub(super) enum Results {
    /// Every player receives the same update.
    Shared(Update),
    Selected(Box<Selection>),
}

// State.
impl Views {
    /// Creates the views of a world that has no connected players yet.
    pub(super) fn new(world: &World) -> Self {
        let mut views = Self {
            host: world.host(),
            changed_at: world.log_index(),
            ..Self::default()
        };
        let restricted = world.nodes().filter(|node| !node.visibility().is_open());
        views.update_exposures(
            &mut restricted
                .map(|node| {
                    (
                        node.id(),
                        Transition {
                            before: None,
                            after: None,
                        },
                    )
                })
                .collect(),
            world,
        );
        views
    }

    /// Whether every player sees the whole world.
    pub(super) fn is_open(&self) -> bool {
        self.exposures.is_empty()
    }

    pub(super) fn of(&self, connection: ConnectionId) -> View<'_> {
        View {
            exposures: &self.exposures,
            viewer: self.viewers.get(&connection),
        }
    }

    /// Whether the rules let a player see a node. Its range does not matter, because a player can
    /// claim to be anywhere.
    pub(super) fn permits(&self, player: PlayerId, node: NodeId) -> bool {
        self.exposures.get(node).sight(player) != Sight::Hidden
    }

    /// The log index that another server must have applied before its views can protect what
    /// players write now.
    pub(super) const fn changed_at(&self) -> LogIndex {
        self.changed_at
    }

    pub(super) fn deadline(&self) -> Option<Micros> {
        self.search_at.map(|at| at.max(self.paused_until))
    }

    /// Returns the nodes that have entered a view since the last call.
    pub(super) fn take_shown(&mut self) -> Vec<(ConnectionId, NodeId)> {
        std::mem::take(&mut self.shown)
    }

    /// Opens the view of a player who was welcomed. A player who resumes keeps the units at the
    /// edge of its range.
    pub(super) fn open(
        &mut self,
        id: ConnectionId,
        player: PlayerId,
        start: Start,
        world: &World,
        io: &RoomIo<'_>,
    ) {
        let nothing = BTreeSet::new();
        let seeker = Seeker {
            player,
            observers: io.gateway.observers(id),
            range: (start == Start::Snapshot).then_some(&nothing),
        };
        let range = self
            .units
            .search(seeker, &self.exposures, world, &mut 0)
            .into_keys()
            .collect();
        self.viewers.insert(
            id,
            Viewer {
                player,
                range,
                is_outdated: false,
                rests_until: io.now,
                skipped_commits: 0,
            },
        );
    }

    pub(super) fn close(&mut self, id: ConnectionId) {
        self.viewers.remove(&id);
    }

    /// Whether a player's view depends on its range, which a new connection does not inherit.
    pub(super) fn has_ranges(&self) -> bool {
        self.units.len() > 0
    }

    /// Returns the digest of the world that a player holds. Adds the number of nodes that it has
    /// visited to `work`.
    pub(super) fn digest(&self, id: ConnectionId, world: &World, work: &mut usize) -> Option<u64> {
        let Viewer { player, range, .. } = self.viewers.get(&id)?;
        let in_range = range
            .iter()
            .flat_map(|unit| visible_subtree(*unit, *player, &self.exposures, world));
        let others = self
            .restricted
            .outside_units()
            .filter_map(|node| Some((world.node(node)?, self.exposures.get(node).sight(*player))));
        let digests = in_range
            .chain(others)
            .map(|(node, sight)| node.digest_for(sight))
            .inspect(|_| *work += 1);
        Some(digests.fold(self.restricted.open_digest(world), u64::wrapping_add))
    }

    fn update_exposures(&mut self, transitions: &mut BTreeMap<NodeId, Transition>, world: &World) {
        self.exposures.update(transitions, world);
        for &node in transitions.keys() {
            self.units
                .update(node, self.exposures.get(node).unit, world);
            self.restricted
                .update(node, self.exposures.get(node), world);
        }
    }
}

// Commits.
impl Views {
    /// Updates the views after a commit, and returns who receives which of its results.
    pub(super) fn select(
        &mut self,
        update: Update,
        effects: &[Effect],
        world: &World,
        io: &RoomIo<'_>,
    ) -> Results {
        let former_host = std::mem::replace(&mut self.host, world.host());
        let outdated = if self.is_open() {
            Vec::new()
        } else {
            self.review_sights(io.now, update.cause, effects, former_host, world)
        };
        if outdated.is_empty() && self.concerns_open_nodes(&update, effects) {
            return if update
                .changes
                .iter()
                .any(|change| private_receiver(change).is_some())
            {
                Results::Selected(Box::new(Selection::of_open(update)))
            } else {
                Results::Shared(update)
            };
        }
        let (mut stale, mut named) = self.begin_transitions(effects, outdated);
        if !stale.is_empty() {
            self.update_exposures(&mut stale, world);
            if stale.values().any(|subject| {
                subject.before.is_some()
                    && subject.after.is_some()
                    && subject.before != subject.after
            }) {
                self.changed_at = world.log_index();
            }
            self.start_units(&stale, update.cause, world, io.gateway);
            self.invalidate(io.now);
        }
        for &node in named.keys() {
            self.restricted
                .update(node, self.exposures.get(node), world);
        }
        named.append(&mut stale);
        Results::Selected(Box::new(Selection::new(update, effects, named, world)))
    }

    /// Schedules a search if a commit has changed what players may see, and returns the nodes whose
    /// exposures are outdated.
    fn review_sights(
        &mut self,
        now: Micros,
        cause: Cause,
        effects: &[Effect],
        former_host: PlayerId,
        world: &World,
    ) -> Vec<NodeId> {
        let mut outdated = Vec::new();

        let players = effects
            .iter()
            .flat_map(|effect| players_with_new_sight(effect, former_host));
        if effects.iter().any(|effect| {
            matches!(
                effect,
                Effect::LevelChanged {
                    is_handed_over: true,
                    ..
                }
            )
        }) {
            self.invalidate(now);
        }
        let is_team_change = matches!(cause, Cause::Proposal { .. });
        for player in players.flatten().collect::<BTreeSet<_>>() {
            outdated.extend(self.exposures.outdated_for(player, is_team_change, world));
            self.invalidate(now);
        }
        outdated
    }

    /// Returns the nodes whose exposures must be computed again, and those that a commit only
    /// writes or calls.
    fn begin_transitions(
        &self,
        effects: &[Effect],
        outdated: Vec<NodeId>,
    ) -> (BTreeMap<NodeId, Transition>, BTreeMap<NodeId, Transition>) {
        let (mut stale, mut named) = (BTreeMap::new(), BTreeMap::new());
        let known = |node| Some(self.exposures.get(node).clone());
        for effect in effects {
            match *effect {
                Effect::Spawned { node } => drop(stale.entry(node).or_insert(Transition {
                    before: None,
                    after: None,
                })),
                Effect::PropertySet { node, .. }
                | Effect::Called { node, .. }
                | Effect::ToucherChanged { node }
                | Effect::Contacted {
                    node: Some(node), ..
                } => drop(named.insert(
                    node,
                    Transition {
                        before: known(node),
                        after: known(node),
                    },
                )),
                _ => {
                    if let Some(node) = effect.node() {
                        stale.entry(node).or_insert_with(|| Transition {
                            before: known(node),
                            after: None,
                        });
                    }
                }
            }
        }
        for node in outdated {
            stale.entry(node).or_insert_with(|| Transition {
                before: known(node),
                after: None,
            });
        }
        (stale, named)
    }

    /// Whether each node that a commit names is open before, during and after it.
    fn concerns_open_nodes(&self, update: &Update, effects: &[Effect]) -> bool {
        let is_open = |node: NodeId| *self.exposures.get(node) == OPEN;
        let stays_open = |change: &ViewChange| match change {
            ViewChange::Enter(entry) | ViewChange::Reshape(entry) => {
                let current = entry
                    .audience
                    .as_ref()
                    .map_or(&entry.spawn.policy.visibility, |audience| {
                        &audience.visibility
                    });
                current.is_open() && is_open(entry.spawn.parent.anchor)
            }
            ViewChange::Reparent { parent, .. } => is_open(parent.anchor),
            _ => true,
        };
        update.changes.iter().all(stays_open)
            && effects.iter().all(|effect| {
                !matches!(effect, Effect::AudienceChanged { .. })
                    && effect.node().is_none_or(is_open)
            })
    }

    /// Decides for each player whether the new units of a commit are in range. The proposer gets
    /// them in any case, because its game already shows what it has spawned.
    fn start_units(
        &mut self,
        transitions: &BTreeMap<NodeId, Transition>,
        cause: Cause,
        world: &World,
        gateway: &Gateway<'_>,
    ) {
        let proposer = match cause {
            Cause::Proposal { player, .. } => Some(player),
            _ => None,
        };
        for (&unit, Transition { before, .. }) in transitions {
            let is_new = self.units.contains(unit)
                && before
                    .as_ref()
                    .is_none_or(|exposure| exposure.unit != Some(unit));
            let Some(node) = world.node(unit).filter(|_| is_new) else {
                continue;
            };
            for (&id, viewer) in &mut self.viewers {
                let is_own = before.is_none() && proposer == Some(viewer.player);
                if is_own
                    || starts_in_range(
                        node,
                        before.is_some(),
                        viewer.player,
                        gateway.observers(id),
                        world,
                    )
                {
                    viewer.range.insert(unit);
                }
            }
        }
    }

    /// Sends each player its part of a commit. Players with the same part share its frames.
    pub(super) fn send(
        &mut self,
        selection: &Selection,
        io: &mut RoomIo<'_>,
    ) -> Result<(), DecodeError> {
        let mut encoded: BTreeMap<Vec<usize>, Vec<Bytes>> = BTreeMap::new();
        let (mut sights, mut chosen) = (Vec::new(), Vec::new());
        let (mut proposer, mut revealed_bytes) = (None, 0);
        for (&id, viewer) in &mut self.viewers {
            sights.clear();
            sights.extend(selection.sights(viewer.player, Some(&viewer.range)));
            selection.choose(viewer.player, &sights, &mut chosen);
            for &(node, (before, after)) in &sights {
                if before != after && after != Sight::Hidden {
                    self.shown.push((id, node));
                }
            }
            for unit in selection.former_units() {
                viewer.range.remove(&unit);
            }
            if selection.is_proposal_of(viewer.player) {
                proposer = Some(id);
            }
            viewer.skipped_commits += 1;
            if !chosen.is_empty() || selection.is_proposal_of(viewer.player) {
                if !encoded.contains_key(&chosen) {
                    encoded.insert(chosen.clone(), frames(selection.update(&chosen))?);
                }
                let frames = &encoded[&chosen];
                if selection.reveals(&sights) {
                    revealed_bytes = frames
                        .iter()
                        .map(Bytes::len)
                        .sum::<usize>()
                        .max(revealed_bytes);
                }
                io.gateway.send_update(io.now, id, frames);
            } else if viewer.skipped_commits >= SKIPPED_COMMITS_MAX {
                io.gateway
                    .send_update(io.now, id, &frames(selection.blank())?);
            } else {
                continue;
            }
            viewer.skipped_commits = 0;
        }
        if let Some(id) = proposer {
            io.gateway.charge_revealed(io.now, id, revealed_bytes);
        }
        Ok(())
    }
}

// Ranges.
impl Views {
    /// Schedules a search for a player whose observers have moved.
    pub(super) fn on_observed(&mut self, now: Micros, id: ConnectionId) {
        if let Some(viewer) = self.viewers.get_mut(&id).filter(|_| self.units.len() > 0) {
            viewer.is_outdated = true;
            self.search_at = earliest([self.search_at, Some(viewer.rests_until.max(now))]);
        }
    }

    fn invalidate(&mut self, now: Micros) {
        if self.units.len() > 0 {
            self.viewers
                .values_mut()
                .for_each(|viewer| viewer.is_outdated = true);
            self.search_at = earliest([self.search_at, self.next_search(now)]);
        }
    }

    fn next_search(&self, from: Micros) -> Option<Micros> {
        self.viewers
            .values()
            .filter(|viewer| viewer.is_outdated)
            .map(|viewer| viewer.rests_until.max(from))
            .min()
    }

    /// Updates the ranges that are due, those first that have waited longest.
    pub(super) fn search(&mut self, world: &World, io: &mut RoomIo<'_>) -> Result<(), DecodeError> {
        if self.deadline().is_none_or(|at| at > io.now) {
            return Ok(());
        }
        let due = self
            .viewers
            .iter()
            .filter(|(_, viewer)| viewer.is_outdated && viewer.rests_until <= io.now);
        let mut work = 0;
        for (_, id) in due
            .map(|(id, viewer)| (viewer.rests_until, *id))
            .collect::<BTreeSet<_>>()
        {
            if work < SEARCH_WORK_MAX {
                let (before, network) = (work, io.gateway.network(id));
                for_client(io, id, |io| self.update_range(id, world, io, &mut work))?;
                let ledger = io.gateway.ledger();
                ledger.charge(io.now, network, price::scan(work - before));
                if let Some(viewer) = self.viewers.get_mut(&id) {
                    viewer.rests_until = viewer
                        .rests_until
                        .max(ledger.next_bulk_step(io.now, network));
                }
            }
        }
        self.paused_until = io.now + Micros(SEARCH_PAUSE.0 * work as u64 / SEARCH_WORK_MAX as u64);
        self.search_at = self.next_search(io.now + SEARCH_PAUSE);
        Ok(())
    }

    /// Sends a player the units that have left its range, and the nearest that have entered. Each
    /// unit is an update of its own, so that a game can spread them over frames.
    fn update_range(
        &mut self,
        id: ConnectionId,
        world: &World,
        io: &mut RoomIo<'_>,
        work: &mut usize,
    ) -> Result<(), DecodeError> {
        let Some(viewer) = self.viewers.get_mut(&id) else {
            return Ok(());
        };
        viewer.rests_until = io.now + SEARCH_INTERVAL;
        if io.gateway.has_backlog(id) {
            return Ok(());
        }
        // A host has every unit in range, and searching them all would cost as much as the world.
        if world.acts_as_server(viewer.player) && viewer.range.len() == self.units.len() {
            viewer.is_outdated = false;
            return Ok(());
        }
        let seeker = Seeker {
            player: viewer.player,
            observers: io.gateway.observers(id),
            range: Some(&viewer.range),
        };
        let wanted = self.units.search(seeker, &self.exposures, world, work);
        let rate = io.gateway.live_rate(io.now, id, LiveClass::Values) as usize;
        let affordable = rate * SEARCH_INTERVAL.0 as usize / 1_000_000;
        let (mut bytes, bytes_per_search) = (0, affordable.clamp(1, ENTERING_BYTES_MAX));
        viewer.is_outdated = false;
        for (unit, enters) in range_changes(&viewer.range, wanted) {
            if bytes >= bytes_per_search {
                viewer.is_outdated = true;
                break;
            }
            let nodes = visible_subtree(unit, viewer.player, &self.exposures, world);
            *work += nodes.len();
            if enters {
                self.shown
                    .extend(nodes.iter().map(|(node, _)| (id, node.id())));
                viewer.range.insert(unit);
            } else {
                viewer.range.remove(&unit);
            }
            if nodes.is_empty() {
                continue;
            }
            let changes = if enters {
                nodes
                    .iter()
                    .map(|(node, sight)| ViewChange::Enter(Box::new(node.entry_for(*sight))))
                    .collect()
            } else {
                vec![ViewChange::Leave(unit)]
            };
            let frames = frames(Update {
                log_index: world.log_index(),
                hlc: io.cluster.read_stamp(io.now),
                cause: Cause::Range,
                changes: changes.into(),
                is_last: true,
            })?;
            bytes += frames.iter().map(Bytes::len).sum::<usize>();
            io.gateway.send_update(io.now, id, &frames);
        }
        *work += bytes / BYTES_PER_SEARCH_WORK;
        // A large unit is paid for with a longer rest.
        viewer.rests_until =
            io.now + Micros(SEARCH_INTERVAL.0 * (bytes / bytes_per_search).max(1) as u64);
        Ok(())
    }
}

/// Returns the players whose rights, roles or team an effect changes.
const fn players_with_new_sight(effect: &Effect, former_host: PlayerId) -> [Option<PlayerId>; 2] {
    match *effect {
        Effect::PlayerJoined { player }
        | Effect::PlayerReturned { player }
        | Effect::TeamChanged { player } => [Some(player), None],
        Effect::HostChanged { to } => [Some(to), Some(former_host)],
        _ => [None, None],
    }
}

/// Returns each unit that leaves a range or enters it, and whether it enters. Those that leave come
/// first, and then the nearest.
fn range_changes(
    range: &BTreeSet<NodeId>,
    wanted: BTreeMap<NodeId, f32>,
) -> impl Iterator<Item = (NodeId, bool)> + use<> {
    let leaving: Vec<_> = range
        .iter()
        .copied()
        .filter(|unit| !wanted.contains_key(unit))
        .collect();
    let mut entering: Vec<_> = wanted
        .into_iter()
        .filter(|(unit, _)| !range.contains(unit))
        .collect();
    entering.sort_by(|(_, one), (_, other)| one.total_cmp(other));
    leaving
        .into_iter()
        .map(|unit| (unit, false))
        .chain(entering.into_iter().map(|(unit, _)| (unit, true)))
}

/// Returns the nodes of a unit that the rules let a player see, parents before children.
fn visible_subtree<'a>(
    unit: NodeId,
    player: PlayerId,
    exposures: &Exposures,
    world: &'a World,
) -> Vec<(&'a Node, Sight)> {
    let (mut nodes, mut stack) = (Vec::new(), vec![unit]);
    while let Some(id) = stack.pop() {
        let sight = exposures.get(id).sight(player);
        if let Some(node) = world.node(id).filter(|_| sight != Sight::Hidden) {
            nodes.push((node, sight));
            stack.extend(world.children(id));
        }
    }
    nodes
}

/// Encodes an update.
pub(super) fn frames(update: Update) -> Result<Vec<Bytes>, DecodeError> {
    let mut frames = Vec::new();
    encode_update(update, |frame| frames.push(frame))?;
    Ok(frames)
}
