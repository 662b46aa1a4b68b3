//! Declares scene nodes to the session, with their local state.

use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::{Mutation, Origin, ParentRef, PropertySpec, Spawn, Transaction},
    value::Value,
};
use synced_world::changed_settings;

use super::{audience, authored_record, levels, report, tree};
use crate::{
    engine::{
        error_log,
        property::{PathFault, PropertyTarget},
        variant,
    },
    state::{OptimisticChange, PropertyKey, Proposal, SessionHandle, SessionState},
};

/// Proposes adding a scene node to the session.
pub(crate) fn propose_declared(session: &SessionHandle, id: NodeId) -> Option<Spawn> {
    show_saved(session, id);
    let properties = read_properties(session, id)?;
    session.with(|state| {
        levels::report(state);
        let spawn = authored_spawn(state, id, properties)?;
        let mut steps = vec![Mutation::Spawn(spawn.clone())];
        let settings = if state.myself().governs(spawn.policy) {
            audience::Settings::Current
        } else {
            audience::Settings::Authored
        };
        audience::add_steps(state, [id].into_iter(), settings, &mut steps);
        let proposal = Proposal {
            transaction: Transaction {
                guards: Vec::new(),
                steps,
            },
            changes: vec![OptimisticChange::Declare(id)],
        };
        state.scene.get_mut(id)?.mark_declared();
        state.propose(proposal).map(|_| spawn)
    })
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
            .filter(|_| !state.waiting.is_ending(NodeId::ROOT))?;
        let own = node.config().properties.iter().enumerate();
        let saved = own
            .zip(&known.spawn().properties)
            .filter(|((index, (path, _)), spec)| {
                node.config().policy.is_saved(*index)
                    && *path == spec.path
                    && spec.value != Value::Nil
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

/// Declares the scene nodes above a spawn for this game's round, if they may be of an earlier one.
/// The spawn would be rejected if that round ended first.
pub(crate) fn declare_anchors(session: &SessionHandle, scene: NodeId) {
    let anchors = session.with(|state| {
        levels::report(state);
        let (rounds, mut anchors) = (state.levels.rounds(), tree::synced_ancestors(state, scene));
        anchors.retain(|&id| {
            let known = state
                .replicated
                .get(id)
                .filter(|node| node.spawn().origin == Origin::Authored);
            known.is_some_and(|node| rounds.may_end_first(node.round()))
                && !state.waiting.is_ending(id)
                && !state.proposals.has(&OptimisticChange::Anchor(id))
        });
        anchors
    });
    for id in anchors.into_iter().rev() {
        let properties = read_properties(session, id);
        session.with(|state| {
            let mut spawn = authored_spawn(state, id, properties?)?;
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
}

/// Declares the node if this game has just ended its round. The declaration directly follows the
/// removal of the old node, so that proposals from `_ready()` can refer to the new node.
pub(crate) fn declare_if_reloaded(session: &SessionHandle, id: NodeId) {
    let is_reloaded = session.with(|state| {
        let node = state.scene.alive(id);
        node.is_some_and(|node| node.spawned_with().is_none() && node.binding().is_none())
            && (state.waiting.is_ending(id)
                || !state.replicated.contains(id) && tree::awaits_anchor(state, id))
            && !state.proposals.has(&OptimisticChange::Declare(id))
    });
    if !is_reloaded {
        return;
    }
    // The anchor comes first, because a private one must hide the node.
    if let Some(anchor) = session
        .with(|state| tree::synced_ancestors(state, id))
        .first()
    {
        declare_if_reloaded(session, *anchor);
    }
    if let Some(spawn) = propose_declared(session, id) {
        session.with(|state| state.waiting.set_successor(spawn));
    }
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

/// Reads the current properties of a node that is not in the session yet. Values that cannot be
/// sent become null.
pub(crate) fn read_properties(session: &SessionHandle, id: NodeId) -> Option<Vec<PropertySpec>> {
    read_targets(session, id, &resolve(session, id)?)
}

/// Like [`read_properties`], with the node's [resolved](resolve) properties.
pub(crate) fn read_targets(
    session: &SessionHandle,
    id: NodeId,
    targets: &[PropertyTarget],
) -> Option<Vec<PropertySpec>> {
    let values: Vec<_> = targets.iter().map(PropertyTarget::get).collect();
    session.with(|state| {
        let listed = state.scene.get(id)?.config().properties.iter();
        let specs = listed
            .zip(&values)
            .map(|((path, lane), value)| PropertySpec {
                path: path.clone(),
                lane: *lane,
                value: match state.view.was_visible(id).filter(|_| path == "visible") {
                    Some(was_visible) => Value::Bool(was_visible),
                    None => variant::to_value(value, &state.directory).unwrap_or(Value::Nil),
                },
            });
        Some(specs.collect())
    })
}

/// Builds the spawn that declares a scene node, with its local state.
pub(crate) fn authored_spawn(
    state: &SessionState,
    id: NodeId,
    properties: Vec<PropertySpec>,
) -> Option<Spawn> {
    let node = state.scene.alive(id)?;
    let parent = tree::parent_of(state, node.root()).map_or(
        ParentRef {
            anchor: NodeId::ROOT,
            path: String::new(),
        },
        |parent| tree::parent_ref(state, &parent),
    );
    Some(Spawn {
        node: id,
        origin: Origin::Authored,
        parent,
        name: state.roots.name_of(node.root()),
        policy: node.config().policy,
        owner: PlayerId::SERVER,
        properties,
    })
}

/// Resolves a node's property paths in the scene. Reports the first invalid path.
pub(crate) fn resolve(session: &SessionHandle, id: NodeId) -> Option<Vec<PropertyTarget>> {
    super::shift::follow(session);
    let (root, properties) = session.with(|state| {
        let node = state.scene.alive(id)?;
        Some((node.root().clone(), node.config().properties.clone()))
    })?;
    let mut targets = Vec::with_capacity(properties.len());
    for (at, (path, _)) in PropertyKey::all_of(id).zip(&properties) {
        match PropertyTarget::resolve(&root, path) {
            Ok(target) => targets.push(target),
            Err(fault @ PathFault::Type { .. }) => {
                targets.push(turn_off(session, at, &fault.to_string()));
            }
            Err(fault) => {
                report::error_at(session, id, &format!("{fault}. The node is not synced."));
                return None;
            }
        }
    }
    Some(targets)
}

/// Disables a property that cannot be synced, and reports the error once. The node's other
/// properties are still synced.
pub(crate) fn turn_off(session: &SessionHandle, at: PropertyKey, fault: &str) -> PropertyTarget {
    let message = format!(
        "{fault}. Every player keeps their own value; the node's other properties are synced."
    );
    report::error_at(session, at.node, &message);
    PropertyTarget::off()
}
