//! Conflicting touches by players of different followers.

use synced_protocol::{id::NodeId, time::Micros};

use crate::{
    messages::{free_body, position_report, timed_touch},
    net::Net,
};

const SOON: Micros = Micros::from_millis(100);

/// Returns a cluster whose leader has no players, three players, and a ball at the origin.
fn court() -> (Net, [usize; 3], NodeId) {
    let mut net = Net::new(5);
    let leader = net.wait_for_leader();
    net.run(SOON);
    let mut followers = net.alive().into_iter().filter(|id| *id != leader);
    let players = ["Ann", "Bob", "Cat"].map(|name| net.join_at(name, followers.next().unwrap()));
    let cat = players[2];
    let ball = net.own(cat, 1);
    net.propose(cat, free_body(ball));
    touch(&mut net, cat, ball, 0);
    net.run(SOON);
    report(&mut net, cat, ball, 0.0);
    (net, players, ball)
}

fn touch(net: &mut Net, player: usize, ball: NodeId, age_ms: u64) {
    let at = net.truth() - Micros::from_millis(age_ms);
    let seen = net.client(player).world().log_index();
    net.propose(player, timed_touch(&[ball], at, seen));
}

fn report(net: &mut Net, player: usize, node: NodeId, x: f32) {
    let datagram = position_report(net.client(player).id(), node, x);
    net.send_datagram(player, datagram);
    net.run(SOON);
}

#[track_caller]
fn assert_wins(net: &mut Net, player: usize, ball: NodeId) {
    net.run(Micros::from_millis(300));
    let client = net.client(player);
    let simulator = client.world().node(ball).unwrap().simulator();
    assert_eq!(simulator.player, client.id());
    net.assert_same_world();
}

#[test]
fn the_earlier_touch_wins_while_both_are_uncommitted_and_can_be_answered() {
    for (ages, winner) in [([20, 10], 0), ([10, 20], 1)] {
        let (mut net, players, ball) = court();
        touch(&mut net, players[0], ball, ages[0]);
        touch(&mut net, players[1], ball, ages[1]);
        assert_wins(&mut net, players[winner], ball);
        touch(&mut net, players[1 - winner], ball, 0);
        assert_wins(&mut net, players[1 - winner], ball);
    }
}

#[test]
fn a_touch_out_of_reach_loses_even_if_it_is_resent_to_a_new_leader() {
    for fails_over in [false, true] {
        let (mut net, [ann, bob, _], ball) = court();
        let hand = net.spawn(bob, 1);
        net.run(SOON);
        report(&mut net, bob, hand, 50.0);
        if fails_over {
            let leader = net.leader().unwrap();
            net.kill(leader);
        }
        touch(&mut net, ann, ball, 10);
        touch(&mut net, bob, ball, 20);
        assert_wins(&mut net, ann, ball);
    }
}
