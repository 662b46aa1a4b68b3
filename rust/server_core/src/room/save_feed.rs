//! Tells a hosting game what only its server knows of the world, and what a save must not lack.
//!
//! The game saves its client's replica, which has neither dormant values nor the names of levels.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::mpsc::{self, Receiver, Sender},
};

use synced_protocol::{
    id::{LogIndex, NodeId},
    replica::DormantNode,
    scene_file::LevelName,
};
use synced_world::{Effect, Node, ReplicaMismatch, World};

#[derive(Debug)]
enum Change {
    /// A node without values has lost them.
    Dormant(DormantNode),
    LevelNames(Vec<LevelName>),
}

/// The server's end.
#[derive(Debug)]
pub(super) struct SaveFeed {
    sender: Sender<(LogIndex, Change)>,
    /// The nodes that the game knows dormant values of.
    nodes: BTreeSet<NodeId>,
    level_names: Vec<LevelName>,
}

impl SaveFeed {
    pub(super) fn new(world: &World) -> (Self, SaveSupplement) {
        let (sender, changes) = mpsc::channel();
        let mut feed = Self {
            sender,
            nodes: BTreeSet::new(),
            level_names: Vec::new(),
        };
        feed.on_replaced(world);
        let supplement = SaveSupplement {
            changes,
            later: None,
            dormant: BTreeMap::new(),
            level_names: Vec::new(),
        };
        (feed, supplement)
    }

    pub(super) fn on_replaced(&mut self, world: &World) {
        let known = self.nodes.iter().copied();
        let nodes = BTreeSet::from_iter(known.chain(world.dormant_nodes().map(Node::id)));
        self.send(nodes, world);
    }

    /// Must run before the game's client can learn of the commit.
    pub(super) fn on_committed(&mut self, effects: &[Effect], world: &World) {
        let nodes = effects.iter().filter_map(|effect| match *effect {
            Effect::Spawned { node } | Effect::Reshaped { node } | Effect::Despawned { node } => {
                Some(node)
            }
            _ => None,
        });
        self.send(nodes, world);
    }

    fn send(&mut self, nodes: impl IntoIterator<Item = NodeId>, world: &World) {
        // The game may have ended the session.
        let send = |change| _ = self.sender.send((world.log_index(), change));
        for node in nodes {
            let values = world.node(node).map_or(&[][..], Node::dormant).to_vec();
            if !values.is_empty() {
                self.nodes.insert(node);
            } else if !self.nodes.remove(&node) {
                continue;
            }
            send(Change::Dormant(DormantNode { node, values }));
        }
        if self.level_names != world.level_names() {
            self.level_names = world.level_names().to_vec();
            send(Change::LevelNames(self.level_names.clone()));
        }
    }
}

/// Completes the replicas that a hosting game saves.
#[derive(Debug)]
pub struct SaveSupplement {
    changes: Receiver<(LogIndex, Change)>,
    /// The first change that the last replica did not include.
    later: Option<(LogIndex, Change)>,
    dormant: BTreeMap<NodeId, DormantNode>,
    level_names: Vec<LevelName>,
}

impl SaveSupplement {
    /// Adds the dormant values and the names of levels, as the server had them at the replica's log
    /// index. That index must not be lower than in the previous call.
    ///
    /// # Errors
    /// Returns a [`ReplicaMismatch`] if the replica is not the host's.
    pub fn complete(&mut self, replica: &mut World) -> Result<(), ReplicaMismatch> {
        while let Some((index, change)) = self.later.take().or_else(|| self.changes.try_recv().ok())
        {
            match change {
                _ if index > replica.log_index() => {
                    self.later = Some((index, change));
                    break;
                }
                Change::Dormant(kept) if kept.values.is_empty() => {
                    self.dormant.remove(&kept.node);
                }
                Change::Dormant(kept) => _ = self.dormant.insert(kept.node, kept),
                Change::LevelNames(names) => self.level_names = names,
            }
        }
        replica.restore_level_names(self.level_names.clone());
        replica.restore_dormant(self.dormant.values().cloned())
    }
}
