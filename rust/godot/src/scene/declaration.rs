//! Reads the local state with which a node is declared to the session.

use synced_protocol::{
    id::NodeId,
    mutation::{Mutation, PropertySpec, Spawn},
    value::Value,
};
use synced_scene::LifeEvent;
use synced_world::changed_settings;

use super::{authored_record, deferred, hosting, report, targets, tree};
use crate::{
    engine::{concealment::Concealment, error_log, hierarchy, property::PropertyTarget, variant},
    state::{Label, OptimisticChange, Proposal, SceneNode, SessionHandle, SessionQueries},
};

/// Has an authored node declared with its local values. Runs scripts.
pub(crate) fn declare(session: &SessionHandle, id: NodeId) {
    deferred::close(session, id);
    show_saved(session, id);
    let Some(properties) = read_properties(session, id) else {
        return;
    };
    session.with(|state| {
        if hosting::lacks_node(state, id) {
            hosting::describe_node(state, id, properties.clone());
        }
        state.scene.get_mut(id).map(|node| node.mark_declared())
    });
    session.report(LifeEvent::Read { id, properties });
}

/// Declares the nodes that no reload replaces, right behind this player's reset of the world.
pub(crate) fn declare_outside_scene(session: &SessionHandle) {
    let scene = hierarchy::scene_tree().and_then(|tree| tree.get_current_scene());
    let mut outside = session.with(|state| {
        let authored = state.scene.iter().filter(|(_, node)| node.home().is_some());
        let lineages = authored.map(|(id, node)| {
            (
                Vec::from_iter(hierarchy::self_and_ancestors(node.root())),
                id,
            )
        });
        let outside = lineages
            .filter(|(lineage, _)| scene.as_ref().is_none_or(|scene| !lineage.contains(scene)));
        Vec::from_iter(outside.map(|(lineage, id)| (lineage.len(), id)))
    });
    outside.sort_unstable();
    let outside = Vec::from_iter(outside.into_iter().map(|(_, id)| id));
    session.report(LifeEvent::Resetting { outside: &outside });
}

/// Tells a hosting game's server how the game would have declared a node. Runs getters.
pub(super) fn describe(session: &SessionHandle, id: NodeId) {
    if session.with(|state| hosting::lacks_node(state, id))
        && let Some(properties) = read_properties(session, id)
    {
        session.with(|state| hosting::describe_node(state, id, properties));
    }
}

/// The declaration of a leaving node that has not had its turn. Runs getters.
pub(super) fn of_unbound(session: &SessionHandle, id: NodeId) -> Option<Spawn> {
    let is_due = session.with(|state| {
        let is_new = !state.replicated.contains(id) || state.lives.is_ending(id);
        let is_authored = state.scene.get(id).and_then(SceneNode::home).is_some();
        let is_unsent = is_new && state.lives.is_waiting(id) && !state.is_declaring(id);
        is_authored && is_unsent && state.connection.is_joined()
    });
    let properties = is_due.then(|| read_properties(session, id))??;
    session.with(|state| tree::declaration(state, id, properties))
}

/// Shows the saved values in an instance that takes over the pending declaration of an earlier one.
/// Its authored values would otherwise be sent as changes.
pub(super) fn inherit_saved(session: &SessionHandle, id: NodeId) {
    let is_heir = session.with(|state| {
        state.scene.get(id).is_some_and(|node| !node.is_declared())
            && state.proposals.has(&OptimisticChange::Declare(id))
    });
    if is_heir {
        show_saved(session, id);
    }
}

/// Gives a node's saved properties their values from the previous round. Runs setters.
fn show_saved(session: &SessionHandle, id: NodeId) {
    let Some((root, saved)) = session.with(|state| {
        let node = state
            .scene
            .alive(id)
            .filter(|node| node.config().policy.saved != 0)?;
        let known = state
            .replicated
            .get_any(id)
            .filter(|_| !state.proposals.has_label(&Label::Reset))?;
        let snapshot = deferred::snapshot(state, id);
        let own = node.config().properties.iter().enumerate();
        let saved = own
            .zip(&known.spawn().properties)
            .filter(|((index, (path, _)), spec)| {
                node.config().policy.is_saved(*index)
                    && *path == spec.path
                    && spec.value != Value::Nil
                    && snapshot
                        .as_ref()
                        .is_none_or(|known| known.overwritten(*index).is_none())
            });
        let saved = saved.map(|(_, spec)| {
            (
                spec.path.clone(),
                variant::to_engine(&spec.value, &state.directory),
            )
        });
        Some((node.root().clone(), saved.collect::<Vec<_>>()))
    }) else {
        return;
    };
    authored_record::record(session, id);
    for (path, value) in saved.into_iter().filter(|_| root.is_instance_valid()) {
        let Ok(target) = PropertyTarget::resolve(&root, &path) else {
            return;
        };
        if target.get() != value {
            target.set(&value);
        }
    }
}

/// Declares a bound node again with its authored values, for this game's round. Runs getters.
pub(crate) fn declare_anchor(session: &SessionHandle, id: NodeId) {
    let properties = read_properties(session, id);
    session.with(|state| {
        let mut spawn = tree::declaration(state, id, properties?)?;
        for authored in state.authored.values(state.scene.get(id)?.handle()) {
            spawn.properties.get_mut(authored.index)?.value =
                authored.value.clone().unwrap_or(Value::Nil);
        }
        state.propose(Proposal::new(
            Mutation::Spawn(spawn),
            OptimisticChange::Anchor(id),
        ))
    });
}

/// Warns if a scene node's settings are ignored because the session already has different settings
/// for it. Warns only once per session.
pub(crate) fn warn_of_other_settings(session: &SessionHandle, id: NodeId) {
    let found = session.with(|state| {
        let own = state
            .scene
            .get(id)
            .filter(|node| node.spawned_with().is_none())?;
        let (own, theirs) = (
            own.config().policy,
            state.replicated.get(id)?.spawn().policy,
        );
        let node = state.synced_node(id).filter(|_| own != theirs)?;
        error_log::is_first("other settings").then_some((node, own, theirs))
    });
    let Some((node, own, theirs)) = found else {
        return;
    };
    let names: Vec<_> = changed_settings(own, theirs).collect();
    let message = format!(
        "this scene's settings for {} have no effect: the server's scene rules or the host's \
         scene have other ones. Export the scene rules again, and check that all players run the \
         same version of the game",
        names.join(" and ")
    );
    report::warning(&node, &message);
}

/// Reads the properties of a node that is not in the session yet, without the writes that scripts
/// have made while it was waiting. Values that cannot be sent become null. Runs getters.
pub(crate) fn read_properties(session: &SessionHandle, id: NodeId) -> Option<Vec<PropertySpec>> {
    let values = Vec::from_iter(
        targets::resolve(session, id)?
            .iter()
            .map(PropertyTarget::get),
    );
    session.with(|state| {
        let (node, snapshot) = (state.scene.get(id)?, state.scene.snapshots().get(&id));
        let before = |index| snapshot?.overwritten(index);
        let values = values
            .iter()
            .enumerate()
            .map(|(index, value)| before(index).unwrap_or(value));
        let was_visible = node.concealment().and_then(Concealment::was_visible);
        let listed = node.config().properties.iter().zip(values);
        let specs = listed.map(|((path, lane), value)| PropertySpec {
            path: path.clone(),
            lane: *lane,
            value: match was_visible.filter(|_| path == "visible") {
                Some(was_visible) => Value::Bool(was_visible),
                None => variant::to_value(value, &state.directory).unwrap_or(Value::Nil),
            },
        });
        Some(specs.collect())
    })
}
