//! `SyncedNode`: reading the samples of its controller.

use godot::prelude::*;
use synced_protocol::{input::InputFrame, time::Micros};

use super::SyncedNode;
use crate::{
    classes::{context, samples, trajectory::SyncedTrajectory},
    engine::math,
    state::{SceneNode, SessionState},
    tracker::Tracker,
};

#[godot_api(secondary)]
impl SyncedNode {
    /// Returns the buttons and axes of the owner's controller: `buttons` as bits, `trigger`, `grip`, and `stick` as a [Vector2].
    /// Empty without a [member tracker].
    #[func]
    fn get_controls(&self) -> VarDictionary {
        self.read_tracker(|_, _, tracker| Some(samples::controls(tracker.latest())))
            .unwrap_or_default()
    }

    /// Returns the session time that the node is shown at in this frame, in microseconds since the Unix epoch. What another player
    /// streams is shown slightly in the past, by the playout delay of that player. Nodes of this player and nodes without an
    /// owner are shown at the present time. Increases from frame to frame and never goes back. Without a session, returns the time
    /// of this frame.
    #[func]
    fn get_shown_time_usec(&self) -> i64 {
        self.read_node(|state, node| Some(state.shown_at(node)))
            .map_or(0, |at| at.0.cast_signed())
    }

    /// Returns the controller's sample at a session time in microseconds, as in [method SyncedSession.get_session_time_usec]. The
    /// last two seconds are available, of this player's controller and of other players'. For other players, this is what was
    /// measured at that time, at the full sampling rate, and not what a frame happened to show.
    ///
    /// The dictionary has `time_usec`; `transform`, relative to the root's parent; `linear_velocity` in meters per second;
    /// `angular_velocity` as an axis times radians per second; `buttons`, `trigger`, `grip` and `stick` as in
    /// [method get_controls]. Between two samples the pose is on the curve through both. After the newest sample the motion is
    /// extrapolated for about 50 ms, then it stops. Empty for a time before the oldest sample, and without a [member tracker].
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
        self.read_tracker(|state, _, tracker| tracker.sample_at(time, state.clock().offset_us()))
            .map(|frame| samples::dictionary(&frame))
            .unwrap_or_default()
    }

    /// Returns the controller's samples from one session time to another, both included. The last two seconds are available, of
    /// another player as far as the samples have arrived. Without any samples, and without a [member tracker], the trajectory has
    /// a size of `0`.
    #[func]
    fn get_trajectory(&self, from_usec: i64, to_usec: i64) -> Gd<SyncedTrajectory> {
        let [from, to] = [from_usec, to_usec].map(|usec| Micros(usec.max(0).cast_unsigned()));
        let frames: Option<Vec<InputFrame>> = self.read_tracker(|state, _, tracker| {
            let offset_us = state.clock().offset_us();
            Some(tracker.range(from, to, offset_us).collect())
        });
        SyncedTrajectory::of(frames.unwrap_or_default())
    }

    /// Returns the controller's aim pose relative to the root, where a pointing ray starts if the root is at the grip pose. Use it
    /// as the [member Node3D.transform] of a child of the root. Returns [constant Transform3D.IDENTITY] while it is unknown.
    #[func]
    fn get_aim(&self) -> Transform3D {
        self.read_tracker(|_, _, tracker| tracker.aim())
            .map_or(Transform3D::IDENTITY, |aim| {
                math::transform(aim.position, aim.orientation)
            })
    }

    /// Returns the 26 joints of a tracked hand as shown, relative to the root's parent. They are in the order of OpenXR: palm,
    /// wrist, then each finger from the thumb on, from its base to its tip. Empty while the hand is not tracked.
    #[func]
    fn get_hand_joints(&self) -> Array<Transform3D> {
        let joints = self.read_tracker(|state, node, tracker| {
            tracker.joints_at(state.shown_at(node), state.clock().offset_us())
        });
        let joints = joints.into_iter().flatten();
        joints
            .map(|joint| math::transform(joint.position, joint.orientation))
            .collect()
    }

    fn read_node<R>(&self, read: impl FnOnce(&SessionState, &SceneNode) -> Option<R>) -> Option<R> {
        let id = self.id()?;
        context::session().with(|state| read(state, state.scene().get(id)?))
    }

    fn read_tracker<R>(
        &self,
        read: impl FnOnce(&SessionState, &SceneNode, &Tracker) -> Option<R>,
    ) -> Option<R> {
        self.read_node(|state, node| read(state, node, node.tracker()?))
    }
}
