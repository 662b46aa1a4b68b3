//! Samples the poses of one player's trackers and moving nodes into ring buffers.

use std::collections::VecDeque;

use glam::{Affine3A, Quat, Vec3};
use synced_protocol::{
    id::{NodeId, PropertyId},
    input::InputFrame,
    short_text::ShortText,
    time::Micros,
};
use synced_world::Node;

use super::{
    draw::{Draw, Ticket},
    poses::Poses,
};
use crate::reports::{EVIDENCE_SPAN, Evidence, PackedPose, Track, TrackSample, evidence_offset};

const SAMPLE_INTERVAL: Micros = Micros::from_millis(100);
const ROUNDS_MAX: usize = (EVIDENCE_SPAN.0 / SAMPLE_INTERVAL.0) as usize + 1;
/// A piece of evidence takes no further track at this size, so that it fits into a log entry.
const PIECE_BYTES: usize = 32 * 1024;

#[derive(Debug, Default)]
pub(super) struct Movement {
    trackers: Recorder<Tracker, 8, 128>,
    /// They have their own limits, so that no thrown thing takes samples from a hand.
    nodes: Recorder<MovingNode, 4, 16>,
}

#[derive(Debug, Default)]
struct Tracker {
    /// The sample at which receivers stay when no further one arrives.
    newest: Option<TrackerPose>,
    drawn: Option<(Ticket, TrackerPose)>,
}

#[derive(Debug, Default)]
struct MovingNode {
    /// The path from the synced node to the node that moves.
    target: String,
    /// With the time of its arrival, in shared space.
    drawn: Option<(Ticket, Micros, Affine3A)>,
}

/// A sample of a tracker, in the space of its node's parent.
#[derive(Debug, Default, Clone, Copy)]
struct TrackerPose {
    sampled_at: Micros,
    position: Vec3,
    orientation: Quat,
}

/// Records up to `MAX` nodes. More than `FULL_RATE` are sampled less often, so that they take no
/// more time and memory, and none can displace another.
#[derive(Debug, Default)]
struct Recorder<S, const FULL_RATE: usize, const MAX: usize> {
    slots: Vec<Slot<S>>,
    samples: VecDeque<Sample>,
    sample_at: Micros,
    draw: Draw,
    /// The earliest time of another search for a slot, after one has failed.
    search_at: Micros,
}

#[derive(Debug)]
struct Slot<S> {
    node: NodeId,
    name: ShortText<31>,
    source: S,
    /// Earlier samples with this slot's index are of another node.
    since: Micros,
    active_at: Micros,
}

#[derive(Debug)]
struct Sample {
    at: Micros,
    slot: usize,
    pose: PackedPose,
}

impl Movement {
    /// Returns whether the tracker is recorded.
    pub(super) fn on_tracker(
        &mut self,
        now: Micros,
        node: NodeId,
        frames: &[InputFrame],
        poses: Poses<'_>,
    ) -> bool {
        let recorder = &mut self.trackers;
        let known = recorder.slots.iter().position(|slot| slot.node == node);
        let claim = || recorder.claim(now, node, poses.world.node(node)?.name(), poses);
        let Some(index) = known.or_else(claim) else {
            return false;
        };
        let slot = &mut recorder.slots[index];
        slot.active_at = now;
        slot.source.add(frames, recorder.draw);
        self.sample_if_due(now, poses);
        true
    }

    pub(super) fn on_value(
        &mut self,
        now: Micros,
        node: &Node,
        property: PropertyId,
        target: &str,
        poses: Poses<'_>,
    ) {
        let recorder = &mut self.nodes;
        let is_same =
            |slot: &Slot<MovingNode>| slot.node == node.id() && slot.source.target == target;
        let name = if target.is_empty() {
            node.name()
        } else {
            target
        };
        let known = recorder.slots.iter().position(is_same);
        if let Some(index) = known.or_else(|| recorder.claim(now, node.id(), name, poses)) {
            let Slot {
                source, active_at, ..
            } = &mut recorder.slots[index];
            *active_at = now;
            if known.is_none() {
                target.clone_into(&mut source.target);
            }
            let (position, rotation) = poses.part(node, property, target);
            let ticket = recorder.draw.ticket(position, rotation);
            if source.drawn.is_none_or(|(lowest, ..)| ticket < lowest) {
                source.drawn = Some((ticket, now, poses.of(node, target)));
            }
        }
        self.sample_if_due(now, poses);
    }

    /// Samples all nodes, because a resting hand moves with its body.
    fn sample_if_due(&mut self, now: Micros, poses: Poses<'_>) {
        if self.trackers.sample_at <= now {
            self.trackers.sample(now, poses, |node, tracker| {
                (now, poses.beside(node, tracker.take()))
            });
        }
        if self.nodes.sample_at <= now {
            self.nodes
                .sample(now, poses, |node, moving| match moving.drawn.take() {
                    Some((_, at, pose)) => (at, pose),
                    None => (now, poses.of(node, &moving.target)),
                });
        }
    }

    pub(super) fn evidence(&self, until: Micros) -> Vec<Evidence> {
        let mut pieces = Vec::<Evidence>::new();
        for mut track in self.trackers.tracks(until).chain(self.nodes.tracks(until)) {
            track.samples.shrink_to_fit();
            match pieces
                .last_mut()
                .filter(|piece| piece.bytes() < PIECE_BYTES)
            {
                Some(Evidence::Movement(tracks)) => tracks.push(track),
                _ => pieces.push(Evidence::Movement(vec![track])),
            }
        }
        pieces
    }

    pub(super) fn bytes(&self) -> usize {
        self.trackers.bytes() + self.nodes.bytes()
    }
}

impl Tracker {
    fn add(&mut self, frames: &[InputFrame], draw: Draw) {
        // Receivers may still show this sample, because all that follow can be too old.
        if let (None, Some(newest)) = (&self.drawn, self.newest) {
            self.enter(newest, draw);
        }
        for frame in frames {
            let pose = TrackerPose {
                sampled_at: frame.sampled_at,
                position: frame.position,
                orientation: frame.orientation,
            };
            self.enter(pose, draw);
            if self
                .newest
                .is_none_or(|newest| newest.sampled_at < pose.sampled_at)
            {
                self.newest = Some(pose);
            }
        }
    }

    fn enter(&mut self, pose: TrackerPose, draw: Draw) {
        let ticket = draw.ticket(pose.position, pose.orientation);
        if self.drawn.is_none_or(|(lowest, _)| ticket <= lowest) {
            self.drawn = Some((ticket, pose));
        }
    }

    /// Ends an interval, and returns its pose.
    fn take(&mut self) -> Affine3A {
        let drawn = self.drawn.take().map(|(_, pose)| pose);
        let pose = drawn.or(self.newest).unwrap_or_default();
        Affine3A::from_rotation_translation(pose.orientation, pose.position)
    }
}

impl<S: Default, const FULL_RATE: usize, const MAX: usize> Recorder<S, FULL_RATE, MAX> {
    /// Finds a slot for a node. A respawned avatar continues in the slots of the previous one, and
    /// no other slot is reused while it holds evidence.
    fn claim(&mut self, now: Micros, node: NodeId, name: &str, poses: Poses<'_>) -> Option<usize> {
        if now < self.search_at {
            return None;
        }
        let mut slot = Slot {
            node,
            name: ShortText::new(name),
            source: S::default(),
            since: now,
            active_at: now,
        };
        let (is_full, slots) = (self.slots.len() == MAX, &mut self.slots);
        let is_predecessor = |other: &Slot<S>| {
            now.since(other.active_at) > SAMPLE_INTERVAL
                && other.name == slot.name
                && poses.world.node(other.node).is_none()
        };
        let is_idle = |other: &Slot<S>| is_full && now.since(other.active_at) > EVIDENCE_SPAN;
        let predecessor = slots.iter().position(is_predecessor);
        if let Some(index) = predecessor.or_else(|| slots.iter().position(is_idle)) {
            slot.since = predecessor.map_or(now, |index| slots[index].since);
            slots[index] = slot;
            return Some(index);
        }
        if is_full {
            self.search_at = now + SAMPLE_INTERVAL;
            return None;
        }
        slots.push(slot);
        let capacity = match slots.len() {
            count if count <= FULL_RATE => count * ROUNDS_MAX,
            _ => FULL_RATE * ROUNDS_MAX + MAX,
        };
        self.samples
            .reserve_exact(capacity.saturating_sub(self.samples.len()));
        Some(slots.len() - 1)
    }

    fn sample(
        &mut self,
        now: Micros,
        poses: Poses<'_>,
        take: impl Fn(&Node, &mut S) -> (Micros, Affine3A),
    ) {
        let mut count = 0;
        for (index, slot) in self.slots.iter_mut().enumerate() {
            // What another player does with a node is no evidence against its former owner.
            let Some(node) = poses.streamed(slot.node) else {
                continue;
            };
            count += 1;
            if self.samples.len() == self.samples.capacity() {
                self.samples.pop_front();
            }
            let (at, pose) = take(node, &mut slot.source);
            let (_, rotation, position) = pose.to_scale_rotation_translation();
            let pose = PackedPose {
                position: position.into(),
                rotation: rotation
                    .to_array()
                    .map(|part| (part * f32::from(i8::MAX)).round() as i8),
            };
            self.samples.push_back(Sample {
                at,
                slot: index,
                pose,
            });
        }
        self.draw = self.draw.next(now);
        let interval = SAMPLE_INTERVAL.0 * count / FULL_RATE as u64;
        self.sample_at = now + SAMPLE_INTERVAL.max(Micros(interval));
    }

    fn tracks(&self, until: Micros) -> impl Iterator<Item = Track> {
        let mut tracks = Vec::from_iter(self.slots.iter().map(|slot| Track {
            name: slot.name.to_string(),
            samples: Vec::new(),
        }));
        for &Sample { at, slot, pose } in &self.samples {
            if let Some(offset) = evidence_offset(at, until)
                && self.slots[slot].since <= at
            {
                let time_ms = (offset.0 / 1_000) as u16;
                tracks[slot].samples.push(TrackSample { time_ms, pose });
            }
        }
        tracks.into_iter().filter(|track| !track.samples.is_empty())
    }

    fn bytes(&self) -> usize {
        size_of_val(&*self.slots) + self.samples.capacity() * size_of::<Sample>()
    }
}
