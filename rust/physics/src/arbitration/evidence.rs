//! Compares what players claim with the trajectories that they have sent to the referee.

use glam::Vec3;
use synced_protocol::{
    contact::{ColliderKind, ContactClaim, Sighting},
    id::PlayerId,
    input::Pose,
    time::Micros,
};

use super::{
    referee::Jurisdiction,
    shape::{Sweep, at_point},
    track::{Track, Tracks},
};
use crate::thresholds::{
    BLOCK_TIME_MAX, CLAIM_ERROR_M, CLAIM_TIME_ERROR, CORE_SHARE, DODGE_TIME, LONG_REACH_M,
    PACE_SHARE, PARTING_M, PAUSE_SHARE, PREDICTION_ERROR_M, PREDICTION_TIME_MAX, REWIND_MAX,
    STRAIGHT_SHARE, UNNOTICED_M,
};

/// Whether both colliders were where a claim says, and touch there.
pub(super) fn supports(tracks: &Tracks, scene: &impl Jurisdiction, claim: &ContactClaim) -> bool {
    if claim.striker.at.0.abs_diff(claim.target.at.0) > REWIND_MAX.0 {
        return false;
    }
    let is_at_contact = |seen: &Sighting, window, allowance_m: f32| {
        let track = tracks
            .find(&seen.collider)
            .filter(|track| track.has_been(seen))?;
        let located = track.locate(seen, window)?;
        let allowance_m = allowance_m + track.unseen_way_m(seen);
        // The copies of a free body bounce at different points of a step.
        let drift_m = if seen.kind == ColliderKind::Free {
            located.step_m / 2.0 + PREDICTION_ERROR_M
        } else {
            0.0
        };
        ((located.excess_m < allowance_m + drift_m
            || track.was_about_to_reach(seen, claim.target.player))
            && track
                .spec
                .shape
                .distance_m(seen.pose.into(), claim.position.into())
                < CLAIM_ERROR_M / 4.0)
            .then_some(track)
    };
    let Some(striker) = is_at_contact(&claim.striker, CLAIM_TIME_ERROR, 0.0)
        .filter(|track| track.spec.favors.is_some())
    else {
        return false;
    };
    let can_meet = |target| layers_match(striker, target);
    if claim.striker.kind != ColliderKind::Ray {
        return is_at_contact(&claim.target, CLAIM_TIME_ERROR, 0.0).is_some_and(can_meet);
    }
    let is_scenery = claim.target.player == PlayerId::SERVER
        && !tracks.has_node(claim.target.collider.anchor)
        && scene.is_scenery(&claim.target.collider);
    (is_scenery
        || is_at_contact(&claim.target, PREDICTION_TIME_MAX, PREDICTION_ERROR_M)
            .is_some_and(can_meet))
        && !scene.has_wall(
            striker.spec.object,
            striker.latest().mask,
            claim.striker.pose.position.into(),
            Vec3::from(claim.position)
                .move_towards(claim.striker.pose.position.into(), CLAIM_ERROR_M),
        )
}

/// Whether both colliders have met on the referee's own screen, near the time and the place of a
/// claim. Each game shows a vehicle at another place, so the poses of its riders' claims fit no
/// track. This is too coarse for a contact that only one player reports.
pub(super) fn shows_meeting(tracks: &Tracks, claim: &ContactClaim) -> bool {
    let Some([striker, target]) = tracks.of(claim.sides()) else {
        return false;
    };
    let reach_m = striker.spec.shape.reach_m() + target.spec.shape.reach_m() + PARTING_M;
    let drift_m = target.spec.shape.reach_m() + target.way_m() + CLAIM_ERROR_M;
    striker.spec.favors.is_some()
        && striker.has_been(&claim.striker)
        && target.has_been(&claim.target)
        && layers_match(striker, target)
        && striker.beside(target).any(|[one, other]| {
            one.at.0.abs_diff(claim.time().0) < REWIND_MAX.0
                && other.pose.position.distance(claim.position.into()) < drift_m
                && one.pose.position.distance(other.pose.position) < reach_m
                && striker
                    .spec
                    .shape
                    .gap(one.pose, &target.spec.shape, other.pose)
                    .width_m
                    < PARTING_M
        })
}

fn layers_match(striker: &Track, target: &Track) -> bool {
    let [(layer, mask), other] = [striker, target].map(Track::recent_layers);
    // The referee disables the colliders of a player whom it has blocked.
    (layer & other.1) | (mask & other.0) != 0 || other == (0, 0)
}

/// Whether the striker went through the core of the target, although the defender reports a miss
/// at the time `seen_at`.
pub(super) fn refutes_miss(tracks: &Tracks, claim: &ContactClaim, seen_at: Micros) -> bool {
    let Some([striker, target]) = tracks.of(claim.sides()) else {
        return false;
    };
    // A body that the defender has caught or returned flew on only in other games.
    let start = striker
        .locate(&claim.striker, CLAIM_TIME_ERROR)
        .filter(|_| striker.latest().player != claim.target.player);
    let (core, step) = (
        target.spec.shape.scaled(CORE_SHARE),
        Micros(DODGE_TIME.0 / 4),
    );
    let hits = |from: Micros, seen_at: Micros| {
        (0..4).any(|index| {
            let sweep = |track: &Track, shape, start: Micros| {
                let start = start + Micros(step.0 * index);
                Sweep {
                    shape,
                    from: track.pose_at(start),
                    to: track.pose_at(start + step),
                }
            };
            sweep(striker, &striker.spec.shape, from)
                .first_touch(sweep(target, &core, seen_at))
                .is_some()
        })
    };
    start.is_some_and(|start| {
        [seen_at.since(step), seen_at, seen_at + step]
            .into_iter()
            .all(|at| hits(start.at, at))
    })
}

/// Whether a hit only continues a stroke that its target has blocked. Nothing stops a real hand.
pub(super) fn is_blocked(tracks: &Tracks, hit: &ContactClaim, block: &ContactClaim) -> bool {
    let [one, other] = block.sides();
    let (weapon, guard) = if one.collider.anchor == hit.striker.collider.anchor {
        (one, other)
    } else {
        (other, one)
    };
    let is_related = hit.target.kind == ColliderKind::Body
        && hit.defender() == Some(guard.player)
        && guard.kind == ColliderKind::Held
        && weapon.collider.anchor == hit.striker.collider.anchor
        && weapon.kind == hit.striker.kind
        && Vec3::from(hit.position).distance(block.position.into()) < LONG_REACH_M;
    if weapon.kind == ColliderKind::Free {
        return is_related && (block.time()..block.time() + BLOCK_TIME_MAX).contains(&hit.time());
    }
    let span = hit.striker.at.since(weapon.at);
    let Some(track) = tracks
        .find(&weapon.collider)
        .filter(|_| is_related && weapon.at <= hit.striker.at && span < BLOCK_TIME_MAX)
    else {
        return false;
    };
    // A riposte begins from rest, and a second stroke follows a pause or a turn.
    let edge = Pose::from(weapon.pose).inverse() * at_point(block.position.into());
    let place = |at| (track.pose_at(at) * edge).position;
    let path = [0, 1, 2, 3, 4].map(|index| place(weapon.at + Micros(span.0 * index / 4)));
    let steps_m = [0, 1, 2, 3].map(|index| path[index].distance(path[index + 1]));
    let way_m: f32 = steps_m.iter().sum();
    let lead_in_m =
        (path[0] - place(weapon.at.since(DODGE_TIME))).dot((path[4] - path[0]).normalize_or_zero());
    let was_striking =
        lead_in_m > UNNOTICED_M || track.leaps(weapon.at.since(DODGE_TIME), weapon.at);
    let has_paused = steps_m[..3]
        .iter()
        .any(|step_m| *step_m <= PAUSE_SHARE * way_m);
    // A long frame of the attacker looks like a pause, but the weapon then makes up for it.
    let keeps_pace = way_m * DODGE_TIME.0 as f32 > PACE_SHARE * lead_in_m * span.0 as f32
        || track.leaps(weapon.at.since(DODGE_TIME), hit.striker.at);
    let goes_on = path[0].distance(path[4]) > STRAIGHT_SHARE * way_m && (!has_paused || keeps_pace);
    way_m < CLAIM_ERROR_M || was_striking && (span < DODGE_TIME || goes_on)
}
