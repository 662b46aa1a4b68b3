//! SyncedNode's client and transport without an engine. The server is `synced serve`.

use std::{collections::BTreeMap, sync::Arc, thread, time::Duration};

use synced_client::{SessionConfig, clock, event::SessionEvent};
use synced_harness::{
    Failure, Outcome,
    bot::{Bot, address, spawn::spawn_own},
    clock::Nanos,
    folder,
    meter::CpuTime,
    relay::Relay,
    server::{ServerOptions, SyncedServer},
};
use synced_protocol::{
    id::{NodeId, PropertyId},
    mutation::{Lane, Mutation, PropertySpec, Transaction},
    value::Value,
};
use synced_transport::{ClientThread, NetworkConditions};

use super::{
    message,
    session::{PoseClient, RelaySession},
};
use crate::moving_objects::MovingObjects;

const GAME: (&str, &str) = ("peers", "1");
const POSE: PropertyId = PropertyId(0);
const NODES_PER_TRANSACTION: usize = 32;

pub(super) fn start(work: MovingObjects) -> Outcome<RelaySession> {
    let options = ServerOptions::new(GAME.0, GAME.1);
    let server = SyncedServer::start(&folder::fresh("measure-headless")?, &options)?;
    let relay = Relay::start(server.address(), NetworkConditions::default(), 1)?;
    let mut mover = Bot::join(&server.url(), config("mover"))?;
    let nodes = Arc::new(spawn_objects(&mut mover, work.objects)?);
    let thread = ClientThread::start().map_err(|error| Failure::new(error.to_string()))?;
    let clients = (0..work.clients).map(|number| {
        // Only the first client is measured.
        let by = if number == 0 {
            relay.address()
        } else {
            server.address()
        };
        let config = config(&format!("client{number}"));
        let player = Bot::start_in(&thread, &address(&server.url_by(by))?, config)?.joined()?;
        let nodes = nodes.clone();
        Ok(Box::new(Client { player, nodes }) as Box<dyn PoseClient>)
    });
    let clients = clients.collect::<Outcome<_>>()?;
    // Wait out the initial burst of clock synchronization.
    thread::sleep(Duration::from_micros(clock::BURST.0));
    Ok(RelaySession {
        mover: Box::new(Client {
            player: mover,
            nodes,
        }),
        clients,
        relay,
        server_cpu: Box::new(move || CpuTime::of_process(server.process_id())),
    })
}

fn config(name: &str) -> SessionConfig {
    Bot::config(GAME.0, GAME.1, name)
}

/// Spawns a node for each object, and waits until all are confirmed. Returns each node's object
/// number.
fn spawn_objects(mover: &mut Bot, objects: u32) -> Outcome<BTreeMap<NodeId, u32>> {
    let first = NodeId::spawned(mover.player(), 1);
    let nodes: BTreeMap<_, _> = (first.0..).map(NodeId).zip(0..objects).collect();
    let spawns: Vec<_> = nodes
        .keys()
        .map(|node| {
            let pose = PropertySpec {
                path: ".:pose".to_owned(),
                lane: Lane::Live,
                value: Value::PackedByteArray(message::pose().to_vec()),
            };
            Mutation::Spawn(spawn_own(*node, mover.player(), "Peers", vec![pose]))
        })
        .collect();
    for steps in spawns.chunks(NODES_PER_TRANSACTION) {
        mover.propose(Transaction {
            guards: Vec::new(),
            steps: steps.to_vec(),
        });
    }
    mover.settle()?;
    Ok(nodes)
}

struct Client {
    player: Bot,
    /// Each node's object number.
    nodes: Arc<BTreeMap<NodeId, u32>>,
}

impl PoseClient for Client {
    fn send(&mut self, _objects: u32) -> Outcome {
        for node in self.nodes.keys() {
            let value = Value::PackedByteArray(message::pose().to_vec());
            self.player.set_live(*node, POSE, value);
        }
        self.player.flush();
        Ok(())
    }

    fn receive(&mut self, received: &mut dyn FnMut(u32, Nanos)) -> Outcome {
        while let Some(event) = self.player.next_event()? {
            match event {
                SessionEvent::LiveValue {
                    node,
                    value: Value::PackedByteArray(pose),
                    ..
                } => {
                    if let (Some(object), Some(sent)) =
                        (self.nodes.get(&node), message::sent_at(&pose))
                    {
                        received(*object, sent);
                    }
                }
                SessionEvent::Reconnecting { reason, .. } => {
                    return Err(Failure::new(format!("a connection was lost: {reason:?}")));
                }
                _ => {}
            }
        }
        Ok(())
    }
}
