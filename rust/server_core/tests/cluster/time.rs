//! Tests of session time and timestamps across leader changes.

use synced_protocol::{
    hlc::HlcTimestamp,
    id::ServerId,
    live::{Loss, encode_ping},
    time::Micros,
    value::Value,
};

use crate::{
    messages::{CONFIRMED, set},
    net::{DELAY, EPOCH, Net, Skew},
};

/// The maximum jump of session time that a player sees at a leader change, on a symmetric path.
const JUMP_MAX_US: u64 = 1_000;

/// Clocks that differ by 200 ms and drift apart by 200 ppm.
fn skew(id: u16) -> Skew {
    let side = if id.is_multiple_of(2) { 1 } else { -1 };
    Skew {
        wall_us: 100_000 * side,
        drift_ppm: 100 * side,
    }
}

/// The error of session time as a player receives it from its server.
fn received_offsets(net: &Net, player: usize) -> Vec<(Micros, ServerId, i64)> {
    let pongs = net.received(player).pongs.iter();
    let received = pongs.map(|(at, from, pong)| {
        let sent_at = *at - DELAY;
        (*at, *from, pong.sent_at.offset_from(sent_at))
    });
    received.collect()
}

#[test]
fn session_time_is_continuous_over_changes_of_leader() {
    let mut net = Net::skewed(5, skew);
    net.wait_for_leader();
    let ann = net.join("Ann");
    let mut died: Option<ServerId> = None;
    for second in 0..12 {
        for _ in 0..50 {
            if net.client(ann).home().is_some() {
                let ping = encode_ping(net.now(), Loss::NONE);
                net.send_datagram(ann, ping.to_vec());
            }
            net.run(Micros::from_millis(20));
        }
        if second % 2 == 1 {
            died.into_iter().for_each(|id| net.start(id));
            let leader = net.leader().unwrap();

            net.kill(leader);
            let next = net.wait_for_leader();
            net.move_to(ann, next);
            died = Some(leader);
        }
    }
    let received = received_offsets(&net, ann);
    let servers = received.windows(2).filter(|pair| pair[0].1 != pair[1].1);
    assert!(servers.count() >= 5, "the player used several servers");
    for pair in received.windows(2) {
        let moved = pair[1].2.abs_diff(pair[0].2);
        assert!(moved <= JUMP_MAX_US, "by {moved} us at {:?}", pair[1]);
    }
    assert!(received.len() > 500);
}

#[test]
fn every_follower_knows_session_time_within_a_millisecond() {
    let mut net = Net::skewed(5, skew);
    let leader = net.wait_for_leader();
    net.run(Micros::from_secs(1));
    for _ in 0..100 {
        net.run(Micros::from_millis(50));
        let truth = net.session_time(leader);
        for id in net.alive() {
            let wrong = net.session_time(id).offset_from(truth);
            assert!(wrong.unsigned_abs() <= JUMP_MAX_US, "{id} by {wrong} us");
        }
    }
    let offsets = net.stats(leader).peers.into_iter();
    let offsets: Vec<_> = offsets.map(|peer| peer.clock_offset_us.unwrap()).collect();
    assert!(
        offsets.iter().all(|us| us.unsigned_abs() <= JUMP_MAX_US),
        "{offsets:?}"
    );
}

#[test]
fn commit_timestamps_increase_over_changes_of_leader() {
    let mut net = Net::skewed(5, skew);
    net.wait_for_leader();
    let ann = net.join("Ann");
    let cup = net.spawn(ann, 1);
    let mut number = 0;
    for _ in 0..6 {
        for _ in 0..40 {
            number += 1;
            net.propose(ann, set(cup, CONFIRMED, Value::Int(number)));
            net.run(Micros::from_millis(2));
        }
        let leader = net.leader().unwrap();
        net.kill(leader);
        net.run(Micros::from_millis(100));
        net.start(leader);
    }
    net.run(Micros::from_millis(300));
    let commits = &net.received(ann).commits;
    assert_eq!(commits.len(), 241);
    let stamps: Vec<HlcTimestamp> = commits.iter().map(|(_, _, hlc)| *hlc).collect();
    assert!(stamps.is_sorted_by(|a, b| a < b));
    for ((at, ..), stamp) in commits.iter().zip(&stamps) {
        let off = stamp.physical().offset_from(EPOCH + *at);
        assert!(off.unsigned_abs() < 200_000, "{off} at {at:?}");
    }
    net.assert_same_world();
}

#[test]
fn clocks_within_the_allowed_offset_are_accepted() {
    let skew = |id| Skew {
        wall_us: if id == 1 { 240_000 } else { 0 },
        drift_ppm: 0,
    };
    let mut net = Net::skewed(5, skew);
    net.wait_for_leader();
    net.run(Micros::from_secs(5));
    for id in net.alive() {
        let counters = net.stats(id).counters;
        assert_eq!((counters.stamps_refused, counters.answers_refused), (0, 0));
        assert!(!counters.disagrees);
        assert_eq!(net.stats(id).clock_trouble, None);
    }
}

#[test]
fn setting_a_running_servers_clock_does_not_move_session_time() {
    let mut net = Net::new(5);
    let leader = net.wait_for_leader();
    net.run(Micros::from_secs(1));
    let follower = net.alive().into_iter().find(|id| *id != leader).unwrap();
    for id in [follower, leader] {
        net.jump_clock(id, Micros::from_secs(10));
        for _ in 0..200 {
            net.run(Micros::from_millis(10));
            let leader = net.leader();
            let error_us = leader.map(|leader| net.session_time(leader).offset_from(net.truth()));
            assert!(
                error_us.is_none_or(|off| off.unsigned_abs() < 5_000),
                "{error_us:?}"
            );
        }
        let off = net.session_time(id).offset_from(net.truth());
        assert!(off.unsigned_abs() < 5_000, "{id} by {off}");
    }
}

#[test]
fn a_suspended_server_syncs_its_time_again() {
    let mut net = Net::new(3);
    let leader = net.wait_for_leader();
    net.run(Micros::from_secs(1));
    let follower = net.alive().into_iter().find(|id| *id != leader).unwrap();
    let core = net.replace_process(follower, None);
    net.run(Micros::from_secs(20));
    net.replace_process(follower, core);
    net.run(Micros::from_secs(1));
    let off = net.session_time(follower).offset_from(net.truth());
    assert!(off.unsigned_abs() < 5_000, "{off}");
    assert!(net.stats(follower).time_is_sure);
}

#[test]
fn session_time_includes_a_pause_of_all_servers() {
    let mut net = Net::new(3);
    net.wait_for_leader();
    net.run(Micros::from_secs(1));
    let processes = [1, 2, 3].map(|id| (ServerId(id), net.replace_process(ServerId(id), None)));
    net.run(Micros::from_secs(20));
    for (id, process) in processes {
        net.replace_process(id, process);
    }
    net.run(Micros::from_secs(1));
    for id in net.alive() {
        let off = net.session_time(id).offset_from(net.truth());
        assert!(off.unsigned_abs() < 5_000, "{id} by {off}");
        assert!(net.stats(id).time_is_sure);
    }
}

#[test]
fn a_jump_of_one_clock_is_not_mistaken_for_a_pause_when_the_others_restart() {
    let mut net = Net::new(3);
    let leader = net.wait_for_leader();
    let ann = net.join_at("Ann", leader);
    net.run(Micros::from_secs(1));
    let others: Vec<_> = net.alive().into_iter().filter(|id| *id != leader).collect();
    others.iter().for_each(|id| net.kill(*id));
    // Give this server the longest log, so that no other server can be elected.
    net.spawn(ann, 1);
    net.run(Micros::from_millis(200));
    net.jump_clock(leader, Micros::from_secs(3));
    net.start(others[0]);
    net.run(Micros::from_secs(5));
    assert_eq!(net.leader(), Some(leader));
    let off = net.session_time(leader).offset_from(net.truth());
    assert!(off.unsigned_abs() < 5_000, "{off}");
}
