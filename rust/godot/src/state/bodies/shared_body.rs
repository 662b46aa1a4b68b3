//! This player's state for a physics body that all players share.

use glam::Vec3;
use godot::{classes::Node, prelude::*};
use synced_client::{
    physics::{
        BodyCorrection, BodyMotion, BodyOffset, FlightStep, LocalPushes, PushContext,
        ReceivedMotion, RestDetector, SendPriority, Velocities, is_discontinuous,
        nearly_rests_alike,
    },
    teleport::TeleportMark,
};
use synced_protocol::{
    id::{LogIndex, PlayerId, PropertyId},
    mutation::Lane,
    time::Micros,
    value::{BodyState, Value},
};

use super::{
    flying::{self, FlightTick, Flying},
    notices::Notices,
    own_touches::OwnTouches,
    push_watch::PushWatch,
    shifting,
    surroundings::Surroundings,
};
use crate::{
    engine::{rigid_body::RigidBody, space::Isometry},
    state::nodes::{ownership::BodyRole, replication_config::ReplicationConfig},
};

/// A body that moves locally but not for other players is reset after this time.
const UNCONFIRMED: Micros = Micros::from_millis(500);
/// If a body has moved only locally for this long, a local force is assumed to have pushed it.
const PUSHED: Micros = Micros::from_millis(200);
/// The speed below which a body counts as slow, in meters per second.
const SLOW: f32 = 0.5;
/// A larger change of velocity in one tick, in meters per second, is an impact.
const IMPACT: f32 = 1.0;
/// The maximum distance, in meters, by which a thrown body may lag behind the thrower's copy after
/// packet loss. Beyond this distance the body jumps, because a smooth correction would last for the
/// whole flight.
const THROW_LAG_MAX: f32 = 0.1;
/// A body that was in flight this recently cannot have come to rest yet.
const IN_FLIGHT: Micros = Micros::from_millis(300);
/// The number of smooth corrections after which a blocked body is moved directly to its confirmed
/// pose.
const ATTEMPTS_MAX: u32 = 2;

/// A physics body that all players share.
#[derive(Debug)]
pub(crate) struct SharedBody {
    body: RigidBody,
    /// The live property whose stream carries the body's state.
    property: PropertyId,
    role: BodyRole,
    /// The local time at which the role last changed.
    role_changed_at: Micros,
    is_vehicle: bool,
    /// Whether the body is frozen locally because another player holds it.
    is_frozen_here: bool,
    /// Whether a local node holds and moves the body.
    is_taken: bool,
    /// Whether local physics moves the body, as opposed to a hand or a script.
    is_simulated: bool,
    /// Whether the body is attached to a holder that exists in every player's scene, such as a snap
    /// zone.
    is_seated: bool,
    received: ReceivedMotion,
    /// The sender of the received motion.
    sender: PlayerId,
    /// The body's speed at the sender, in meters per second.
    sent_speed: f32,
    /// The session time of the newest received state, if the body was in flight then.
    flew_at: Option<Micros>,
    correction: BodyCorrection,
    rest: RestDetector,
    priority: SendPriority,
    resting: Resting,
    /// Whether the local motion continues from before a stall of this game.
    is_stale: bool,
    /// The local time at which another player took the body over.
    lost_at: Micros,
    pushes: LocalPushes,
    watch: PushWatch,
    /// The body's state in the last tick in which physics could move it. Used to detect moves by
    /// scripts.
    last_state: Option<BodyState>,
    /// The body's last teleport since this player began to simulate it.
    mark: TeleportMark,
    /// The offset by which the body must jump after this tick's update.
    jump: Option<BodyOffset>,
    /// The pose that a gliding body has reached. Physics may push the body away from it.
    glide: Option<BodyState>,
    /// Whether the last physics step began an impact.
    is_hit: bool,
    flying: Flying,
    /// Whether the body was in flight when this tick began. A script's stroke ends the flight.
    was_flying: bool,
    /// Whether a state of the present sender has been applied.
    follows_sender: bool,
    /// `None` unless the body's contacts are confirmed.
    touches: Option<Box<OwnTouches>>,
    notices: Notices,
    /// The global movement of the world root since the last tick.
    shift: Option<Box<Isometry>>,
}

/// Whether the body is at its confirmed pose.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Resting {
    /// The body is moving.
    No,
    /// This player has proposed its resting pose.
    Proposed,
    /// The body must be moved to its confirmed pose. The value is the number of attempts so far.
    Due(u32),
    /// The body is at its confirmed pose. The value is the time it has been awake since then,
    /// during which local physics may have moved it slightly.
    Yes(Micros),
}

/// What happens to a body that was just moved to its confirmed pose.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Placement {
    /// It stays there, asleep.
    Stays,
    /// It is moved back, and reaches the pose by smooth correction or when it falls asleep.
    Later,
    /// It is moved back and then by this offset, asleep, so that it passes what blocks its way.
    Glides(BodyOffset),
}

/// The action that a body needs after a tick.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum BodyUpdate {
    None,
    /// Send the body's state.
    Moves(BodyState),
    /// Confirm the body's resting pose.
    Rests,
    /// Move the body to its confirmed pose.
    Place,
    /// The motion is physically implausible, so move the body to its confirmed pose.
    Implausible,
    /// The body is moving, but nobody simulates it.
    Abandoned,
}

/// The inputs for updating a body in one tick.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Tick {
    /// Local time.
    pub now: Micros,
    pub length: Micros,
    /// The simulated time: less than `length` in slow motion, and zero while the game is paused.
    pub simulated: Micros,
    /// Whether to force resting bodies to sleep in this tick. They must all sleep in the same tick,
    /// or they would wake each other.
    pub puts_to_sleep: bool,
    /// The playout time of the player who moves the body, in session time.
    pub shown_at: Micros,
    pub session_time: Micros,
    pub me: PlayerId,
    /// The last log entry that was applied.
    pub log_index: LogIndex,
    /// Whether this player owns the body, or has requested it.
    pub is_held: bool,
}

impl SharedBody {
    /// Returns `None` unless `root` is a body with a live transform.
    pub(crate) fn new(root: &Gd<Node>, config: &ReplicationConfig) -> Option<Self> {
        let property = config
            .properties
            .iter()
            .position(|(_, lane)| *lane == Lane::Body);
        let body = RigidBody::of(root)?;
        body.report_contacts();
        Some(Self {
            property: PropertyId(u8::try_from(property?).ok()?),
            role: BodyRole::Free,
            role_changed_at: Micros::ZERO,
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
            is_stale: false,
            lost_at: Micros::ZERO,
            pushes: LocalPushes::default(),
            watch: PushWatch::Off,
            last_state: None,
            mark: TeleportMark::default(),
            jump: None,
            glide: None,
            is_hit: false,
            flying: Flying::default(),
            was_flying: false,
            follows_sender: false,
            touches: config.confirms_contacts.then(Box::default),
            notices: Notices::default(),
            shift: None,
        })
    }

    pub(crate) const fn property(&self) -> PropertyId {
        self.property
    }

    /// Whether the body is frozen because another player holds it.
    pub(crate) const fn is_frozen_here(&self) -> bool {
        self.is_frozen_here
    }

    /// Records that a local node now holds the body and keeps it frozen.
    pub(crate) const fn taken(&mut self) {
        self.is_taken = true;
        self.is_frozen_here = false;
    }

    /// Records that the body's holder is at the same position for every player.
    pub(crate) const fn seated(&mut self) {
        self.is_seated = true;
    }

    /// Records that no local node holds the body any more.
    pub(crate) fn let_go(&mut self, is_held_elsewhere: bool) {
        self.is_taken = false;
        self.is_seated = false;
        if is_held_elsewhere && !self.body.is_frozen() {
            self.body.set_frozen(true);
            self.is_frozen_here = true;
            self.resting = Resting::Due(0);
        }
    }

    /// Whether the local scene moves the body, either by physics (regardless of authority) or with
    /// its holder. Otherwise its transform is synced like any live property.
    pub(crate) const fn is_simulated(&self) -> bool {
        self.is_simulated || self.is_seated
    }

    /// Whether a script or a hand is currently holding the body.
    pub(crate) fn is_held_still(&self) -> bool {
        self.body.is_frozen()
    }

    /// Whether a script has frozen the body, to keep it in place or to move it.
    pub(crate) fn is_frozen_by_game(&self) -> bool {
        !self.is_taken && self.body.is_freeze_enabled()
    }

    /// Whether physics moves the body and this player has authority over it.
    pub(crate) fn is_simulated_by_me(&self) -> bool {
        self.role == BodyRole::Own && self.is_simulated
    }

    pub(crate) const fn priority(&mut self) -> &mut SendPriority {
        &mut self.priority
    }

    /// How far the body is behind the present, if it is in flight.
    pub(crate) fn lag(&self) -> Option<Micros> {
        self.flying.lag()
    }

    /// Records that this player's touch claims the body. Returns the state to send at once.
    pub(crate) fn touched(&mut self, now: Micros) -> Option<BodyState> {
        if self.role == BodyRole::Own {
            self.notices.contest(now);
        } else {
            self.announce(self.role);
        }
        self.add_touch();
        Some(self.body.state_for_step()).filter(BodyState::is_plausible)
    }

    fn announce(&mut self, former: BodyRole) {
        if self.was_flying {
            self.notices.announce(former.sender());
        }
    }

    pub(crate) const fn has_notice(&self) -> bool {
        self.notices.has_outgoing()
    }

    /// Returns the former mover and the body's motion, if a notice of this player's touch is due.
    pub(crate) fn take_notice(&mut self) -> Option<(PlayerId, Value)> {
        let former = self
            .notices
            .take_outgoing()
            .filter(|_| self.body.is_alive())?;
        let state = self.body.state_for_step();
        let motion = if self.body.is_frozen() {
            Value::Vector3(state.position)
        } else {
            Value::Body(state)
        };
        Some((former, motion))
    }

    /// Whether a player can have touched the flying body at a shared position.
    pub(crate) fn may_be_touched_at(&self, player: PlayerId, position: Vec3, now: Micros) -> bool {
        self.notices.trusts(player, now) && self.flying.passes(&self.body, position)
    }

    pub(crate) fn begin_announced(&mut self, now: Micros) {
        self.notices.follow(now, self.body.state());
    }

    /// Returns whether the claim of an announced touch is overdue, and then undoes that touch. A
    /// stream does so unless the body `is_own`.
    pub(crate) fn revoke_overdue(
        &mut self,
        announcer: PlayerId,
        is_own: bool,
        now: Micros,
    ) -> bool {
        let Some(before) = self.notices.take_expired(announcer, now) else {
            return false;
        };
        self.flying.end(&self.body);
        if is_own {
            self.unfreeze();
            self.body.set_velocities(&before);
            self.jump = Some(BodyOffset::between(&self.body.state(), &before));
        }
        true
    }

    pub(crate) const fn is_hit(&self) -> bool {
        self.is_hit
    }

    /// The body's position if a script has just struck it.
    pub(crate) fn struck_at(&self) -> Option<Vec3> {
        self.pushes
            .has_stroke()
            .then(|| self.body.state().position.into())
    }

    /// Whether the body is in flight, or may begin one in this tick.
    pub(crate) fn is_fast(&self) -> bool {
        self.last_state.as_ref().is_some_and(flying::is_fast)
            || self.pushes.has_stroke()
            || match self.received.oldest() {
                Some((_, BodyMotion::Simulated(it) | BodyMotion::Teleported(it))) => {
                    flying::is_fast(&it)
                }
                _ => false,
            }
    }

    /// The position of a slow body that a flying one could set in motion.
    pub(crate) fn as_obstacle(&self) -> Option<(Vec3, RigidBody)> {
        let state = self
            .last_state
            .filter(|it| !flying::is_fast(it) && self.body.is_alive())?;
        Some((state.position.into(), self.body.clone()))
    }

    /// Whether another player already holds the body, which is still flying here.
    pub(crate) fn is_caught(&self) -> bool {
        self.flying.lag().is_some() && matches!(self.received.oldest(), Some((_, BodyMotion::Held)))
    }

    pub(crate) const fn set_caught_at(&mut self, position: Vec3) {
        self.flying.set_caught_at(position);
    }

    pub(crate) const fn follows_sender(&self) -> bool {
        self.follows_sender
    }

    pub(crate) fn add_touch(&mut self) {
        if let Some(touches) = &mut self.touches {
            touches.add();
        }
    }

    /// Whether this player has pushed, grabbed or claimed the body since the last call.
    pub(crate) fn take_touch(&mut self) -> bool {
        let is_in_hand = self.is_taken && !self.is_seated;
        self.touches.as_mut().is_some_and(|it| it.take(is_in_hand))
    }

    pub(crate) const fn lost_at(&self) -> Micros {
        self.lost_at
    }

    pub(crate) const fn role_changed_at(&self) -> Micros {
        self.role_changed_at
    }

    pub(crate) fn contacts(&self, contacts: &mut Vec<InstanceId>) {
        self.body.contacts(contacts);
    }

    /// Whether a script has pushed the body. An impulse is detected directly. A force can only be
    /// inferred from significant motion that no other player sees.
    pub(crate) fn is_pushed_here(&self, now: Micros) -> bool {
        let is_forced = matches!(self.resting, Resting::Yes(awake) if awake >= PUSHED);
        self.pushes.is_recent(now)
            || (is_forced && self.body.node_velocities().linear.length() > SLOW)
    }

    /// Whether the body has left its confirmed pose without a script's impulse.
    pub(crate) fn has_slipped(&self, now: Micros) -> bool {
        matches!(self.resting, Resting::Yes(_)) && !self.pushes.is_recent(now)
    }

    /// Lets the body be placed at its confirmed pose without smoothing.
    pub(crate) const fn put_back(&mut self) {
        self.resting = Resting::Due(ATTEMPTS_MAX);
    }

    /// Records that this game is behind the session. Returns whether that affects the body.
    pub(crate) fn mark_stale(&mut self) -> bool {
        let is_affected = self.is_awake() || self.is_frozen_here;
        self.is_stale |= is_affected;
        is_affected
    }

    /// Replaces stale motion, without smoothing, once a confirmed pose or a stream is available.
    fn drop_stale_motion(&mut self, now: Micros) {
        if !self.is_stale || self.role == BodyRole::Own {
            return;
        }
        if matches!(self.resting, Resting::Due(_)) || self.has_slipped(now) {
            self.put_back();
        } else if self.received.is_empty() {
            return;
        }
        self.is_stale = false;
        // The ticks since the stall would count as a new push, also when the stream ends.
        self.pushes = LocalPushes::default();
        self.flying.end(&self.body);
        self.correction.reset();
    }

    const fn can_be_claimed(&self) -> bool {
        matches!(self.role, BodyRole::Free | BodyRole::Simulated(_))
    }

    /// Whether the body needs the calls that detect pushes.
    pub(crate) fn is_watched(&self) -> bool {
        self.can_be_claimed() || self.touches.is_some() || self.watch != PushWatch::Off
    }

    /// Starts watching for pushes, before the game's scripts run in this tick.
    pub(crate) fn watch_pushes(&mut self) {
        // A vehicle's wheels apply impulses in every tick, which would look like a script's push.
        let can_be_pushed = self.is_simulated && !self.is_seated && !self.is_vehicle;
        if let Some(touches) = &mut self.touches {
            touches.watch(&self.body, can_be_pushed);
        }
        if self.can_be_claimed() && can_be_pushed {
            self.watch.begin(&self.body);
        } else {
            self.watch = PushWatch::Off;
        }
    }

    /// Called after a frame's physics ticks, before its scripts run.
    pub(crate) fn after_step(&mut self) {
        self.watch.after_step(&self.body);
        if let Some(touches) = &mut self.touches {
            touches.after_step(&self.body);
        }
    }

    /// Checks whether scripts have pushed the body since the last check.
    pub(crate) fn detect_push(&mut self, context: PushContext) {
        self.watch.detect(&self.body, &mut self.pushes, context);
        if let Some(touches) = &mut self.touches {
            touches.detect(&self.body, context, self.role == BodyRole::Own);
        }
    }

    /// If this player's push takes over the simulation of the body, returns the log index at which
    /// the push began.
    pub(crate) fn decide_push(&mut self, now: Micros) -> Option<LogIndex> {
        self.pushes.decide(now)
    }

    /// Marks the next sent state as a teleport, so that other players do not interpolate to it.
    pub(crate) fn teleported(&mut self) {
        self.flying.end(&self.body);
        self.mark = self.mark.next();
        // Clear the last state, or `detect_teleport` would count the same move again.
        self.last_state = None;
        self.resting = Resting::No;
    }

    /// Handles the global movement `step` of the world root.
    pub(crate) fn shifted(&mut self, step: Isometry) {
        if self.body.is_frozen() {
            return;
        }
        if step.rotation().is_some() && self.body.server_velocities() != Velocities::default() {
            shifting::turn(&mut self.body, step, self.last_state.as_ref());
        }
        self.shift = Some(Box::new(step));
    }

    /// Takes the offset by which the body must jump before this tick's update, after a shift.
    pub(crate) fn take_lost_motion(&mut self, simulated: Micros) -> Option<BodyOffset> {
        let step = self
            .shift
            .take()
            .filter(|_| self.is_awake() && !self.body.is_frozen())?;
        shifting::lost_motion(&self.body, *step, self.last_state.as_ref()?, simulated)
    }

    /// The shared position in the last tick, if physics moves the body.
    pub(crate) fn last_position(&self) -> Option<Vec3> {
        Some(self.last_state?.position.into())
    }

    /// Whether a script has moved the node since the last physics tick.
    pub(crate) fn was_moved_by_script(&self) -> bool {
        let moved = |before| BodyOffset::between(before, &self.body.state());
        let before = self.last_state.as_ref();
        before.is_some_and(|before| !moved(before).is_unnoticed())
    }

    /// Handles another player's confirmed jump. The body stays in place until that player's stream
    /// continues.
    pub(crate) fn jump_confirmed(&mut self) {
        self.received.jump_confirmed();
        self.correction.reset();
        self.resting = Resting::Due(ATTEMPTS_MAX);
    }

    /// The teleport mark for the states that this player sends.
    pub(crate) const fn mark(&self) -> TeleportMark {
        self.mark
    }

    /// Takes the offset by which the body must jump after this tick's update.
    pub(crate) const fn take_jump(&mut self) -> Option<BodyOffset> {
        self.jump.take()
    }

    /// Whether the local body is close to the simulating player's copy. Fast bodies lag behind by
    /// the playout delay.
    pub(crate) fn is_up_to_date(&self) -> bool {
        self.sent_speed < SLOW
    }

    /// Whether local physics is currently moving the body.
    pub(crate) fn is_awake(&self) -> bool {
        self.is_simulated && !self.body.is_sleeping()
    }

    /// Returns the body to the physics simulation, if it was frozen locally.
    pub(crate) fn thaw(&mut self) {
        self.flying.restore_collisions(&self.body);
        self.unfreeze();
    }

    fn unfreeze(&mut self) {
        if std::mem::take(&mut self.is_frozen_here) {
            self.body.set_frozen(false);
        }
    }

    /// Handles a confirmed pose from another player, which supersedes earlier streamed states.
    pub(crate) fn confirmed(&mut self) {
        self.flying.end(&self.body);
        self.received.clear();
        self.resting = Resting::Due(0);
    }

    /// Handles a confirmed pose that this player proposed. The body may have moved since.
    pub(crate) fn own_write_confirmed(&mut self) {
        if self.resting != Resting::No {
            self.resting = Resting::Due(0);
        }
    }

    /// Whether the owner is streaming the body in flight at session time `now`. A confirmed pose
    /// that arrives during the flight is from before the throw, and was delayed by a
    /// retransmission.
    pub(crate) fn is_thrown(&self, now: Micros) -> bool {
        let is_flying = self.flew_at.is_some_and(|at| now.since(at) < IN_FLIGHT);
        is_flying && matches!(self.role, BodyRole::Owned(_))
    }

    /// Handles a rejected resting pose. It is proposed again later.
    pub(crate) const fn rest_refused(&mut self) {
        self.resting = Resting::No;
        self.rest.restart();
    }

    /// Buffers another player's streamed state, or a transform if that player holds the body.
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

    /// Updates the body after a physics tick. `surroundings` is `None` if the body must not have a
    /// time of its own.
    pub(crate) fn tick(
        &mut self,
        role: BodyRole,
        tick: Tick,
        surroundings: Option<&Surroundings>,
    ) -> BodyUpdate {
        if self.is_seated {
            self.flying.end(&self.body);
            return BodyUpdate::None;
        }
        self.was_flying = self.flying.lag().is_some();
        if role != self.role {
            self.change_role(role, tick.now);
        }
        self.drop_stale_motion(tick.now);
        let was_simulated = self.is_simulated;
        self.is_simulated = self.is_moved_in(tick);
        let is_resting = role != BodyRole::Own && matches!(self.resting, Resting::Yes(_));
        if was_simulated && !self.is_simulated && is_resting && self.is_stuck(tick) {
            // A body normally gets its exact pose when it falls asleep, but physics will no longer
            // put this body to sleep.
            self.resting = Resting::Due(0);
        }
        if self.resting != Resting::Due(ATTEMPTS_MAX) {
            self.glide = None;
        }
        let velocity = |state: Option<BodyState>| Some(Vec3::from(state?.linear_velocity));
        let before = velocity(self.last_state);
        self.detect_teleport(tick);
        let change = before
            .zip(velocity(self.last_state))
            .map(|(before, after)| before.distance(after));
        self.is_hit = !self.is_hit && change.is_some_and(|change| change > IMPACT);
        match role {
            BodyRole::Own => {
                self.pushes.simulated(tick.now, tick.log_index);
                self.received.skip_until(tick.shown_at);
                let update = self.simulate(tick);
                self.fly(
                    tick,
                    surroundings.filter(|_| matches!(update, BodyUpdate::Moves(_))),
                );
                update
            }
            _ if self.fly(tick, surroundings) => BodyUpdate::None,
            BodyRole::Owned(_) | BodyRole::Simulated(_) if self.follow(tick) => BodyUpdate::None,
            BodyRole::Owned(_) => {
                self.hold_still();
                self.lie(tick)
            }
            _ => self.lie(tick),
        }
    }

    /// Shifts a flying body toward the time of the player that it approaches. Returns `false` if
    /// the body is not in flight.
    fn fly(&mut self, tick: Tick, surroundings: Option<&Surroundings>) -> bool {
        let is_own = self.role == BodyRole::Own;
        let can_fly = surroundings.is_some_and(|it| {
            self.flying.lag().is_some() || (it.allows_flights() && self.is_fast())
        }) && self.role != BodyRole::Free
            && !self.is_vehicle
            && !self.pushes.is_undecided()
            && (self.is_simulated || (self.is_frozen_here && !self.body.is_freeze_enabled()));
        let result = surroundings.filter(|_| can_fly).and_then(|surroundings| {
            let tick = FlightTick {
                body: &self.body,
                surroundings,
                sender: if is_own { tick.me } else { self.role.sender() },
                now: tick.session_time,
                shown_at: tick.shown_at,
                length: tick.length,
            };
            if is_own {
                Some((self.flying.lead(tick)?, None))
            } else {
                self.flying
                    .follow(&mut self.received, self.is_frozen_here, tick)
            }
        });
        let Some((FlightStep { state, is_jump }, remote)) = result else {
            self.flying.end(&self.body);
            return false;
        };
        let local = match remote {
            Some(remote) => self.begin_to_follow(&remote, tick),
            None => self.body.state(),
        };
        let offset = BodyOffset::between(&local, &state);
        if is_jump {
            self.jump = Some(offset);
        } else if !offset.is_negligible() {
            self.body.shift(&offset);
        }
        self.set_in_motion(&state);
        self.last_state = Some(state);
        self.correction.clear();
        self.correction.moved();
        true
    }

    /// Treats any move of a simulated body by a script as a teleport, even without a call to
    /// `teleport()`.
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
        let is_touching = || !self.body.is_sleeping() && self.body.has_contacts();
        if is_discontinuous(&before, &state, tick.simulated, is_touching) {
            self.flying.end(&self.body);
            self.mark = self.mark.next();
        }
        // Godot Physics does not wake a body when a script moves it.
        if self.body.is_sleeping() && !BodyOffset::between(&before, &state).is_unnoticed() {
            self.resting = Resting::No;
        }
    }

    /// Whether physics moves the body in this tick. If not, another player has to simulate it.
    fn is_moved_in(&self, tick: Tick) -> bool {
        tick.simulated > Micros::ZERO && !self.body.is_frozen() && self.body.is_enabled()
    }

    /// Whether the game has frozen the unowned body, like an arrow stuck in its target. This counts
    /// as resting.
    fn is_stuck(&self, tick: Tick) -> bool {
        !tick.is_held
            && tick.simulated > Micros::ZERO
            && self.is_frozen_by_game()
            && self.body.is_enabled()
    }

    /// Freezes the body. Its owner holds it at the confirmed pose, possibly in the air, and streams
    /// nothing.
    fn hold_still(&mut self) {
        if self.is_simulated {
            self.body.set_frozen(true);
            self.is_frozen_here = true;
            self.is_simulated = false;
        }
    }

    /// Takes the body out of the simulation, so that a recording can move it at any speed.
    pub(crate) fn follow_recording(&mut self) {
        if !self.is_seated && !self.body.is_frozen() {
            self.body.set_frozen(true);
            self.is_frozen_here = true;
        }
        self.is_simulated = false;
    }

    fn change_role(&mut self, role: BodyRole, now: Micros) {
        let before = std::mem::replace(&mut self.role, role);
        self.role_changed_at = now;
        if before == BodyRole::Own {
            self.lost_at = now;
            self.mark = TeleportMark::default();
            if self.resting == Resting::Proposed {
                // Another player took the body before its resting pose was confirmed.
                self.resting = Resting::No;
            }
        }
        if before.sender() != role.sender() {
            self.correction.clear();
            self.pushes.forget_stream();
            self.sent_speed = 0.0;
            self.follows_sender = false;
        }
        // States from the new sender may have arrived before this tick.
        if self.sender != role.sender() {
            self.received.clear();
        }
        match role {
            BodyRole::Own => {
                self.announce(before);
                self.flying.end(&self.body);
                self.thaw();
                self.resting = Resting::No;
                self.rest.restart();
            }
            // The owner held the body still, and has nothing to stream if it stays at rest.
            BodyRole::Simulated(_) if self.resting != Resting::No => self.thaw(),
            // The player who held the body has left.
            BodyRole::Free => self.thaw(),
            BodyRole::Owned(_) | BodyRole::Simulated(_) => {}
        }
    }

    fn simulate(&mut self, tick: Tick) -> BodyUpdate {
        let is_stuck = !self.is_simulated && self.is_stuck(tick);
        if !self.is_simulated && !is_stuck {
            self.resting = Resting::No;
            return BodyUpdate::None;
        }
        let mut is_asleep = self.body.is_sleeping();
        if is_asleep && self.is_vehicle {
            // Wake the vehicle, because neither engine force nor releasing the brake would.
            self.body.set_sleeping(false);
            is_asleep = false;
        }
        if is_asleep && matches!(self.resting, Resting::Proposed | Resting::Yes(Micros::ZERO)) {
            return BodyUpdate::None;
        }
        // `detect_teleport` has just read the state of a simulated body.
        let mut state = self.last_state.unwrap_or_else(|| self.body.state());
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
            self.correction.moved();
            // Keep sending until the resting pose is confirmed, even if the body sleeps. Other
            // players assume that a silent simulator has disconnected.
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

    /// Handles a body that is at or near its confirmed pose. The exact pose is set only once the
    /// body sleeps, because setting it earlier would disturb the bodies below and on top of it.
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

    /// Applies another player's stream. Returns whether there was anything to apply.
    fn follow(&mut self, tick: Tick) -> bool {
        let time_scale = tick.simulated.as_secs_f64() / tick.length.as_secs_f64();
        // An impact may claim the body at the end of this tick, and the stream would undo it first.
        let motion = if self.is_hit && matches!(self.role, BodyRole::Simulated(_)) {
            None
        } else {
            self.received.take_until(tick.shown_at, time_scale)
        };
        match motion {
            Some(BodyMotion::Held) => {
                self.resting = Resting::No;
                if !self.body.is_frozen() {
                    self.body.set_frozen(true);
                    self.is_frozen_here = true;
                } else if self.body.node_velocities() != Velocities::default() {
                    // The body has reached the hand, and its node would keep the flight's velocity.
                    self.body.set_velocities(&BodyState::default());
                }
                self.is_simulated = false;
            }
            Some(BodyMotion::Simulated(remote)) => {
                let was_held = self.is_frozen_here;
                let local = self.begin_to_follow(&remote, tick);
                let offset = BodyOffset::between(&local, &remote);
                if was_held && self.is_simulated && offset.distance.length() > THROW_LAG_MAX {
                    self.jump_to(&remote, offset);
                } else if !self.pushes.is_undecided() && !nearly_rests_alike(&local, &remote) {
                    self.correction.aim(&local, &remote);
                    self.set_in_motion(&remote);
                }
            }
            Some(BodyMotion::Teleported(remote)) => {
                let local = self.begin_to_follow(&remote, tick);
                self.jump_to(&remote, BodyOffset::between(&local, &remote));
            }
            None if self.resting != Resting::No && self.received.is_empty() => return false,
            None => {}
        }
        self.correct(tick);
        // Only now, because the first state may be far from where the body was.
        if motion.is_some() && self.is_simulated {
            self.correction.moved();
        }
        true
    }

    /// Moves the body to a received state without smoothing.
    fn jump_to(&mut self, remote: &BodyState, offset: BodyOffset) {
        self.correction.clear();
        self.set_in_motion(remote);
        self.jump = self.is_simulated.then_some(offset);
        self.last_state = Some(*remote);
    }

    /// Applies another player's velocities and wakes the body explicitly. Otherwise the node would
    /// count as sleeping until the next tick, and be reset to its confirmed pose.
    fn set_in_motion(&mut self, remote: &BodyState) {
        self.body.set_velocities(remote);
        if let Some(last) = &mut self.last_state {
            last.linear_velocity = remote.linear_velocity;
            last.angular_velocity = remote.angular_velocity;
        }
        if self.is_simulated && self.body.is_sleeping() {
            self.body.set_sleeping(false);
        }
    }

    /// Prepares to apply a state that another player has simulated. Returns the body's local state.
    fn begin_to_follow(&mut self, remote: &BodyState, tick: Tick) -> BodyState {
        if self.is_frozen_here {
            self.unfreeze();
            self.is_simulated = self.is_moved_in(tick);
        }
        self.resting = Resting::No;
        self.sent_speed = Vec3::from(remote.linear_velocity).length();
        self.pushes.shown(tick.now, remote);
        self.follows_sender = true;
        self.body.state()
    }

    /// Moves the body one step toward its target. Returns whether the correction is complete.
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
        // The step must not look like a teleport if this player takes the body over next.
        if let Some((step, last)) = step.zip(self.last_state) {
            self.last_state = Some(step.applied_to(&last));
        }
        step.is_none()
    }

    /// Handles a body that no player simulates: moves it to its confirmed pose and keeps it there.
    fn lie(&mut self, tick: Tick) -> BodyUpdate {
        // Putting the body to sleep at its confirmed pose would cancel a push.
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
                    // The body keeps sliding, perhaps because the object below it is in a slightly
                    // different position locally.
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
                self.correction.moved();
                BodyUpdate::Abandoned
            }
        }
    }

    pub(crate) fn engine_body(&self) -> RigidBody {
        self.body.clone()
    }

    /// Called after the body was moved from the state `before` to its confirmed transform, in a
    /// physics tick of the length `tick`.
    pub(crate) fn placed(
        &mut self,
        before: &BodyState,
        confirmed: &BodyState,
        tick: Micros,
    ) -> Placement {
        let Resting::Due(attempts) = self.resting else {
            return Placement::Stays;
        };
        let offset = BodyOffset::between(before, confirmed);
        // A long correction would push other bodies out of their resting poses.
        if !self.is_simulated || attempts >= ATTEMPTS_MAX || offset.is_far() {
            let from = self.glide.take().unwrap_or(*before);
            // The simulator would stream the glide as new motion.
            if self.is_simulated
                && self.role != BodyRole::Own
                && let Some(step) = self
                    .correction
                    .glide(&BodyOffset::between(&from, confirmed), tick)
            {
                let to = step.applied_to(&from);
                self.resting = Resting::Due(ATTEMPTS_MAX);
                self.glide = Some(to);
                self.last_state = Some(to);
                return Placement::Glides(BodyOffset::between(before, &to));
            }

            self.resting = Resting::Yes(Micros::ZERO);
            self.last_state = Some(*confirmed);
            self.rest.begin_at(confirmed);
            self.correction.reset();
            return Placement::Stays;
        }
        if offset.is_unnoticed() {
            self.resting = Resting::Yes(Micros(1));
            self.rest.begin_at(before);
        } else {
            self.resting = Resting::Due(attempts + 1);
            self.correction.aim(before, confirmed);
        }
        Placement::Later
    }
}
