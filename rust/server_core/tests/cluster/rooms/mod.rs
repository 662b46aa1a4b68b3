//! Many rooms in one cluster.

mod absence;
mod bans;
mod faults;
mod game_servers;
mod health;
mod joining;
mod lifecycle;
mod placement;
mod player_data;
mod recovery;
mod releases;
mod reports;
mod room_bans;
mod stored_data;
mod transactions;
mod wrong_clocks;

use serde_json::Value as Json;
use synced_client::{SessionConfig, event::EndReason};
use synced_protocol::{
    id::{NodeId, ServerId},
    message::Refusal,
    room::{Password, RoomCode, RoomOptions, RoomRequest},
    time::Micros,
    value::Value,
};

use crate::{
    messages::{CONFIRMED, give, set},
    net::{Net, client_config},
};

const SECOND: Micros = Micros::from_secs(1);

/// Starts a cluster whose players connect from localhost, which has no limits on attempts.
fn cluster(servers: u16, configure: impl FnOnce(&mut Net)) -> Net {
    let mut net = Net::stopped(servers, |_| Default::default());
    net.are_players_local = true;
    configure(&mut net);
    net.start_all();
    net.wait_for_leader();
    net.run(Micros::from_millis(300));
    net
}

fn in_room(name: &str, room: RoomRequest) -> SessionConfig {
    SessionConfig {
        room,
        ..client_config(name)
    }
}

fn by_code(code: RoomCode) -> RoomRequest {
    RoomRequest::Code {
        code,
        password: Password::default(),
    }
}

fn create(options: RoomOptions) -> RoomRequest {
    RoomRequest::Create(Box::new(options))
}

fn replicas(replicas: u8) -> RoomOptions {
    RoomOptions {
        replicas,
        ..RoomOptions::default()
    }
}

fn persistent() -> RoomOptions {
    RoomOptions {
        is_persistent: true,
        ..RoomOptions::default()
    }
}

impl Net {
    /// Adds a player, and runs until the player is served or refused.
    #[track_caller]
    fn attempt(&mut self, config: SessionConfig) -> usize {
        let alive = self.alive();
        let entry = alive[self.clients().len() % alive.len()];
        let player = self.begin_with(config, Some(entry));
        self.run_until(Micros::from_secs(4), |net| {
            net.client(player).home().is_some() || net.received(player).ended.is_some()
        });
        player
    }

    #[track_caller]
    fn enter(&mut self, name: &str, room: RoomRequest) -> usize {
        let player = self.attempt(in_room(name, room));
        assert_eq!(self.received(player).ended, None);
        player
    }

    #[track_caller]
    fn refusal(&mut self, config: SessionConfig) -> Refusal {
        let player = self.attempt(config);
        match &self.received(player).ended {
            Some(EndReason::Refused(refusal)) => refusal.clone(),
            other => panic!("not refused: {other:?}"),
        }
    }

    fn code(&self, player: usize) -> RoomCode {
        self.client(player).welcome().room.as_ref().unwrap().code
    }

    /// Creates a room with one player, who spawns a cup and sets it to 1.
    #[track_caller]
    fn open_with_cup(&mut self, options: RoomOptions) -> (usize, NodeId) {
        let player = self.enter(&format!("Host {}", self.clients().len()), create(options));
        let cup = self.spawn(player, 1);
        self.paint(player, cup, 1);
        (player, cup)
    }

    /// Sets a cup, and runs until that is confirmed.
    #[track_caller]
    fn paint(&mut self, player: usize, cup: NodeId, number: i64) {
        let seq = self.propose(player, set(cup, CONFIRMED, Value::Int(number)));
        self.run_until(Micros::from_secs(3), |net| {
            net.received(player).confirmed.contains_key(&seq)
        });
    }

    /// Takes a cup whose owner has left.
    fn take(&mut self, player: usize, cup: NodeId) {
        let id = self.client(player).id();
        self.propose(player, give(cup, id));
    }

    fn color(&self, player: usize, cup: NodeId) -> Value {
        let node = self.client(player).world().node(cup).unwrap();
        node.property(CONFIRMED).unwrap().value().clone()
    }

    /// Repeats a request and follows redirects, as the command line does.
    #[track_caller]
    fn operate(&mut self, request: &Json) -> Json {
        let (mut server, end) = (self.alive()[0], self.now() + Micros::from_secs(5));
        loop {
            let answer = self.request(server, &request.to_string());
            let Some(leader) = answer.get("leader") else {
                return answer
                    .get("ok")
                    .unwrap_or_else(|| panic!("{answer}"))
                    .clone();
            };
            assert!(self.now() < end, "{answer}");
            let leader = leader.as_u64().map(|leader| ServerId(leader as u16));
            server = leader
                .filter(|leader| self.is_alive(*leader))
                .unwrap_or(server);
            self.run(Micros::from_millis(5));
        }
    }

    /// Returns the running servers that have a room loaded.
    fn holders(&self, code: RoomCode) -> Vec<ServerId> {
        let holds = |id: &ServerId| self.core(*id).room_world(code).is_some();
        self.alive().into_iter().filter(holds).collect()
    }

    fn room_leader(&self, code: RoomCode) -> Option<ServerId> {
        self.running().find_map(|(id, server, now)| {
            let group = server.core.room_group(code)?;
            server
                .core
                .consensus()
                .holds_lease(group, now)
                .then_some(id)
        })
    }

    /// Whether exactly `count` servers have the world that a player sees.
    fn has_copies(&self, player: usize, count: usize) -> bool {
        let (code, digest) = (self.code(player), self.client(player).world().digest());
        let holders = self.holders(code);
        let is_same = |id: &ServerId| self.core(*id).room_world(code).unwrap().digest() == digest;
        holders.len() == count && holders.iter().all(is_same)
    }

    fn stored_rooms(&self, id: ServerId) -> usize {
        self.core(id).stats().rooms.stored
    }
}
