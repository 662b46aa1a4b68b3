//! The per-frame passes. The session's events are applied before the game's scripts run, and local
//! changes are sent afterwards.

use synced_physics::PhysicsPass;
use synced_protocol::time::Micros;
use synced_scene::{LevelSignal, LifeEvent, ReparentLimit};
use synced_transport::clock;

use super::{commands, room_change, saved_world, server_log};
use crate::{
    engine::{game_server::Heartbeats, heap::allocations},
    features::{
        Features, blocking, contacts,
        holding::{
            phases::{self as holding, HoldingPass},
            travel::LevelSearch,
        },
        inherited::InheritedPass,
        lan,
        levels::LevelPass,
        physics::{BodyPass, scene::PhysicsScene},
        tracking::TrackingPass,
        view::ViewPass,
        voice::VoicePass,
        wifi_lock::WifiLock,
        xr_trackers::XrTrackerPass,
    },
    receive::{answers, apply, messages, playout::PlayoutPass, reports, room_lists},
    scene::{
        arrival, authored, binding, built, dropping, hosting, player_data, shift,
        stray_writes::StreamProbe,
    },
    send::{change_detection::ChangeDetector, hand_over, positions::PositionPass, spawn, written},
    state::{AwayReason, FrameCost, FramePart, SessionHandle, SessionState, Stopwatch},
    tracker::openxr,
};

/// The passes before the game's scripts.
#[derive(Debug, Default)]
pub(crate) struct EarlyFrame {
    heartbeats: Heartbeats,
    reparents: ReparentLimit,
    playout: PlayoutPass,
    xr_trackers: XrTrackerPass,
    physics: BodyPass,
    probe: StreamProbe,
}

/// The passes after the game's scripts.
#[derive(Debug, Default)]
pub(crate) struct LateFrame {
    tracking: TrackingPass,
    xr_trackers: XrTrackerPass,
    holding: HoldingPass,
    inherited: InheritedPass,
    changes: ChangeDetector,
    positions: PositionPass,
    levels: LevelPass,
    search: LevelSearch,
    view: ViewPass,
    voice: VoicePass,
    wifi_lock: WifiLock,
}

impl EarlyFrame {
    /// Applies received events and updates the scene.
    pub(crate) fn run(&mut self, session: &SessionHandle, features: &Features, budget: Micros) {
        follow_world_root(session, features);
        server_log::print_new();
        self.heartbeats.run(
            clock::now(),
            session.with(|state| state.connection.is_joined()),
        );
        room_lists::run(session);
        reports::run(session);
        session.with(|state| state.connection.release_retired());
        hand_over::set_away(session, AwayReason::Headset, openxr::is_unattended());
        saved_world::report_finished(session);
        session.as_shared_code(|| {
            player_data::follow_files(session);
            answers::emit_due(session);
        });
        if session.with(|state| state.connection.is_idle()) {
            authored::advance(session, clock::now() + budget);
            self.xr_trackers.show_others(session, &features.blocks);
            session.with(SessionState::begin_frame);
            return;
        }
        let (meter, mut watch) = (CostMeter::start(), Stopwatch::start());

        self.probe.after_scripts(session);
        let updates = session
            .as_shared_code(|| apply::run(session, budget, &mut self.reparents, written::read_now));
        dropping::run(session);
        session.as_shared_code(|| messages::run(session, Some(budget)));
        session.with(SessionState::begin_frame);
        follow_world_root(session, features);
        self.playout.run(session);
        watch.lap(FramePart::Receive);
        self.xr_trackers.show_others(session, &features.blocks);
        holding::before_scripts(session, features);
        watch.lap(FramePart::Hands);
        self.probe.before_scripts(session);
        session.with(|state| state.frame_stats.early_done(meter.cost(updates)));
    }

    /// Runs in each physics tick. A frame can have any number of ticks, including none. `delta` is
    /// zero while physics is paused.
    pub(crate) fn run_physics(&mut self, session: &SessionHandle, features: &Features, delta: f64) {
        // What arrives now can be decrypted during the tick, and shown in this frame.
        features.carriers.exchange();
        let (meter, mut watch) = (CostMeter::start(), Stopwatch::start());

        session.report(LifeEvent::Tick);
        binding::show_resolved_references(session);
        follow_world_root(session, features);
        self.playout.before_physics(session);
        // Placing a platform would undo its motion in this tick.
        session.with(arrival::run);
        self.playout.run_physics(session);
        watch.lap(FramePart::Receive);
        holding::before_bodies(session, features, self.physics.is_behind(session));
        watch.lap(FramePart::Hands);
        self.physics.run(session, delta);
        watch.lap(FramePart::Bodies);
        holding::before_tick_scripts(session);
        watch.lap(FramePart::Hands);
        session.with(|state| state.frame_stats.tick_done(meter.cost(0)));
    }

    /// Runs after the physics ticks of a frame, before any script of the frame.
    pub(crate) fn after_physics(&mut self, session: &SessionHandle, features: &Features) {
        let mut watch = Stopwatch::start();
        follow_world_root(session, features);
        session.with(|state| PhysicsPass::after_steps(&mut PhysicsScene::new(state)));
        watch.lap(FramePart::Bodies);
        self.playout.after_physics(session);
        holding::after_ticks(session);
        watch.lap(FramePart::Hands);
    }
}

impl LateFrame {
    /// Runs in each physics tick, after the game's scripts.
    pub(crate) fn run_physics(&mut self, session: &SessionHandle, features: &Features) {
        let (meter, mut watch) = (CostMeter::start(), Stopwatch::start());
        follow_world_root(session, features);
        holding::after_tick_scripts(session);
        watch.lap(FramePart::Hands);
        contacts::run(session, &features.colliders);
        session
            .with(|state| PhysicsPass::after_scripts(&mut PhysicsScene::new(state), clock::now()));
        holding::before_step(session, features);
        session.with(|state| state.frame_stats.tick_done(meter.cost(0)));
        watch.lap(FramePart::Bodies);
    }

    /// Moves the nodes that follow this player's controllers, and sends local changes.
    pub(crate) fn run(&mut self, session: &SessionHandle, features: &Features, budget: Micros) {
        self.search.run(session);
        self.levels.load(session);
        player_data::run(session);
        let is_online = session.with(|state| state.connection.threads().is_some());
        self.wifi_lock.set_wanted(is_online);
        let Some(early) = session.with(|state| state.frame_stats.take_early()) else {
            LevelPass::report(session);
            session.report(LifeEvent::ReturnsDue { all: false });
            announce_offline(session);
            follow_world_root(session, features);
            // Trackers and grabs also work without a session.
            self.run_features(session, features);
            self.run_voice(session, features);
            return;
        };
        let (meter, mut watch) = (CostMeter::start(), Stopwatch::start());
        follow_world_root(session, features);
        // Applying and binding share a little more than the budget, so that both make progress.
        let left = Micros((budget.0 * 5 / 4).saturating_sub(early.spent.0));
        advance_lives(session, clock::now() + left);
        watch.lap(FramePart::Send);
        self.run_features(session, features);
        features
            .colliders
            .with(|colliders| colliders.end_frame(session.with(|state| state.connection.me())));
        watch.lap(FramePart::Hands);
        self.changes.run(session);
        watch.lap(FramePart::Send);
        self.holding
            .after_detection(session, self.changes.streamed());
        watch.lap(FramePart::Hands);
        self.inherited.run(session);
        self.view.run(session);
        watch.lap(FramePart::Send);
        self.run_voice(session, features);
        watch.lap(FramePart::Voice);
        session.with(|state| {
            self.positions.run(state, clock::now());
            hosting::end_frame(state);
            built::report_freed(state);
            if let Some(channel) = state.connection.channel() {
                channel.end_frame();
            }
            state.frame_stats.frame_done(early, meter.cost(0));
        });
        watch.lap(FramePart::Send);
    }

    /// Handles the application's being paused, or its return to the foreground.
    pub(crate) fn set_suspended(&mut self, is_suspended: bool) {
        self.voice.set_suspended(is_suspended);
    }

    fn run_voice(&mut self, session: &SessionHandle, features: &Features) {
        blocking::run(session, &features.blocks);
        self.voice.run(
            session,
            &features.voices,
            &features.listening,
            &features.blocks,
        );
    }

    fn run_features(&mut self, session: &SessionHandle, features: &Features) {
        self.tracking.run(
            session,
            &features.xr_tools,
            &features.device_events,
            &features.jumps,
        );
        self.xr_trackers.show_own(session, &features.blocks);
        room_change::run(session, features);
        lan::run(session, &features.lan);
        self.holding.after_scripts(session, features);
    }
}

/// Follows what this frame's scripts have done to the tree, and binds the nodes that are due.
fn advance_lives(session: &SessionHandle, deadline: Micros) {
    session.report(LifeEvent::DeparturesDue { only_final: false });
    LevelPass::report(session);
    session.report(LifeEvent::ReturnsDue { all: false });
    spawn::propose_returned(session);
    session.report(session.with(|state| {
        LifeEvent::Frame {
            deadline,
            is_between_commits: !state
                .connection
                .channel()
                .is_some_and(|channel| channel.is_within_commit()),
            announces: state.connection.has_shown_join(),
        }
    }));
    binding::show_resolved_references(session);
    announce_offline(session);
}

/// Tells a game that plays alone of its new levels, so that it needs no code of its own for that.
fn announce_offline(session: &SessionHandle) {
    let file = session.with(|state| {
        let level = state.is_alone().then(|| state.roots.unannounced())??;
        state.roots.announce(level)
    });
    if let Some(file) = file {
        commands::announce(session, &file, LevelSignal::RoundStarted);
        commands::announce(session, &file, LevelSignal::Ready);
    }
}

/// Runs wherever the passes take over from the game's scripts.
fn follow_world_root(session: &SessionHandle, features: &Features) {
    shift::follow(session);
    features
        .rig_shift
        .with(|rig_shift| rig_shift.follow(&features.xr_tools));
}

/// Measures the main-thread cost of part of a frame.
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
