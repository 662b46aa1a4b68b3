//! Bans, which the directory replicates.

use serde_json::{Value as Json, json};
use synced_client::event::EndReason;
use synced_protocol::{id::ServerId, message::Refusal, room::RoomRequest, time::Micros};

use super::{SECOND, by_code, cluster, in_room, replicas};
use crate::net::{DELAY, Net, server};

const ADDRESS: [u8; 4] = [203, 0, 113, 7];

/// Returns the request that bans an address of `203.0.113.0/24`.
pub(super) fn ban_request(net: &mut Net, host: u8, seconds: u32) -> Json {
    let who = json!({"address": format!("203.0.113.{host}")});
    let removal = net.operate(&json!({"do": "kick", "who": who, "ban_s": seconds}));
    json!({"do": "ban", "ban": removal["ban"]})
}

fn is_banned(net: &Net, player: usize) -> bool {
    matches!(
        net.received(player).ended,
        Some(EndReason::Refused(Refusal::Removed { minutes: 1.., .. }))
    )
}

pub(super) fn count_bans(net: &mut Net, id: ServerId) -> usize {
    net.request(id, r#"{"do": "status"}"#)["ok"]["bans"]
        .as_array()
        .unwrap()
        .len()
}

#[test]
fn a_server_that_missed_a_ban_removes_its_player_once_it_has_caught_up() {
    let mut net = cluster(3, |_| ());
    let (ann, cup) = net.open_with_cup(replicas(1));
    let code = net.code(ann);
    net.operate(&json!({"do": "move_room", "room": code.to_string(), "to": [3]}));
    net.player_address = Some(ADDRESS);
    let mallory = net.enter("Mallory", by_code(code));
    net.partition(&[server(3)]);
    let request = ban_request(&mut net, ADDRESS[3], 600);
    net.operate(&request);
    assert!(!is_banned(&net, mallory));
    net.heal();
    net.run_until(Micros::from_secs(3), |net| is_banned(net, mallory));
    net.paint(ann, cup, 2);
    assert_eq!(net.client(ann).world().players().len(), 1);
}

#[test]
fn bans_outlast_the_replacement_of_every_disk_until_they_are_lifted() {
    // The short log makes the new replicas start from a snapshot.
    let mut net = cluster(3, |net| net.cluster.consensus.log_bytes_kept_max = 1024);
    for host in 0..100 {
        let request = ban_request(&mut net, host, 600);
        net.operate(&request);
    }
    for id in net.server_ids() {
        net.kill(id);
        net.wipe_disk(id, 3);
        net.start(id);
        net.run(SECOND);
        net.run_until(Micros::from_secs(5), |net| net.core(id).has_caught_up());
        assert_eq!(count_bans(&mut net, id), 100);
    }
    net.player_address = Some(ADDRESS);
    let mallory = net.attempt(in_room("Mallory", RoomRequest::Default));
    assert!(is_banned(&net, mallory));
    let found = net.operate(&json!({"do": "find_ban", "who": "203.0.113.7"}));
    net.operate(&json!({"do": "unban", "ban": found}));
    net.run(Micros::from_millis(100));
    net.enter("Mallory again", RoomRequest::Default);
    assert_eq!(count_bans(&mut net, server(2)), 99);
}

#[test]
fn a_ban_catches_a_player_at_every_stage_of_its_join_and_ends_in_time() {
    let mut net = cluster(3, |_| ());
    for stage in 0..16 {
        let request = ban_request(&mut net, stage, 2);
        net.player_address = Some([203, 0, 113, stage]);
        let mallory = net.begin(&format!("Mallory {stage}"));
        net.run(Micros(DELAY.0 * u64::from(stage) / 2));
        net.operate(&request);
        net.run_until(SECOND, |net| is_banned(net, mallory));
    }
    net.run(Micros::from_secs(2));
    let player = net.enter("Mallory", RoomRequest::Default);
    assert_eq!(net.client(player).world().players().len(), 1);
}

#[test]
fn a_second_ban_can_lengthen_the_first_but_not_shorten_it() {
    let mut net = cluster(3, |_| ());
    for seconds in [1, 600, 1] {
        let request = ban_request(&mut net, ADDRESS[3], seconds);
        net.operate(&request);
    }
    net.run(Micros::from_secs(2));
    assert_eq!(count_bans(&mut net, server(2)), 1);
}
