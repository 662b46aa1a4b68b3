//! Connects the steps of free bodies with the [`Arbiter`](crate::Arbiter).

use std::mem;

use synced_protocol::{
    attachment::Offset,
    contact::{ColliderKind, ContactClaim, ContactKind, Sighting},
    id::{NodeId, PlayerId},
    messaging::Recipients,
    mutation::{ParentRef, Transfer},
    services::ContactMessage,
    time::Micros,
    whereabouts::Round,
};

use super::{PhysicsPass, SensedBody, SweptCollision};
use crate::{
    arbitration,
    contacts::Contact,
    flight::Projectile,
    outcomes::Onset,
    ownership::Mover,
    scene::{Request, Scene},
    tick::{Outlook, Tick},
};

impl PhysicsPass {
    /// Also lists the colliders ahead for which their players decide.
    pub(super) fn look_ahead(
        &mut self,
        scene: &mut impl Scene,
        tick: &Tick,
        index: usize,
    ) -> Outlook {
        let SensedBody { id, is_fast, .. } = self.sensed[index];
        self.defenders.clear();
        let meeting = scene.arbiter().meetings().of(id).map(|meeting| {
            let shown_at = if meeting.leader == tick.me {
                tick.session_time
            } else {
                scene
                    .shown_at(id, meeting.leader, tick.now)
                    .since(tick.length)
            };
            (meeting, meeting.at.offset_from(shown_at) as f32 / 1e6)
        });
        let Some(shared) = is_fast.then(|| scene.body(id)).flatten() else {
            return Outlook {
                meeting,
                ..Outlook::default()
            };
        };
        let (object, owner) = (shared.engine.id(), shared.ownership.owner());
        let (lag, is_launching) = (shared.body.lag(), shared.body.is_launching(tick.now));
        let launch = is_launching.then(|| shared.body.course(tick, || shared.engine.gravity()));
        if let Some(lag) = lag {
            scene
                .arbiter()
                .find_defenders(object, tick.me, lag, &mut self.defenders);
        }
        Outlook {
            is_reserved: owner != PlayerId::SERVER
                && scene
                    .policy(id)
                    .is_some_and(|policy| policy.transfer != Transfer::Always),
            is_threat: scene.arbiter().is_threat(object),
            lead: launch.flatten().and_then(|course| {
                let arbiter = mem::take(scene.arbiter());
                let lead = arbiter.lead(object, course, lag.unwrap_or_default(), |mask, target| {
                    scene.has_wall(object, mask, course.position, target)
                });
                *scene.arbiter() = arbiter;
                lead
            }),
            meeting,
        }
    }

    /// Finds and announces the meetings of this player's bodies with those of others.
    pub(super) fn plan_meetings(&mut self, scene: &mut impl Scene, tick: &Tick) {
        self.projectiles.clear();
        let fast = self
            .sensed
            .iter()
            .filter(|body| body.is_fast && self.surroundings.allows_flights());
        self.projectiles.extend(fast.filter_map(|sensed| {
            let player = sensed.mover.player(tick.me);
            let delay = if player == tick.me {
                Micros::ZERO
            } else {
                tick.session_time
                    .since(scene.shown_at(sensed.id, player, tick.now))
            };
            let shared = scene.body(sensed.id)?;
            Some(Projectile {
                id: sensed.id,
                object: shared.engine.id(),
                player,
                course: shared.body.course(tick, || shared.engine.gravity())?,
                lag: shared.body.lag().unwrap_or(delay),
            })
        }));
        let mut meetings = mem::take(scene.arbiter().meetings());
        for (player, meeting) in meetings.plan(
            tick.me,
            tick.session_time,
            &self.projectiles,
            |id, other| {
                scene
                    .body(id)
                    .is_some_and(|shared| shared.engine.can_collide_with(other))
            },
        ) {
            // Servers do not filter messages by view.
            let to = if meeting.bodies.iter().all(|id| scene.is_public(*id)) {
                Recipients::Others
            } else {
                Recipients::One(player)
            };
            scene.arbiter().send(to, &ContactMessage::Meeting(meeting));
        }
        *scene.arbiter().meetings() = meetings;
    }

    /// Passes on the contacts with other players' things, which their movers do not report alone.
    pub(super) fn refer_contacts(&mut self, scene: &mut impl Scene) {
        for notice in self.outbox.deflections.drain(..) {
            let to = if scene.is_public(notice.node) {
                Recipients::Others
            } else {
                Recipients::One(notice.former)
            };
            scene
                .arbiter()
                .send(to, &ContactMessage::Deflection(notice));
        }
        for sensed in self
            .sensed
            .iter()
            .filter(|body| !body.contacts.is_empty() && self.onsets.contains_key(&body.id))
        {
            let Some(body) = scene.body(sensed.id).map(|shared| shared.engine.id()) else {
                continue;
            };
            for contact in &self.contacts[sensed.contacts.clone()] {
                if let Contact::Collision(other, _) | Contact::AreaEntry(other) = *contact
                    && scene.arbiter().take_contact(body, other)
                {
                    self.outbox.onsets.retain(|(id, onset)| match *onset {
                        Onset::Hit(object) | Onset::AreaEntry(object) => {
                            (*id, object) != (sensed.id, other)
                        }
                        Onset::Touch => true,
                    });
                }
            }
        }
    }

    /// Predicts the other contacts, and proposes those of the bodies that this player moves.
    pub(super) fn report(&mut self, scene: &mut impl Scene, tick: &Tick) {
        for (id, onset) in self.outbox.onsets.drain(..) {
            // A touch counts only if it wins the body, which another player may own.
            let is_own = scene
                .body(id)
                .is_some_and(|shared| shared.ownership.mover(tick.me) == Mover::Me);
            if let Some(claim) = describe(scene, tick, id, onset, &self.collisions)
                && scene.records().meet(&claim)
                && (is_own || claim.kind != ContactKind::Touch)
            {
                scene.arbiter().predict(&claim);
            }
        }
        for &id in self.ids.iter().filter(|id| self.onsets.contains_key(id)) {
            let course = scene
                .body(id)
                .map(|shared| (shared.ownership.mover(tick.me), shared.body.is_on_course()));
            if let Some((mover, is_on_course)) = course
                && !(mover == Mover::Me && scene.arbiter().is_undecided(id, tick.me))
                && let steps = scene.records().end_tick(id, tick, mover, is_on_course)
                && !steps.is_empty()
            {
                scene.send(Request::Report(steps));
            }
        }
    }
}

/// Describes a contact in a body's list. The body's position stands for the point of contact,
/// unless one of the `swept` collisions has that.
fn describe(
    scene: &mut impl Scene,
    tick: &Tick,
    id: NodeId,
    onset: Onset,
    swept: &[SweptCollision],
) -> Option<ContactClaim> {
    let shared = scene.body(id)?;
    let (state, mover) = (shared.engine.state(), shared.ownership.mover(tick.me));
    let (kind, object) = match onset {
        Onset::Touch => (ContactKind::Touch, None),
        Onset::Hit(object) => (ContactKind::Hit, Some(object)),
        Onset::AreaEntry(object) => (ContactKind::AreaEntry, Some(object)),
    };
    let (player, cause) = match (kind, mover.player(tick.me)) {
        (ContactKind::Touch, _) => (tick.me, tick.me),
        (_, player) => (player, scene.cause(id, player)),
    };
    let (at, position, rotation) = (tick.session_time, state.position, state.rotation);
    let name = object.and_then(|object| scene.path_of(object));
    let pose = object.and_then(|object| scene.pose_of(object));
    let swept = swept
        .iter()
        .find(|swept| (swept.node, Some(swept.other)) == (id, object));
    let mut claim = ContactClaim {
        kind,
        striker: Sighting {
            collider: ParentRef::at(id),
            kind: ColliderKind::Free,
            player,
            cause,
            at,
            pose: Offset { position, rotation },
        },
        target: Sighting::of_scenery(
            name.unwrap_or(ParentRef::at(NodeId::ROOT)),
            at,
            pose.unwrap_or_default().into(),
        ),
        position: swept.map_or(position, |swept| swept.position.into()),
        sticks: swept.is_some_and(|swept| swept.sticks),
        round: Round::default(),
    };
    claim.round = arbitration::round_of(scene, &claim);
    claim.is_well_formed().then_some(claim)
}
