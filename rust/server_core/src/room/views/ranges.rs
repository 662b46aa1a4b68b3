//! Finds the nodes with a radius that are in a player's range.
//!
//! A *unit* is a node with a radius and without such an ancestor. It comes into range together with
//! its descendants.

use std::collections::{BTreeMap, BTreeSet};

use glam::{IVec3, Vec3};
use synced_protocol::{
    attachment::MAX_ATTACHMENT_DEPTH,
    id::{NodeId, PlayerId},
    mutation::Origin,
    view::{Location, Observers, Sight},
};
use synced_world::{Node, World};

use super::exposure::Exposures;

/// A unit leaves the range at this multiple of the distance at which it enters.
const HYSTERESIS: f32 = 1.2;
/// The surroundings of a body stay in range of the player who moves it up to this distance, in
/// meters. The body would otherwise fall through them.
const BODY_REACH: f32 = 4.0;
/// A location can be wrong by this share of the radius, because small movements are not reported.
const LOCATION_ERROR: f32 = 0.2;
/// The number of a player's bodies whose surroundings are kept in range.
const BODIES_MAX: usize = 64;
/// Further bodies are skipped once a search has examined this many units.
const BODY_WORK_MAX: usize = 20_000;
/// The binary logarithm of the smallest cell size in meters. A cell covers a body's reach.
const LEVEL_MIN: u8 = 3;

/// A cell of the grid: the binary logarithm of its size in meters, and its coordinates.
type Cell = (u8, [i32; 3]);

#[derive(Debug, Clone, Copy)]
struct Place {
    position: Vec3,
    radius: f32,
}

/// The units of a room, in a hierarchical grid. Each unit is in a cell that is at least as large as
/// its radius, so a search visits only the neighboring cells of each size.
#[derive(Debug, Default)]
pub(super) struct Units {
    /// The cell of each unit that has a position.
    cells: BTreeMap<NodeId, Cell>,
    grid: BTreeMap<(Cell, NodeId), Place>,
    /// The units that are held by another node, or that have no location.
    unplaced: BTreeSet<NodeId>,
    /// The owner or simulator of each node in a unit, indexed both ways.
    holders: BTreeMap<NodeId, PlayerId>,
    held: BTreeSet<(PlayerId, NodeId)>,
}

/// The player for whom a range is searched.
#[derive(Debug, Clone, Copy)]
pub(super) struct Seeker<'a> {
    pub(super) player: PlayerId,
    pub(super) observers: Observers,
    /// The units that are in range so far, or `None` if any unit may be.
    pub(super) range: Option<&'a BTreeSet<NodeId>>,
}

impl Units {
    pub(super) fn len(&self) -> usize {
        self.cells.len() + self.unplaced.len()
    }

    pub(super) fn contains(&self, node: NodeId) -> bool {
        self.cells.contains_key(&node) || self.unplaced.contains(&node)
    }

    /// Indexes the current state of a node, which belongs to `unit`.
    pub(super) fn update(&mut self, id: NodeId, unit: Option<NodeId>, world: &World) {
        if let Some(cell) = self.cells.remove(&id) {
            self.grid.remove(&(cell, id));
        }
        if let Some(player) = self.holders.remove(&id) {
            self.held.remove(&(player, id));
        }
        self.unplaced.remove(&id);
        let Some(node) = world.node(id).filter(|_| unit.is_some()) else {
            return;
        };
        if let Some(player) = [node.owner(), node.simulator().player]
            .into_iter()
            .find(|player| *player != PlayerId::SERVER)
        {
            self.holders.insert(id, player);
            self.held.insert((player, id));
        }
        match Place::of(node) {
            _ if unit != Some(id) => {}
            Some(place) => {
                let level = ((place.radius * HYSTERESIS).log2().ceil() as u8).max(LEVEL_MIN);
                let cell = (level, coordinates(place.position, level).to_array());
                self.cells.insert(id, cell);
                self.grid.insert((cell, id), place);
            }
            None => drop(self.unplaced.insert(id)),
        }
    }

    /// Returns the units that should be in range, each with its distance in meters. Adds the number
    /// of units that it has examined to `work`.
    pub(super) fn search(
        &self,
        seeker: Seeker<'_>,
        exposures: &Exposures,
        world: &World,
        work: &mut usize,
    ) -> BTreeMap<NodeId, f32> {
        if world.acts_as_server(seeker.player) {
            *work += self.len();
            return self.all_from(seeker.observers);
        }
        let mut found = BTreeMap::new();
        let held = self
            .held
            .range((seeker.player, NodeId(0))..=(seeker.player, NodeId(u64::MAX)))
            .map(|(_, node)| *node);
        let bodies = held
            .clone()
            .filter_map(|node| world.node(node).filter(|node| node.is_body()))
            .filter_map(Place::of);
        let work_max = *work + BODY_WORK_MAX;
        let eyes = seeker
            .observers
            .positions()
            .iter()
            .map(|position| (Vec3::from(*position), false));
        for (from, is_body) in eyes.chain(bodies.take(BODIES_MAX).map(|body| (body.position, true)))
        {
            if is_body && *work > work_max {
                break;
            }
            for (unit, place) in self.around(from) {
                *work += 1;
                let reach = if is_body {
                    BODY_REACH + place.radius * LOCATION_ERROR
                } else {
                    place.radius
                };
                let distance = place.position.distance(from);
                if distance <= reach
                    || (distance <= reach * HYSTERESIS
                        && seeker.range.is_none_or(|range| range.contains(&unit)))
                {
                    found
                        .entry(unit)
                        .and_modify(|nearest: &mut f32| *nearest = nearest.min(distance))
                        .or_insert(distance);
                }
            }
        }
        // An authority moves the nodes of its level for players who are anywhere in it.
        if world
            .levels()
            .any(|(_, level)| level.authority == seeker.player)
        {
            *work += self.len();
            let led = self.cells.keys().filter(|unit| {
                world
                    .node(**unit)
                    .is_some_and(|node| world.is_sender(seeker.player, node))
            });
            led.for_each(|unit| _ = found.entry(*unit).or_insert(f32::MAX));
        }
        found.extend(held.filter_map(|node| Some((exposures.get(node).unit?, 0.0))));
        *work += found.len() + self.unplaced.len();
        self.add_dependents(seeker.player, &mut found, exposures, world);
        found
    }

    /// Returns every unit with its distance in meters.
    fn all_from(&self, observers: Observers) -> BTreeMap<NodeId, f32> {
        let mut found = BTreeMap::new();
        let distance = |place: &Place| observers.distance_to(place.position.into()).unwrap_or(0.0);
        found.extend(
            self.grid
                .iter()
                .map(|((_, unit), place)| (*unit, distance(place))),
        );
        found.extend(self.unplaced.iter().map(|unit| (*unit, 0.0)));
        found
    }

    /// Adds the units that are held by a unit in range, and those that contain the spawner of one.
    /// A game cannot instantiate a scene without its spawner.
    fn add_dependents(
        &self,
        player: PlayerId,
        found: &mut BTreeMap<NodeId, f32>,
        exposures: &Exposures,
        world: &World,
    ) {
        for &unit in &self.unplaced {
            // The range of a hidden holder would tell where it is.
            let holder_of = |unit: &NodeId| {
                let holder = exposures.get(world.node(*unit)?.attachment()?.mount.holder.anchor);
                holder
                    .unit
                    .filter(|_| holder.sight(player) != Sight::Hidden)
            };
            let distance = std::iter::successors(holder_of(&unit), holder_of)
                .take(MAX_ATTACHMENT_DEPTH)
                .find(|holder| self.cells.contains_key(holder))
                .map_or(Some(0.0), |holder| found.get(&holder).copied());
            if let Some(distance) = distance {
                found.entry(unit).or_insert(distance);
            }
        }
        let mut scenes: Vec<NodeId> = found
            .keys()
            .copied()
            .filter(|unit| !unit.is_derived())
            .collect();
        while let Some(scene) = scenes.pop() {
            if let Some(Origin::Scene { spawner, .. }) = world.node(scene).map(Node::origin)
                && let Some(unit) = exposures.get(spawner.within).unit
                && found.insert(unit, 0.0).is_none()
            {
                scenes.push(unit);
            }
        }
    }

    /// Returns the units in the cells next to a position.
    fn around(&self, position: Vec3) -> impl Iterator<Item = (NodeId, Place)> + '_ {
        let level_from = |level: u8| {
            self.grid
                .range(((level, [i32::MIN; 3]), NodeId(0))..)
                .next()
                .map(|(((level, _), _), _)| *level)
        };
        let levels = std::iter::successors(level_from(0), move |level| level_from(level + 1));
        levels.flat_map(move |level| {
            let IVec3 { x, y, z } = coordinates(position, level);
            // The three cells of a row are adjacent in the map.
            (0..9).flat_map(move |row| {
                let cell = |z| (level, [x + row / 3 - 1, y + row % 3 - 1, z]);
                self.grid
                    .range((cell(z - 1), NodeId(0))..=(cell(z + 1), NodeId(u64::MAX)))
                    .map(|((_, unit), place)| (*unit, *place))
            })
        })
    }
}

impl Place {
    fn of(node: &Node) -> Option<Self> {
        // A socket that is part of no synced node stays where the node's location is.
        let is_carried = node
            .attachment()
            .is_some_and(|held| held.mount.holder.anchor != NodeId::ROOT);
        let (Location::At(position) | Location::Left(position, _)) =
            node.location().filter(|_| !is_carried)?;
        Some(Self {
            position: position.into(),
            radius: node.visibility().radius()?,
        })
    }
}

/// Whether a node that has just become a unit starts in a player's range. The next search decides
/// the less common cases. `was_seen` is true for a node that existed before.
pub(super) fn starts_in_range(
    node: &Node,
    was_seen: bool,
    player: PlayerId,
    observers: Observers,
    world: &World,
) -> bool {
    let is_near = |place: Place| {
        observers
            .distance_to(place.position.into())
            .is_some_and(|distance| {
                distance <= place.radius * if was_seen { HYSTERESIS } else { 1.0 }
            })
    };
    [node.owner(), node.simulator().player].contains(&player)
        || world.acts_as_server(player)
        || Place::of(node).is_none_or(is_near)
}

fn coordinates(position: Vec3, level: u8) -> IVec3 {
    (position / f32::from(level).exp2()).floor().as_ivec3()
}
