//! Runs the active bodies of one player in each physics tick. A body whose steps have nothing to do
//! becomes dormant, until the session changes it or the engine reports its movement.
//!
//! ```text
//! sense each body -> list of contacts -> step each body -> streams, claims, notices, reports
//! ```

mod anchors;
mod collisions;
mod dormant;
mod encounters;
mod notices;
mod parties;
mod takeovers;

use std::{collections::BTreeMap, mem, ops::Range};

use glam::Vec3;
use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::Mutation,
    services::TouchNotice,
    simulation::SimulationClaim,
    time::Micros,
    value::{BodyState, Value},
};

pub use self::notices::receive_notice;
use self::{anchors::Anchors, dormant::DormantBodies, parties::Parties};
use crate::{
    body::{Body, BodyEvent, Need},
    contacts::{Contact, Contacts, PushContext},
    correction::BodyOffset,
    engine::{AreaEntry, ObjectId, speed},
    flight::{Projectile, Surroundings},
    outcomes::{Onset, Onsets},
    ownership::Mover,
    scene::{BodyMut, Request, Scene},
    send_queue::SendQueue,
    takeover::Interaction,
    thresholds::{NEWS_AGE_MAX, SILENCE_MAX, SLEEP_INTERVAL, SLOW_M_S},
    tick::{Step, Tick},
    tick_clock::TickClock,
};

/// The commands of a tick that may run the game's scripts. The caller drains them in this order.
#[derive(Debug, Default)]
pub struct Deferred {
    /// Move these bodies without drawing the way.
    pub jumps: Vec<(NodeId, BodyOffset)>,
    /// Propose the poses of these bodies, and answer with [`BodyEvent::OwnPoseConfirmed`] or
    /// [`BodyEvent::RestRefused`].
    pub rested: Vec<NodeId>,
    /// Call [`Body::place`] for these bodies, and carry out its result.
    pub misplaced: Vec<NodeId>,
    /// Place these bodies too, and tell the developer that their state was implausible.
    pub invalid: Vec<NodeId>,
    /// Have the engine report the next movement of these bodies, and activate them then.
    pub dormant: Vec<NodeId>,
}

/// A collision whose result is the sweep's, and not the engine's.
#[derive(Debug, Clone, Copy)]
pub struct SweptCollision {
    /// The body's node.
    pub node: NodeId,
    /// What it has hit.
    pub other: ObjectId,
    /// The move that the caller has to make before [`PhysicsPass::run`], without drawing the way.
    pub offset: BodyOffset,
    /// Whether the engine has not reported the collision.
    pub is_missed: bool,
    /// The point of contact in shared space, in meters.
    pub position: Vec3,
    /// Whether the body has stopped, and stays in the other collider.
    pub sticks: bool,
}

/// The work on the active bodies, and its reusable buffers.
///
/// A tick calls [`Self::collide`], [`Self::run`], [`Self::before_scripts`] and
/// [`Self::after_scripts`], and then the engine takes its step. [`Self::after_steps`] follows the
/// last tick of a frame.
#[derive(Debug, Default)]
pub struct PhysicsPass {
    clock: TickClock,
    /// When the next tick is due, and when resting bodies are next put to sleep.
    due_at: Option<Micros>,
    sleep_at: Micros,
    /// The [generation](Scene::generation) in the previous tick.
    generation: Option<u64>,
    ids: Vec<NodeId>,
    dormant: DormantBodies,
    sensed: Vec<SensedBody>,
    collisions: Vec<SweptCollision>,
    contacts: Vec<Contact>,
    parties: Parties,
    anchors: Anchors,
    surroundings: Surroundings,
    interaction: Interaction,
    projectiles: Vec<Projectile>,
    defenders: Vec<ObjectId>,
    onsets: BTreeMap<NodeId, Onsets>,
    outbox: Outbox,
}

#[derive(Debug)]
struct SensedBody {
    id: NodeId,
    mover: Mover,
    is_fast: bool,
    /// The body's part of the list of contacts.
    contacts: Range<usize>,
}

/// What the steps of a tick want to send.
#[derive(Debug, Default)]
struct Outbox {
    states: SendQueue<NodeId>,
    /// The number of moving bodies of other players, which share the bandwidth.
    followed: usize,
    claims: Vec<(SimulationClaim, NodeId)>,
    notices: Vec<(NodeId, PlayerId, Value)>,
    onsets: Vec<(NodeId, Onset)>,
    deflections: Vec<TouchNotice>,
}

impl Outbox {
    /// Queues the jump and the need that a body's step has left.
    fn collect(
        &mut self,
        id: NodeId,
        body: &mut Body,
        need: Option<Need>,
        is_behind: bool,
        deferred: &mut Deferred,
    ) {
        deferred
            .jumps
            .extend(body.take_jump().map(|offset| (id, offset)));
        match need {
            Some(Need::Stream(state)) => self.states.add(body.priority().grow(&state), id, state),
            Some(Need::ConfirmRest) if is_behind => body.handle(BodyEvent::RestRefused),
            Some(Need::ConfirmRest) => deferred.rested.push(id),
            Some(Need::Placement) => deferred.misplaced.push(id),
            Some(Need::Simulator) | None => {}
        }
    }
}

impl PhysicsPass {
    /// Records a tick without a session, so that the pause does not count as a stall.
    pub fn skip(&mut self, now: Micros, length: Micros) {
        self.due_at = Some(now + length);
        self.clock.tick(now, length, 1);
    }

    /// Whether a tick at the local time `now` ends a pause after which other players take this
    /// player's bodies over.
    #[must_use]
    pub fn is_late(&self, now: Micros) -> bool {
        self.due_at
            .is_some_and(|due_at| now.since(due_at) >= SILENCE_MAX)
    }

    /// Runs a tick of the given `length` at the local time `now`. The engine has `simulated` less
    /// than that in slow motion, and nothing while the game is paused.
    pub fn run(
        &mut self,
        scene: &mut impl Scene,
        now: Micros,
        length: Micros,
        simulated: Micros,
        areas: &[AreaEntry],
        deferred: &mut Deferred,
    ) {
        let (is_late, ran_at) = (self.is_late(now), now);
        let due_at = self.due_at.replace(now + length).unwrap_or(now);
        let now = self.clock.tick(now, length, scene.burst_max());
        let tick = Tick {
            now,
            session_time: scene.session_time(now),
            ran_at: scene.session_time(ran_at),
            length,
            simulated,
            puts_to_sleep: now >= self.sleep_at,
            me: scene.me(),
            log_index: scene.log_index(),
        };
        if tick.puts_to_sleep {
            self.sleep_at = now + SLEEP_INTERVAL;
        }
        self.list_bodies(scene, &tick, areas);
        let has_stalled = is_late && scene.players().nth(1).is_some();
        let stalled_at = has_stalled.then(|| scene.session_time(due_at));
        if has_stalled || scene.is_behind() {
            Self::mark_stale(scene, ran_at, stalled_at);
        }
        // Others may have moved a body that sleeps here, and a touch would take it back.
        if has_stalled && !(self.ids.is_empty() && self.dormant.is_empty()) {
            // An empty event queue proves nothing, because the network thread may have stalled too.
            // The answer to this empty claim follows all earlier commits.
            let claim = SimulationClaim::Takeover { from: tick.me };
            scene.send(Request::CatchUp(Box::new(Mutation::Simulate {
                nodes: Vec::new(),
                claim,
            })));
        }
        self.sense(scene, &tick, areas, deferred);
        self.plan_meetings(scene, &tick);
        let is_behind = scene.is_behind();
        for index in 0..self.sensed.len() {
            self.step(scene, &tick, index, is_behind, deferred);
        }
        for (id, state) in self
            .outbox
            .states
            .take(length, mem::take(&mut self.outbox.followed))
        {
            stream(scene, id, now, state);
        }
        self.claim(scene, &tick);
        for (id, former, motion) in self.outbox.notices.drain(..) {
            notices::send(scene, &tick, id, former, motion);
        }
        self.refer_contacts(scene);
        // A report must follow the claim that entitles this player to it.
        self.report(scene, &tick);
        for &id in &deferred.dormant {
            self.dormant.add(scene, id, &mut self.surroundings);
        }
    }

    /// Starts to watch for pushes, after the [deferred](Deferred) commands.
    pub fn before_scripts(scene: &mut impl Scene) {
        scene.for_each_body(|shared| shared.body.watch_pushes(shared.engine));
    }

    /// Detects the pushes by the scripts of a tick, at the local time `now`.
    pub fn after_scripts(scene: &mut impl Scene, now: Micros) {
        let (me, log_index) = (scene.me(), scene.log_index());
        scene.for_each_body(|shared| {
            let rival = shared.ownership.rival(me);
            let context = PushContext {
                now,
                log_index,
                me,
                rival,
            };
            shared.body.after_scripts(shared.engine, context);
        });
    }

    /// Starts to watch for pushes by the scripts of a frame.
    pub fn after_steps(scene: &mut impl Scene) {
        scene.for_each_body(|shared| shared.body.after_step(shared.engine));
    }

    /// Streams a slow body that this player's hand has just released, at the local time `now`. Its
    /// first state ends the hold on other screens, and the hand may move away before the next tick.
    /// A fast body waits for that tick, because its flight begins only then.
    pub fn stream_put_down(scene: &mut impl Scene, id: NodeId, now: Micros) {
        let shared = scene.body(id).filter(|shared| shared.engine.is_alive());
        if let Some(state) = shared.and_then(|shared| shared.body.put_down(shared.engine)) {
            stream(scene, id, now, state);
        }
    }

    /// Replaces [`Self::run`] while a recording is played.
    pub fn follow_recording(scene: &mut impl Scene) {
        scene.for_each_body(|shared| {
            if shared.engine.is_alive() {
                shared.body.follow_recording(shared.engine);
            }
        });
    }

    fn list_bodies(&mut self, scene: &mut impl Scene, tick: &Tick, areas: &[AreaEntry]) {
        if self.generation.replace(scene.generation()) != self.generation {
            self.parties.forget();
        }
        self.dormant
            .wake_unnotified(scene, tick, areas, &mut self.onsets);
        self.ids.clear();
        self.ids.extend(scene.bodies());
        self.dormant
            .remove(scene, tick, &self.ids, &mut self.surroundings);
        self.ids.retain(|&id| {
            let exists = scene
                .body(id)
                .is_some_and(|shared| shared.engine.is_alive());
            if !exists {
                self.onsets.remove(&id);
                scene.set_active(id, false);
            }
            exists
        });
    }

    /// `stalled_at` is the session time at which the stall began, if this tick ends it.
    fn mark_stale(scene: &mut impl Scene, now: Micros, stalled_at: Option<Micros>) {
        scene.activity().restart(now);
        let oldest = scene.session_time(now).since(NEWS_AGE_MAX);
        let outdated_at = oldest.max(stalled_at.unwrap_or_default());
        scene.for_each_body(|shared| {
            shared.body.drop_states_until(outdated_at);
            if shared.engine.is_alive() {
                shared.body.mark_stale(shared.engine);
            }
        });
    }

    /// Reads the bodies, their contacts and their surroundings.
    fn sense(
        &mut self,
        scene: &mut impl Scene,
        tick: &Tick,
        areas: &[AreaEntry],
        deferred: &mut Deferred,
    ) {
        let Tick {
            now, log_index, me, ..
        } = *tick;
        self.sensed.clear();
        self.contacts.clear();
        self.surroundings.clear();
        let mut is_any_moving = false;
        for &id in &self.ids {
            let Some(BodyMut {
                body,
                engine,
                ownership,
            }) = scene.body(id).filter(|shared| shared.engine.is_alive())
            else {
                continue;
            };
            body.detect_push(
                engine,
                PushContext {
                    now,
                    log_index,
                    me,
                    rival: ownership.rival(me),
                },
            );
            body.expire_notice(tick, engine, ownership);
            if body.config().confirms_contacts {
                self.onsets.entry(id).or_default();
            }
            let first = self.contacts.len();
            if !body.sense(tick, engine, ownership, areas, &mut self.contacts) {
                deferred.invalid.push(id);
                continue;
            }
            ownership.check_carrying(me, body.is_dynamic());
            if let Some(state) = body.last_state()
                && Contacts(&self.contacts[first..]).has_impact()
            {
                self.dormant.add_impact(state.position.into());
            }
            let is_fast = body.is_fast();
            if is_fast {
                self.surroundings.add_fast_body();
            } else if let Some(position) = body.last_state().map(|state| state.position) {
                self.surroundings.add_obstacle(position.into(), engine.id());
            }
            is_any_moving = is_any_moving
                || is_fast
                || body
                    .last_state()
                    .is_some_and(|state| speed(state) > SLOW_M_S);
            self.sensed.push(SensedBody {
                id,
                mover: ownership.mover(me),
                is_fast,
                contacts: first..self.contacts.len(),
            });
        }
        self.parties.fill_in(scene, &mut self.contacts);
        if !self.ids.is_empty() || !self.dormant.is_empty() {
            self.anchors.choose(scene, now);
        }
        let all = Contacts(&self.contacts);
        if is_any_moving || all.has_stroke() || all.has_hard_impact() {
            self.anchors.survey(scene, tick, &mut self.surroundings);
        }
    }

    /// Steps one body. While this game `is_behind`, its physics justifies no claim and no pose.
    fn step(
        &mut self,
        scene: &mut impl Scene,
        tick: &Tick,
        index: usize,
        is_behind: bool,
        deferred: &mut Deferred,
    ) {
        let SensedBody { id, mover, .. } = self.sensed[index];
        let outlook = self.look_ahead(scene, tick, index);
        let shown_at = scene.shown_at(id, mover.sender(), tick.now);
        let Some(shared) = scene.body(id) else {
            return;
        };
        let (body, engine, ownership) = (shared.body, shared.engine, shared.ownership);
        let contacts = Contacts(&self.contacts[self.sensed[index].contacts.clone()]);
        let outbox = &mut self.outbox;
        let step = &mut Step {
            tick,
            engine,
            ownership,
            contacts,
            surroundings: &self.surroundings,
            shown_at,
            outlook,
        };
        let deflection = body.take_deflection(id, step);
        outbox.deflections.extend(deflection.filter(|_| !is_behind));

        let touch = body
            .claim_by_touch(step, &mut self.interaction)
            .filter(|_| !is_behind);
        if touch.is_some() {
            body.touched(tick.now);
        }
        // The former simulator's stream would undo the touch.
        let is_followed = matches!(mover, Mover::Simulator(_));
        let need = if touch.is_some() && is_followed {
            None
        } else {
            body.step(step)
        };
        body.leave_to_others(&self.defenders, step);
        let push = body
            .decide_push(tick.now)
            .map(|since| SimulationClaim::Contact { since });
        let mut claim = touch.or(push);
        if let Some(onsets) = self.onsets.get_mut(&id) {
            onsets.select(body, step, |onset| outbox.onsets.push((id, onset)));
            outbox.onsets.extend(claim.map(|_| (id, Onset::Touch)));
        }
        if is_followed || (mover == Mover::Nobody && need == Some(Need::Simulator)) {
            claim = claim.or_else(|| body.claim_by_contact(step));
        }
        if let Some((former, motion)) = body.take_notice(step.engine) {
            outbox.notices.push((id, former, motion));
        }
        if body.falls_dormant(step, need.is_some() || claim.is_some()) {
            deferred.dormant.push(id);
        }
        outbox.followed += usize::from(mover.sender() != PlayerId::SERVER && body.is_awake());
        outbox.collect(id, body, need, is_behind, deferred);

        let lacks_mover = need == Some(Need::Simulator)
            || ownership.is_interrupted()
            || (is_followed && scene.activity().silence(mover.sender()) >= SILENCE_MAX);
        if claim.is_none() && lacks_mover {
            claim = takeovers::claim(scene, tick, id, need, &mut deferred.misplaced);
        }
        if !is_behind {
            outbox.claims.extend(claim.map(|claim| (claim, id)));
        }
    }

    /// Proposes the claims, the equal ones together.
    fn claim(&mut self, scene: &mut impl Scene, tick: &Tick) {
        let claims = &mut self.outbox.claims;
        claims.sort_unstable();
        for alike in claims.chunk_by(|(one, _), (next, _)| one == next) {
            let claim = match (alike[0].0, scene.ownership(alike[0].1)) {
                (SimulationClaim::Touch { since }, Some(ownership)) => {
                    SimulationClaim::TimedTouch {
                        since,
                        time: ownership.touch_time(tick.session_time, tick.log_index),
                    }
                }
                (claim, _) => claim,
            };
            scene.send(Request::Claim(
                alike.iter().map(|(_, id)| *id).collect(),
                claim,
            ));
        }
        // The other players wait for the new course, so it does not wait for the next tick.
        for (claim, id) in claims.drain(..) {
            if matches!(claim, SimulationClaim::Touch { .. })
                && let Some(state) = scene.body(id).map(|shared| shared.engine.state_for_step())
                && state.is_plausible()
            {
                stream(scene, id, tick.now, state);
            }
        }
    }
}

fn stream(scene: &mut impl Scene, node: NodeId, at: Micros, state: BodyState) {
    if let Some(BodyMut { body, engine, .. }) = scene.body(node) {
        body.priority().sent();
        let anchor = engine.anchor();
        let value = match anchor.filter(|anchor| anchor.moves(state.position.into())) {
            Some(anchor) => {
                body.handle(BodyEvent::Jointed);
                anchor.relative(&state).to_anchored_value()
            }
            None => Value::Body(state),
        };
        let (property, mark) = (body.config().property, body.mark());
        scene.send(Request::Stream {
            node,
            property,
            at,
            mark,
            value,
        });
    }
}
