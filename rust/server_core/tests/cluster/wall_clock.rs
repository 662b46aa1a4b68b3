//! A server with a wrong wall clock reports the problem, and the other servers are not affected.

use synced_protocol::{id::ServerId, time::Micros};

use crate::net::{Net, Skew, server};

const SECOND_US: i64 = 1_000_000;
/// Slightly more than a whole number of seconds, so that network delays do not change the rounded
/// value.
const WRONG_US: i64 = 5 * SECOND_US + 500;

/// A cluster in which one server's clock is wrong.
fn with_wrong(servers: u16, wrong: u16, wall_us: i64) -> Net {
    Net::skewed(servers, |id| Skew {
        wall_us: if id == wrong { wall_us } else { 0 },
        drift_ppm: 0,
    })
}

/// The error of session time at a server.
fn off_us(net: &Net, id: ServerId) -> i64 {
    net.session_time(id).offset_from(net.truth())
}

/// Restarts a server with this wall clock.
fn restart(net: &mut Net, id: ServerId, wall_us: i64) {
    net.kill(id);
    net.run(Micros::from_millis(200));
    net.skews.get_mut(&id).unwrap().wall_us = wall_us;
    net.start(id);
}

fn assert_commits(net: &mut Net, player: usize, counter: u32) {
    let before = net.received(player).confirmed.len();
    net.spawn(player, counter);
    net.run(Micros::from_millis(300));
    assert_eq!(net.received(player).confirmed.len(), before + 1);
}

#[test]
fn one_wrong_clock_of_five_never_sets_session_time() {
    for wall_us in [-WRONG_US, 3_600 * SECOND_US, 260_500] {
        for wrong in [1, 2] {
            let mut net = with_wrong(5, wrong, wall_us);
            net.wait_for_leader();
            let ann = net.join("Ann");
            net.run(Micros::from_secs(4));
            let leader = net.leader().unwrap();
            assert!(off_us(&net, leader).abs() < 10_000, "{wrong} by {wall_us}");
            assert_commits(&mut net, ann, 1);
            for id in net.alive() {
                let trouble = net.stats(id).clock_trouble;
                assert_eq!(trouble.is_some(), id == server(wrong), "{trouble:?}");
            }
        }
    }
}

#[test]
fn two_servers_of_three_work_although_one_clock_is_wrong() {
    for wrong in [1, 2] {
        for wall_us in [WRONG_US, -WRONG_US] {
            let mut net = Net::stopped(3, |id| Skew {
                wall_us: if id == wrong { wall_us } else { 0 },
                drift_ppm: 0,
            });
            net.start(server(1));
            net.start(server(2));
            net.wait_for_leader();
            let ann = net.join("Ann");
            net.run(Micros::from_secs(4));
            assert_commits(&mut net, ann, 1);
        }
    }
}

#[test]
fn a_server_with_a_wrong_clock_reports_it_and_joins_once_it_is_corrected() {
    for (wall_us, expected) in [
        (WRONG_US, "is 5000 ms ahead of that of server 1,"),
        (-WRONG_US, "is 5000 ms behind that of server 1,"),
        (3_600 * SECOND_US, "3600000 ms ahead of that of server 2"),
    ] {
        let mut net = Net::new(5);
        net.wait_for_leader();
        let ann = net.join("Ann");
        restart(&mut net, server(5), wall_us);
        net.run(Micros::from_secs(1));
        let early = net.stats(server(5)).clock_trouble;
        assert_eq!(early, None, "some peers may not have responded yet");
        net.run(Micros::from_secs(2));
        assert_commits(&mut net, ann, 1);
        let kept_out = net.stats(server(5));
        assert!(!kept_out.time_is_sure);
        let trouble = kept_out.clock_trouble.unwrap();
        assert!(trouble.contains(expected), "{trouble}");
        assert!(trouble.contains("at most 250 ms are allowed"), "{trouble}");
        let counters = kept_out.counters;
        assert!(counters.answers_refused + counters.stamps_refused > 0);
        let leader = net.leader().unwrap();
        let seen = net.stats(leader).peers.into_iter();
        let seen = seen.clone().find(|peer| peer.server == 5).unwrap();
        assert!(seen.wall_offset_us.unwrap().abs_diff(wall_us) < 1_000);
        net.set_wall(server(5), 0);
        net.run(Micros::from_millis(50));
        let joined = net.stats(server(5));
        assert!(joined.time_is_sure);
        assert_eq!(joined.clock_trouble, None);
        net.run(Micros::from_millis(200));
        assert_eq!(net.stats(server(5)).applied, net.stats(leader).committed);
        assert_eq!(net.leader(), Some(leader), "the leader did not change");
        net.assert_same_world();
    }
}

/// Starts a cluster whose session time differs from all wall clocks.
fn away(by_us: i64) -> (Net, usize) {
    let mut net = Net::skewed(5, |_| Skew {
        wall_us: by_us,
        drift_ppm: 0,
    });
    net.wait_for_leader();
    let ann = net.join("Ann");
    net.run(Micros::from_secs(1));
    for id in net.alive() {
        net.set_wall(id, 0);
    }
    net.run(Micros::from_secs(3));
    (net, ann)
}

#[test]
fn servers_with_correct_clocks_join_even_if_session_time_is_offset() {
    for by_us in [10 * SECOND_US, -10 * SECOND_US] {
        let (mut net, ann) = away(by_us);
        for round in 1..=3 {
            let all: Vec<ServerId> = net.alive();
            let leader = net.leader().unwrap();
            // Restarts followers and leaders in turn.
            let mut followers = all.iter().copied().filter(|id| *id != leader);
            let id = if round % 3 == 0 {
                leader
            } else {
                followers.next_back().unwrap()
            };
            restart(&mut net, id, 0);
            net.run(Micros::from_millis(300));
            assert!(net.stats(id).time_is_sure, "{id}");
            assert!(off_us(&net, id).abs_diff(by_us) < 10_000);
            assert_commits(&mut net, ann, round);
        }
        for id in net.alive() {
            assert_eq!(net.stats(id).clock_trouble, None);
            assert!(!net.stats(id).counters.disagrees);
        }
        net.assert_same_world();
    }
}

#[test]
fn one_running_server_passes_session_time_to_all_restarted_ones() {
    for by_us in [10 * SECOND_US, -10 * SECOND_US] {
        let (mut net, ann) = away(by_us);
        let leader = net.leader().unwrap();
        let keeper = net.alive().into_iter().find(|id| *id != leader).unwrap();
        let others = net.alive().into_iter().filter(|id| *id != keeper);
        let others: Vec<ServerId> = others.collect();
        others.iter().for_each(|id| net.kill(*id));
        net.run(Micros::from_millis(200));
        others.iter().for_each(|id| net.start(*id));
        net.run(Micros::from_millis(500));
        for id in net.alive() {
            assert!(net.stats(id).time_is_sure, "{id}");
            assert!(off_us(&net, id).abs_diff(by_us) < 10_000, "{id}");
        }
        assert_commits(&mut net, ann, 1);
        net.assert_same_world();
    }
}

#[test]
fn a_new_leader_with_a_wrong_clock_steps_down() {
    for wall_us in [WRONG_US, 3_600 * SECOND_US] {
        let mut net = Net::new(3);
        net.wait_for_leader();
        let ann = net.join("Ann");
        restart(&mut net, server(2), wall_us);
        net.run(Micros::from_millis(500));
        let first = net.leader().unwrap();
        let response = net.request(first, r#"{"do":"transfer","to":2}"#);
        assert_eq!(response["ok"]["to"], 2, "{response}");
        for _ in 0..500 {
            net.run(Micros::from_millis(1));
            if let Some(leader) = net.leader() {
                assert!(off_us(&net, leader).abs() < 10_000, "{leader}");
            }
        }
        assert_ne!(net.leader().unwrap(), server(2));
        assert!(
            net.stats(server(2)).elections_won > 0,
            "the server was elected"
        );
        assert_commits(&mut net, ann, 1);
    }
}

#[test]
fn a_running_servers_wrong_clock_is_reported_and_harmless() {
    let mut net = Net::new(5);
    let leader = net.wait_for_leader();
    net.run(Micros::from_secs(1));
    net.set_wall(leader, WRONG_US);
    net.run(Micros::from_secs(5));
    assert_eq!(net.leader(), Some(leader));
    assert!(off_us(&net, leader).abs() < 10_000);
    let trouble = net.stats(leader).clock_trouble.unwrap();
    assert!(trouble.contains("after a restart"), "{trouble}");
    net.set_wall(leader, 0);
    net.run(Micros::from_millis(10));
    assert_eq!(net.stats(leader).clock_trouble, None);
}
