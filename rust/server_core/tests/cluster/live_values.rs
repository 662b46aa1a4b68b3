//! Live values are replicated, so that the next leader has them.

use synced_client::command::SessionCommand;
use synced_protocol::{
    id::{NodeId, PlayerId},
    input::{InputFrame, Precision},
    live::{Fit, LiveWriter},
    time::Micros,
    value::Value,
};

use crate::{
    messages::{LIVE, live, set},
    net::{Net, server},
};

const TOLD_BY: Micros = Micros::from_millis(150);

/// Starts a cluster in which Ann owns a cup.
fn with_a_cup(servers: u16) -> (Net, usize, NodeId) {
    let mut net = Net::new(servers);
    net.wait_for_leader();
    let ann = net.join("Ann");
    let cup = net.spawn(ann, 1);
    net.run(Micros::from_millis(50));
    (net, ann, cup)
}

fn stream(net: &mut Net, player: usize, cup: NodeId, number: i64) {
    let home = net.client(player).home().unwrap();
    let now = net.session_time(home);
    let value = (cup, LIVE, Value::Int(number));
    net.send_datagram(player, live(number as u32, now, &[value]));
    net.run(Micros(500));
}

fn kill_the_leader(net: &mut Net) {
    let leader = net.leader().unwrap();
    net.kill(leader);
    net.run(Micros::from_millis(300));
}

fn confirmed_value(net: &Net, node: NodeId) -> Value {
    let leader = net.leader().unwrap();
    let world = net.core(leader).world();
    let node = world.node(node).unwrap();
    node.property(LIVE).unwrap().value().clone()
}

#[test]
fn late_joiners_get_live_values_from_before_a_failover() {
    let (mut net, ann, cup) = with_a_cup(5);
    let hand = net.spawn(ann, 2);
    net.run(Micros::from_millis(20));
    stream(&mut net, ann, cup, 1);
    net.run(TOLD_BY);
    stream(&mut net, ann, cup, 2);
    let home = net.client(ann).home().unwrap();
    let now = net.session_time(home);
    let mut writer = LiveWriter::default();
    writer.begin(9, now);
    let frame = InputFrame {
        sampled_at: now,
        ..InputFrame::default()
    };
    assert_eq!(writer.input(hand, &[frame], Precision::Fine), Fit::Written);
    net.send_datagram(ann, writer.bytes().to_vec());
    net.run(TOLD_BY);
    kill_the_leader(&mut net);
    let bob = net.join("Bob");
    let values = net.received(bob).live.iter();
    let values: Vec<_> = values
        .map(|entry| (entry.node, entry.value.clone()))
        .collect();
    assert_eq!(values, [(cup, Value::Int(2))]);
    let poses = net.received(bob).poses.iter();
    let poses: Vec<_> = poses.map(|pose| (pose.node, pose.sent_at)).collect();
    assert_eq!(poses, [(hand, now)]);
}

#[test]
fn the_next_leader_commits_live_values_of_players_who_never_return() {
    let (mut net, ann, cup) = with_a_cup(5);
    stream(&mut net, ann, cup, 7);
    net.run(TOLD_BY);
    net.disconnect(ann);
    kill_the_leader(&mut net);
    assert_eq!(confirmed_value(&net, cup), Value::Int(0));
    net.run(net.config.resume_grace);
    net.run(Micros::from_millis(100));
    assert_eq!(confirmed_value(&net, cup), Value::Int(7));
    net.assert_same_world();
}

#[test]
fn a_committed_value_is_not_undone_by_older_live_ones() {
    let (mut net, ann, cup) = with_a_cup(3);
    stream(&mut net, ann, cup, 1);
    net.propose(ann, set(cup, LIVE, Value::Int(2)));
    net.run(TOLD_BY);
    kill_the_leader(&mut net);
    let bob = net.join("Bob");
    assert!(net.received(bob).live.is_empty());
    net.leave(ann);
    net.run(Micros::from_millis(100));
    assert_eq!(confirmed_value(&net, cup), Value::Int(2));
}

#[test]
fn a_restarted_server_is_sent_all_live_values_again() {
    let (mut net, ann, cup) = with_a_cup(3);
    stream(&mut net, ann, cup, 5);
    net.run(TOLD_BY);
    let leader = net.leader().unwrap();
    let late = [1, 2, 3]
        .map(server)
        .into_iter()
        .rfind(|id| *id != leader)
        .unwrap();
    net.kill(late);
    net.run(Micros::from_secs(1));
    net.start(late);
    net.run(Micros::from_millis(500));
    let request = format!(r#"{{"do":"transfer","to":{}}}"#, late.0);
    assert!(net.request(leader, &request)["ok"].is_object());
    net.run(Micros::from_millis(200));
    assert_eq!(net.leader(), Some(late));
    let bob = net.join("Bob");
    assert_eq!(net.received(bob).live.len(), 1);
}

#[test]
fn live_values_are_replicated_once_per_change() {
    let (mut net, ann, cup) = with_a_cup(3);
    net.run(Micros::from_secs(1));
    let leader = net.leader().unwrap();
    let sent = |net: &Net| net.stats(leader).counters.standby_frames_sent;
    let before = sent(&net);
    net.run(Micros::from_secs(1));
    assert_eq!(sent(&net), before);
    stream(&mut net, ann, cup, 5);
    net.run(Micros::from_secs(1));
    assert_eq!(sent(&net), before + 2, "one frame per follower");
}

#[test]
fn players_lost_with_the_leader_lose_their_nodes_after_the_grace_period() {
    let (mut net, ann, cup) = with_a_cup(3);
    net.disconnect(ann);
    kill_the_leader(&mut net);
    let leader = net.leader().unwrap();
    let owner = |net: &Net| {
        let core = net.core(leader);
        core.world().node(cup).unwrap().owner()
    };
    assert_eq!(owner(&net), net.client(ann).id());
    net.run(net.config.resume_grace);
    assert_eq!(owner(&net), PlayerId::SERVER);
}

#[test]
fn values_that_agree_are_sent_once_and_a_server_that_missed_one_catches_up() {
    let mut net = Net::new(3);
    let leader = net.wait_for_leader();
    let other = server(leader.0 % 3 + 1);
    let [ann, bob, cid] =
        [("Ann", leader), ("Bob", leader), ("Cid", other)].map(|(name, at)| net.join_at(name, at));
    let cup = net.spawn(ann, 1);
    net.run(Micros::from_secs(1));
    let value = |number| Value::PackedByteArray(vec![number; 400]);
    let hold = |net: &mut Net, number| {
        net.act_as_client(ann, |client, at| {
            client.command(
                at,
                SessionCommand::SetLive {
                    node: cup,
                    property: LIVE,
                    at,
                    mark: Default::default(),
                    value: value(number),
                },
            )
        });
    };
    for number in 0..3 {
        hold(&mut net, number);
        net.run(Micros::from_secs(1));
    }
    // This is longer than a server keeps a value that nobody renews.
    net.run(Micros::from_secs(5));
    assert_eq!(
        [bob, cid].map(|player| net.received(player).relayed),
        [3, 3]
    );
    let dan = net.join_at("Dan", other);
    net.run(Micros::from_secs(2));
    assert_eq!(net.received(dan).relayed, 1, "the value is still alive");

    net.partition(&[other]);
    hold(&mut net, 3);
    net.run(Micros::from_millis(10));
    net.heal();
    assert_eq!(net.received(cid).values.last(), Some(&value(2)));
    net.run(Micros::from_millis(1_500));
    assert_eq!(net.received(cid).values, [0, 1, 2, 3].map(value));
    assert_eq!(net.received(cid).welcomes.len(), 1);
}
