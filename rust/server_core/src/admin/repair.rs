//! The operator repairs what players have ruined: what was despawned of the scenes may come back, and what a player has spawned is removed.

use std::collections::{BTreeSet, VecDeque};

use serde_json::{Value, json};
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    message::{Change, NetworkHash},
    mutation::{Mutation, Origin},
    time::Micros,
};
use synced_world::Player;

use crate::{node_path, removal::Who, server::Server};

/// So many nodes are ended by one log entry, which stays below the limit of its size.
const NODES_PER_ENTRY: usize = 2_048;
/// So many players are remembered after they have left.
const FORMER_PLAYERS_MAX: usize = 2_048;

/// The players who joined last, whether they are still there or not.
#[derive(Debug, Default)]
pub(crate) struct RecentPlayers(VecDeque<(PlayerId, Player)>);

impl RecentPlayers {
    pub(crate) fn joined(&mut self, id: PlayerId, player: &Player) {
        if self.0.len() == FORMER_PLAYERS_MAX {
            self.0.pop_front();
        }
        self.0.push_back((id, player.clone()));
    }
}

impl Server {
    /// Lets despawned nodes of the scenes come back: all of them, or those at and below a path. Returns how many.
    ///
    /// # Errors
    /// When none is away.
    pub(crate) fn respawn(&mut self, now: Micros, below: Option<&str>) -> Result<Value, String> {
        let despawned = match below {
            None => self.world.despawned().collect(),
            Some(path) => self.despawned_below(path),
        };
        if despawned.is_empty() {
            let away = self.world.count_despawned();
            let all = format!("{away} nodes of the scenes are away");
            return Err(match below {
                None => "nothing of the scenes is away".to_owned(),
                Some(path) if self.rules.scenes.is_some() => {
                    format!("nothing that was despawned is known at or below {path:?}; {all}")
                }
                Some(path) => format!(
                    "no despawned node is at {path:?}; {all}. Without --scene-rules this server does not know what is below a path"
                ),
            });
        }
        Ok(self.end_nodes(now, &despawned))
    }

    /// Removes what players have spawned, who may have left. Returns how many nodes.
    ///
    /// # Errors
    /// When there is nothing, or what the operator has to do instead.
    pub(crate) fn despawn_of(&mut self, now: Micros, who: &Who) -> Result<Value, String> {
        let players: BTreeSet<PlayerId> = match who {
            Who::Player(number) => [PlayerId(*number)].into(),
            _ => self.find(who, self.recent_players())?.into_iter().collect(),
        };
        let network = match who {
            Who::Address(address) => self.sessions.network_hash(*address),
            _ => NetworkHash::UNKNOWN,
        };
        let by_network: BTreeSet<NodeId> = if network == NetworkHash::UNKNOWN {
            BTreeSet::new()
        } else {
            let all = self.world.creators(NodeId::ROOT, usize::MAX).into_iter();
            let own = all.filter(|(_, creator)| *creator == network);
            own.map(|(node, _)| node).collect()
        };
        let spawned = self.world.nodes().filter(|node| {
            let id = node.id();
            let by_player = id.spawner().is_some_and(|player| players.contains(&player));
            matches!(node.origin(), Origin::Scene { .. }) && (by_player || by_network.contains(&id))
        });
        let spawned: Vec<_> = spawned.map(synced_world::Node::id).collect();
        if spawned.is_empty() {
            return Err(format!("nothing is there that {who} has spawned"));
        }
        Ok(self.end_nodes(now, &spawned))
    }

    /// Those who are there, and those who joined last and have left since.
    fn recent_players(&self) -> impl Iterator<Item = (PlayerId, &Player)> {
        let former = self
            .recent_players
            .0
            .iter()
            .map(|(id, player)| (*id, player));
        let former = former.filter(|(id, _)| self.world.player(*id).is_none());
        self.world.players().chain(former)
    }

    fn despawned_below(&self, path: &str) -> Vec<NodeId> {
        let path = node_path::below_root(path);
        // A server without the scenes' rules only knows the ids.
        let exact = [path.to_owned(), format!("{path}/SyncedNode")];
        let exact = exact.map(|path| NodeId::derived(NodeId::ROOT, &path));
        let scenes = self.rules.scenes.iter();
        let declared = scenes.flat_map(|scenes| scenes.nodes_below(path));
        let nodes: BTreeSet<_> = exact.into_iter().chain(declared).collect();
        let away = nodes.into_iter();
        away.filter(|node| self.world.is_despawned(*node)).collect()
    }

    fn end_nodes(&mut self, now: Micros, nodes: &[NodeId]) -> Value {
        tracing::info!(nodes = nodes.len(), "the operator repairs the world");
        for nodes in nodes.chunks(NODES_PER_ENTRY) {
            let nodes = nodes.to_vec();
            let change = Change::Transaction {
                player: PlayerId::SERVER,
                seq: ClientSeq::default(),
                transaction: Mutation::EndScene { nodes }.into(),
            };
            self.append(now, change);
        }
        json!({ "nodes": nodes.len() })
    }
}
