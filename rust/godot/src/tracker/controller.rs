//! The controller that a node follows.

use godot::{
    classes::{Node, Node3D},
    prelude::*,
};
use synced_capture::{
    ControllerHistory, FinishedRecording, Recording, SampleReader, SamplingRate, TrackerSource,
    TrackerTarget,
};
use synced_client::TrackerFeed;
use synced_protocol::{
    input::{HandJoints, InputFrame, JOINTS, Pose, Precision},
    time::Micros,
};
use synced_transport::clock;

use super::{active_source::ActiveSource, device::DeviceEvent, xr_tracker::RootPose};

/// What counts as the last samples: longer than the window of any throw.
const RECENT: Micros = Micros::from_secs(1);

/// The controller of one node: this player's while it is captured, else another player's.
#[derive(Debug)]
pub(crate) struct Tracker {
    target: TrackerTarget,
    source: TrackerSource,
    precision: Precision,
    active: ActiveSource,
    /// Reads this player's samples while they are captured.
    reader: Option<SampleReader>,
    /// This player's controller in local time while it is captured, else the owner's in session time.
    history: ControllerHistory,
    /// The sample that was shown last, of this player or another.
    latest: InputFrame,
    /// Records this player's samples to a file.
    recording: Option<Recording>,
    /// Whether the samples are sent to the session.
    is_streaming: bool,
}

/// What this player's samples are captured for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CaptureMode {
    /// Nothing is captured.
    Off,
    /// To move the root here.
    Local,
    /// To be sent to the session, too.
    Streamed,
}

impl Tracker {
    pub(crate) fn new(target: TrackerTarget, source: TrackerSource, precision: Precision) -> Self {
        Self {
            target,
            source,
            precision,
            active: ActiveSource::Off,
            reader: None,
            history: ControllerHistory::default(),
            latest: InputFrame::default(),
            recording: None,
            is_streaming: false,
        }
    }

    /// Which controller it is.
    pub(crate) const fn target(&self) -> TrackerTarget {
        self.target
    }

    /// Whether it is held in a hand.
    pub(crate) const fn is_hand(&self) -> bool {
        !matches!(self.target, TrackerTarget::Head)
    }

    /// Whether it needs events of any device, and of the mouse.
    pub(crate) const fn wants_events(&self) -> (bool, bool) {
        match &self.active {
            ActiveSource::EachEvent(hand, _) => (true, hand.is_mouse()),
            _ => (false, false),
        }
    }

    /// The grip's axis, from 0 to 1.
    pub(crate) const fn grip(&self) -> f32 {
        self.latest.controls.grip
    }

    /// This player's last samples, the newest last.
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

    /// Whether the capture has to be started again: its source has ended, or there is a better one now. `seen` is the node that
    /// shows the controller to this player.
    pub(crate) fn is_outdated(&self, seen: Option<&Gd<Node3D>>) -> bool {
        let is_auto = self.source == TrackerSource::Auto && self.is_capturing();
        let [followed, seen] =
            [self.active.seen(), seen].map(|node| node.map(Gd::instance_id_unchecked));
        let is_other = is_auto && followed != seen;
        is_other || self.active.is_outdated()
    }

    /// Starts to capture, or continues from another source. The returned feed has the samples, stamped in local time.
    ///
    /// # Errors
    /// What is wrong with the trace.
    pub(crate) fn start(
        &mut self,
        root: &Gd<Node>,
        seen: Option<&Gd<Node3D>>,
        is_streaming: bool,
    ) -> Result<TrackerFeed, String> {
        if !self.is_capturing() {
            self.history.clear();
        }
        self.is_streaming = is_streaming;
        let started = ActiveSource::start(self.target, &self.source, root, seen)?;
        self.active = started.source;
        self.reader = Some(started.reader);
        Ok(TrackerFeed {
            precision: self.precision,
            ..started.network
        })
    }

    /// Makes this player's next sample a jump.
    pub(crate) fn teleported(&self) {
        self.reader.iter().for_each(SampleReader::mark_jump);
    }

    /// Stops capturing.
    pub(crate) fn stop(&mut self) {
        self.active = ActiveSource::Off;
        self.reader = None;
        self.history.clear();
    }

    /// Once a frame: reads this player's samples. Returns where to move the root, unless it moves by itself.
    pub(crate) fn capture_frame(
        &mut self,
        root: &Gd<Node>,
        events: &[DeviceEvent],
    ) -> Option<InputFrame> {
        let shown = self.active.frame(root, events, &self.latest);
        self.read_samples();
        match shown {
            RootPose::Unchanged => None,
            RootPose::Newest => Some(self.latest),
            RootPose::At(sample) => Some(sample),
        }
    }

    /// The counters of this player's samples, with the tracker's name in Godot's `XRServer`. `None` while nothing is captured.
    pub(crate) fn report(&self) -> Option<(String, serde_json::Value)> {
        let report = self.reader.as_ref()?.report();
        Some((self.target.xr_name().to_owned(), report))
    }

    /// The counters of the thread for this controller alone.
    pub(crate) fn thread_report(&self) -> Option<serde_json::Value> {
        self.active.thread_report()
    }

    /// Starts to record this player's samples.
    pub(crate) fn record(&mut self, recording: Recording) {
        self.recording = Some(recording);
    }

    /// The recording that is running or being written.
    pub(crate) const fn recording(&mut self) -> Option<&mut Recording> {
        self.recording.as_mut()
    }

    /// A recording whose file was closed since the last call.
    pub(crate) fn take_recorded(&mut self) -> Option<FinishedRecording> {
        let recorded = self.recording.as_mut()?.poll()?;
        self.recording = None;
        Some(recorded)
    }

    /// Forgets another player's samples: the node has another owner or another parent.
    pub(crate) fn forget_remote(&mut self) {
        if !self.is_capturing() {
            self.history.clear();
        }
    }

    /// Stores a sample of another player.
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

    /// Stores the joints of another player's hand.
    pub(crate) fn received_joints(&mut self, joints: &HandJoints) {
        if !self.is_capturing() {
            self.history.insert_joints(joints);
        }
    }

    /// The other player's controller at a session time, which must never go back.
    pub(crate) fn remote_at(&mut self, shown_at: Micros) -> Option<InputFrame> {
        self.latest = self.history.show(shown_at)?;
        Some(self.latest)
    }

    /// Whether the controller jumped between the last call and a session time.
    pub(crate) fn take_jump(&mut self, shown_at: Micros, clock_offset_us: i64) -> bool {
        let until = self.sample_time(shown_at, clock_offset_us);
        self.history.take_jump(until)
    }

    /// The controller at a session time; `None` before the oldest sample.
    pub(crate) fn sample_at(&self, at: Micros, clock_offset_us: i64) -> Option<InputFrame> {
        let frame = self
            .history
            .sample_at(self.sample_time(at, clock_offset_us))?;
        Some(InputFrame {
            sampled_at: at,
            ..frame
        })
    }

    /// The samples from one session time to another, both included.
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

    /// The sample that was shown last.
    pub(crate) const fn latest(&self) -> &InputFrame {
        &self.latest
    }

    /// The aim pose, relative to the grip pose.
    pub(crate) const fn aim(&self) -> Option<Pose> {
        self.history.aim()
    }

    /// The joints of the hand at a session time.
    pub(crate) fn joints_at(&self, at: Micros, clock_offset_us: i64) -> Option<[Pose; JOINTS]> {
        self.history
            .joints()
            .sample_at(self.sample_time(at, clock_offset_us))
    }

    /// The rate at which this player's controller is sampled; `None` for another player's.
    pub(crate) fn sampling(&self) -> Option<SamplingRate> {
        self.is_capturing()
            .then(|| SamplingRate::of(&self.history, clock::now()))
    }

    /// How full the ring to the network thread is, from 0 to 1.
    pub(crate) fn ring_level(&self) -> f64 {
        self.reader
            .as_ref()
            .map_or(0.0, SampleReader::network_level)
    }

    /// Samples that were skipped by the thread for this controller alone.
    pub(crate) fn skipped(&self) -> u64 {
        self.active.skipped()
    }

    /// Reads this player's samples since the last frame.
    fn read_samples(&mut self) {
        let Some(reader) = &mut self.reader else {
            return;
        };
        for sample in reader.drain() {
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
        for joints in reader.drain_joints() {
            self.history.insert_joints(&joints);
        }
    }

    /// Converts a session time to the time of the stored samples.
    const fn sample_time(&self, at: Micros, clock_offset_us: i64) -> Micros {
        at.shifted(self.offset_us(clock_offset_us).saturating_neg())
    }

    /// What to add to the times of the stored samples to get session time.
    const fn offset_us(&self, clock_offset_us: i64) -> i64 {
        match self.active {
            ActiveSource::Off => 0,
            _ => clock_offset_us,
        }
    }
}
