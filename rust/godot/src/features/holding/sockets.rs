//! Implements `SyncedSocket`: decides when a node enters a socket, and emits the signals.

use godot::prelude::*;
use synced_protocol::{
    attachment::{Coupling, HolderKind},
    id::NodeId,
    input::Pose,
    mutation::ParentRef,
};

use super::{
    attach::{self, Caller, Target},
    attachments::{
        holders,
        mounted::{Holder, HolderChange},
    },
    state::HoldingState,
};
use crate::{
    engine::handle::Handle,
    scene::report,
    state::{SessionHandle, SessionQueries, SessionState, Shared},
};

/// A `SyncedSocket`.
pub(crate) type SocketHandle = Handle<dyn SocketClass>;

/// The methods of `SyncedSocket`. They run no scripts.
pub(crate) trait SocketClass {
    /// The distance in meters from which the socket takes a node on this occasion, if it does.
    fn reach(&self, occasion: Occasion) -> Option<f32>;
    fn is_enabled(&self) -> bool;
    fn initial_content(&self) -> Option<Gd<Node>>;
}

/// What a hand does with a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Occasion {
    Release,
    Approach,
}

/// Every `SyncedSocket` in the scene.
#[derive(Debug, Default)]
pub(crate) struct Sockets {
    in_scene: Vec<SocketHandle>,
    /// The nodes that have left a socket, and are still within its reach.
    leaving: Vec<(NodeId, SocketHandle)>,
    /// The nodes that this game shows in sockets, oldest first. A socket has two while this
    /// player's request is losing, and scripts know only the first.
    contents: Vec<(InstanceId, InstanceId)>,
    /// The sockets that have lost these contents outside the tree, and emit `removed` on their
    /// return.
    overdue: Vec<(InstanceId, InstanceId)>,
}

impl Sockets {
    pub(crate) fn entered(&mut self, socket: SocketHandle) {
        self.in_scene.push(socket);
    }

    pub(crate) fn left(&mut self, socket: InstanceId) {
        self.in_scene
            .retain(|other| other.instance_id_unchecked() != socket);
        self.leaving
            .retain(|(_, other)| other.instance_id_unchecked() != socket);
    }

    fn first_content(&self, socket: InstanceId) -> Option<InstanceId> {
        self.contents
            .iter()
            .find(|(known, _)| *known == socket)
            .map(|(_, content)| *content)
    }

    /// Returns whether scripts knew the node as the content.
    fn remove(&mut self, socket: InstanceId, node: InstanceId) -> bool {
        let was_first = self.first_content(socket) == Some(node);
        self.contents.retain(|pair| *pair != (socket, node));
        was_first
    }

    /// Whether a node is in a socket that does not give it to a hand.
    pub(crate) fn locks(&self, state: &SessionState, id: NodeId) -> bool {
        let holder = || self.find(state.features.attachments().mounted(id)?.holders.first()?);
        holder().is_some_and(|socket| !socket.class().is_enabled())
    }

    fn find(&self, holder: &Holder) -> Option<&SocketHandle> {
        let node = holder
            .frame()
            .filter(|_| holder.mount.kind == HolderKind::Socket)?;
        self.in_scene
            .iter()
            .find(|socket| socket.instance_id_unchecked() == node.instance_id())
    }

    /// Returns the nearest socket that takes a node from this player's hand.
    fn nearest(&self, state: &SessionState, id: NodeId, occasion: Occasion) -> Option<Gd<Node3D>> {
        state.features.attachments().shown(id).filter(|held| {
            held.partner.is_none()
                && held
                    .hand_of(state.connection.me())
                    .is_some_and(|hand| !hand.is_pulled())
        })?;
        let is_left = |socket: &SocketHandle| {
            occasion == Occasion::Approach
                && self
                    .leaving
                    .iter()
                    .any(|(node, left)| *node == id && left.is_same(socket))
        };
        let near = self
            .in_scene
            .iter()
            .filter(|socket| !is_left(socket))
            .filter_map(|socket| {
                Some((
                    distance_within_reach(state, socket, id, occasion)?,
                    socket.node().clone().cast(),
                ))
            });
        near.filter(|(_, socket)| takes(state, socket, id))
            .min_by(|one, other| one.0.total_cmp(&other.0))
            .map(|(_, socket)| socket)
    }
}

fn distance_within_reach(
    state: &SessionState,
    socket: &SocketHandle,
    id: NodeId,
    occasion: Occasion,
) -> Option<f32> {
    let reach = socket.class().reach(occasion)?;
    let distance = socket
        .node()
        .clone()
        .cast::<Node3D>()
        .get_global_position()
        .distance_to(holders::root(state, id)?.get_global_position());
    (distance <= reach).then_some(distance)
}

/// Returns the node in a socket.
pub(crate) fn content(state: &SessionState, socket: &Gd<Node3D>) -> Option<NodeId> {
    state
        .features
        .attachments()
        .content_of(&holders::reference(state, socket)?)
}

/// Whether a socket is empty, passes a node through its filter, and may be filled by this player.
pub(crate) fn takes(state: &SessionState, socket: &Gd<Node3D>, id: NodeId) -> bool {
    let is_open = |holder: ParentRef| {
        holders::wearer(state, &holder)
            .is_none_or(|wearer| wearer == state.connection.me() || state.may_write(holder.anchor))
    };
    holders::root(state, id).is_some_and(|root| holders::is_socket_for(socket, &root))
        && attach::check(state, id, &target(socket)).is_ok_and(|mount| is_open(mount.holder))
        && content(state, socket).is_none_or(|content| state.yields_seat(content))
}

pub(crate) fn target(socket: &Gd<Node3D>) -> Target {
    Target {
        holder: socket.clone(),
        kind: HolderKind::Socket,
        offset: Pose::default(),
        coupling: Coupling::Rigid,
    }
}

/// Moves a node from this player's hand into a socket, if one takes it. Runs scripts.
pub(crate) fn offer(
    session: &SessionHandle,
    sockets: &Shared<Sockets>,
    id: NodeId,
    occasion: Occasion,
) -> bool {
    let socket = session.with(|state| sockets.borrow().nearest(state, id, occasion));
    socket
        .is_some_and(|socket| attach::to_node(session, id, &target(&socket), Caller::Addon).is_ok())
}

/// Fills the sockets that held nodes have reached, and those whose first content is new.
pub(crate) fn run(session: &SessionHandle, sockets: &Shared<Sockets>) {
    announce_overdue(sockets);
    if sockets.borrow().in_scene.is_empty() {
        return;
    }
    session.with(|state| {
        sockets.with(|sockets| {
            sockets.leaving.retain(|(id, socket)| {
                distance_within_reach(state, socket, *id, Occasion::Approach).is_some()
            })
        })
    });
    let mut last = None;
    while let Some(id) = session.with(|state| state.features.attachments().next(last)) {
        offer(session, sockets, id, Occasion::Approach);
        last = Some(id);
    }
    fill_initially(session, sockets);
}

fn fill_initially(session: &SessionHandle, sockets: &Shared<Sockets>) {
    // The implicit session creates the nodes, which counts only in the same frame.
    if session.with(|state| state.connection.is_idle())
        && sockets
            .borrow()
            .in_scene
            .iter()
            .any(|socket| socket.class().initial_content().is_some())
    {
        session.ensure();
    }
    let is_connecting =
        session.with(|state| !state.connection.is_idle() && !state.connection.is_joined());
    if !is_connecting
        && session.with(|state| state.features.attachments().just_bound().next().is_none())
    {
        return;
    }
    let filled: Vec<_> = sockets
        .borrow()
        .in_scene
        .iter()
        .filter_map(|socket| {
            let content = socket.class().initial_content()?.instance_id();
            let id = session.with(|state| {
                state.directory.id_of(content).filter(|id| {
                    // Until the session has answered, the request is provisional.
                    let is_new = is_connecting
                        && state.features.attachments().get(*id).is_none()
                        && state
                            .scene
                            .get(*id)
                            .is_some_and(|node| node.binding().is_none() && node.is_attachable());
                    (is_new || state.features.attachments().is_created(*id))
                        && state.features.attachments().shown(*id).is_none()
                })
            })?;
            Some((socket.clone(), id))
        })
        .collect();
    for (socket, id) in filled
        .into_iter()
        .filter(|(socket, _)| socket.is_instance_valid())
    {
        let node = socket.node().clone().cast();
        if session.with(|state| content(state, &node).is_none())
            && let Err(fault) = attach::to_node(session, id, &target(&node), Caller::Addon)
        {
            report::error(&socket, &format!("initial_content: {fault}"));
        }
    }
}

fn announce_overdue(sockets: &Shared<Sockets>) {
    for pair @ (socket, content) in sockets.with(|sockets| std::mem::take(&mut sockets.overdue)) {
        match Gd::<Node>::try_from_instance_id(socket) {
            Ok(mut socket) if socket.is_inside_tree() => {
                _ = socket.emit_signal(
                    "removed",
                    vslice![Gd::<Node3D>::try_from_instance_id(content).ok()],
                )
            }
            Ok(_) => sockets.with(|sockets| sockets.overdue.push(pair)),
            Err(_) => {}
        }
    }
}

/// Emits `removed` for the socket that a node has left.
pub(crate) fn announce_removal(sockets: &Shared<Sockets>, change: &HolderChange) {
    let Some(holder) = change.removed().next() else {
        return;
    };
    let Some(id) = holder
        .node
        .as_ref()
        .map(|node| node.instance_id_unchecked())
    else {
        return;
    };
    if !sockets.with(|sockets| sockets.remove(id, change.root.instance_id_unchecked())) {
        return;
    }
    let Some(socket) = sockets.borrow().find(holder).cloned() else {
        sockets.with(|sockets| {
            sockets
                .overdue
                .push((id, change.root.instance_id_unchecked()))
        });
        return;
    };
    sockets.with(|sockets| sockets.leaving.push((change.id, socket.clone())));
    socket.emit(
        "removed",
        vslice![change.root.is_instance_valid().then(|| change.root.clone())],
    );
    let next = sockets.borrow().first_content(id);
    if let Some(Ok(next)) = next.map(Gd::<Node3D>::try_from_instance_id)
        && socket.is_instance_valid()
    {
        socket.emit("inserted", vslice![next]);
    }
}

/// Emits `inserted` for the socket that a node has entered.
pub(crate) fn announce_insertion(sockets: &Shared<Sockets>, change: &HolderChange) {
    announce_overdue(sockets);
    let Some(socket) = change
        .added()
        .next()
        .and_then(|holder| sockets.borrow().find(holder).cloned())
        .filter(|_| change.root.is_instance_valid())
    else {
        return;
    };
    let is_first = sockets
        .borrow()
        .first_content(socket.instance_id())
        .is_none();
    sockets.with(|sockets| {
        sockets
            .contents
            .push((socket.instance_id(), change.root.instance_id()))
    });
    if is_first {
        socket.emit("inserted", vslice![change.root]);
    }
}
