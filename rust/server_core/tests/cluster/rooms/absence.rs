//! Players whose games are suspended, and the places that their rooms keep.

use synced_client::{command::SessionCommand, event::EndReason};
use synced_protocol::{
    message::Refusal,
    player_report::ReportOutcome,
    presence::{AwayReport, Presence, RESUME_GRACE},
    room::{RoomFilter, RoomOptions, RoomRequest},
    time::Micros,
    value::Value,
};
use synced_server_core::config::DISPLACEMENT_AFTER;

use super::{SECOND, by_code, cluster, create, in_room, replicas, reports::report};
use crate::{messages::give, net::Net, views::command};

const SOON: Micros = Micros::from_millis(100);

impl Net {
    fn set_suspended(&mut self, player: usize, is_suspended: bool) {
        command(self, player, SessionCommand::SetSuspended(is_suspended));
        self.run(SOON);
    }

    /// Returns a player's presence in the world of `observer`.
    fn presence(&self, player: usize, observer: usize) -> Option<Presence> {
        let known = self
            .client(observer)
            .world()
            .player(self.client(player).id());
        known.map(synced_world::Player::presence)
    }
}

fn for_players(players_max: u32, is_public: bool) -> RoomOptions {
    RoomOptions {
        players_max,
        is_public,
        ..RoomOptions::default()
    }
}

#[test]
fn a_sleeping_host_costs_no_traffic_and_returns_to_what_nobody_took() {
    let mut net = cluster(3, |net| net.config.host_rights = true);
    let (ann, cup) = net.open_with_cup(replicas(3));
    let key = net.spawn(ann, 2);
    let bob = net.enter("Bob", by_code(net.code(ann)));
    let (ann_id, bob_id) = (net.client(ann).id(), net.client(bob).id());
    net.run(SECOND);

    net.set_suspended(ann, true);
    let traffic = net.received(ann).traffic.len();
    assert_eq!(net.presence(ann, bob), Some(Presence::Absent));
    assert_eq!(net.client(bob).world().host(), bob_id);
    net.take(bob, key);
    net.paint(bob, key, 2);
    net.run(RESUME_GRACE - SECOND);
    assert_eq!(net.received(ann).traffic.len(), traffic);

    net.set_suspended(ann, false);
    assert_eq!(net.presence(ann, bob), Some(Presence::Present));
    let owner = |node| net.client(ann).world().node(node).unwrap().owner();
    assert_eq!([owner(cup), owner(key)], [ann_id, bob_id]);
    assert_eq!(net.color(ann, key), Value::Int(2));
}

#[test]
fn a_player_who_is_only_away_keeps_its_things() {
    let mut net = cluster(1, |_| ());
    let bob = net.enter("Bob", create(RoomOptions::default()));
    let ann = net.enter("Ann", by_code(net.code(bob)));
    let key = net.spawn(ann, 1);
    command(
        &mut net,
        ann,
        SessionCommand::SetAway(AwayReport::new(true)),
    );
    net.run(SOON);
    assert_eq!(net.presence(ann, bob), Some(Presence::Away));
    let seq = net.propose(bob, give(key, net.client(bob).id()));
    net.run(SOON);
    assert!(net.received(bob).rejected.contains_key(&seq));
}

#[test]
fn a_room_chooses_how_long_it_keeps_a_place_and_a_new_leader_still_ends_it() {
    let mut net = cluster(3, |_| ());
    let grace = Micros::from_secs(20);
    let options = RoomOptions {
        resume_grace: Some(grace),
        ..replicas(3)
    };
    let bob = net.enter("Bob", create(options));
    let ann = net.enter("Ann", by_code(net.code(bob)));
    net.set_suspended(ann, true);
    let leader = net.room_leader(net.code(bob)).unwrap();
    net.kill(leader);
    net.run(grace - SECOND);
    assert_eq!(net.presence(ann, bob), Some(Presence::Absent));
    net.run(SECOND + SECOND);
    assert_eq!(net.presence(ann, bob), None);
    net.set_suspended(ann, false);
    net.run_until(Micros::from_secs(5), |net| {
        net.received(ann).ended == Some(EndReason::Expired)
    });
}

#[test]
fn a_newcomer_to_a_full_public_room_displaces_whoever_has_been_absent_longest() {
    for is_public in [true, false] {
        let mut net = cluster(3, |_| ());
        let bob = net.enter("Bob", create(for_players(3, is_public)));
        let room = by_code(net.code(bob));
        let [cid, ann] = ["Cid", "Ann"].map(|name| net.enter(name, room.clone()));
        net.set_suspended(ann, true);
        net.set_suspended(cid, true);
        let full = Refusal::Full { players_max: 3 };
        net.run(DISPLACEMENT_AFTER - SECOND);
        assert_eq!(net.refusal(in_room("Early", room.clone())), full);
        net.run(SECOND + SECOND);
        if !is_public {
            assert_eq!(net.refusal(in_room("Late", room)), full);
            continue;
        }
        net.enter("Late", room);
        net.set_suspended(ann, false);
        net.set_suspended(cid, false);
        let displaced = EndReason::Refused(Refusal::Displaced);
        assert_eq!(net.received(ann).ended, Some(displaced));
        assert_eq!(net.presence(cid, bob), Some(Presence::Present));
    }
}

#[test]
fn quick_match_finds_a_room_that_only_an_absent_player_fills() {
    let request = RoomRequest::QuickMatch {
        filter: Box::new(RoomFilter::default()),
        options: Box::new(for_players(2, true)),
    };
    let mut net = cluster(3, |_| ());
    let [bob, ann] = ["Bob", "Ann"].map(|name| net.enter(name, request.clone()));
    net.set_suspended(ann, true);
    net.run(DISPLACEMENT_AFTER + Micros::from_secs(5));
    let cid = net.enter("Cid", request);
    assert_eq!(net.code(cid), net.code(bob));
}

#[test]
fn an_absent_player_can_be_reported_and_banned_and_learns_that_on_return() {
    let mut net = cluster(3, |net| net.config.host_rights = true);
    let bob = net.enter("Bob", create(replicas(3)));
    let room = by_code(net.code(bob));
    let mallory = net.knock(1, 1, room.clone());
    net.set_suspended(mallory, true);
    net.run(Micros::from_secs(200));
    let id = net.client(mallory).id();
    assert_eq!(report(&mut net, bob, id), ReportOutcome::Stored);
    net.kick(bob, mallory, 3_600);
    net.run(SECOND);
    assert_eq!(net.presence(mallory, bob), None);
    net.set_suspended(mallory, false);
    assert_eq!(net.sentence(mallory), Some(60));
    let restarted = net.knock(1, 2, room);
    assert_eq!(net.sentence(restarted), Some(60));
}
