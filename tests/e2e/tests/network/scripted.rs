//! A headless player that records all events. It uses the same session and transport as a game.

use std::{
    collections::BTreeMap,
    thread,
    time::{Duration, Instant},
};

use synced_client::{
    NetworkSession, Session, SessionChannel, SessionConfig,
    event::{EndReason, SessionEvent},
    session_channel,
};
use synced_harness::{
    Failure, Outcome,
    server::{ServerOptions, SyncedServer},
};
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId, PropertyId},
    input::InputFrame,
    message::Game,
    mutation::{Access, Lane, Mutation, Policy, PropertySpec, Rejection, Spawn},
    value::Value,
};
use synced_testbed::builders::scene_instance;
use synced_transport::{ClientEndpoint, ClientEndpointConfig, Waker, clock};

const GAME_NAME: &str = "Network tests";
const GAME_VERSION: &str = "1";
/// Longer than any step takes.
const WAIT_TIME_MAX: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(2);

/// The options of a server for these players' game.
pub(crate) fn server() -> ServerOptions {
    ServerOptions::new(GAME_NAME, GAME_VERSION)
}

/// The players' game.
pub(crate) fn game() -> Game {
    Game {
        name: GAME_NAME.to_owned(),
        version: GAME_VERSION.to_owned(),
    }
}

/// A player, and all events that it received.
pub(crate) struct ScriptedPlayer {
    channel: SessionChannel,
    network: synced_transport::DriverHandle<NetworkSession>,
    pub(crate) seen: ReceivedEvents,
    spawned: u32,
}

/// A summary of the events received so far.
#[derive(Debug, Default)]
pub(crate) struct ReceivedEvents {
    pub(crate) player: Option<PlayerId>,
    pub(crate) nodes: usize,
    /// The confirmed values of each property, in order, beginning with the snapshot's.
    pub(crate) values: BTreeMap<(NodeId, PropertyId), Vec<Value>>,
    pub(crate) live_values: usize,
    pub(crate) samples: usize,
    pub(crate) confirmed: Vec<ClientSeq>,
    pub(crate) rejected: Vec<(ClientSeq, Rejection)>,
    pub(crate) losses: usize,
    pub(crate) end: Option<EndReason>,
}

impl ScriptedPlayer {
    /// Joins a server, and waits for the snapshot.
    pub(crate) fn join(server: &SyncedServer, name: &str) -> Outcome<Self> {
        let address = server
            .url()
            .parse()
            .map_err(|error| Failure::new(format!("{}: {error}", server.url())))?;
        let mut config = ClientEndpointConfig::new(address);
        config.segmentation_offload = false;
        let waker = Waker::new();
        let wake = waker.clone();
        let (channel, logic) = session_channel(
            Session::new(SessionConfig::new(game(), name), crate::key_of(name), 1),
            move || wake.wake(),
        );
        let endpoint = ClientEndpoint::new(config).map_err(failure)?;
        let network = endpoint.spawn(logic, waker).map_err(failure)?;
        let mut player = Self {
            channel,
            network,
            seen: ReceivedEvents::default(),
            spawned: 0,
        };
        player.until("joined", |seen| seen.player.is_some())?;
        Ok(player)
    }

    /// Spawns a node that anyone may write, and returns its id.
    pub(crate) fn spawn(&mut self, properties: Vec<(Lane, Value)>) -> NodeId {
        self.spawned += 1;
        let owner = self.seen.player.unwrap_or(PlayerId::SERVER);
        let node = NodeId::spawned(owner, self.spawned);
        let spec = |(index, (lane, value))| PropertySpec {
            path: format!("property_{index}"),
            lane,
            value,
        };
        self.propose(Mutation::Spawn(Spawn {
            name: format!("Node{}", node.0),
            policy: Policy {
                write: Access::Anyone,
                ..Policy::default()
            },
            properties: properties.into_iter().enumerate().map(spec).collect(),
            ..scene_instance(node, owner)
        }));
        node
    }

    /// Writes a confirmed property.
    pub(crate) fn set(&mut self, node: NodeId, property: PropertyId, value: Value) -> ClientSeq {
        self.propose(Mutation::SetProperties {
            node,
            properties: vec![(property, value)],
        })
    }

    /// Streams a live property.
    pub(crate) fn set_live(&mut self, node: NodeId, property: PropertyId, value: Value) {
        self.channel.set_live(node, property, clock::now(), value);
    }

    /// Streams samples of a controller.
    pub(crate) fn attach_tracker(&mut self, node: NodeId, samples: rtrb::Consumer<InputFrame>) {
        self.channel
            .attach_tracker(node, synced_client::TrackerFeed::new(samples));
    }

    /// Flushes changes and reads events, as a game does once per frame.
    pub(crate) fn frame(&mut self) {
        self.channel.flush();
        while let Some(event) = self.channel.next_event() {
            self.seen.take(event);
        }
    }

    /// Runs frames until a condition holds.
    pub(crate) fn until(
        &mut self,
        what: &str,
        is_reached: impl Fn(&ReceivedEvents) -> bool,
    ) -> Outcome {
        let deadline = Instant::now() + WAIT_TIME_MAX;
        loop {
            self.frame();
            if is_reached(&self.seen) {
                return Ok(());
            }
            if self.seen.end.is_some() || Instant::now() > deadline {
                return Err(Failure::new(format!(
                    "timed out waiting until a player was {what}: {:?}",
                    self.seen.end
                )));
            }
            thread::sleep(POLL);
        }
    }

    /// Leaves, and waits for the end of the session.
    pub(crate) fn leave(mut self) -> Outcome<ReceivedEvents> {
        self.channel.leave();
        self.until("gone", |seen| seen.end == Some(EndReason::Left))?;
        self.network.join().map_err(failure)?;
        Ok(self.seen)
    }

    fn propose(&mut self, mutation: Mutation) -> ClientSeq {
        self.channel.propose(mutation)
    }
}

impl ReceivedEvents {
    /// The count of a property's confirmed values.
    pub(crate) fn count(&self, node: NodeId, property: PropertyId) -> usize {
        self.values.get(&(node, property)).map_or(0, Vec::len)
    }

    fn take(&mut self, event: SessionEvent) {
        match event {
            SessionEvent::Joined(joined) => self.player = Some(joined.player),
            SessionEvent::Reconnecting { .. } => self.losses += 1,
            SessionEvent::Ended(reason) => self.end = Some(reason),
            SessionEvent::Spawned(spawned) => {
                self.nodes += 1;
                for (index, spec) in (0..).zip(spawned.spawn.properties) {
                    self.values
                        .entry((spawned.spawn.node, PropertyId(index)))
                        .or_default()
                        .push(spec.value);
                }
            }
            SessionEvent::PropertySet {
                node,
                property,
                value,
                ..
            } => self.values.entry((node, property)).or_default().push(value),
            SessionEvent::CommitEnd(end) => self.confirmed.extend(end.own),
            SessionEvent::Rejected { seq, reason } => self.rejected.push((seq, reason)),
            SessionEvent::LiveValue { .. } => self.live_values += 1,
            SessionEvent::Input { .. } => self.samples += 1,
            _ => {}
        }
    }
}

pub(crate) fn failure(error: impl std::fmt::Display) -> Failure {
    Failure::new(error.to_string())
}
