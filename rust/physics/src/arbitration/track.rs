//! The recent poses of the colliders that players move, as this game has shown them.

use std::{
    collections::{BTreeMap, VecDeque},
    rc::Rc,
};

use glam::Vec3;
use synced_protocol::{
    contact::{ColliderKind, ContactClaim, Sighting},
    curve::rotation::angle_between,
    id::{NodeId, PlayerId},
    input::Pose,
    mutation::ParentRef,
    time::Micros,
};

use super::shape::{Shape, Sweep, between};
use crate::{
    engine::ObjectId,
    thresholds::{
        BOUNCE_STEPS, CASE_LIFETIME, CLAIM_ERROR_M, CLAIM_STEP_SHARE, CLAIM_TIME_ERROR,
        EVEN_STEP_SHARES, FREE_SWEEP_MAX_M, HELD_SWEEP_MAX_M, LEAP_GROWTH, LEAP_M, LONG_REACH_M,
        NEGLIGIBLE_M, REWIND_MAX, SAME_FRAME, STALL_MIN, STEADY_TIME, STEADY_TIME_MIN, SWEPT_M_S,
        UNSEEN_AIM_M_S, UNSEEN_DRIFT_M_S,
    },
};

/// What rarely changes about a collider.
#[derive(Debug, PartialEq)]
pub struct ColliderSpec {
    /// The path by which other games find it. The anchor is its nearest synced node.
    pub name: ParentRef,
    /// The collider in the engine.
    pub object: ObjectId,
    /// Its shape, with any scale applied.
    pub shape: Shape,
    /// Whether it only detects others.
    pub is_area: bool,
    /// `None` unless its node confirms contacts.
    pub favors: Option<Favored>,
    /// The bits of the layers in which it sticks, as a fast free body.
    pub stick_mask: u32,
}

/// Whose view decides a hit on a player.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Favored {
    /// A block or a dodge counts if the defender saw it in time.
    Defender,
    /// A hit counts if the attacker saw it.
    Attacker,
}

/// A collider in one tick.
#[derive(Debug, Clone, Copy)]
pub struct ColliderState {
    /// Its part in a contact.
    pub kind: ColliderKind,
    /// The player who moves it, or [`PlayerId::SERVER`].
    pub player: PlayerId,
    /// See [`Sighting::cause`].
    pub cause: PlayerId,
    /// The session time that this game shows of that player.
    pub at: Micros,
    /// The pose in shared space.
    pub pose: Pose,
    /// The bits of the layers that it is on. Zero while it is disabled.
    pub layer: u32,
    /// The bits of the layers that it detects. Zero while it is disabled.
    pub mask: u32,
}

#[derive(Debug)]
pub(super) struct Track {
    pub(super) spec: Rc<ColliderSpec>,
    /// The states with the session times of their ticks, oldest first. There are at least two.
    states: VecDeque<(Micros, ColliderState)>,
    /// Whether the last tick has lacked the collider.
    has_ended: bool,
}

/// The point of a track that is nearest to a sighting.
#[derive(Debug, Clone, Copy)]
pub(super) struct Located {
    /// The session time of the tick, and the time that it showed.
    pub(super) tick_at: Micros,
    pub(super) at: Micros,
    /// How far the sighting is beyond the tolerance. It is negative within it.
    pub(super) excess_m: f32,
    /// The way in that tick.
    pub(super) step_m: f32,
}

#[derive(Debug, Default)]
pub(super) struct Tracks(BTreeMap<ObjectId, Track>);

impl Tracks {
    /// The player whose view decides a hit on a player. `None` for other contacts.
    pub(super) fn judge_of(&self, claim: &ContactClaim) -> Option<PlayerId> {
        let defender = claim.defender()?;
        Some(if self.favors_attacker(claim) {
            claim.striker.player
        } else {
            defender
        })
    }

    /// A thing that no player moves has no view that could be favored.
    pub(super) fn favors_attacker(&self, claim: &ContactClaim) -> bool {
        let striker = &claim.striker;
        striker.player != PlayerId::SERVER
            && self
                .find(&striker.collider)
                .is_some_and(|track| track.spec.favors == Some(Favored::Attacker))
    }

    pub(super) fn observe(
        &mut self,
        now: Micros,
        spec: &Rc<ColliderSpec>,
        mut state: ColliderState,
    ) {
        // A body whose mover has left flies on, and counts as that player's until it is taken over.
        if (state.kind, state.player) == (ColliderKind::Free, PlayerId::SERVER) {
            let Some(track) = self.get(spec.object).filter(|track| !track.has_ended) else {
                return;
            };
            let last = track.latest();
            (state.player, state.cause) = (last.player, last.cause);
            state.at = last.at + now.since(track.observed_at());
        }
        let track = self.0.entry(spec.object).or_insert_with(|| Track {
            spec: Rc::clone(spec),
            states: [(now, state)].into(),
            has_ended: false,
        });
        track.spec.clone_from(spec);
        track.states.push_back((now, state));
        while track.states.len() > 2 && now.since(track.states[1].0) > CASE_LIFETIME {
            track.states.pop_front();
        }
    }

    pub(super) fn expire(&mut self, now: Micros) {
        self.0.retain(|_, track| {
            track.has_ended = track.observed_at() < now;
            now.since(track.observed_at()) < CASE_LIFETIME
        });
    }

    /// Replaces each claimed cause that this game has not seen.
    pub(super) fn attribute(&self, mut claim: ContactClaim) -> ContactClaim {
        for side in [&mut claim.striker, &mut claim.target] {
            let states = self
                .find(&side.collider)
                .into_iter()
                .flat_map(|track| &track.states);
            let mut causes = states
                .filter(|(_, state)| (state.kind, state.player) == (side.kind, side.player))
                .map(|(_, state)| state.cause);
            if !causes.clone().any(|cause| cause == side.cause) {
                side.cause = causes.next_back().unwrap_or(side.player);
            }
        }
        claim
    }

    pub(super) fn get(&self, object: ObjectId) -> Option<&Track> {
        self.0.get(&object)
    }

    pub(super) fn find(&self, name: &ParentRef) -> Option<&Track> {
        self.0
            .values()
            .filter(|track| track.spec.name == *name)
            .max_by_key(|track| track.observed_at())
    }

    pub(super) fn has_node(&self, node: NodeId) -> bool {
        self.0.values().any(|track| track.node() == node)
    }

    pub(super) fn of(&self, sides: [&Sighting; 2]) -> Option<[&Track; 2]> {
        Some([
            self.find(&sides[0].collider)?,
            self.find(&sides[1].collider)?,
        ])
    }

    /// The tracks that the tick at `now` has observed.
    pub(super) fn present(&self, now: Micros) -> impl Iterator<Item = &Track> {
        self.0
            .values()
            .filter(move |track| track.observed_at() == now)
    }
}

impl Track {
    pub(super) fn node(&self) -> NodeId {
        self.spec.name.anchor
    }

    pub(super) fn observed_at(&self) -> Micros {
        self.states[self.states.len() - 1].0
    }

    pub(super) fn latest(&self) -> &ColliderState {
        &self.states[self.states.len() - 1].1
    }

    pub(super) fn previous(&self) -> &ColliderState {
        &self.states[self.states.len() - 2].1
    }

    /// The motion of the last tick. A grab or a teleport touches nothing on its way.
    pub(super) fn sweep(&self) -> Sweep<'_> {
        let (from, to) = (self.previous(), self.latest());
        let earlier = self.states[self.states.len().saturating_sub(3)]
            .1
            .pose
            .position;
        let is_fast = to.kind == ColliderKind::Free
            || earlier.distance(from.pose.position) > HELD_SWEEP_MAX_M;
        let limit_m = if is_fast {
            FREE_SWEEP_MAX_M
        } else {
            HELD_SWEEP_MAX_M
        };
        let is_continuous =
            from.kind == to.kind && from.pose.position.distance(to.pose.position) < limit_m;
        Sweep {
            shape: &self.spec.shape,
            from: if is_continuous { from.pose } else { to.pose },
            to: to.pose,
        }
    }

    /// The way of a point of the collider in the last tick, both in the collider's frame. That
    /// frame turns with a swing, in which the way is then constant.
    pub(super) fn step_of(&self, point: Vec3) -> Vec3 {
        let mut ways = [Vec3::ZERO; 3];
        let steps = self
            .states
            .iter()
            .rev()
            .zip(self.states.iter().rev().skip(1));
        for (way, ((_, to), (_, from))) in ways.iter_mut().zip(steps) {
            let place = |pose: Pose| pose.position + pose.orientation * point;
            let frame = between(from.pose, to.pose, 0.5).orientation;
            *way = frame.inverse() * (place(to.pose) - place(from.pose));
        }
        let sweep = self.sweep();
        let is_teleported = sweep.from != self.previous().pose;
        let last = if is_teleported { Vec3::ZERO } else { ways[0] };
        ways.sort_by(|one, other| one.length_squared().total_cmp(&other.length_squared()));
        let (median, [least, most]) = (ways[1], EVEN_STEP_SHARES);
        let is_even = (least..most).contains(&(last.length() / median.length()));
        if is_even || median.length() < NEGLIGIBLE_M {
            last
        } else {
            median
        }
    }

    /// The velocity that the collider has kept recently, in m/s. `None` if the track is too short.
    pub(super) fn steady_velocity(&self) -> Option<Vec3> {
        let to = self.latest().at;
        let span = to.since(self.states[0].1.at).min(STEADY_TIME);
        if span < STEADY_TIME_MIN {
            return None;
        }
        let half = Micros(span.0 / 2);
        let [start, middle, end] =
            [span, half, Micros::ZERO].map(|ago| self.pose_at(to.since(ago)).position);
        // A dodge or a teleport does not last for both halves.
        let direction = (end - start).normalize_or_zero();
        let way_m = (middle - start)
            .dot(direction)
            .min((end - middle).dot(direction));
        Some(direction * way_m.max(0.0) / half.as_secs_f64() as f32)
    }

    /// Whether the collider would stick in a target that it meets at this speed.
    pub(super) fn sticks_in(&self, target: &Self, speed_m_s: f32) -> bool {
        self.spec.stick_mask & target.latest().layer != 0
            && self.collides_with(target)
            && speed_m_s >= SWEPT_M_S
    }

    /// Whether the collider is a free body whose course the target changes.
    pub(super) fn collides_with(&self, target: &Self) -> bool {
        self.latest().kind == ColliderKind::Free
            && self.latest().mask & target.latest().layer != 0
            && !(self.spec.is_area || target.spec.is_area)
    }

    /// The length of the last tick, in seconds.
    pub(super) fn step_s(&self) -> f32 {
        let before = self.states[self.states.len() - 2].0;
        self.observed_at().since(before).as_secs_f64() as f32
    }

    /// Describes the collider after a share of the last tick. A touch may have given it another
    /// player since.
    pub(super) fn sighting(&self, share: f32) -> Sighting {
        let (from, to, sweep) = (self.previous(), self.latest(), self.sweep());
        let step = if from.player == to.player {
            to.at.since(from.at)
        } else {
            Micros::ZERO
        };
        Sighting {
            collider: self.spec.name.clone(),
            kind: from.kind,
            player: from.player,
            cause: from.cause,
            at: from.at + Micros((step.0 as f32 * share) as u64),
            pose: between(sweep.from, sweep.to, share).into(),
        }
    }

    /// The pose at a shown time, or the nearest one that is known.
    pub(super) fn pose_at(&self, at: Micros) -> Pose {
        self.steps()
            .find(|(_, _, to)| to.at >= at)
            .map_or(self.latest().pose, |(_, from, to)| {
                between(
                    from.pose,
                    to.pose,
                    (at.since(from.at).0 as f32 / to.at.since(from.at).0.max(1) as f32).min(1.0),
                )
            })
    }

    /// Whether the collider has recently had the kind and the player of a sighting.
    pub(super) fn has_been(&self, seen: &Sighting) -> bool {
        self.states
            .iter()
            .any(|(_, state)| (state.kind, state.player) == (seen.kind, seen.player))
    }

    /// The distance between the oldest and the latest position.
    pub(super) fn way_m(&self) -> f32 {
        let oldest = self.states[0].1.pose.position;
        oldest.distance(self.latest().pose.position)
    }

    /// The states of this collider and another one, in each tick that has observed both.
    pub(super) fn beside<'a>(
        &'a self,
        other: &'a Self,
    ) -> impl Iterator<Item = [&'a ColliderState; 2]> {
        self.states.iter().filter_map(|(tick_at, state)| {
            let index = other.states.binary_search_by_key(tick_at, |(at, _)| *at);
            Some([state, &other.states[index.ok()?].1])
        })
    }

    /// The layers that the collider has recently been on, and those that it has detected.
    pub(super) fn recent_layers(&self) -> (u32, u32) {
        self.states
            .iter()
            .fold((0, 0), |(layer, mask), (_, state)| {
                (layer | state.layer, mask | state.mask)
            })
    }

    /// Finds a sighting within `window` of its time. Copies of a free body differ in time and spin.
    pub(super) fn locate(&self, seen: &Sighting, window: Micros) -> Option<Located> {
        let (window, lever_m) = if seen.kind == ColliderKind::Free {
            (REWIND_MAX, 0.0)
        } else {
            (window, self.spec.shape.reach_m().min(1.0))
        };
        let distance_m = |one: Pose, other: Pose| {
            one.position.distance(other.position)
                + lever_m * angle_between(one.orientation, other.orientation)
        };
        let (wanted, steps) = (
            Pose::from(seen.pose),
            self.steps()
                .filter(|(_, from, to)| to.at + window >= seen.at && from.at <= seen.at + window),
        );
        steps
            .map(|(tick_at, from, to)| {
                let [before, after] = [from, to].map(|state| distance_m(state.pose, wanted));
                let nearest = between(from.pose, to.pose, before / (before + after).max(1e-6));
                let step_m = distance_m(from.pose, to.pose).min(HELD_SWEEP_MAX_M);
                Located {
                    tick_at,
                    at: to.at,
                    excess_m: distance_m(nearest, wanted)
                        - CLAIM_ERROR_M
                        - CLAIM_STEP_SHARE * step_m,
                    step_m,
                }
            })
            .chain(self.locate_after_end(seen))
            .min_by(|one, other| one.excess_m.total_cmp(&other.excess_m))
    }

    /// Whether the collider starts from rest as no hand can, between two shown times. Its player's
    /// game has then had a long frame.
    pub(super) fn leaps(&self, from: Micros, to: Micros) -> bool {
        let way_m = |one: &ColliderState, next: &ColliderState| {
            one.pose.position.distance(next.pose.position)
        };
        let mut steps = self.steps().zip(self.steps().skip(1));
        steps.any(|((_, first, second), (_, _, third))| {
            third.at >= from
                && second.at <= to
                && way_m(second, third) > LEAP_M
                && way_m(second, third) > LEAP_GROWTH * way_m(first, second)
        })
    }

    /// How far the collider may have come unseen, in meters, if a stall of this game has skipped
    /// the time of a sighting. That is the way at the speed which it had before.
    pub(super) fn unseen_way_m(&self, seen: &Sighting) -> f32 {
        let ticks = self.states.iter().zip(self.states.iter().skip(1));
        let mut speed_m_s = 0.0;
        for ((before, from), (after, to)) in ticks {
            let (span, way_m) = (
                after.since(*before),
                from.pose.position.distance(to.pose.position),
            );
            let seconds = span.as_secs_f64() as f32;
            if span < STALL_MIN {
                if span > SAME_FRAME && way_m < FREE_SWEEP_MAX_M {
                    speed_m_s = way_m / seconds;
                }
            } else if (from.at..*after + CLAIM_TIME_ERROR).contains(&(seen.at + CLAIM_TIME_ERROR)) {
                return ((speed_m_s + UNSEEN_DRIFT_M_S) * seconds).min(LONG_REACH_M);
            }
        }
        0.0
    }

    /// Whether a free body's course led to a sighting at the collider of a `target` player. A copy
    /// turns as it reaches another game's bounce, so its track lacks the last steps to that place.
    pub(super) fn was_about_to_reach(&self, seen: &Sighting, target: PlayerId) -> bool {
        let steps = || {
            self.steps()
                .filter(|(_, from, to)| {
                    [from.kind, to.kind, seen.kind] == [ColliderKind::Free; 3]
                        && to.at.0.abs_diff(seen.at.0) < REWIND_MAX.0
                })
                .map(|(_, from, to)| (to.pose.position, to.pose.position - from.pose.position))
                .filter(|(_, way)| way.length() < FREE_SWEEP_MAX_M)
        };
        // A flight shortens the steps in which the copy loses time.
        let step_m = steps().map(|(_, way)| way.length()).fold(0.0, f32::max);
        // A third player's takeover ends the copy's lag, so it turns earlier.
        let is_taken = self.steps().any(|(_, from, to)| {
            from.player == seen.player && ![seen.player, target].contains(&to.player)
        });
        let reach_m = (BOUNCE_STEPS * step_m.min(HELD_SWEEP_MAX_M)).max(if is_taken {
            LONG_REACH_M
        } else {
            0.0
        });
        steps().any(|(end, way)| {
            let (rest, direction) = (
                Vec3::from(seen.pose.position) - end,
                way.normalize_or_zero(),
            );
            rest.distance(direction * rest.dot(direction).clamp(0.0, reach_m)) < CLAIM_ERROR_M
        })
    }

    /// Continues the course of a despawned collider. A despawn overtakes the stream, which is shown
    /// late, so the track lacks the collider's last moments.
    fn locate_after_end(&self, seen: &Sighting) -> Option<Located> {
        let (from, to) = (self.previous(), self.latest());
        let gap = Some(seen.at.since(to.at))
            .filter(|gap| self.has_ended && Micros::ZERO < *gap && *gap < REWIND_MAX)?;
        let step = to.pose.position - from.pose.position;
        let steps = gap.0 as f32 / to.at.since(from.at).0.max(1_000) as f32;
        let drift_m_s = if seen.kind == ColliderKind::Ray {
            UNSEEN_AIM_M_S
        } else {
            UNSEEN_DRIFT_M_S
        };
        let error_m = (to.pose.position + step * steps).distance(seen.pose.position.into());
        Some(Located {
            tick_at: self.observed_at(),
            at: seen.at,
            excess_m: error_m - CLAIM_ERROR_M - drift_m_s * gap.as_secs_f64() as f32,
            step_m: step.length().min(HELD_SWEEP_MAX_M),
        })
    }

    /// Each tick with its session time, and the states before and after it.
    pub(super) fn steps(&self) -> impl Iterator<Item = (Micros, &ColliderState, &ColliderState)> {
        self.states
            .iter()
            .zip(self.states.iter().skip(1))
            .map(|((_, from), (tick_at, to))| (*tick_at, from, to))
    }
}
