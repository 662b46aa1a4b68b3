//! Attaches and detaches nodes: locally at once, and for other players once confirmed.

use godot::prelude::*;
use synced_physics::{BodyEvent, Mover, PhysicsPass};
use synced_protocol::{
    attachment::{Attachment, Coupling, HolderKind, Mount},
    id::{ClientSeq, NodeId, PlayerId},
    input::Pose,
    mutation::{Mutation, Transfer},
    simulation::SimulationClaim,
};
use synced_scene::SessionQueries;
use synced_transport::clock;

use super::{
    attachments::{
        self, holders,
        mounted::{Holder, HolderChange},
    },
    state::HoldingState,
};
use crate::{
    features::physics::scene::PhysicsScene,
    scene::{
        advice::{self, Goal},
        report, tree, view,
    },
    send::{propose, written},
    state::{OptimisticChange, Proposal, SessionHandle, SessionState},
};

/// Where a node is to be attached, other than in a hand.
#[derive(Debug)]
pub(crate) struct Target {
    pub holder: Gd<Node3D>,
    pub kind: HolderKind,
    pub offset: Pose,
    pub coupling: Coupling,
}

/// Who has asked for a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Caller {
    /// A script, which is told the result.
    Script,
    Addon,
}

/// Returns the player who keeps this one from putting a hand on a node.
pub(crate) fn keeper(state: &SessionState, id: NodeId) -> Option<PlayerId> {
    let (me, node) = (state.connection.me(), state.scene.get(id)?);
    let owner = node.ownership()?.expected_owner(me);
    let is_open = match node.config().policy.transfer {
        Transfer::Always => true,
        Transfer::WhenFree => state
            .features
            .attachments()
            .shown(id)
            .is_some_and(|held| held.has_room_for(me)),
        Transfer::ByOwner | Transfer::Role(_) => false,
    };
    (![me, PlayerId::SERVER].contains(&owner) && !is_open && !state.is_left_behind(id))
        .then_some(owner)
}

/// Explains that only other players' hands hold a node, if that is so.
pub(crate) fn foreign_hold(state: &SessionState, id: NodeId) -> Option<String> {
    let held = state.features.attachments().shown(id)?;
    (held.mount.is_hand()
        && held.hand_of(state.connection.me()).is_none()
        && !state.is_left_behind(id))
    .then(|| {
        let advice = advice::for_rights(state, id, Goal::Change);
        format!("the node is in another player's hand. {advice}")
    })
}

/// Puts a node into one of this player's hands. The request is denied if another player's earlier
/// touch has knocked the body away. Runs scripts.
pub(crate) fn to_hand(
    session: &SessionHandle,
    id: NodeId,
    attachment: Attachment,
    is_borrowed: bool,
) {
    propose::prepare(session, Some(id));
    session.with(|state| {
        let may_join = state
            .scene
            .get(id)
            .is_some_and(|node| node.config().policy.transfer != Transfer::Always)
            && !state.is_left_behind(id);
        state
            .features
            .attachments_mut()
            .entry(id)
            .attach(attachment, may_join, is_borrowed);
    });
    attachments::update_node(session, id);
    session.with(|state| {
        let mut claim = Proposal::default();
        if let Some(shared) = state
            .scene
            .get_mut(id)
            .and_then(|node| node.bound_body())
            .filter(|shared| !shared.ownership.is_claimed_by(state.connection.me()))
        {
            shared.body.handle(BodyEvent::Requested);
            let time = shared.ownership.touch_time(
                state.clock.session_time(clock::now()),
                state.replicated.log_index(),
            );
            claim.transaction = Mutation::Simulate {
                nodes: vec![id],
                claim: SimulationClaim::Grab { time },
            }
            .into();
        }
        attachments::send(state, &[id], claim)
    });
    propose::apply_authority(session, id);
    attachments::update_node(session, id);
}

/// Attaches a node to a socket or another node, in one change with leaving its present holder. The
/// content of a socket is taken out in that change too. Runs scripts.
///
/// # Errors
/// Returns a message if the node or the holder cannot be used.
pub(crate) fn to_node(
    session: &SessionHandle,
    id: NodeId,
    target: &Target,
    caller: Caller,
) -> Result<Option<ClientSeq>, &'static str> {
    propose::prepare(session, Some(id));
    let nodes = session.with(|state| {
        let mount = check(state, id, target)?;
        let replaced = state
            .features
            .attachments()
            .content_of(&mount.holder)
            .filter(|content| mount.kind == HolderKind::Socket && *content != id)
            // The log itself takes an absent player out of a seat.
            .filter(|content| !state.yields_seat(*content));
        replaced.inspect(|content| {
            state
                .features
                .attachments_mut()
                .entry(*content)
                .take_off(true)
        });
        let travels = holders::wearer(state, &mount.holder) == Some(mount.player);
        let is_borrowed = !travels && is_borrowed(state, id);
        state.features.attachments_mut().entry(id).attach(
            Attachment {
                travels,
                ..Attachment::new(mount)
            },
            false,
            is_borrowed,
        );
        // The scene's own arrangement must not undo what players have done in the session.
        if caller == Caller::Addon
            && state
                .scene
                .get(id)
                .is_some_and(|node| node.binding().is_none())
        {
            state
                .features
                .attachments_mut()
                .entry(id)
                .make_provisional();
        }
        Ok(Vec::from_iter(replaced.into_iter().chain([id])))
    })?;
    let seq = submit(session, &nodes, caller);
    attachments::place_node(session, id);
    Ok(seq)
}

/// Attaches the bodies whose hits are confirmed, if this player moves them. Runs scripts.
pub(crate) fn stick(session: &SessionHandle) {
    for (id, attachment) in session.with(|state| {
        state
            .features
            .attachments_mut()
            .confirmed_hits(clock::now())
    }) {
        let is_due = session.with(|state| {
            match state
                .scene
                .alive(id)
                .and_then(|node| node.mover(state.connection.me()))
            {
                // A request is shown at once, and the copy may still be on its way to the hit.
                _ if state.features.attachments().shown(id).is_none() => false,
                Some(Mover::Nobody) => state.is_first_choice(id),
                mover => mover == Some(Mover::Me),
            }
        });
        if is_due {
            propose::prepare(session, Some(id));
            session.with(|state| {
                let is_borrowed = is_borrowed(state, id);
                state
                    .features
                    .attachments_mut()
                    .entry(id)
                    .attach(attachment, false, is_borrowed);
            });
            submit(session, &[id], Caller::Addon);
        }
    }
}

/// Returns the mount for a target.
///
/// # Errors
/// Returns a message if the node or the holder cannot be used.
pub(crate) fn check(
    state: &SessionState,
    id: NodeId,
    target: &Target,
) -> Result<Mount, &'static str> {
    let root = holders::root(state, id).ok_or("the root is not a Node3D in the tree")?;
    if !state.scene.get(id).is_some_and(|node| node.is_attachable()) {
        return Err("the node needs transform in live_properties, and no tracker");
    }
    let holder = Some(&target.holder)
        .filter(|holder| holder.is_instance_valid())
        .and_then(|holder| holders::reference(state, holder));
    let holder = holder.ok_or(
        "other games cannot find the holder. It must be in the tree, have no generated name in \
         its path, and not be below the XROrigin3D or a camera. Use a node of the avatar instead",
    )?;
    let is_within = |node: &Gd<Node3D>| *node == root || root.is_ancestor_of(node);
    if is_within(&target.holder)
        || state
            .features
            .attachments()
            .chain(holder.anchor, &state.replicated)
            .any(|(link, held)| {
                let anchor = held.mount.holder.anchor;
                [link, anchor].contains(&id)
                    || state
                        .replicated
                        .ancestry(anchor)
                        .any(|above| above.spawn().node == id)
            })
    {
        return Err("a node cannot hold itself, or its own holder");
    }
    if [&root, &target.holder]
        .iter()
        .any(|node| tree::is_hidden(state, &(*node).clone().upcast::<Node>().into()))
    {
        return Err(view::OUTSIDE);
    }
    Ok(Mount {
        coupling: target.coupling,
        ..holders::mount(state, holder, target.kind, target.offset)
    })
}

/// Whether this player needs the ownership only for the sake of an attachment.
fn is_borrowed(state: &SessionState, id: NodeId) -> bool {
    let is_own = state.scene.get(id).is_some_and(|node| {
        node.is_claimed_by(state.connection.me()) && !node.config().is_grabbable
    });
    let grip = state
        .features
        .attachments()
        .get(id)
        .and_then(|machine| machine.is_borrowed());
    grip.unwrap_or_else(|| !is_own || state.proposals.has(&OptimisticChange::Return(id)))
}

/// Takes this player's hand off a node. Runs scripts.
pub(crate) fn let_go(session: &SessionHandle, id: NodeId, releases: bool) {
    if session
        .with(|state| {
            state
                .features
                .attachments_mut()
                .get_mut(id)
                .map(|machine| machine.let_go(releases))
        })
        .is_some()
    {
        submit(session, &[id], Caller::Addon);
    }
    // The attachment may have ended with the hand, which leaves the ownership.
    let is_left = |state: &mut SessionState| {
        state.replicated.is_owned_by(id, state.connection.me())
            && state.features.attachments().shown(id).is_none()
            && !state.proposals.may_transfer(id)
    };
    if releases && session.with(is_left) {
        propose::give_back(session, id);
    }
}

/// Takes a node off its holder, unless that is another player's hand. Runs scripts.
pub(crate) fn detach(session: &SessionHandle, id: NodeId, caller: Caller) -> Option<ClientSeq> {
    session.with(|state| {
        state.features.attachments().get(id)?;
        let releases = is_borrowed(state, id);
        let machine = state.features.attachments_mut().entry(id);
        machine.foresee(None);
        if machine.shown()?.mount.is_hand() {
            machine.let_go(releases)
        } else {
            machine.take_off(releases)
        }
        Some(())
    })?;
    submit(session, &[id], caller)
}

/// Tells the other games at once of a body that this player's hand has put down.
pub(crate) fn stream_if_put_down(state: &mut SessionState, change: &HolderChange) {
    let is_own_hand = |holder: &Holder| holder.is_own && holder.mount.is_hand();
    if change.now.is_empty() && change.before.iter().any(is_own_hand) {
        PhysicsPass::stream_put_down(&mut PhysicsScene::new(state), change.id, clock::now());
    }
}

/// Drops a node whose socket refuses it, or whose holder was freed without the session's knowledge.
/// One player does that for all. Runs scripts.
pub(crate) fn drop_if_unsupported(session: &SessionHandle, change: &HolderChange) {
    let Some(now) = change.now.first().filter(|now| now.node.is_none()) else {
        return;
    };
    let is_freed = change.before.iter().any(|old| {
        old.mount.holder == now.mount.holder
            && old
                .node
                .as_ref()
                .is_some_and(|node| !node.is_instance_valid() || node.is_queued_for_deletion())
    });
    let is_due = session.with(|state| {
        let anchor = now.mount.holder.anchor;
        let has_anchor = anchor == NodeId::ROOT || holders::root(state, anchor).is_some();
        (now.is_filtered || is_freed && has_anchor) && state.is_first_choice(change.id)
    });
    if is_due {
        detach(session, change.id, Caller::Addon);
    }
}

/// Shows and proposes the unsent requests of these nodes, after the values that a release of the
/// ownership would lose. Runs scripts.
fn submit(session: &SessionHandle, nodes: &[NodeId], caller: Caller) -> Option<ClientSeq> {
    for &id in nodes {
        attachments::update_node(session, id);
        written::begin_operation(session, written::Subject::Node(Some(id)));
        if session.with(|state| {
            state
                .scene
                .get(id)
                .is_some_and(|node| node.is_claimed_by(state.connection.me()))
                && !state.proposals.has(&OptimisticChange::Return(id))
        }) {
            propose::settle(session, id);
        }
    }
    let asked = nodes.last().copied().filter(|_| caller == Caller::Script);
    if let Some(id) = asked
        && propose::is_too_late(session, "the change of its holder", || {
            session.with(|state| report::place_of(state, id))
        })
    {
        return None;
    }
    let changes = Vec::from_iter(asked.map(OptimisticChange::Step));
    session.with(|state| {
        attachments::send(
            state,
            nodes,
            Proposal {
                changes,
                ..Proposal::default()
            },
        )
    })
}
