//! Releases and rollbacks of the game.

use serde_json::json;
use synced_client::{SessionConfig, event::EndReason};
use synced_protocol::{
    id::{GroupId, NodeId, ServerId},
    message::{Game, Refusal},
    mutation::{Mutation, Rejection},
    room::{RoomOptions, RoomRefusal, RoomRequest},
    time::Micros,
    value::Value,
};
use synced_server_core::copies_of;

use super::{SECOND, by_code, cluster, in_room, persistent};
use crate::{
    game,
    letters::Letters,
    messages::instance,
    net::{Net, server},
    rejections::{HandsOff, hands_off},
};

fn version(version: &str) -> Game {
    Game {
        version: version.to_owned(),
        ..game()
    }
}

fn home() -> RoomRequest {
    RoomRequest::JoinOrCreate(Box::new(RoomOptions {
        name: "home".to_owned(),
        ..persistent()
    }))
}

impl Net {
    /// Restarts servers with these versions, that of the default room first.
    pub(super) fn release_on(&mut self, servers: &[ServerId], versions: &[&str]) {
        self.config.game = version(versions[0]);
        self.config.other_games = versions[1..].iter().copied().map(version).collect();
        servers.iter().for_each(|id| self.kill(*id));
        self.start_all();
        self.run(SECOND);
    }

    pub(super) fn release(&mut self, versions: &[&str]) {
        self.release_on(&self.alive(), versions);
    }

    fn player_of(&self, number: &str, room: RoomRequest) -> SessionConfig {
        let name = format!("Player {}", self.clients().len());
        SessionConfig {
            game: version(number),
            ..in_room(&name, room)
        }
    }

    #[track_caller]
    pub(super) fn enter_as(&mut self, number: &str, room: RoomRequest) -> usize {
        let player = self.attempt(self.player_of(number, room));
        assert_eq!(self.received(player).ended, None);
        player
    }

    /// Enters `home`, finds the cup with a number, increments that and leaves.
    #[track_caller]
    fn visit_home(&mut self, number: &str, cup: NodeId, expected: i64) {
        let player = self.enter_as(number, home());
        assert_eq!(self.color(player, cup), Value::Int(expected));
        self.take(player, cup);
        self.paint(player, cup, expected + 1);
        self.leave(player);
        self.run(Micros::from_millis(100));
    }

    fn forbid_changes(&mut self, number: &str) {
        for id in self.alive() {
            self.act(id, |server, _| {
                server
                    .core
                    .set_rules(&version(number), copies_of(vec![HandsOff]))
            });
        }
    }

    #[track_caller]
    fn verdict_on_spawn(&mut self, player: usize) -> Option<Rejection> {
        let spawn = instance(self.client(player).id(), 9);
        let seq = self.propose(player, Mutation::Spawn(spawn));
        self.run_until(SECOND, |net| net.client(player).pending() == 0);
        self.received(player).rejected.get(&seq).copied()
    }
}

fn other_version(server: &str, client: &str) -> Refusal {
    Refusal::Game {
        server: version(server),
        client: version(client),
    }
}

/// Returns a cluster in which a player of version 1.0 is in a room, and has set a cup to 1.
fn playing_in(room: RoomRequest) -> (Net, usize, NodeId) {
    let mut net = cluster(3, |_| ());
    let ann = net.enter("Ann", room);
    let cup = net.spawn(ann, 1);
    net.paint(ann, cup, 1);
    net.run(SECOND);
    (net, ann, cup)
}

#[test]
fn a_retired_version_cannot_resume_and_does_not_hold_up_its_successor() {
    for room in [home(), RoomRequest::Default] {
        let (mut net, mut player, cup) = playing_in(room.clone());
        for (from, to) in [("1.0", "2.0"), ("2.0", "1.0")] {
            net.release(&[to]);
            let refused = EndReason::Refused(other_version(to, from));
            assert_eq!(net.received(player).ended, Some(refused));
            player = net.enter_as(to, room.clone());
            assert_eq!(net.color(player, cup), Value::Int(1));
        }
    }
}

#[test]
fn a_player_without_a_token_cannot_resume_once_tokens_are_required() {
    let (mut net, ann, _) = playing_in(home());
    for id in net.alive() {
        net.act(id, |server, _| {
            server.core.require_tokens(Box::new(Letters::default()))
        });
    }
    net.disconnect(ann);
    net.reconnect(ann);
    net.run(SECOND);
    assert_eq!(net.received(ann).ended, Some(EndReason::Expired));
}

#[test]
fn a_name_leads_to_one_room_through_a_release_and_a_rollback() {
    let (mut net, ann, cup) = playing_in(home());
    net.release(&["1.0", "2.0"]);
    assert_eq!(
        net.refusal(net.player_of("2.0", home())),
        other_version("1.0", "2.0")
    );
    net.paint(ann, cup, 2);
    net.leave(ann);
    net.run(Micros::from_millis(100));
    // The room is still loaded, and must not keep this rule.
    net.forbid_changes("1.0");
    net.visit_home("2.0", cup, 2);
    assert_eq!(
        net.refusal(net.player_of("1.0", home())),
        other_version("2.0", "1.0")
    );
    for (number, expected) in [("2.0", 3), ("1.0", 4), ("2.0", 5)] {
        net.release(&[number]);
        net.visit_home(number, cup, expected);
    }
    assert_eq!(net.core(server(1)).stats().rooms.total, 1);
}

#[test]
fn a_leader_without_the_rules_hands_over_instead_of_deciding() {
    for room in [home(), RoomRequest::Default] {
        let (mut net, ann, _) = playing_in(room);
        let code = net
            .client(ann)
            .welcome()
            .room
            .as_ref()
            .map(|room| room.code);
        let leader = |net: &Net| code.map_or(net.leader(), |code| net.room_leader(code));
        let updated = server(net.client(ann).home().unwrap().0 % 3 + 1);
        net.forbid_changes("1.0");
        net.release_on(&[updated], &["2.0"]);
        let group = code.and_then(|code| net.core(updated).room_group(code));
        let group = group.unwrap_or(GroupId::DEFAULT_ROOM);
        let term = |net: &Net| net.core(updated).consensus().position(group).unwrap().term;
        let before = term(&net);
        let room = code.map(|code| code.to_string());
        net.operate(&json!({"do": "transfer", "room": room, "to": updated.0}));
        // The proposal waits for the election, and is the first request that the winner gets.
        net.run_until(SECOND, |net| term(net) > before);
        assert_eq!(net.verdict_on_spawn(ann), Some(hands_off()));
        net.run(SECOND);
        assert_ne!(leader(&net), Some(updated));
        assert_eq!(term(&net).0, before.0 + 2);
        assert_eq!(net.received(ann).ended, None);
    }
}

#[test]
fn one_server_with_another_version_takes_no_room() {
    for room in [home(), RoomRequest::Default] {
        let (mut net, ann, _) = playing_in(room.clone());
        net.leave(ann);
        net.release_on(&[server(3)], &["0.9"]);
        let old = net.begin_with(net.player_of("0.9", room), Some(server(3)));
        net.run(Micros::from_millis(2_200));
        let refused = EndReason::Refused(Refusal::Room(RoomRefusal::Unavailable));
        assert_eq!(net.received(old).ended, Some(refused));
    }
}

#[test]
fn the_default_room_changes_its_players_and_rules_together() {
    let (mut net, ann, _) = playing_in(RoomRequest::Default);
    for id in net.alive() {
        assert_eq!(net.received(ann).ended, None);
        net.release_on(&[id], &["2.0", "1.0"]);
        net.forbid_changes("2.0");
    }
    let refused = EndReason::Refused(other_version("2.0", "1.0"));
    assert_eq!(net.received(ann).ended, Some(refused));
    let bob = net.enter_as("2.0", RoomRequest::Default);
    assert_eq!(net.verdict_on_spawn(bob), Some(hands_off()));
}

#[test]
fn the_operators_room_takes_its_name_from_a_player_on_localhost() {
    let (mut net, ann, cup) = playing_in(home());
    let created = net.operate(&json!({"do": "create_room", "key": "0".repeat(32), "name": "home"}));
    net.run(Micros::from_millis(100));
    let bob = net.enter("Bob", home());
    assert_eq!(net.code(bob).to_string(), created["code"]);
    let cleo = net.enter("Cleo", by_code(net.code(ann)));
    assert_eq!(net.color(cleo, cup), Value::Int(1));
}

#[test]
fn maintenance_reaches_each_player_once_until_it_is_cancelled_or_over() {
    let (mut net, ann, _) = playing_in(home());
    let announce = |net: &mut Net, seconds: u32| {
        let now = net.truth().0 / SECOND.0;
        net.operate(
            &json!({"do": "announce", "starts_at_s": now, "duration_s": seconds, "message": "Hi"}),
        );
        net.run(SECOND);
    };
    let told = Some("Hi".to_owned());
    announce(&mut net, 600);
    assert_eq!(net.received(ann).maintenance.len(), 1);
    net.release(&["1.0"]);
    let late = net.enter("Late", RoomRequest::Default);
    net.disconnect(ann);
    net.operate(&json!({"do": "cancel_maintenance"}));
    net.reconnect(ann);
    net.run(SECOND);
    for player in [ann, late] {
        assert_eq!(net.received(player).maintenance, [told.clone(), None]);
    }
    announce(&mut net, 2);
    net.run(SECOND);
    let after = net.enter("After", home());
    assert_eq!(net.received(after).maintenance, []);
}
