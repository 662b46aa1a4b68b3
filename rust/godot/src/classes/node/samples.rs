//! `SyncedNode`: reading the samples of its controller.

use godot::{classes::Engine, prelude::*};
use synced_protocol::{input::InputFrame, time::Micros};

use super::SyncedNode;
use crate::{
    classes::{context, samples, trajectory::SyncedTrajectory},
    engine::math,
    state::{SceneNode, SessionState},
    tracker::{TrackedPoints, Tracker},
};

#[godot_api(secondary)]
impl SyncedNode {
    /// Returns the buttons and axes of the owner's controller: `buttons` as a bit mask, `trigger`,
    /// `grip`, and `stick` as a [Vector2]. Returns an empty dictionary if no [member tracker] is
    /// set.
    ///
    /// From bit 0, the buttons are `trigger_click`, `grip_click`, `primary_click`,
    /// `secondary_click`, `ax_button`, `by_button`, `menu_button` and `select_button`.
    ///
    /// OpenXR updates them once per frame. On Linux, the advanced project setting
    /// `synced_node/openxr/actions_at_1khz` samples them with the poses, at some cost in CPU time.
    /// It registers the library as an OpenXR API layer at startup. A script that asks the runtime
    /// whether an action has changed since the last sync then misses changes.
    #[func]
    fn get_controls(&self) -> VarDictionary {
        self.read_tracker(|_, _, tracker| Some(samples::controls(tracker.latest())))
            .unwrap_or_default()
    }

    /// Returns the session time at which the node is shown in this frame, in microseconds since the
    /// Unix epoch. Nodes streamed by another player are shown slightly in the past, by that
    /// player's playout delay, which can be shorter for hands. Other nodes are shown at the current
    /// time. The value never decreases from one frame to the next. Without a session, returns the
    /// time of this frame.
    ///
    /// A flying body has a time of its own (see [member hide_latency]), which may step when the
    /// body is launched, is touched or stops, and after a stall.
    ///
    /// The time excludes prediction. Outside physics ticks, the root of another player's tracker is
    /// ahead of it by up to [member SyncedSession.max_prediction_msec].
    #[func]
    fn get_shown_time_usec(&self) -> i64 {
        self.read_node(|state, node| Some(state.shown_at(self.id()?, node)))
            .map_or(0, |at| at.0.cast_signed())
    }

    /// Returns the controller's sample at a session time in microseconds (see
    /// [method SyncedSession.get_session_time_usec]). The last two seconds are available, both for
    /// this player and for other players. For other players, the result is the pose measured at
    /// that time at the full sampling rate, not the pose that was rendered.
    ///
    /// The dictionary contains `time_usec`; `transform`, relative to the root's parent;
    /// `linear_velocity` in meters per second; `angular_velocity` as an axis scaled by radians per
    /// second; and `buttons`, `trigger`, `grip` and `stick` as in [method get_controls]. The pose
    /// is interpolated along a curve between samples. After the newest sample, the motion is
    /// extrapolated for about 50 ms and then stops. The dictionary is empty if the time is before
    /// the oldest sample, or if no [member tracker] is set.
    /// ```gdscript
    /// var hit := synced_node.sample_at(synced_node.get_shown_time_usec() - 20_000)
    /// if not hit.is_empty():
    ///     print("20 ms ago the hand moved at ", hit.linear_velocity.length(), " m/s")
    /// ```
    #[func]
    fn sample_at(&self, time_usec: i64) -> VarDictionary {
        let Ok(time) = u64::try_from(time_usec).map(Micros) else {
            return VarDictionary::new();
        };
        self.read_tracker(|state, _, tracker| tracker.sample_at(time, state.clock.offset_us()))
            .map(|frame| samples::dictionary(&frame))
            .unwrap_or_default()
    }

    /// Returns the controller's samples between two session times, inclusive. The last two seconds
    /// are available. For another player, only samples that have already arrived are included. The
    /// trajectory is empty if there are no samples or no [member tracker] is set.
    #[func]
    fn get_trajectory(&self, from_usec: i64, to_usec: i64) -> Gd<SyncedTrajectory> {
        let [from, to] = [from_usec, to_usec].map(|usec| Micros(usec.max(0).cast_unsigned()));
        let frames: Option<Vec<InputFrame>> = self.read_tracker(|state, _, tracker| {
            let offset_us = state.clock.offset_us();
            Some(tracker.range(from, to, offset_us).collect())
        });
        SyncedTrajectory::of(frames.unwrap_or_default())
    }

    /// Returns the controller's aim pose relative to the root. If the root is at the grip pose,
    /// this is where a pointer ray starts. Use it as the [member Node3D.transform] of a child of
    /// the root. Returns [constant Transform3D.IDENTITY] while the aim pose is unknown.
    #[func]
    fn get_aim(&self) -> Transform3D {
        self.read_tracker(|_, _, tracker| tracker.aim())
            .map_or(Transform3D::IDENTITY, |aim| {
                math::transform(aim.position, aim.orientation)
            })
    }

    /// Returns the 26 joints of a tracked hand as currently shown, relative to the root's parent.
    /// They are in OpenXR order: palm, wrist, then each finger from base to tip, starting with the
    /// thumb. The axes are those of [XRHandTracker]. Returns an empty array while the hand is not
    /// tracked.
    #[func]
    fn get_hand_joints(&self) -> Array<Transform3D> {
        let joints = self.read_tracker(|_, _, tracker| {
            let is_measured = Engine::singleton().is_in_physics_frame() && !tracker.is_capturing();
            let root = if is_measured {
                tracker.latest()
            } else {
                tracker.displayed()?
            };
            let root = math::transform(root.position, root.orientation);
            let details = tracker.details();
            let joints = details.hand.as_ref()?.joints;
            Some(joints.map(|joint| {
                root * math::transform(joint.position * details.scale, joint.orientation)
            }))
        });
        joints.into_iter().flatten().collect()
    }

    /// The points that are tracked besides the root, in this frame.
    pub(crate) fn tracked_points(&self) -> TrackedPoints {
        self.read_tracker(|_, _, tracker| Some(tracker.points()))
            .unwrap_or_default()
    }

    fn read_node<R>(&self, read: impl FnOnce(&SessionState, &SceneNode) -> Option<R>) -> Option<R> {
        let id = self.id()?;
        context::state().with(|state| read(state, state.scene.get(id)?))
    }

    fn read_tracker<R>(
        &self,
        read: impl FnOnce(&SessionState, &SceneNode, &Tracker) -> Option<R>,
    ) -> Option<R> {
        self.read_node(|state, node| read(state, node, node.tracker()?))
    }
}
