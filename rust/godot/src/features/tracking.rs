//! Captures this player's controllers, once per frame.

use godot::{classes::Node3D, prelude::*};
use synced_protocol::{id::NodeId, input::InputFrame};
use synced_scene::SessionQueries;
use synced_transport::clock;

use super::{jumps::Jumps, xr_tools::XrTools};
use crate::{
    engine::{error_log, hierarchy::self_and_ancestors},
    receive::playout,
    scene::report,
    state::{NodeHandle, SceneNode, SessionHandle, SessionState, Shared},
    tracker::{
        CaptureMode, DeviceEvent, DeviceEvents, FinishedRecording,
        openxr::{self, CaptureEvent},
    },
};

/// The tracking pass and its reusable buffers.
#[derive(Debug, Default)]
pub(crate) struct TrackingPass {
    switched: Vec<(NodeId, CaptureMode, bool)>,
    moved: Vec<(Gd<Node3D>, InputFrame)>,
    jumped: Vec<NodeHandle>,
    faults: Vec<(NodeId, String)>,
    unaccepted: Option<NodeHandle>,
    recorded: Vec<(NodeHandle, FinishedRecording)>,
    events: Vec<DeviceEvent>,
    ancestors: Vec<NodeId>,
}

impl TrackingPass {
    /// Starts and stops capture as nodes are added, removed or change owner, and moves nodes to
    /// their controllers.
    pub(crate) fn run(
        &mut self,
        session: &SessionHandle,
        tools: &Shared<XrTools>,
        devices: &Shared<DeviceEvents>,
        jumps: &Shared<Jumps>,
    ) {
        emit_capture_events(session);
        session.with(|state| {
            self.switch(state, &tools.borrow());
            devices.with(|devices| self.take_device_events(state, devices));
            jumps.with(|jumps| {
                if let Some(origin) = tools.with(XrTools::take_teleported) {
                    jumps.declare(origin);
                }
                jumps.collect(state, tools.borrow().hands().any_hand());
                self.mark_jumps(state, jumps);
            });
            self.capture(state);
            let is_streaming = state
                .scene
                .trackers()
                .any(|(.., tracker)| tracker.mode() == CaptureMode::Streamed);
            if let Some(channel) = state.connection.channel().filter(|_| is_streaming) {
                channel.sampled();
            }
        });
        for (id, fault) in self.faults.drain(..) {
            report::error_at(session, id, &format!("{fault}. The tracker is disabled."));
        }
        if let Some(node) = self.unaccepted.take() {
            let message = "the tracker stays off, because this player was given the node without \
                asking for it. If your game expects that, call accept_ownership()";
            report::warning(&node, message);
        }
        playout::move_nodes(&mut self.moved);
        playout::emit_jumps(&mut self.jumped);
        for (node, recorded) in self.recorded.drain(..) {
            report_recording(&node, &recorded);
        }
    }

    fn switch(&mut self, state: &mut SessionState, tools: &XrTools) {
        let me = state.connection.me();
        let is_offline = !state.connection.is_joined_explicitly();
        let mut gift = None;
        let switched = state.scene.trackers().filter_map(|(id, node, tracker)| {
            let wanted = match node.ownership() {
                _ if !node.is_alive() => CaptureMode::Off,
                Some(_) if state.accepted_owner(id) == Some(me) => CaptureMode::Streamed,
                Some(ownership) if ownership.is_owned_by(me) => {
                    gift = Some(id);
                    CaptureMode::Off
                }
                // Exclude spawned nodes: they may be other players', and still exist for one frame
                // after the session ends.
                _ if is_offline && node.spawned_with().is_none() => CaptureMode::Local,
                _ => CaptureMode::Off,
            };
            let is_switched = tracker.mode() != wanted;
            let seen = tools.hands().get(tracker.target());
            (is_switched || tracker.is_outdated(seen)).then_some((id, wanted, is_switched))
        });
        self.switched.extend(switched);
        if let Some(id) = gift
            && state.connection.is_up()
            && error_log::is_first("unaccepted tracker")
        {
            self.unaccepted = state.synced_node(id);
        }
        for (id, wanted, is_switched) in self.switched.drain(..) {
            // If only the source changes, earlier samples are kept.
            if is_switched {
                stop(state, id);
            }
            if wanted != CaptureMode::Off {
                let fault = start(state, tools, id, wanted == CaptureMode::Streamed).err();
                self.faults.extend(fault.map(|fault| (id, fault)));
            }
        }
    }

    /// Takes the device events since the last frame, if a hand needs them.
    fn take_device_events(&mut self, state: &SessionState, devices: &mut DeviceEvents) {
        let trackers = state.scene.trackers();
        let wants = trackers.map(|(.., tracker)| tracker.wants_events());
        let (any, mouse) = wants.fold((false, false), |(any, mouse), (is_wanted, is_mouse)| {
            (any || is_wanted, mouse || is_mouse)
        });
        devices.listen(any, mouse);
        devices.take(&mut self.events);
    }

    /// Marks the trackers that have jumped, and the nodes that replicate the rig's transform.
    fn mark_jumps(&mut self, state: &mut SessionState, jumps: &Jumps) {
        if jumps.is_empty() {
            return;
        }
        state.scene.for_each_tracker(|node| {
            let is_own =
                node.is_alive() && node.tracker().is_some_and(|tracker| tracker.is_capturing());
            let Some((tracker, _, root)) = node.tracked().filter(|_| is_own) else {
                return;
            };
            if jumps.carries(root) {
                tracker.teleported();
            } else if jumps.is_recentered() {
                tracker.recentered();
            }
            if jumps.has_rig_jumped() {
                let above = self_and_ancestors(root).skip(1);
                self.ancestors.extend(
                    above.filter_map(|ancestor| state.directory.id_of(ancestor.instance_id())),
                );
            }
        });
        for id in self.ancestors.drain(..) {
            // A physics body, such as a vehicle, detects its own teleports.
            if let Some(node) = state.scene.get_mut(id).filter(|node| node.body().is_none()) {
                node.jumped_with(state.connection.me());
            }
        }
    }

    fn capture(&mut self, state: &mut SessionState) {
        let time = state.clock.frame_time(clock::now());
        let (now, offset_us) = (state.clock.now(), state.clock.offset_us());
        state.scene.for_each_tracker(|node| {
            let is_alive = node.is_alive();
            let Some((tracker, handle, root)) = node.tracked().filter(|_| is_alive) else {
                return;
            };
            if let Some(recorded) = tracker.take_recorded() {
                self.recorded.push((handle.clone(), recorded));
            }
            if let Some(frame) = tracker.capture_frame(root, &self.events, time)
                && let Some(root) = tracker.spatial(root)
            {
                self.moved.push((root, frame));
            }
            if tracker.is_capturing() && tracker.take_jump(now, offset_us) {
                self.jumped.push(handle.clone());
            }
        });
    }
}

/// Runs before the trackers are updated, because they may then switch to another source.
fn emit_capture_events(session: &SessionHandle) {
    for event in openxr::take_events() {
        match event {
            CaptureEvent::Started => session.emit("capture_started", &["openxr".to_variant()]),
            CaptureEvent::Lost(reason) => {
                session.emit("capture_lost", &[GString::from(&reason).to_variant()])
            }
            CaptureEvent::Warning(text) => error_log::warning("SyncedSession", &text),
        }
    }
}

fn report_recording(node: &NodeHandle, recorded: &FinishedRecording) {
    let FinishedRecording { path, fault } = recorded;
    if !node.is_instance_valid() {
        return;
    }
    node.emit(
        "trace_recording_stopped",
        &[
            GString::from(path).to_variant(),
            GString::from(fault).to_variant(),
        ],
    );
    if !fault.is_empty() {
        let message = format!("the recording \"{path}\" is incomplete: {fault}");
        report::error(node, &message);
    }
}

fn start(
    state: &mut SessionState,
    tools: &XrTools,
    id: NodeId,
    is_streaming: bool,
) -> Result<(), String> {
    let Some(node) = state.scene.get_mut(id) else {
        return Ok(());
    };
    let Some((tracker, _, root)) = node.tracked() else {
        return Ok(());
    };
    let seen = tools.hands().get(tracker.target());
    let started = tracker.start(root, seen, is_streaming);
    let feed = started.inspect_err(|_| node.remove_tracker())?;
    if is_streaming && let Some(channel) = state.connection.channel() {
        channel.attach_tracker(id, feed);
    }
    Ok(())
}

fn stop(state: &mut SessionState, id: NodeId) {
    let node = state.scene.get_mut(id);
    if let Some(tracker) = node.and_then(SceneNode::tracker_mut) {
        tracker.stop();
    }
    if let Some(channel) = state.connection.channel() {
        channel.detach_tracker(id);
    }
}
