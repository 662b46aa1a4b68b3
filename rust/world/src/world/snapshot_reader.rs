//! Builds a world from the parts of a snapshot.

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    message::{JoinKeyHash, NetworkHash, NodeEntry, PlayerEntry, SnapshotPart, Tombstone},
    mutation::Rejection,
    versions::Format,
};

use crate::{effect::ApplyOutcome, world::World};

impl World {
    /// Builds a world from a snapshot. Ignores the live values and input batches in the snapshot.
    ///
    /// # Errors
    /// Returns [`SnapshotError::Incomplete`] if the last part is missing, or another
    /// [`SnapshotError`] if a part is invalid.
    pub fn from_snapshot(
        parts: impl IntoIterator<Item = SnapshotPart>,
    ) -> Result<Self, SnapshotError> {
        let mut reader = SnapshotReader::default();
        for part in parts {
            reader.add(part)?;
        }
        reader.finish()
    }

    pub(super) fn add_tombstone(&mut self, tombstone: Tombstone) -> Result<(), Rejection> {
        let node = tombstone.node;
        if !node.is_derived() || node.is_part() {
            return Err(Rejection::ForeignId(node));
        }
        let tree = &mut self.tree;
        tree.check_unused(node)?;
        tree.check_capacity()?;
        tree.add_tombstone(tombstone, NetworkHash::UNKNOWN);
        tree.commit();
        Ok(())
    }
}

/// Builds a world part by part.
#[derive(Debug, Default)]
pub struct SnapshotReader {
    world: World,
    log_index: Option<LogIndex>,
    complete: bool,
}

impl SnapshotReader {
    /// Adds the next part and returns whether it was the last.
    ///
    /// # Errors
    /// Returns a [`SnapshotError`] if the part is out of order or invalid. The reader must then be
    /// discarded.
    pub fn add(&mut self, part: SnapshotPart) -> Result<bool, SnapshotError> {
        let log_index = *self.log_index.get_or_insert(part.log_index);
        if self.complete || part.log_index != log_index {
            return Err(SnapshotError::OutOfOrder);
        }
        self.world.tree.follow_loosest_rules();
        for player in &part.players {
            self.add_player(player)?;
        }
        if part.last && part.host != self.world.host {
            let host = self.world.change_host(part.host, &mut Vec::new());
            if host != Ok(ApplyOutcome::Applied) && part.host != PlayerId::SERVER {
                return Err(SnapshotError::Host(part.host));
            }
        }
        for node in part.nodes {
            self.add_node(node)?;
        }
        for node in part.despawned {
            self.add_despawned(node)?;
        }
        for (level, entry) in part.levels {
            self.world
                .put_level(level, Some(entry), &mut Vec::new())
                .map_err(|_| SnapshotError::Level)?;
        }
        self.complete = part.last;
        Ok(self.complete)
    }

    /// Like [`add`](Self::add), but the nodes that are the same in `base` take no further memory.
    ///
    /// # Errors
    /// See [`add`](Self::add).
    pub fn add_sharing(&mut self, part: SnapshotPart, base: &World) -> Result<bool, SnapshotError> {
        let nodes: Vec<_> = part.nodes.iter().map(|entry| entry.spawn.node).collect();
        let is_last = self.add(part)?;
        for id in nodes {
            self.world.tree.share_node(id, &base.tree);
        }
        Ok(is_last)
    }

    /// Returns the completed world.
    ///
    /// # Errors
    /// Returns [`SnapshotError::Incomplete`] if the last part has not been added.
    pub fn finish(mut self) -> Result<World, SnapshotError> {
        let log_index = self.log_index.filter(|_| self.complete);
        self.world.log_index = log_index.ok_or(SnapshotError::Incomplete)?;
        self.world.tree.follow_rules_of(Format::NEWEST);
        Ok(self.world)
    }

    fn add_player(&mut self, entry: &PlayerEntry) -> Result<(), SnapshotError> {
        match self
            .world
            .join(entry, JoinKeyHash::default(), None, &mut Vec::new())
        {
            Ok(ApplyOutcome::Applied) => Ok(()),
            Ok(ApplyOutcome::Duplicate) | Err(_) => Err(SnapshotError::Player(entry.player)),
        }
    }

    fn add_node(&mut self, entry: NodeEntry) -> Result<(), SnapshotError> {
        let node = entry.spawn.node;
        if entry.versions.len() != entry.spawn.properties.len() {
            return Err(SnapshotError::Versions(node));
        }
        self.world
            .insert_entry(entry)
            .map_err(|reason| SnapshotError::Node { node, reason })?;
        self.world.tree.commit();
        Ok(())
    }

    fn add_despawned(&mut self, tombstone: Tombstone) -> Result<(), SnapshotError> {
        let node = tombstone.node;
        self.world
            .add_tombstone(tombstone)
            .map_err(|reason| SnapshotError::Node { node, reason })
    }
}

/// An error in a snapshot received from a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SnapshotError {
    /// A part belongs to a different snapshot, or follows the last part.
    #[error("a snapshot part is out of order or belongs to another snapshot")]
    OutOfOrder,
    /// The last part is missing.
    #[error("the snapshot's last part is missing")]
    Incomplete,
    /// A player appears twice or has an invalid id.
    #[error("{0} has an invalid id or appears twice in the snapshot")]
    Player(PlayerId),
    /// The host is not in the snapshot, or another player runs the server.
    #[error("{0} cannot be the host of the snapshot")]
    Host(PlayerId),
    /// A node's number of versions differs from its number of properties.
    #[error("{0} has different numbers of versions and properties")]
    Versions(NodeId),
    /// A level has an impossible round, or there are too many levels.
    #[error("the snapshot has an invalid level")]
    Level,
    /// The dormant values do not fit the nodes.
    #[error("the nodes have no space for their dormant values")]
    Dormant,
    /// A node is invalid.
    #[error("invalid {node} in the snapshot: {reason}")]
    Node {
        /// The node that could not be added.
        node: NodeId,
        /// The rule that the node breaks.
        reason: Rejection,
    },
}
