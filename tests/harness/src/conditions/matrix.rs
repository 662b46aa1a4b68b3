//! The matrix of scenarios and conditions, and the part of it that a seed selects.

use synced_testbed::{Purpose, Random};

use super::Conditions;

/// The test modules about physics, grabs, spawning or ordering, by test program. Every test in
/// them is a scenario of the matrix.
pub const MODULES: &[(&str, &str)] = &[
    ("godot", "between_rooms"),
    ("godot", "bodies"),
    ("godot", "calls"),
    ("godot", "carrying"),
    ("godot", "freeing"),
    ("godot", "freeing_by_scripts"),
    ("godot", "grabbing"),
    ("godot", "leaving"),
    ("godot", "live"),
    ("godot", "motion"),
    ("godot", "ordering"),
    ("godot", "outcomes"),
    ("godot", "own_ways"),
    ("godot", "reloading"),
    ("godot", "scenes"),
    ("godot", "setters"),
    ("godot", "resting"),
    ("godot", "shared_physics"),
    ("godot", "spawn_poses"),
    ("godot", "stale_bodies"),
    ("godot", "transactions"),
    ("godot", "tree_conflicts"),
    ("godot", "visibility"),
    ("godot", "world_root"),
    ("xr_tools", "hands"),
    ("xr_tools", "pickables"),
    ("xr_tools", "snap_zones"),
];

/// The 16 sets of conditions. All of them have latency and packet loss.
pub fn all_conditions() -> impl Iterator<Item = Conditions> {
    (0..16).map(|bits| Conditions {
        has_lag: true,
        fps: Some(if bits & 1 == 0 { 72 } else { 90 }),
        has_godot_physics: bits & 2 != 0,
        has_interpolation: bits & 4 != 0,
        is_hosted: bits & 8 != 0,
        ..Conditions::default()
    })
}

/// Every pair of a scenario and conditions, in an order that depends only on the seed.
///
/// Each scenario appears once before any appears again, so a short prefix covers many scenarios.
#[must_use]
pub fn cells<'a, S>(
    scenarios: &'a [S],
    conditions: &[Conditions],
    seed: u64,
) -> Vec<(&'a S, Conditions)> {
    let mut random = Random::new(seed, Purpose::Players);
    let mut rows: Vec<_> = scenarios
        .iter()
        .map(|scenario| {
            let mut conditions = conditions.to_vec();
            shuffle(&mut conditions, &mut random);
            (scenario, conditions)
        })
        .collect();
    shuffle(&mut rows, &mut random);
    let rows = &rows;
    (0..conditions.len())
        .flat_map(|round| rows.iter().map(move |row| (row.0, row.1[round])))
        .collect()
}

fn shuffle<T>(items: &mut [T], random: &mut Random) {
    for last in (1..items.len()).rev() {
        items.swap(last, random.index(last + 1));
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn the_same_seed_gives_the_same_cell_order() {
        let scenarios = ["a", "b", "c"];
        let conditions: Vec<_> = all_conditions().collect();
        let order = cells(&scenarios, &conditions, 1);
        assert_eq!(order, cells(&scenarios, &conditions, 1));
        assert_ne!(order, cells(&scenarios, &conditions, 2));
        let distinct: BTreeSet<_> = order
            .iter()
            .map(|(scenario, conditions)| format!("{scenario} {conditions}"))
            .collect();
        assert_eq!((order.len(), distinct.len()), (48, 48));
        let first: BTreeSet<_> = order[..3].iter().map(|cell| cell.0).collect();
        assert_eq!(first.len(), 3);
    }
}
