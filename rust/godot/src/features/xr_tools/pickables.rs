//! Follows what hands and snap zones do with pickables.

use godot::{
    builtin::math::ApproxEq,
    classes::{Engine, Node, Node3D, RigidBody3D},
    prelude::*,
};
use synced_protocol::id::PlayerId;

use super::{
    claim::{Holder, Step},
    pickable::{Claim, Pickable},
    script,
};
use crate::{
    classes::session::with_state,
    features::grab::{OwnershipStatus, can_be_taken},
    send::propose,
    state::{SceneNode, SharedBody},
};

impl Pickable {
    /// Takes the step that is due. Returns whether another will follow.
    pub(super) fn follow(&mut self) -> bool {
        let by = script::call(&self.node, "get_picked_up_by", &[]);
        let by = by.try_to::<Gd<Node3D>>().ok();
        let was_loose = std::mem::replace(&mut self.was_loose, by.is_none());
        if by.is_none() && !was_loose {
            // A snap zone takes it at the end of the frame in which it was dropped.
            return true;
        }
        if !self.is_alive() {
            return false;
        }
        let holder = self.holder(by.as_ref());
        if matches!(holder, Holder::Nothing | Holder::Player) {
            with_state(|state| state.xr_tools.left_snap_zone(&self.node));
        }
        let (status, can_be_taken) = with_state(|state| {
            let synced = &self.synced;
            (
                OwnershipStatus::of(state, synced),
                can_be_taken(state, synced),
            )
        });
        let (claim, step) = self.claim.next(holder, status, can_be_taken);
        self.claim = claim;
        match step {
            Step::Wait => {}
            Step::Request => _ = propose::request_ownership(&self.synced),
            Step::Release => _ = propose::release_ownership(&self.synced),
            Step::Announce => self.announce(by),
            Step::Deny(owner) => self.deny(owner, by),
            Step::Done => {}
        }
        if matches!(holder, Holder::SnapZone { is_known: true, .. }) && claim == Claim::None {
            with_node(&self.node, SceneNode::body_seated);
        }
        matches!(step, Step::Wait | Step::Request | Step::Announce)
    }

    fn holder(&mut self, by: Option<&Gd<Node3D>>) -> Holder {
        let Some(by) = by else { return Holder::Nothing };
        let zone = with_state(|state| state.xr_tools.snap_zone(by.instance_id()));
        let Some(zone) = zone else {
            self.place = None;
            return Holder::Player;
        };
        Holder::SnapZone {
            is_known: zone.bind().holds(&self.node),
            is_seated: self.is_seated(by),
        }
    }

    /// Whether it no longer moves relative to its snap zone.
    fn is_seated(&mut self, zone: &Gd<Node3D>) -> bool {
        let frame = Engine::singleton().get_physics_frames();
        let place = zone.get_global_transform().affine_inverse() * self.node.get_global_transform();
        if self.place.is_some_and(|(seen_in, _)| seen_in == frame) {
            return false;
        }
        let before = self.place.replace((frame, place));
        before.is_some_and(|(_, before)| before.approx_eq(&place))
    }

    fn announce(&self, zone: Option<Gd<Node3D>>) {
        with_state(|state| {
            let zone = zone.and_then(|zone| state.xr_tools.snap_zone(zone.instance_id()));
            if let Some(mut zone) = zone {
                zone.bind_mut().announce(Some(self.node.clone()));
            }
        });
    }

    /// The pickable is another player's: whatever holds it here lets go.
    fn deny(&mut self, owner: PlayerId, by: Option<Gd<Node3D>>) {
        self.lock(owner != PlayerId::SERVER);
        let is_zone = |by: &Gd<Node3D>| by.has_method("has_snapped_object");
        let is_hand = by.is_some_and(|by| by.is_instance_valid() && !is_zone(&by));
        script::call(&self.node, "drop", &[]);
        if !self.node.is_instance_valid() {
            return;
        }
        if let Ok(mut body) = self.node.clone().try_cast::<RigidBody3D>() {
            body.set_linear_velocity(Vector3::ZERO);
            body.set_angular_velocity(Vector3::ZERO);
        }
        for tools in with_state(|state| state.xr_tools.nodes.clone()) {
            if is_hand && tools.is_instance_valid() && self.node.is_instance_valid() {
                let mut denied = tools.signals().pickup_denied();
                denied.emit(&self.node, i64::from(owner.0));
            }
        }
    }

    pub(super) const fn is_locked(&self) -> bool {
        self.enabled_before.is_some()
    }

    /// Disables the pickable while another player has it: no hand and no snap zone takes it, and none highlights it.
    pub(super) fn lock(&mut self, is_locked: bool) {
        match (is_locked, self.enabled_before) {
            (true, None) => {
                self.enabled_before = Some(script::get(&self.node, "enabled").booleanize());
                script::set(&self.node, "enabled", &false.to_variant());
            }
            (false, Some(before)) => {
                self.enabled_before = None;
                script::set(&self.node, "enabled", &before.to_variant());
            }
            _ => {}
        }
    }
}

/// XR Tools has picked something up: it holds and freezes the body from now on.
pub(super) fn picked_up(pickable: &Gd<Node3D>) {
    with_state(|state| state.xr_tools.mark(pickable.instance_id_unchecked()));
    with_node(pickable, |node| {
        node.body_mut().into_iter().for_each(SharedBody::taken);
    });
}

/// XR Tools has let go of something, and has unfrozen it.
pub(super) fn dropped(pickable: &Gd<Node3D>) {
    with_state(|state| state.xr_tools.mark(pickable.instance_id()));
    let_go(pickable);
}

/// Freezes the body again if another player holds it.
fn let_go(pickable: &Gd<Node3D>) {
    let me = with_state(|state| state.connection.me());
    with_node(pickable, |node| node.body_let_go(me));
}

/// Changes the synced node of a pickable, unless one of them was freed.
fn with_node<R>(pickable: &Gd<Node3D>, f: impl FnOnce(&mut SceneNode) -> R) -> Option<R> {
    with_state(|state| {
        let pickable = state
            .xr_tools
            .pickables
            .get(&pickable.instance_id_unchecked());
        let pickable = pickable.filter(|pickable| pickable.is_alive())?;
        let id = pickable.synced.bind().id()?;
        state.scene.get_mut(id).map(f)
    })
}

/// A hand or a snap zone says that it holds something. If it does not, since that was disabled meanwhile, it has to let go, or it
/// takes nothing else.
pub(super) fn check_hold(by: &Gd<Node>, pickable: &Gd<Node3D>) {
    let is_shared = with_state(|state| {
        let pickables = &state.xr_tools.pickables;
        pickables.contains_key(&pickable.instance_id())
    });
    if is_shared && !script::call(pickable, "is_picked_up", &[]).booleanize() {
        script::call(by, "drop_object", &[]);
    }
}

/// Lets go of a pickable by `let_go` without its signals.
pub(super) fn quietly(pickable: &Gd<Node3D>, let_go: impl FnOnce()) {
    let mut node = pickable.clone();
    node.set_block_signals(true);
    let_go();
    if node.is_instance_valid() {
        node.set_block_signals(false);
        self::let_go(pickable);
    }
}
