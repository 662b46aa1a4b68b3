//! A scripted client, which asserts that it receives each commit once and in order.

use bytes::Bytes;
use synced_protocol::{
    control::{self, FirstFrame},
    id::{ClientSeq, LogIndex, NodeId, PlayerId},
    intent::Outcome,
    link::{CloseCode, ConnectionId},
    live::Datagram,
    message::{
        ClientMessage, Hello, JoinKey, Leader, LiveEntry, LivePose, Refusal, Resume, ResumeToken,
        ServerMessage, Welcome,
    },
    mutation::{Rejection, Transaction},
    push::{Ack, ValueName, ValueReceiver},
    update::{Cause, Update},
};
use synced_world::{Effect, SnapshotReader, World};

use super::{TestSession, messages};

#[derive(Debug, Default, Clone)]
pub struct Client {
    key: u128,
    token: Option<ResumeToken>,
    pub welcome: Option<Welcome>,
    pub refused: Option<Refusal>,
    pub closed: Option<CloseCode>,
    /// All datagrams but acknowledgements.
    pub datagrams: Vec<Bytes>,
    pub acks: Vec<Ack>,
    /// Commits received one by one since the connection was established.
    pub commits: Vec<Update>,
    pub effects: Vec<Effect>,
    pub rejected: Vec<(ClientSeq, LogIndex, Rejection)>,
    pub live: Vec<LiveEntry>,
    pub poses: Vec<LivePose>,
    pub snapshot_frames: usize,
    /// Leader updates received.
    pub leader_updates: Vec<Leader>,
    pub rooms: Vec<synced_protocol::room::RoomInfo>,
    parts: Vec<synced_protocol::message::SnapshotPart>,
    world: Option<World>,
    received_first_frame: bool,
    pub last_seq: ClientSeq,
}

impl Client {
    pub fn new(key: u64) -> Self {
        Self {
            key: key.into(),
            ..Self::default()
        }
    }

    pub fn world(&self) -> &World {
        self.world.as_ref().expect("the snapshot is complete")
    }

    /// The values in all datagrams. They are in full, because this client never acknowledges.
    pub fn values(&self) -> Vec<LiveEntry> {
        let mut entries = Vec::new();
        for bytes in &self.datagrams {
            let Ok(Datagram::Values(values)) = Datagram::decode(bytes) else {
                continue;
            };
            let read =
                ValueReceiver::default().receive(values.sent_at, &values, |update, value| {
                    let (ValueName { node, property, .. }, stamp) = (update.name, update.stamp);
                    entries.push(LiveEntry {
                        node,
                        property,
                        stamp,
                        value,
                    });
                    true
                });
            read.unwrap();
        }
        entries
    }

    pub fn has_world(&self) -> bool {
        self.world.is_some()
    }

    pub fn welcome(&self) -> &Welcome {
        self.welcome.as_ref().expect("the client was welcomed")
    }

    pub fn player(&self) -> PlayerId {
        self.welcome().player
    }

    pub fn hello(&self, name: &str) -> Hello {
        Hello {
            key: JoinKey(self.key.to_le_bytes()),
            ..messages::hello(name)
        }
    }

    pub fn resume_hello(&self) -> Hello {
        let cursor = self
            .world
            .as_ref()
            .map_or(LogIndex(u64::MAX), World::log_index);
        Hello {
            resume: self.token.map(|token| Resume { token, cursor }),
            ..self.hello("again")
        }
    }

    /// Makes the client continue on a connection whose first frame was already received.
    pub const fn set_received_first_frame(&mut self) {
        self.received_first_frame = true;
    }

    /// Makes the client reconnect without a world.
    pub fn forget_world(&mut self) {
        self.world = None;
    }

    /// Returns the state that a client keeps when it reconnects.
    pub fn reconnected(self) -> Self {
        Self {
            key: self.key,
            token: self.token,
            world: self.world,
            last_seq: self.last_seq,
            ..Self::default()
        }
    }

    /// Returns the state that a client keeps when it expects another welcome on the same
    /// connection.
    pub fn on_same_connection(self) -> Self {
        Self {
            received_first_frame: self.received_first_frame,
            ..self.reconnected()
        }
    }

    pub fn on_frame(&mut self, frame: &[u8]) {
        let message = if !std::mem::replace(&mut self.received_first_frame, true) {
            match control::decode_first(frame).unwrap() {
                FirstFrame::Compatible(message) => message,
                FirstFrame::Incompatible(version) => panic!("version {version}"),
            }
        } else {
            control::decode(frame).unwrap()
        };
        self.on_message(message);
    }

    fn on_message(&mut self, message: ServerMessage) {
        match message {
            ServerMessage::Welcome(welcome) => {
                assert!(self.welcome.is_none());
                self.last_seq = self.last_seq.max(welcome.last_seq);
                if !welcome.resumed {
                    self.world = None;
                }
                self.token = Some(welcome.token);
                self.welcome = Some(welcome);
            }
            ServerMessage::Refused(refusal) => self.refused = Some(refusal),
            ServerMessage::Snapshot(mut part) => {
                assert!(!self.has_world(), "the client did not need a snapshot");
                self.snapshot_frames += 1;
                self.live.append(&mut part.live);
                self.poses.append(&mut part.poses);
                let last = part.last;
                self.parts.push(part);
                if last {
                    self.read_snapshot();
                }
            }
            ServerMessage::Digest { digest, .. } => {
                assert_eq!(self.world.as_ref().map(World::digest), Some(digest))
            }
            ServerMessage::SketchRequest(_) | ServerMessage::Patch(_) => {
                panic!("no world was offered")
            }
            ServerMessage::Update(update) => self.on_update(update),
            ServerMessage::Rejected {
                seq,
                log_index,
                reason,
            } => self.rejected.push((seq, log_index, reason)),
            ServerMessage::Maintenance(_) => panic!("no maintenance was announced"),
            ServerMessage::Reported { .. } => panic!("no player was reported"),
            ServerMessage::Rooms(rooms) => self.rooms = rooms,
            // A corrupted id can be that of a player's data.
            ServerMessage::Outcome {
                outcome: Outcome::Aborted(_),
                ..
            } => {}
            ServerMessage::Decided { .. } | ServerMessage::Outcome { .. } => {
                panic!("these clients have only one room")
            }
            ServerMessage::Leader(leader) => self.leader_updates.push(leader),
        }
    }

    fn read_snapshot(&mut self) {
        let mut reader = SnapshotReader::default();
        for part in self.parts.drain(..) {
            reader.add(part).unwrap();
        }
        let world = reader.finish().unwrap();
        assert_eq!(world.log_index(), self.welcome().log_index);
        self.world = Some(world);
    }

    fn on_update(&mut self, update: Update) {
        let world = self.world.as_mut().expect("updates follow the snapshot");
        let may_repeat =
            update.cause == Cause::Range || self.commits.last().is_some_and(|last| !last.is_last);
        assert!(
            update.log_index > world.log_index()
                || may_repeat && update.log_index == world.log_index(),
            "{update:?}"
        );
        world.begin_update(update.log_index);
        for change in &update.changes {
            assert_eq!(
                world.apply_change(change, &mut self.effects),
                Ok(()),
                "{update:?}"
            );
        }
        self.commits.push(update);
    }
}

/// Messages from clients.
impl TestSession {
    /// Sends a proposal, and returns its sequence number.
    pub fn propose(&mut self, id: ConnectionId, transaction: impl Into<Transaction>) -> ClientSeq {
        let client = self.client_mut(id);
        client.last_seq = client.last_seq.next();
        let seq = client.last_seq;
        self.propose_as(id, seq, transaction);
        seq
    }

    pub fn propose_as(
        &mut self,
        id: ConnectionId,
        seq: ClientSeq,
        transaction: impl Into<Transaction>,
    ) {
        let transaction = transaction.into();
        self.send(id, &ClientMessage::Propose { seq, transaction });
    }

    /// Spawns a node that the client owns, and returns its id.
    pub fn spawn(&mut self, id: ConnectionId, counter: u32) -> NodeId {
        let player = self.client(id).player();
        let spawn = messages::instance(player, counter);
        let node = spawn.node;
        self.propose(id, synced_protocol::mutation::Mutation::Spawn(spawn));
        node
    }

    pub fn player(&self, id: ConnectionId) -> PlayerId {
        self.client(id).player()
    }

    pub fn world_of(&self, id: ConnectionId) -> &World {
        self.client(id).world()
    }
}
