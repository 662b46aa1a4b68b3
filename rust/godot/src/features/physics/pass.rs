//! Runs the bodies' state machines, and then executes the commands that may run scripts.

use synced_physics::{AreaEntry, Deferred, ObjectId, PhysicsPass, Scene};
use synced_protocol::{attachment::Attachment, id::NodeId, time::Micros, value::BodyState};
use synced_transport::clock;

use super::{areas::AreaListener, rest, scene::PhysicsScene};
use crate::{
    engine::{
        driven_body::node_in_tree,
        raw::tick_length,
        rigid_body::RigidBody,
        space::root::{self, RootPose},
    },
    features::holding::attachments::sticking,
    scene::{last_values, listeners, report},
    state::SessionHandle,
};

#[derive(Debug, Default)]
pub(crate) struct BodyPass {
    logic: PhysicsPass,
    deferred: Deferred,
    stuck: Vec<(NodeId, Attachment)>,
    /// The collisions for which the engine emits no signal.
    missed: Vec<(NodeId, ObjectId)>,
    /// `None` until a body confirms its contacts.
    areas: Option<AreaListener>,
    entries: Vec<AreaEntry>,
    /// The world root in the previous tick.
    root: RootPose,
}

impl BodyPass {
    /// Runs before the game's scripts, after the engine has simulated `delta` seconds. `delta` is
    /// zero while the game is paused.
    pub(crate) fn run(&mut self, session: &SessionHandle, delta: f64) {
        let (simulated, length) = (Micros((delta * 1e6) as u64), tick_length());
        session.with(|state| state.scene.wake_moved());
        if std::mem::replace(&mut self.root, root::pose()) != self.root {
            self.restore_lost_motion(session, simulated);
        }
        if session.with(|state| state.scene.has_confirming()) {
            self.areas.get_or_insert_with(AreaListener::start);
            session.ensure();
        }
        if let Some(areas) = &self.areas {
            areas.take(&mut self.entries);
        }
        self.collide(session, simulated);
        session.with(|state| {
            let (now, is_replaying) = (clock::now(), state.connection.is_replaying());
            if state.connection.is_joined() && !is_replaying {
                let scene = &mut PhysicsScene::new(state);
                self.logic.run(
                    scene,
                    now,
                    length,
                    simulated,
                    &self.entries,
                    &mut self.deferred,
                );
            } else {
                self.logic.skip(now, length);
            }
            if is_replaying {
                PhysicsPass::follow_recording(&mut PhysicsScene::new(state));
            }
        });
        self.stick(session);
        self.jump(session);
        self.announce_missed(session);
        rest::confirm(session, &mut self.deferred);
        for id in self.deferred.misplaced.drain(..) {
            if !session.with(|state| last_values::is_left_behind(state, id)) {
                rest::place(session, id);
            }
        }
        for id in self.deferred.invalid.drain(..) {
            rest::place(session, id);
            report_invalid(session, id);
        }
        for id in self.deferred.dormant.drain(..) {
            listeners::arm(session, id);
        }
        session.with(|state| PhysicsPass::before_scripts(&mut PhysicsScene::new(state)));
    }

    /// Whether this game may have missed commits, because it has stalled.
    pub(crate) fn is_behind(&self, session: &SessionHandle) -> bool {
        self.logic.is_late(clock::now())
            || session.with(|state| PhysicsScene::new(state).is_behind())
    }

    /// Moves the bodies whose collisions the engine has missed or misjudged. Runs scripts.
    fn collide(&mut self, session: &SessionHandle, simulated: Micros) {
        let collisions = session.with(|state| {
            let is_live = state.connection.is_joined() && !state.connection.is_replaying();
            let simulated = if is_live { simulated } else { Micros::ZERO };
            self.logic
                .collide(&mut PhysicsScene::new(state), simulated)
                .to_vec()
        });
        for collision in collisions {
            let Some(mut body) = engine_body(session, collision.node) else {
                continue;
            };
            body.jump(&collision.offset);
            if collision.sticks {
                session.with(|state| {
                    self.stuck
                        .extend(sticking::here(state, collision.node, collision.other))
                });
            }
            if collision.is_missed {
                self.missed.push((collision.node, collision.other));
            }
        }
    }

    /// Runs scripts, which may despawn a body. Its contact must have been reported by then.
    fn announce_missed(&mut self, session: &SessionHandle) {
        for (id, other) in self.missed.drain(..) {
            if let (Some(body), Some(other)) = (engine_body(session, id), node_in_tree(other)) {
                body.announce_collision(&other);
            }
        }
    }

    /// Seats the bodies that have stuck, now that their steps have told the other players.
    fn stick(&mut self, session: &SessionHandle) {
        for (id, attachment) in self.stuck.drain(..) {
            self.deferred.jumps.retain(|(other, _)| *other != id);
            sticking::predict(session, id, attachment);
        }
    }

    fn restore_lost_motion(&mut self, session: &SessionHandle, simulated: Micros) {
        session.with(|state| {
            state.scene.for_each_active_body(|id, node| {
                let lost = node
                    .body_mut()
                    .and_then(|body| body.take_lost_motion(simulated));
                self.deferred.jumps.extend(lost.map(|offset| (id, offset)));
            });
        });
        self.jump(session);
    }

    fn jump(&mut self, session: &SessionHandle) {
        for (id, offset) in self.deferred.jumps.drain(..) {
            if let Some(mut body) = engine_body(session, id) {
                body.jump(&offset);
            }
        }
    }
}

fn engine_body(session: &SessionHandle, id: NodeId) -> Option<RigidBody> {
    session.with(|state| Some(state.scene.alive(id)?.body()?.engine_body()))
}

fn report_invalid(session: &SessionHandle, id: NodeId) {
    let message = format!(
        "the body moved faster than {} units per second, or its state is not finite, or its \
         scale is zero, so it was reset to its last resting position. Check the code that \
         sets its transform or velocity, or applies forces",
        BodyState::SPEED_MAX
    );
    report::error_at(session, id, &message);
}
