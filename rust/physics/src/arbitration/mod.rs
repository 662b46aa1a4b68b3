//! One outcome for each contact between two players' things.
//!
//! ```text
//! each game:  track the colliders -> sweep them -> claim its own contacts
//! defender:   answers a claim with its own view
//! referee:    orders the claims, checks them against the tracks -> verdict in the log
//! deputy:     does the same, and proposes its verdict if it replaces a silent referee
//! ```
//! All times are session times.

mod cases;
mod collisions;
mod course;
mod deputy;
mod detection;
mod evidence;
mod gjk;
mod lead;
pub(crate) mod messages;
mod outbox;
mod predictions;
mod referee;
mod restraints;
mod running;
mod shape;
#[cfg(test)]
mod tests;
mod track;

use std::rc::Rc;

use glam::Vec3;
use synced_protocol::{
    contact::{ColliderKind, ContactClaim, Sighting},
    id::{NodeId, PlayerId},
    input::Pose,
    messaging::Recipients,
    mutation::ParentRef,
    services::ContactMessage,
    time::Micros,
    whereabouts::SceneKey,
};

use self::{
    cases::{Cases, Moment},
    deputy::{Deputy, Unanswered},
    detection::Detection,
    outbox::Outbox,
    predictions::Predictions,
    restraints::Restraints,
    track::{Track, Tracks},
};
pub(crate) use self::{collisions::Collision, referee::round_of};
pub use self::{
    predictions::Forecast,
    referee::{ContactNode, Jurisdiction},
    shape::{Convex, Shape},
    track::{ColliderSpec, ColliderState, Favored},
};
use crate::{
    engine::ObjectId,
    flight::Meetings,
    thresholds::{REACH_M, STALL_MIN},
};

/// One game's part in deciding contacts: as a player, and possibly as the referee.
///
/// After the scripts of a tick, [observe](Self::observe) each collider, and call [`Self::run`].
#[derive(Debug, Default)]
pub struct Arbiter {
    /// The time of the last tick.
    now: Micros,
    /// The last tick before this game's latest stall, and the first one after it.
    stall: (Micros, Micros),
    tracks: Tracks,
    detection: Detection,
    cases: Cases,
    deputy: Deputy,
    unanswered: Unanswered,
    restraints: Restraints,
    outbox: Outbox,
    predictions: Predictions,
    unconfirmed_shots: Vec<ParentRef>,
    unopened_level: Option<SceneKey>,
    meetings: Meetings,
}

/// An instant shot of this player.
#[derive(Debug)]
pub struct Shot {
    /// The ray as it is now.
    pub ray: Sighting,
    /// The bits of the layers that it hits.
    pub mask: u32,
    /// Where it ends in shared space, in meters.
    pub end: Vec3,
    /// What it meets there, among the colliders that are not [observed](Arbiter::observe).
    pub scenery: Option<ParentRef>,
}

impl Arbiter {
    /// Records a collider in the tick at `now`. A pose that is not finite is ignored. Pass a free
    /// body without a mover only while its simulation is interrupted.
    pub fn observe(&mut self, now: Micros, spec: &Rc<ColliderSpec>, state: ColliderState) {
        if state.pose.position.is_finite() {
            self.tracks.observe(now, spec, state);
        }
    }

    /// Returns the ray of a hit by this player whose case has ended without a verdict, or which
    /// exceeded the limit of cases.
    pub fn poll_unconfirmed_shot(&mut self) -> Option<ParentRef> {
        self.unconfirmed_shots.pop()
    }

    /// Returns the level of a contact that cannot count, because the room's game server has not
    /// opened it. The players who claim the contact learn this, and so does the game server.
    pub const fn poll_unopened_level(&mut self) -> Option<SceneKey> {
        self.unopened_level.take()
    }

    /// The held nodes that must be elsewhere in the next physics step, each with the motion in
    /// shared space that takes it there.
    pub fn displacements(&self) -> impl Iterator<Item = (NodeId, Pose)> {
        self.restraints.displacements(&self.tracks)
    }

    fn begin_tick(&mut self, now: Micros) {
        if now.since(self.now) >= STALL_MIN {
            self.stall = (self.now, now);
        }
        self.now = now;
    }

    /// The ticks after a stall run before the game has read what has arrived meanwhile.
    fn moment(&self, now: Micros) -> Moment {
        let (began_at, ended_at) = self.stall;
        let is_resuming = now.since(ended_at) < STALL_MIN;
        let heard_until = if is_resuming { began_at } else { now };
        Moment { now, heard_until }
    }

    /// Records a player's report at `now`. Returns whether it opens a case.
    fn report(
        &mut self,
        scene: &impl Jurisdiction,
        claim: &ContactClaim,
        reporter: PlayerId,
        now: Micros,
    ) -> bool {
        let heard_until = if reporter == scene.me() {
            now
        } else {
            self.moment(now).heard_until
        };
        let waited = now.since(heard_until.min(self.now));
        if referee::deputy(scene, claim) == Some(scene.me()) {
            self.deputy.cases().report(claim, reporter, now, waited);
        }
        self.cases.report(claim, reporter, now, waited)
    }

    /// Takes a runner's report of a hit on itself as mere consent. A runner is hit where the
    /// attacker sees it, because both views together would make a wider target.
    fn suspend(&mut self, claim: &ContactClaim) {
        self.cases.suspend(claim);
        self.deputy.cases().suspend(claim);
    }

    /// Whether a referee would decide a contact of a body with this collider, because the collider
    /// is not the mover's. The mover's own report then does not count.
    fn protects(&self, claim: &ContactClaim) -> bool {
        let target = self.tracks.find(&claim.target.collider).map(Track::latest);
        target.is_some_and(|target| {
            target.player != claim.striker.player
                && match target.kind {
                    ColliderKind::Body => true,
                    ColliderKind::Held => self.tracks.find(&claim.striker.collider).is_some(),
                    // The games disagree for a moment on who moves a free body.
                    ColliderKind::Free | ColliderKind::Ray => false,
                }
        })
    }

    /// Whether a referee decides a contact that this game has seen.
    #[must_use]
    pub fn is_refereed(&self, claim: &ContactClaim) -> bool {
        claim.striker.kind != ColliderKind::Free
            || claim.target.player != PlayerId::SERVER
            || self.protects(claim)
    }

    /// Whether this game has had a collider of a node within the last second.
    #[must_use]
    pub fn remembers(&self, node: NodeId) -> bool {
        self.tracks.has_node(node)
    }
}

// What the steps of free bodies need.
impl Arbiter {
    /// Records a contact that the engine reports. Returns whether a referee decides it.
    pub(crate) fn take_contact(&mut self, body: ObjectId, other: ObjectId) -> bool {
        let [Some(one), Some(other)] = [body, other].map(|object| {
            self.tracks
                .get(object)
                .filter(|track| track.observed_at() == self.now)
        }) else {
            return false;
        };
        let pair = [[one, other], [other, one]]
            .into_iter()
            .find(|[striker, target]| detection::strikes(striker, target, Track::latest));
        if let Some(pair) = pair.filter(|[striker, _]| striker.latest().kind == ColliderKind::Free)
        {
            self.detection
                .add_collision(pair.map(|track| track.spec.object));
        }
        pair.is_some()
    }

    /// Whether a body's later contacts must wait for a verdict. A stroke on an unowned body is
    /// confirmed as a touch already.
    pub(crate) fn is_undecided(&self, node: NodeId, me: PlayerId) -> bool {
        self.cases.is_undecided(node, self.now, |claim| {
            claim.striker.kind == ColliderKind::Free && claim.defender() != Some(me)
        })
    }

    /// Whether a body can hit that of a player who may dodge.
    pub(crate) fn is_threat(&self, body: ObjectId) -> bool {
        let striker = self
            .tracks
            .get(body)
            .filter(|track| track.spec.favors == Some(Favored::Defender));
        striker.is_some_and(|striker| {
            self.tracks.present(self.now).any(|target| {
                target.latest().kind == ColliderKind::Body
                    && detection::strikes(striker, target, Track::latest)
            })
        })
    }

    /// Appends the colliders near a flying body for which their players decide. A body part counts
    /// only if its player's answer arrives within the body's `lag`.
    pub(crate) fn find_defenders(
        &self,
        body: ObjectId,
        me: PlayerId,
        lag: Micros,
        out: &mut Vec<ObjectId>,
    ) {
        let Some(striker) = self
            .tracks
            .get(body)
            .filter(|track| track.spec.favors == Some(Favored::Defender))
        else {
            return;
        };
        let is_ahead = |target: &&Track| {
            let state = target.latest();
            let is_answered = match state.kind {
                ColliderKind::Body => state.at + lag >= self.now,
                kind => kind == ColliderKind::Held,
            };
            // The tracks are a step old, and the next step is yet to come.
            let way_m = 2.0 * (striker.sweep().way() - target.sweep().way()).length();
            is_answered
                && ![me, PlayerId::SERVER].contains(&state.player)
                && !target.spec.is_area
                && state.pose.position.distance(striker.latest().pose.position)
                    < target.spec.shape.reach_m() + striker.spec.shape.reach_m() + REACH_M + way_m
                && detection::strikes(striker, target, Track::latest)
        };
        out.extend(
            self.tracks
                .present(self.now)
                .filter(is_ahead)
                .map(|track| track.spec.object),
        );
    }

    /// Records a contact of a body's local copy that its mover decides.
    pub(crate) fn predict(&mut self, claim: &ContactClaim) {
        if !self.protects(claim) {
            self.predictions.predict(claim, self.now);
        }
    }

    pub(crate) const fn meetings(&mut self) -> &mut Meetings {
        &mut self.meetings
    }

    pub(crate) fn send(&mut self, to: Recipients, message: &ContactMessage) {
        self.outbox.add(to, message);
    }
}
