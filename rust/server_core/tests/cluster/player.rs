//! A player's client as it should behave: it watches every server, joins at the leader, resumes there at its cursor and repeats
//! undecided proposals. It asserts that it receives each commit once and in order, and never an older world.

use std::collections::BTreeMap;

use bytes::Bytes;
use synced_protocol::{
    control::{self, Message},
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, ServerId, Term},
    link::{CloseCode, CloseReason, ConnectionId},
    live::{Loss, Pong, encode_ping},
    message::{
        ClientMessage, Hello, Leader, LiveEntry, LivePose, Refusal, Resume, ResumeToken,
        SignedToken, SnapshotPart, Welcome,
    },
    mutation::{Mutation, Rejection, Transaction},
    time::Micros,
};
use synced_world::World;

use crate::{
    messages,
    net::{Net, PlayerEvent},
};

/// After this time without an answer another hello is sent.
pub const HELLO_RETRY_INTERVAL: Micros = Micros::from_millis(500);
/// How often missing connections are established.
pub const CONNECT_INTERVAL: Micros = Micros::from_millis(20);

#[derive(Debug, Default)]
pub struct Player {
    pub name: String,
    pub links: BTreeMap<ServerId, PlayerLink>,
    /// The server that serves it.
    pub home: Option<ServerId>,
    pub token: Option<ResumeToken>,
    pub signed_token: String,
    pub id: PlayerId,
    pub world: Option<World>,
    pub last_seq: ClientSeq,
    pub pending: BTreeMap<ClientSeq, Transaction>,
    pub confirmed: BTreeMap<ClientSeq, LogIndex>,
    pub rejected: BTreeMap<ClientSeq, Rejection>,
    /// Every commit received, and when.
    pub commits: Vec<(Micros, LogIndex, HlcTimestamp)>,
    pub live: Vec<LiveEntry>,
    pub poses: Vec<LivePose>,
    pub relayed: Vec<Bytes>,
    pub welcomes: Vec<(ServerId, Welcome)>,
    /// Leader updates received, when and from whom.
    pub leader_updates: Vec<(Micros, ServerId, Leader)>,
    /// Pongs received, when and from whom.
    pub pongs: Vec<(Micros, ServerId, Pong)>,
    pub refused: Option<Refusal>,
    /// Servers that closed its connection, and why.
    pub closed: Vec<(ServerId, CloseCode)>,
    pub parts: Vec<SnapshotPart>,
    pub cursor_override: Option<LogIndex>,
    pub hello_sent_to: Option<ServerId>,
    pub hello_sent_at: Micros,
    pub leader: Option<(Term, ServerId)>,
    /// Whether it stays disconnected.
    pub is_away: bool,
    /// The server that it says hello to, whoever leads.
    pub wants: Option<ServerId>,
    /// Whether it goes to the leader once it has lost that server.
    pub falls_back: bool,
}

#[derive(Debug)]
pub struct PlayerLink {
    pub connection: ConnectionId,
    pub has_answered: bool,
}

impl Player {
    /// Adds a player who starts to connect; returns its index.
    pub fn begin(net: &mut Net, name: &str) -> usize {
        let index = net.players.len();
        net.players.push(Self {
            name: name.to_owned(),
            ..Self::default()
        });
        Self::with(net, index, |player, net| player.connect_to_all(net, index));
        index
    }

    /// Adds a player, and runs until it is served.
    pub fn join(net: &mut Net, name: &str) -> usize {
        let index = Self::begin(net, name);
        net.run_until(Micros::from_millis(300), |net| {
            net.players[index].is_served()
        });
        index
    }

    /// Adds a player who is served by this server, whoever leads.
    pub fn join_at(net: &mut Net, name: &str, server: ServerId) -> usize {
        let index = Self::begin(net, name);
        net.players[index].wants = Some(server);
        net.run_until(Micros::from_millis(300), |net| {
            net.players[index].home == Some(server) && net.players[index].is_served()
        });
        index
    }

    /// Says hello to the server that the player wants.
    pub fn greet(net: &mut Net, index: usize) {
        Self::with(net, index, |player, net| player.say_hello(net));
    }

    pub fn is_served(&self) -> bool {
        self.home.is_some() && self.world.is_some()
    }

    /// Sends a proposal with the next sequence number, and returns that.
    pub fn propose(net: &mut Net, index: usize, transaction: impl Into<Transaction>) -> ClientSeq {
        Self::with(net, index, |player, net| {
            player.last_seq = player.last_seq.next();
            let seq = player.last_seq;
            player.pending.insert(seq, transaction.into());
            player.send_pending(net, seq);
            seq
        })
    }

    /// Spawns an instance of the player's own, and returns its id.
    pub fn spawn(net: &mut Net, index: usize, counter: u32) -> NodeId {
        let spawn = messages::instance(net.players[index].id, counter);
        let node = spawn.node;
        Self::propose(net, index, Mutation::Spawn(spawn));
        node
    }

    pub fn send_message(net: &mut Net, index: usize, to: ServerId, message: &ClientMessage) {
        Self::with(net, index, |player, net| player.send(net, to, message));
    }

    pub fn send_live(net: &mut Net, index: usize, datagram: Vec<u8>) {
        Self::with(net, index, |player, net| {
            let home = player.home.unwrap();
            net.send_datagram(home, player.links[&home].connection, datagram);
        });
    }

    /// Asks a server for session time.
    pub fn ping(net: &mut Net, index: usize, to: ServerId) {
        Self::with(net, index, |player, net| {
            let ping = encode_ping(net.now, Loss::NONE);
            net.send_datagram(to, player.links[&to].connection, ping.to_vec());
        });
    }

    /// Drops all connections until [`Self::reconnect`].
    pub fn disconnect(net: &mut Net, index: usize) {
        Self::with(net, index, |player, net| {
            player.is_away = true;
            player.home = None;
            player.leader = None;
            player.hello_sent_to = None;
            for (server, link) in std::mem::take(&mut player.links) {
                net.lose(server, link.connection);
            }
        });
    }

    /// Ignores all events from now on, after it has left.
    pub fn retire(net: &mut Net, index: usize) {
        let player = &mut net.players[index];
        player.is_away = true;
        player.home = None;
    }

    pub fn reconnect(net: &mut Net, index: usize) {
        net.players[index].is_away = false;
    }

    /// Makes the player claim another cursor; returns the real one.
    pub fn set_cursor(net: &mut Net, index: usize, cursor: LogIndex) -> LogIndex {
        let player = &mut net.players[index];
        player.cursor_override = Some(cursor);
        player.cursor()
    }

    fn cursor(&self) -> LogIndex {
        let world = self.world.as_ref();
        world.map_or(LogIndex(u64::MAX), World::log_index)
    }

    pub fn connect_players(net: &mut Net) {
        for index in 0..net.players.len() {
            Self::with(net, index, |player, net| player.connect_to_all(net, index));
        }
    }

    pub fn on_event(net: &mut Net, index: usize, from: ServerId, event: PlayerEvent) {
        Self::with(net, index, |player, net| match event {
            _ if player.is_away => {}
            PlayerEvent::Frame(frame) => player.on_frame(net, from, &frame),
            PlayerEvent::Datagram(datagram) => player.on_datagram(net, from, datagram),
            PlayerEvent::Closed(reason) => {
                if let CloseReason::ByPeer(code) = reason {
                    player.closed.push((from, code));
                }
                player.on_closed(from);
            }
        });
    }

    fn with<T>(net: &mut Net, index: usize, act: impl FnOnce(&mut Self, &mut Net) -> T) -> T {
        let mut player = std::mem::take(&mut net.players[index]);
        let result = act(&mut player, net);
        net.players[index] = player;
        result
    }

    fn connect_to_all(&mut self, net: &mut Net, index: usize) {
        if self.is_away {
            return;
        }
        for server in net.alive() {
            if !self.links.contains_key(&server)
                && let Some(connection) = net.connect(index, server)
            {
                let link = PlayerLink {
                    connection,
                    has_answered: false,
                };
                self.links.insert(server, link);
                let watch = control::encode_first(&ClientMessage::Watch).unwrap();
                net.send_frame(server, connection, watch);
            }
        }
        if net.now.since(self.hello_sent_at) >= HELLO_RETRY_INTERVAL {
            self.hello_sent_to = None;
            self.say_hello(net);
        }
    }

    /// Sends a hello to the leader, unless one was sent lately.
    pub fn say_hello(&mut self, net: &mut Net) {
        if self.falls_back && self.home.is_none() {
            self.wants = None;
        }
        let wanted = self.wants.or(self.leader.map(|(_, leader)| leader));
        let Some(leader) = wanted.filter(|wanted| self.home != Some(*wanted)) else {
            return;
        };
        if self.hello_sent_to == Some(leader) || !self.links.contains_key(&leader) {
            return;
        }
        self.home = None;
        self.hello_sent_to = Some(leader);
        self.hello_sent_at = net.now;
        let resume = self.token.map(|token| Resume {
            token,
            cursor: self.cursor_override.unwrap_or(self.cursor()),
        });
        let hello = Hello {
            resume,
            token: SignedToken(self.signed_token.clone()),
            ..messages::hello(&self.name)
        };
        self.send(net, leader, &ClientMessage::Hello(hello));
    }

    fn send(&mut self, net: &mut Net, to: ServerId, message: &impl Message) {
        if let Some(link) = self.links.get(&to) {
            let frame = control::encode(message).unwrap();
            net.send_frame(to, link.connection, frame);
        }
    }

    pub fn send_pending(&mut self, net: &mut Net, seq: ClientSeq) {
        if let (Some(home), Some(transaction)) = (self.home, self.pending.get(&seq)) {
            let transaction = transaction.clone();
            self.send(net, home, &ClientMessage::Propose { seq, transaction });
        }
    }
}
