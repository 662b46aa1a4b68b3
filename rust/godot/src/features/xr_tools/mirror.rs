//! Repeats in this game what other players do with pickables.

use godot::prelude::*;
use synced_physics::BodyEvent;
use synced_protocol::{
    attachment::HolderKind,
    id::{NodeId, PlayerId},
};

use super::{
    companions::Companion,
    pickable::{Pickable, Stage},
    registry::XrTools,
    script, snap_zones,
};
use crate::{
    features::holding::{
        attach::{self, Caller},
        attachments::{
            self,
            mounted::{Holder, HolderChange},
        },
        sockets,
        state::HoldingState,
    },
    state::{SessionHandle, Shared},
};

/// Applies a change of holders at once, so that a thrown pickable is free when its flight begins.
pub(crate) fn announce(session: &SessionHandle, tools: &Shared<XrTools>, change: &HolderChange) {
    let pickable = tools.borrow().acted_on(&change.root);
    if let Some(pickable) =
        pickable.filter(|pickable| !pickable.is_handle && matches!(pickable.stage, Stage::Mirrored))
    {
        run(session, tools, &pickable);
    }
}

/// Gives a pickable the holder that its attachment has. Runs scripts.
pub(super) fn run(session: &SessionHandle, tools: &Shared<XrTools>, pickable: &Pickable) {
    let Some(id) = pickable.id() else {
        return;
    };
    let (node, present) = (&*pickable.node, pickable.holder());
    let is_for_tools = |holder: &Holder| match holder.mount.kind {
        HolderKind::Hand | HolderKind::Holster => !holder.is_own,
        HolderKind::Socket => holder.frame().is_some_and(snap_zones::is_zone),
        HolderKind::Rack => holder.frame().is_some(),
        HolderKind::Node => false,
    };
    let wanted = session.with(|state| {
        state
            .features
            .attachments()
            .mounted(id)?
            .holders
            .first()
            .cloned()
            .filter(is_for_tools)
    });
    let placeholder = wanted.as_ref().and_then(|wanted| placeholder(node, wanted));
    if let Some(present) = present {
        let is_right = wanted
            .as_ref()
            .is_some_and(|wanted| match wanted.mount.kind {
                HolderKind::Hand | HolderKind::Holster => placeholder.as_ref() == Some(&present),
                HolderKind::Socket | HolderKind::Node => wanted.frame() == Some(&present),
                HolderKind::Rack => wanted.frame() == snap_zones::path_of(&present).as_ref(),
            });
        if is_right || wanted.is_none() && reclaim(session, id, node, &present) {
            return;
        }
        drop(session, tools, node);
    }
    let Some(wanted) = wanted.filter(|_| pickable.id().is_some()) else {
        return;
    };
    let holder = match wanted.mount.kind {
        HolderKind::Hand | HolderKind::Holster => placeholder.filter(Gd::is_instance_valid),
        HolderKind::Socket | HolderKind::Node => wanted.frame().cloned(),
        HolderKind::Rack => snap_zones::add_to_path(&wanted, node),
    };
    let Some(holder) = holder.filter(|_| node.is_instance_valid()) else {
        return;
    };
    let transform = node.get_transform();
    pick_up(session, tools, node, &holder);
    // The attachment moves the pickable, so XR Tools' driver must not.
    if let Ok(mut driver) = script::get(node, "_grab_driver").try_to::<Gd<Node>>() {
        driver.set_physics_process(false);
        script::set(&driver, "remote_path", &NodePath::default().to_variant());
        node.clone().set_transform(transform);
    }
    if !tools.borrow().was_joined() || matches!(pickable.stage, Stage::New { .. }) {
        snap_zones::silence(&holder);
    }
}

/// Returns the node that stands in for a holder, if that is another player's hand or holster.
fn placeholder(node: &Gd<Node3D>, holder: &Holder) -> Option<Gd<Node3D>> {
    if !matches!(holder.mount.kind, HolderKind::Hand | HolderKind::Holster) {
        return None;
    }
    Companion::REMOTE_HAND.add_to(&node.clone().upcast());
    let placeholder = Companion::REMOTE_HAND.get(node)?;
    script::set(
        &placeholder,
        "is_hand",
        &holder.mount.is_hand().to_variant(),
    );
    Some(placeholder)
}

/// Puts a pickable back into its zone if a node that this game lacks has pushed it out.
fn reclaim(session: &SessionHandle, id: NodeId, node: &Gd<Node3D>, zone: &Gd<Node3D>) -> bool {
    let is_pushed_out = session.with(|state| {
        state.features.attachments().shown(id).is_none()
            && sockets::content(state, zone)
                .is_some_and(|content| synced_scene::tree::lacks(state, content))
    });
    is_pushed_out
        && attach::to_node(session, id, &snap_zones::target(node, zone), Caller::Addon).is_ok()
}

/// Lets a holder pick a pickable up, which does not count as an act of this player.
pub(super) fn pick_up(
    session: &SessionHandle,
    tools: &Shared<XrTools>,
    node: &Gd<Node3D>,
    holder: &Gd<Node3D>,
) {
    if let Ok(content) = script::get(holder, "picked_up_object").try_to::<Gd<Node3D>>() {
        drop(session, tools, &content);
    }
    // Only a disabled pickable is touched, so that a handler's own value stays.
    let is_disabled = script::get(node, "enabled") == false.to_variant();
    is_disabled.then(|| script::set(node, "enabled", &true.to_variant()));
    as_session(tools, node, || give(node, holder));
    is_disabled.then(|| script::set(node, "enabled", &false.to_variant()));
}

/// Lets a hand, a snap zone or any other node pick a pickable up.
pub(super) fn give(node: &Gd<Node3D>, holder: &Gd<Node3D>) {
    if node.is_instance_valid() && holder.is_instance_valid() {
        match ["pick_up_object", "_pick_up_object"]
            .into_iter()
            .find(|method| holder.has_method(*method))
        {
            Some(method) => script::call(holder, method, vslice![*node]),
            None => script::call(node, "pick_up", vslice![*holder]),
        };
    }
}

/// Takes a pickable from its holders, which does not count as an act of this player.
pub(super) fn drop(session: &SessionHandle, tools: &Shared<XrTools>, node: &Gd<Node3D>) {
    if !node.is_instance_valid() {
        return;
    }
    let zone = script::call(node, "get_picked_up_by", &[]).try_to().ok();
    let withheld = zone.and_then(|zone| snap_zones::Withheld::new(zone, node));
    tools.with(|tools| tools.withheld().extend(withheld));
    as_session(tools, node, || {
        snap_zones::unheard(node, || _ = script::call(node, "drop", &[]))
    });
    for velocity in ["linear_velocity", "angular_velocity"] {
        script::set(node, velocity, &Vector3::ZERO.to_variant());
    }
    session.with(|state| {
        let id = state.directory.id_of(node.instance_id_unchecked())?;
        let known = state.scene.get_mut(id)?;
        known.body_let_go(state.connection.me());
        // A zone of this game has moved a pickable that rests elsewhere.
        let is_resting = known.ownership()?.sender() == PlayerId::SERVER
            && !known.ownership()?.is_interrupted()
            && !state.proposals.has_node(id);
        is_resting.then(|| known.tell_body(BodyEvent::JumpConfirmed))
    });
}

/// Makes a local holder drop a pickable that this player could not get.
pub(super) fn deny(
    session: &SessionHandle,
    tools: &Shared<XrTools>,
    pickable: &Pickable,
    owner: PlayerId,
) {
    let is_hand = pickable
        .holder()
        .is_some_and(|holder| !snap_zones::is_zone(&holder));
    tools.with(|tools| tools.set_stage(&pickable.node, Stage::Mirrored));
    drop(session, tools, &pickable.node);
    for node in tools.with(|tools| tools.nodes().to_vec()) {
        if is_hand && node.is_instance_valid() && pickable.node.is_instance_valid() {
            node.emit("grab_denied", vslice![*pickable.node, i64::from(owner.0)]);
        }
    }
}

/// Presses or releases the action of a pickable in another player's hand.
pub(super) fn act(session: &SessionHandle, tools: &Shared<XrTools>, id: NodeId, is_pressed: bool) {
    let Some(node) = session.with(|state| attachments::holders::root(state, id)) else {
        return;
    };
    let method = if is_pressed {
        "action"
    } else {
        "action_release"
    };
    if !node.has_method(method) {
        return;
    }
    let Some(pickable) = tools.borrow().acted_on(&node) else {
        return;
    };
    // A grab is shown at the time of its hand, which a quick action overtakes.
    if pickable
        .holder()
        .is_none_or(|holder| snap_zones::is_zone(&holder))
    {
        return session.with(|state| {
            let logged = state.replicated.get(id).and_then(|node| node.attachment());
            if logged.is_some_and(|held| held.mount.is_hand()) {
                state.features.attachments_mut().add_action(id, is_pressed);
            }
        });
    }
    as_session(tools, &node, || _ = script::call(&node, method, &[]));
    // The same code has used the pickable up in its holder's game, which despawns it.
    if pickable.is_alive() && node.is_queued_for_deletion() {
        pickable.synced.class().mark_despawned();
    }
}

fn as_session(tools: &Shared<XrTools>, node: &Gd<Node3D>, change: impl FnOnce()) {
    let outer = tools.with(|tools| tools.replace_mirrored(Some(node.instance_id_unchecked())));
    change();
    tools.with(|tools| tools.replace_mirrored(outer));
}
