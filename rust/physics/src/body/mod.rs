//! The state machine of one shared body.
//!
//! [Events](BodyEvent) change its state between ticks. In each tick, it first senses the engine,
//! and then takes one step: it simulates, follows or rests.

mod claims;
mod collisions;
mod deflections;
mod dormancy;
mod flying;
mod following;
mod notices;
mod resting;
mod riding;
mod sensing;
mod simulating;
mod states;

use glam::Vec3;
use synced_client::teleport::TeleportMark;
use synced_protocol::{
    id::{PlayerId, PropertyId},
    time::Micros,
    value::BodyState,
};

use self::{
    notices::Notices,
    states::{Arrival, Motion, Restraint},
};
use crate::{
    anchor_frame::JoltGuard,
    attachments::Role,
    contacts::{Action, ImpactMeter, LocalPushes},
    correction::{BodyCorrection, BodyOffset},
    engine::{Command, EngineBody, Mode, ObjectId, Velocities, speed},
    ownership::Mover,
    received_motion::{BodyMotion, ReceivedMotion},
    rest_detector::RestDetector,
    send_queue::SendPriority,
    thresholds::{EXTRAPOLATION_MAX, FAST_M_S},
    tick::Step,
};

/// The settings of a body.
#[derive(Debug, Clone, Copy)]
pub struct BodyConfig {
    /// The live property whose stream carries the body's state.
    pub property: PropertyId,
    /// Whether wheels drive the body. Their impulses are no pushes, and do not wake it.
    pub is_vehicle: bool,
    /// Whether the body may have flights.
    pub hides_latency: bool,
    /// Whether the body's contacts are reported to the log.
    pub confirms_contacts: bool,
}

/// Something that happens to a body between two ticks.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum BodyEvent {
    /// This player has got the body late, while another player moves it. The confirmed pose is only
    /// where it last rested.
    Arrived,
    /// This player has got the body late, while its simulation is interrupted. The confirmed pose
    /// may be from long before the interruption.
    ArrivedInterrupted {
        /// The local time.
        at: Micros,
    },
    /// The log has another player's resting pose, which supersedes the earlier stream.
    Confirmed,
    /// The log has another player's teleport.
    JumpConfirmed,
    /// The log has a pose that this player proposed. The body may have moved since.
    OwnPoseConfirmed,
    /// This player's resting pose was refused, or could not be proposed.
    RestRefused,
    /// This player's resting pose is not proposed yet, because its mechanism still moves.
    RestPostponed,
    /// Another player has streamed the body.
    Received {
        /// The player who moves the body.
        sender: PlayerId,
        /// The session time of the motion, with its teleport mark.
        stamp: Micros,
        /// The state, or the fact that a hand moves the body.
        motion: BodyMotion,
    },
    /// Another player holds the body at this position.
    CaughtAt(Vec3),
    /// This player has requested the ownership.
    Requested,
    /// A local hand has taken and frozen the body.
    Taken,
    /// An attachment places the body, until [`Body::change_role`] ends that.
    Seated,
    /// A hand or a moving anchor pulls the body on a joint. That lasts until a holder places it.
    Jointed,
    /// This player has teleported the body.
    Teleported,
    /// A script or the engine has moved the sleeping body away from its confirmed pose. No tick has
    /// seen that, because a sleeping body is not read.
    MovedInSleep {
        /// The local time at which the move was first noticed.
        at: Micros,
    },
    /// The local pose or velocity is unusable, so the body returns to its confirmed pose.
    Invalid,
}

/// What happens to a body that has to be at its confirmed pose.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Placement {
    /// The body is put there, asleep.
    Exact,
    /// The body stays where it is. It reaches the pose by corrections, or when it falls asleep.
    Later,
    /// The body is moved by this offset, asleep, so that it passes what blocks its way.
    Glides(BodyOffset),
    /// The body stays where its authority's script has put it, and is teleported there for all.
    Kept,
}

/// What a body needs after its step.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Need {
    Stream(BodyState),
    ConfirmRest,
    Placement,
    /// The body moves, but nobody simulates it.
    Simulator,
}

/// One player's state of a physics body that all players share.
#[derive(Debug)]
pub struct Body {
    config: BodyConfig,
    motion: Motion,
    restraint: Option<Restraint>,
    mover: Mover,
    mover_changed_at: Micros,
    /// The local time of this player's last throw or stroke, until its course has got a lead.
    launched_at: Option<Micros>,
    /// For how long the body still passes through the collider of a swept collision.
    passing: Micros,
    /// Whether the body is unowned, and this player is its authority.
    is_governed: bool,
    /// Whether the local motion continues from before a stall of this game.
    is_stale: bool,
    arrival: Arrival,
    /// Whether this copy has followed the stream of the last other player who has moved the body.
    knows_motion: bool,
    sensed: Sensed,
    pushes: LocalPushes,
    rivalry: Rivalry,
    notices: Notices,
    received: ReceivedMotion,
    correction: BodyCorrection,
    /// How far a vehicle on this screen is ahead of the one in the mover's stream, in seconds.
    ride_lead_s: Option<f32>,
    jolts: JoltGuard,
    rest: RestDetector,
    priority: SendPriority,
    /// The body's last teleport since this player began to simulate it.
    mark: TeleportMark,
    /// The offset by which the body jumps at the end of this tick.
    jump: Option<BodyOffset>,
    displacement: Option<Displacement>,
    /// The simulated time for which the steps have had nothing to do.
    idle: Micros,
}

/// A move of a resting body that this player does not simulate. [`Body::place`] drops it unless a
/// script must have caused it.
#[derive(Debug, Clone, Copy)]
struct Displacement {
    at: Micros,
    is_undone: bool,
}

/// The last reading of the engine, with the effects of later commands.
#[derive(Debug)]
struct Sensed {
    mode: Mode,
    /// `None` unless the mode is dynamic.
    state: Option<BodyState>,
    impacts: ImpactMeter,
    baseline: Baseline,
    /// The strongest action that is not listed yet, from before the engine's step and after it.
    early_action: Option<Action>,
    action: Option<Action>,
    /// The collider that a sweep has found in the last step, and that is not listed yet.
    swept: Option<ObjectId>,
}

/// The velocities that a body has unless a script pushes it.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Baseline {
    Unwatched,
    /// A step has run since the last reading. The body's state shows it in the next tick.
    Stepped,
    Known(Velocities),
    /// The body was dormant, so it has no velocity until a step has run.
    Dormant,
}

/// The times that keep two players from taking a body from each other in every round trip.
#[derive(Debug, Default)]
struct Rivalry {
    /// When another player took the body from this one.
    lost_at: Micros,
    /// While this player keeps pressing against it: the last own contact, and the rival's.
    press: Option<(Micros, Micros)>,
}

impl Body {
    /// Creates a body that nobody moves, and that has no confirmed pose yet.
    #[must_use]
    pub fn new(config: BodyConfig, mode: Mode) -> Self {
        Self {
            config,
            motion: Motion::Unattended,
            restraint: None,
            mover: Mover::Nobody,
            mover_changed_at: Micros::ZERO,
            launched_at: None,
            passing: Micros::ZERO,
            is_governed: false,
            is_stale: false,
            arrival: Arrival::Complete,
            knows_motion: false,
            sensed: Sensed {
                mode,
                state: None,
                impacts: ImpactMeter::default(),
                baseline: Baseline::Unwatched,
                early_action: None,
                action: None,
                swept: None,
            },
            pushes: LocalPushes::default(),
            rivalry: Rivalry::default(),
            notices: Notices::default(),
            received: ReceivedMotion::default(),
            correction: BodyCorrection::default(),
            ride_lead_s: None,
            jolts: JoltGuard::default(),
            rest: RestDetector::default(),
            priority: SendPriority::default(),
            mark: TeleportMark::default(),
            jump: None,
            displacement: None,
            idle: Micros::ZERO,
        }
    }

    /// Changes the state. The engine is told in the next tick.
    pub fn handle(&mut self, event: BodyEvent) {
        self.displacement = None;
        match event {
            BodyEvent::Arrived => self.arrival = Arrival::Streamed,
            BodyEvent::ArrivedInterrupted { at } => {
                (self.arrival, self.mover_changed_at) = (Arrival::Interrupted, at);
            }
            BodyEvent::Confirmed => {
                self.received.clear();
                self.motion = Motion::SETTLING;
            }
            BodyEvent::JumpConfirmed => {
                self.received.jump_confirmed();
                self.correction.reset();
                self.motion = Motion::PLACING;
            }
            BodyEvent::OwnPoseConfirmed if self.motion.is_moving() => {}
            BodyEvent::OwnPoseConfirmed => {
                self.motion = Motion::SETTLING;
                if self.is_governed {
                    // A script may have moved the body since the last tick.
                    self.note_displacement(self.mover_changed_at);
                }
            }
            BodyEvent::RestRefused => {
                self.leave_rest();
                self.rest.restart();
            }
            BodyEvent::RestPostponed => self.leave_rest(),
            BodyEvent::Received {
                sender,
                stamp,
                motion,
            } => {
                match &motion {
                    BodyMotion::Simulated(state) => self.pushes.received(state),
                    BodyMotion::Anchored(_) => self.correction.set_jointed(true),
                    BodyMotion::Teleported(_) | BodyMotion::Held => {}
                }
                self.received.set_sender(sender);
                self.received.push(stamp, motion);
            }
            BodyEvent::CaughtAt(position) => {
                if let Some(Some(flying)) = self.motion.flight_mut() {
                    flying.caught_at = Some(position);
                }
            }
            BodyEvent::Requested => self.add_action(Action::Grab),
            BodyEvent::Taken if self.is_held_locally() => {}
            BodyEvent::Taken => {
                self.restraint = Some(Restraint::Hand);
                self.add_action(Action::Grab);
            }
            BodyEvent::Seated if self.restraint == Some(Restraint::Seat) => {}
            BodyEvent::Seated => {
                self.received.clear();
                self.forget_local_motion();
                (self.restraint, self.sensed.mode, self.sensed.state) =
                    (Some(Restraint::Seat), Mode::Frozen, None);
            }
            BodyEvent::Jointed => self.correction.set_jointed(true),
            BodyEvent::Teleported => {
                self.motion = Motion::moved_by(self.mover, None);
                self.mark = self.mark.next();
                // The next tick would otherwise count the same move again.
                self.sensed.state = None;
            }
            BodyEvent::MovedInSleep { at } => {
                self.note_displacement(at);
                self.put_back();
            }
            BodyEvent::Invalid => {
                self.forget_local_motion();
                (self.motion, self.sensed.state) = (Motion::Invalid, None);
            }
        }
    }

    /// Records that no local node holds the body any more. It stays frozen for another owner.
    pub fn let_go(&mut self, mover: Mover, engine: &mut dyn EngineBody) {
        self.restraint
            .take_if(|restraint| *restraint == Restraint::Hand);
        if self.restraint != Some(Restraint::Seat)
            && matches!(mover, Mover::Owner(_))
            && self.freeze(engine)
        {
            self.motion = Motion::SETTLING;
        }
    }

    /// Undoes what the first role has done to the body and the second does not. `is_requested`
    /// tells whether an undecided request of this player causes the change.
    pub fn change_role(
        &mut self,
        [before, now]: [&Role; 2],
        is_requested: bool,
        mover: Mover,
        engine: &mut dyn EngineBody,
    ) {
        if now.is_placed() {
            self.correction.set_jointed(false);
        }
        if before.is_seated() && !now.is_seated() {
            self.unseat(if is_requested { Mover::Me } else { mover }, engine);
        } else if before.is_placed() && !now.is_placed() {
            self.let_go(mover, engine);
        }
    }

    /// Ends [`BodyEvent::Seated`]. The body stays where it is until its mover's stream begins.
    fn unseat(&mut self, mover: Mover, engine: &mut dyn EngineBody) {
        let is_followed = matches!(mover, Mover::Owner(_) | Mover::Simulator(_));
        engine.execute(if is_followed {
            Command::Freeze
        } else {
            Command::Thaw
        });
        engine.execute(Command::SetVelocities(Velocities::default()));
        self.restraint = is_followed.then_some(Restraint::Stream);
        self.motion = Motion::moved_by(mover, None);
        self.rest.restart();
        self.correction.moved();
    }

    /// Leaves the body to this game's engine, because hands pull its mechanism in every game.
    pub fn begin_pull(&mut self, engine: &mut dyn EngineBody) {
        if self.restraint != Some(Restraint::Seat) {
            self.thaw(engine);
            self.handle(BodyEvent::Seated);
            self.handle(BodyEvent::Jointed);
            self.leave_rest();
        }
    }

    /// Ends [`Self::begin_pull`]. The body keeps its motion until its mover's stream begins, unless
    /// the log has a resting pose since and no simulation `is_interrupted`.
    pub fn end_pull(&mut self, mover: Mover, is_interrupted: bool) {
        if self
            .restraint
            .take_if(|restraint| *restraint == Restraint::Seat)
            .is_some()
        {
            if mover != Mover::Nobody || is_interrupted || !self.motion.is_misplaced() {
                self.motion = Motion::moved_by(mover, None);
            }
            self.arrival = Arrival::Complete;
            self.rest.restart();
            self.correction.moved();
        }
    }

    /// Steers a flying body to the `position` in meters at which a `player` has caught it, at a
    /// session time. Returns whether the body is still on its way.
    pub fn approach(&mut self, player: PlayerId, at: Micros, position: Vec3) -> bool {
        let is_flying = self.motion.flight().is_some();
        if is_flying && !self.is_caught() {
            self.received.set_sender(player);
            self.received.push_hold(at);
        }
        self.handle(BodyEvent::CaughtAt(position));
        is_flying
    }

    /// Undoes what was done to the engine's body for the sake of another player's stream.
    pub fn thaw(&mut self, engine: &mut dyn EngineBody) {
        engine.execute(Command::RestoreCollisions);
        self.unfreeze(engine);
    }

    /// Takes the body out of the simulation, so that a recording can move it at any speed.
    pub fn follow_recording(&mut self, engine: &mut dyn EngineBody) {
        if self.restraint != Some(Restraint::Seat) {
            self.freeze(engine);
        }
        self.sensed.mode = Mode::Frozen;
    }

    /// Moves the body on by one tick, after it was sensed.
    pub(crate) fn step(&mut self, step: &mut Step<'_>) -> Option<Need> {
        self.undo_jolt(step);
        self.note_launch(step);
        let mover = self.mover;
        let need = match mover {
            _ if self.restraint == Some(Restraint::Seat) => {
                // A player has released this part of a mechanism, which other hands still pull.
                self.received
                    .skip_until(step.shown_at.since(step.tick.length + step.tick.length));
                None
            }
            Mover::Me => self.simulate(step),
            Mover::Owner(_) | Mover::Simulator(_) if self.follow(step) => None,
            // A projectile keeps the velocity of its spawn until its stream begins.
            Mover::Owner(_)
                if self.motion.is_misplaced()
                    && self.is_fast()
                    && step.tick.now.since(self.mover_changed_at) < EXTRAPOLATION_MAX =>
            {
                None
            }
            Mover::Owner(_) if self.is_dynamic() && !self.correction.is_jointed() => {
                // The owner holds the body still, possibly in the air, and streams nothing.
                self.freeze(step.engine);
                self.sensed.mode = Mode::Frozen;
                self.rest(step)
            }
            _ => self.rest(step),
        };
        self.passing = self.passing.since(step.tick.length);
        if self.motion.flight().is_none() && step.engine.passes_through() {
            self.restore_collisions(None, step);
        }
        need
    }

    fn change_mover(&mut self, mover: Mover, now: Micros, engine: &mut dyn EngineBody) {
        let former = std::mem::replace(&mut self.mover, mover);
        self.mover_changed_at = now;
        self.displacement = None;
        if matches!(mover, Mover::Owner(_) | Mover::Simulator(_)) {
            self.knows_motion &= mover.sender() == former.sender();
        }
        if self.arrival != Arrival::Complete {
            self.arrival = match mover {
                Mover::Me => Arrival::Complete,
                _ => Arrival::Streamed,
            };
        }
        if former == Mover::Me {
            self.rivalry.lost_at = now;
            self.mark = TeleportMark::default();
        }
        let has_new_sender = former.sender() != mover.sender();
        if has_new_sender {
            self.ride_lead_s = None;
            if let Some(target) = self.correction.stop_steering() {
                engine.execute(Command::SetVelocities((&target).into()));
            }
            self.correction.clear();
            self.pushes.forget_stream();
        }
        // States from the new sender may have arrived before this tick.
        self.received.keep_only(mover.sender());
        match self.motion {
            Motion::Invalid => {}
            _ if mover == Mover::Me => {
                if self.motion.flight().is_some() {
                    self.notices.announce(former.sender());
                }
                self.motion = Motion::moved_by(mover, None);
                self.rest.restart();
            }
            Motion::Following { .. } if !has_new_sender => {}
            Motion::Unattended
            | Motion::Simulating { .. }
            | Motion::Stopping
            | Motion::Following { .. } => {
                self.motion = Motion::moved_by(mover, self.motion.take_flight());
            }
            _ => {}
        }
        if mover == Mover::Me && matches!(former, Mover::Simulator(_)) {
            // This copy may sleep at a confirmed pose in mid-air, because it is new or was reset.
            engine.execute(Command::Wake);
        }
        match mover {
            // The stroke that has won the body is not over yet.
            Mover::Me if self.passing > Micros::ZERO => {}
            Mover::Me | Mover::Nobody => self.thaw(engine),
            // The owner held the body still, and has nothing to stream if it stays at rest.
            Mover::Simulator(_) if !self.motion.is_moving() => self.thaw(engine),
            Mover::Owner(_) | Mover::Simulator(_) => {}
        }
    }

    fn leave_rest(&mut self) {
        if !self.motion.is_moving() {
            self.motion = Motion::moved_by(self.mover, None);
        }
    }

    /// Lets the next correction be a jump, and keeps the local motion from counting as a push.
    fn forget_local_motion(&mut self) {
        self.pushes = LocalPushes::default();
        (self.sensed.early_action, self.sensed.action) = (None, None);
        self.motion.take_flight();
        self.correction.reset();
    }

    /// Returns `false` if the body is frozen already.
    fn freeze(&mut self, engine: &mut dyn EngineBody) -> bool {
        let is_loose = !engine.is_frozen();
        if is_loose {
            engine.execute(Command::Freeze);
            self.restraint = Some(Restraint::Stream);
        }
        is_loose
    }

    /// Returns `false` if the body was not frozen for a stream.
    fn unfreeze(&mut self, engine: &mut dyn EngineBody) -> bool {
        let restraint = self
            .restraint
            .take_if(|restraint| *restraint == Restraint::Stream);
        restraint
            .inspect(|_| engine.execute(Command::Thaw))
            .is_some()
    }
}

// Queries.
impl Body {
    /// Whether a local hand or seat holds the body.
    #[must_use]
    pub const fn is_held_locally(&self) -> bool {
        matches!(self.restraint, Some(Restraint::Hand | Restraint::Seat))
    }

    /// Whether [`BodyEvent::Seated`] is in effect.
    #[must_use]
    pub const fn is_seated(&self) -> bool {
        matches!(self.restraint, Some(Restraint::Seat))
    }

    /// Whether local physics could move the body in the last tick.
    #[must_use]
    pub const fn is_dynamic(&self) -> bool {
        self.sensed.mode.is_dynamic()
    }

    /// Whether the local scene moves the body, by physics or with its seat. Otherwise its transform
    /// is synced like any live property.
    #[must_use]
    pub fn is_simulated(&self) -> bool {
        self.is_dynamic() || self.restraint == Some(Restraint::Seat)
    }

    /// Whether every game simulates the body, because hands pull its mechanism.
    #[must_use]
    pub fn is_pulled(&self) -> bool {
        self.restraint == Some(Restraint::Seat) && self.correction.is_jointed()
    }

    /// Whether another player moves a pulled body, or has confirmed its pose since the pull began.
    #[must_use]
    pub fn is_superseded(&self, mover: Mover) -> bool {
        mover != Mover::Me && (mover != Mover::Nobody || self.motion.is_misplaced())
    }

    /// Whether the copy has missed a motion, and is still on its way to the confirmed pose.
    pub(crate) fn awaits_placement(&self) -> bool {
        self.motion.is_misplaced() && !self.is_fast()
    }

    /// Whether the body may have flights. Their shifts would take it off a joint.
    const fn hides_latency(&self) -> bool {
        self.config.hides_latency && !self.correction.is_jointed()
    }

    /// Whether physics moves the body, and this player's copy is authoritative.
    #[must_use]
    pub fn is_simulated_by_me(&self) -> bool {
        self.mover == Mover::Me && self.is_dynamic()
    }

    /// The state at the end of the last tick, if physics moves the body.
    #[must_use]
    pub const fn last_state(&self) -> Option<&BodyState> {
        self.sensed.state.as_ref()
    }

    /// How far the body is behind the present, if it is in flight.
    #[must_use]
    pub fn lag(&self) -> Option<Micros> {
        Some(self.motion.flight()?.filter.lag())
    }

    /// The session time that the body shows in a frame at the session time `now`, if it is in
    /// flight. The result does not decrease until the body takes a new course.
    #[must_use]
    pub fn shown_at(&self, now: Micros) -> Option<Micros> {
        Some(self.motion.flight()?.filter.shown_at(now))
    }

    /// Whether another player already holds the body, which is still flying here.
    #[must_use]
    pub fn is_caught(&self) -> bool {
        self.motion.flight().is_some()
            && matches!(self.received.oldest(), Some((_, BodyMotion::Held)))
    }

    /// Whether the owner is streaming the body in motion at a session time. A confirmed pose that
    /// arrives then is from before the throw, and was delayed by a retransmission.
    #[must_use]
    pub fn is_thrown(&self, session_time: Micros) -> bool {
        matches!(self.mover, Mover::Owner(_)) && self.received.is_in_motion(session_time)
    }

    /// Whether the body is in flight, or fast enough to begin one in this tick.
    pub(crate) fn is_fast(&self) -> bool {
        let is_fast = |state: &BodyState| speed(state) >= FAST_M_S;
        self.motion.flight().is_some()
            || self.last_state().is_some_and(is_fast)
            || match self.received.oldest() {
                Some((_, BodyMotion::Simulated(state) | BodyMotion::Teleported(state))) => {
                    is_fast(&state)
                }
                _ => false,
            }
    }

    pub(crate) fn is_awake(&self) -> bool {
        self.sensed.mode == Mode::Awake && self.restraint != Some(Restraint::Seat)
    }

    /// Whether the copy moves as its present mover has sent it.
    pub(crate) fn is_on_course(&self) -> bool {
        self.is_awake() && (self.mover == Mover::Nobody || self.motion.sent_speed_m_s().is_some())
    }

    pub(crate) const fn config(&self) -> BodyConfig {
        self.config
    }

    pub(crate) const fn mark(&self) -> TeleportMark {
        self.mark
    }

    pub(crate) const fn priority(&mut self) -> &mut SendPriority {
        &mut self.priority
    }

    pub(crate) const fn take_jump(&mut self) -> Option<BodyOffset> {
        self.jump.take()
    }
}
