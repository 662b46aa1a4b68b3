//! Grabs and releases nodes.

use godot::prelude::*;
use synced_physics::AttachmentState;
use synced_protocol::input::InputFrame;

use super::{
    grabs::Grabs,
    handle::GrabHandle,
    hold::Hold,
    ownership_status::OwnershipStatus,
    throw::{self, Throw},
};
use crate::{
    features::holding::{
        attach,
        attachments::{
            self, Moment,
            mounted::{Holder, HolderChange},
        },
        sockets::{self, Occasion, Sockets},
        state::HoldingState,
        travel::travelers::Trigger,
    },
    scene::{deferred, shift, tree, view},
    send::propose,
    state::{NodeHandle, SessionHandle, SessionState, Shared},
};

/// Puts a node into a hand. Returns false if another player owns the node and the session would
/// refuse it.
///
/// # Errors
/// Returns a message if the hand or the node cannot be used for a grab.
pub(crate) fn begin(
    session: &SessionHandle,
    grabs: &Shared<Grabs>,
    grab: &GrabHandle,
    hand: &NodeHandle,
    trigger: Trigger,
) -> Result<bool, String> {
    shift::follow(session);
    let hold = Hold::new(grab, hand, trigger)?;
    session.ensure();
    let id = hold.is_alive().then(|| hold.synced().class().id());
    id.flatten().inspect(|id| deferred::need(session, *id));
    if !hold.is_alive() {
        return Ok(false);
    }
    let is_foreign = |state: &mut SessionState| {
        let status = OwnershipStatus::of(state, hand);
        matches!(status, OwnershipStatus::Theirs(_) | OwnershipStatus::Free)
            && !state.connection.is_implicit()
    };
    if session.with(is_foreign) {
        return Err("this player does not own the hand".to_owned());
    }
    if grabs.with(|grabs| grabs.hold_mut(grab).is_none()) {
        return begin_new(session, grabs, hold);
    }
    let has_joined = session.with(|state| {
        grabs.with(|grabs| {
            grabs
                .hold_mut(grab)
                .is_some_and(|held| held.join(state, hold))
        })
    });
    if has_joined {
        show_grab(session, grabs, grab, hand);
    }
    Ok(true)
}

fn begin_new(session: &SessionHandle, grabs: &Shared<Grabs>, hold: Hold) -> Result<bool, String> {
    match session.with(|state| OwnershipStatus::of(state, hold.synced())) {
        OwnershipStatus::Unknown => {
            let is_hidden = session
                .with(|state| tree::is_hidden(state, &hold.root().clone().upcast::<Node>().into()));
            return Err(if is_hidden {
                view::OUTSIDE
            } else {
                propose::absence(session, hold.synced())
            }
            .to_owned());
        }
        OwnershipStatus::Theirs(owner)
            if session
                .with(|state| attach::keeper(state, hold.id()))
                .is_some() =>
        {
            hold.grab()
                .emit("grab_denied", &[i64::from(owner.0).to_variant()]);
            return Ok(false);
        }
        status => take(session, grabs, hold, status),
    }
    Ok(true)
}

fn take(session: &SessionHandle, grabs: &Shared<Grabs>, mut hold: Hold, status: OwnershipStatus) {
    session.with(|state| hold.begin(state));
    let (id, grab, hand) = (hold.id(), hold.grab().clone(), hold.hand().clone());
    grabs.with(|grabs| grabs.add(hold));
    show_grab(session, grabs, &grab, &hand);
    let is_granted = session.with(|state| {
        let machine = state.features.attachments_mut().get_mut(id);
        status == OwnershipStatus::Mine && machine.is_some_and(AttachmentState::grant)
    });
    if is_granted && grab.is_instance_valid() {
        grab.emit("grab_confirmed", &[]);
    }
}

/// Puts a node into the hands and emits `grabbed`, whose handlers may give it another offset.
fn show_grab(session: &SessionHandle, grabs: &Shared<Grabs>, grab: &GrabHandle, hand: &NodeHandle) {
    attach(session, grabs, grab);
    attachments::place(session, Moment::Frame);
    let before = grabs.with(|grabs| {
        let hold = grabs.hold_mut(grab).filter(|hold| hold.has_root())?;
        Some(hold.root().get_global_transform())
    });
    emit_grabbed(grab, hand);
    if let Some(before) = before {
        grabs.with(|grabs| grabs.hold_mut(grab).map(|hold| hold.follow_script(before)));
        attach(session, grabs, grab);
    }
}

/// Takes one hand off a node. The last hand throws it.
pub(crate) fn let_go(
    session: &SessionHandle,
    grabs: &Shared<Grabs>,
    sockets: &Shared<Sockets>,
    grab: &GrabHandle,
    hand: InstanceId,
) {
    shift::follow(session);
    let is_last = |state: &SessionState, hold: &mut Hold| {
        !hold.remove_hands(state, |holding| {
            holding.node().instance_id_unchecked() == hand
        })
    };
    if session.with(|state| {
        grabs.with(|grabs| {
            grabs
                .hold_mut(grab)
                .is_some_and(|hold| is_last(state, hold))
        })
    }) {
        end(session, grabs, sockets, grab);
    } else {
        attach(session, grabs, grab);
    }
}

/// Releases and throws a node. Does nothing unless it is held.
pub(crate) fn end(
    session: &SessionHandle,
    grabs: &Shared<Grabs>,
    sockets: &Shared<Sockets>,
    grab: &GrabHandle,
) {
    shift::follow(session);
    let Some(hold) = grabs.with(|grabs| grabs.remove(grab)) else {
        return;
    };
    let throw =
        if !sockets::offer(session, sockets, hold.id(), Occasion::Release) && hold.is_alive() {
            let (window, scale) = grab.class().throw();
            throw::of(&hold, &samples(session, &hold), window, scale)
        } else {
            Throw::default()
        };
    release(session, &hold, throw);
}

/// The hand's most recent samples, oldest first.
fn samples(session: &SessionHandle, hold: &Hold) -> Vec<InputFrame> {
    session
        .with(|state| {
            let node = hold.hand().class().id().and_then(|id| state.scene.get(id));
            let tracker = node.and_then(|node| node.tracker());
            tracker.map(|tracker| tracker.recent().copied().collect())
        })
        .unwrap_or_default()
}

/// Returns the body to the physics simulation, with the velocity of the throw, unless it has
/// another holder.
pub(super) fn release(session: &SessionHandle, hold: &Hold, throw: Throw) {
    let body = || hold.has_root().then(|| hold.body()).flatten();
    let throw = match body() {
        // The body keeps the motion that its joints have allowed.
        Some(body) if hold.is_pulled() => Throw {
            linear: body.get_linear_velocity(),
            angular: body.get_angular_velocity(),
        },
        Some(mut body) => {
            body.set_freeze_enabled(false);
            throw
        }
        None => throw,
    };
    attach::let_go(
        session,
        hold.id(),
        !hold.has_root() || !hold.grab().class().keeps_ownership(),
    );
    // That reads the synced properties, and a getter may free any node.
    if let Some(mut body) = body().filter(|_| {
        !hold.is_pulled()
            && session.with(|state| state.features.attachments().shown(hold.id()).is_none())
    }) {
        body.set_linear_velocity(throw.linear);
        body.set_angular_velocity(throw.angular);
    }
    if hold.has_root() {
        hold.grab()
            .emit("released", vslice![throw.linear, throw.angular]);
    }
}

/// Attaches a held node to its hands, unless it is attached to those already.
pub(super) fn attach(session: &SessionHandle, grabs: &Shared<Grabs>, grab: &GrabHandle) {
    let due = session.with(|state| {
        grabs.with(|grabs| {
            let hold = grabs.hold_mut(grab)?;
            Some((hold.id(), hold.take_attachment(state)?))
        })
    });
    if let Some((id, attachment)) = due {
        attach::to_hand(session, id, attachment, !grab.class().keeps_ownership());
    }
}

fn emit_grabbed(grab: &GrabHandle, hand: &NodeHandle) {
    if grab.is_instance_valid() && hand.is_instance_valid() {
        grab.emit("grabbed", &[hand.to_variant()]);
    }
}

/// Emits `grabbed` and `released` for the hands of other players.
pub(crate) fn announce(session: &SessionHandle, grabs: &Shared<Grabs>, change: &HolderChange) {
    let is_remote =
        |holder: &&Holder| holder.mount.is_hand() && !holder.is_own && holder.node.is_some();
    let mut holders = change.before.iter().chain(&change.now);
    if !holders.any(|holder| is_remote(&holder)) || !change.root.is_instance_valid() {
        return;
    }
    let Some(grab) = grabs.borrow().of_root(&change.root) else {
        return;
    };
    for gone in change.removed().filter(is_remote) {
        if grab.is_instance_valid()
            && change
                .now
                .iter()
                .filter(is_remote)
                .all(|holder| holder.mount.player != gone.mount.player)
        {
            grab.emit("released", vslice![Vector3::ZERO, Vector3::ZERO]);
        }
    }
    let hands = |holders: &[Holder]| {
        let remote = holders.iter().filter(is_remote).map(|holder| {
            let (mount, second) = (&holder.mount, holder.mount.second_hand.as_ref());
            [
                Some(mount.holder.anchor),
                holder
                    .second_hand
                    .as_ref()
                    .and(second)
                    .map(|second| second.hand),
            ]
        });
        Vec::from_iter(remote.flatten().flatten())
    };
    let before = hands(&change.before);
    for hand in hands(&change.now)
        .into_iter()
        .filter(|hand| !before.contains(hand))
    {
        let Some(hand) = session.with(|state| state.synced_node(hand)) else {
            return;
        };
        emit_grabbed(&grab, &hand);
    }
}
