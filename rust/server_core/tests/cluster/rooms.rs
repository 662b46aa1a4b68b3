//! A world of rooms with a cup in each, on five servers with a player at each.

use serde_json::{Value as Json, json};
use synced_protocol::{
    id::{NodeId, ServerId},
    mutation::{Access, Mutation, Transaction},
    shard::SplitReason,
    time::Micros,
    value::Value,
};
use synced_server_core::cluster::{OwnLog, SubtreeStats};

use crate::{
    failover::assert_same_world,
    messages::{self, CONFIRMED, set, steps},
    net::{Net, server},
    player::Player,
};

/// In this time the leader has placed subtrees, and their servers write them.
pub const SETTLED: Micros = Micros::from_millis(1_600);
/// The time between two changes of a player.
const INTERVAL: Micros = Micros::from_millis(4);

pub struct Rooms {
    pub net: Net,
    pub leader: ServerId,
    pub followers: Vec<ServerId>,
    /// `Main/Room0` and so on.
    pub rooms: Vec<NodeId>,
    /// `Main/Room0/Shelf/Cup` and so on.
    pub cups: Vec<NodeId>,
}

/// The player who joined at a server.
pub fn player_at(id: ServerId) -> usize {
    usize::from(id.0) - 1
}

/// Changes these nodes at once.
pub fn paint(nodes: &[NodeId]) -> Transaction {
    steps(
        nodes
            .iter()
            .map(|it| set(*it, CONFIRMED, Value::Int(1)))
            .collect(),
    )
}

impl Rooms {
    /// With rooms that ask for a shard each.
    pub fn own(count: u32) -> Self {
        Self::with(count, true, |_| {})
    }

    pub fn with(count: u32, has_own_shard: bool, configure: impl FnOnce(&mut Net)) -> Self {
        let mut net = Net::stopped(5, |_| Default::default());
        net.cluster.own_log = OwnLog::Automatic;
        net.are_players_local = true;
        configure(&mut net);
        net.start_all();
        let leader = net.wait_for_leader();
        net.run(Micros::from_millis(100));
        for id in (1..=5).map(server) {
            let player = Player::join_at(&mut net, &format!("player of {id}"), id);
            net.players[player].falls_back = true;
        }
        let (mut rooms, mut cups) = (Vec::new(), Vec::new());
        for number in 0..count {
            let [mut room, mut cup] =
                [1, 2].map(|it| messages::instance(net.players[0].id, 2 * number + it));
            (room.parent.path, room.name) = ("Main".to_owned(), format!("Room{number}"));
            room.policy.has_own_shard = has_own_shard;
            (cup.parent.anchor, cup.parent.path) = (room.node, "Shelf".to_owned());
            cup.policy.write = Access::Anyone;
            rooms.push(room.node);
            cups.push(cup.node);
            Player::propose(&mut net, 0, steps([room, cup].map(Mutation::Spawn).into()));
        }
        net.run(SETTLED);
        let followers = net.alive().into_iter().filter(|it| *it != leader).collect();
        Self {
            net,
            leader,
            followers,
            rooms,
            cups,
        }
    }

    /// Asks the leader as an operator.
    pub fn ask(&mut self, request: &Json) -> Json {
        let leader = self.net.wait_for_leader();
        self.net.request(leader, &request.to_string())
    }

    pub fn order(&mut self, request: &Json) {
        let answer = self.ask(request);
        assert!(answer.get("ok").is_some(), "{request}: {answer}");
    }

    pub fn map(&mut self) -> Vec<(String, ServerId, SplitReason)> {
        let all = self.ask(&json!({"do": "subtrees"}))["ok"].take();
        let all: Vec<SubtreeStats> = serde_json::from_value(all).unwrap();
        all.into_iter()
            .map(|it| (it.path, it.server, it.reason))
            .collect()
    }

    /// How many proposals each running server writes meanwhile, if any.
    pub fn written(&mut self, act: impl FnOnce(&mut Self)) -> Vec<(ServerId, u64)> {
        let count = |net: &Net, id| net.stats(id).shard.written;
        let alive = self.net.alive().into_iter();
        let before: Vec<_> = alive.map(|id| (id, count(&self.net, id))).collect();
        act(self);
        let more = before
            .into_iter()
            .map(|(id, before)| (id, count(&self.net, id) - before));
        more.filter(|(_, more)| *more > 0).collect()
    }

    /// The server that writes a change of a room's cup.
    pub fn writer_of(&mut self, room: usize) -> ServerId {
        let written = self.written(|it| {
            it.confirm(&[(0, paint(&[it.cups[room]]))]);
        });
        assert!(matches!(written[..], [(_, 1)]), "{written:?}");
        written[0].0
    }

    /// Players propose at once; returns how long it takes until all is confirmed.
    pub fn confirm(&mut self, proposals: &[(usize, Transaction)]) -> Micros {
        let (net, mut proposed) = (&mut self.net, Vec::new());
        let start = net.now;
        for (player, transaction) in proposals {
            proposed.push((*player, Player::propose(net, *player, transaction.clone())));
        }
        net.run_until(SETTLED, |net| {
            proposed
                .iter()
                .all(|(it, seq)| net.players[*it].confirmed.contains_key(seq))
        });
        net.now.since(start)
    }

    /// Each player changes the cup of the room for its number and the round, again and again. Returns the longest that each had to wait.
    pub fn play(&mut self, time: Micros, room: impl Fn(usize, usize) -> usize) -> [Micros; 5] {
        let mut longest = [Micros::ZERO; 5];
        for round in 0..(time.0 / INTERVAL.0) as usize {
            for (player, longest) in longest.iter_mut().enumerate() {
                Player::propose(
                    &mut self.net,
                    player,
                    paint(&[self.cups[room(player, round)]]),
                );
                self.net.run(Micros(INTERVAL.0 / 5));
                let undecided = self.net.players[player].pending.len() as u64;
                *longest = Micros(undecided * INTERVAL.0).max(*longest);
            }
        }
        longest
    }

    /// Asserts that everything that was proposed is confirmed, in its player's order.
    pub fn assert_all_confirmed(&mut self) {
        self.net.run(SETTLED);
        for player in &self.net.players {
            assert_eq!(player.rejected.first_key_value(), None, "{}", player.name);
            assert_eq!(
                player.confirmed.len() as u64,
                player.last_seq.0,
                "{}",
                player.name
            );
            assert!(player.confirmed.values().is_sorted());
        }
        assert_same_world(&self.net);
    }
}
