//! Displays other players' objects in the hands that hold them.

use std::collections::BTreeMap;

use glam::{Quat, Vec3};
use godot::{classes::Node3D, prelude::*};
use synced_physics::Mover;
use synced_protocol::{
    id::{NodeId, PlayerId},
    input::Pose,
    time::Micros,
    view::{Grip, Location},
};

use super::{
    attachment::{Attached, Attachments},
    geometry,
    overlay::Overlay,
};
use crate::{
    engine::{math, physics_interpolation, pose},
    features::blocking::Blocks,
    state::{SceneNode, SessionHandle, SessionState, SharedBody},
};

/// The time in which an object moves between its own stream and a hand.
const BLEND: Micros = Micros::from_millis(200);
/// How far from its streamed position an object can be displayed, in meters. The server checks only
/// the stream.
const DISPLACEMENT_M_MAX: f32 = 2.0;
/// A smaller displacement is skipped, so that an object in a resting hand has its confirmed pose.
const DISPLACEMENT_M_MIN: f32 = 0.001;

/// Moves held objects to their hands for the scripts of a frame and for rendering. Physics and
/// replication see the objects at their streamed poses.
#[derive(Debug, Default)]
pub(crate) struct HeldDisplay {
    objects: BTreeMap<NodeId, HeldObject>,
    overlays: Vec<Overlay>,
    attachments: Attachments,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Attachment {
    player: PlayerId,
    hand: NodeId,
    grip: Grip,
}

/// An object that is held, or was held until a moment ago.
#[derive(Debug, Default)]
struct HeldObject {
    attachment: Option<Attachment>,
    /// The estimated session time of a reported change that playout has not reached yet.
    changes_at: Option<Micros>,
    /// The session time of the last change, and the step that it would have caused.
    changed_at: Micros,
    step: (Vec3, Quat),
}

impl HeldDisplay {
    /// Attaches and detaches objects. Runs once per frame, after playout.
    pub(crate) fn update(&mut self, state: &SessionState, blocks: &Blocks) {
        // The hands of a blocked player stand still, so the object follows its own stream.
        let wanted = |id| reported(state, id).filter(|it| !blocks.present().contains(&it.player));
        for id in state.replicated.in_hands() {
            if wanted(id).is_some() && followed(state, id).is_some() {
                self.objects.entry(id).or_default();
            }
        }
        self.objects.retain(|id, object| {
            followed(state, *id).is_some_and(|root| object.update(state, *id, &root, wanted(*id)))
        });
    }

    /// Has an object displayed with any held object that contains its socket.
    pub(crate) fn attach(&mut self, attached: Attached) {
        self.attachments.add(attached);
    }

    /// Moves the objects to their displayed poses. May run scripts.
    pub(crate) fn show(&mut self, session: &SessionHandle) {
        self.restore();
        for (&id, object) in &self.objects {
            let displaced = session.with(|state| {
                let root = followed(state, id)?;
                let global = root.get_global_transform();
                let shown = displace(global, object.pose(state, math::pose(global)));
                Some((root, shown, is_simulated(state, id)))
            });
            if let Some((root, shown, is_simulated)) = displaced {
                self.overlays
                    .extend(shown.and_then(|shown| Overlay::show(root.clone(), shown)));
                // Also without a displacement, because the last frame may have had one.
                if !is_simulated {
                    physics_interpolation::skip(&root);
                }
                self.attachments.show(&root, 0, &mut self.overlays);
            }
        }
    }

    /// Moves the objects back to their streamed poses. May run scripts.
    pub(crate) fn restore(&mut self) {
        for overlay in self.overlays.drain(..).rev() {
            overlay.restore();
        }
    }

    /// Like [`Self::restore`], and moves the colliders below the objects back at once.
    pub(crate) fn before_physics(&mut self) {
        for overlay in self.overlays.drain(..).rev() {
            pose::flush(&mut overlay.restore());
        }
    }

    /// Forgets the objects of a session that has ended.
    pub(crate) fn clear(&mut self) {
        self.objects.clear();
    }
}

impl HeldObject {
    /// Follows the reported attachment. Returns whether the object is still of concern.
    fn update(
        &mut self,
        state: &SessionState,
        id: NodeId,
        root: &Gd<Node3D>,
        wanted: Option<Attachment>,
    ) -> bool {
        let now = state.clock.now();
        let changing = self
            .attachment
            .or(wanted)
            .filter(|_| wanted != self.attachment);
        // The report took about one round trip from the holder. A throw has an exact time, because
        // the body's stream returns it to the simulation.
        let changes_at = self
            .changes_at
            .take()
            .unwrap_or(now - state.clock.round_trip());
        match changing {
            Some(it)
                if is_simulated(state, id) || state.clock.shown_at(it.player) >= changes_at =>
            {
                let streamed = math::pose(root.get_global_transform());
                let from = self.pose(state, streamed);
                let to = in_hand(state, wanted).unwrap_or(streamed);
                self.step = (
                    from.position - to.position,
                    from.orientation * to.orientation.inverse(),
                );
                (self.attachment, self.changed_at) = (wanted, now);
            }
            Some(_) => self.changes_at = Some(changes_at),
            None => {}
        }
        self.attachment.or(wanted).is_some() || self.step_share(now) > 0.0
    }

    /// The share of the last step that is still hidden, from 1 to 0.
    fn step_share(&self, now: Micros) -> f32 {
        let done = (now.0.abs_diff(self.changed_at.0) as f32 / BLEND.0 as f32).min(1.0);
        1.0 - done * done * (3.0 - 2.0 * done)
    }

    /// The global pose to display.
    fn pose(&self, state: &SessionState, streamed: Pose) -> Pose {
        let target = in_hand(state, self.attachment).unwrap_or(streamed);
        let ((distance, turn), share) = (self.step, self.step_share(state.clock.now()));
        Pose {
            position: target.position + distance * share,
            orientation: (Quat::IDENTITY.slerp(turn, share) * target.orientation).normalize(),
        }
    }
}

/// The root of an object whose motion comes from other players.
fn followed(state: &SessionState, id: NodeId) -> Option<Gd<Node3D>> {
    let node = state.scene.get(id)?;
    let is_followed = node.receives_live()
        && node.mover(state.connection.me())? != Mover::Me
        && !state.connection.is_replaying();
    is_followed.then(|| geometry::object(state, id))?
}

fn is_simulated(state: &SessionState, id: NodeId) -> bool {
    let body = state.scene.get(id).and_then(SceneNode::body);
    body.is_some_and(SharedBody::is_simulated)
}

/// The object's reported attachment, if that is to a hand of its owner which moves on this screen.
fn reported(state: &SessionState, id: NodeId) -> Option<Attachment> {
    let object = state.replicated.get(id)?;
    let Location::InHand(hand, grip) = object.location()? else {
        return None;
    };
    let (player, node) = (object.owner(), state.scene.get(hand)?);
    let is_shown = node.tracker()?.is_hand()
        && node.receives_live()
        && state.accepted_owner(hand) == Some(player)
        && !is_simulated(state, id)
        && !state.roster.is_game_server(state.connection.me());
    is_shown.then_some(Attachment { player, hand, grip })
}

fn in_hand(state: &SessionState, attachment: Option<Attachment>) -> Option<Pose> {
    let Attachment { hand, grip, .. } = attachment?;
    let hand = geometry::global(&geometry::root(state, hand)?);
    Some(math::pose(hand * geometry::offset(grip)))
}

/// Moves a transform toward a pose and keeps its scale. Returns `None` if it need not move.
fn displace(from: Transform3D, to: Pose) -> Option<Transform3D> {
    let position = math::vec3(from.origin).move_towards(to.position, DISPLACEMENT_M_MAX);
    let (before, after) = (
        math::unscaled(from),
        math::transform(position, to.orientation),
    );
    let basis = after.basis * before.basis.transposed() * from.basis;
    let is_needed = geometry::difference(before, after) >= DISPLACEMENT_M_MIN;
    // The engine cannot decompose a transform with a scale of zero.
    (is_needed && basis.determinant().is_normal()).then(|| Transform3D::new(basis, after.origin))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_displacement_is_bounded_and_keeps_the_scale() {
        let from = Transform3D::IDENTITY.scaled(Vector3::new(1.0, 2.0, 3.0));
        let to = |x| Pose {
            position: Vec3::X * x,
            orientation: Quat::IDENTITY,
        };
        assert_eq!(displace(from, to(0.9 * DISPLACEMENT_M_MIN)), None);
        assert_eq!(displace(from, to(f32::NAN)), None);
        let farthest = from.translated(Vector3::RIGHT * DISPLACEMENT_M_MAX);
        assert_eq!(displace(from, to(64.0)), Some(farthest));
    }

    #[test]
    fn a_grip_keeps_every_orientation() {
        for step in 0..63_u8 {
            let orientation = Quat::from_rotation_y(0.1 * f32::from(step));
            let kept = geometry::offset(Grip::new(Vec3::ONE, orientation));
            let error = geometry::difference(kept, math::transform(Vec3::ONE, orientation));
            assert!(error < 2e-4, "{error} m at {orientation}");
        }
    }
}
