//! The calls of an [`Arbiter`] that need its whole scene.

use std::mem;

use synced_protocol::{
    contact::{ColliderKind, ConfirmedContact, ContactClaim, ContactKind, Sighting, Witness},
    id::PlayerId,
    input::Pose,
    mutation::Mutation,
    services::ContactMessage,
    time::Micros,
    whereabouts::Round,
};

use super::{
    Arbiter, Forecast, Shot,
    course::Run,
    messages, referee,
    shape::{Shape, Sweep, at_point},
    track::ColliderSpec,
};
use crate::scene::{Request, Scene};

impl Arbiter {
    /// Ends the tick at `now`. Returns the contacts that this game has newly seen, and those of its
    /// predictions that have failed.
    pub fn run(scene: &mut impl Scene, now: Micros) -> Vec<(Forecast, ContactClaim)> {
        let (mut this, me) = (mem::take(scene.arbiter()), scene.me());
        this.begin_tick(now);
        for claim in &mut this.detection.run(&this.tracks, me, now) {
            claim.round = referee::round_of(scene, claim);
            this.restraints.begin(&this.tracks, claim, me, now);
            // Other games have decided the flight that a stall has delayed here.
            let is_stale = (claim.striker.kind, claim.striker.player) == (ColliderKind::Free, me)
                && scene.is_behind();
            if claim.sides().iter().any(|side| side.player == me) && !is_stale {
                this.claim(scene, claim);
                if !this.cases.expects_block(&this.tracks, claim) {
                    this.predictions.predict(claim, now);
                }
            }
        }
        this.restraints.advance(&this.tracks, &this.detection, now);
        this.cases.void_past_rounds(scene);
        for (claim, at) in this.cases.take_misses(&this.tracks, me, now) {
            this.deputy.cases().deny(&claim, at);
            this.outbox
                .add_for(scene, &claim, &ContactMessage::Miss(claim.clone(), at));
        }
        for claim in this.cases.take_referred(scene) {
            this.outbox
                .add_for(scene, &claim, &ContactMessage::Claim(claim.clone()));
        }
        this.decide(scene);
        this.outbox
            .flush(|message| scene.send(Request::Notice(message)));
        this.expire(scene);
        let news = this.take_news();
        *scene.arbiter() = this;
        news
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
            let wall = Sighting::of_scenery(collider, shot.ray.at, bullet.to.into());
            (1.0, wall)
        });
        let mut claim = hits
            .chain(scenery)
            .min_by(|one, other| one.0.total_cmp(&other.0))
            .map(|(share, target)| ContactClaim {
                kind: ContactKind::Shot,
                striker: shot.ray,
                target,
                position: bullet.from.position.lerp(shot.end, share).into(),
                sticks: false,
                round: Round::default(),
            });
        if let Some(claim) = &mut claim {
            claim.round = referee::round_of(scene, claim);
            this.predictions.predict(claim, claim.striker.at);
            if !this.claim(scene, claim) {
                this.unconfirmed_shots.push(claim.striker.collider.clone());
            }
        }
        *scene.arbiter() = this;
        claim
    }

    /// Returns the contacts that were predicted since the last tick, such as a shot's.
    pub fn take_news(&mut self) -> Vec<(Forecast, ContactClaim)> {
        self.predictions
            .take_news(self.now, |claim| self.unanswered.contains(claim))
    }

    /// Handles a contact of the log. Returns whether scripts must learn of it: its reporter is the
    /// player who decides it, it belongs to the present round, and it repeats no other.
    pub fn admit(scene: &mut impl Scene, confirmed: &ConfirmedContact) -> bool {
        let (claim, me) = (&confirmed.contact.claim, scene.me());
        let is_new = match confirmed.contact.witness {
            _ if scene.is_over(claim.round) => false,
            Witness::Mover { seen } => {
                let body = scene.contact_node(claim.striker.collider.anchor);
                let id = claim.target.collider.anchor;
                let target = scene.contact_node(id);
                // Each screen shows a grab at another time, so the log decides what is held.
                let is_protected = match target {
                    Some(target) if target.ownership.sender() == confirmed.reporter => false,
                    Some(target) if target.is_in_hand => true,
                    Some(target)
                        if target.ownership.owner() == PlayerId::SERVER
                            && scene.body(id).is_some() =>
                    {
                        false
                    }
                    _ => scene.arbiter().protects(claim),
                };
                body.is_some_and(|body| body.confirms_contacts == Some(true))
                    && scene.records().confirm(claim, seen, me)
                    && !is_protected
            }
            Witness::Referee { is_repetition } => {
                let is_valid = referee::of(scene, claim) == Some(confirmed.reporter)
                    && messages::is_sound(claim);
                if is_valid {
                    let is_deputy = referee::deputy(scene, claim) == Some(me);
                    let this = scene.arbiter();
                    this.cases.close(claim);
                    this.unanswered.confirm(claim);
                    if is_deputy {
                        this.deputy.close(claim, this.now);
                    }
                    this.restraints.confirm(&this.tracks, claim);
                    if scene.is_behind()
                        && let Some(shared) = scene.body(claim.striker.collider.anchor)
                    {
                        let place = claim.striker.pose.position.into();
                        shared.body.stop_before(place, shared.engine);
                    }
                }
                is_valid && !is_repetition
            }
        };
        if is_new {
            let this = scene.arbiter();
            let is_own = matches!(confirmed.contact.witness, Witness::Referee { .. })
                && claim.sides().iter().any(|side| side.player == me);
            this.predictions.confirm(claim, is_own, this.now);
        }
        is_new
    }

    /// Returns `false` if the claim repeats a case, or exceeds the limit of cases.
    fn claim(&mut self, scene: &impl Scene, claim: &ContactClaim) -> bool {
        let is_fleeing =
            claim.target.player == scene.me() && Run::of(&self.tracks, claim).is_some();
        let message = if is_fleeing {
            ContactMessage::Consent
        } else {
            ContactMessage::Claim
        };
        self.outbox.add_for(scene, claim, &message(claim.clone()));
        if let Some(level) = referee::unopened_level(scene, claim) {
            self.unopened_level = Some(level);
            return true;
        }
        let opens = self.report(scene, claim, scene.me(), self.now);
        if is_fleeing {
            self.suspend(claim);
        }
        let is_guest = referee::of(scene, claim) != Some(scene.me());
        if self.cases.is_pending(claim) && is_guest && referee::deputy(scene, claim).is_some() {
            self.unanswered.add(scene, claim, self.now);
        }
        opens
    }

    /// Proposes this game's verdicts, and tells the deputy and the players of its refusals.
    fn decide(&mut self, scene: &mut impl Scene) {
        let (me, now, time) = (Some(scene.me()), self.now, self.moment(self.now));
        let kept = self.deputy.run(&mut self.cases, &self.tracks, scene, time);
        let is_referee = |claim: &ContactClaim| referee::of(scene, claim) == me;
        let decided = self.cases.decide(&self.tracks, scene, time, is_referee);
        for claim in decided.refused {
            if referee::deputy(scene, &claim).is_some() {
                self.outbox
                    .add_for(scene, &claim, &ContactMessage::Miss(claim.clone(), now));
            }
        }
        for verdict in kept.into_iter().chain(decided.verdicts) {
            scene.send(Request::Report(vec![Mutation::Contact(Box::new(verdict))]));
        }
    }

    fn expire(&mut self, scene: &impl Scene) {
        let mut fail = |claim: ContactClaim| {
            let is_shot = claim.striker.kind == ColliderKind::Ray;
            self.unconfirmed_shots
                .extend(is_shot.then_some(claim.striker.collider));
        };
        self.tracks.expire(self.now);
        self.cases.expire(self.now, scene.me(), |claim| {
            if !self.unanswered.outlasts_case(&claim) {
                fail(claim);
            }
        });
        self.unanswered.expire(scene, self.now, fail);
    }
}
