//! Finds the places from which players can touch bodies: their trackers, and nodes that they move.

use std::collections::BTreeMap;

use glam::Vec3;
use synced_protocol::{
    id::{NodeId, PlayerId},
    time::Micros,
};

use crate::{
    flight::{Anchor, Surroundings},
    scene::{AnchorKind, AnchorNode, Scene},
    thresholds::{ANCHOR_INTERVAL, ANCHOR_SMOOTHING_S, MOVED_ANCHORS_MAX},
    tick::Tick,
};

#[derive(Debug, Default)]
pub(super) struct Anchors {
    chosen: BTreeMap<NodeId, Track>,
    chosen_at: Micros,
    /// The number of each player's anchors other than trackers.
    counts: Vec<(PlayerId, usize)>,
}

/// The recent motion of an anchor.
#[derive(Debug, Clone, Copy)]
struct Track {
    /// What moved the node when it was last chosen, and the time and position of that choice.
    kind: AnchorKind,
    chosen: (Micros, Vec3),
    /// The mean velocities of the last two intervals, the newer one first.
    means: [Vec3; 2],
    /// The last reading, and the smoothed velocity up to it.
    read: (Micros, Vec3),
    velocity: Vec3,
}

impl Anchors {
    /// Renews the choice of anchors, if that is due.
    pub(super) fn choose(&mut self, scene: &impl Scene, now: Micros) {
        if now.since(self.chosen_at) < ANCHOR_INTERVAL {
            return;
        }
        self.counts.clear();
        let nodes = |is_loose| {
            let owned = scene
                .movable()
                .filter_map(|id| Some((id, scene.anchor(id)?)));
            owned.filter(move |(_, node)| (node.kind == AnchorKind::Loose) == is_loose)
        };
        for (id, node) in nodes(false).chain(nodes(true)) {
            if self.admits(node)
                && let Some(position) = scene.position(id)
            {
                let sample = (now, position);
                let track = self.chosen.entry(id).or_insert(Track {
                    kind: node.kind,
                    chosen: sample,
                    means: [Vec3::ZERO; 2],
                    read: sample,
                    velocity: Vec3::ZERO,
                });
                track.means = [mean_velocity(track.chosen, sample), track.means[0]];
                (track.kind, track.chosen) = (node.kind, sample);
            }
        }
        self.chosen.retain(|_, track| track.chosen.0 == now);
        self.chosen_at = now;
    }

    /// Reads the anchors' positions, and adds them to the surroundings.
    pub(super) fn survey(&mut self, scene: &impl Scene, tick: &Tick, out: &mut Surroundings) {
        for (&id, track) in &mut self.chosen {
            let Some((node, position)) = scene.anchor(id).zip(scene.position(id)) else {
                continue;
            };
            let is_thrown = node.kind == AnchorKind::Loose && track.kind != AnchorKind::Loose;
            if is_thrown || !position.is_finite() {
                continue;
            }
            let seconds = tick.now.since(track.read.0).as_secs_f64() as f32;
            let velocity = mean_velocity(track.read, (tick.now, position));
            track.velocity = track
                .velocity
                .lerp(velocity, seconds / (seconds + ANCHOR_SMOOTHING_S));
            track.read = (tick.now, position);
            let ([last, before], direction) = (track.means, track.means[0].normalize_or_zero());
            out.add_anchor(Anchor {
                player: node.player,
                object: node.object,
                position,
                velocity: track.velocity,
                // A swing or a teleport does not last for both intervals.
                drift: direction * before.dot(direction).min(last.length()).max(0.0),
                delay_s: (node.player != tick.me)
                    .then(|| tick.age_s(scene.shown_at(id, node.player, tick.now))),
            });
        }
    }

    /// Counts a node of a player, and returns whether it is an anchor. Loose nodes must come last.
    fn admits(&mut self, node: AnchorNode) -> bool {
        let is_tracker = node.kind == AnchorKind::Tracker;
        let Some((_, count)) = self
            .counts
            .iter_mut()
            .find(|(player, _)| *player == node.player)
        else {
            self.counts.push((node.player, usize::from(!is_tracker)));
            return true;
        };
        let is_moved = node.kind == AnchorKind::Moved && *count < MOVED_ANCHORS_MAX;
        *count += usize::from(is_moved);
        is_tracker || is_moved
    }
}

/// Returns zero if the samples have the same time, or are not finite.
fn mean_velocity((from_at, from): (Micros, Vec3), (to_at, to): (Micros, Vec3)) -> Vec3 {
    let velocity = (to - from) / to_at.since(from_at).as_secs_f64() as f32;
    if velocity.is_finite() {
        velocity
    } else {
        Vec3::ZERO
    }
}
