//! Keeps the log up to date with the nodes that this player holds, at the end of each frame.

use glam::Quat;
use godot::builtin::math::ApproxEq;
use synced_physics::{Measurement, Role, separation_m};
use synced_protocol::{
    attachment::{Coupling, Offset},
    id::{NodeId, PropertyId},
    input::Pose,
    mutation::Mutation,
    time::Micros,
};
use synced_transport::clock;

use super::{attachments, state::HoldingState};
use crate::{
    engine::{error_log, space},
    scene::report,
    state::{OptimisticChange, Proposal, SessionState},
};

/// A smaller change of a loose offset is not sent, in meters.
const TOLERANCE_M: f32 = 0.0005;

pub(crate) fn run(state: &mut SessionState) {
    let mut last = None;
    while let Some(id) = state.features.attachments().next(last) {
        if state.features.attachments().shown(id).is_some_and(|held| {
            held.mount.needs_owner() && held.mount.player == state.connection.me()
        }) {
            measure(state, id);
            stream_if_scaled(state, id);
            shake_off_partner(state, id);
        }
        attachments::send(state, &[id], Proposal::default());
        last = Some(id);
    }
}

/// Sends an offset of the local time `at`, in place of the node's position.
fn stream(state: &mut SessionState, id: NodeId, at: Micros, offset: Pose) {
    let config = state.scene.alive(id).map(|node| node.config());
    let property = config.and_then(|config| {
        (0..config.properties.len()).find(|index| config.position_is_global(*index).is_some())
    });
    if let Some((property, channel)) = property.zip(state.connection.channel()) {
        channel.set_live(
            id,
            PropertyId(property as u8),
            at,
            Offset::from(offset).to_value(),
        );
    }
}

/// Streams the offset of a loose attachment while it changes, and proposes it when it rests.
fn measure(state: &mut SessionState, id: NodeId) {
    let frame = state.clock.frame_time(clock::now());
    let mounted = state
        .features
        .attachments_mut()
        .mounted_mut(id)
        .filter(|mounted| !mounted.is_dropped && mounted.root.is_instance_valid());
    let Some((synced, mounted)) = state.scene.alive(id).zip(mounted) else {
        return;
    };
    let (Role::Moved { measured, .. }, Some(first)) =
        (&mut mounted.role, mounted.holders.first_mut())
    else {
        return;
    };
    let Some(holder) = first.frame() else {
        return;
    };
    let [node, mut holder] = [&mounted.root, holder].map(space::root::shared_pose);
    if first.mount.coupling == Coupling::Towed {
        holder.orientation = Quat::IDENTITY;
    }
    let Some(before) = measured.replace(Measurement {
        node,
        holder,
        streamed_at: None,
    }) else {
        return;
    };
    let measured = measured.insert(Measurement {
        node,
        holder,
        ..before
    });
    let reach_m = first.mount.reach_m();
    let distances_m = [holder, before.holder].map(|holder| holder.position.distance(node.position));
    // A teleport separates the two for a frame.
    if distances_m.iter().all(|distance_m| *distance_m > reach_m)
        && before.node.position.distance(before.holder.position) > reach_m
        && error_log::is_first(("clamped offset", id))
    {
        let message = format!(
            "the node is {:.1} m from its holder, but other players see it at {reach_m} m at most. \
             Keep it near the holder, or call detach()",
            distances_m[0]
        );
        report::warning(synced.handle(), &message);
    }
    // Hands move after the scripts, so a script may follow either pose. A node that follows its
    // hand in physics ticks stands still between them.
    let [offset, late] = [holder, before.holder].map(|holder| {
        let offset = holder.inverse() * node;
        Pose {
            position: offset.position.clamp_length_max(reach_m * 0.999),
            ..offset
        }
    });
    let is_kept = [offset, late]
        .iter()
        .any(|offset| separation_m(*offset, first.mount.offset.into()) < TOLERANCE_M);
    if !is_kept && (node != before.node || frame.tick.is_some()) {
        (first.mount.offset, measured.streamed_at) = (offset.into(), Some(frame.now));
        stream(state, id, frame.now, offset);
    } else if let Some(streamed_at) = measured.streamed_at
        && frame.now.since(streamed_at) >= synced.config().rest_time
    {
        let rested = (first.mount.offset, state.clock.session_time(frame.now));
        state
            .features
            .attachments_mut()
            .entry(id)
            .adjust(state.connection.me(), |held| {
                (held.mount.offset, held.mount.since) = rested
            });
    }
}

/// An offset has no scale, so a node that a script scales needs its own stream again.
fn stream_if_scaled(state: &mut SessionState, id: NodeId) {
    let Some(mounted) = state.features.attachments().mounted(id).filter(|mounted| {
        mounted.role.is_suspended() && !mounted.role.is_seated() && mounted.root.is_instance_valid()
    }) else {
        return;
    };
    if mounted.root.is_inside_tree()
        && !mounted
            .root
            .get_global_basis()
            .get_scale()
            .approx_eq(&mounted.scale)
    {
        state
            .features
            .attachments_mut()
            .entry(id)
            .adjust(state.connection.me(), |held| held.mount.is_streamed = true);
    }
}

/// Removes a partner whose hand is not at the node. Servers have no geometry to check that.
fn shake_off_partner(state: &mut SessionState, node: NodeId) {
    let mounted = state.features.attachments().mounted(node);
    let Some([own, partner]) = mounted.map(|mounted| &mounted.holders[..]) else {
        return;
    };
    let Some(own) = attachments::grip(own) else {
        return;
    };
    let change = OptimisticChange::Attachment(node);
    if attachments::grip(partner).is_none_or(|partner| own.is_torn_from(partner))
        && !state.proposals.has(&change)
    {
        state.propose(Proposal::new(
            Mutation::Detach {
                node,
                player: partner.mount.player,
            },
            change,
        ));
    }
}
