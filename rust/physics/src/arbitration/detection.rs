//! Finds the contacts that begin in a tick, between the colliders of different players.

use std::collections::BTreeMap;

use glam::Vec3;
use synced_protocol::{
    contact::{ColliderKind, ContactClaim, ContactKind},
    id::PlayerId,
    time::Micros,
    whereabouts::Round,
};

use super::track::{ColliderState, Track, Tracks};
use crate::{
    engine::ObjectId,
    thresholds::{CONTACT_PAUSE, PARTING_M, SWEPT_PAIRS_MAX, TOUCH_M},
};

/// A striker and its target.
pub(super) type Pair = [ObjectId; 2];

#[derive(Debug, Default)]
pub(super) struct Detection {
    /// When each pair was last in contact.
    touching: BTreeMap<Pair, Micros>,
    /// What the engine has reported of free bodies. They may bounce off within one step.
    collided: Vec<Pair>,
    /// The free bodies whose collisions were swept in this tick, and the contacts among those.
    swept: Vec<ObjectId>,
    claims: Vec<(Pair, ContactClaim)>,
}

/// Whether the first collider would be the striker in a contact of the two, in a `state` of each.
pub(super) fn strikes(
    striker: &Track,
    target: &Track,
    state: fn(&Track) -> &ColliderState,
) -> bool {
    let (own, other) = (state(striker), state(target));
    let rank = |track: &Track| (state(track).kind, track.spec.favors.is_some(), track.node());
    // A player who has taken over another's flying body can still be hit by it.
    (own.player != other.player || other.kind != ColliderKind::Free && own.cause != other.player)
        && striker.spec.favors.is_some()
        && own.kind != ColliderKind::Ray
        && rank(striker) > rank(target)
        && (own.mask & other.layer) | (own.layer & other.mask) != 0
}

/// Whether this game's copy of a free body collides with a collider. Its player decides that.
pub(super) fn is_decided_here(striker: &Track, target: &Track, me: PlayerId) -> bool {
    let state = target.latest();
    state.kind != ColliderKind::Free
        && [me, PlayerId::SERVER].contains(&state.player)
        && striker.collides_with(target)
}

impl Detection {
    pub(super) fn add_collision(&mut self, pair: Pair) {
        self.collided.push(pair);
    }

    pub(super) fn add_swept(&mut self, body: ObjectId) {
        self.swept.push(body);
    }

    pub(super) fn add_claim(&mut self, pair: Pair, claim: ContactClaim) {
        self.claims.push((pair, claim));
    }

    /// The pairs that are in contact in the tick at `now`.
    pub(super) fn touching(&self, now: Micros) -> impl Iterator<Item = Pair> {
        self.touching
            .iter()
            .filter(move |(_, at)| **at == now)
            .map(|(pair, _)| *pair)
    }

    /// Returns the new contacts, earliest first and without their rounds. Between other players,
    /// only held things are swept.
    pub(super) fn run(&mut self, tracks: &Tracks, me: PlayerId, now: Micros) -> Vec<ContactClaim> {
        let mut found = Vec::new();
        for (pair, claim) in self.claims.drain(..) {
            found.extend(
                self.touching
                    .insert(pair, now)
                    .is_none()
                    .then_some((0.0, claim)),
            );
        }
        for striker in tracks
            .present(now)
            .filter(|track| track.spec.favors.is_some())
        {
            let is_watched =
                striker.previous().player == me || striker.latest().kind == ColliderKind::Held;
            let targets = tracks.present(now).filter(|target| {
                (is_watched || target.previous().player == me)
                    && strikes(striker, target, Track::previous)
                    && striker.sweep().is_near(target.sweep())
            });
            for target in targets.take(SWEPT_PAIRS_MAX) {
                if let Some(share) = self
                    .first_touch(striker, target, me)
                    .or_else(|| self.lasts(striker, target).then_some(1.0))
                    && self
                        .touching
                        .insert([striker.spec.object, target.spec.object], now)
                        .is_none()
                {
                    found.push((share, claim(striker, target, share)));
                }
            }
        }
        self.collided.clear();
        self.swept.clear();
        self.touching.retain(|_, at| now.since(*at) < CONTACT_PAUSE);
        found.sort_by(|one, other| one.0.total_cmp(&other.0));
        found.into_iter().map(|(_, claim)| claim).collect()
    }

    /// Whether a contact goes on across a small gap. Corrections make a resting body chatter.
    fn lasts(&self, striker: &Track, target: &Track) -> bool {
        self.touching
            .contains_key(&[striker.spec.object, target.spec.object])
            && striker
                .spec
                .shape
                .gap(
                    striker.latest().pose,
                    &target.spec.shape,
                    target.latest().pose,
                )
                .width_m
                < PARTING_M
    }

    fn first_touch(&self, striker: &Track, target: &Track, me: PlayerId) -> Option<f32> {
        // A free body has met a solid one only if it has reacted, which its collisions tell.
        let is_swept = if target.previous().kind == ColliderKind::Free {
            striker.spec.is_area || target.spec.is_area
        } else {
            !(self.swept.contains(&striker.spec.object) && is_decided_here(striker, target, me))
        };
        let has_collided = self
            .collided
            .contains(&[striker.spec.object, target.spec.object]);
        if !is_swept && !has_collided {
            return None;
        }
        striker
            .sweep()
            .first_touch(target.sweep())
            .or(has_collided.then_some(0.5))
    }
}

fn claim(striker: &Track, target: &Track, share: f32) -> ContactClaim {
    let [mut own, other] = [striker, target].map(|track| track.sighting(share));
    let gap = striker
        .spec
        .shape
        .gap(own.pose.into(), &target.spec.shape, other.pose.into());
    // A body that has bounced within the step was at its target then.
    own.pose.position =
        (Vec3::from(own.pose.position) + gap.normal * (gap.width_m - TOUCH_M).max(0.0)).into();
    let way = striker.sweep().way() - target.sweep().way();
    let is_entry =
        target.spec.is_area && (own.kind, other.player) == (ColliderKind::Free, PlayerId::SERVER);
    ContactClaim {
        kind: if is_entry {
            ContactKind::AreaEntry
        } else {
            ContactKind::Hit
        },
        striker: own,
        target: other,
        position: gap.position.into(),
        sticks: striker.sticks_in(target, way.length() / striker.step_s()),
        round: Round::default(),
    }
}
