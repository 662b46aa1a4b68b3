//! Finds the places from which players can touch bodies: their trackers, and nodes that they move.

use std::collections::BTreeMap;

use glam::Vec3;
use synced_client::physics::Anchor;
use synced_protocol::{
    id::{NodeId, PlayerId},
    time::Micros,
};

use crate::{
    engine::viewpoint,
    state::{SceneNode, SessionState, SharedBody, Surroundings},
};

/// The interval at which anchors are chosen, and their drift is measured.
const INTERVAL: Micros = Micros::from_millis(400);
/// The number of a player's anchors other than trackers.
const MOVED_NODES_MAX: usize = 4;

#[derive(Debug, Default)]
pub(super) struct Anchors {
    chosen: BTreeMap<NodeId, Sample>,
    chosen_at: Micros,
    /// The number of each player's anchors other than trackers.
    counts: Vec<(PlayerId, usize)>,
}

#[derive(Debug, Clone, Copy)]
struct Sample {
    at: Micros,
    position: Vec3,
    /// Whether physics moved the node when it was chosen.
    is_loose: bool,
    /// The mean velocities of the last two intervals.
    velocities: [Vec3; 2],
}

impl Anchors {
    /// Describes the scene at the local time `now`. It stays empty while no body needs it.
    pub(super) fn survey(
        &mut self,
        state: &SessionState,
        ids: &[NodeId],
        now: Micros,
        out: &mut Surroundings,
    ) {
        let bodies = ids.iter().filter_map(|id| state.scene.get(*id)?.body());
        let fast = out.reset(bodies.clone().filter(|it| it.is_fast()));
        if !ids.is_empty() && now.since(self.chosen_at) >= INTERVAL {
            self.choose(state, now);
        }
        if fast == 0 {
            return;
        }
        let session_time = state.clock.session_time(now);
        for (
            id,
            Sample {
                velocities: [last, before],
                is_loose: was_loose,
                ..
            },
        ) in &self.chosen
        {
            let Some(node) = state.scene.alive(*id) else {
                continue;
            };
            let Some((player, position)) = state
                .accepted_owner(*id)
                .zip(viewpoint::position(node.root()))
            else {
                continue;
            };
            if is_loose(node) && !was_loose {
                continue;
            }
            let delay = session_time.since(state.clock.shown_at_time(player, now));
            let anchor = Anchor {
                player,
                position: position.into(),
                // A swing or a teleport does not last for both intervals.
                drift: last.normalize_or_zero()
                    * before
                        .dot(last.normalize_or_zero())
                        .min(last.length())
                        .max(0.0),
                delay_s: (player != state.connection.me()).then_some(delay.as_secs_f64() as f32),
            };
            out.add_anchor(anchor, node.root().clone());
        }
        if out.allows_flights() {
            bodies
                .filter_map(SharedBody::as_obstacle)
                .for_each(|it| out.add_obstacle(it));
        }
    }

    fn choose(&mut self, state: &SessionState, now: Micros) {
        self.counts.clear();
        let trackers = state.scene.trackers().map(|(id, node, _)| (id, node));
        let movable = |loose| {
            state
                .scene
                .movable()
                .filter(move |(_, it)| is_loose(it) == loose)
        };
        for (id, node) in trackers.chain(movable(false)).chain(movable(true)) {
            if let Some(player) = state.accepted_owner(id)
                && self.admits(player, node)
                && let Some(position) = viewpoint::position(node.root()).map(Vec3::from)
            {
                let velocities = self.chosen.get(&id).map(|it| {
                    let seconds = now.since(it.at).as_secs_f64() as f32;
                    [(position - it.position) / seconds, it.velocities[0]]
                });
                let velocities = velocities.unwrap_or_default();
                self.chosen.insert(
                    id,
                    Sample {
                        at: now,
                        position,
                        is_loose: is_loose(node),
                        velocities,
                    },
                );
            }
        }
        self.chosen.retain(|_, it| it.at == now);
        self.chosen_at = now;
    }

    /// Counts a node of a player, and returns whether it is an anchor. Loose nodes must come last.
    fn admits(&mut self, player: PlayerId, node: &SceneNode) -> bool {
        let is_tracker = node.tracker().is_some();
        let Some((_, count)) = self.counts.iter_mut().find(|it| it.0 == player) else {
            self.counts.push((player, usize::from(!is_tracker)));
            return true;
        };
        let is_moved = !is_tracker && *count < MOVED_NODES_MAX && !is_loose(node);
        *count += usize::from(is_moved);
        is_tracker || is_moved
    }
}

/// Whether physics moves the node. It is then a ball, unless its owner has no other anchor.
fn is_loose(node: &SceneNode) -> bool {
    node.body().is_some_and(SharedBody::is_simulated)
}
