//! The repair of unloaded rooms, their health, and the decision whether a server can stop.

use serde_json::json;
use synced_protocol::{
    id::{NodeId, ServerId},
    room::{RoomCode, RoomOptions},
    time::Micros,
    value::Value,
};
use synced_server_core::{
    ClusterHealth, NAMED_ROOMS_MAX, StopRefusal, can_stop, requests::ServerStatus,
};

use super::{SECOND, by_code, persistent};
use crate::net::{Net, Skew, server};

const POLL_INTERVAL: Micros = Micros::from_millis(50);
const REPAIR_TIME_MAX: Micros = Micros::from_secs(120);

fn start(servers: u16, tick_ms: u64) -> Net {
    let mut net = Net::stopped(servers, |_| Skew::default());
    net.are_players_local = true;
    net.cluster.consensus.tick = Micros::from_millis(tick_ms);
    net.config.rooms.unload_after = SECOND;
    net.start_all();
    net.settle_copies();
    net
}

impl Net {
    fn server_statuses(&mut self) -> Vec<ServerStatus> {
        let alive = self.alive().into_iter();
        let answers = alive.map(|id| self.request(id, r#"{"do":"status"}"#)["ok"].take());
        answers
            .map(|answer| serde_json::from_value(answer).unwrap())
            .collect()
    }

    #[track_caller]
    fn until_statuses(&mut self, holds: impl Fn(&[ServerStatus]) -> bool) {
        let end = self.now() + REPAIR_TIME_MAX;
        loop {
            let statuses = self.server_statuses();
            if holds(&statuses) {
                return;
            }
            let shown = statuses
                .iter()
                .map(|status| (status.server.rooms, &status.server.health, &status.survey));
            assert!(self.now() < end, "{:?}", Vec::from_iter(shown));
            self.run(POLL_INTERVAL);
        }
    }

    /// Runs until all rooms are healthy and unloaded.
    #[track_caller]
    fn settle_copies(&mut self) {
        self.run(SECOND);
        self.until_statuses(|all| {
            ClusterHealth::new(all).is_healthy()
                && all.iter().all(|status| status.server.rooms.loaded == 0)
        });
    }

    fn saved_cup(&mut self, replicas: u8) -> (RoomCode, NodeId) {
        let (player, cup) = self.open_with_cup(RoomOptions {
            replicas,
            ..persistent()
        });
        let code = self.code(player);
        self.leave(player);
        (code, cup)
    }

    fn saved_empty_rooms(&mut self, count: usize, replicas: u8) -> Vec<RoomCode> {
        let create = |key| {
            let key = format!("{key:032x}");
            let request =
                json!({"do": "create_room", "key": key, "persistent": true, "replicas": replicas});
            self.operate(&request)["code"]
                .as_str()
                .unwrap()
                .parse()
                .unwrap()
        };
        (0..count).map(create).collect()
    }

    fn restart_on_new_disk(&mut self, id: ServerId) {
        self.kill(id);
        self.wipe_disk(id, self.server_ids().len() as u16);
        self.start(id);
    }

    /// Returns the servers whose disks hold the room's latest snapshot, and vote according to it.
    fn disks_with(&self, code: RoomCode) -> Vec<ServerId> {
        let group = self.core(self.alive()[0]).room_group(code).unwrap();
        let index = |id: ServerId| {
            let snapshot = self.machine(id).disk.load(group).ok()?.snapshot;
            let own = self.core(id).consensus().config().replica;
            snapshot
                .members
                .voters
                .contains(&own)
                .then_some(snapshot.index)
        };
        let mut servers = self.alive();
        let latest = servers.iter().filter_map(|id| index(*id)).max().unwrap();
        servers.retain(|id| index(*id) == Some(latest));
        servers
    }

    /// Returns the rooms that keep a server from stopping.
    #[track_caller]
    fn rooms_that_need(&mut self, id: ServerId) -> Vec<String> {
        match can_stop(id, &self.server_statuses()) {
            Ok(()) => Vec::new(),
            Err(StopRefusal::Needed(needed)) => needed.rooms,
            Err(other) => panic!("{other}"),
        }
    }
}

fn replace_all_disks(rooms: usize, replicas: u8, tick_ms: u64) {
    let mut net = start(5, tick_ms);
    let mut codes = net.saved_empty_rooms(rooms - 3, replicas);
    let cups = [(); 3].map(|()| net.saved_cup(replicas));
    codes.extend(cups.map(|(code, _)| code));
    net.settle_copies();
    let began = net.now();
    for id in net.server_ids() {
        net.until_statuses(|all| can_stop(id, all).is_ok());
        net.restart_on_new_disk(id);
    }
    net.settle_copies();
    eprintln!("{replicas} replicas, {tick_ms} ms: {:?}", net.now() - began);
    codes.retain(|code| net.disks_with(*code).len() == usize::from(replicas));
    assert_eq!(codes.len(), rooms);
    for (code, cup) in cups {
        let visitor = net.enter(&code.to_string(), by_code(code));
        assert_eq!(net.color(visitor, cup), Value::Int(1));
    }
}

#[test]
fn rooms_keep_their_copies_if_each_disk_is_replaced_as_soon_as_that_is_allowed() {
    replace_all_disks(20, 3, 10);
}

#[test]
fn three_hundred_rooms_keep_their_copies_at_every_tick() {
    for tick_ms in [1, 5, 10] {
        for replicas in [3, 5] {
            replace_all_disks(300, replicas, tick_ms);
        }
    }
}

#[test]
fn a_new_disk_is_noticed_although_the_other_answers_are_older() {
    let mut net = start(3, 5);
    let mut statuses = net.server_statuses();
    let follower = statuses
        .iter()
        .position(|status| !status.survey.leads_directory)
        .unwrap();
    let [wiped, next] = [follower, (follower + 1) % 3].map(|index| net.alive()[index]);
    assert_eq!(can_stop(next, &statuses), Ok(()));
    net.restart_on_new_disk(wiped);
    statuses[follower] = net.server_statuses().remove(follower);
    assert_eq!(
        can_stop(next, &statuses),
        Err(StopRefusal::Unconfirmed(wiped))
    );
    statuses.remove(follower);
    assert_eq!(
        can_stop(next, &statuses),
        Err(StopRefusal::Unconfirmed(wiped))
    );
    statuses.retain(|status| !status.survey.leads_directory);
    assert_eq!(can_stop(next, &statuses), Err(StopRefusal::NoLeader));
}

#[test]
fn a_server_that_missed_changes_of_an_unloaded_room_counts_only_once_it_has_them() {
    let mut net = start(3, 5);
    let (code, cup) = net.saved_cup(3);
    net.settle_copies();
    net.kill(server(3));
    net.run(SECOND);
    let bob = net.enter("Bob", by_code(code));
    net.take(bob, cup);
    net.paint(bob, cup, 2);
    net.leave(bob);
    net.run_until(REPAIR_TIME_MAX, |net| net.holders(code).is_empty());

    net.start(server(3));
    assert_eq!(net.disks_with(code).len(), 2);
    net.until_statuses(|all| can_stop(server(1), all).is_ok());
    let digest = |id| net.core(server(id)).room_world(code).unwrap().digest();
    assert_eq!(digest(3), digest(1));
    net.settle_copies();
    assert_eq!(net.disks_with(code).len(), 3);
}

#[test]
fn a_room_without_a_majority_is_named_and_keeps_no_server_from_being_ready() {
    let mut net = start(5, 5);
    let (code, _) = net.saved_cup(3);
    net.saved_cup(5);
    net.settle_copies();
    let holders = net.disks_with(code);
    net.restart_on_new_disk(holders[0]);
    net.restart_on_new_disk(holders[1]);
    net.run(Micros::from_secs(10));

    let health = ClusterHealth::new(&net.server_statuses()).rooms();
    assert_eq!(health.unavailable.rooms, [code.to_string()]);
    assert_eq!(health.degraded.count, 0);
    for id in net.alive() {
        assert!(net.core(id).has_caught_up(), "{id}");
        assert_eq!(net.core(id).stats().health, health, "{id}");
        let listed = &net.request(id, r#"{"do":"rooms"}"#)["ok"]["rooms"];
        assert_eq!(listed[0]["health"], "unavailable");
        assert_eq!(listed[0]["lacking"].as_array().unwrap().len(), 2);
        assert_eq!(listed[1]["health"], "healthy");
        let last_copy = (id == holders[2]).then(|| code.to_string());
        assert_eq!(net.rooms_that_need(id), Vec::from_iter(last_copy));
    }
}

#[test]
fn a_server_is_needed_exactly_if_a_majority_depends_on_it() {
    let mut net = start(5, 5);
    let (code, _) = net.saved_cup(1);
    net.settle_copies();
    let only = net.disks_with(code)[0];
    assert_eq!(net.rooms_that_need(only), [code.to_string()]);
    let mut others = net.alive();
    others.retain(|id| *id != only);
    for &id in &others[..2] {
        assert!(net.rooms_that_need(id).is_empty());
        net.kill(id);
        net.run(Micros::from_secs(3));
    }
    assert_eq!(net.rooms_that_need(others[2]), ["directory", "default"]);
    assert!(net.rooms_that_need(others[0]).is_empty());
}

#[test]
fn the_copies_on_a_full_disk_do_not_count_in_any_of_many_rooms() {
    let mut net = start(3, 5);
    // The patrol needs more than one step for these.
    net.saved_empty_rooms(300, 3);
    net.settle_copies();
    net.machine_mut(server(3)).disk.fill();
    net.saved_cup(3);
    net.run(Micros::from_secs(5));
    let health = ClusterHealth::new(&net.server_statuses()).rooms();
    assert_eq!(health.degraded.count, 303);
    assert_eq!(health.degraded.rooms.len(), NAMED_ROOMS_MAX);
    assert_eq!(net.core(server(1)).stats().health, health);
    assert_eq!(net.rooms_that_need(server(1)), health.degraded.rooms);
    assert!(net.rooms_that_need(server(3)).is_empty());
}
