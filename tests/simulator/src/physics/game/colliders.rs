//! Shows the arbiter the balls, paddles and heads, as `rust/godot/src/features/contacts` does.

use std::rc::Rc;

use synced_physics::{
    Arbiter, ColliderSpec, ColliderState, Convex, EngineBody, Favored, ObjectId, Scene, Shape,
};
use synced_protocol::{
    contact::{self, ColliderKind, Witness},
    id::{NodeId, PlayerId},
    input::Pose,
    mutation::ParentRef,
    time::Micros,
};

use super::{ConfirmedContact, Game, HEAD};
use crate::{bug::InjectedBug, physics::engine::RADIUS_M};

const USUAL_FRAME_MAX: Micros = Micros::from_millis(30);

impl Game {
    pub(super) fn arbitrate(&mut self) {
        let now = self.session_time(self.now);
        let paddles = self.paddles.iter().map(|(&id, paddle)| {
            let owner = paddle.ownership.owner();
            (
                id,
                if id == NodeId::spawned(owner, HEAD) {
                    ColliderKind::Body
                } else {
                    ColliderKind::Held
                },
                owner,
                paddle.position,
            )
        });
        let balls = self.balls.iter().map(|(&id, ball)| {
            (
                id,
                if ball.sphere.is_frozen() {
                    ColliderKind::Held
                } else {
                    ColliderKind::Free
                },
                ball.ownership.mover(self.me).player(self.me),
                ball.sphere.position(),
            )
        });
        let favored = if self.bug == Some(InjectedBug::IgnoredDefense) {
            Favored::Attacker
        } else {
            Favored::Defender
        };
        let is_interrupted = |id: &NodeId| {
            let ball = self.balls.get(id);
            ball.is_some_and(|ball| ball.ownership.is_interrupted())
        };
        for (id, kind, player, position) in paddles
            .chain(balls)
            .filter(|(id, _, player, _)| *player != PlayerId::SERVER || is_interrupted(id))
        {
            let spec = ColliderSpec {
                name: ParentRef::at(id),
                object: ObjectId(id.0),
                shape: Shape::new(vec![Convex::sphere(RADIUS_M)]),
                is_area: false,
                favors: (kind != ColliderKind::Body).then_some(favored),
                stick_mask: 0,
            };
            let at = if player == self.me {
                now
            } else if kind == ColliderKind::Free {
                self.shown_at(id, player, self.now)
            } else {
                // The ticks after a long frame still show other players as that frame has.
                self.shown_at(id, player, self.now.min(self.played_at + USUAL_FRAME_MAX))
            };
            let cause = if kind == ColliderKind::Free {
                self.cause(id, player)
            } else {
                player
            };
            self.arbiter.observe(
                now,
                &Rc::new(spec),
                ColliderState {
                    kind,
                    player,
                    cause,
                    at,
                    pose: Pose {
                        position,
                        ..Pose::default()
                    },
                    layer: 1,
                    mask: 1,
                },
            );
        }
        Arbiter::run(self, now);
    }

    pub(super) fn confirm_contact(&mut self, confirmed: &contact::ConfirmedContact) {
        let (claim, reporter) = (&confirmed.contact.claim, confirmed.reporter);
        if !Arbiter::admit(self, confirmed) {
            return;
        }
        tracing::debug!(player = self.me.0, ?claim, "contact");
        let seen = match confirmed.contact.witness {
            Witness::Mover { seen } => seen,
            Witness::Referee { .. } => {
                self.verdicts.push((reporter, claim.clone()));
                self.log_index
            }
        };
        self.confirmed.push(ConfirmedContact {
            after: self.log_index,
            seen,
            ball: claim.striker.collider.anchor,
            reporter,
            cause: claim.striker.cause,
            contact: claim.into(),
        });
    }
}
