//! Starts and stops sampling, on the main thread. Sampling runs while Godot's session can be
//! sampled, and stops before any resource that it uses is destroyed.
//!
//! ```text
//! actions synced ----> [ready] -- first subscription --> [thread runs]
//!    ^                    |                                   |
//!    |                    +------ stop (join, free spaces) <--+-- trackers removed, or session
//!    |                                                        |   stopping, lost or destroyed
//!    +-- the retry is due <-- [waiting] <-- a fault ----------+
//! ```
//! Godot frees its actions in `OpenXRInterface.uninitialize()` without notifying extensions. It
//! removes its trackers first, so sampling stops at that point.

use std::cell::RefCell;

use godot::{
    classes::{OpenXrApiExtension, XrServer, xr_interface::PlayAreaMode},
    prelude::*,
};
use synced_capture::{
    RetrySchedule, SampleWriter, TrackerTarget,
    openxr::{Enabled, HandPose, PlaySpace, ReferenceSpace, Runtime, SampledSession},
};
use synced_protocol::{input::Controls, time::Micros};
use synced_transport::clock;

use super::capture_rate::{self, CaptureRate};
use crate::engine::math;

thread_local! {
    static MANAGER: RefCell<CaptureManager> = RefCell::default();
}

/// Runs `f` on the manager. Nothing in `f` may run a script.
pub(super) fn with<R>(f: impl FnOnce(&mut CaptureManager) -> R) -> R {
    MANAGER.with_borrow_mut(f)
}

/// An event to signal to the game.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum CaptureEvent {
    Started,
    Lost(String),
    /// The first fault of an OpenXR session, as a complete warning.
    Warning(String),
}

/// What a controller is sampled for.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Purpose {
    /// The samples are only compared with Godot's tracker.
    Trial,
    /// The game uses the samples. The first ones have these controls.
    Game(Controls),
}

impl Purpose {
    pub(super) fn controls(self) -> Controls {
        match self {
            Self::Trial => Controls::default(),
            Self::Game(controls) => controls,
        }
    }
}

/// Manages the sampling of Godot's OpenXR session.
#[derive(Default)]
pub(super) struct CaptureManager {
    api: Option<Gd<OpenXrApiExtension>>,
    /// Whether a tracker needs the session. Nothing is created in the runtime until then.
    is_wanted: bool,
    /// The time between samples, or `None` if the project has turned the thread off.
    interval: Option<Micros>,
    /// Created on first use, and dropped with the session, because it needs the engine.
    rate: Option<CaptureRate>,
    /// Whether the game was told that sampling has started. A pause without trackers is not told.
    is_started: bool,
    retries: RetrySchedule,
    /// The number of faults in this OpenXR session, and the last one.
    fallbacks: (u64, String),
    /// Whether Godot has reached the runtime since the last frame.
    has_synced: bool,
    /// Whether the runtime was lost without Godot noticing. Godot's trackers freeze in that case.
    is_lost: bool,
    /// Whether the game is exiting.
    is_closed: bool,
    session: Option<SampledSession>,
    /// Whether the runtime has recentered since the last frame.
    is_recentered: bool,
    last_id: u64,
    events: Vec<CaptureEvent>,
}

impl CaptureManager {
    pub(super) fn session_created(&mut self) {
        self.stop("another session was created");
        (self.retries, self.fallbacks) = Default::default();
    }

    /// Called once per frame while the session runs, after Godot has synced its actions.
    pub(super) fn synced(&mut self, api: Gd<OpenXrApiExtension>, enabled: Enabled) {
        self.has_synced = true;
        let interval = self.rate.get_or_insert_default().interval();
        if std::mem::replace(&mut self.interval, interval) != interval {
            self.session.iter_mut().for_each(SampledSession::halt);
            self.announce_loss("the capture rate was changed");
        }
        let api = self.api.insert(api);
        // Each attempt gets new spaces, because the game may have changed its reference space.
        if self.session.as_ref().is_none_or(SampledSession::is_idle)
            && self.retries.take_due(clock::now())
        {
            self.session = None;
        }
        match &mut self.session {
            Some(session) => session.follow(play_space(api)),
            None if self.is_wanted && !self.retries.is_waiting() && !self.is_closed => {
                match open_session(api, enabled) {
                    Ok(session) => self.session = Some(session),
                    Err(fault) if self.interval.is_some() => self.fall_back(&fault),
                    Err(_) => self.retries.fail(clock::now()),
                }
            }
            None => {}
        }
    }

    /// Stops the thread without waiting for it. The controllers continue with Godot's trackers.
    pub(super) fn fall_back(&mut self, reason: &str) {
        if self.retries.is_waiting() {
            return;
        }
        self.retries.fail(clock::now());
        self.session.iter_mut().for_each(SampledSession::halt);
        self.announce_loss(reason);
        self.fallbacks = (self.fallbacks.0 + 1, reason.to_owned());
        if self.fallbacks.0 == 1 {
            self.events.push(CaptureEvent::Warning(format!(
                "head and hands are sampled once per frame, because {reason}. The capture thread \
                 is tried again later. To turn it off, set {} to 0",
                capture_rate::SETTING
            )));
        }
    }

    pub(super) const fn has_failed(&self) -> bool {
        self.fallbacks.0 > 0
    }

    pub(super) fn fallbacks(&self) -> (u64, String) {
        self.fallbacks.clone()
    }

    fn announce_loss(&mut self, reason: &str) {
        if std::mem::take(&mut self.is_started) {
            self.events.push(CaptureEvent::Lost(reason.to_owned()));
        }
    }

    pub(super) fn take_recentered(&mut self) -> bool {
        std::mem::take(&mut self.is_recentered)
    }

    pub(super) fn recentered(&mut self) {
        self.is_recentered = true;
        if let Some(session) = &mut self.session {
            session.recentered();
        }
    }

    /// Joins the thread, and destroys the session's resources.
    pub(super) fn stop(&mut self, reason: &str) {
        (self.api, self.rate, self.session) = (None, None, None);
        self.announce_loss(reason);
    }

    /// Stops sampling permanently.
    pub(super) fn close(&mut self) {
        self.is_closed = true;
        self.stop("the game is shutting down");
        self.events.clear();
    }

    /// Checks once per frame whether the thread has exited, which it does if the runtime fails.
    pub(super) fn check_thread(&mut self) {
        if let Some(Err(fault)) = self.session.as_mut().map(SampledSession::check_thread) {
            self.fall_back(&fault);
        }
        let has_synced = std::mem::take(&mut self.has_synced);
        self.is_lost = self.retries.is_waiting() && self.api.is_some() && !has_synced;
    }

    pub(super) const fn is_lost(&self) -> bool {
        self.is_lost
    }

    pub(super) fn take_events(&mut self) -> Vec<CaptureEvent> {
        std::mem::take(&mut self.events)
    }

    pub(super) fn time_until_display(&mut self) -> Option<Micros> {
        self.is_wanted = true;
        let session = self.session.as_ref()?;
        session.time_until(self.api.as_mut()?.get_predicted_display_time())
    }

    /// Whether a controller's pose can be sampled now.
    pub(super) fn can_sample(&mut self, target: TrackerTarget, pose: HandPose) -> bool {
        self.is_wanted = true;
        let is_allowed = self.interval.is_some() && !self.retries.is_waiting();
        (self.session.as_ref()).is_some_and(|session| {
            is_allowed && !session.is_full() && session.has_pose(target, pose)
        })
    }

    /// Starts sampling a controller. Returns its id, or `None` if it cannot be sampled.
    pub(super) fn add(
        &mut self,
        target: TrackerTarget,
        pose: HandPose,
        purpose: Purpose,
        writer: SampleWriter,
    ) -> Option<u64> {
        if !self.can_sample(target, pose) {
            return None;
        }
        let session = self.session.as_mut()?;
        if !session.is_running()
            && let Err(fault) = session.start(play_space(self.api.as_ref()?), self.interval?)
        {
            self.fall_back(&fault);
            return None;
        }
        self.last_id += 1;
        if !session.add(self.last_id, target, pose, purpose.controls(), writer) {
            return None;
        }
        if matches!(purpose, Purpose::Game(_)) && !std::mem::replace(&mut self.is_started, true) {
            self.events.push(CaptureEvent::Started);
        }
        Some(self.last_id)
    }

    pub(super) fn has(&self, id: u64) -> bool {
        self.session.as_ref().is_some_and(|session| session.has(id))
    }

    /// Stops sampling a controller.
    pub(super) fn remove(&mut self, id: u64) {
        if let Some(session) = &mut self.session {
            session.remove(id);
        }
    }

    pub(super) fn controls(&mut self, id: u64, controls: Controls) -> bool {
        let session = self.session.as_mut();
        session.is_some_and(|session| session.set_controls(id, controls))
    }

    pub(super) fn skipped(&self) -> u64 {
        self.session.as_ref().map_or(0, SampledSession::skipped)
    }

    /// The statistics of the running thread.
    pub(super) fn report(&self) -> Option<serde_json::Value> {
        self.session.as_ref()?.report()
    }
}

#[expect(unsafe_code, reason = "passes Godot's raw OpenXR handles")]
fn open_session(api: &Gd<OpenXrApiExtension>, enabled: Enabled) -> Result<SampledSession, String> {
    let runtime = Runtime {
        instance: api.get_instance(),
        session: api.get_session(),
        version: api.get_openxr_version(),
        proc_addr: &|name| api.get_instance_proc_addr(name),
        action: &|name| {
            let mut api = api.clone();
            let action = api.find_action(name, Rid::Invalid);
            if action.is_invalid() {
                return 0;
            }
            api.action_get_handle(action)
        },
    };
    // SAFETY: the handles and addresses belong to Godot's running session, and
    // `CaptureManager::stop` drops the result before Godot destroys that session or its actions.
    unsafe { SampledSession::new(&runtime, enabled, reference_space()) }
}

fn reference_space() -> ReferenceSpace {
    let interface = XrServer::singleton().find_interface("OpenXR");
    match interface.map(|interface| interface.get_play_area_mode()) {
        Some(PlayAreaMode::STAGE) => ReferenceSpace::Stage,
        Some(PlayAreaMode::ROOMSCALE) => ReferenceSpace::LocalFloor,
        _ => ReferenceSpace::Local,
    }
}

fn play_space(api: &Gd<OpenXrApiExtension>) -> PlaySpace {
    let server = XrServer::singleton();
    PlaySpace {
        space: api.get_play_space(),
        world_scale: server.get_world_scale() as f32,
        reference_frame: math::pose(server.get_reference_frame()),
    }
}
