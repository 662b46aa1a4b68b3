//! What a game's script can do.

use glam::Vec3;
use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::{Access, Lane, Mutation, OnOwnerLeft, Transfer},
    value::Value,
};
use synced_testbed::builders;

use super::{DRAWER, Game, HAND, POSITION};

impl Game {
    pub(in crate::physics) fn spawn_paddle(&mut self, position: Vec3) {
        self.spawn(HAND, self.me, Lane::Live, position);
    }

    pub(in crate::physics) fn spawn_ball(&mut self, number: u32, position: Vec3) {
        self.spawn(2 + number, PlayerId::SERVER, Lane::Body, position);
    }

    pub(in crate::physics) fn spawn_drawer(&mut self, position: Vec3) {
        self.spawn(DRAWER, PlayerId::SERVER, Lane::Body, position);
    }

    pub(in crate::physics) fn spawn(
        &mut self,
        counter: u32,
        owner: PlayerId,
        lane: Lane,
        position: Vec3,
    ) {
        let mut spawn = builders::scene_instance(NodeId::spawned(self.me, counter), owner);
        spawn.properties = vec![builders::property(
            "position",
            lane,
            Value::Vector3(position.into()),
        )];
        spawn.policy.transfer = Transfer::WhenFree;
        spawn.policy.call = Access::Anyone;
        spawn.policy.on_owner_left = if lane == Lane::Body {
            OnOwnerLeft::Release
        } else {
            OnOwnerLeft::Despawn
        };
        self.channel.propose(Mutation::Spawn(spawn));
    }

    /// Moves the paddle, and with it the held ball.
    pub(in crate::physics) fn move_paddle(&mut self, position: Vec3) {
        self.move_node(HAND, position, position);
        self.update_holders();
    }

    /// Moves a paddle on this screen, and tells the others that it is at `sent`.
    pub(in crate::physics) fn move_node(&mut self, counter: u32, position: Vec3, sent: Vec3) {
        let id = NodeId::spawned(self.me, counter);
        let Some(paddle) = self.paddles.get_mut(&id) else {
            return;
        };
        paddle.position = position;
        self.channel
            .set_live(id, POSITION, self.now, Value::Vector3(sent.into()));
    }

    pub(in crate::physics) fn hold_back_notices(&mut self, holds: bool) {
        if holds {
            self.held_back.get_or_insert_default();
        } else {
            for message in self.held_back.take().into_iter().flatten() {
                self.channel.send_message(message);
            }
        }
    }

    pub(in crate::physics) fn propose(&mut self, step: Mutation) {
        self.channel.propose(step);
    }

    pub(in crate::physics) fn despawn(&mut self, node: NodeId) {
        self.channel.propose(builders::steps([
            builders::give(node, self.me),
            Mutation::Despawn { node },
        ]));
    }

    pub(in crate::physics) fn strike(&mut self, id: NodeId, velocity: Vec3) {
        // Nothing tells the addon of an impulse.
        self.balls
            .visit()
            .entry(id)
            .and_modify(|ball| ball.sphere.set_velocity(velocity));
    }

    /// Tells the session that the application is being suspended, or runs again.
    pub(in crate::physics) fn set_suspended(&mut self, is_suspended: bool) {
        self.channel.set_suspended(is_suspended);
        self.channel.flush();
    }

    pub(in crate::physics) fn leave(&mut self) {
        self.channel.leave();
        self.channel.flush();
    }
}
