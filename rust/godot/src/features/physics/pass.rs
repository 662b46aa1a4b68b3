//! Simulates, streams and corrects the shared bodies, in each physics tick.

use std::collections::BTreeSet;

use glam::Vec3;
use synced_client::physics::{BodyOffset, SendQueue, TickClock, takes_over};
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    mutation::Mutation,
    simulation::SimulationClaim,
    time::Micros,
    value::{BodyState, Value},
};
use synced_transport::clock;

use super::{
    anchors::Anchors,
    body_list::BodyList,
    edge::{self, Remedy},
    notices, rest,
    stall::{self, StallDetector},
    touch::TouchDetector,
};
use crate::{
    engine::{
        raw::tick_length,
        rigid_body::RigidBody,
        space::root::{self, RootPose},
    },
    scene::report,
    state::{
        BodyRole, BodyUpdate, NodeError, OptimisticChange, Proposal, SceneNode, SessionHandle,
        SessionState, SharedBody, Surroundings, SyncedProperty, Tick,
    },
};

/// The interval at which resting bodies are forced to sleep. Physics keeps some of them awake, such
/// as a vehicle on its suspension.
const SLEEP_INTERVAL: Micros = Micros::from_secs(1);

/// A script's stroke within this many meters of this player is its touch. A more distant one may
/// happen on every machine, and must first be compared with the stream.
const STROKE_REACH_M: f32 = 1.0;
const BAT_REACH_M: f32 = 2.0;
/// An impact within this time of taking a body over belongs to the same stroke.
const STROKE_TIME: Micros = Micros::from_millis(100);

/// The physics pass and its reusable buffers.
#[derive(Debug, Default)]
pub(crate) struct PhysicsPass {
    /// The local time at which resting bodies are next put to sleep.
    sleep_at: Micros,
    clock: TickClock,
    stalls: StallDetector,
    bodies: BodyList,
    touch: TouchDetector,
    anchors: Anchors,
    surroundings: Surroundings,
    /// This player's moving bodies, each with its live property.
    moving: SendQueue<(NodeId, PropertyId)>,
    /// Bodies that this player starts to simulate.
    claims: Vec<(NodeId, SimulationClaim)>,
    /// Bodies for which a notice of this player's touch may be due.
    announced: BTreeSet<NodeId>,
    /// Bodies that move although nobody simulates them.
    abandoned: Vec<NodeId>,
    /// Bodies whose interrupted simulation is this player's to resume.
    interrupted: Vec<NodeId>,
    /// This player's bodies that have come to rest.
    rested: Vec<NodeId>,
    /// Bodies that must be moved to their confirmed pose.
    misplaced: Vec<NodeId>,
    /// The misplaced bodies whose motion was implausible.
    implausible: Vec<NodeId>,
    /// Bodies that jump instead of being corrected smoothly.
    jumps: Vec<(RigidBody, BodyOffset)>,
    /// The world root in the last tick.
    root: RootPose,
}

impl PhysicsPass {
    /// Runs before the game's scripts, after the engine has simulated `delta` seconds. `delta` is
    /// zero while the game is paused.
    pub(crate) fn run(&mut self, session: &SessionHandle, delta: f64) {
        let simulated = Micros((delta * 1e6) as u64);
        let length = tick_length();
        self.stalls.tick(clock::now(), length);
        if std::mem::replace(&mut self.root, root::pose()) != self.root {
            self.restore_lost_motion(session, simulated);
        }
        session.with(|state| {
            if state.connection.is_replaying() {
                self.bodies.update(state);
                self.bodies
                    .for_each(state, |body, _| body.follow_recording());
            } else if state.connection.is_joined() {
                if self.bodies.update(state) {
                    self.touch.forget();
                }
                let now = self.clock.tick(clock::now(), length);
                self.bodies.detect_pushes(state, now);
                self.stalls.catch_up(state, &self.bodies, now);
                self.update(state, now, length, simulated);
                self.claim(state, now);
                while let Some(id) = self.announced.pop_first() {
                    notices::send(state, id, now);
                }
            }
        });
        for (mut body, offset) in self.jumps.drain(..) {
            body.jump(&offset);
        }
        rest::confirm(session, &mut self.rested);
        for id in self.misplaced.drain(..) {
            rest::place(session, id);
        }
        session.with(|state| {
            self.bodies
                .for_each_if(state, SharedBody::is_watched, |body, _| body.watch_pushes());
        });
        for id in self.implausible.drain(..) {
            if !session.with(|state| state.reported.node_error(id, NodeError::ImplausibleMotion)) {
                continue;
            }
            let message = format!(
                "the body moved faster than {} units per second, or its state is not finite, so \
                 it was reset to its last resting position. Check the code that sets its velocity \
                 or applies forces",
                BodyState::SPEED_MAX
            );
            report::error_at(session, id, &message);
        }
    }

    fn restore_lost_motion(&mut self, session: &SessionHandle, simulated: Micros) {
        session.with(|state| {
            self.bodies.for_each(state, |body, _| {
                let lost = body.take_lost_motion(simulated);
                self.jumps.extend(lost.map(|it| (body.engine_body(), it)));
            });
        });
        for (mut body, offset) in self.jumps.drain(..) {
            body.jump(&offset);
        }
    }

    /// Runs after the physics ticks of a frame, before its scripts.
    pub(crate) fn after_step(&self, session: &SessionHandle) {
        session.with(|state| {
            self.bodies
                .for_each_if(state, SharedBody::is_watched, |body, _| body.after_step());
        });
    }

    fn update(&mut self, state: &mut SessionState, now: Micros, length: Micros, simulated: Micros) {
        let me = state.connection.me();

        let log_index = state.replicated.log_index();
        let puts_to_sleep = now >= self.sleep_at;
        if puts_to_sleep {
            self.sleep_at = now + SLEEP_INTERVAL;
        }
        let is_behind = stall::is_behind(state);
        let mut others = 0;
        self.touch.begin();
        self.anchors
            .survey(state, self.bodies.ids(), now, &mut self.surroundings);
        // In slow motion, a round trip moves a body less, and its time is not that of the session.
        let is_real_time = simulated.0.abs_diff(length.0) < length.0 / 100;
        for &id in self.bodies.ids() {
            let Some(node) = state.scene.get_mut(id).filter(|node| node.is_alive()) else {
                continue;
            };
            node.expire_notice(me, now);
            let surroundings =
                (is_real_time && node.config().hides_latency).then_some(&self.surroundings);
            let (Some(ownership), Some(body)) = (node.ownership().copied(), node.body_mut()) else {
                continue;
            };
            let role = ownership.body_role(me);
            let shown_at = state.clock.shown_at_time(role.sender(), now);
            let tick = Tick {
                now,
                length,
                simulated,
                puts_to_sleep,
                shown_at,
                session_time: state.clock.session_time(now),
                me,
                log_index,
                is_held: ownership.is_held_by(me),
            };
            let update = body.tick(role, tick, surroundings);
            if body.has_notice() {
                self.announced.insert(id);
            }
            let jump = body.take_jump();
            self.jumps
                .extend(jump.map(|jump| (body.engine_body(), jump)));
            if body
                .struck_at()
                .is_some_and(|it| is_in_reach(&self.surroundings, it))
                && matches!(role, BodyRole::Simulated(_) | BodyRole::Free)
            {
                self.claims
                    .push((id, SimulationClaim::Touch { since: log_index }));
            }
            if let Some(since) = body.decide_push(now) {
                body.add_touch();
                self.claims.push((id, SimulationClaim::Contact { since }));
            }
            let is_abandoned = update == BodyUpdate::Abandoned;
            match update {
                BodyUpdate::None => {}
                BodyUpdate::Moves(moving) => {
                    let urgency = body.priority().grow(&moving);
                    self.moving.add(urgency, (id, body.property()), moving);
                }
                BodyUpdate::Rests if is_behind => body.rest_refused(),
                BodyUpdate::Rests => self.rested.push(id),
                BodyUpdate::Place => self.misplaced.push(id),
                BodyUpdate::Implausible => {
                    self.misplaced.push(id);
                    self.implausible.push(id);
                }
                BodyUpdate::Abandoned => self.abandoned.push(id),
            }
            if role.sender() != PlayerId::SERVER && body.is_awake() {
                others += 1;
            }
            let has_moved = match role {
                BodyRole::Simulated(from) => {
                    let silence = state.simulators.silence(from);
                    if is_deserted(body)
                        && ownership.announcer().is_none()
                        && takes_over(me, from, silence, state.roster.simulators())
                    {
                        self.claims.push((id, SimulationClaim::Takeover { from }));
                    }
                    true
                }
                BodyRole::Free => {
                    if ownership.is_interrupted() && body.is_simulated() && !body.is_held_still() {
                        let silence = now.since(body.role_changed_at());
                        if takes_over(me, PlayerId::SERVER, silence, state.roster.simulators()) {
                            self.interrupted.push(id);
                        }
                    }
                    is_abandoned
                }
                BodyRole::Own => {
                    if !tick.is_held && is_contested(body, &self.surroundings, now) {
                        self.touch.add_own(id, body, ownership.simulator());
                    }
                    continue;
                }
                BodyRole::Owned(_) => continue,
            };
            self.touch
                .add(id, body, ownership.simulator(), has_moved, now);
        }
        for ((id, property), moving) in self.moving.take(length, others) {
            let Some(body) = state.scene.get_mut(id).and_then(SceneNode::body_mut) else {
                continue;
            };
            body.priority().sent();
            if let Some(channel) = state.connection.channel() {
                channel.set_live_marked(id, property, now, body.mark(), Value::Body(moving));
            }
            if let Some(node) = state.scene.get_mut(id) {
                node.outdate_live(SyncedProperty::is_body);
            }
        }
    }

    /// Claims the bodies that this player touches, and abandoned and interrupted bodies.
    fn claim(&mut self, state: &mut SessionState, now: Micros) {
        let takeover = SimulationClaim::Takeover {
            from: PlayerId::SERVER,
        };
        self.touch.claim(state, now, &mut self.claims);
        for id in self.interrupted.drain(..) {
            if let Some(body) = edge::resumable(state, id) {
                // The body may be asleep at a confirmed pose in mid-air.
                body.engine_body().set_sleeping(false);
                self.claims.push((id, takeover));
            }
        }
        for id in self.abandoned.drain(..) {
            match edge::remedy(state, id, now) {
                Some(Remedy::Simulate) => self.claims.push((id, takeover)),
                Some(Remedy::PutBack) if self.claims.iter().all(|(claimed, _)| *claimed != id) => {
                    if let Some(body) = state.scene.get_mut(id).and_then(SceneNode::body_mut) {
                        body.put_back();
                    }
                    self.misplaced.push(id);
                }
                Some(Remedy::PutBack) | None => {}
            }
        }
        if stall::is_behind(state) {
            self.claims.clear();
        }
        // If a body has several claims, keep the strongest.
        self.claims.sort_unstable();
        self.claims.dedup_by_key(|(id, _)| *id);
        self.claims
            .sort_unstable_by_key(|(id, claim)| (*claim, *id));
        for alike in self.claims.chunk_by(|(_, one), (_, next)| one == next) {
            let claim = match alike[0].1 {
                SimulationClaim::Touch { since } => SimulationClaim::TimedTouch {
                    since,
                    time: state.touch_time(alike[0].0, now),
                },
                claim => claim,
            };
            let nodes = alike.iter().map(|(id, _)| *id);
            let changes = nodes
                .clone()
                .map(|id| OptimisticChange::Simulate(id, claim));
            let changes = changes.collect();
            let nodes = nodes.collect();
            state.propose(Proposal {
                transaction: Mutation::Simulate { nodes, claim }.into(),
                changes,
            });
        }
        // The other players wait for the new course, so it does not wait for the next tick.
        for (id, claim) in self.claims.drain(..) {
            if matches!(claim, SimulationClaim::Touch { .. })
                && let Some(body) = state.scene.get_mut(id).and_then(SceneNode::body_mut)
                && let Some(moving) = body.touched(now)
                && let Some(channel) = state.connection.channel()
            {
                self.announced.insert(id);
                channel.set_live_marked(id, body.property(), now, body.mark(), Value::Body(moving));
            }
        }
    }
}

/// A bat or a foot reaches further than a hand, unless another player is as near.
fn is_in_reach(surroundings: &Surroundings, position: Vec3) -> bool {
    surroundings.is_in_reach(position, STROKE_REACH_M)
        || (surroundings.is_in_reach(position, BAT_REACH_M)
            && !surroundings.has_rival(position, BAT_REACH_M))
}

/// Whether this player may have struck its own body just before a rival does.
fn is_contested(body: &SharedBody, surroundings: &Surroundings, now: Micros) -> bool {
    body.is_hit() && now.since(body.role_changed_at()) > STROKE_TIME && {
        let position = body.engine_body().state().position.into();
        surroundings.is_in_reach(position, STROKE_REACH_M)
            && surroundings.has_rival(position, BAT_REACH_M)
    }
}

/// Whether a body would hang in the air if the player who moves it disconnected.
fn is_deserted(body: &SharedBody) -> bool {
    body.is_frozen_here() || body.is_awake()
}
