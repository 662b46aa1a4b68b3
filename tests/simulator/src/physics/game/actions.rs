//! What a game's script can do.

use glam::Vec3;
use synced_physics::{BodyEvent, Command, EngineBody, Scene};
use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::{Lane, Mutation, OnOwnerLeft, Transfer},
    simulation::SimulationClaim,
    value::Value,
};
use synced_testbed::builders;

use super::{GRIP, Game, POSITION, Pending};

impl Game {
    pub(in crate::physics) fn spawn_paddle(&mut self, position: Vec3) {
        self.spawn(1, self.me, Lane::Live, position);
    }

    pub(in crate::physics) fn spawn_ball(&mut self, number: u32, position: Vec3) {
        self.spawn(2 + number, PlayerId::SERVER, Lane::Body, position);
    }

    fn spawn(&mut self, counter: u32, owner: PlayerId, lane: Lane, position: Vec3) {
        let mut spawn = builders::scene_instance(NodeId::spawned(self.me, counter), owner);
        spawn.properties = vec![builders::property(
            "position",
            lane,
            Value::Vector3(position.into()),
        )];
        spawn.policy.transfer = Transfer::WhenFree;
        spawn.policy.on_owner_left = if lane == Lane::Body {
            OnOwnerLeft::Release
        } else {
            OnOwnerLeft::Despawn
        };
        self.channel.propose(Mutation::Spawn(spawn));
    }

    /// Moves the paddle, and with it the held ball.
    pub(in crate::physics) fn move_paddle(&mut self, position: Vec3) {
        let id = NodeId::spawned(self.me, 1);
        let Some(paddle) = self.paddles.get_mut(&id) else {
            return;
        };
        paddle.position = position;
        self.channel
            .set_live(id, POSITION, self.now, Value::Vector3(position.into()));
        if let Some(id) = self.held
            && let Some(ball) = self.balls.get_mut(&id)
        {
            let carried = ball.sphere.position().move_towards(position + GRIP, 0.08);
            ball.sphere.move_to(carried);
            self.channel
                .set_live(id, POSITION, self.now, Value::Vector3(carried.into()));
        }
    }

    pub(in crate::physics) fn strike(&mut self, id: NodeId, velocity: Vec3) {
        self.balls
            .entry(id)
            .and_modify(|ball| ball.sphere.set_velocity(velocity));
    }

    pub(in crate::physics) const fn held(&self) -> Option<NodeId> {
        self.held
    }

    pub(in crate::physics) fn grab(&mut self, id: NodeId) {
        let at = self.session_time(self.now);
        let Some(ball) = self.balls.get_mut(&id) else {
            return;
        };
        let claim = SimulationClaim::Grab {
            time: ball.ownership.touch_time(at, self.log_index),
        };
        let steps = [
            builders::give(id, self.me),
            Mutation::Simulate {
                nodes: vec![id],
                claim,
            },
        ];
        let seq = self.channel.propose(builders::steps(steps));
        self.pending.insert(seq, Pending::Grab(id));
        ball.ownership.request(seq);
        ball.body.handle(BodyEvent::Requested);
        ball.body.thaw(&mut ball.sphere);
        ball.sphere.execute(Command::Freeze);
        (self.held, ball.stream) = (Some(id), None);
    }

    pub(in crate::physics) fn throw(&mut self, velocity: Vec3) {
        if let Some(id) = self.held.take()
            && let Some(ball) = self.balls.get_mut(&id)
        {
            ball.sphere.execute(Command::Thaw);
            ball.sphere.set_velocity(velocity);
            self.channel.propose(builders::give(id, PlayerId::SERVER));
        }
    }

    pub(in crate::physics) fn leave(&mut self) {
        self.channel.leave();
        self.channel.flush();
    }
}
