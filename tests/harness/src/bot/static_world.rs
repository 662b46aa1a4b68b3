//! Static nodes: a world of a given size, built before the players join.

use std::{thread, time::Duration};

use synced_client::SessionConfig;
use synced_protocol::{
    id::{NodeId, PlayerId},
    limits::{MAX_TRANSACTION_STEPS, Sizes},
    message::Game,
    mutation::{
        Access, Lane, Mutation, OnOwnerLeft, ParentRef, Policy, PropertySpec, Spawn, Transfer,
    },
    value::Value,
};
use synced_testbed::builders::steps;
use synced_transport::ServerAddress;

use super::{Bot, spawn::spawn_own};
use crate::Outcome;

/// The maximum encoded size of a node without properties, and of each property.
const NODE_BYTES_MAX: usize = 128;
const PROPERTY_BYTES_MAX: usize = 64;
/// The interval between proposals, which keeps even the largest transactions below a player's rate
/// limit.
const TRANSACTION_INTERVAL: Duration = Duration::from_millis(10);
/// The maximum number of proposals in flight.
const IN_FLIGHT_MAX: usize = 32;

/// The name of the parent of all other nodes.
const NAME: &str = "Resting";

/// The size of a static world.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StaticWorld {
    /// Number of nodes, including the parent of all others.
    pub nodes: usize,
    /// Confirmed properties of each node.
    pub properties: usize,
}

/// A static world in a session.
#[derive(Debug)]
#[must_use]
pub struct BuiltWorld {
    parent: NodeId,
}

impl StaticWorld {
    /// Joins as a player, spawns the nodes, and leaves once they are confirmed. The nodes have no
    /// owner, so they remain.
    ///
    /// # Errors
    /// Fails if the player cannot join, or if a transaction is rejected or times out.
    pub fn build(self, server: &ServerAddress, game: &Game) -> Outcome<BuiltWorld> {
        let mut builder = join(server, game)?;
        let me = builder.player();
        for spawns in self.spawns(me) {
            builder.propose(steps(spawns));
            thread::sleep(TRANSACTION_INTERVAL);
            let has_room = |bot: &Bot| bot.proposals().pending() <= IN_FLIGHT_MAX;
            builder.wait_until("the static nodes", has_room)?;
        }
        builder.settle()?;
        builder.leave()?;
        Ok(BuiltWorld {
            parent: parent_of(me),
        })
    }

    /// Returns the steps of the transactions with which a player builds the world.
    #[must_use]
    pub fn spawns(self, builder: PlayerId) -> Vec<Vec<Mutation>> {
        let counters: Vec<_> = (1..=self.nodes as u32).collect();
        let steps = |counters: &[u32]| {
            counters
                .iter()
                .map(|counter| self.node(builder, *counter))
                .collect()
        };
        counters
            .chunks(self.nodes_per_transaction())
            .map(steps)
            .collect()
    }

    fn nodes_per_transaction(self) -> usize {
        let node = NODE_BYTES_MAX + self.properties * PROPERTY_BYTES_MAX;
        (Sizes::SMALL.mutation.bytes / node).clamp(1, MAX_TRANSACTION_STEPS)
    }

    fn node(self, builder: PlayerId, counter: u32) -> Mutation {
        let node = NodeId::spawned(builder, counter);
        let parent = parent_of(builder);
        let property = |number: usize| PropertySpec {
            path: format!(".:resting_{number}"),
            lane: Lane::Confirmed,
            value: Value::Vector3([counter as f32, number as f32, 0.0]),
        };
        Mutation::Spawn(Spawn {
            owner: PlayerId::SERVER,
            parent: ParentRef {
                anchor: if node == parent { NodeId::ROOT } else { parent },
                path: String::new(),
            },
            policy: Policy {
                write: Access::Anyone,
                call: Access::Anyone,
                transfer: Transfer::WhenFree,
                on_owner_left: OnOwnerLeft::Release,
                players_can_despawn: false,
                sticks: false,
                visibility: Default::default(),
                saved: 0,
            },
            ..spawn_own(
                node,
                builder,
                NAME,
                (0..self.properties).map(property).collect(),
            )
        })
    }
}

impl BuiltWorld {
    /// Despawns the nodes.
    ///
    /// # Errors
    /// Fails like [`StaticWorld::build`].
    pub fn clear(self, server: &ServerAddress, game: &Game) -> Outcome {
        let mut builder = join(server, game)?;
        builder.confirm(Mutation::Despawn { node: self.parent })?;
        builder.leave().map(drop)
    }
}

const fn parent_of(builder: PlayerId) -> NodeId {
    NodeId::spawned(builder, 1)
}

fn join(server: &ServerAddress, game: &Game) -> Outcome<Bot> {
    Bot::start(server, SessionConfig::new(game.clone(), "builder"))?.joined()
}

#[cfg(test)]
mod tests {
    use super::*;
    use synced_protocol::{
        control,
        id::ClientSeq,
        limits::{MAX_NODES, MAX_PROPERTIES},
        message::ClientMessage,
    };

    #[test]
    fn transactions_stay_within_the_limits_for_any_number_of_properties() {
        for (properties, expected) in [(0, 128), (1, 128), (16, 28), (MAX_PROPERTIES, 7)] {
            let world = StaticWorld {
                nodes: MAX_NODES,
                properties,
            };
            let count = world.nodes_per_transaction();
            assert_eq!(count, expected, "{properties} properties");
            let last = MAX_NODES - count + 1..=MAX_NODES;
            let steps = last.map(|counter| world.node(PlayerId(u32::MAX >> 1), counter as u32));
            let proposed = ClientMessage::Propose {
                seq: ClientSeq(u64::MAX),
                transaction: super::steps(steps),
            };
            let bytes = control::encode(&proposed).unwrap().len();
            assert!(bytes <= Sizes::SMALL.mutation.bytes, "{bytes} bytes");
        }
    }
}
