//! Moves attached nodes to their holders.

use glam::{Affine3A, Vec3};
use godot::{
    builtin::math::ApproxEq,
    classes::{PhysicsBody3D, PhysicsServer3D},
    prelude::*,
};
use synced_client::playout::{Meaning, ValueStream};
use synced_physics::{AttachmentState, Grip, Role};
use synced_protocol::{
    attachment::{HolderKind, MAX_ATTACHMENT_DEPTH, Offset},
    id::{NodeId, PlayerId},
    input::Pose,
    time::Micros,
    value::{BodyState, Value},
};
use synced_transport::clock;

use super::{
    holders,
    mounted::{Holder, Mounted},
};
use crate::{
    engine::{hierarchy::self_and_ancestors, joints, math, physics_interpolation, pose, variant},
    features::holding::state::{HoldingState, pull, wake},
    state::{PropertyKey, SessionHandle, SessionState},
};

/// A node that is this close to its place is not moved, in meters.
const PLACED_M: f32 = 1e-5;

/// If a body's first state is lost, the next is up to a tick and a frame younger than the release.
/// A body below this speed leaves the hand that much earlier, because the hand may move on at once.
const PUT_DOWN_M_S: f32 = 0.5;
const PUT_DOWN_LEAD: Micros = Micros::from_millis(30);

/// The point of a frame at which nodes are placed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Moment {
    /// In a physics tick. The colliders move at once.
    Tick,
    /// Between ticks, where physics interpolation would delay a node.
    Frame,
    /// Like `Frame`, before holders change. A node that is about to be free stays where it is,
    /// because its hand may have moved on since the release.
    Change,
}

/// Moves all attached nodes that do not rest, holders first. May run scripts.
pub(crate) fn place(session: &SessionHandle, moment: Moment) {
    let is_rearranged = session.with(|state| {
        wake(state);
        state.features.attachments_mut().sort(&state.replicated)
    });
    for id in (0..).map_while(|index| session.with(|state| state.features.attachments().nth(index)))
    {
        place_one(session, id, moment, is_rearranged);
    }
}

/// Moves a node whose holder has just changed, and what is attached to it. May run scripts.
pub(crate) fn place_node(session: &SessionHandle, id: NodeId) {
    let mut nodes = vec![id];
    for _ in 0..MAX_ATTACHMENT_DEPTH {
        for &id in &nodes {
            place_one(session, id, Moment::Frame, true);
        }
        nodes = session.with(|state| {
            Vec::from_iter(
                nodes
                    .iter()
                    .flat_map(|id| state.features.attachments().mounted_on(*id)),
            )
        });
    }
}

fn place_one(session: &SessionHandle, id: NodeId, moment: Moment, is_rearranged: bool) {
    let (moved, parts) = session.with(|state| {
        if is_rearranged {
            ignore_holders(state, id);
        }
        let stays = moment == Moment::Change
            && state
                .features
                .attachments()
                .get(id)
                .is_some_and(AttachmentState::is_ending);
        let moved = if stays { None } else { target(state, id) };
        let mounted = state.features.attachments().mounted(id);
        let parts = mounted
            .filter(|_| moment == Moment::Frame)
            .map(|mounted| mounted.dragged.drawn(moved.as_ref().map(|(_, to)| *to)));
        (moved, parts.unwrap_or_default())
    });
    if let Some((mut root, transform)) = moved {
        root.set_global_transform(transform);
        match moment {
            Moment::Tick => pose::flush(&mut root),
            Moment::Frame | Moment::Change => physics_interpolation::skip(&root),
        }
    }
    for (mut part, transform) in parts {
        joints::draw_at(&mut part, transform);
    }
    if moment == Moment::Tick {
        session.with(|state| note_tick(state, id));
    }
}

fn note_tick(state: &mut SessionState, id: NodeId) {
    let Some(mounted) = state.features.attachments_mut().mounted_mut(id) else {
        return;
    };
    mounted.sleepers.wake(&mounted.root, clock::now());
    let Some(holder) = mounted.holders.first() else {
        return;
    };
    let is_in_socket = holder.mount.kind == HolderKind::Socket;
    mounted.in_last_tick =
        (is_in_socket && mounted.root.is_instance_valid()).then(|| mounted.root.get_transform());
}

/// Returns a node that has to move, with its new global transform.
fn target(state: &mut SessionState, id: NodeId) -> Option<(Gd<Node3D>, Transform3D)> {
    let mounted = state
        .features
        .attachments_mut()
        .mounted_mut(id)
        .filter(|mounted| {
            mounted.role.is_placed()
                && !mounted.is_dropped
                && mounted.root.is_instance_valid()
                && mounted.root.is_inside_tree()
        })?;
    if let Role::Placed {
        received: Some(stream),
    } = &mut mounted.role
        && let Some(Holder { mount, .. }) = mounted.holders.first_mut()
        && let Some(offset) = stream
            .play(state.clock.shown_at(mount.player).trackers)
            .as_ref()
            .and_then(variant::to_transform)
    {
        mount.offset = math::pose(offset).into();
    }
    let (from, to) = (
        mounted.root.get_global_transform(),
        shown_pose(mounted, state.connection.me())?,
    );
    let mut to = math::transform(to.position, to.orientation);
    // Rounding must not add up over the frames, but a script may scale the node.
    let scale = from.basis.get_scale();
    let scale = if scale.approx_eq(&mounted.scale) {
        mounted.scale
    } else {
        scale
    };
    to.basis = if mounted.turns {
        to.basis * Basis::from_scale(scale)
    } else {
        from.basis
    };
    let is_there = from.basis.approx_eq(&to.basis) && from.origin.distance_to(to.origin) < PLACED_M;
    (!is_there && to.is_finite()).then(|| {
        mounted.dragged.prepare(to);
        mounted.still_frames = 0;
        if mounted.holders.iter().any(|holder| holder.mount.is_hand()) {
            mounted.sleepers.leave(from);
        }
        (mounted.root.clone(), to)
    })
}

/// Returns the present grips of a holder and its second hand, as far as this game has them.
pub(crate) fn grips(holder: &Holder) -> [Option<Grip>; 2] {
    let mount = &holder.mount;
    let grip = |(frame, offset): (&Gd<Node3D>, Offset)| Grip {
        holder: holders::frame_pose(frame, mount.coupling),
        offset: offset.into(),
    };
    let second = mount.second_hand.as_ref().map(|second| second.offset);
    [
        holder.frame().zip(Some(mount.offset)),
        holder.second_frame().zip(second),
    ]
    .map(|found| found.map(grip))
}

/// Returns the grip that has the effect of both.
pub(crate) fn grip(holder: &Holder) -> Option<Grip> {
    match grips(holder) {
        [Some(first), Some(second)] if !holder.mount.is_pulled() => Some(Grip {
            offset: first.holder.inverse() * first.steer(second),
            ..first
        }),
        [first, _] => first,
    }
}

/// Returns the global pose at which the player `me` sees a node.
pub(super) fn shown_pose(mounted: &Mounted, me: PlayerId) -> Option<Pose> {
    let pose = match &mounted.holders[..] {
        [only] => grip(only)?.pose(),
        [first, second] => match (
            grip(first).filter(|_| !first.mount.is_streamed || first.mount.player == me),
            grip(second),
        ) {
            (Some(lead), Some(partner)) => lead.carry(
                partner,
                if second.mount.player == me {
                    partner
                } else {
                    lead
                },
            ),
            (lead, partner) => lead.or(partner)?.pose(),
        },
        _ => {
            let Role::Returning { to } = mounted.role else {
                return None;
            };
            math::pose(
                pose::parent_transform(&mounted.root)
                    * math::transform(to.position, to.orientation),
            )
        }
    };
    Some(mounted.blend.apply(pose, clock::now()))
}

/// Takes a live value that concerns an attachment. Returns `false` for any other value.
pub(crate) fn receive(
    state: &mut SessionState,
    at: PropertyKey,
    stamp: Micros,
    value: &Value,
) -> bool {
    let offset = Offset::from_value(value);
    let is_concerned = offset.is_some() || state.features.attachments().get(at.node).is_some();
    if !is_concerned
        || !state
            .scene
            .get(at.node)
            .is_some_and(|node| node.config().is_pose(at.property.0.into()))
    {
        return false;
    }
    pull(state);
    if let Some(offset) = offset {
        state.features.attachments_mut().activate(at.node);
        if let Some(mounted) = state.features.attachments_mut().mounted_mut(at.node)
            && let Role::Placed { received } = &mut mounted.role
            && mounted.holders.first().is_some_and(|Holder { mount, .. }| {
                mount.is_loose() && stamp > mount.since && offset.is_within(mount.reach_m())
            })
        {
            let pose = Pose::from(offset);
            let value = Value::Transform3D(
                Affine3A::from_rotation_translation(pose.orientation, pose.position)
                    .to_cols_array(),
            );
            received
                .get_or_insert_with(|| ValueStream::new(Meaning::default()).into())
                .push(stamp, value);
        }
        return true;
    }
    let anchored = BodyState::from_anchored_value(value).map(Value::Body);
    match anchored.as_ref().unwrap_or(value) {
        Value::Body(body) => {
            let is_put_down = Vec3::from(body.linear_velocity).length() < PUT_DOWN_M_S;
            let lead = if is_put_down {
                PUT_DOWN_LEAD
            } else {
                Micros::ZERO
            };
            let now = state.clock.now();
            !(state.features.attachments_mut().entry(at.node)).streamed(stamp.since(lead), now)
        }
        // This is no throw, and may only precede an entry that changes the kind of the mount.
        _ => state
            .replicated
            .get(at.node)
            .and_then(|node| node.attachment())
            .is_some_and(|held| !held.mount.is_streamed),
    }
}

/// Keeps a node from colliding with the bodies that carry it. It would push them forever.
fn ignore_holders(state: &mut SessionState, id: NodeId) {
    let chain = state
        .features
        .attachments()
        .chain(id, &state.replicated)
        .filter_map(|(link, _)| state.features.attachments().mounted(link));
    let frames = chain
        .flat_map(|link| &link.holders)
        .filter_map(Holder::frame);
    let above = frames.flat_map(|frame| self_and_ancestors(&frame.clone().upcast()));
    let bodies = above
        .filter_map(|node| Some(node.try_cast::<PhysicsBody3D>().ok()?.get_rid()))
        .collect();
    if let Some(mounted) = state.features.attachments_mut().mounted_mut(id)
        && mounted.role.is_placed()
    {
        set_ignored(mounted, bodies);
    }
}

pub(super) fn set_ignored(mounted: &mut Mounted, bodies: Vec<Rid>) {
    if !mounted.root.is_instance_valid() || mounted.ignored == bodies {
        return;
    }
    let Ok(body) = mounted.root.clone().try_cast::<PhysicsBody3D>() else {
        return;
    };
    let (own, mut server) = (body.get_rid(), PhysicsServer3D::singleton());
    for other in std::mem::replace(&mut mounted.ignored, bodies) {
        server.body_remove_collision_exception(own, other);
    }
    for &other in &mounted.ignored {
        server.body_add_collision_exception(own, other);
    }
}
