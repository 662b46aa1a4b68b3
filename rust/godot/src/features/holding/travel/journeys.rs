//! Leads this player's nodes through the stages of their journeys.

use godot::prelude::*;
use synced_protocol::{id::NodeId, mutation::ParentRef};
use synced_transport::clock;

use super::{
    leaving,
    travelers::{Journey, Origin, Stage},
};
use crate::{
    engine::{hierarchy, viewpoint},
    features::holding::{
        attach::{self, Caller, Target},
        attachments::holders,
        state::HoldingState,
    },
    scene::{parts::SyncedParts, tree},
    state::{SessionHandle, SessionState},
};

/// Where a node without a holder is dropped, relative to the head, in meters.
const DROP_OFFSET: Vector3 = Vector3::new(0.0, -0.3, -0.4);

/// Runs once per frame. The feature that has held a node takes it back once it has arrived.
pub(crate) fn advance(session: &SessionHandle) {
    for journey in session.with(|state| state.features.travelers().journeys()) {
        let id = journey.id;
        let end = match &journey.stage {
            Stage::ChangingRoom => None,
            Stage::Within => {
                session.with(|state| follow_whole(state, id));
                None
            }
            // Other games show the whole only once its part is back in its holder.
            Stage::Arrived(_) if let Some(part) = journey.lead => session.with(|state| {
                state
                    .features
                    .travelers()
                    .journey(part)
                    .is_none()
                    .then_some(id)
            }),
            // The next avatar is spawned only in the session.
            Stage::Arrived(_)
                if session
                    .with(|state| !state.connection.is_idle() && !state.connection.is_joined()) =>
            {
                session.with(|state| {
                    state
                        .features
                        .travelers_mut()
                        .advance(id, leaving::arrived())
                });
                None
            }
            Stage::Arrived(until) => {
                if put_back(session, id, &journey) {
                    session.with(|state| state.features.travelers_mut().finish(id));
                    continue;
                }
                (clock::now() >= *until).then_some(id)
            }
            Stage::InTransit(origin) => {
                let parent = destination(session, origin);
                session.with(|state| (!proceed(state, id, &journey.stage, parent)).then_some(id))
            }
            stage => session.with(|state| (!proceed(state, id, stage, None)).then_some(id)),
        };
        if let Some(now) = end {
            if matches!(journey.stage, Stage::Arrived(..)) && journey.lead.is_none() {
                bring_to_player(session, now);
            }

            session.with(|state| {
                state.features.travelers_mut().finish(id);
                state.inherit(now);
                state.scene.changed(now);
            });
            attach::let_go(session, now, true);
        }
    }
}

/// Lets a part wait for its holder, once its whole has arrived or is lost.
fn follow_whole(state: &mut SessionState, part: NodeId) {
    let is_under_way =
        |whole: &Journey| whole.lead == Some(part) && !matches!(whole.stage, Stage::Arrived(_));
    if !state
        .features
        .travelers()
        .journeys()
        .iter()
        .any(is_under_way)
    {
        state
            .features
            .travelers_mut()
            .advance(part, leaving::arrived());
    }
}

/// Moves a node that has found no holder. Its pose is still one of the former level.
fn bring_to_player(session: &SessionHandle, id: NodeId) {
    let root = session.with(|state| {
        holders::root(state, id).filter(|_| state.replicated.is_owned_by(id, state.connection.me()))
    });
    if let Some((mut root, head)) = root.zip(viewpoint::head(None)) {
        root.set_global_position(head.to_global(DROP_OFFSET));
    }
}

/// Returns `false` if the node was lost to a restart, to another player or to the rules.
fn proceed(
    state: &mut SessionState,
    id: NodeId,
    stage: &Stage,
    destination: Option<Gd<Node>>,
) -> bool {
    if !state.features.attachments().is_in_hand(id) {
        return false;
    }
    // An authored node gets its new id with the answer.
    if id.is_derived() && state.proposals.has_node(id) {
        return true;
    }
    if let Some(parent) = destination
        && let Some(place) = leaving::origin(state, &parent)
    {
        // An anchor could end with the level's round, or fail to be declared.
        let path = state.roots.to_session(&hierarchy::path_from_root(&parent));
        leaving::reparent(
            state,
            id,
            ParentRef {
                anchor: NodeId::ROOT,
                path,
            },
        );
        state
            .features
            .travelers_mut()
            .advance(id, Stage::Entering(place.into()));
    }
    if state.proposals.has_node(id) {
        return true;
    }
    let is_in_transit = state
        .replicated
        .get(id)
        .is_some_and(|node| node.spawn().parent.left_level().is_some());
    if !is_in_transit
        && state
            .scene
            .alive(id)
            .is_some_and(|node| node.binding().is_some())
    {
        state
            .features
            .travelers_mut()
            .advance(id, leaving::arrived());
        return true;
    }
    is_in_transit == matches!(stage, Stage::InTransit(_))
}

/// Returns the player's new level, or the part of the same level that has replaced the node's.
fn destination(session: &SessionHandle, origin: &Origin) -> Option<Gd<Node>> {
    let is_open = |node: &Gd<Node>| node.is_instance_valid() && node.is_inside_tree();
    if !is_open(&origin.level) {
        let level = session.with(|state| state.roots.level())?;
        // The scene around the levels counts as one while none is open.
        let is_around = origin
            .ancestors
            .iter()
            .any(|(above, _)| above.instance_id_unchecked() == level.instance_id());
        return (!is_around && !level.is_class("Control") && level.is_node_ready())
            .then_some(level);
    }
    let (container, last) = origin.ancestors.iter().find(|(above, _)| is_open(above))?;
    if container.instance_id() == origin.ancestors[0].0.instance_id_unchecked() {
        return Some(container.clone());
    }
    let newest = container
        .get_children()
        .back()
        .filter(|child| !last.contains(&child.instance_id()))?;
    let parts = SyncedParts::of(session, &newest);
    (!parts.has_own && parts.nodes.len() + parts.spawners.len() > 0).then_some(newest)
}

/// Attaches a node to the new instance of its holder, and returns whether it did. A hand is only
/// told that the node has arrived.
fn put_back(session: &SessionHandle, id: NodeId, journey: &Journey) -> bool {
    let mount = &journey.attachment.mount;
    if mount.is_hand() {
        session.with(|state| state.features.attachments_mut().entry(id).arrived());
        return false;
    }
    let Some(holder) = session.with(|state| {
        let anchor = journey
            .key
            .as_ref()
            .map_or(Some(mount.holder.anchor), |key| holders::find(state, key))?;
        let holder = ParentRef {
            anchor,
            ..mount.holder.clone()
        };
        Gd::clone(&*tree::resolve_parent(state, &holder)?)
            .try_cast()
            .ok()
    }) else {
        return false;
    };
    let target = Target {
        holder,
        kind: mount.kind,
        offset: mount.offset.into(),
        coupling: mount.coupling,
    };
    attach::to_node(session, id, &target, Caller::Addon).is_ok()
}
