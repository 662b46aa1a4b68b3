//! The main thread's end of a session that plays a recording.

use std::sync::{
    Arc, OnceLock,
    atomic::{AtomicBool, Ordering},
    mpsc::Sender,
};

use synced_client::{
    SessionChannel,
    event::{EndReason, PlaybackPoint},
};
use synced_protocol::time::Micros;
use synced_transport::worker::Worker;

/// How far playback may be asked to run ahead of the scene, at normal speed. If the game cannot
/// apply the events in time, playback slows down instead of building up a backlog.
const LEAD_MAX: Micros = Micros::from_millis(250);

/// What the main thread shares with the thread that reads the recording.
#[derive(Debug, Default)]
pub(crate) struct ReplayShared {
    /// Set once the file has been read.
    pub summary: OnceLock<ReplaySummary>,
    pub is_stopped: AtomicBool,
}

#[derive(Debug)]
pub(crate) struct ReplaySummary {
    /// The session time of the start.
    pub start: Micros,
    pub length: Micros,
    /// Why the recording ends early.
    pub warning: Option<String>,
}

/// Decides which time of a recording is played. The reading thread answers each point with the
/// events that lead to it, so the position and the session's clock always match the scene.
#[derive(Debug)]
pub(crate) struct Replay {
    channel: SessionChannel,
    thread: Worker<()>,
    shared: Arc<ReplayShared>,
    requests: Sender<PlaybackPoint>,
    wanted: PlaybackPoint,
    /// The point that the scene shows. `None` until the file has been read.
    shown: Option<PlaybackPoint>,
    is_paused: bool,
    speed: f64,
}

/// What a newly shown point means for the game.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ReplayProgress {
    pub session_time: Micros,
    pub has_sought: bool,
    pub has_finished: bool,
}

impl Replay {
    pub(crate) fn new(
        channel: SessionChannel,
        thread: Worker<()>,
        shared: Arc<ReplayShared>,
        requests: Sender<PlaybackPoint>,
    ) -> Self {
        Self {
            channel,
            thread,
            shared,
            requests,
            wanted: PlaybackPoint::default(),
            shown: None,
            is_paused: false,
            speed: 1.0,
        }
    }

    pub(in crate::state) const fn channel(&mut self) -> &mut SessionChannel {
        &mut self.channel
    }

    pub(crate) const fn is_paused(&self) -> bool {
        self.is_paused
    }

    pub(crate) const fn set_paused(&mut self, is_paused: bool) {
        self.is_paused = is_paused;
    }

    pub(crate) const fn speed(&self) -> f64 {
        self.speed
    }

    pub(crate) const fn set_speed(&mut self, speed: f64) {
        self.speed = speed;
    }

    /// Zero until the file has been read.
    pub(crate) fn length(&self) -> Micros {
        let summary = self.shared.summary.get();
        summary.map_or(Micros::ZERO, |summary| summary.length)
    }

    pub(crate) fn warning(&self) -> Option<&str> {
        self.shared.summary.get()?.warning.as_deref()
    }

    /// The position that the scene shows, or the target of a seek that is under way.
    pub(crate) fn position(&self) -> Micros {
        let point = self.settled().unwrap_or(self.wanted);
        point.position.min(self.length())
    }

    pub(crate) const fn seek(&mut self, position: Micros) {
        let seeks = self.wanted.seeks + 1;
        self.wanted = PlaybackPoint { position, seeks };
    }

    /// Whether the scene has yet to reach the start of the recording, or the target of a seek.
    pub(in crate::state) fn is_seeking(&self) -> bool {
        self.settled().is_none()
    }

    /// Asks for the events of the next frame, which lasts about `delta` seconds. Returns the speed
    /// at which the recorded time passes.
    pub(crate) fn advance(&mut self, delta: f64) -> f64 {
        let running = self.settled().map(|shown| shown.position);
        let running = running.filter(|shown| !self.is_paused && *shown < self.length());
        if let Some(shown) = running {
            let scaled = |seconds: f64| Micros((seconds * self.speed * 1e6) as u64);
            let from = shown + scaled(LEAD_MAX.as_secs_f64());
            self.wanted.position = self.wanted.position.min(from) + scaled(delta);
        }
        // A thread that has ended is noticed by `silent_end`.
        _ = self.requests.send(self.wanted);
        self.thread.unpark();
        running.map_or(0.0, |_| self.speed)
    }

    /// Records that the scene shows this point.
    pub(crate) fn played(&mut self, point: PlaybackPoint) -> Option<ReplayProgress> {
        let summary = self.shared.summary.get()?;
        let before = self.shown.replace(point);
        let is_current = point.seeks == self.wanted.seeks;
        Some(ReplayProgress {
            session_time: summary.start + point.position,
            has_sought: is_current && before.unwrap_or_default().seeks != point.seeks,
            has_finished: is_current && point.position == summary.length && before != Some(point),
        })
    }

    pub(in crate::state) fn stop(&self) {
        self.shared.is_stopped.store(true, Ordering::Relaxed);
        self.thread.unpark();
    }

    /// Why the session has ended, in the cases that produce no event.
    pub(in crate::state) fn silent_end(&self) -> Option<EndReason> {
        if self.shared.is_stopped.load(Ordering::Relaxed) {
            return Some(EndReason::Left);
        }
        let stopped = || EndReason::Unplayable("the thread that reads it has stopped".to_owned());
        self.channel.is_abandoned().then(stopped)
    }

    /// Stops the thread without waiting for it.
    pub(in crate::state) fn retire(self) -> Worker<()> {
        self.stop();
        self.thread
    }

    /// The shown point, unless a seek is under way.
    fn settled(&self) -> Option<PlaybackPoint> {
        self.shown.filter(|shown| shown.seeks == self.wanted.seeks)
    }
}
