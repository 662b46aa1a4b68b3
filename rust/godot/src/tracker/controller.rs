//! The controller that a node follows.

use std::cell::OnceCell;

use godot::{
    classes::{Node, Node3D},
    prelude::*,
};
use synced_capture::{
    ControllerHistory, FinishedRecording, Recording, SampleReader, SamplingRate, TrackerSource,
    TrackerTarget,
    details::{DetailPlayout, Details},
};
use synced_client::TrackerFeed;
use synced_protocol::{
    input::{Detail, InputFrame, Pose, Precision},
    time::Micros,
};
use synced_scene::FrameTime;
use synced_transport::clock;

use super::{
    active_source::ActiveSource, device::DeviceEvent, points::TrackedPoints, root_motion,
    xr_details::DetailCapture, xr_tracker::RootPose,
};

/// The time span of the recent samples. Longer than the velocity window of any throw.
const RECENT: Micros = Micros::from_secs(1);

/// The controller of one node: this player's while capturing, otherwise another player's.
#[derive(Debug)]
pub(crate) struct Tracker {
    target: TrackerTarget,
    source: TrackerSource,
    precision: Precision,
    active: ActiveSource,
    /// See [`Self::spatial`].
    spatial: OnceCell<Option<Gd<Node3D>>>,
    /// Reads this player's samples while they are captured.
    reader: Option<SampleReader>,
    /// This player's samples in local time while capturing, otherwise the owner's samples in
    /// session time.
    history: ControllerHistory,
    /// The most recently shown sample, local or remote.
    latest: InputFrame,
    /// Another player's predicted pose in this frame, if it differs from `latest`.
    predicted: Option<InputFrame>,
    /// The root's pose in this frame, local or remote. `None` before the first sample.
    displayed: Option<InputFrame>,
    /// Reads this player's details while an XR source is captured.
    own_details: Option<Box<DetailCapture>>,
    /// Another player's details, from the first one that arrives.
    remote_details: Option<Box<DetailPlayout>>,
    /// Records this player's samples to a file.
    recording: Option<Recording>,
    /// Whether the samples are sent to the session.
    is_streaming: bool,
    /// Whether a jump has been declared since the last captured frame.
    is_next_jump: bool,
    /// Whether this player's controller jumped in the last captured frame.
    has_jumped: bool,
}

/// The purpose for which this player's samples are captured.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CaptureMode {
    /// Nothing is captured.
    Off,
    /// Samples only move the local root.
    Local,
    /// Samples are also sent to the session.
    Streamed,
}

impl Tracker {
    pub(crate) fn new(target: TrackerTarget, source: TrackerSource, precision: Precision) -> Self {
        Self {
            target,
            source,
            precision,
            active: ActiveSource::Off,
            spatial: OnceCell::new(),
            reader: None,
            history: ControllerHistory::default(),
            latest: InputFrame::default(),
            predicted: None,
            displayed: None,
            own_details: None,
            remote_details: None,
            recording: None,
            is_streaming: false,
            is_next_jump: false,
            has_jumped: false,
        }
    }

    /// The controller that is tracked.
    pub(crate) const fn target(&self) -> TrackerTarget {
        self.target
    }

    /// The tracker's `root`, if it is alive and a `Node3D`. It is cast only once, because a cast
    /// costs more than moving the node.
    pub(crate) fn spatial(&self, root: &Gd<Node>) -> Option<Gd<Node3D>> {
        if !root.is_instance_valid() {
            return None;
        }
        let spatial = self.spatial.get_or_init(|| root.clone().try_cast().ok());
        spatial.clone()
    }

    /// Whether the tracker is a hand.
    pub(crate) const fn is_hand(&self) -> bool {
        !matches!(self.target, TrackerTarget::Head)
    }

    /// Whether the source needs input events, and whether it needs mouse events in particular.
    pub(crate) const fn wants_events(&self) -> (bool, bool) {
        match &self.active {
            ActiveSource::EachEvent(hand, _) => (true, hand.is_mouse()),
            _ => (false, false),
        }
    }

    /// The grip axis, from 0 to 1.
    pub(crate) const fn grip(&self) -> f32 {
        self.latest.controls.grip
    }

    /// This player's most recent samples, oldest first.
    pub(crate) fn recent(&self) -> impl Iterator<Item = &InputFrame> {
        self.history.recent(RECENT)
    }

    pub(crate) fn mode(&self) -> CaptureMode {
        match self.active {
            ActiveSource::Off => CaptureMode::Off,
            _ if self.is_streaming => CaptureMode::Streamed,
            _ => CaptureMode::Local,
        }
    }

    pub(crate) fn is_capturing(&self) -> bool {
        !matches!(self.active, ActiveSource::Off)
    }

    /// Whether capture must be restarted, because its source has ended or a better one is
    /// available. `seen` is the node that represents the controller for this player.
    pub(crate) fn is_outdated(&self, seen: Option<&Gd<Node3D>>) -> bool {
        let is_auto = self.source == TrackerSource::Auto && self.is_capturing();
        let [followed, seen] =
            [self.active.seen(), seen].map(|node| node.map(Gd::instance_id_unchecked));
        let is_other = is_auto && followed != seen;
        is_other || self.active.is_outdated()
    }

    /// Starts capturing, or switches to another source. The returned feed delivers the samples,
    /// stamped in local time.
    ///
    /// # Errors
    /// Returns a message if the trace cannot be opened or the capture thread cannot be started.
    pub(crate) fn start(
        &mut self,
        root: &Gd<Node>,
        seen: Option<&Gd<Node3D>>,
        is_streaming: bool,
    ) -> Result<TrackerFeed, String> {
        if !self.is_capturing() {
            self.clear();
        }
        self.predicted = None;
        self.is_streaming = is_streaming;
        let previous = std::mem::take(&mut self.active);
        let started = previous.restart(self.latest, self.target, &self.source, root, seen)?;
        self.active = started.source;
        self.reader = Some(started.reader);
        let mut feed = started.network;
        feed.precision = self.precision;
        if matches!(self.source, TrackerSource::Auto | TrackerSource::Xr) {
            let new = || Box::new(DetailCapture::new(self.target));
            self.own_details.get_or_insert_with(new).connect(&mut feed);
        }
        Ok(feed)
    }

    /// Marks this player's next sample as a jump.
    pub(crate) const fn teleported(&mut self) {
        self.is_next_jump = true;
    }

    /// Handles a change of the XR space. The OpenXR thread marks the exact sample by itself.
    pub(crate) fn recentered(&mut self) {
        self.is_next_jump |= !self.is_on_openxr_thread();
    }

    /// Whether the OpenXR thread samples this player's controller.
    pub(crate) fn is_on_openxr_thread(&self) -> bool {
        self.active.is_on_openxr_thread()
    }

    /// Whether this player's controller jumped in the last captured frame.
    pub(crate) const fn has_jumped(&self) -> bool {
        self.has_jumped
    }

    /// Stops capturing.
    pub(crate) fn stop(&mut self) {
        self.active = ActiveSource::Off;
        self.reader = None;
        self.clear();
    }

    /// Reads this player's samples, once per frame. Returns the pose for the root, unless the root
    /// moves by itself.
    pub(crate) fn capture_frame(
        &mut self,
        root: &Gd<Node>,
        events: &[DeviceEvent],
        time: FrameTime,
    ) -> Option<InputFrame> {
        let is_jump = std::mem::take(&mut self.is_next_jump);
        if is_jump {
            self.reader.iter().for_each(SampleReader::mark_jump);
        }
        let (shown, is_regained) = match &mut self.reader {
            Some(reader) => self.active.frame(root, reader, events, time, is_jump),
            None => (RootPose::Unchanged, false),
        };
        self.has_jumped = is_jump || is_regained;
        self.read_samples();
        let moved = match shown {
            RootPose::Unchanged => None,
            RootPose::Newest => Some(self.latest),
            RootPose::At(sample) => Some(sample),
        };
        if self.is_capturing() {
            self.displayed = moved.or_else(|| {
                let Pose {
                    position,
                    orientation,
                } = root_motion::own_pose(&self.spatial(root)?);
                Some(InputFrame {
                    position,
                    orientation,
                    ..self.latest
                })
            });
        }
        if let Some((details, root)) = self.own_details.as_mut().zip(self.displayed.as_ref()) {
            details.capture(time.now, root);
        }
        moved
    }

    /// The tracker's name in Godot's `XRServer`, and its sample counters. `None` while not
    /// capturing.
    pub(crate) fn report(&self) -> Option<(String, serde_json::Value)> {
        let mut report = self.reader.as_ref()?.report();
        report["is_on_openxr_thread"] = self.is_on_openxr_thread().into();
        Some((self.target.xr_name().to_owned(), report))
    }

    /// The counters of this controller's dedicated thread.
    pub(crate) fn thread_report(&self) -> Option<serde_json::Value> {
        self.active.thread_report()
    }

    /// Starts recording this player's samples.
    pub(crate) fn record(&mut self, recording: Recording) {
        self.recording = Some(recording);
    }

    /// The recording that is running or being written.
    pub(crate) const fn recording(&mut self) -> Option<&mut Recording> {
        self.recording.as_mut()
    }

    /// Takes a recording whose file has been closed since the last call.
    pub(crate) fn take_recorded(&mut self) -> Option<FinishedRecording> {
        let recorded = self.recording.as_mut()?.poll()?;
        self.recording = None;
        Some(recorded)
    }

    /// Discards another player's samples, after the node's owner or parent has changed.
    pub(crate) fn forget_remote(&mut self) {
        self.predicted = None;
        if !self.is_capturing() {
            self.clear();
        }
    }

    /// Stores another player's sample.
    pub(crate) fn received(&mut self, frame: InputFrame) {
        if !self.is_capturing() {
            self.history.insert(frame);
        }
    }

    /// Stores the aim pose of another player's controller, relative to its grip pose.
    pub(crate) fn received_aim(&mut self, aim: Pose) {
        if !self.is_capturing() {
            self.history.set_aim(aim);
        }
    }

    /// Stores a measurement of another player's fingers, body, face or gaze.
    pub(crate) fn received_detail(&mut self, detail: &Detail) {
        if !self.is_capturing() {
            let new = || Box::new(DetailPlayout::new(self.target));
            self.remote_details.get_or_insert_with(new).insert(detail);
        }
    }

    /// Advances another player's controller to a playout time, which must not decrease. Returns the
    /// pose to display for `predicted_at`.
    pub(crate) fn remote_at(
        &mut self,
        shown_at: Micros,
        predicted_at: Micros,
    ) -> Option<InputFrame> {
        let predicted = self.history.predict(shown_at, predicted_at);
        self.latest = self.history.show(shown_at)?;
        self.predicted = predicted.filter(|predicted| *predicted != self.latest);
        self.displayed = predicted;
        if let Some(details) = &mut self.remote_details {
            details.advance(shown_at, self.latest.position);
        }
        predicted
    }

    /// The pose that is displayed in place of the [latest](Self::latest) sample, if any.
    pub(crate) const fn predicted(&self) -> Option<&InputFrame> {
        self.predicted.as_ref()
    }

    /// Whether the controller jumped between the previous call and the session time `shown_at`.
    pub(crate) fn take_jump(&mut self, shown_at: Micros, clock_offset_us: i64) -> bool {
        let until = self.sample_time(shown_at, clock_offset_us);
        self.history.take_jump(until)
    }

    /// The controller's state at a session time. `None` before the oldest sample.
    pub(crate) fn sample_at(&self, at: Micros, clock_offset_us: i64) -> Option<InputFrame> {
        let frame = self
            .history
            .sample_at(self.sample_time(at, clock_offset_us))?;
        Some(InputFrame {
            sampled_at: at,
            ..frame
        })
    }

    /// The samples between two session times, inclusive.
    pub(crate) fn range(
        &self,
        from: Micros,
        to: Micros,
        clock_offset_us: i64,
    ) -> impl Iterator<Item = InputFrame> {
        let [from, to] = [from, to].map(|at| self.sample_time(at, clock_offset_us));
        let back = self.offset_us(clock_offset_us);
        self.history.range(from, to).map(move |frame| InputFrame {
            sampled_at: frame.sampled_at.shifted(back),
            ..*frame
        })
    }

    /// The most recently shown sample.
    pub(crate) const fn latest(&self) -> &InputFrame {
        &self.latest
    }

    /// The aim pose, relative to the grip pose.
    pub(crate) const fn aim(&self) -> Option<Pose> {
        self.history.aim()
    }

    /// The root's pose in this frame. `None` before the first sample.
    pub(crate) const fn displayed(&self) -> Option<&InputFrame> {
        self.displayed.as_ref()
    }

    /// The fingers, body, face and gaze in this frame.
    pub(crate) fn details(&self) -> &Details {
        match (&self.own_details, &self.remote_details) {
            (Some(own), _) => own.details(),
            (_, Some(remote)) => remote.details(),
            _ => &Details::NONE,
        }
    }

    /// What a humanoid needs of the [details](Self::details).
    pub(crate) fn points(&self) -> TrackedPoints {
        match self.displayed {
            Some(_) => TrackedPoints::of(self.target, self.details()),
            None => TrackedPoints::default(),
        }
    }

    /// The rate at which this player's controller is sampled; `None` for another player's.
    pub(crate) fn sampling(&self) -> Option<SamplingRate> {
        self.is_capturing()
            .then(|| SamplingRate::of(&self.history, clock::now()))
    }

    /// The fill level of the ring buffer to the network thread, from 0 to 1.
    pub(crate) fn ring_level(&self) -> f64 {
        self.reader
            .as_ref()
            .map_or(0.0, SampleReader::network_level)
    }

    /// The number of samples that this controller's dedicated thread has skipped.
    pub(crate) fn skipped(&self) -> u64 {
        self.active.skipped()
    }

    /// Reads this player's samples since the last frame.
    fn read_samples(&mut self) {
        let Some(reader) = &mut self.reader else {
            return;
        };
        for sample in reader.drain() {
            self.has_jumped |= sample.is_jump;
            self.history.insert(sample);
            self.latest = sample;
            if let Some(recording) = &mut self.recording {
                recording.push(sample);
            }
        }
        if reader.take_missed() > 0
            && let Some(recording) = &mut self.recording
        {
            recording.lost_samples();
        }
        if let Some(aim) = reader.newest_aim() {
            self.history.set_aim(aim);
        }
    }

    fn clear(&mut self) {
        self.history.clear();
        (self.displayed, self.own_details, self.remote_details) = (None, None, None);
    }

    /// Converts a session time to the time base of the stored samples.
    const fn sample_time(&self, at: Micros, clock_offset_us: i64) -> Micros {
        at.shifted(self.offset_us(clock_offset_us).saturating_neg())
    }

    /// The offset from the stored samples' time base to session time.
    const fn offset_us(&self, clock_offset_us: i64) -> i64 {
        match self.active {
            ActiveSource::Off => 0,
            _ => clock_offset_us,
        }
    }
}
