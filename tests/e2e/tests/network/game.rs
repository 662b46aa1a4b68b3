//! The game of these tests: its server, its bots and their nodes.

use std::{path::Path, time::Duration};

use synced_client::SessionConfig;
use synced_harness::{
    Outcome,
    attack::Target,
    bot::{Bot, address},
    server::{ServerOptions, SyncedServer},
    workload::{
        Workload,
        counters::{CounterWrites, Counters},
    },
};
use synced_protocol::{
    id::NodeId,
    message::Game,
    mutation::{Access, Lane, Mutation, Policy, Spawn},
    room::RoomRequest,
    value::Value,
};
use synced_testbed::builders::{property, scene_instance};
use synced_transport::{ClientEndpointConfig, cluster::AUTHORITY_FILE};

const NAME: &str = "Network tests";
const VERSION: &str = "1";
const BYSTANDERS: CounterWrites = CounterWrites {
    writers: 2,
    // The writes exceed the transport's buffers for a client that never reads.
    padding_bytes: 8_000,
    interval: Duration::from_millis(8),
};
/// Fewer writes of the two bystanders would prove little.
const BYSTANDER_WRITES_MIN: u64 = 500;

pub(crate) fn server() -> ServerOptions {
    ServerOptions::new(NAME, VERSION)
}

pub(crate) fn game() -> Game {
    Game {
        name: NAME.to_owned(),
        version: VERSION.to_owned(),
    }
}

/// Describes a server that was started in `folder`.
pub(crate) fn target(server: &SyncedServer, folder: &Path) -> Target {
    Target {
        server: server.address(),
        certificate: folder.join("server").join(AUTHORITY_FILE),
        game: game(),
    }
}

/// Joins with a bot that fails if it loses its connection. A capture sees each of its packets.
pub(crate) fn join(server: &SyncedServer, name: &str) -> Outcome<Bot> {
    join_room(server, name, RoomRequest::Default)
}

/// Like [`join`], for any room.
pub(crate) fn join_room(server: &SyncedServer, name: &str, room: RoomRequest) -> Outcome<Bot> {
    let mut endpoint = ClientEndpointConfig::new(address(&server.url())?);
    endpoint.segmentation_offload = false;
    let mut config = SessionConfig::new(game(), name);
    config.retry.reconnect = false;
    config.room = room;
    Bot::start_with(endpoint, None, config)?.joined()
}

/// Queues the spawn of a node that anyone may write.
pub(crate) fn spawn(bot: &mut Bot, properties: Vec<(Lane, Value)>) -> NodeId {
    let node = bot.new_node();
    let spec = |(index, (lane, value))| property(&format!("property_{index}"), lane, value);
    bot.queue(Mutation::Spawn(Spawn {
        name: format!("Node{}", node.0),
        policy: Policy {
            write: Access::Anyone,
            ..Policy::default()
        },
        properties: properties.into_iter().enumerate().map(spec).collect(),
        ..scene_instance(node, bot.player())
    }));
    node
}

/// Starts two bots that write their own counters, and watch each other's.
pub(crate) fn start_bystanders(server: &SyncedServer) -> Outcome<Workload<Counters>> {
    Counters::start(vec![join(server, "Ann")?, join(server, "Ben")?], BYSTANDERS)
}

/// Checks that every write was confirmed, and that both bots saw it once and in order.
pub(crate) fn assert_undisturbed(bystanders: Workload<Counters>) -> Outcome {
    bystanders.wait_for_more(BYSTANDER_WRITES_MIN.saturating_sub(bystanders.confirmed()))?;
    bystanders.end().map(drop)
}
