//! Starts and stops sampling, on the main thread. Sampling runs while Godot's session can be
//! sampled, and stops before any resource that it uses is destroyed.
//!
//! ```text
//! actions synced ----> [ready] -- first subscription --> [thread runs]
//!    ^                    |                                   |
//!    |                    +------ stop (join, free spaces) <--+-- trackers removed, or session
//!    |                                                            stopping, lost or destroyed
//!    +-- new session <-- [latched: the runtime failed]
//! ```
//! Godot frees its actions in `OpenXRInterface.uninitialize()` without notifying extensions. It
//! removes its trackers first, so sampling stops at that point.

use std::cell::RefCell;

use godot::{
    classes::{OpenXrApiExtension, XrServer},
    prelude::*,
};
use synced_capture::{
    SampleWriter, TrackerTarget,
    openxr::{Enabled, HandPose, PlaySpace, Runtime, SampledSession},
};
use synced_protocol::{input::Controls, time::Micros};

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
}

/// Manages the sampling of Godot's OpenXR session.
#[derive(Default)]
pub(super) struct CaptureManager {
    api: Option<Gd<OpenXrApiExtension>>,
    /// Whether a tracker needs the session. Nothing is created in the runtime until then.
    is_wanted: bool,
    /// Whether sampling has failed for this OpenXR session. Reset when the next session is created.
    is_latched: bool,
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
        self.is_latched = false;
        self.is_lost = false;
    }

    /// Called once per frame while the session runs, after Godot has synced its actions.
    pub(super) fn synced(&mut self, api: Gd<OpenXrApiExtension>, enabled: Enabled) {
        let api = self.api.insert(api);
        match &mut self.session {
            Some(session) if session.is_running() => session.follow(play_space(api)),
            None if self.is_wanted && !self.is_latched && !self.is_closed => {
                match open_session(api, enabled) {
                    Ok(session) => self.session = Some(session),
                    Err(fault) => {
                        self.is_latched = true;
                        godot_warn!("Controllers are not sampled at 1 kHz: {fault}.");
                    }
                }
            }
            _ => {}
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
        self.api = None;
        let was_running = self
            .session
            .take()
            .is_some_and(|session| session.is_running());
        if was_running {
            self.events.push(CaptureEvent::Lost(reason.to_owned()));
        }
    }

    /// Stops sampling permanently.
    pub(super) fn close(&mut self) {
        self.is_closed = true;
        self.stop("the game is shutting down");
        self.events.clear();
    }

    /// Checks once per frame whether the thread has exited, which it does if the runtime is lost.
    pub(super) fn check_thread(&mut self) {
        if let Some(Err(fault)) = self.session.as_mut().map(SampledSession::check_thread) {
            self.is_latched = true;
            self.is_lost = true;
            self.stop(&fault);
        }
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
        self.session
            .as_ref()
            .is_some_and(|session| !session.is_full() && session.has_pose(target, pose))
    }

    /// Starts sampling a controller. Returns its id, or `None` if it cannot be sampled.
    pub(super) fn add(
        &mut self,
        target: TrackerTarget,
        pose: HandPose,
        writer: SampleWriter,
    ) -> Option<u64> {
        let session = self
            .session
            .as_mut()
            .filter(|session| session.has_pose(target, pose))?;
        if !session.is_running() {
            match session.start(play_space(self.api.as_ref()?)) {
                Ok(()) => self.events.push(CaptureEvent::Started),
                Err(fault) => {
                    self.is_latched = true;
                    self.stop(&fault);
                    return None;
                }
            }
        }
        let session = self.session.as_mut()?;
        self.last_id += 1;
        session
            .add(self.last_id, target, pose, writer)
            .then_some(self.last_id)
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
    unsafe { SampledSession::new(&runtime, enabled) }
}

fn play_space(api: &Gd<OpenXrApiExtension>) -> PlaySpace {
    let server = XrServer::singleton();
    PlaySpace {
        space: api.get_play_space(),
        world_scale: server.get_world_scale() as f32,
        reference_frame: math::pose(server.get_reference_frame()),
    }
}
