//! What this player knows of a physics body that all players share.

use glam::Vec3;
use godot::{classes::Node, prelude::*};
use synced_client::{
    physics::{
        BodyCorrection, BodyMotion, BodyOffset, LocalPushes, PushContext, ReceivedMotion,
        RestDetector, SendPriority, is_discontinuous, nearly_rests_alike,
    },
    teleport::TeleportMark,
};
use synced_protocol::{
    id::{LogIndex, PlayerId, PropertyId},
    mutation::Lane,
    time::Micros,
    value::BodyState,
};

use super::{ownership::BodyRole, push_watch::PushWatch};
use crate::engine::rigid_body::RigidBody;

/// A body that only this player has set in motion, which others do not confirm, returns after this
/// time.
const UNCONFIRMED: Micros = Micros::from_millis(500);
/// After this time nobody else has seen the force that set it in motion.
const PUSHED: Micros = Micros::from_millis(200);
/// In metres a second.
const SLOW: f32 = 0.5;
/// Metres. If datagrams are lost while a body is thrown, it starts its flight behind the thrower's.
/// Beyond this distance it jumps, since a smooth correction would last for the whole flight.
const THROW_LAG_MAX: f32 = 0.1;
/// A body that was in flight this recently cannot have come to rest yet.
const IN_FLIGHT: Micros = Micros::from_millis(300);
/// A body that others keep from its place is put there after so many attempts to go there smoothly.
const ATTEMPTS_MAX: u32 = 2;

/// A physics body that all players share.
#[derive(Debug)]
pub(crate) struct SharedBody {
    body: RigidBody,
    /// The live property whose stream has the body's state.
    property: PropertyId,
    role: BodyRole,
    is_vehicle: bool,
    /// Frozen here, because another player holds it.
    is_frozen_here: bool,
    /// Whether something in this scene holds it, and moves it about.
    is_taken: bool,
    /// Whether physics moves it here, not a hand or a script.
    is_simulated: bool,
    /// Whether it is in a place that every player's scene has, and goes where that goes.
    is_seated: bool,
    received: ReceivedMotion,
    /// Who sent what was received.
    sender: PlayerId,
    /// How fast it was there, in metres a second.
    sent_speed: f32,
    /// The session time of the newest received state, if the body was in flight then.
    flew_at: Option<Micros>,
    correction: BodyCorrection,
    rest: RestDetector,
    priority: SendPriority,
    resting: Resting,
    /// When another player took it over, in local time.
    lost_at: Micros,
    pushes: LocalPushes,
    watch: PushWatch,
    /// Its state in the last tick in which physics could move it, to detect a move by a script.
    last_state: Option<BodyState>,
    /// Its last teleport since this player began to simulate it.
    mark: TeleportMark,
    /// The offset by which it has to jump after this tick's update.
    jump: Option<BodyOffset>,
}

/// Whether the body lies where the session has confirmed it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Resting {
    /// It is in motion.
    No,
    /// This player has proposed where it rests.
    Proposed,
    /// It has to be put there, and was tried so many times.
    Due(u32),
    /// It lies there. Since then physics was awake for this long, and may have moved it a little,
    /// here alone.
    Yes(Micros),
}

/// What a tick of a body leads to.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum BodyUpdate {
    None,
    /// Send its state.
    Moves(BodyState),
    /// Confirm where it rests.
    Rests,
    /// Put it where the session has confirmed it.
    Place,
    /// No physics engine moves it like this: put it where the session has confirmed it.
    Implausible,
    /// It moves, and nobody simulates it.
    Abandoned,
}

/// Where received motion stands in this tick.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Tick {
    /// Local time.
    pub now: Micros,
    pub length: Micros,
    /// For how long physics has moved the bodies: less than `length` in slow motion, and zero while the game is paused.
    pub simulated: Micros,
    /// Whether bodies at rest that physics keeps awake are put to sleep: all in the same tick, or they would wake each other.
    pub puts_to_sleep: bool,
    /// The session time at which the player who moves the body is shown.
    pub shown_at: Micros,
    /// The last log entry that was applied.
    pub log_index: LogIndex,
    /// Whether this player owns the body, or has requested it.
    pub is_held: bool,
}

impl SharedBody {
    /// `None` unless `root` is a body whose transform is live.
    pub(crate) fn new(root: &Gd<Node>, properties: &[(String, Lane)]) -> Option<Self> {
        let property = properties.iter().position(|(_, lane)| *lane == Lane::Body);
        let body = RigidBody::of(root)?;
        body.report_contacts();
        Some(Self {
            property: PropertyId(u8::try_from(property?).ok()?),
            role: BodyRole::Free,
            is_vehicle: root.is_class("VehicleBody3D"),
            is_frozen_here: false,
            is_taken: false,
            is_simulated: !body.is_frozen(),
            is_seated: false,
            body,
            received: ReceivedMotion::default(),
            sender: PlayerId::SERVER,
            sent_speed: 0.0,
            flew_at: None,
            correction: BodyCorrection::default(),
            rest: RestDetector::default(),
            priority: SendPriority::default(),
            resting: Resting::No,
            lost_at: Micros::ZERO,
            pushes: LocalPushes::default(),
            watch: PushWatch::Off,
            last_state: None,
            mark: TeleportMark::default(),
            jump: None,
        })
    }

    pub(crate) const fn property(&self) -> PropertyId {
        self.property
    }

    /// Whether it is frozen because another player holds it.
    pub(crate) const fn is_frozen_here(&self) -> bool {
        self.is_frozen_here
    }

    /// Something in this scene holds the body from now on, and keeps it frozen.
    pub(crate) const fn taken(&mut self) {
        self.is_taken = true;
        self.is_frozen_here = false;
    }

    /// What holds the body is at the same place for every player.
    pub(crate) const fn seated(&mut self) {
        self.is_seated = true;
    }

    /// Nothing in this scene holds the body any more.
    pub(crate) fn let_go(&mut self, is_held_elsewhere: bool) {
        self.is_taken = false;
        self.is_seated = false;
        if is_held_elsewhere && !self.body.is_frozen() {
            self.body.set_frozen(true);
            self.is_frozen_here = true;
            self.resting = Resting::Due(0);
        }
    }

    /// Whether the scene itself moves the body here: by physics, whoever simulates it, or with the place that it is in. Else its
    /// transform is synced like any live property.
    pub(crate) const fn is_simulated(&self) -> bool {
        self.is_simulated || self.is_seated
    }

    /// Whether a script or a hand holds it at this moment.
    pub(crate) fn is_held_still(&self) -> bool {
        self.body.is_frozen()
    }

    /// Whether a script has frozen it, to keep it where it is or to move it.
    pub(crate) fn is_frozen_by_game(&self) -> bool {
        !self.is_taken && self.body.is_freeze_enabled()
    }

    /// Whether physics moves it, and this player decides how.
    pub(crate) fn is_simulated_by_me(&self) -> bool {
        self.role == BodyRole::Own && self.is_simulated
    }

    pub(crate) const fn priority(&mut self) -> &mut SendPriority {
        &mut self.priority
    }

    pub(crate) const fn lost_at(&self) -> Micros {
        self.lost_at
    }

    pub(crate) fn contacts(&self, contacts: &mut Vec<InstanceId>) {
        self.body.contacts(contacts);
    }

    /// Whether a script has pushed it. A force, unlike an impulse, shows only in that the body
    /// moves here alone, and not by a little.
    pub(crate) fn is_pushed_here(&self, now: Micros) -> bool {
        let is_forced = matches!(self.resting, Resting::Yes(awake) if awake >= PUSHED);
        self.pushes.is_recent(now)
            || (is_forced && self.body.node_velocities().linear.length() > SLOW)
    }

    /// The game's scripts run next in this tick, and may push the body.
    pub(crate) fn watch_pushes(&mut self) {
        let is_unowned = matches!(self.role, BodyRole::Free | BodyRole::Simulated(_));
        // A vehicle's wheels apply impulses in every tick, which would look like a script's push.
        if is_unowned && self.is_simulated && !self.is_seated && !self.is_vehicle {
            self.watch.begin(&self.body);
        } else {
            self.watch = PushWatch::Off;
        }
    }

    /// The physics ticks of a frame are over, and its scripts run next.
    pub(crate) fn after_step(&mut self) {
        self.watch.after_step(&self.body);
    }

    /// Scripts have run since the last look at the body.
    pub(crate) fn detect_push(&mut self, context: PushContext) {
        self.watch.detect(&self.body, &mut self.pushes, context);
    }

    /// Returns since when this player pushes the body, if that now takes it from its simulator.
    pub(crate) fn decide_push(&mut self, now: Micros) -> Option<LogIndex> {
        self.pushes.decide(now)
    }

    /// The other players jump to the next state that this player sends.
    pub(crate) const fn teleported(&mut self) {
        self.mark = self.mark.next();
        // Else the same move would count twice.
        self.last_state = None;
        self.resting = Resting::No;
    }

    /// Whether a script has moved the node since the last physics tick.
    pub(crate) fn was_moved_by_script(&self) -> bool {
        let moved = |before| BodyOffset::between(before, &self.body.state());
        let before = self.last_state.as_ref();
        before.is_some_and(|before| !moved(before).is_unnoticed())
    }

    /// Another player's jump was confirmed. The body stays there until that player's stream goes
    /// on.
    pub(crate) fn jump_confirmed(&mut self) {
        self.received.jump_confirmed();
        self.correction.clear();
        self.resting = Resting::Due(ATTEMPTS_MAX);
    }

    /// The mark for the states that this player sends.
    pub(crate) const fn mark(&self) -> TeleportMark {
        self.mark
    }

    /// The offset by which the body has to jump after this tick's update.
    pub(crate) const fn take_jump(&mut self) -> Option<BodyOffset> {
        self.jump.take()
    }

    /// Whether it is nearly where it is for the player who simulates it. What flies is shown here a little later.
    pub(crate) fn is_up_to_date(&self) -> bool {
        self.sent_speed < SLOW
    }

    /// Whether physics moves it here at this moment.
    pub(crate) fn is_awake(&self) -> bool {
        self.is_simulated && !self.body.is_sleeping()
    }

    /// Gives the body back to physics, if it was frozen here.
    pub(crate) fn thaw(&mut self) {
        if std::mem::take(&mut self.is_frozen_here) {
            self.body.set_frozen(false);
        }
    }

    /// The session has confirmed where the body is. What was streamed before is over. If this player proposed it, the body may have moved
    /// on meanwhile.
    pub(crate) fn confirmed(&mut self, is_own_write: bool) {
        if !is_own_write {
            self.received.clear();
        }
        if !is_own_write || self.resting != Resting::No {
            self.resting = Resting::Due(0);
        }
    }

    /// Whether its owner streams its flight at this session time. A confirmed pose is then the one
    /// from before a throw, which a retransmission has delayed.
    pub(crate) fn is_thrown(&self, now: Micros) -> bool {
        let is_flying = self.flew_at.is_some_and(|at| now.since(at) < IN_FLIGHT);
        is_flying && matches!(self.role, BodyRole::Owned(_))
    }

    /// Where it rests was not confirmed: it is proposed again later.
    pub(crate) const fn rest_refused(&mut self) {
        self.resting = Resting::No;
        self.rest.restart();
    }

    /// Another player streams a state, or a transform if the body is held there.
    pub(crate) fn received(&mut self, sender: PlayerId, stamp: Micros, motion: BodyMotion) {
        if std::mem::replace(&mut self.sender, sender) != sender {
            self.received = ReceivedMotion::default();
        }
        self.flew_at = None;
        if let BodyMotion::Simulated(state) = &motion {
            self.pushes.received(state);
            self.flew_at = (Vec3::from(state.linear_velocity).length() >= SLOW).then_some(stamp);
        }
        self.received.push(stamp, motion);
    }

    /// A physics tick has passed.
    pub(crate) fn tick(&mut self, role: BodyRole, tick: Tick) -> BodyUpdate {
        if self.is_seated {
            return BodyUpdate::None;
        }
        if role != self.role {
            self.change_role(role, tick.now);
        }
        let was_simulated = self.is_simulated;
        self.is_simulated = self.is_moved_in(tick);
        let is_resting = role != BodyRole::Own && matches!(self.resting, Resting::Yes(_));
        if was_simulated && !self.is_simulated && is_resting && self.is_stuck(tick) {
            // Physics will not put it to sleep any more, which is when it gets its exact place and is kept there.
            self.resting = Resting::Due(0);
        }
        self.detect_teleport(tick);
        match role {
            BodyRole::Own => {
                self.pushes.simulated(tick.now, tick.log_index);
                self.received.skip_until(tick.shown_at);
                self.simulate(tick)
            }
            BodyRole::Owned(_) | BodyRole::Simulated(_) if self.follow(tick) => BodyUpdate::None,
            BodyRole::Owned(_) => {
                self.hold_still();
                self.lie(tick)
            }
            _ => self.lie(tick),
        }
    }

    /// A script that moves a simulated body teleports it, with or without a call of `teleport()`.
    fn detect_teleport(&mut self, tick: Tick) {
        if !self.is_simulated {
            self.last_state = None;
            return;
        }
        let is_own = self.role == BodyRole::Own;
        if !is_own && self.last_state.is_some() && self.body.is_sleeping() {
            return;
        }
        let state = self.body.state();
        let before = self.last_state.replace(state).filter(|_| is_own);
        let Some(before) = before else { return };
        if is_discontinuous(&before, &state, tick.simulated) {
            self.mark = self.mark.next();
        }
        // Godot Physics lets a body sleep on when a script moves it.
        if self.body.is_sleeping() && !BodyOffset::between(&before, &state).is_unnoticed() {
            self.resting = Resting::No;
        }
    }

    /// Whether physics moves it in this tick. Where it does not, somebody else has to simulate the body.
    fn is_moved_in(&self, tick: Tick) -> bool {
        tick.simulated > Micros::ZERO && !self.body.is_frozen() && self.body.is_enabled()
    }

    /// Whether the game has frozen it while nobody owns it, as an arrow that sticks where it hit. It rests there.
    fn is_stuck(&self, tick: Tick) -> bool {
        !tick.is_held
            && tick.simulated > Micros::ZERO
            && self.is_frozen_by_game()
            && self.body.is_enabled()
    }

    /// Its owner keeps it where it was confirmed, maybe in the air, and streams nothing meanwhile.
    fn hold_still(&mut self) {
        if self.is_simulated {
            self.body.set_frozen(true);
            self.is_frozen_here = true;
            self.is_simulated = false;
        }
    }

    fn change_role(&mut self, role: BodyRole, now: Micros) {
        let before = std::mem::replace(&mut self.role, role);
        if before == BodyRole::Own {
            self.lost_at = now;
            self.mark = TeleportMark::default();
            if self.resting == Resting::Proposed {
                // Another player took it before that was confirmed.
                self.resting = Resting::No;
            }
        }
        if before.sender() != role.sender() {
            self.correction.clear();
            self.pushes.forget_stream();
            self.sent_speed = 0.0;
        }
        // What the new one sent may have been received before this tick.
        if self.sender != role.sender() {
            self.received.clear();
        }
        match role {
            BodyRole::Own => {
                self.thaw();
                self.resting = Resting::No;
                self.rest.restart();
            }
            // Its owner held it still, and has nothing to stream if it goes on resting there.
            BodyRole::Simulated(_) if self.resting != Resting::No => self.thaw(),
            // Who held it has left.
            BodyRole::Free => self.thaw(),
            BodyRole::Owned(_) | BodyRole::Simulated(_) => {}
        }
    }

    fn simulate(&mut self, tick: Tick) -> BodyUpdate {
        let is_stuck = self.is_stuck(tick);
        if !self.is_simulated && !is_stuck {
            self.resting = Resting::No;
            return BodyUpdate::None;
        }
        let mut is_asleep = self.body.is_sleeping();
        if is_asleep && self.is_vehicle {
            // Neither its engine nor a released brake would wake it.
            self.body.set_sleeping(false);
            is_asleep = false;
        }
        if is_asleep && matches!(self.resting, Resting::Proposed | Resting::Yes(Micros::ZERO)) {
            return BodyUpdate::None;
        }
        let mut state = self.body.state();
        if is_stuck {
            state.linear_velocity = Default::default();
            state.angular_velocity = Default::default();
        }
        if !state.is_plausible() {
            self.resting = Resting::Due(ATTEMPTS_MAX);
            return BodyUpdate::Implausible;
        }
        if !self.rest.is_at_rest(&state, tick.simulated) {
            self.resting = Resting::No;
            // Asleep or not, until its rest is confirmed: who sends nothing counts as gone.
            return BodyUpdate::Moves(state);
        }
        match self.resting {
            Resting::No => {
                self.resting = Resting::Proposed;
                BodyUpdate::Rests
            }
            Resting::Proposed => BodyUpdate::None,
            Resting::Due(_) | Resting::Yes(_) => self.settle(is_asleep, tick),
        }
    }

    /// The body lies where it was confirmed, or nearly so. Once physics has put it to sleep, it is put there exactly: before, that would
    /// move what it lies on or carries.
    fn settle(&mut self, is_asleep: bool, tick: Tick) -> BodyUpdate {
        if let Resting::Yes(awake) = &mut self.resting {
            *awake = *awake + tick.length;
            if !is_asleep && !tick.puts_to_sleep {
                return BodyUpdate::None;
            }
            self.resting = Resting::Due(ATTEMPTS_MAX);
        }
        BodyUpdate::Place
    }

    /// Shows what another player streams. Returns whether there was anything to show.
    fn follow(&mut self, tick: Tick) -> bool {
        let time_scale = tick.simulated.as_secs_f64() / tick.length.as_secs_f64();
        match self.received.take_until(tick.shown_at, time_scale) {
            Some(BodyMotion::Held) => {
                self.resting = Resting::No;
                if !self.body.is_frozen() {
                    self.body.set_frozen(true);
                    self.is_frozen_here = true;
                }
                self.is_simulated = false;
            }
            Some(BodyMotion::Simulated(there)) => {
                let was_held = self.is_frozen_here;
                let here = self.begin_to_follow(&there, tick);
                let offset = BodyOffset::between(&here, &there);
                if was_held && self.is_simulated && offset.distance.length() > THROW_LAG_MAX {
                    self.jump_to(&there, offset);
                } else if !self.pushes.is_undecided() && !nearly_rests_alike(&here, &there) {
                    self.correction.aim(&here, &there);
                    self.set_in_motion(&there);
                }
            }
            Some(BodyMotion::Teleported(there)) => {
                let here = self.begin_to_follow(&there, tick);
                self.jump_to(&there, BodyOffset::between(&here, &there));
                self.last_state = Some(there);
            }
            None if self.resting != Resting::No && self.received.is_empty() => return false,
            None => {}
        }
        self.correct(tick);
        true
    }

    /// Moves the body to a received state without smoothing.
    fn jump_to(&mut self, there: &BodyState, offset: BodyOffset) {
        self.correction.clear();
        self.set_in_motion(there);
        self.jump = self.is_simulated.then_some(offset);
    }

    /// Gives the body another player's velocities. The node would notice only in the next tick that
    /// this wakes it, and a sleeping body is set back to its confirmed pose meanwhile.
    fn set_in_motion(&mut self, there: &BodyState) {
        self.body.set_velocities(there);
        if self.is_simulated && self.body.is_sleeping() {
            self.body.set_sleeping(false);
        }
    }

    /// A state that another player has simulated is due. Returns the body's state here.
    fn begin_to_follow(&mut self, there: &BodyState, tick: Tick) -> BodyState {
        if self.is_frozen_here {
            self.thaw();
            self.is_simulated = self.is_moved_in(tick);
        }
        self.resting = Resting::No;
        self.sent_speed = Vec3::from(there.linear_velocity).length();
        self.pushes.shown(tick.now, there);
        self.body.state()
    }

    /// Moves the body a little toward where it should be. Returns whether there is nothing left to correct.
    fn correct(&mut self, tick: Tick) -> bool {
        if !self.is_simulated {
            return true;
        }
        let step = self.correction.step(tick.length);
        match &step {
            Some(step) if step.is_far() => self.jump = Some(*step),
            Some(step) => self.body.shift(step),
            None => {}
        }
        step.is_none()
    }

    /// Nobody moves the body: it goes to where the session has confirmed it, and stays.
    fn lie(&mut self, tick: Tick) -> BodyUpdate {
        // Putting the body to sleep in its place would cancel a push.
        let is_pushed = self.role == BodyRole::Free && self.pushes.is_new(tick.now);
        let tick = Tick {
            puts_to_sleep: tick.puts_to_sleep && !is_pushed,
            ..tick
        };
        match &mut self.resting {
            Resting::Due(_) if is_pushed && self.is_simulated => BodyUpdate::Abandoned,
            Resting::Due(_) => {
                if self.correct(tick) {
                    return BodyUpdate::Place;
                }
                BodyUpdate::None
            }
            _ if !self.is_simulated => BodyUpdate::None,
            Resting::Yes(Micros::ZERO) if self.body.is_sleeping() => BodyUpdate::None,
            resting => {
                let is_at_rest = self.rest.is_at_rest(&self.body.state(), tick.simulated);
                match resting {
                    Resting::Yes(_) if is_at_rest => {
                        return self.settle(self.body.is_sleeping() && !is_pushed, tick);
                    }
                    // What it leans on may lie a little elsewhere here, so that it slides again and again.
                    Resting::Yes(awake) if *awake >= UNCONFIRMED && tick.puts_to_sleep => {
                        *resting = Resting::Due(ATTEMPTS_MAX);
                        return BodyUpdate::Place;
                    }
                    Resting::Yes(awake) => *awake = *awake + tick.length,
                    _ if is_at_rest => {
                        *resting = Resting::Due(0);
                        return BodyUpdate::None;
                    }
                    _ => {}
                }
                BodyUpdate::Abandoned
            }
        }
    }

    pub(crate) fn engine_body(&self) -> RigidBody {
        self.body.clone()
    }

    /// The confirmed transform was set while the body was in the state `before`. Returns whether it may stay there. Else it has to go back:
    /// it gets there smoothly, or once physics has put it to sleep.
    pub(crate) fn placed(&mut self, before: &BodyState, confirmed: &BodyState) -> bool {
        let Resting::Due(attempts) = self.resting else {
            return true;
        };
        let offset = BodyOffset::between(before, confirmed);
        if !self.is_simulated || attempts >= ATTEMPTS_MAX {
            self.resting = Resting::Yes(Micros::ZERO);
            self.last_state = Some(*confirmed);
            self.rest.begin_at(confirmed);
            return true;
        }
        if offset.is_unnoticed() {
            self.resting = Resting::Yes(Micros(1));
            self.rest.begin_at(before);
        } else {
            self.resting = Resting::Due(attempts + 1);
            self.correction.aim(before, confirmed);
        }
        false
    }
}
