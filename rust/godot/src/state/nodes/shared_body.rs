//! A body's state machine, together with the body in the engine.

use glam::Vec3;
use godot::{classes::Node, prelude::*};
use synced_physics::{
    Body, BodyConfig, BodyEvent, BodyMut, BodyOffset, Mode, Mover, NodeOwnership, Placement, Role,
    Velocities, lost_motion,
};
use synced_protocol::{
    id::PropertyId,
    mutation::Lane,
    time::Micros,
    value::{BodyState, Value},
};

use super::replication_config::ReplicationConfig;
use crate::engine::{
    driven_body::DrivenBody,
    rigid_body::RigidBody,
    space::{self, Isometry},
};

/// A physics body that all players share.
#[derive(Debug)]
pub(crate) struct SharedBody {
    logic: Body,
    engine: DrivenBody,
    /// The global movement of the world root since the last tick.
    shift: Option<Box<Isometry>>,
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
        let config = BodyConfig {
            property: PropertyId(u8::try_from(property?).ok()?),
            is_vehicle: root.is_class("VehicleBody3D"),
            // A flight would wait for the defender's answer.
            hides_latency: config.hides_latency && !config.favors_attacker,
            confirms_contacts: config.confirms_contacts,
        };
        let mode = if body.is_frozen() {
            Mode::Frozen
        } else {
            Mode::Awake
        };
        Some(Self {
            logic: Body::new(config, mode),
            engine: DrivenBody::new(body),
            shift: None,
        })
    }

    pub(crate) const fn logic(&self) -> &Body {
        &self.logic
    }

    pub(crate) fn engine_body(&self) -> RigidBody {
        self.engine.body().clone()
    }

    /// The body with the shared state that a recording's value stands for.
    pub(crate) fn recorded(&self, value: &Value) -> Option<(RigidBody, BodyState)> {
        let state = match value {
            Value::Body(state) => *state,
            _ => (self.engine.drawn_anchor()).to_world(&BodyState::from_anchored_value(value)?),
        };
        Some((self.engine_body(), state))
    }

    pub(super) fn with<'a>(&'a mut self, ownership: &'a mut NodeOwnership) -> BodyMut<'a> {
        BodyMut {
            body: &mut self.logic,
            engine: &mut self.engine,
            ownership,
        }
    }

    pub(crate) fn handle(&mut self, event: BodyEvent) {
        self.logic.handle(event);
    }

    pub(crate) fn place(
        &mut self,
        local: &BodyState,
        confirmed: &BodyState,
        tick: Micros,
    ) -> Placement {
        self.logic.place(local, confirmed, tick)
    }

    pub(crate) fn take_undone_move(&mut self, now: Micros, grace: Micros) -> bool {
        self.logic.take_undone_move(now, grace)
    }

    pub(super) fn let_go(&mut self, mover: Mover) {
        self.logic.let_go(mover, &mut self.engine);
    }

    pub(crate) fn change_role(&mut self, roles: [&Role; 2], is_requested: bool, mover: Mover) {
        self.logic
            .change_role(roles, is_requested, mover, &mut self.engine);
    }

    pub(crate) fn begin_pull(&mut self) {
        self.logic.begin_pull(&mut self.engine);
    }

    pub(crate) fn end_pull(&mut self, mover: Mover, is_interrupted: bool) {
        self.logic.end_pull(mover, is_interrupted);
    }

    pub(super) fn thaw(&mut self) {
        self.logic.thaw(&mut self.engine);
    }

    pub(crate) fn follow_recording(&mut self) {
        self.logic.follow_recording(&mut self.engine);
    }

    pub(crate) fn is_simulated(&self) -> bool {
        self.logic.is_simulated()
    }

    /// Whether a script or a hand is currently holding the body.
    pub(crate) fn is_held_still(&self) -> bool {
        self.engine.body().is_frozen()
    }

    /// Whether a script has frozen the body, to keep it in place or to move it.
    pub(super) fn is_frozen_by_game(&self) -> bool {
        !self.logic.is_held_locally() && self.engine.body().is_freeze_enabled()
    }

    /// Whether local physics is currently moving the body.
    pub(super) fn is_awake(&self) -> bool {
        self.logic.is_pulled() || self.logic.is_dynamic() && !self.engine.body().is_sleeping()
    }

    /// The shared position in the last tick, if physics moves the body.
    pub(crate) fn last_position(&self) -> Option<Vec3> {
        Some(self.logic.last_state()?.position.into())
    }

    /// Whether a script has moved the node since the last physics tick.
    pub(crate) fn was_moved_by_script(&self) -> bool {
        let moved = |before| BodyOffset::between(before, &self.engine.body().state());
        self.logic
            .last_state()
            .is_some_and(|before| !moved(before).is_unnoticed())
    }

    /// Handles the global movement `step` of the world root.
    pub(crate) fn shifted(&mut self, step: Isometry) {
        let mut body = self.engine_body();
        if body.is_frozen() {
            return;
        }
        self.shift = Some(Box::new(step));
        let velocities = body.server_velocities();
        if step.rotation().is_none() || velocities == Velocities::default() {
            return;
        }
        // The engine does not turn the velocities with the root, but a script may have done so.
        let state = velocities.applied_to(body.state());
        let (turned, last) = (self.after_shift(step, state), self.logic.last_state());
        let choose = |of: fn(&BodyState) -> [f32; 3]| {
            let error =
                |state| last.map_or(0.0, |last| Vec3::from(of(state)).distance(of(last).into()));
            of(if space::has_followed(error(&state), error(&turned)) {
                &state
            } else {
                &turned
            })
            .into()
        };
        body.set_velocities(Velocities {
            linear: choose(|state| state.linear_velocity),
            angular: choose(|state| state.angular_velocity),
        });
    }

    /// Takes the offset that returns the body to its course in the first tick after a shift.
    ///
    /// Between two ticks, a node is one step behind its body, so moving it loses that step. After a
    /// shift in an input handler, the engine instead puts the node back to its old global pose.
    pub(crate) fn take_lost_motion(&mut self, simulated: Micros) -> Option<BodyOffset> {
        let step = self.shift.take().filter(|_| {
            self.engine.body().is_alive() && self.is_awake() && !self.is_held_still()
        })?;
        let state = self.engine.body().state();
        lost_motion(
            self.logic.last_state()?,
            &state,
            &self.after_shift(*step, state),
            simulated,
        )
    }

    fn after_shift(&self, step: Isometry, state: BodyState) -> BodyState {
        let root = self.engine.body().space();
        root.inverse().state(step.state(root.state(state)))
    }
}
