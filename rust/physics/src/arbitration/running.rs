//! The calls of an [`Arbiter`] that need its whole scene.

use std::mem;

use synced_client::event::MethodCall;
use synced_protocol::{
    contact::{ColliderKind, ContactClaim, ContactMessage, Sighting, Verdict},
    control,
    id::PlayerId,
    input::Pose,
    mutation::{Mutation, Receivers},
    time::Micros,
    value::Value,
};

use super::{
    Arbiter, Shot, messages, referee,
    shape::{Shape, Sweep, at_point},
    track::ColliderSpec,
};
use crate::{
    scene::{Request, Scene},
    thresholds::SAME_CONTACT,
};

impl Arbiter {
    /// Ends the tick at `now`. Returns this player's new contacts, which are not confirmed yet.
    pub fn run(scene: &mut impl Scene, now: Micros) -> Vec<ContactClaim> {
        let (mut this, me) = (mem::take(scene.arbiter()), scene.me());
        this.now = now;
        this.predicted
            .retain(|(_, at)| now.since(*at) < SAME_CONTACT);
        let mut seen = this.detection.run(&this.tracks, me, now);
        seen.retain(|claim| {
            this.restraints.begin(&this.tracks, claim, me, now);
            claim.sides().iter().any(|side| side.player == me) && {
                this.claim(scene, claim);
                !this.cases.expects_block(&this.tracks, claim) && this.predict(claim)
            }
        });
        this.restraints.advance(&this.tracks, &this.detection, now);
        for (claim, at) in this.cases.take_misses(&this.tracks, me, now) {
            this.outbox
                .add_for(scene, &claim, &ContactMessage::Miss(claim.clone(), at));
        }
        for claim in this.cases.take_referred(scene) {
            this.outbox
                .add_for(scene, &claim, &ContactMessage::Claim(claim.clone()));
        }
        for verdict in this.cases.decide(&this.tracks, scene, now) {
            let arguments = Vec::from_iter(
                control::encode(&verdict).map(|bytes| Value::PackedByteArray(bytes.into())),
            );
            scene.send(Request::Report(Mutation::Call {
                node: verdict.claim.striker.collider.anchor,
                method: Verdict::METHOD.to_owned(),
                arguments,
                receivers: Receivers::Everyone,
            }));
        }
        this.outbox
            .flush(|message| scene.send(Request::Notice(message)));
        this.tracks.expire(now);
        this.cases.expire(now, me, &mut this.unconfirmed_shots);
        *scene.arbiter() = this;
        seen
    }

    /// Casts and claims a shot. `shown` returns the pose at which this player sees a collider, or
    /// `None` if the ray ignores it. Returns `None` for a miss.
    pub fn shoot(
        scene: &mut impl Scene,
        shot: Shot,
        shown: impl Fn(&ColliderSpec) -> Option<Pose>,
    ) -> Option<ContactClaim> {
        let (mut this, point) = (mem::take(scene.arbiter()), Shape::point());
        let bullet = Sweep {
            shape: &point,
            from: at_point(shot.ray.pose.position.into()),
            to: at_point(shot.end),
        };
        let targets = this.tracks.present(this.now).filter(|track| {
            track.latest().layer & shot.mask != 0
                && (track.latest().player != shot.ray.player
                    || track.latest().kind == ColliderKind::Free)
        });
        let hits = targets.filter_map(|track| {
            let pose = shown(&track.spec)?;
            let share = bullet.first_touch(Sweep {
                shape: &track.spec.shape,
                from: pose,
                to: pose,
            })?;
            Some((
                share,
                Sighting {
                    pose: pose.into(),
                    ..track.sighting(1.0)
                },
            ))
        });
        let scenery = shot.scenery.map(|collider| {
            (
                1.0,
                Sighting {
                    collider,
                    kind: ColliderKind::Body,
                    player: PlayerId::SERVER,
                    at: shot.ray.at,
                    pose: bullet.to.into(),
                },
            )
        });
        let claim = hits
            .chain(scenery)
            .min_by(|one, other| one.0.total_cmp(&other.0))
            .map(|(share, target)| ContactClaim {
                striker: shot.ray,
                target,
                position: bullet.from.position.lerp(shot.end, share).into(),
            });
        if let Some(claim) = &claim
            && !this.claim(scene, claim)
        {
            this.unconfirmed_shots.push(claim.striker.collider.clone());
        }
        *scene.arbiter() = this;
        claim
    }

    /// Handles a call of [`Verdict::METHOD`]. Returns its verdict if the caller is the contact's
    /// referee at this position of the log.
    pub fn admit(scene: &mut impl Scene, call: &MethodCall) -> Option<Verdict> {
        let [Value::PackedByteArray(bytes)] = &call.arguments[..] else {
            return None;
        };
        let verdict = control::decode(bytes)
            .ok()
            .filter(|Verdict { claim, .. }| {
                referee::of(scene, claim) == Some(call.caller)
                    && claim.striker.collider.anchor == call.node
                    && messages::is_sound(claim)
            })?;
        let this = scene.arbiter();
        this.cases.close(&verdict.claim);
        this.restraints.confirm(&this.tracks, &verdict.claim);
        Some(verdict)
    }

    /// Returns `false` if the claim repeats a case, or exceeds the limit of cases.
    fn claim(&mut self, scene: &impl Scene, claim: &ContactClaim) -> bool {
        self.outbox
            .add_for(scene, claim, &ContactMessage::Claim(claim.clone()));
        if let Some(level) = referee::unopened_level(scene, claim) {
            self.unopened_level = Some(level);
            return true;
        }
        self.cases.report(claim, scene.me(), self.now)
    }

    /// Returns `false` if other colliders of the same nodes have just met.
    fn predict(&mut self, claim: &ContactClaim) -> bool {
        let nodes = claim.sides().map(|side| side.collider.anchor);
        let is_new = self.predicted.iter().all(|(other, _)| *other != nodes);
        self.predicted.extend(is_new.then_some((nodes, self.now)));
        is_new
    }
}
