//! Captures this player's controllers, once a frame.

use godot::{classes::Node3D, obj::Singleton, prelude::*};
use synced_protocol::{id::NodeId, input::InputFrame};

use crate::{
    classes::{
        node::SyncedNode,
        session::{SyncedSession, with_state},
    },
    receive::playout,
    scene::report,
    state::SessionState,
    tracker::{
        CaptureMode, DeviceEvent, FinishedRecording,
        openxr::{self, CaptureEvent},
    },
};

/// The pass, with the lists that it reuses.
#[derive(Debug, Default)]
pub(crate) struct TrackingPass {
    switched: Vec<(NodeId, CaptureMode, bool)>,
    moved: Vec<(Gd<Node3D>, InputFrame)>,
    jumped: Vec<Gd<SyncedNode>>,
    faults: Vec<(NodeId, String)>,
    recorded: Vec<(Gd<SyncedNode>, FinishedRecording)>,
    events: Vec<DeviceEvent>,
}

impl TrackingPass {
    /// Starts and stops capture as nodes come, go and change their owner, and moves nodes to their controllers.
    pub(crate) fn run(&mut self) {
        emit_capture_events();
        with_state(|state| {
            self.switch(state);
            self.capture(state);
        });
        for (id, fault) in self.faults.drain(..) {
            report::error_at(id, &format!("{fault}. The tracker is off."));
        }
        playout::move_nodes(&mut self.moved);
        playout::emit_jumps(&mut self.jumped);
        for (node, recorded) in self.recorded.drain(..) {
            report_recording(&node, &recorded);
        }
    }

    fn switch(&mut self, state: &mut SessionState) {
        let (me, is_alone) = (state.connection.me(), !state.connection.is_joined());
        let switched = state.scene.trackers().filter_map(|(id, node, tracker)| {
            let wanted = match node.ownership() {
                _ if !node.is_alive() => CaptureMode::Off,
                Some(ownership) if ownership.is_owned_by(me) => CaptureMode::Streamed,
                // Spawned nodes, also those of other players, outlast their session by a frame.
                None if is_alone && node.spawned_with.is_none() => CaptureMode::Local,
                _ => CaptureMode::Off,
            };
            let is_switched = tracker.mode() != wanted;
            let seen = state.xr_tools.hands.get(tracker.target());
            (is_switched || tracker.is_outdated(seen)).then_some((id, wanted, is_switched))
        });
        self.switched.extend(switched);
        for (id, wanted, is_switched) in self.switched.drain(..) {
            // If only the source changes, the samples before are kept.
            if is_switched {
                stop(state, id);
            }
            if wanted != CaptureMode::Off {
                let fault = start(state, id, wanted == CaptureMode::Streamed).err();
                self.faults.extend(fault.map(|fault| (id, fault)));
            }
        }
    }

    /// Takes the device events since the last frame, if a hand needs them.
    fn take_device_events(&mut self, state: &mut SessionState) {
        let trackers = state.scene.trackers();
        let wants = trackers.map(|(.., tracker)| tracker.wants_events());
        let (any, mouse) = wants.fold((false, false), |(any, mouse), (is_wanted, is_mouse)| {
            (any || is_wanted, mouse || is_mouse)
        });
        state.device_events.listen(any, mouse);
        state.device_events.take(&mut self.events);
    }

    fn capture(&mut self, state: &mut SessionState) {
        self.take_device_events(state);
        let (now, offset_us) = (state.clock.now(), state.clock.offset_us());
        state.scene.for_each_tracker(|node| {
            let is_alive = node.is_alive();
            let Some(tracker) = node.tracker.as_mut().filter(|_| is_alive) else {
                return;
            };
            if let Some(recorded) = tracker.take_recorded() {
                self.recorded.push((node.node.clone(), recorded));
            }
            if let Some(frame) = tracker.capture_frame(&node.root, &self.events)
                && let Ok(root) = node.root.clone().try_cast::<Node3D>()
            {
                self.moved.push((root, frame));
            }
            if tracker.is_capturing() && tracker.take_jump(now, offset_us) {
                self.jumped.push(node.node.clone());
            }
        });
    }
}

/// Emitted before the trackers are updated, which may follow another source then.
fn emit_capture_events() {
    for event in openxr::take_events() {
        let session = SyncedSession::singleton();
        match event {
            CaptureEvent::Started => session.signals().capture_started().emit("openxr"),
            CaptureEvent::Lost(reason) => session
                .signals()
                .capture_lost()
                .emit(&GString::from(&reason)),
        }
    }
}

fn report_recording(node: &Gd<SyncedNode>, recorded: &FinishedRecording) {
    let FinishedRecording { path, fault } = recorded;
    if !node.is_instance_valid() {
        return;
    }
    let mut stopped = node.signals().recording_stopped();
    stopped.emit(&GString::from(path), &GString::from(fault));
    if !fault.is_empty() {
        let message = format!("the recording \"{path}\" is not complete: {fault}");
        report::error(node, &message);
    }
}

fn start(state: &mut SessionState, id: NodeId, is_streaming: bool) -> Result<(), String> {
    let Some(node) = state.scene.get_mut(id) else {
        return Ok(());
    };
    let Some(tracker) = &mut node.tracker else {
        return Ok(());
    };
    let seen = state.xr_tools.hands.get(tracker.target());
    let started = tracker.start(&node.root, seen, is_streaming);
    let feed = started.inspect_err(|_| node.tracker = None)?;
    if is_streaming && let Some(channel) = state.connection.channel() {
        channel.attach_tracker(id, feed);
    }
    Ok(())
}

fn stop(state: &mut SessionState, id: NodeId) {
    let node = state.scene.get_mut(id);
    if let Some(tracker) = node.and_then(|node| node.tracker.as_mut()) {
        tracker.stop();
    }
    if let Some(channel) = state.connection.channel() {
        channel.detach_tracker(id);
    }
}
