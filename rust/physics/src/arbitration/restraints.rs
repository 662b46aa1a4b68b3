//! Makes the areas of this game agree with the verdicts, by displacing held things in physics
//! steps.
//!
//! A thing waits in front of another player's body until the hit is confirmed. A confirmed contact
//! that the engine has not seen, because it was late or fell between two steps, is shown to it.

use std::collections::{BTreeMap, VecDeque};

use synced_protocol::{
    contact::{ColliderKind, ContactClaim},
    id::{NodeId, PlayerId},
    input::Pose,
    time::Micros,
};

use super::{
    detection::{Detection, Pair},
    track::{Track, Tracks},
};
use crate::thresholds::{
    CLAIM_WAY_MAX, CONTACTS_MAX, DEFENSE_WAIT_MAX, PENETRATION_M, REPLAY_TICKS, SAME_CONTACT,
    TOUCH_M,
};

/// A verdict that takes longer is not expected any more.
const VERDICT_TIME_MAX: Micros = Micros(DEFENSE_WAIT_MAX.0 + 2 * CLAIM_WAY_MAX.0);

/// The first collider of a pair, at a pose in the frame of the second.
#[derive(Debug, Clone, Copy)]
struct Restraint {
    node: NodeId,
    pair: Pair,
    relative: Pose,
}

#[derive(Debug, Default)]
pub(super) struct Restraints {
    /// The things that wait, and since when.
    waiting: Vec<(Restraint, Micros)>,
    /// The contacts to show one after the other, each with its remaining ticks.
    replays: VecDeque<(Restraint, u8)>,
    /// When a step has last seen each pair overlap.
    overlaps: BTreeMap<Pair, Micros>,
}

impl Restraint {
    /// Keeps the colliders as in `poses`, but `gap_m` apart.
    fn new([own, other]: [&Track; 2], [mut pose, other_pose]: [Pose; 2], gap_m: f32) -> Self {
        let gap = own.spec.shape.gap(pose, &other.spec.shape, other_pose);
        pose.position += gap.normal * (gap.width_m - gap_m);
        Self {
            node: own.node(),
            pair: [own.spec.object, other.spec.object],
            relative: other_pose.inverse() * pose,
        }
    }
}

/// Returns the colliders of a contact between a held thing and an area.
fn concerned<'a>(tracks: &'a Tracks, claim: &ContactClaim) -> Option<[&'a Track; 2]> {
    tracks.of(claim.sides()).filter(|pair| {
        claim.striker.kind == ColliderKind::Held && pair.iter().any(|track| track.spec.is_area)
    })
}

impl Restraints {
    /// Handles a contact that this game has just seen.
    pub(super) fn begin(
        &mut self,
        tracks: &Tracks,
        claim: &ContactClaim,
        me: PlayerId,
        now: Micros,
    ) {
        let Some(pair @ [striker, _]) = concerned(tracks, claim) else {
            return;
        };
        if tracks.judge_of(claim).is_some_and(|judge| judge != me)
            && !self.is_waiting(striker.node())
        {
            self.waiting.push((
                Restraint::new(
                    pair,
                    claim.sides().map(|side| side.pose.into()),
                    2.0 * PENETRATION_M,
                ),
                now,
            ));
        }
    }

    /// Handles a verdict.
    pub(super) fn confirm(&mut self, tracks: &Tracks, claim: &ContactClaim) {
        let Some(mut pair) = concerned(tracks, claim) else {
            return;
        };
        let mut poses = claim.sides().map(|side| Pose::from(side.pose));
        let is_seen = self
            .overlaps
            .get(&pair.map(|track| track.spec.object))
            .is_some_and(|at| *at + SAME_CONTACT > claim.time());
        if claim.defender().is_some() {
            self.waiting
                .retain(|(restraint, _)| restraint.node != pair[0].node());
        } else if self.is_waiting(pair[1].node()) {
            pair.reverse();
            poses.reverse();
        }
        if !is_seen && self.replays.len() < CONTACTS_MAX {
            self.replays.push_back((
                Restraint::new(pair, poses, -PENETRATION_M / 2.0),
                REPLAY_TICKS + 1,
            ));
        }
    }

    pub(super) fn advance(&mut self, tracks: &Tracks, detection: &Detection, now: Micros) {
        let touching = || detection.touching(now);
        self.waiting.retain(|(restraint, since)| {
            now.since(*since) < VERDICT_TIME_MAX || touching().any(|pair| pair == restraint.pair)
        });
        if let Some((_, ticks)) = self.replays.front_mut() {
            *ticks -= 1;
        }
        self.replays.retain(|(_, ticks)| *ticks > 0);
        self.overlaps
            .retain(|_, at| now.since(*at) < VERDICT_TIME_MAX + SAME_CONTACT);
        for pair in touching() {
            if let [Some(own), Some(other)] = pair.map(|object| tracks.get(object))
                && !self.is_waiting(own.node())
                && !self.is_waiting(other.node())
                && own
                    .spec
                    .shape
                    .gap(own.latest().pose, &other.spec.shape, other.latest().pose)
                    .width_m
                    < TOUCH_M / 4.0
            {
                self.overlaps.insert(pair, now);
            }
        }
    }

    pub(super) fn displacements(&self, tracks: &Tracks) -> impl Iterator<Item = (NodeId, Pose)> {
        let replayed = self.replays.front().map(|(restraint, _)| restraint);
        let waiting = self
            .waiting
            .iter()
            .map(|(restraint, _)| restraint)
            .filter(move |restraint| replayed.is_none_or(|other| other.node != restraint.node));
        waiting.chain(replayed).filter_map(|restraint| {
            let [own, other] = restraint
                .pair
                .map(|object| tracks.get(object).map(Track::latest));
            Some((
                restraint.node,
                other?.pose * restraint.relative * own?.pose.inverse(),
            ))
        })
    }

    fn is_waiting(&self, node: NodeId) -> bool {
        self.waiting
            .iter()
            .any(|(restraint, _)| restraint.node == node)
    }
}
