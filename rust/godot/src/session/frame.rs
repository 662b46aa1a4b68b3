//! The passes of a frame: before the game's scripts the session's events are applied and shown, after them local changes are sent.

use godot::prelude::*;
use synced_protocol::time::Micros;
use synced_transport::clock;

use super::{alloc_count::allocations, retry::RetryPass, server_log};
use crate::{
    classes::{
        node::local_changes::as_shared_code,
        session::{SyncedSession, with_state},
    },
    features::{
        grab::GrabPass,
        physics::{BodyList, PhysicsPass},
        tracking::TrackingPass,
        xr_tools::XrToolsPass,
    },
    receive::{apply, playout::PlayoutPass, reparent_limit::ReparentLimit},
    scene::{
        binding::{self, BindingTime},
        carried, departure, returning,
    },
    send::{change_detection::ChangeDetector, spawn},
    state::{FrameCost, SessionState},
};

/// Every so many frames, what nobody has added anew after its scene had ended for the host is added by those who still have it.
const DECLARE_FRAMES: u64 = 120;

/// The passes before the game's scripts.
#[derive(Debug, Default)]
pub(crate) struct EarlyFrame {
    reparents: ReparentLimit,
    playout: PlayoutPass,
    physics: PhysicsPass,
}

/// The passes after the game's scripts.
#[derive(Debug, Default)]
pub(crate) struct LateFrame {
    tracking: TrackingPass,
    grabs: GrabPass,
    xr_tools: XrToolsPass,
    changes: ChangeDetector,
    bodies: BodyList,
    retries: RetryPass,
    frames: u64,
}

impl EarlyFrame {
    /// Applies and shows what the session sent.
    pub(crate) fn run(&mut self, session: &Gd<SyncedSession>) {
        server_log::print_new();
        if with_state(|state| state.connection.is_offline()) {
            with_state(SessionState::begin_frame);
            return;
        }
        let meter = CostMeter::start();
        let budget = session.bind().apply_budget();
        let updates = as_shared_code(|| apply::run(session, budget, &mut self.reparents));
        carried::run();
        with_state(SessionState::begin_frame);
        self.playout.run();
        with_state(|state| state.frame_stats.early_done(meter.cost(updates)));
    }
}

impl EarlyFrame {
    /// Runs in each physics tick, of which a frame has none, one or several. `delta` is zero while physics is paused.
    pub(crate) fn run_physics(&mut self, delta: f64) {
        let meter = CostMeter::start();
        self.playout.run_physics();
        self.physics.run(delta);
        with_state(|state| state.frame_stats.tick_done(meter.cost(0)));
    }

    /// Runs after the physics ticks of a frame, before any script of the frame.
    pub(crate) fn after_physics(&mut self) {
        self.physics.after_step();
    }
}

impl LateFrame {
    /// Runs in each physics tick, after the game's scripts.
    pub(crate) fn run_physics(&mut self) {
        let meter = CostMeter::start();
        with_state(|state| {
            self.bodies.detect_pushes(state, clock::now());
            state.frame_stats.tick_done(meter.cost(0));
        });
    }

    /// Moves nodes with this player's controllers, and sends what changed here.
    pub(crate) fn run(&mut self) {
        let Some(early) = with_state(|state| state.frame_stats.take_early()) else {
            // Without a session controllers still move their nodes, and hands still hold.
            self.tracking.run();
            self.grabs.run();
            self.xr_tools.run();
            return;
        };
        let meter = CostMeter::start();
        self.frames += 1;
        if self.frames.is_multiple_of(DECLARE_FRAMES) {
            with_state(SessionState::declare_ended);
        }
        departure::run();
        returning::run();
        spawn::propose_returned();
        let time = with_state(|state| match state.connection.channel() {
            Some(channel) if channel.is_within_departure() => BindingTime::WithinCommit,
            _ => BindingTime::BetweenCommits,
        });
        self.retries.run(time);
        binding::run(time);
        self.tracking.run();
        self.grabs.run();
        self.xr_tools.run();
        self.changes.run();
        with_state(|state| {
            if let Some(channel) = state.connection.channel() {
                channel.flush();
            }
            state.frame_stats.frame_done(early, meter.cost(0));
        });
    }
}

/// Measures what a part of a frame costs on the main thread.
#[derive(Debug, Clone, Copy)]
struct CostMeter {
    started_at: Micros,
    allocations: u64,
}

impl CostMeter {
    fn start() -> Self {
        Self {
            started_at: clock::now(),
            allocations: allocations(),
        }
    }

    /// The cost since the start.
    fn cost(self, updates: u64) -> FrameCost {
        FrameCost {
            updates,
            spent: clock::now() - self.started_at,
            allocations: allocations() - self.allocations,
        }
    }
}
