//! Builds the parts of a transaction that are addressed to other rooms.

use std::collections::BTreeSet;

use godot::prelude::*;
use synced_protocol::{
    id::{NodeId, PropertyId},
    mutation::Mutation,
    room::{Password, RoomCode},
    room_part::{Action, Operation, PartPath, RoomPart, SceneTransfer},
    value::Value,
};

use crate::{
    engine::{
        hierarchy,
        pose::{self, GlobalPose},
        raw::EngineValue,
        variant,
    },
    scene::{confirm, parts::SyncedParts, report},
    state::{
        NodeHandle, OperationLabel, OptimisticChange, PartLabel, Proposal, SessionHandle,
        SessionState,
    },
};

/// The parts of a transaction that is being built.
#[derive(Debug, Default)]
pub(crate) struct RoomParts {
    parts: Vec<RoomPart>,
    /// The index of the part, the scene and the path of its new parent. A scene is read only when
    /// the transaction is sent, so that it leaves in its latest state.
    transfers: Vec<(usize, NodeHandle, String)>,
}

/// Whether two texts of a script name the same room. A code has several spellings.
pub(crate) fn is_same_room(one: &str, other: &str) -> bool {
    one == other
        || one
            .parse::<RoomCode>()
            .is_ok_and(|code| other.parse() == Ok(code))
}

impl RoomParts {
    /// The part for a room, which is added if necessary.
    pub(crate) fn part(&mut self, room: &str, password: &str) -> &mut RoomPart {
        let index = self.index(room, password);
        &mut self.parts[index]
    }

    /// Adds the transfer of a scene. An empty `parent` stands for the spawner's spawn parent.
    pub(crate) fn transfer(&mut self, node: NodeHandle, room: &str, password: &str, parent: &str) {
        let index = self.index(room, password);
        self.transfers
            .push((index, node, hierarchy::below_root(parent)));
    }

    fn index(&mut self, room: &str, password: &str) -> usize {
        let known = self
            .parts
            .iter()
            .position(|part| is_same_room(&part.room, room));
        let index = known.unwrap_or_else(|| {
            self.parts.push(RoomPart {
                room: room.to_owned(),
                ..RoomPart::default()
            });
            self.parts.len() - 1
        });
        if !password.is_empty() {
            self.parts[index].password = Password(password.to_owned());
        }
        index
    }

    /// Adds the parts to a proposal, and returns their labels. Runs getters.
    ///
    /// # Errors
    /// Returns a message if a node cannot be transferred.
    pub(crate) fn add_to(
        mut self,
        session: &SessionHandle,
        proposal: &mut Proposal,
    ) -> Result<Vec<PartLabel>, String> {
        if self.parts.iter().any(|part| !part.password.0.is_empty()) {
            session.with(|state| {
                let threads = state.connection.threads();
                threads.map_or(Ok(()), |threads| threads.route().check_secret("a password"))
            })?;
        }
        for operation in self.parts.iter_mut().flat_map(|part| &mut part.operations) {
            operation.path = session.with(|state| state.roots.to_session(&operation.path));
        }
        let mut labels: Vec<_> = self.parts.iter().map(label).collect();
        let (mut all_moved, mut writes) = (BTreeSet::new(), Vec::new());
        for (index, node, parent) in self.transfers {
            let root = node.is_instance_valid().then(|| node.class().get_root());
            let root = root.flatten().ok_or("a node to transfer has been freed")?;
            let path = report::path(&root);
            let cannot = |fault: &str| format!("{path} cannot be transferred: {fault}");
            let mut transfer = session
                .with(|state| scene_transfer(state, &node, parent))
                .map_err(cannot)?;
            let moved = moved_nodes(session, transfer.node, &root);
            if !moved.iter().all(|id| all_moved.insert(*id)) {
                return Err(cannot(
                    "it is listed twice, or together with an ancestor or a descendant. A scene \
                     takes its descendants along, so list only the outermost one",
                ));
            }
            transfer.parts = session.with(|state| part_paths(state, &moved));
            for node in moved {
                let properties = present_values(session, node, &transfer);
                if !properties.is_empty() {
                    writes.push(Mutation::SetProperties { node, properties });
                }
            }
            labels[index]
                .transfers
                .push(format!("transfer of {path} to {}", transfer.parent));
            proposal.changes.push(OptimisticChange::Step(transfer.node));
            transfer.parent = session.with(|state| state.roots.to_session(&transfer.parent));
            self.parts[index].transfers.push(transfer);
        }
        let steps = &mut proposal.transaction.steps;
        // The script's own steps come later, so that they can choose another pose.
        steps.splice(..0, writes);
        steps.extend(self.parts.into_iter().map(Box::new).map(Mutation::InRoom));
        Ok(labels)
    }
}

fn label(part: &RoomPart) -> PartLabel {
    let operation = |Operation { path, action }: &Operation| OperationLabel {
        path: path.clone(),
        member: match action {
            Action::RequireExists | Action::Despawn => String::new(),
            Action::Require { property, .. }
            | Action::Set { property, .. }
            | Action::Add { property, .. } => property.clone(),
            Action::Call { method, .. } => format!("{method}()"),
        },
        is_guard: matches!(action, Action::RequireExists | Action::Require { .. }),
    };
    PartLabel {
        room: part.room.clone(),
        operations: part.operations.iter().map(operation).collect(),
        transfers: Vec::new(),
    }
}

/// The transfer of a scene, without its parts.
fn scene_transfer(
    state: &SessionState,
    node: &NodeHandle,
    parent: String,
) -> Result<SceneTransfer, &'static str> {
    let id = node
        .class()
        .id()
        .filter(|id| state.replicated.contains(*id));
    let id = id.ok_or("it is not in the session. Wait for SyncedSession.session_joined")?;
    if id.is_part() {
        return Err("it is a part of a spawned scene. Pass the SyncedNode of that scene's root");
    }
    let spawner = state.spawner_of(id).ok_or(
        "only a spawned scene can move to another room. Create it with a SyncedSpawner that both \
         rooms have",
    )?;
    if spawner.class().assigned_id().is_some() {
        return Err(
            "its SyncedSpawner is inside a spawned scene. Transfer that scene, or use a \
             SyncedSpawner that both rooms have",
        );
    }
    let parent = match parent.as_str() {
        "" => hierarchy::path_from_root(&*spawner.class().spawn_parent().ok_or(
            "the spawn_path of its SyncedSpawner does not point to a node. Pass a parent path",
        )?),
        _ => parent,
    };
    let spawner_path = state.roots.to_session(&hierarchy::path_from_root(&spawner));
    let spawner_scene = spawner_path
        .split('/')
        .next()
        .unwrap_or_default()
        .to_owned();
    Ok(SceneTransfer {
        node: id,
        parent,
        spawner_scene,
        parts: Vec::new(),
    })
}

/// The scene's root and the nodes that may move with it. The local tree includes this player's
/// pending reparents, which the server applies first.
fn moved_nodes(session: &SessionHandle, top: NodeId, root: &Gd<Node>) -> BTreeSet<NodeId> {
    let below = SyncedParts::of(session, root).nodes.into_iter();
    let below = below.filter_map(|node| node.class().id());
    session.with(|state| {
        let is_kept = |id: &NodeId| !state.proposals.has(&OptimisticChange::Reparent(*id));
        let confirmed = state.replicated.subtree(top).into_iter().filter(is_kept);
        let is_spawned =
            |id: &NodeId| state.replicated.contains(*id) && (id.is_part() || !id.is_derived());
        confirmed.chain(below).filter(is_spawned).collect()
    })
}

fn part_paths(state: &SessionState, moved: &BTreeSet<NodeId>) -> Vec<PartPath> {
    let parts = moved.iter().filter(|id| id.is_part());
    let mut parts: Vec<_> = parts
        .filter_map(|id| state.synced_node(*id)?.class().assigned())
        .collect();
    parts.sort_by_key(|part| (part.scene, part.index));
    parts
        .into_iter()
        .map(|part| PartPath {
            scene: part.scene,
            path: part.path,
        })
        .collect()
}

/// The values that a moved node must be given, because only confirmed state is transferred: its
/// live values, and for the root a pose that keeps it in place below its new parent.
fn present_values(
    session: &SessionHandle,
    id: NodeId,
    transfer: &SceneTransfer,
) -> Vec<(PropertyId, Value)> {
    let found = session.with(|state| {
        let node = state.scene.alive(id).filter(|_| state.may_write(id))?;
        Some((
            node.root().clone(),
            node.config().properties.clone(),
            confirm::targets(state, id),
        ))
    });
    let Some((root, listed, targets)) = found else {
        return Vec::new();
    };
    let parent = hierarchy::tree_root().and_then(|top| top.get_node_or_null(&transfer.parent));
    let values = targets.into_iter().zip(listed.iter().cloned()).filter_map(
        |((property, target), (path, lane))| {
            let is_pose = id == transfer.node && pose::is_local_of_root(&path);
            let converted = is_pose.then(|| GlobalPose::local_value(&root, parent.as_ref(), &path));
            let value = converted.flatten().map(Into::into);
            Some((
                property,
                value.or_else(|| lane.is_live().then(|| target.get()))?,
            ))
        },
    );
    let values = values.collect();
    session.with(|state| {
        if !state.proposals.has_node(id) {
            return confirm::unconfirmed(state, id, values);
        }
        // A pending change, such as a reparent, may replace a value that is confirmed now.
        let send = |(property, value): (_, EngineValue)| {
            Some((property, variant::to_value(&value, &state.directory).ok()?))
        };
        values.into_iter().filter_map(send).collect()
    })
}
