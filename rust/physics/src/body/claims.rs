//! Decides from the contacts whether this player claims a body, and handles notices of touches.

use glam::Vec3;
use synced_protocol::{
    id::{LogIndex, PlayerId},
    simulation::SimulationClaim,
    time::Micros,
    value::Value,
};

use super::{
    Body,
    states::{Arrival, Restraint},
};
use crate::{
    contacts::Party,
    correction::BodyOffset,
    engine::{Command, EngineBody, speed},
    ownership::{Mover, NodeOwnership},
    takeover::Interaction,
    thresholds::{CONTACT_PAUSE, LONG_REACH_M, NEW_COPY_DELAY, REACH_M, RIVALRY, SLOW_M_S},
    tick::{Step, Tick},
};

impl Body {
    /// Returns the claim if this player has touched the body. Runs before the body's step.
    pub(crate) fn claim_by_touch(
        &mut self,
        step: &Step<'_>,
        interaction: &mut Interaction,
    ) -> Option<SimulationClaim> {
        let Tick { now, log_index, .. } = *step.tick;
        let position = self
            .last_state()
            .filter(|_| !self.is_held_locally())?
            .position
            .into();
        let mover = self.mover;
        let since = match mover {
            Mover::Owner(_) => None,
            Mover::Me => self.is_contested(position, step).then_some(log_index),
            _ if self.is_awake() && step.is_touched() && !self.yields_to_rival(step) => {
                Some(interaction.touch(now, log_index))
            }
            _ => self.is_struck(position, step).then_some(log_index),
        };
        since.map(|since| SimulationClaim::Touch { since })
    }

    /// Returns the claim if a body of this player's later interaction has run into this one.
    pub(crate) fn claim_by_contact(&self, step: &Step<'_>) -> Option<SimulationClaim> {
        let own = step.contacts.parties().filter_map(|party| match party {
            Party::OwnBody(simulator) => Some(simulator),
            _ => None,
        });
        let (own, rival) = (own.max()?, step.ownership.simulator());
        // Claiming a copy that lags behind would move the body back for everyone.
        let is_up_to_date = self
            .motion
            .sent_speed_m_s()
            .is_none_or(|speed| speed < SLOW_M_S);
        let joins = own > rival
            && is_up_to_date
            && self.is_awake()
            && step.tick.now.since(self.rivalry.lost_at) >= RIVALRY
            && !step.contacts.has_collision_with(Party::Me)
            && !step
                .contacts
                .has_collision_with(Party::Player(rival.player));
        joins.then_some(SimulationClaim::Contact { since: own.since })
    }

    /// Returns the log index at which a push began, once it is clear that only this game made it.
    pub(crate) fn decide_push(&mut self, now: Micros) -> Option<LogIndex> {
        self.pushes.decide(now)
    }

    /// Whether the body would hang in the air if the player who moves it had disconnected.
    pub(crate) fn depends_on_stream(&self) -> bool {
        self.is_awake() || self.restraint == Some(Restraint::Stream)
    }

    /// For how long an interrupted body has waited for this player. A new copy would take the body
    /// back to its confirmed pose, so it ranks behind those of any other players.
    pub(crate) fn time_without_mover(&self, now: Micros, has_company: bool) -> Micros {
        let time = now.since(self.mover_changed_at);
        if has_company && self.arrival == Arrival::Interrupted {
            time.since(NEW_COPY_DELAY)
        } else {
            time
        }
    }

    /// Whether a script has struck the body near this player. A more distant stroke may happen on
    /// every machine, and must first be compared with the stream.
    fn is_struck(&self, position: Vec3, step: &Step<'_>) -> bool {
        step.contacts.has_stroke() && !self.pushes.was_just_simulated(step.tick.now) && {
            let reach_m = if step.surroundings.has_rival(position) {
                REACH_M
            } else {
                LONG_REACH_M
            };
            step.surroundings.is_in_reach(position, reach_m)
        }
    }

    /// Whether this player may have struck its own body just before a rival does. Such a stroke
    /// needs no takeover, but is claimed so that its time counts in a conflict.
    fn is_contested(&self, position: Vec3, step: &Step<'_>) -> bool {
        let Step {
            contacts,
            surroundings,
            tick,
            ..
        } = step;
        // An impact without a collision is a script's.
        let is_scripted = || contacts.has_stroke() || contacts.parties().next().is_none();
        contacts.has_hard_impact()
            && (contacts.has_collision_with(Party::Me) || is_scripted())
            && !step.ownership.is_claimed_by(tick.me)
            && tick.now.since(self.mover_changed_at) > CONTACT_PAUSE
            && surroundings.is_in_reach(position, REACH_M)
            && surroundings.has_rival(position)
    }

    /// Whether this player's collision only continues a press from before a rival took the body.
    fn yields_to_rival(&mut self, step: &Step<'_>) -> bool {
        let (now, rival) = (step.tick.now, step.ownership.simulator().player);
        let is_just_lost =
            now.since(self.rivalry.lost_at) < CONTACT_PAUSE && !step.contacts.has_hard_impact();
        let has_rival = step.contacts.has_collision_with(Party::Player(rival));
        let lasting = self
            .rivalry
            .press
            .filter(|(own_at, _)| now.since(*own_at) < CONTACT_PAUSE);
        self.rivalry.press = lasting
            .or(is_just_lost.then_some((now, now)))
            .map(|(_, rival_at)| (now, if has_rival { now } else { rival_at }))
            .filter(|(_, rival_at)| now.since(*rival_at) < RIVALRY);
        self.rivalry.press.is_some()
    }
}

// Notices, which show a touch of a flying body before its claim has arrived.
impl Body {
    /// Records that this player's touch claims the body.
    pub(crate) fn touched(&mut self, now: Micros) {
        if self.mover == Mover::Me {
            self.notices.contest(now);
        } else if self.motion.flight().is_some() {
            self.notices.announce(self.mover.sender());
        }
    }

    /// Returns the former mover and the body's motion, if a notice is due in this tick.
    pub(crate) fn take_notice(&mut self, engine: &dyn EngineBody) -> Option<(PlayerId, Value)> {
        let (former, state) = (self.notices.take_outgoing()?, engine.state_for_step());
        Some((
            former,
            if engine.is_frozen() {
                Value::Vector3(state.position)
            } else {
                Value::Body(state)
            },
        ))
    }

    /// Follows a player's notice of a touch at a position. Returns `false` if it is implausible.
    pub(crate) fn accept_notice(
        &mut self,
        from: PlayerId,
        position: Vec3,
        now: Micros,
        engine: &dyn EngineBody,
        ownership: &mut NodeOwnership,
    ) -> bool {
        let Some(flying) = self
            .motion
            .flight()
            // A hand may have taken the body since the last tick.
            .filter(|_| self.notices.trusts(from, now) && !engine.is_frozen())
        else {
            return false;
        };
        let state = engine.state();
        let ahead_m = speed(&state) * flying.filter.lag().as_secs_f64() as f32;
        let is_near = position.distance(state.position.into()) < REACH_M + ahead_m;
        if is_near && ownership.announcer().is_none() {
            ownership.set_announcer(Some(from));
            self.notices.follow(now, state);
        }
        is_near
    }

    /// Undoes an announced touch whose claim is overdue.
    pub(crate) fn expire_notice(
        &mut self,
        tick: &Tick,
        engine: &mut dyn EngineBody,
        ownership: &mut NodeOwnership,
    ) {
        let Some(before) = ownership
            .announcer()
            .and_then(|player| self.notices.take_expired(player, tick.now))
        else {
            return;
        };
        ownership.set_announcer(None);
        self.motion.take_flight();
        // The copies of other players are put right by the stream.
        if ownership.mover(tick.me) == Mover::Me {
            self.unfreeze(engine);
            engine.execute(Command::SetVelocities((&before).into()));
            self.jump = Some(BodyOffset::between(&engine.state(), &before));
        }
    }
}
