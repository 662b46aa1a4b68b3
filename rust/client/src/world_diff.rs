//! The difference between two worlds as events, for a snapshot after a reconnection.

use synced_protocol::{id::NodeId, message::PlayerEntry, mutation::Origin, whereabouts::SceneKey};
use synced_world::{Effect, LiveData, Node, World, push_differences};

use crate::event::SessionEvent;

/// Emits the events that turn `old` into `new`, in an order that is valid at every step: new
/// players first and leaving players last, parents before children, and children reparented before
/// their old parents are despawned.
pub(crate) fn emit_diff(old: &World, new: &World, mut emit: impl FnMut(SessionEvent)) {
    // An id is only reused for a different node after a server restarts without its state. In that
    // case everything is respawned.
    if new.nodes().any(|node| {
        old.node(node.id())
            .is_some_and(|before| !same_node(before, node))
    }) {
        diff(old, &World::new(), &mut emit);
        diff(&World::new(), new, &mut emit);
    } else {
        diff(old, new, &mut emit);
    }
}

fn diff(old: &World, new: &World, emit: &mut impl FnMut(SessionEvent)) {
    for (id, player) in new.players() {
        let entry = player.entry(id);
        match old.player(id).map(|before| before.entry(id)) {
            Some(before) if before == entry => {}
            Some(before)
                if PlayerEntry {
                    team: entry.team,
                    is_muted: entry.is_muted,
                    presence: entry.presence,
                    whereabouts: entry.whereabouts.clone(),
                    ..before.clone()
                } == entry =>
            {
                let PlayerEntry {
                    player,
                    team,
                    is_muted,
                    presence,
                    ..
                } = entry;
                if before.whereabouts != entry.whereabouts {
                    let to = entry.whereabouts.unwrap_or_default();
                    emit(SessionEvent::WhereaboutsChanged(player, to));
                }
                if before.team != team {
                    emit(SessionEvent::TeamChanged { player, team });
                }
                if before.presence != presence {
                    emit(SessionEvent::PresenceChanged(player, presence));
                }
                if before.is_muted != is_muted {
                    emit(SessionEvent::MutedChanged { player, is_muted });
                }
            }
            Some(before) if entry.identity.is_some() && before.identity == entry.identity => {
                emit(SessionEvent::PlayerReturned(entry))
            }
            _ => emit(SessionEvent::PlayerJoined(entry)),
        }
    }
    if old.host() != new.host() {
        emit(SessionEvent::HostChanged(new.host()));
    }
    let closed = old
        .levels()
        .filter(|(level, _)| new.level(*level).is_none());
    let changed = new
        .levels()
        .filter(|(level, entry)| old.level(*level) != Some(*entry));
    for (level, _) in closed.chain(changed) {
        emit(SessionEvent::LevelChanged(level, new.level(level)));
    }
    let returned = returned(old, new);
    if old.is_hosted() && returned.iter().any(|node| !has_new_round(*node, old, new)) {
        // The host has reset the world.
        let nodes = vec![NodeId::ROOT];
        emit(SessionEvent::SceneEnded { nodes });
        diff_nodes(&World::new(), new, emit);
    } else {
        if !returned.is_empty() {
            emit(SessionEvent::SceneEnded { nodes: returned });
        }
        diff_nodes(old, new, emit);
    }
    for (id, _) in old.players() {
        if new.player(id).is_none() {
            emit(SessionEvent::PlayerLeft(id));
        }
    }
}

/// Returns the authored nodes whose tombstones were cleared, so that they can be spawned again.
fn returned(old: &World, new: &World) -> Vec<NodeId> {
    let despawned = old.despawned();
    despawned.filter(|node| !new.is_despawned(*node)).collect()
}

/// Whether the end of a round explains that a despawned node is back.
fn has_new_round(node: NodeId, old: &World, new: &World) -> bool {
    let level = old
        .tombstone(node)
        .map_or(SceneKey::NONE, |tombstone| tombstone.level);
    let [before, now] = [old, new].map(|world| world.level(level).map(|entry| entry.round));
    level != SceneKey::NONE && (now.is_none() || before != now)
}

fn diff_nodes(old: &World, new: &World, emit: &mut impl FnMut(SessionEvent)) {
    let mut effects = Vec::new();
    for_each_top_down(new, |node| match old.node(node.id()) {
        None => {
            // The level may have a taken node again, whose instance must stay with the level.
            let again = node.origin().taken_from().and_then(|id| new.node(id));
            if let Some(again) = again.filter(|again| !again.round().is_vacant())
                && old.node(again.id()).is_some()
            {
                emit(SessionEvent::RoundChanged(again.id(), again.round()));
            }
            emit(SessionEvent::Spawned(Box::new(node.into())));
        }
        Some(before) => {
            push_differences(before, node, LiveData::KeptIfSameShape, &mut effects);
            effects
                .drain(..)
                .filter_map(|effect| event_of(new, &effect))
                .for_each(&mut *emit);
        }
    });
    for node in topmost_removed(old, new) {
        // A snapshot does not tell why a node is missing. If it has no tombstone, it has left the
        // view if it can do so. Otherwise an authored node belongs to a scene that has ended.
        let is_authored = old
            .node(node)
            .is_some_and(|node| node.origin() == Origin::Authored);
        let can_leave = old.lineage(node).any(|ancestor| {
            !ancestor.visibility().is_public || ancestor.visibility().radius().is_some()
        });
        emit(match (new.is_despawned(node), can_leave, is_authored) {
            (false, true, _) => SessionEvent::Left { node },
            (false, false, true) => SessionEvent::SceneEnded { nodes: vec![node] },
            _ => SessionEvent::Despawned { node },
        });
    }
}

/// Returns the event for an effect that `world` reflects. Effects that need more than the state
/// have none.
pub(crate) fn event_of(world: &World, effect: &Effect) -> Option<SessionEvent> {
    let entry = |player| Some(world.player(player)?.entry(player));
    Some(match *effect {
        Effect::Reparented { node } => SessionEvent::Reparented {
            node,
            parent: Box::new(world.node(node)?.parent().clone()),
        },
        Effect::PropertySet { node, property } => {
            let set = world.node(node)?.property(property)?;
            SessionEvent::PropertySet {
                node,
                property,
                value: set.value().clone(),
                version: set.version(),
            }
        }
        Effect::Reshaped { node } => SessionEvent::Reshaped(Box::new(world.node(node)?.into())),
        Effect::OwnerChanged {
            node,
            from,
            to,
            is_gift,
        } => SessionEvent::OwnerChanged {
            node,
            from,
            to,
            is_gift,
        },
        Effect::ConsentChanged { node, is_gift, .. } => {
            SessionEvent::ConsentChanged { node, is_gift }
        }
        Effect::SimulatorChanged { node, to } => SessionEvent::SimulatorChanged { node, to },
        Effect::AudienceChanged { node } => SessionEvent::AudienceChanged {
            node,
            audience: Box::new(world.node(node)?.audience()?.clone()),
        },
        Effect::AttachmentChanged { node } => SessionEvent::AttachmentChanged(
            node,
            world.node(node)?.attachment().cloned().map(Box::new),
        ),
        Effect::Located { node } => SessionEvent::Located {
            node,
            location: world.node(node)?.location(),
        },
        Effect::TeamChanged { player } => SessionEvent::TeamChanged {
            player,
            team: world.player(player)?.team(),
        },
        Effect::MutedChanged { player } => SessionEvent::MutedChanged {
            player,
            is_muted: world.player(player)?.is_muted(),
        },
        Effect::PresenceChanged { player } => {
            SessionEvent::PresenceChanged(player, world.player(player)?.presence())
        }
        Effect::WhereaboutsChanged { player } => {
            SessionEvent::WhereaboutsChanged(player, entry(player)?.whereabouts?)
        }
        Effect::PlayerJoined { player } => SessionEvent::PlayerJoined(entry(player)?),
        Effect::PlayerReturned { player } => SessionEvent::PlayerReturned(entry(player)?),
        Effect::LevelChanged { level, .. } => SessionEvent::LevelChanged(level, world.level(level)),
        Effect::RoundChanged { node } => {
            SessionEvent::RoundChanged(node, world.node(node)?.round())
        }
        Effect::ToucherChanged { node } => {
            SessionEvent::ToucherChanged(node, world.node(node)?.last_toucher())
        }
        Effect::HostChanged { to } => SessionEvent::HostChanged(to),
        Effect::PlayerLeft { player } => SessionEvent::PlayerLeft(player),
        Effect::Spawned { .. }
        | Effect::Despawned { .. }
        | Effect::Detached { .. }
        | Effect::Called { .. }
        | Effect::Contacted { .. }
        | Effect::SceneEnded => return None,
    })
}

/// Returns the removed nodes whose parents were not removed.
fn topmost_removed<'a>(old: &'a World, new: &'a World) -> impl Iterator<Item = NodeId> + 'a {
    let gone = |id: NodeId| old.node(id).is_some() && new.node(id).is_none();
    let topmost = old
        .nodes()
        .filter(move |node| gone(node.id()) && !gone(node.parent().anchor));
    topmost.map(Node::id)
}

fn for_each_top_down<'a>(world: &'a World, mut each: impl FnMut(&'a Node)) {
    let mut stack = vec![NodeId::ROOT];
    while let Some(id) = stack.pop() {
        if let Some(node) = world.node(id) {
            each(node);
        }
        stack.extend(world.children(id));
    }
}

/// Whether two nodes with the same id agree in all immutable fields.
fn same_node(a: &Node, b: &Node) -> bool {
    a.origin().is_like(b.origin()) && a.name() == b.name()
}
