//! A large world of nodes with a visibility radius, which keep changing.

use std::collections::BTreeMap;

use synced_harness::bot::spawn::spawn_own;
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    mutation::{Access, Lane, Mutation, PropertySpec},
    value::Value,
    view::Location,
};

/// The distance between neighboring nodes, in meters. A player sees about 80.
const SPACING_M: f32 = 4.0;
const RADIUS_M: f32 = 20.0;
const SPAWNS_PER_TRANSACTION: usize = 100;
/// The nodes of the whole grid that change per transaction, and the step from one to the next. The
/// step is prime, so that the changes are spread evenly.
const CHANGES_PER_TRANSACTION: usize = 10;
const CHANGE_STEP: usize = 7_919;

/// A square grid of nodes around the origin.
#[derive(Debug)]
pub(super) struct Scenery {
    cells: usize,
    /// The nodes that remain to be spawned, with their cells.
    planned: Vec<(usize, [f32; 3])>,
    spawned: BTreeMap<usize, NodeId>,
    changes: usize,
}

impl Scenery {
    /// With `seen_from_m`, only those nodes exist that can be seen from a square of that side.
    pub(super) fn new(cells: usize, seen_from_m: Option<f32>) -> Self {
        let columns = cells.isqrt();
        let place = |cell: usize| {
            let [x, z] = [cell % columns, cell / columns]
                .map(|index| (index as f32 - columns as f32 / 2.0) * SPACING_M);
            (cell, [x, 0.0, z])
        };
        let is_seen = |(_, [x, _, z]): &(usize, [f32; 3])| {
            seen_from_m.is_none_or(|side_m| {
                let [x, z] = [x, z].map(|coordinate| (coordinate.abs() - side_m / 2.0).max(0.0));
                x.hypot(z) <= RADIUS_M
            })
        };
        Self {
            cells,
            planned: (0..cells).map(place).filter(is_seen).collect(),
            spawned: BTreeMap::new(),
            changes: 0,
        }
    }

    pub(super) const fn is_built(&self) -> bool {
        self.planned.is_empty()
    }

    /// Returns the steps that spawn the next nodes.
    pub(super) fn build(&mut self, builder: PlayerId) -> Vec<Mutation> {
        let (mut steps, mut nodes) = (Vec::new(), Vec::new());
        for (cell, position) in self
            .planned
            .split_off(self.planned.len().saturating_sub(SPAWNS_PER_TRANSACTION))
        {
            let node = NodeId::spawned(builder, self.spawned.len() as u32 + 1);
            let property = |path: &str, value| PropertySpec {
                path: path.to_owned(),
                lane: Lane::Confirmed,
                value,
            };
            let properties = vec![
                property(".:state", Value::Int(0)),
                property(".:position", Value::Vector3(position)),
            ];
            let mut spawn = spawn_own(node, PlayerId::SERVER, "Scenery", properties);
            spawn.policy.write = Access::Anyone;
            spawn.policy.visibility.radius_cm = (RADIUS_M * 100.0) as u32;
            steps.push(Mutation::Spawn(spawn));
            nodes.push((node, Location::At(position)));
            self.spawned.insert(cell, node);
        }
        steps.push(Mutation::Locate { nodes });
        steps
    }

    /// Returns the next changes, which may be none.
    pub(super) fn change(&mut self) -> Vec<Mutation> {
        let first = self.changes;
        self.changes += CHANGES_PER_TRANSACTION;
        let set = |change: usize| {
            Some(Mutation::SetProperties {
                node: *self.spawned.get(&(change * CHANGE_STEP % self.cells))?,
                properties: vec![(PropertyId(0), Value::Int(change as i64))],
            })
        };
        (first..self.changes).filter_map(set).collect()
    }
}
