//! One player's game, which takes the place of Godot and the extension around the shipped logic.

mod actions;
mod balls;
mod colliders;
mod events;
mod holding;
mod mechanisms;
mod scene;

use std::collections::BTreeMap;

use glam::Vec3;
use synced_client::{
    OutgoingMessage, SessionChannel,
    playout::{DelaySlew, ValueStream},
};
use synced_physics::{
    Arbiter, AttachmentState, Blend, Body, ContactRecords, Deferred, EngineBody, HandOver,
    HandTrack, Jurisdiction, Mode, Mover, NodeOwnership, ObjectId, PhysicsPass, Placement,
    ReportedContact, Role, Scene, SimulatorActivity,
};
use synced_protocol::{
    contact::ContactClaim,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId},
    time::Micros,
    value::{BodyState, Value},
};
use synced_testbed::builders;

use self::balls::Balls;
use super::engine::{Obstacle, Sphere};
use crate::{bug::InjectedBug, levels::TreeGame};

/// Where a ball is held, relative to the paddle. A dropped ball rolls off the paddle.
pub(super) const GRIP: Vec3 = Vec3::new(0.1, 0.3, 0.0);
/// The counters in the ids of a player's paddle, and of the second one that is its head in a duel.
pub(super) const HAND: u32 = 1;
pub(super) const HEAD: u32 = 2;
/// The counter in the id of the ball that is a drawer.
const DRAWER: u32 = 10_000;
/// Godot's default for the most ticks in a frame. It drops the rest of a longer frame.
const BURST_MAX: u64 = 8;
/// The only property of balls and paddles.
const POSITION: PropertyId = PropertyId(0);

pub(super) struct Game {
    channel: SessionChannel,
    bug: Option<InjectedBug>,
    /// The local time of this tick, and the length of a tick.
    now: Micros,
    length: Micros,
    /// The local time at which the other players' paddles were last moved.
    played_at: Micros,
    me: PlayerId,
    /// The players, the levels and the nodes. Each bound node has a ball or a paddle.
    tree: TreeGame,
    /// The log index at the join, and the present one.
    joined_at: Option<LogIndex>,
    log_index: LogIndex,
    clock_offset_us: i64,
    round_trip: Micros,
    delays: BTreeMap<PlayerId, DelaySlew>,
    pending: BTreeMap<ClientSeq, Pending>,
    balls: Balls<Ball>,
    paddles: BTreeMap<NodeId, Paddle>,
    mechanism: Mechanism,
    activity: SimulatorActivity,
    records: ContactRecords,
    arbiter: Arbiter,
    /// `Some` while a cheater delays its messages.
    held_back: Option<Vec<OutgoingMessage>>,
    confirmed: Vec<ConfirmedContact>,
    verdicts: Vec<(PlayerId, ContactClaim)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Pending {
    Pose(NodeId),
    Grab(NodeId),
    CatchUp,
}

struct Ball {
    body: Body,
    sphere: Sphere,
    ownership: NodeOwnership,
    confirmed: Vec3,
    holding: Holding,
    /// How far the logic has moved the ball in this tick, without drawing the way.
    jump: Vec3,
}

/// The state of the only drawer.
#[derive(Debug, Default)]
struct Mechanism {
    /// The drawer, from the first grab until its hand-over.
    pulled: Option<(NodeId, HandOver)>,
    hands: Vec<PullingHand>,
    /// Whether the log has taken the drawer from this player since the last tick.
    is_lost: bool,
    was_behind: bool,
    recorded_at: Micros,
}

#[derive(Debug)]
struct PullingHand {
    player: PlayerId,
    paddle: NodeId,
    /// Where the drawer is relative to the paddle, if the hand does not strain.
    offset: Vec3,
    track: HandTrack,
}

struct Paddle {
    ownership: NodeOwnership,
    /// The positions in this tick and in the last one.
    position: Vec3,
    before: Vec3,
    stream: ValueStream,
}

/// A ball as one screen shows it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Shown {
    pub(super) id: NodeId,
    pub(super) position: Vec3,
    pub(super) velocity: Vec3,
    pub(super) mode: Mode,
    pub(super) mover: Mover,
    pub(super) confirmed: Vec3,
    /// The player in whose hand the ball is on this screen, and in the game's copy of the log.
    pub(super) holders: [Option<PlayerId>; 2],
    /// Whether the ball is flying into the hand of a player who has caught it.
    pub(super) is_caught: bool,
    /// How late this screen plays the mover's stream.
    pub(super) delay: Micros,
    /// The movements of this tick that are not the engine's.
    pub(super) shift: Vec3,
    pub(super) jump: Vec3,
}

/// A signal that the extension would emit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ConfirmedContact {
    /// The last log entry before the report, and the last one that its sender had applied.
    pub(super) after: LogIndex,
    pub(super) seen: LogIndex,
    pub(super) ball: NodeId,
    pub(super) reporter: PlayerId,
    pub(super) cause: PlayerId,
    pub(super) contact: ReportedContact,
}

impl Game {
    pub(super) fn new(channel: SessionChannel, length: Micros, bug: Option<InjectedBug>) -> Self {
        Self {
            channel,
            bug,
            now: Micros::ZERO,
            length,
            played_at: Micros::ZERO,
            me: PlayerId::SERVER,
            tree: TreeGame::new(0, 0, None),
            joined_at: None,
            log_index: LogIndex::ZERO,
            clock_offset_us: 0,
            round_trip: Micros::ZERO,
            delays: BTreeMap::new(),
            pending: BTreeMap::new(),
            balls: Balls::new(),
            paddles: BTreeMap::new(),
            mechanism: Mechanism::default(),
            activity: SimulatorActivity::default(),
            records: ContactRecords::default(),
            arbiter: Arbiter::default(),
            held_back: None,
            confirmed: Vec::new(),
            verdicts: Vec::new(),
        }
    }

    /// Begins a frame at a local time, and returns the number of its ticks. As in Godot, each tick
    /// has a part before the game's scripts and one after them, and events wait for the last tick.
    pub(super) fn begin_frame(&mut self, now: Micros) -> u64 {
        let due = now.since(std::mem::replace(&mut self.now, now)).0 / self.length.0;
        self.joined_at.map_or(0, |_| due.clamp(1, BURST_MAX))
    }

    pub(super) fn before_scripts(&mut self, pass: &mut PhysicsPass) {
        let (mut deferred, now, length) = (Deferred::default(), self.now, self.length);
        if self.bug == Some(InjectedBug::UnnoticedStall) {
            pass.skip(now, length);
        }
        let is_late = pass.is_late(now);
        self.update_mechanism(is_late || self.is_behind());
        self.balls
            .activate_where(|ball| ball.sphere.take_notification());
        let is_swept = self.bug != Some(InjectedBug::UnsweptBat);
        let swept = if is_swept { length } else { Micros::ZERO };
        for collision in pass.collide(self, swept).to_vec() {
            let ball = self.balls.visit().entry(collision.node);
            ball.and_modify(|ball| {
                ball.sphere
                    .move_to(ball.sphere.position() + collision.offset.distance)
            });
        }
        pass.run(self, now, length, length, &[], &mut deferred);
        self.execute(&deferred);
        if is_late && self.bug == Some(InjectedBug::RewoundStall) {
            self.balls.visit().values_mut().for_each(Ball::rewind);
        }
        PhysicsPass::before_scripts(self);
    }

    pub(super) fn after_scripts(&mut self) {
        self.arbitrate();
        PhysicsPass::after_scripts(self, self.now);
        self.pull_drawer();
        self.step();
    }

    pub(super) fn end_frame(&mut self) {
        PhysicsPass::after_steps(self);
        self.receive();
        self.play_streams();
        self.update_holders();
        self.record_hands();
        self.channel.flush();
    }

    pub(super) const fn length(&self) -> Micros {
        self.length
    }

    pub(super) const fn joined_at(&self) -> Option<LogIndex> {
        self.joined_at
    }

    /// The number of balls that the next tick visits.
    pub(super) fn active_balls(&self) -> usize {
        self.balls.active().len()
    }

    pub(super) fn confirmed(&self) -> &[ConfirmedContact] {
        &self.confirmed
    }

    /// The accepted verdicts, with their referees.
    pub(super) fn verdicts(&self) -> &[(PlayerId, ContactClaim)] {
        &self.verdicts
    }

    pub(super) fn session_now(&self) -> Micros {
        self.session_time(self.now)
    }

    pub(super) fn rival(&self, counter: u32) -> Option<Vec3> {
        let mut others = self.players().filter(|player| *player != self.me);
        others.find_map(|player| self.position(NodeId::spawned(player, counter)))
    }

    /// The paddles of the other players.
    pub(super) fn rivals(&self) -> impl Iterator<Item = Vec3> {
        let others = self
            .paddles
            .values()
            .filter(|paddle| !paddle.ownership.is_owned_by(self.me));
        others.map(|paddle| paddle.position)
    }

    pub(super) fn balls(&self) -> impl Iterator<Item = Shown> {
        let now = self.session_now();
        self.balls.iter().map(move |(&id, ball)| Shown {
            id,
            position: ball.sphere.position(),
            velocity: ball.sphere.velocity(),
            mode: ball.sphere.mode(),
            mover: ball.ownership.mover(self.me),
            confirmed: ball.confirmed,
            holders: [
                ball.holding.state.shown().map(|held| held.mount.player),
                ball.holding.confirmed,
            ],
            is_caught: ball.body.is_caught(),
            delay: now.since(shown_at(&self.delays, ball.ownership.sender(), now)),
            shift: ball.sphere.shift(),
            jump: ball.jump,
        })
    }

    /// Logs the balls and their state machines, for `--log simulator::physics=trace`.
    pub(super) fn trace(&self, now: Micros) {
        for (ball, Ball { body, .. }) in self.balls().zip(self.balls.values()) {
            tracing::trace!(now = now.0, player = self.me.0, ?ball, ?body);
        }
    }

    fn execute(&mut self, deferred: &Deferred) {
        for (id, ball) in self.balls.visit() {
            let sphere = &mut ball.sphere;
            let before = sphere.position();
            for (_, offset) in deferred.jumps.iter().filter(|(jumper, _)| jumper == id) {
                sphere.move_to(before + offset.distance);
            }
            if deferred.misplaced.contains(id) || deferred.invalid.contains(id) {
                let confirmed = BodyState {
                    position: ball.confirmed.into(),
                    ..sphere.state()
                };
                match ball.body.place(&sphere.state(), &confirmed, self.length) {
                    Placement::Exact => sphere.sleep_at(ball.confirmed),
                    Placement::Glides(offset) => {
                        sphere.sleep_at(sphere.position() + offset.distance)
                    }
                    Placement::Later | Placement::Kept => {}
                }
            }
            ball.jump = sphere.position() - before;
        }
        deferred.rested.iter().for_each(|id| self.confirm_pose(*id));
    }

    pub(super) fn confirm_pose(&mut self, id: NodeId) {
        let position = Value::Vector3(self.balls[&id].sphere.position().into());
        let seq = self.channel.propose(builders::set(id, POSITION, position));
        self.pending.insert(seq, Pending::Pose(id));
    }

    fn step(&mut self) {
        let seconds = self.length.as_secs_f64() as f32;
        let paddles = self.paddles.iter_mut().map(|(id, paddle)| {
            let moved = paddle.position - std::mem::replace(&mut paddle.before, paddle.position);
            // A paddle that jumps, like a fast bat, arrives after the step and does not strike.
            let (position, velocity) = if moved.length() < 0.2 {
                (paddle.position, moved / seconds)
            } else {
                (paddle.position - moved, Vec3::ZERO)
            };
            Obstacle {
                id: ObjectId(id.0),
                position,
                velocity,
                firmness: 1.0,
            }
        });
        let spheres: Vec<_> = paddles
            .chain(self.balls.values().map(|ball| ball.sphere.as_obstacle()))
            .collect();
        self.balls
            .visit()
            .values_mut()
            .for_each(|ball| ball.sphere.step(seconds, &spheres));
    }

    fn play_streams(&mut self) {
        self.played_at = self.now;
        let now = self.session_time(self.now);
        let play = |stream: &mut ValueStream, ownership: &NodeOwnership| {
            position_in(&stream.play(shown_at(&self.delays, ownership.sender(), now))?)
        };
        for paddle in self.paddles.values_mut() {
            paddle.position =
                play(&mut paddle.stream, &paddle.ownership).unwrap_or(paddle.position);
        }
    }
}

impl Ball {
    fn rewind(&mut self) {
        self.jump += self.confirmed - self.sphere.position();
        self.sphere.move_to(self.confirmed);
    }
}

fn shown_at(
    delays: &BTreeMap<PlayerId, DelaySlew>,
    player: PlayerId,
    session_time: Micros,
) -> Micros {
    delays
        .get(&player)
        .map_or(session_time, |delay| delay.shown_at(session_time))
}

fn position_in(value: &Value) -> Option<Vec3> {
    match *value {
        Value::Vector3(position) => Some(position.into()),
        _ => None,
    }
}

#[derive(Debug, Default)]
struct Holding {
    state: AttachmentState,
    role: Role,
    /// The player whose hand the log has as the holder.
    confirmed: Option<PlayerId>,
    blend: Blend,
}
