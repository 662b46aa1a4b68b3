//! Makes one replica equal to another by sending only the items in which they differ.

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    limits::{MAX_TREE_DEPTH, PART_BYTES},
    memory::frame_weight,
    message::JoinKeyHash,
    mutation::Rejection,
    sketch::{Correction, Item, Slot},
    whereabouts::{SceneKey, Whereabouts},
};

use crate::{
    node::Node,
    spawn::check_id,
    world::{SnapshotError, World},
};

/// An upper bound on the size of a player with all roles, in bytes.
const PLAYER_BYTES: usize = 1_024 + Whereabouts::BYTES_MAX;
/// The corresponding bound for the ids and tags of a correction.
const ITEM_BYTES: usize = 32;

impl World {
    /// Returns the corrections for a replica that differs in `items`, which must be in ascending
    /// order. They are split into parts that each fit into a frame, and there is at least one part.
    /// An item that this world lacks is answered by its removal, so a view reveals nothing else.
    #[must_use]
    pub fn corrections(&self, items: &[Item]) -> Vec<Vec<Correction>> {
        let is_covered = |item: &Item| {
            item.slot.property().is_some()
                && items
                    .binary_search(&Item {
                        slot: Slot::HEADER,
                        ..*item
                    })
                    .is_ok()
        };
        let mut all: Vec<_> = items
            .iter()
            .filter(|item| !is_covered(item))
            .filter_map(|item| self.correction(*item))
            .collect();
        // Removals make room, and a node may take the place of its tombstone.
        all.sort_by_key(|(correction, _)| !matches!(correction, Correction::Remove(_)));
        let (mut parts, mut part, mut part_bytes) = (Vec::new(), Vec::new(), 0);
        for (correction, bytes) in all {
            if part_bytes + bytes > PART_BYTES / 2 && !part.is_empty() {
                parts.push(std::mem::take(&mut part));
                part_bytes = 0;
            }
            part_bytes += bytes;
            part.push(correction);
        }
        parts.push(part);
        parts
    }

    /// Returns a correction with an upper bound on its size in a frame.
    fn correction(&self, item: Item) -> Option<(Correction, usize)> {
        let node = NodeId(item.id);
        let found = match item.slot {
            Slot::HEADER => self.node(node).map(|node| {
                (
                    Correction::Node(Box::new(node.entry())),
                    frame_weight(node.bytes(), node.memory_bytes()),
                )
            }),
            Slot::TOMBSTONE => self
                .tombstone(node)
                .map(|tombstone| (Correction::Tombstone(tombstone), ITEM_BYTES)),
            Slot::LEVEL => self
                .level(SceneKey(item.id))
                .map(|entry| (Correction::Level(SceneKey(item.id), entry), ITEM_BYTES)),
            Slot::PLAYER => {
                let id = PlayerId(item.id.try_into().ok()?);
                self.player(id)
                    .map(|player| (Correction::Player(Box::new(player.entry(id))), PLAYER_BYTES))
            }
            slot => {
                let property = slot.property()?;
                let stored = self.node(node)?.property(property)?;
                Some((
                    Correction::Value {
                        node,
                        property,
                        version: stored.version(),
                        value: stored.value().clone(),
                    },
                    ITEM_BYTES + stored.value().frame_weight(),
                ))
            }
        };
        found.or(Some((Correction::Remove(item), ITEM_BYTES)))
    }

    /// Returns the items that `other` lacks or has with another content.
    #[must_use]
    pub fn items_missing_from(&self, other: &Self) -> Vec<Item> {
        let mut items = Vec::new();
        for node in self.nodes() {
            match other.node(node.id()) {
                Some(theirs) if theirs.hash() == node.hash() => {}
                Some(theirs) => items.extend(
                    node.items()
                        .filter(|own| theirs.items().all(|item| item != *own))
                        .map(|(item, _)| item),
                ),
                None => items.push(Item {
                    id: node.id().0,
                    slot: Slot::HEADER,
                }),
            }
        }
        let tombstones = self.despawned().filter(|id| !other.is_despawned(*id));
        items.extend(tombstones.map(|id| Item {
            id: id.0,
            slot: Slot::TOMBSTONE,
        }));
        let levels = self
            .levels()
            .filter(|(level, own)| other.level(*level) != Some(*own));
        items.extend(levels.map(|(level, _)| Item {
            id: level.0,
            slot: Slot::LEVEL,
        }));
        let players = self.players().filter(|(id, own)| {
            other
                .player(*id)
                .is_none_or(|theirs| theirs.hash(*id) != own.hash(*id))
        });
        items.extend(players.map(|(id, _)| Item {
            id: id.0.into(),
            slot: Slot::PLAYER,
        }));
        items
    }

    /// Describes an item for a log: the path of its node, and the name of its property.
    #[must_use]
    pub fn describe(&self, item: Item) -> String {
        if item.slot == Slot::LEVEL {
            return format!("level {:016x}", item.id);
        }
        let Some(node) = self
            .node(NodeId(item.id))
            .filter(|_| item.slot != Slot::PLAYER)
        else {
            return if item.slot == Slot::PLAYER {
                format!("player {}", item.id)
            } else {
                NodeId(item.id).to_string()
            };
        };
        let mut names: Vec<_> = self
            .lineage(node.id())
            .flat_map(|ancestor| [ancestor.name(), &ancestor.parent().path])
            .filter(|name| !name.is_empty())
            .collect();
        names.reverse();
        let property = item.slot.property().and_then(|id| node.property(id));
        let suffix = property
            .map(|property| format!(" ({})", property.path()))
            .unwrap_or_default();
        // Players choose these names, which must not forge a line of the log.
        format!("/root/{}{suffix}", names.join("/"))
            .escape_debug()
            .collect()
    }
}

/// Applies a patch to a copy of a world, part by part.
#[derive(Debug)]
pub struct PatchReader {
    world: World,
}

impl PatchReader {
    /// Begins with the world that was sketched. The copy shares its nodes.
    #[must_use]
    pub fn new(base: &World) -> Self {
        let mut world = base.clone();
        world.tree.limit_touched(None);
        world.forget_dormant();
        // A value may exceed its creator's quota as of now, although it did not when it was set.
        world.tree.set_waives_quotas(true);
        Self { world }
    }

    /// Applies a correction.
    ///
    /// # Errors
    /// Returns a [`SnapshotError`] if the correction is invalid or exceeds a limit. The reader must
    /// then be discarded.
    pub fn add(&mut self, correction: Correction) -> Result<(), SnapshotError> {
        let world = &mut self.world;
        let (node, result) = match correction {
            Correction::Remove(item) => {
                self.remove(item);
                return Ok(());
            }
            Correction::Player(entry) => {
                self.remove(Item {
                    id: entry.player.0.into(),
                    slot: Slot::PLAYER,
                });
                let joined = self
                    .world
                    .join(&entry, JoinKeyHash::default(), None, &mut Vec::new());
                return joined
                    .map(drop)
                    .map_err(|_| SnapshotError::Player(entry.player));
            }
            Correction::Node(entry) if entry.versions.len() != entry.spawn.properties.len() => {
                return Err(SnapshotError::Versions(entry.spawn.node));
            }
            Correction::Node(entry) => {
                let id = entry.spawn.node;
                world.tree.remove(id);
                let node = check_id(&entry.spawn)
                    .and_then(|()| world.tree.check_unused(id))
                    .and_then(|()| Node::from_entry(*entry, world.tree.scratch()));
                (id, node.and_then(|node| world.tree.insert(node)))
            }
            Correction::Value {
                node,
                property,
                version,
                value,
            } => {
                let stored = world.node(node).and_then(|node| node.property(property));
                let is_invalid = stored.is_some_and(|property| !property.lane().can_hold(&value));
                (
                    node,
                    if is_invalid {
                        Err(Rejection::InvalidBodyValue(node))
                    } else {
                        world.tree.set_property(node, property, &value, version)
                    },
                )
            }
            Correction::Tombstone(tombstone) => (tombstone.node, world.add_tombstone(tombstone)),
            Correction::Level(level, entry) => {
                return world
                    .put_level(level, Some(entry), &mut Vec::new())
                    .map_err(|_| SnapshotError::Level);
            }
        };
        world.tree.commit();
        result.map_err(|reason| SnapshotError::Node { node, reason })
    }

    /// Returns the patched world, which is that of this log index and has this host.
    ///
    /// # Errors
    /// Returns a [`SnapshotError`] if the tree is invalid, or a node or the host role belongs to a
    /// missing player.
    pub fn finish(self, log_index: LogIndex, host: PlayerId) -> Result<World, SnapshotError> {
        let mut world = self.world;
        world.tree.set_waives_quotas(false);
        world
            .check_player(host)
            .map_err(|_| SnapshotError::Host(host))?;
        world.set_host(host, &mut Vec::new());
        world.log_index = log_index;
        for node in world.nodes() {
            // The top of a cycle is never reached.
            let top = world
                .lineage(node.id())
                .take(MAX_TREE_DEPTH + 1)
                .last()
                .map_or(NodeId::ROOT, |top| top.parent().anchor);
            let checked = if top == NodeId::ROOT {
                world
                    .check_player(node.owner())
                    .and(world.check_player(node.simulator().player))
            } else {
                Err(Rejection::NodeMissing(top))
            };
            checked.map_err(|reason| SnapshotError::Node {
                node: node.id(),
                reason,
            })?;
        }
        Ok(world)
    }

    fn remove(&mut self, item: Item) {
        let world = &mut self.world;
        match (item.slot, item.id.try_into().map(PlayerId)) {
            (Slot::HEADER, _) => world.tree.remove(NodeId(item.id)),
            (Slot::TOMBSTONE, _) => _ = world.tree.clear_tombstone(NodeId(item.id)),
            (Slot::LEVEL, _) => world.set_level(SceneKey(item.id), None, &mut Vec::new()),
            (Slot::PLAYER, Ok(id)) => {
                if let Some(player) = world.players.remove(&id) {
                    world.players_digest = world.players_digest.wrapping_sub(player.hash(id));
                }
            }
            _ => {}
        }
        world.tree.commit();
    }
}
