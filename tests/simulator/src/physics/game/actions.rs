//! What a game's script can do.

use glam::Vec3;
use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::{Lane, Mutation, OnOwnerLeft, Transfer},
    value::Value,
};
use synced_testbed::builders;

use super::{Game, POSITION};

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
        self.update_holders();
    }

    pub(in crate::physics) fn strike(&mut self, id: NodeId, velocity: Vec3) {
        self.balls
            .entry(id)
            .and_modify(|ball| ball.sphere.set_velocity(velocity));
    }

    pub(in crate::physics) fn leave(&mut self) {
        self.channel.leave();
        self.channel.flush();
    }
}
