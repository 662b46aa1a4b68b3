//! Puts balls into hands and takes them out, as `rust/godot/src/features/holding` does.

use glam::Vec3;
use synced_physics::{Blend, BodyEvent, Command, EngineBody, Mover, Role, Scene};
use synced_protocol::{
    attachment::{Attachment, Coupling, HolderKind, Mount},
    id::{NodeId, PlayerId},
    input::Pose,
    mutation::Mutation,
    simulation::SimulationClaim,
    time::Micros,
};
use synced_testbed::builders;

use super::{Ball, GRIP, Game, HAND, Holding, Pending, shown_at};

impl Game {
    /// The ball that this player holds.
    pub(in crate::physics) fn held(&self) -> Option<NodeId> {
        self.balls
            .iter()
            .find_map(|(id, ball)| ball.holding.state.is_borrowed().and(Some(*id)))
    }

    pub(in crate::physics) fn grab(&mut self, id: NodeId) {
        let (since, hand) = (self.session_time(self.now), NodeId::spawned(self.me, HAND));
        let paddle = self.position(hand).unwrap_or_default();
        let Some(ball) = self.balls.get_mut(id) else {
            return;
        };
        let is_drawer = ball.sphere.is_on_rail();
        let (coupling, offset) = if is_drawer {
            (Coupling::Pulled, ball.sphere.position() - paddle)
        } else {
            (Coupling::Rigid, GRIP)
        };
        let attachment = Attachment {
            is_shared: is_drawer,
            ..Attachment::new(Mount {
                offset: pose_at(offset).into(),
                since,
                coupling,
                ..Mount::new(builders::under(hand), HolderKind::Hand, self.me)
            })
        };
        ball.holding.state.attach(attachment, is_drawer, true);
        self.update_holder(id);
        let Some(ball) = self.balls.get_mut(id) else {
            return;
        };
        ball.body.handle(BodyEvent::Requested);
        let claim = SimulationClaim::Grab {
            time: ball.ownership.touch_time(since, self.log_index),
        };
        self.send_request(
            id,
            Some(Mutation::Simulate {
                nodes: vec![id],
                claim,
            }),
        );
    }

    pub(in crate::physics) fn throw(&mut self, velocity: Vec3) {
        let Some(id) = self.held() else {
            return;
        };
        let Some(ball) = self.balls.get_mut(id) else {
            return;
        };
        ball.holding.state.let_go(true);
        self.update_holder(id);
        let Some(ball) = self.balls.get_mut(id) else {
            return;
        };
        if ball.holding.state.shown().is_none() {
            ball.sphere.set_velocity(velocity);
        }
        self.send_request(id, None);
    }

    /// Opens the hand, and leaves the held body its velocity.
    pub(in crate::physics) fn let_go(&mut self) {
        if let Some(ball) = self.held().and_then(|id| self.balls.get_mut(id)) {
            ball.holding.state.let_go(true);
            self.update_holders();
        }
    }

    pub(super) fn confirm_holder(&mut self, id: NodeId, attachment: Option<&Attachment>) {
        let at = self.session_time(self.now) - Micros(self.round_trip.0 / 2);
        let Some(Ball { holding, .. }) = self.balls.get_mut(id) else {
            return;
        };
        holding.confirmed = attachment.map(|held| held.mount.player);
        holding.state.confirm(attachment.cloned(), at);
    }

    /// Applies the changes that are due, and moves the held balls to their hands.
    pub(super) fn update_holders(&mut self) {
        for id in Vec::from_iter(self.balls.keys().copied()) {
            self.update_holder(id);
            self.send_request(id, None);
        }
    }

    fn update_holder(&mut self, id: NodeId) {
        let (me, now) = (self.me, self.session_time(self.now));
        let in_hand = |held: &Attachment| {
            if held.mount.is_pulled() {
                return None;
            }
            Some(
                pose_at(self.paddles.get(&held.mount.holder.anchor)?.position)
                    * held.mount.offset.into(),
            )
        };
        let Some(ball) = self.balls.visit().get_mut(&id) else {
            return;
        };
        let state = &mut ball.holding.state;
        if state.upcoming().is_some_and(|held| held.mount.is_pulled()) {
            ball.body.handle(BodyEvent::Jointed);
        }
        let is_flying = state.upcoming().is_some_and(|held| {
            in_hand(held).is_some_and(|pose| {
                ball.body
                    .approach(held.mount.player, held.mount.since, pose.position)
            })
        });
        let (was_pending, was_in_hand) = (state.is_pending(), state.is_in_hand());
        let has_changed = state.advance(me, ball.ownership.owner(), is_flying, |player, at| {
            shown_at(&self.delays, player, now) >= at
        });
        self.mechanism.is_lost |= was_in_hand && !state.is_in_hand();
        while state.poll().is_some() {}
        let target = state.shown().and_then(in_hand);
        if has_changed {
            ball.change_role(me, was_pending);
            ball.holding.blend = target.map_or_else(Blend::default, |to| {
                Blend::new(pose_at(ball.sphere.position()), to, self.now)
            });
        }
        if ball.holding.role.is_placed() && !ball.sphere.is_frozen() {
            ball.sphere.execute(Command::Freeze);
        }
        if ball.holding.role.is_seated() {
            ball.body.handle(BodyEvent::Seated);
        }
        if let Some(target) = target {
            ball.sphere
                .move_to(ball.holding.blend.apply(target, self.now).position);
        }
        if has_changed {
            self.balls.set_active(id, true);
        }
    }

    fn send_request(&mut self, id: NodeId, claim: Option<Mutation>) {
        let Some(ball) = self.balls.visit().get_mut(&id) else {
            return;
        };
        let Some(mut outgoing) = ball.holding.state.outgoing(id, self.me) else {
            return;
        };
        outgoing
            .transaction
            .steps
            .extend(claim.filter(|_| outgoing.takes));
        let seq = self.channel.propose(outgoing.transaction);
        ball.holding.state.sent(seq);
        if outgoing.takes {
            self.pending.insert(seq, Pending::Grab(id));
            ball.ownership.request(seq);
            self.balls.set_active(id, true);
        }
        if outgoing.releases {
            self.channel.propose(builders::give(id, PlayerId::SERVER));
        }
    }
}

impl Ball {
    /// `is_own` tells whether this player has asked for the change.
    fn change_role(&mut self, me: PlayerId, is_own: bool) {
        let Holding { state, role, .. } = &mut self.holding;
        let before = std::mem::replace(
            role,
            state
                .shown()
                .map_or_else(Role::default, |held| Role::of(held, me)),
        );
        let (mover, is_freed) = (
            self.ownership.mover(me),
            before.is_placed() && !role.is_placed(),
        );
        if is_freed {
            self.sphere.execute(Command::Thaw);
        }
        self.body
            .change_role([&before, role], state.is_pending(), mover, &mut self.sphere);
        if is_freed && !is_own && mover == Mover::Nobody && !self.ownership.is_interrupted() {
            self.body.handle(BodyEvent::Confirmed);
        }
    }
}

pub(super) fn pose_at(position: Vec3) -> Pose {
    Pose {
        position,
        ..Pose::default()
    }
}
