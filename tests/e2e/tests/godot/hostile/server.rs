//! A QUIC server that sends the messages that a test supplies.

use std::{
    net::Ipv4Addr,
    sync::mpsc::{self, Receiver, Sender},
    time::{Duration, SystemTime},
};

use bytes::Bytes;
use synced_harness::{Failure, Outcome};
use synced_protocol::update::Update;
use synced_protocol::{
    control,
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId},
    link::{ConnectionId, Event, Logic, Output},
    message::{
        Change, ClientMessage, JoinKeyHash, Leader, LogEntry, NetworkHash, PlayerEntry,
        ResumeToken, ServerMessage, SnapshotPart, Welcome,
    },
    mutation::{Rejection, Transaction},
    sketch::{Epsilon, Occasion},
    time::Micros,
    versions::Release,
};
use synced_transport::{DriverHandle, ServerEndpoint, ServerEndpointConfig, ServerIdentity, Waker};
use synced_world::{ApplyOutcome, World};

/// The id of the game under attack.
pub(super) const VICTIM: PlayerId = PlayerId(1);
const HELLO_TIME_MAX: Duration = Duration::from_secs(60);

/// A server with one connection. It keeps a world, to know which commits the game will accept.
pub(super) struct HostileServer {
    url: String,
    driver: DriverHandle<Pipe>,
    waker: Waker,
    outputs: Sender<Output>,
    frames: Receiver<(ConnectionId, Bytes)>,
    connection: ConnectionId,
    world: World,
    log_index: LogIndex,
    last_spawn_counter: u32,
}

/// Passes frames between the test's thread and the transport.
struct Pipe {
    outputs: Receiver<Output>,
    frames: Sender<(ConnectionId, Bytes)>,
}

impl HostileServer {
    pub(super) fn start() -> Outcome<Self> {
        let identity = ServerIdentity::self_signed().map_err(failure)?;
        let config = ServerEndpointConfig::new((Ipv4Addr::LOCALHOST, 0).into(), identity);
        let endpoint = ServerEndpoint::bind(config).map_err(failure)?;
        let url = format!("synced://{}", endpoint.local_addr());
        let ((outputs, output_receiver), (frame_sender, frames)) =
            (mpsc::channel(), mpsc::channel());
        let pipe = Pipe {
            outputs: output_receiver,
            frames: frame_sender,
        };
        let waker = Waker::new();
        Ok(Self {
            url,
            driver: endpoint.spawn(pipe, waker.clone()).map_err(failure)?,
            waker,
            outputs,
            frames,
            connection: ConnectionId(0),
            world: World::new(),
            log_index: LogIndex::ZERO,
            last_spawn_counter: 0,
        })
    }

    pub(super) fn url(&self) -> String {
        self.url.clone()
    }

    pub(super) const fn world(&self) -> &World {
        &self.world
    }

    /// Waits for the game's hello, and welcomes it.
    pub(super) fn welcome(&mut self) -> Outcome {
        (self.connection, _) = self.frames.recv_timeout(HELLO_TIME_MAX).map_err(failure)?;
        _ = self.apply(joined(VICTIM, false));
        let welcome = ServerMessage::Welcome(Welcome {
            release: Release::OURS,
            last_between_rooms: None,
            has_all_in_range: false,
            player: VICTIM,
            incarnation: 1,
            token: ResumeToken([0; 24]),
            session_time: now(),
            log_index: self.log_index,
            resumed: false,
            last_seq: ClientSeq(0),
            last_spawn_counter: 0,
            global_data_update_interval: Micros::from_secs(1),
            epsilon: Epsilon::DEFAULT,
            is_absent: false,
            leader: Leader::standalone(),
            room: None,
            files: Default::default(),
        });
        self.send_frame(control::encode_first(&welcome).map_err(failure)?)
    }

    /// Returns an empty snapshot part that is not the last one.
    pub(super) fn snapshot_part(&self) -> SnapshotPart {
        SnapshotPart {
            log_index: self.log_index,
            hlc: HlcTimestamp::from_physical(now()),
            ..SnapshotPart::default()
        }
    }

    /// Completes the join with a world that has no nodes.
    pub(super) fn send_snapshot(&self) -> Outcome {
        self.send(&ServerMessage::Snapshot(SnapshotPart {
            players: vec![entry(VICTIM, false)],
            last: true,
            ..self.snapshot_part()
        }))
    }

    /// Fails the game's audit, after which it accepts another snapshot.
    pub(super) fn fail_audit(&self) -> Outcome {
        self.send(&ServerMessage::Digest {
            digest: 1,
            occasion: Occasion::Audit,
        })
    }

    pub(super) fn add_player(&mut self, hosts: bool) -> Outcome<PlayerId> {
        let player = PlayerId(self.world.last_player().0 + 1);
        self.commit(joined(player, hosts))?;
        Ok(player)
    }

    pub(super) fn remove_player(&mut self, player: PlayerId) -> Outcome {
        self.commit(Change::PlayerLeft { player }).map(drop)
    }

    /// An unused id for a node that the player spawns.
    pub(super) const fn next_id(&mut self, player: PlayerId) -> NodeId {
        self.last_spawn_counter += 1;
        NodeId::spawned(player, self.last_spawn_counter)
    }

    /// Commits a transaction on behalf of a player, if the world accepts it.
    pub(super) fn act(&mut self, player: PlayerId, steps: impl Into<Transaction>) -> Outcome<bool> {
        self.commit(Change::Transaction {
            player,
            seq: ClientSeq(self.log_index.0),
            transaction: steps.into(),
        })
    }

    /// Commits or rejects the game's proposals, as an honest server would.
    pub(super) fn decide_proposals(&mut self) -> Outcome {
        while let Ok((_, frame)) = self.frames.try_recv() {
            let Ok(ClientMessage::Propose { seq, transaction }) = control::decode(&frame) else {
                continue;
            };
            let change = Change::Transaction {
                player: VICTIM,
                seq,
                transaction,
            };
            let answer = match self.apply(change) {
                (update, Ok(_)) => ServerMessage::Update(update),
                (Update { log_index, .. }, Err(reason)) => ServerMessage::Rejected {
                    seq,
                    log_index,
                    reason,
                },
            };
            self.send(&answer)?;
        }
        Ok(())
    }

    /// Sends a commit whether or not the world accepts it.
    pub(super) fn commit_unchecked(&mut self, change: Change) -> Outcome {
        let (update, _) = self.apply(change);
        self.send(&ServerMessage::Update(update))
    }

    /// Sends a message, unless it is too long for a frame.
    pub(super) fn send(&self, message: &ServerMessage) -> Outcome {
        control::encode(message).map_or(Ok(()), |bytes| self.send_frame(bytes))
    }

    pub(super) fn send_datagram(&self, bytes: Bytes) -> Outcome {
        let connection = self.connection;
        self.output(Output::Datagram { connection, bytes })
    }

    fn commit(&mut self, change: Change) -> Outcome<bool> {
        let (update, outcome) = self.apply(change);
        let is_applied = outcome == Ok(ApplyOutcome::Applied);
        if is_applied {
            let mut frames = Vec::new();
            control::encode_update(update, |frame| frames.push(frame)).map_err(failure)?;
            frames
                .into_iter()
                .try_for_each(|frame| self.send_frame(frame))?;
        }
        Ok(is_applied)
    }

    fn apply(&mut self, change: Change) -> (Update, Result<ApplyOutcome, Rejection>) {
        self.log_index = self.log_index.next();
        let hlc = HlcTimestamp::from_physical(now());
        let (log_index, entry) = (self.log_index, LogEntry::new(hlc, change));
        let mut effects = Vec::new();
        let outcome = self.world.apply(log_index, &entry, &mut effects);
        match outcome {
            Ok(_) => (self.world.results(entry, &effects), outcome),
            Err(_) => (synced_testbed::literal_update(log_index, entry), outcome),
        }
    }

    fn send_frame(&self, bytes: Bytes) -> Outcome {
        let connection = self.connection;
        self.output(Output::Frame { connection, bytes })
    }

    fn output(&self, output: Output) -> Outcome {
        self.outputs.send(output).map_err(failure)?;
        self.waker.wake();
        Ok(())
    }
}

impl Drop for HostileServer {
    fn drop(&mut self) {
        self.driver.stop();
    }
}

impl Logic for Pipe {
    fn handle(&mut self, _now: Micros, event: Event) {
        if let Event::Frame { connection, bytes } = event {
            // The test may have ended.
            _ = self.frames.send((connection, bytes));
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.outputs.try_recv().ok()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        None
    }

    fn is_finished(&self) -> bool {
        false
    }
}

/// The session time: microseconds since the Unix epoch.
pub(super) fn now() -> Micros {
    let since_epoch = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    Micros(since_epoch.as_micros() as u64)
}

fn entry(player: PlayerId, hosts: bool) -> PlayerEntry {
    PlayerEntry {
        player,
        name: "\u{feff}a\0\nERROR".to_owned(),
        hosts,
        roles: Vec::new(),
        host_rights: false,
        identity: None,
        team: Default::default(),
        returns: 0,
        is_muted: false,
        presence: Default::default(),
        whereabouts: None,
    }
}

fn joined(player: PlayerId, hosts: bool) -> Change {
    Change::PlayerJoined {
        player: entry(player, hosts),
        key_hash: JoinKeyHash::default(),
        network: NetworkHash::UNKNOWN,
        admission: None,
    }
}

fn failure(error: impl std::fmt::Display) -> Failure {
    Failure::new(error.to_string())
}
