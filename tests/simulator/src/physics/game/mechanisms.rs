//! Lets hands pull a drawer, as `rust/godot/src/features/holding/mechanisms` does.

use glam::Vec3;
use synced_physics::{
    Arm, EngineBody, HandOver, HandTrack, Pull, Request, Role, Scene, Successor, Velocities,
};
use synced_protocol::{id::PlayerId, simulation::SimulationClaim};

use super::{Game, Mechanism, PullingHand, holding::pose_at, shown_at};
use crate::bug::InjectedBug;

const DRAWER_KG: f32 = 5.0;

impl Game {
    /// The players whose hands are on the drawer on this screen.
    pub(in crate::physics) fn pullers(&self) -> impl Iterator<Item = PlayerId> {
        self.mechanism.hands.iter().map(|hand| hand.player)
    }

    /// Follows the changes of holders. Runs in each tick, before the bodies' state machines.
    pub(super) fn update_mechanism(&mut self, is_behind: bool) {
        let was_behind = std::mem::replace(&mut self.mechanism.was_behind, is_behind);
        let is_doubtful = (is_behind || was_behind || self.mechanism.is_lost)
            && self.bug != Some(InjectedBug::TrustedHold);
        self.regroup(is_doubtful);
        self.mechanism.is_lost &= is_behind;
        let is_own = self.pullers().any(|player| player == self.me);
        let Some((id, hand_over)) = &mut self.mechanism.pulled else {
            return;
        };
        let id = *id;
        if is_own {
            // The extension claims the other parts of a mechanism here, and a drawer has none.
            hand_over.hold();
        }
        if self.mechanism.hands.is_empty() {
            if !is_behind {
                self.hand_over();
            }
        } else if let Some(ball) = self.balls.get_mut(id) {
            ball.body.begin_pull(&mut ball.sphere);
        }
    }

    /// Records the hands' poses, at the end of a frame.
    pub(super) fn record_hands(&mut self) {
        let frame = self
            .now
            .since(std::mem::replace(&mut self.mechanism.recorded_at, self.now));
        let now = self.session_now();
        let others = self.pullers().filter(|player| *player != self.me);
        let delay = others
            .map(|player| now.since(shown_at(&self.delays, player, now)))
            .max();
        let [seconds, delay_s] =
            [frame, delay.unwrap_or_default()].map(|time| time.as_secs_f64() as f32);
        for hand in &mut self.mechanism.hands {
            if let Some(paddle) = self.paddles.get(&hand.paddle) {
                hand.track
                    .record(pose_at(paddle.position), seconds, delay_s);
            }
        }
    }

    /// Gives the drawer the velocity that an engine finds for it and the pinned masses.
    pub(super) fn pull_drawer(&mut self) {
        let Mechanism { pulled, hands, .. } = &mut self.mechanism;
        let Some(ball) = pulled
            .filter(|_| !hands.is_empty())
            .and_then(|(id, _)| self.balls.visit().get_mut(&id))
        else {
            return;
        };
        let (arm, seconds) = (
            Arm::new(DRAWER_KG, DRAWER_KG, true),
            self.length.as_secs_f64() as f32,
        );
        let own = hands.iter().find(|hand| hand.player == self.me);
        let slack_m = own.map_or(0.0, |hand| hand.track.slack_m());
        let (position, velocities): (_, Velocities) =
            (ball.sphere.position(), ball.sphere.velocities());
        let pulls = Vec::from_iter(hands.iter_mut().map(|hand| Pull {
            arm,
            hand: hand.track.next_tick(seconds),
            grip: (pose_at(position - hand.offset), velocities),
            slack_m: if hand.player == self.me { 0.0 } else { slack_m },
        }));
        let change: Vec3 = Pull::solve(&pulls, seconds)
            .map(|change| change.linear)
            .sum();
        let share = arm.mass_kg / (arm.mass_kg * pulls.len() as f32 + DRAWER_KG);
        ball.sphere.set_velocity(velocities.linear + change * share);
    }

    fn regroup(&mut self, is_doubtful: bool) {
        let (mut found, now) = (Vec::new(), self.session_now());
        for (&id, ball) in self.balls.iter() {
            let held = ball.holding.state.shown();
            let held = held.filter(|_| matches!(ball.holding.role, Role::Pulled));
            for mount in held.into_iter().flat_map(|held| held.mounts()) {
                let paddle = mount.holder.anchor;
                let Some(position) = self.position(paddle) else {
                    continue;
                };
                self.mechanism
                    .pulled
                    .get_or_insert((id, HandOver::default()));
                found.push(PullingHand {
                    player: mount.player,
                    paddle,
                    offset: mount.offset.position.into(),
                    track: HandTrack::new(pose_at(position)),
                });
            }
        }
        let Some((_, hand_over)) = &mut self.mechanism.pulled else {
            return;
        };
        for hand in self.mechanism.hands.drain(..) {
            let is_same =
                |new: &&mut PullingHand| (new.player, new.offset) == (hand.player, hand.offset);
            match found.iter_mut().find(is_same) {
                Some(same) => *same = hand,
                None if hand.player == self.me => hand_over.release(now, is_doubtful),
                None => {
                    hand_over.see_release(hand.player, shown_at(&self.delays, hand.player, now))
                }
            }
        }
        self.mechanism.hands = found;
    }

    fn hand_over(&mut self) {
        let Some((id, hand_over)) = self.mechanism.pulled.take() else {
            return;
        };
        let is_superseded = || {
            let ball = self.balls.get(&id);
            ball.is_some_and(|ball| ball.body.is_superseded(ball.ownership.mover(self.me)))
        };
        if hand_over.successor(is_superseded) == Successor::Me {
            let since = self.log_index;
            self.send(Request::Claim(vec![id], SimulationClaim::Touch { since }));
        }
        if let Some(ball) = self.balls.get_mut(id) {
            let mover = ball.ownership.mover(self.me);
            ball.body.end_pull(mover, ball.ownership.is_interrupted());
            self.activity
                .record_activity(mover.player(self.me), self.now);
        }
    }
}
