//! Turns what this player does with pickables into attachments.

use godot::{classes::Engine, prelude::*};
use synced_physics::BodyEvent;
use synced_protocol::{
    attachment::{Attachment, Coupling, HolderKind, MAX_REACH_M, Mount},
    id::{NodeId, PlayerId},
    input::Pose,
    mutation::{Mutation, Receivers},
    value::Value,
};

use super::{
    companions::Companion,
    duplicates,
    hands::controller_of,
    levers, mirror,
    pickable::{Pickable, Stage},
    registry::XrTools,
    script, snap_zones,
};
use crate::{
    engine::math,
    features::holding::{
        attach::{self, Caller},
        attachments::{self, holders},
        news::ACTION,
        sockets::{self, Occasion, Sockets},
        state::HoldingState,
        travel::travelers::{OwnHolder, Resumer},
    },
    state::{Label, Proposal, SessionHandle, SessionState, Shared},
};

/// Handles XR Tools picking up a pickable, which it now holds and freezes.
/// Returns whether the session follows the new holder.
pub(super) fn picked_up(
    session: &SessionHandle,
    tools: &Shared<XrTools>,
    node: &Gd<Node3D>,
) -> bool {
    let Some(pickable) = tools.borrow().acted_on(node) else {
        return false;
    };
    let Some(by) = pickable
        .holder()
        .filter(|by| !duplicates::refuse(session, tools, &pickable, by))
    else {
        return false;
    };
    let Some(id) = pickable.id() else {
        return false;
    };
    tools.with(|tools| tools.set_brought_by(node.instance_id(), None));
    session.with(|state| attachments::set_dropped(state, id, false));
    let target = snap_zones::is_zone(&by).then(|| snap_zones::target(node, &by));
    if let Some(target) = target.filter(|target| {
        !pickable.is_handle
            && session
                .with(|state| holders::reference(state, &target.holder))
                .is_some()
    }) {
        if matches!(pickable.stage, Stage::New { .. }) {
            // A zone also takes a pickable that the session has just placed there.
            if session.with(|state| state.features.attachments().mounted(id).is_none())
                || !script::get(&by, "initial_object")
                    .try_to::<NodePath>()
                    .unwrap_or_default()
                    .is_empty()
            {
                tools.with(|tools| tools.set_initial_zone(node.instance_id(), by));
            }
            return false;
        }
        tools.with(|tools| tools.set_stage(node, Stage::Mirrored));
        return attach::to_node(session, id, &target, Caller::Addon).is_ok();
    }
    let holder = OwnHolder::new(id, node, by);
    tools.with(|tools| tools.set_stage(node, Stage::Held(holder.clone())));
    if pickable.is_handle {
        levers::grabbed(session, &pickable);
    } else if let Some(keeper) = session.with(|state| attach::keeper(state, id)) {
        session.with(|state| state.features.attachments_mut().entry(id).deny(keeper));
    } else {
        hold(session, tools, &pickable, &holder);
    }
    true
}

fn hold(session: &SessionHandle, tools: &Shared<XrTools>, pickable: &Pickable, holder: &OwnHolder) {
    let (id, is_worn) = (holder.held, snap_zones::is_zone(&holder.node));
    let pose = math::pose(snap_zones::destination(&pickable.node, &holder.node));
    let shown = tools
        .borrow()
        .nodes()
        .first()
        .filter(|node| node.is_instance_valid())
        .and_then(|node| node.class().shown_hands());
    let mount = session.with(|state| {
        let hand = synced_hand(state, &holder.node, shown).filter(|_| !is_worn);
        let hand = hand.and_then(|hand| {
            Some((
                hand,
                holders::pose(&holders::root(state, hand)?).inverse() * pose,
            ))
        });
        let (hand, offset) = hand
            .filter(|(_, offset)| offset.position.length() < MAX_REACH_M)
            .unwrap_or((NodeId::ROOT, Pose::default()));
        Mount {
            kind: if is_worn {
                HolderKind::Holster
            } else {
                HolderKind::Hand
            },
            coupling: Coupling::Loose,
            ..holders::in_hand(state, id, hand, offset)
        }
    });
    let is_reserved = session.with(|state| {
        state
            .scene
            .get(id)
            .is_some_and(|node| node.config().is_reserved)
    });
    attach::to_hand(
        session,
        id,
        Attachment {
            is_shared: !is_worn && !is_reserved,
            travels: true,
            ..Attachment::new(mount)
        },
        !is_reserved,
    );
    session.with(|state| {
        state
            .scene
            .get_mut(id)
            .map(|node| node.tell_body(BodyEvent::Taken))
    });
}

/// Returns the node by which others see a hand. It is in the scene `shown`, if that exists.
fn synced_hand(state: &SessionState, pickup: &Gd<Node3D>, shown: Option<NodeId>) -> Option<NodeId> {
    let target = controller_of(pickup)?;
    let own = state.scene.trackers().filter(|(_, node, tracker)| {
        tracker.target() == target && node.is_claimed_by(state.connection.me())
    });
    own.max_by_key(|(_, node, _)| node.spawned_with() == shown)
        .map(|(id, ..)| id)
}

/// Handles XR Tools dropping and unfreezing a pickable.
pub(super) fn dropped(session: &SessionHandle, tools: &Shared<XrTools>, node: &Gd<Node3D>) {
    let Some(pickable) = tools
        .borrow()
        .acted_on(node)
        .filter(|pickable| !matches!(pickable.stage, Stage::New { .. }))
    else {
        return;
    };
    tools.with(|tools| {
        tools.set_stage(
            node,
            Stage::Dropped(Engine::singleton().get_process_frames()),
        )
    });
    let Some(id) = pickable.id() else {
        return;
    };
    session.with(|state| attachments::set_dropped(state, id, true));
    // XR Tools moves a pickable only in ticks, and games time their zones' animations by that.
    if let Some(transform) =
        session.with(|state| state.features.attachments().mounted(id)?.in_last_tick)
    {
        node.clone().set_transform(transform);
    }
    session.with(|state| {
        state
            .scene
            .get_mut(id)
            .map(|node| node.body_let_go(state.connection.me()))
    });
}

/// Tells the other games of the action of a pickable in this player's hand.
pub(super) fn acted(
    session: &SessionHandle,
    tools: &Shared<XrTools>,
    node: &Gd<Node3D>,
    is_pressed: bool,
) {
    let Some(node) = tools
        .borrow()
        .acted_on(node)
        .filter(|pickable| !pickable.is_handle)
        .and_then(|pickable| pickable.id())
    else {
        return;
    };
    let call = Mutation::Call {
        node,
        method: ACTION.to_owned(),
        arguments: vec![Value::Bool(is_pressed)],
        receivers: Receivers::Others,
    };
    session.with(|state| {
        state
            .features
            .attachments()
            .shown(node)?
            .hand_of(state.connection.me())?;
        state.propose(Proposal::labeled(call, Label::Action))
    });
}

/// Takes the next step for a pickable. Returns whether it must be checked in the next frame too.
pub(super) fn follow(
    session: &SessionHandle,
    tools: &Shared<XrTools>,
    sockets: &Shared<Sockets>,
    pickable: &Pickable,
) -> bool {
    let now = Engine::singleton().get_process_frames();
    let set_stage = |stage| tools.with(|tools| tools.set_stage(&pickable.node, stage));
    let is_created = |id| session.with(|state| state.features.attachments().is_created(id));
    match (&pickable.stage, pickable.id()) {
        (Stage::Held(holder), _) => return keep_holding(session, tools, pickable, holder),
        (Stage::Duplicate, _) => duplicates::free(session, tools, pickable),
        (Stage::Mirrored, None) => {}
        (_, None) => set_stage(Stage::Mirrored),
        (&Stage::Dropped(frame), _) if frame == now => return true,
        (Stage::Dropped(_), Some(id)) => {
            session.with(|state| attachments::set_dropped(state, id, false));
            set_stage(Stage::Mirrored);
            if !sockets::offer(session, sockets, id, Occasion::Release) {
                attach::detach(session, id, Caller::Addon);
            }
        }
        (
            &Stage::New {
                frame,
                is_created: was,
            },
            Some(id),
        ) if now <= frame + 1 => set_stage(Stage::New {
            frame,
            is_created: was || is_created(id),
        }),
        (stage, Some(id)) => {
            if !matches!(stage, Stage::Mirrored) {
                set_stage(Stage::Mirrored);
            }
            let (is_free, is_bound) = session.with(|state| {
                (
                    state.features.attachments().shown(id).is_none(),
                    state
                        .scene
                        .get(id)
                        .is_some_and(|node| node.binding().is_some()),
                )
            });
            if is_free
                && (is_created(id)
                    || matches!(
                        stage,
                        Stage::New {
                            is_created: true,
                            ..
                        }
                    ))
            {
                fill_initial_zone(session, tools, pickable);
            }
            if is_bound {
                mirror::run(session, tools, pickable);
            }
        }
    }
    false
}

fn fill_initial_zone(session: &SessionHandle, tools: &Shared<XrTools>, pickable: &Pickable) {
    let is_empty = |zone: &&Gd<Node3D>| {
        zone.is_instance_valid()
            && session
                .with(|state| sockets::content(state, zone))
                .is_none()
    };
    let Some(zone) = pickable.initial_zone.as_deref().filter(is_empty) else {
        return;
    };
    if pickable.holder().is_none() {
        mirror::pick_up(session, tools, &pickable.node, zone);
    }
    picked_up(session, tools, &pickable.node);
}

fn keep_holding(
    session: &SessionHandle,
    tools: &Shared<XrTools>,
    pickable: &Pickable,
    holder: &OwnHolder,
) -> bool {
    if let Some(by) = pickable.id().and_then(|_| pickable.holder()) {
        // XR Tools signals no pickup when the second hand takes over.
        if by.instance_id() != holder.node.instance_id_unchecked() {
            picked_up(session, tools, &pickable.node);
        }
        return true;
    }
    if !sends_on_journey(session, holder) {
        attach::let_go(session, holder.held, true);
    }
    give_up(session, tools, pickable);
    false
}

/// Returns whether a pickable is traveling. The holder then gets it back on arrival.
fn sends_on_journey(session: &SessionHandle, holder: &OwnHolder) -> bool {
    session.with(|state| {
        state
            .features
            .travelers_mut()
            .resume_with(holder.held, Resumer::Toolkit(holder.clone()))
    })
}

fn give_up(session: &SessionHandle, tools: &Shared<XrTools>, pickable: &Pickable) {
    tools.with(|tools| tools.set_stage(&pickable.node, Stage::Mirrored));
    mirror::drop(session, tools, &pickable.node);
}

/// Makes XR Tools follow the end of this player's hold, which a `rival` may have caused.
pub(super) fn ended(session: &SessionHandle, tools: &Shared<XrTools>, id: NodeId, rival: PlayerId) {
    let held = tools.borrow().held(id);
    let Some((pickable, holder)) =
        held.filter(|_| !session.with(|state| state.features.attachments().is_in_hand(id)))
    else {
        return;
    };
    let (is_own, has_successor) = session.with(|state| {
        let is_own = state.replicated.is_owned_by(id, state.connection.me())
            || !state.connection.is_joined();
        let machine = state
            .features
            .attachments()
            .get(id)
            .filter(|machine| machine.is_pending());
        (
            is_own,
            machine
                .and_then(|machine| machine.shown())
                .is_some_and(|held| !held.mount.is_hand()),
        )
    });
    match pickable.id().and_then(|_| pickable.holder()) {
        _ if sends_on_journey(session, &holder) => {}
        None => attach::let_go(session, id, true),
        Some(by) if duplicates::refuse(session, tools, &pickable, &by) => return,
        Some(_) if has_successor || pickable.node.is_queued_for_deletion() => {}
        // The hands that others see have ended, with a session or a level.
        Some(_) if is_own && holder.node.is_instance_valid() => {
            return hold(session, tools, &pickable, &holder);
        }
        Some(_) => mirror::deny(session, tools, &pickable, rival),
    }
    give_up(session, tools, &pickable);
}

/// Lets an empty hand take hold of a pickable in another player's hand, once it `has_closed`.
pub(super) fn reach_over(
    session: &SessionHandle,
    tools: &Shared<XrTools>,
    hand: &Gd<Node3D>,
    has_closed: bool,
) {
    let is_any_held = session.with(|state| {
        state
            .features
            .attachments()
            .active_shown()
            .any(|(_, held)| held.mount.is_hand())
    });
    if !is_any_held {
        return;
    }
    let is_empty = script::get(hand, "picked_up_object")
        .try_to::<Gd<Node>>()
        .is_err();
    let Some(reach) = script::get(hand, "grab_distance")
        .try_to::<f32>()
        .ok()
        .filter(|_| is_empty && hand.is_inside_tree())
    else {
        return;
    };
    let touched: VarArray = script::get(hand, "_object_in_grab_area")
        .try_to()
        .unwrap_or_default();
    let distance = |node: &Gd<Node3D>| {
        node.get_global_position()
            .distance_to(hand.get_global_position())
    };
    let nearest = session.with(|state| {
        let open = state
            .features
            .attachments()
            .active_shown()
            .filter(|(id, held)| {
                held.mount.is_hand()
                    && held.hand_of(state.connection.me()).is_none()
                    && attach::keeper(state, *id).is_none()
            });
        let roots = open
            .filter_map(|(id, _)| holders::root(state, id))
            .filter(|root| Companion::REMOTE_HAND.get(root).is_some());
        roots
            .filter(|root| distance(root) <= reach || touched.contains(&root.to_variant()))
            .min_by(|one, other| distance(one).total_cmp(&distance(other)))
    });
    let Some(nearest) = nearest.filter(|node| script::get(node, "enabled").booleanize()) else {
        return;
    };
    // XR Tools does not offer a held pickable, and would choose any other one nearby.
    if let Ok(other) = script::get(hand, "closest_object").try_to::<Gd<Node3D>>()
        && other.is_inside_tree()
        && distance(&other) > distance(&nearest)
    {
        script::call(&other, "request_highlight", vslice![*hand, false]);
        script::set(hand, "closest_object", &Variant::nil());
    }
    if has_closed {
        mirror::drop(session, tools, &nearest);
        mirror::give(&nearest, hand);
    }
}

/// Makes the pickable of a hand or a snap zone jump with it.
pub(super) fn jumped(session: &SessionHandle, holder: &Gd<Node>) {
    let Some(pickable) = script::get(holder, "picked_up_object").object_id() else {
        return;
    };
    session.with(|state| {
        state
            .scene
            .get_mut(state.directory.id_of(pickable)?)
            .map(|node| node.jumped_with(state.connection.me()))
    });
}

/// Verifies a holder's `has_picked_up` signal. If another player has taken the pickable in the
/// meantime, the holder must drop it, or it could never pick up anything else.
pub(super) fn check_hold(by: &Gd<Node>, pickable: &Gd<Node3D>) {
    if let Some(remote) = Companion::REMOTE_HAND.get(pickable)
        && script::call(pickable, "get_picked_up_by", &[]) == remote.to_variant()
    {
        script::call(by, "drop_object", &[]);
    }
}
