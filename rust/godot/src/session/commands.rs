//! Executes the commands of the nodes' state machine. Each of them may run scripts.

use godot::{global::Error, prelude::*};
use synced_protocol::id::NodeId;
use synced_scene::{Fault, LevelSignal, NodeSignal, TreeCommand};

use crate::{
    engine::hierarchy,
    features::holding::{
        attachments::{rescue, whole},
        travel::{self, leaving},
    },
    receive::{answers, nodes},
    scene::{
        authored, binding, declaration, deferred, departure, instantiate, pool, report, returning,
        view,
    },
    send::{propose, written},
    state::{SessionHandle, SessionState},
};

pub(crate) fn execute(session: &SessionHandle, command: TreeCommand<SessionState>) {
    let exist =
        |one: &Gd<Node>, other: &Gd<Node>| one.is_instance_valid() && other.is_instance_valid();
    match command {
        TreeCommand::Instantiate { id, parent } => {
            instantiate::instantiate(session, id, parent.as_deref().cloned())
        }
        TreeCommand::Search(id) => session.with(|state| travel::seek(state, id)),
        TreeCommand::Defer(nodes) => deferred::begin(session, &nodes),
        TreeCommand::Read(id) => declaration::declare(session, id),
        TreeCommand::Anchor(id) => declaration::declare_anchor(session, id),
        TreeCommand::Prepare(id) => binding::prepare(session, id),
        TreeCommand::Bind(id) => binding::bind(session, id),
        TreeCommand::Confirm(node) => nodes::confirm_own(session, *node),
        TreeCommand::Move { root, parent, .. } | TreeCommand::Add { root, parent }
            if !exist(&root, &parent) => {}
        TreeCommand::Move { id, root, parent } => match id {
            Some(id) => instantiate::follow_parent(session, id, &mut Gd::clone(&root), &parent),
            None => instantiate::reparent_here(session, &mut Gd::clone(&root), &parent),
        },
        TreeCommand::Add { root, parent } => whole::add(session, &root, &parent),
        TreeCommand::Rehome(id) => rehome(session, id),
        TreeCommand::Hide(id) => view::conceal(session, id),
        TreeCommand::Show(id) => {
            view::reveal(session, id);
            view::announce(session, id);
        }
        TreeCommand::Emit(id, signal) => emit(session, id, signal),
        TreeCommand::Announce(level, signal) => {
            if let Some(file) = session.with(|state| state.roots.announce(level)) {
                announce(session, &file, signal);
            }
        }
        TreeCommand::Free(root)
        | TreeCommand::Rename(root)
        | TreeCommand::Pool { root, .. }
        | TreeCommand::Rescue { root, .. }
            if !root.is_instance_valid() => {}
        TreeCommand::Free(root) => Gd::clone(&root).queue_free(),
        TreeCommand::Pool { id, root, listed } => pool::keep(session, id, &root, listed),
        TreeCommand::Rescue {
            id,
            root,
            parent,
            pose,
        } => rescue::drop_into(session, id, &root, &parent, Some(pose)),
        TreeCommand::Remove(root) => hierarchy::take_out(&root),
        TreeCommand::Park { id, root } => leaving::park(session, id, &root),
        TreeCommand::Restore(homes) => returning::restore(session, &homes),
        // The engine counts on until the name is unique.
        TreeCommand::Rename(root) => Gd::clone(&root).set_name(&format!("{}2", root.get_name())),
        TreeCommand::Reset(nodes) => authored::reset(session, &nodes),
        TreeCommand::Reload => reload(session),
        TreeCommand::Report(id, fault) => explain(session, id, fault),
    }
}

fn rehome(session: &SessionHandle, id: NodeId) {
    let found = session.with(|state| {
        state
            .synced_node(id)
            .zip(state.directory.root(id)?.get_parent())
    });
    if let Some((node, parent)) = found {
        propose::reparent(session, &node, &parent);
    }
}

fn emit(session: &SessionHandle, id: NodeId, signal: NodeSignal) {
    let name = match signal {
        NodeSignal::EnteredView => return view::announce(session, id),
        NodeSignal::LeftSpawner => {
            let spawned = session.with(|state| state.spawner_of(id).zip(state.directory.root(id)));
            spawned.inspect(|(spawner, root)| spawner.emit("despawned", &[root.to_variant()]));
            return;
        }
        NodeSignal::LeftView => session.with(|state| {
            state.references.left(id);
            state.directory.remember_departed(id);
            (!state.lives.is_hidden(id)).then_some("left_view")
        }),
        NodeSignal::Despawned => Some("despawned"),
        NodeSignal::Discarded => None,
    };
    if let Some(node) = session.with(|state| state.synced_node(id)) {
        // The node's removal is then not taken for a despawn by the game.
        node.class().mark_despawned();
        name.inspect(|name| node.emit(name, &[]));
    }
}

/// Tells the game about a level.
pub(super) fn announce(session: &SessionHandle, file: &str, signal: LevelSignal) {
    match signal {
        LevelSignal::Ready => session.emit("level_ready", vslice![file]),
        LevelSignal::RoundStarted if !session.is_handled("round_started") => {}
        LevelSignal::RoundStarted => {
            session.emit("round_started", vslice![file]);
            // This game is the level's authority only until it reports the start.
            written::flush(session);
        }
    }
}

fn reload(session: &SessionHandle) {
    if let Some(mut tree) =
        hierarchy::scene_tree().filter(|tree| tree.get_current_scene().is_some())
    {
        session.with(SessionState::scene_reopened);
        let outcome = tree.reload_current_scene();
        if outcome != Error::OK {
            godot_error!("SyncedSession.reset_world: cannot reload the scene: {outcome:?}");
        }
    }
}

fn explain(session: &SessionHandle, id: NodeId, fault: Fault) {
    match fault {
        Fault::NoParent => {
            let path =
                session.with(|state| Some(state.replicated.get(id)?.spawn().parent.path.clone()));
            let message = format!(
                "the replicated parent \"{}\" is not in this scene. The node keeps its current \
                 parent until that parent exists",
                path.unwrap_or_default().escape_debug()
            );
            report::remote_error(session, id, &message);
        }
        Fault::OtherSettings => declaration::warn_of_other_settings(session, id),
        Fault::Refused(reason) => {
            let cause = answers::describe(session, reason, &[]);
            report::error_at(
                session,
                id,
                &format!("the server rejected the node: {cause}"),
            );
        }
        local => departure::report_local(session, id, local),
    }
}
