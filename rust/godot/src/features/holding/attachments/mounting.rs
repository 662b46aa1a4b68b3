//! Hands instances over from physics and streams to their holders, and back.

use godot::prelude::*;
use synced_physics::{Blend, BodyEvent, Mover, Role, separation_m};
use synced_protocol::{
    attachment::{Attachment, HolderKind},
    id::{NodeId, PlayerId},
    time::Micros,
};
use synced_transport::clock;

use super::{
    holders,
    mounted::{Holder, HolderChange, Mounted},
    placement,
};
use crate::{
    engine::{joints::Dragged, math, rigid_body::RigidBody, sleepers::Sleepers, space},
    features::holding::state::{HoldingState, pull, wake},
    scene::{confirm, dropping, report, tree},
    state::{PropertyKey, SceneNode, SessionHandle, SessionState},
};

/// An older change has happened before this player joined or arrived, and is not animated.
const RECENT: Micros = Micros::from_secs(1);
/// A shorter way to the confirmed pose is made at once, in meters.
const UNNOTICED_M: f32 = 0.005;

/// The work that is left once the state is no longer borrowed.
enum Sequel {
    /// The node goes to its confirmed pose.
    Return(Box<Mounted>),
    /// The node has blended to that pose, and gets it exactly.
    Arrive,
    /// The node stays where it is, which one player must confirm.
    Stay,
    ReportMissing,
}

/// Applies the changes that are due. Runs setters, but emits no signal.
pub(crate) fn update(session: &SessionHandle) {
    session.with(|state| {
        wake(state);
        pull(state);
    });
    // A blend must begin from holders that are in their places.
    if session.with(|state| state.features.attachments().has_due()) {
        placement::place(session, placement::Moment::Change);
    }
    let mut last = None;
    while let Some(id) = session.with(|state| state.features.attachments().next(last)) {
        update_node(session, id);
        last = Some(id);
    }
}

/// Like [`update`], for one node.
pub(crate) fn update_node(session: &SessionHandle, id: NodeId) {
    match session.with(|state| step(state, id)) {
        Some(Sequel::Return(mounted)) => show_confirmed_pose(session, id, *mounted),
        Some(Sequel::Arrive) => apply_confirmed_pose(session, id),
        Some(Sequel::Stay) => dropping::detach(session, id, || {}),
        Some(Sequel::ReportMissing) => report::remote_error(
            session,
            id,
            "another player has picked this node up, but this game does not have it. Create it \
             with a SyncedSpawner, or add it at the same path in every game",
        ),
        None => {}
    }
    session.with(|state| {
        let has_instance = state.scene.contains(id) || state.lives.is_parked(id);
        state
            .features
            .attachments_mut()
            .deactivate_if_idle(id, has_instance);
    });
}

/// Returns a node to this player's hand, from which it drops, if its next holder has refused it.
/// It would otherwise drop from inside that holder's content.
pub(crate) fn drop_from_hand(session: &SessionHandle, id: NodeId) {
    let pose = session.with(|state| {
        let machine = state
            .features
            .attachments()
            .get(id)
            .filter(|machine| !machine.is_pending())?;
        machine.shown().filter(|shown| !shown.mount.is_hand())?;
        let mount = machine.logged_hand(state.connection.me())?;
        Some(holders::pose(&holders::root(state, mount.holder.anchor)?) * mount.offset.into())
    });
    let Some(pose) = pose else { return };
    update_node(session, id);
    if let Some(mut root) = session.with(|state| holders::root(state, id)) {
        holders::move_to(&mut root, pose);
    }
}

/// Sets whether a toolkit has dropped a node, which may still get another holder in this frame.
pub(crate) fn set_dropped(state: &mut SessionState, id: NodeId, is_dropped: bool) {
    let attachments = state.features.attachments_mut();
    attachments.activate(id);
    if let Some(mounted) = attachments.mounted_mut(id) {
        mounted.is_dropped = is_dropped;
    }
}

/// Advances a node's state machine. Returns whether it shows another attachment now.
fn advance(state: &mut SessionState, id: NodeId) -> Option<bool> {
    if flies_to_hit(state, id) == Some(true) {
        return Some(false);
    }
    // The ticks of a long frame have run without the news, and may have carried it past the hand.
    let is_flying = approach(state, id) == Some(true) && !state.clock.follows_long_frame();
    let me = state.connection.me();
    let is_live = state
        .replicated
        .get(id)
        .is_some_and(|node| node.is_confirmed())
        && !state.connection.is_replaying();
    let owner = state
        .replicated
        .get(id)
        .map_or(PlayerId::SERVER, |node| node.owner());
    state.features.attachments_mut().get_mut(id)?.rename(me);
    let is_shown =
        |player, at| !is_live || state.clock.shown_at_time(player, clock::now()).trackers >= at;
    Some(state.features.attachments_mut().show(id, |machine| {
        machine.advance(me, owner, is_flying, is_shown)
    }))
}

fn step(state: &mut SessionState, id: NodeId) -> Option<Sequel> {
    let (me, was_pending) = (
        state.connection.me(),
        state.features.attachments().get(id)?.is_pending(),
    );
    let has_changed = advance(state, id)?;
    if !has_changed && is_current(state, id) {
        maintain(state, id);
        return None;
    }
    let (root, shown) = (
        instance(state, id),
        state.features.attachments().shown(id).cloned(),
    );
    let mut old = state.features.attachments_mut().take_mounted(id);
    let is_replaced = |old: &mut Mounted| {
        root.as_ref()
            .is_none_or(|root| root.instance_id() != old.root.instance_id_unchecked())
    };
    if let Some(mut gone) = old.take_if(is_replaced) {
        set_role(state, None, &mut gone, Role::default());
        state.features.holder_changes().announce(HolderChange {
            id,
            root: gone.root,
            before: gone.holders,
            now: Vec::new(),
            is_requested: was_pending,
        });
    }
    match (root, shown) {
        (Some(root), Some(shown)) => {
            let is_witnessed = has_changed
                && !was_pending
                && state
                    .features
                    .attachments()
                    .just_bound()
                    .all(|bound| bound != id);
            let holders = find_holders(state, &root, &shown, old.as_ref(), is_witnessed);
            mount(state, id, root, (&shown, holders), old, was_pending);
            None
        }
        (Some(_), None) => unmount(state, id, old?, was_pending),
        (None, shown) => (has_changed && shown?.mount.player != me && tree::lacks(state, id))
            .then_some(Sequel::ReportMissing),
    }
}

/// Returns a node's root. A new instance may belong to a later round than the log's attachment,
/// which is known only once the instance is bound.
fn instance(state: &SessionState, id: NodeId) -> Option<Gd<Node3D>> {
    let root = holders::root(state, id)?;
    let is_requested = state.features.attachments().get(id)?.is_pending()
        && state.features.travelers().journey(id).is_none();
    let is_known = state.scene.get(id)?.binding().is_some()
        || state
            .features
            .attachments()
            .mounted(id)
            .is_some_and(|mounted| mounted.root.instance_id_unchecked() == root.instance_id());
    (is_requested || is_known && !state.lives.is_ending(id)).then_some(root)
}

/// Whether a body is about to reach the place at which it has stuck in another game. The log is
/// ahead of the stream that moves it here.
fn flies_to_hit(state: &SessionState, id: NodeId) -> Option<bool> {
    let mount = &state.features.attachments().get(id)?.upcoming()?.mount;
    let node = state
        .scene
        .get(id)
        .filter(|node| node.config().policy.sticks && mount.is_fixed_to_node())?;
    let holder = holders::resolve(state, mount, &holders::root(state, id)?)?;
    let place = (space::root::shared_pose(&holder) * mount.offset.into()).position;
    Some(node.body()?.logic().flies_to(place))
}

/// Steers a body that another player has caught. Returns whether it is still flying here.
fn approach(state: &mut SessionState, id: NodeId) -> Option<bool> {
    let mount = &state.features.attachments().get(id)?.upcoming()?.mount;
    if mount.is_pulled() {
        state.scene.get_mut(id)?.tell_body(BodyEvent::Jointed);
        return None;
    }
    let hand =
        holders::root(state, mount.holder.anchor).filter(|_| mount.is_hand() && !mount.is_streamed);
    let Some(hand) = hand else {
        return Some(state.scene.get(id)?.body()?.logic().is_caught());
    };
    let position = space::root::pose()
        .spatial
        .inverse()
        .point((holders::pose(&hand) * mount.offset.into()).position);
    Some(
        state
            .scene
            .get_mut(id)?
            .bound_body()?
            .body
            .approach(mount.player, mount.since, position),
    )
}

/// Whether the node and its holders still have the instances that were found for them.
fn is_current(state: &SessionState, id: NodeId) -> bool {
    let Some(mounted) = state.features.attachments().mounted(id) else {
        return state.features.attachments().shown(id).is_none() || instance(state, id).is_none();
    };
    let is_found = |holder: &Holder| match holder.node {
        Some(_) => holder
            .frame()
            .is_some_and(|frame| holders::has_consent(&holder.mount, frame)),
        None => {
            !holder.mount.has_frame()
                || holder.is_filtered
                || holders::resolve(state, &holder.mount, &mounted.root).is_none()
        }
    };
    let has_second_hand = |holder: &Holder| match holder.second_hand {
        Some(_) => holder.second_frame().is_some(),
        None => holders::resolve_second_hand(state, &holder.mount, &mounted.root).is_none(),
    };
    let has_returned =
        matches!(mounted.role, Role::Returning { .. }) && mounted.blend.is_over(clock::now());
    state.scene.alive(id).is_some_and(|node| {
        node.root().instance_id_unchecked() == mounted.root.instance_id_unchecked()
    }) && mounted
        .holders
        .iter()
        .all(|holder| is_found(holder) && has_second_hand(holder))
        && !has_returned
}

/// A socket's filter applies only to an insertion that this game `is_witnessing`, because a node
/// may change its groups in the socket.
fn find_holders(
    state: &SessionState,
    root: &Gd<Node3D>,
    shown: &Attachment,
    old: Option<&Mounted>,
    is_witnessing: bool,
) -> Vec<Holder> {
    shown
        .mounts()
        .map(|mount| {
            let node = holders::resolve(state, mount, root);
            let known = old
                .and_then(|old| old.holders.first())
                .filter(|old| old.mount.kind == mount.kind && old.mount.holder == mount.holder);
            let is_filtered = known.map_or(is_witnessing, |old| old.is_filtered)
                && mount.kind == HolderKind::Socket
                && node
                    .as_ref()
                    .is_some_and(|socket| !holders::is_socket_for(socket, root));
            Holder {
                node: node.filter(|_| !is_filtered).map(Into::into),
                second_hand: holders::resolve_second_hand(state, mount, root).map(Into::into),
                is_own: mount.player == state.connection.me(),
                is_filtered,
                mount: mount.clone(),
            }
        })
        .collect()
}

/// `is_own` tells whether this player has asked for the change.
fn mount(
    state: &mut SessionState,
    id: NodeId,
    root: Gd<Node3D>,
    (shown, now): (&Attachment, Vec<Holder>),
    mut old: Option<Mounted>,
    is_own: bool,
) {
    let Some(node) = state.scene.get(id) else {
        return;
    };
    let me = state.connection.me();
    let is_in_own_hand = shown.hand_of(me).is_some();
    let role = if node.is_attachable() || is_in_own_hand {
        Role::of(shown, me)
    } else {
        Role::default()
    };
    let from = old
        .as_ref()
        .filter(|old| old.role.is_placed())
        .and_then(|old| placement::shown_pose(old, me))
        .unwrap_or_else(|| holders::pose(&root));
    let mut mounted = Mounted {
        role: old
            .as_mut()
            .map(|old| std::mem::take(&mut old.role))
            .unwrap_or_default(),
        holders: now.clone(),
        is_dropped: false,
        in_last_tick: None,
        blend: Blend::default(),
        scale: root.get_global_basis().get_scale(),
        turns: is_in_own_hand || node.body().is_some() || node.config().has_live_rotation(),
        ignored: old
            .as_ref()
            .map(|old| old.ignored.clone())
            .unwrap_or_default(),
        dragged: old
            .as_mut()
            .map(|old| std::mem::take(&mut old.dragged))
            .unwrap_or_default(),
        sleepers: Sleepers::default(),
        still_frames: 0,
        listener: None,
        has_final_pose: old.as_ref().map_or(is_own, |old| old.has_final_pose),
        key: (shown.mount.player == me && (shown.travels || is_in_own_hand))
            .then(|| holders::key(state, shown.mount.holder.anchor))
            .flatten(),
        root: root.clone(),
    };

    let is_recent = state.clock.now().since(shown.mount.since) < RECENT;
    let has_two_hands =
        |holders: &[Holder]| holders.iter().any(|holder| holder.second_hand.is_some());
    let had_company = old
        .as_ref()
        .is_some_and(|old| old.holders.len() > 1 || has_two_hands(&old.holders));
    if (had_company || has_two_hands(&now) || !is_own && (is_recent || old.is_some()))
        && !state.clock.follows_long_frame()
        && let Some(to) = placement::shown_pose(&mounted, me)
    {
        mounted.blend = Blend::new(from, to, clock::now());
    }
    set_role(state, Some(id), &mut mounted, role);
    let before = old.map(|old| old.holders).unwrap_or_default();
    state.features.holder_changes().announce(HolderChange {
        id,
        root,
        before,
        now,
        is_requested: is_own,
    });
    state.features.attachments_mut().put_mounted(id, mounted);
    maintain(state, id);
}

fn unmount(state: &mut SessionState, id: NodeId, mut old: Mounted, is_own: bool) -> Option<Sequel> {
    let (me, was_suspended) = (state.connection.me(), old.role.is_suspended());
    let has_returned = matches!(old.role, Role::Returning { .. });
    let before = std::mem::take(&mut old.holders);
    if let Some(hand) = before
        .first()
        .filter(|holder| holder.mount.is_hand() && !holder.is_own)
    {
        state.clock.released(id, hand.mount.player);
    }
    // This player has kept the ownership only to wear the node.
    if !is_own
        && before
            .iter()
            .any(|holder| holder.is_own && !holder.mount.is_hand())
    {
        state.inherit(id);
        state.scene.changed(id);
    }
    let has_holder = before.iter().all(|holder| {
        let anchor = holder.mount.holder.anchor;
        anchor == NodeId::ROOT || state.replicated.contains(anchor)
    });
    state.features.holder_changes().announce(HolderChange {
        id,
        root: old.root.clone(),
        before,
        now: Vec::new(),
        is_requested: is_own,
    });
    set_role(state, Some(id), &mut old, Role::default());
    suspend(state, id, false);
    state.expect_movement(id);
    let node = state.scene.get_mut(id)?;
    let ownership = *node.ownership().filter(|_| was_suspended)?;
    if node.body().is_some() {
        if !is_own && ownership.mover(me) == Mover::Nobody && !ownership.is_interrupted() {
            node.tell_body(BodyEvent::Confirmed);
        }
        return None;
    }
    let sequel = if old.has_final_pose && has_holder && !is_own {
        if has_returned {
            Sequel::Arrive
        } else {
            Sequel::Return(Box::new(old))
        }
    } else {
        Sequel::Stay
    };
    (!ownership.is_claimed_by(me)).then_some(sequel)
}

/// Undoes what the former role has done and the new one does not. `id` is `None` for an instance
/// that is no longer in the scene.
fn set_role(state: &mut SessionState, id: Option<NodeId>, mounted: &mut Mounted, role: Role) {
    let (me, before) = (
        state.connection.me(),
        std::mem::replace(&mut mounted.role, role),
    );
    placement::set_ignored(mounted, Vec::new());
    let role = &mounted.role;
    if !role.is_placed() {
        mounted.dragged = Dragged::default();
    }
    if !mounted.root.is_instance_valid() {
        return;
    }
    let Some(mut body) = RigidBody::of(&mounted.root.clone().upcast()) else {
        return;
    };
    if before.is_placed() && !role.is_placed() {
        body.set_frozen(false);
    }
    if let Some(id) = id
        && let Some(node) = state.scene.get_mut(id)
        && let Some(attachment) = state.features.attachments().get(id)
    {
        let mover = node.mover(me).unwrap_or(Mover::Nobody);
        if let Some(body) = node.body_mut() {
            body.change_role([&before, role], attachment.is_pending(), mover);
        }
    }
}

/// Puts the role into effect. A new binding and a change of owner undo that.
fn maintain(state: &mut SessionState, id: NodeId) {
    let Some(mounted) = state.features.attachments_mut().mounted_mut(id) else {
        return;
    };
    let (is_seated, is_suspended) = (mounted.role.is_seated(), mounted.role.is_suspended());
    if mounted.role.is_placed()
        && !mounted.is_dropped
        && let Some(mut body) =
            RigidBody::of(&mounted.root.clone().upcast()).filter(|body| !body.is_frozen())
    {
        body.set_frozen(true);
        mounted.dragged = Dragged::new(&mounted.root);
    }
    let lies_still = is_seated && !mounted.holders.iter().any(|held| held.mount.needs_owner());
    // Any mutable access would keep the node from resting.
    if lies_still && state.scene.get(id).is_some_and(SceneNode::is_seated) {
        return;
    }
    if is_seated && let Some(node) = state.scene.get_mut(id) {
        node.tell_body(BodyEvent::Seated);
    }
    suspend(state, id, is_suspended);
}

fn suspend(state: &mut SessionState, id: NodeId, is_suspended: bool) {
    let node = state.scene.get_mut(id);
    if !node.is_some_and(|node| node.suspend_pose(is_suspended)) {
        return;
    }
    state.scene.recheck(id);
    for at in pose_keys(state, id).into_iter().filter(|_| is_suspended) {
        state.streams.end(at);
    }
}

fn pose_keys(state: &SessionState, id: NodeId) -> Vec<PropertyKey> {
    let config = state.scene.get(id).map(|node| node.config());
    let keys = config.into_iter().flat_map(|config| {
        PropertyKey::all_of(id)
            .take(config.properties.len())
            .filter(|at| config.is_pose(at.property.0.into()))
    });
    keys.collect()
}

/// Moves a node that is no body to its confirmed pose, over several frames if that is visible.
fn show_confirmed_pose(session: &SessionHandle, id: NodeId, mut mounted: Mounted) {
    let from = holders::pose(&mounted.root);
    apply_confirmed_pose(session, id);
    session.with(|state| {
        let root = holders::root(state, id);
        let to = root.map(|root| holders::pose(&root));
        let Some(to) = to.filter(|to| separation_m(from, *to) > UNNOTICED_M) else {
            return;
        };
        mounted.role = Role::Returning {
            to: math::pose(mounted.root.get_transform()),
        };
        mounted.blend = Blend::new(from, to, clock::now());
        state.features.attachments_mut().put_mounted(id, mounted);
        maintain(state, id);
    });
}

fn apply_confirmed_pose(session: &SessionHandle, id: NodeId) {
    for at in session.with(|state| pose_keys(state, id)) {
        if let Some(write) = session.with(|state| confirm::confirm_again(state, at)) {
            write.apply();
        }
    }
}
