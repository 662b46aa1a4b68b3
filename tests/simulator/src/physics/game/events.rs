//! Applies the session's events, as `rust/godot/src/receive` does.

use synced_client::{
    event::SessionEvent,
    playout::{DelaySlew, Meaning, ValueStream},
};
use synced_physics::{
    Body, BodyConfig, BodyEvent, BodyMotion, Mode, Mover, NodeOwnership, ObjectId, Scene,
    receive_notice,
};
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    mutation::Lane,
    simulation::Simulator,
    time::Micros,
    value::Value,
};
use synced_scene::Game as _;

use super::{Ball, DRAWER, Game, POSITION, Paddle, Pending, position_in};
use crate::{bug::InjectedBug, physics::engine::Sphere};

const BALL: BodyConfig = BodyConfig {
    property: POSITION,
    is_vehicle: false,
    hides_latency: true,
    confirms_contacts: true,
};

impl Game {
    pub(super) fn receive(&mut self) {
        while let Some(event) = self.channel.next_event() {
            self.apply(&event);
            let changes_nodes = event.is_part_of_commit();
            self.tree.apply(event);
            if changes_nodes {
                self.follow_tree();
            }
        }
        self.tree.end_frame();
        self.activity.applied(self.now);
        while let Some(message) = self.channel.next_message() {
            receive_notice(
                self,
                message.from,
                message.channel.number,
                &message.bytes,
                self.now,
            );
        }
    }

    fn apply(&mut self, event: &SessionEvent) {
        match *event {
            SessionEvent::Joined(joined) => {
                (self.me, self.joined_at) = (joined.player, Some(joined.log_index))
            }
            SessionEvent::Clock(estimate) => {
                (self.clock_offset_us, self.round_trip) = (estimate.offset_us, estimate.round_trip)
            }
            SessionEvent::PlayerLeft(player) => self.activity.remove(player),
            SessionEvent::PlayoutDelay { player, delay } => {
                // The paddles are live values, and no trackers.
                let (now, delay) = (self.session_time(self.now), delay.values);
                self.delays
                    .entry(player)
                    .or_insert(DelaySlew::new(delay))
                    .aim(now, delay);
            }
            SessionEvent::PropertySet {
                node, ref value, ..
            } => self.set_confirmed(node, value),
            SessionEvent::OwnerChanged { node, to, .. } => {
                let Some(ball) = self.balls.get_mut(node) else {
                    return;
                };
                ball.ownership.set_owner(to);

                if ball.ownership.mover(self.me) != Mover::Me {
                    self.channel.forget_live(node);
                }
            }
            SessionEvent::AttachmentChanged(node, ref held) => {
                self.confirm_holder(node, held.as_deref())
            }
            SessionEvent::SimulatorChanged { node, to } => {
                let to = self.as_read(to);
                self.activity.record_activity(to.player, self.now);
                if let Some(ball) = self.balls.get_mut(node) {
                    ball.ownership.set_simulator(to);
                }
            }
            SessionEvent::LiveValue {
                node,
                stamp,
                ref value,
                ..
            } => self.set_live(node, stamp, value.clone()),
            SessionEvent::Contact(ref confirmed) => self.confirm_contact(confirmed),
            SessionEvent::CommitEnd(ref end) => {
                self.log_index = end.log_index;
                self.records.commit_ended(end.log_index);
                if let Some(seq) = end.own {
                    self.resolve(seq, Ok(()));
                }
            }
            SessionEvent::Rejected { seq, .. } => self.undo(seq),
            _ => {}
        }
    }

    fn as_read(&self, simulator: Simulator) -> Simulator {
        match (self.bug, simulator) {
            (Some(InjectedBug::LostInterruption), Simulator::INTERRUPTED) => Simulator::default(),
            _ => simulator,
        }
    }

    /// Gives each node that the tree has bound a ball or a paddle, until the session loses the
    /// node.
    fn follow_tree(&mut self) {
        let ids = self.balls.keys().chain(self.paddles.keys()).copied();
        for id in Vec::from_iter(ids.filter(|id| !self.tree.replicated().contains(*id))) {
            self.paddles.remove(&id);
            self.balls.remove(id);
        }
        let new = self.tree.bound().filter(|id| self.ownership(*id).is_none());
        Vec::from_iter(new).into_iter().for_each(|id| self.add(id));
    }

    fn add(&mut self, id: NodeId) {
        let Some(node) = self.tree.replicated().get(id) else {
            return;
        };
        let (simulator, held) = (self.as_read(node.simulator()), node.attachment().cloned());
        let Some(property) = node.spawn().properties.first() else {
            return;
        };
        let Some(position) = position_in(&property.value) else {
            return;
        };
        let ownership = NodeOwnership::new(node.owner(), simulator);
        if property.lane == Lane::Live {
            let stream = ValueStream::new(Meaning::default());
            self.paddles.insert(
                id,
                Paddle {
                    ownership,
                    position,
                    before: position,
                    stream,
                },
            );
            return;
        }
        let is_drawer = id.spawner().map(|player| NodeId::spawned(player, DRAWER)) == Some(id);
        let (mut body, sphere) = (
            Body::new(BALL, Mode::Asleep),
            Sphere::new(ObjectId(id.0), position, is_drawer),
        );
        if ownership.owner() != PlayerId::SERVER || simulator == Simulator::default() {
            body.handle(BodyEvent::Confirmed);
        } else if ownership.is_interrupted() {
            body.handle(BodyEvent::ArrivedInterrupted { at: self.now });
        }
        self.activity.record_activity(simulator.player, self.now);
        self.balls.insert(
            id,
            Ball {
                body,
                sphere,
                ownership,
                confirmed: position,
                holding: Default::default(),
                jump: Default::default(),
            },
        );
        self.confirm_holder(id, held.as_ref());
    }

    fn set_confirmed(&mut self, id: NodeId, value: &Value) {
        let now = self.session_time(self.now);
        let (Some(ball), Some(position)) = (self.balls.get_mut(id), position_in(value)) else {
            return;
        };
        ball.confirmed = position;
        if ball.holding.role.is_suspended() {
            return;
        }
        let is_own = self
            .pending
            .values()
            .any(|pending| *pending == Pending::Pose(id));
        if !ball.body.is_simulated() {
            if !ball.ownership.is_claimed_by(self.me) {
                ball.sphere.move_to(ball.confirmed);
            }
        } else if is_own {
            ball.body.handle(BodyEvent::OwnPoseConfirmed);
        } else if !ball.body.is_thrown(now) {
            ball.body.handle(BodyEvent::Confirmed);
        }
    }

    fn set_live(&mut self, id: NodeId, stamp: Micros, value: Value) {
        if let Some(paddle) = self.paddles.get_mut(&id) {
            paddle.stream.push(stamp, value);
            return;
        }
        let now = self.session_time(self.now);
        let Some(ball) = self
            .balls
            .get_mut(id)
            .filter(|ball| !ball.ownership.is_claimed_by(self.me))
        else {
            return;
        };
        let Value::Body(state) = value else {
            return;
        };
        if !ball.holding.state.streamed(stamp, now) || ball.ownership.announcer().is_some() {
            return;
        }
        let motion = BodyMotion::Simulated(state);
        let sender = ball.ownership.sender();
        ball.body.handle(BodyEvent::Received {
            sender,
            stamp,
            motion,
        });
        self.activity.record_activity(sender, self.now);
    }

    fn resolve(&mut self, seq: ClientSeq, answer: Result<(), PlayerId>) -> Option<Pending> {
        self.balls.activate_where(|ball| {
            let before = ball.ownership.mover(self.me);
            ball.ownership.resolve(seq);
            ball.holding.state.resolve(seq, answer);
            ball.ownership.mover(self.me) != before
        });
        self.pending.remove(&seq)
    }

    fn undo(&mut self, seq: ClientSeq) {
        match self.resolve(seq, Err(PlayerId::SERVER)) {
            Some(Pending::Pose(id)) => {
                if let Some(ball) = self.balls.get_mut(id) {
                    ball.body.handle(BodyEvent::RestRefused);
                }
            }
            Some(Pending::Grab(id)) => {
                let Some(ball) = self.balls.get_mut(id) else {
                    return;
                };
                self.channel.forget_live(id);
                ball.body
                    .let_go(ball.ownership.mover(self.me), &mut ball.sphere);
            }
            Some(Pending::CatchUp) | None => {}
        }
    }
}
