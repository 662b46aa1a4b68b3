//! Samples the poses of one player's trackers and moving nodes into ring buffers.

use std::collections::VecDeque;

use glam::{Affine3A, Quat, Vec3};
use synced_protocol::{id::NodeId, input::InputFrame, time::Micros};
use synced_world::Node;

use super::poses::Poses;
use crate::reports::{EVIDENCE_SPAN, Evidence, PackedPose, Track, TrackSample, evidence_offset};

const SAMPLE_INTERVAL: Micros = Micros::from_millis(100);
const SAMPLES_MAX: usize = (EVIDENCE_SPAN.0 / SAMPLE_INTERVAL.0) as usize + 1;
/// The maximum number of a player's trackers that are recorded.
const TRACKERS_MAX: usize = 8;
/// The same for other nodes. They have their own limit, so that no thrown thing displaces a hand.
const NODES_MAX: usize = 4;
const TRACKS_PER_PIECE: usize = 6;

#[derive(Debug, Default)]
pub(super) struct Movement {
    trackers: Vec<Ring<TrackerPose>>,
    /// Each with the path from its synced node to the node that moves.
    nodes: Vec<Ring<String>>,
    sample_at: Micros,
}

/// The newest sample of a tracker, in the space of its node's parent.
#[derive(Debug, Default, Clone, Copy)]
struct TrackerPose {
    sampled_at: Micros,
    position: Vec3,
    orientation: Quat,
}

#[derive(Debug)]
struct Ring<S> {
    node: NodeId,
    name: String,
    source: S,
    active_at: Micros,
    samples: VecDeque<(Micros, PackedPose)>,
}

impl Movement {
    pub(super) fn on_tracker(
        &mut self,
        now: Micros,
        node: NodeId,
        newest: &InputFrame,
        poses: Poses<'_>,
    ) {
        let rings = &mut self.trackers;
        let index = rings.iter().position(|it| it.node == node).or_else(|| {
            let node = poses.world.node(node)?;
            claim(rings, TRACKERS_MAX, now, (node, node.name()), poses)
        });
        if let Some(ring) = index.map(|index| &mut rings[index])
            && ring.source.sampled_at <= newest.sampled_at
        {
            ring.active_at = now;
            ring.source = TrackerPose {
                sampled_at: newest.sampled_at,
                position: newest.position,
                orientation: newest.orientation,
            };
        }
        self.sample_if_due(now, poses);
    }

    pub(super) fn on_value(&mut self, now: Micros, node: &Node, target: &str, poses: Poses<'_>) {
        let rings = &mut self.nodes;
        let is_same = |it: &Ring<String>| it.node == node.id() && it.source == target;
        let index = rings.iter().position(is_same).or_else(|| {
            let name = if target.is_empty() {
                node.name()
            } else {
                target
            };
            let index = claim(rings, NODES_MAX, now, (node, name), poses)?;
            target.clone_into(&mut rings[index].source);
            Some(index)
        });
        if let Some(index) = index {
            rings[index].active_at = now;
        }
        self.sample_if_due(now, poses);
    }

    /// Samples all nodes together, because a resting hand moves with its body.
    fn sample_if_due(&mut self, now: Micros, poses: Poses<'_>) {
        if now < self.sample_at {
            return;
        }
        self.sample_at = now + SAMPLE_INTERVAL;
        for ring in &mut self.trackers {
            ring.sample(now, poses, |node, it| {
                poses.beside(
                    node,
                    Affine3A::from_rotation_translation(it.orientation, it.position),
                )
            });
        }
        for ring in &mut self.nodes {
            ring.sample(now, poses, |node, target| poses.of(node, target));
        }
    }

    pub(super) fn evidence(&self, until: Micros) -> Vec<Evidence> {
        let trackers = self.trackers.iter().filter_map(|it| it.track(until));
        let tracks: Vec<_> = trackers
            .chain(self.nodes.iter().filter_map(|it| it.track(until)))
            .collect();
        let pieces = tracks.chunks(TRACKS_PER_PIECE);
        pieces.map(|it| Evidence::Movement(it.to_vec())).collect()
    }

    pub(super) fn shrink(&mut self) {
        self.trackers
            .iter_mut()
            .for_each(|it| it.samples.shrink_to_fit());
        self.nodes
            .iter_mut()
            .for_each(|it| it.samples.shrink_to_fit());
    }

    pub(super) fn bytes(&self) -> usize {
        let trackers = self.trackers.iter().map(Ring::bytes);
        trackers.chain(self.nodes.iter().map(Ring::bytes)).sum()
    }
}

/// Finds a ring for a node. A respawned avatar continues in the rings of the previous one, and
/// no other ring is reused while it holds evidence.
fn claim<S: Default>(
    rings: &mut Vec<Ring<S>>,
    rings_max: usize,
    now: Micros,
    (node, name): (&Node, &str),
    poses: Poses<'_>,
) -> Option<usize> {
    let is_predecessor = |it: &Ring<S>| {
        now.since(it.active_at) > SAMPLE_INTERVAL
            && it.name == name
            && poses.world.node(it.node).is_none()
    };
    if let Some(index) = rings.iter().position(is_predecessor) {
        (rings[index].node, rings[index].source) = (node.id(), S::default());
        return Some(index);
    }
    if rings.len() == rings_max {
        let idle = rings
            .iter()
            .position(|it| now.since(it.active_at) > EVIDENCE_SPAN)?;
        rings.remove(idle);
    }
    rings.push(Ring {
        node: node.id(),
        name: name.to_owned(),
        source: S::default(),
        active_at: now,
        samples: VecDeque::with_capacity(SAMPLES_MAX),
    });
    Some(rings.len() - 1)
}

impl<S> Ring<S> {
    fn sample(&mut self, now: Micros, poses: Poses<'_>, pose: impl Fn(&Node, &S) -> Affine3A) {
        // What another player does with a node is no evidence against its former owner.
        let Some(node) = poses.streamed(self.node) else {
            return;
        };
        let (_, rotation, position) = pose(node, &self.source).to_scale_rotation_translation();
        if position.is_finite() {
            if self.samples.len() == SAMPLES_MAX {
                self.samples.pop_front();
            }
            let pose = PackedPose {
                position: position.into(),
                rotation: rotation
                    .to_array()
                    .map(|it| (it * f32::from(i8::MAX)).round() as i8),
            };
            self.samples.push_back((now, pose));
        }
    }

    fn track(&self, until: Micros) -> Option<Track> {
        let samples = self.samples.iter().filter_map(|&(at, pose)| {
            let time_ms = (evidence_offset(at, until)?.0 / 1_000) as u16;
            Some(TrackSample { time_ms, pose })
        });
        let (name, samples) = (self.name.clone(), Vec::from_iter(samples));
        (!samples.is_empty()).then_some(Track { name, samples })
    }

    fn bytes(&self) -> usize {
        size_of::<Self>() + self.samples.capacity() * size_of::<(Micros, PackedPose)>()
    }
}
