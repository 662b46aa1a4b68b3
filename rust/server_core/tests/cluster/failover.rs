//! Elections and failover, from the players' view.

use synced_protocol::{id::ClientSeq, time::Micros, value::Value};

use crate::{
    messages::{CONFIRMED, set},
    net::Net,
};

const SOON: Micros = Micros::from_millis(100);

#[test]
fn a_cluster_elects_a_leader_and_serves_players_there() {
    for servers in [1, 3, 5] {
        let mut net = Net::new(servers);
        let leader = net.wait_for_leader();
        let ann = net.join("Ann");
        let bob = net.join("Bob");
        let cup = net.spawn(ann, 1);
        net.run(SOON);
        assert_eq!(net.client(ann).home(), Some(leader));
        assert_eq!(net.received(bob).commits.len(), 1);
        assert!(net.client(bob).world().node(cup).is_some());
        net.assert_same_world();
    }
}

#[test]
fn players_of_a_dead_leader_resume_on_the_next_leader_without_loss() {
    let mut net = Net::new(5);
    let first = net.wait_for_leader();
    let ann = net.join("Ann");
    let bob = net.join("Bob");
    let cup = net.spawn(ann, 1);
    for number in 0..200 {
        let paint = set(cup, CONFIRMED, Value::Int(number));
        net.propose(ann, paint);
        net.run(Micros(500));
        if number == 100 {
            net.kill(first);
        }
    }
    net.run(Micros::from_millis(400));
    let second = net.leader().unwrap();
    assert_ne!(first, second);
    for player in [ann, bob] {
        let player = net.client(player);
        assert!(player.home().is_some_and(|home| home != first));
        let last = player.welcome();
        assert!(last.resumed, "no snapshot is needed");
        assert_eq!(player.received.welcomes.len(), 2);
    }
    let confirmed: Vec<_> = net.received(ann).confirmed.keys().copied().collect();
    let all: Vec<_> = (1..=201).map(ClientSeq).collect();
    assert_eq!(confirmed, all);

    net.assert_same_world();
}

#[test]
fn a_player_who_joins_while_the_leader_dies_joins_once() {
    let mut was_welcomed = [false; 2];
    for step in 0..40 {
        let mut net = Net::new(3);
        let first = net.wait_for_leader();
        let ann = net.begin("Ann");
        net.run(Micros(step * 100));
        was_welcomed[net.received(ann).welcomes.len()] = true;
        net.kill(first);
        net.run(Micros::from_millis(700));
        let leader = net.leader().unwrap();

        let world = net.core(leader).world();
        assert_eq!(world.players().len(), 1, "{step}");
        net.assert_same_world();
    }
    assert_eq!(
        was_welcomed, [true; 2],
        "crashes before and after the welcome"
    );
}
