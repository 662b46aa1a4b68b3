//! Tests that live data continues after a failover.

use crate::common::{
    POSE,
    cluster::{SimulatedCluster, after_idle_timeout, server_id},
    cup, game, hand, ms,
};
use rtrb::{Producer, RingBuffer};
use synced_client::{SessionConfig, TrackerFeed, command::SessionCommand, teleport::TeleportMark};
use synced_protocol::{
    id::NodeId, input::InputFrame, mutation::Mutation, time::Micros, value::Value,
};

const ANN: usize = 0;
const BOB: usize = 1;
/// The time from a leader's failure to the election of the next leader, in milliseconds.
const ELECTION: u64 = 8;

struct HandFailover {
    cluster: SimulatedCluster,
    node: NodeId,
    samples: Producer<InputFrame>,
    taken: u64,
}

impl HandFailover {
    /// Two players, the first of whom has a moving hand.
    fn new() -> Self {
        let mut cluster = SimulatedCluster::new(5);
        for name in ["ann", "bob"] {
            let mut config = SessionConfig::new(game(), name);
            config.live.thinning = false;
            cluster.join(config);
        }
        cluster.run(after_idle_timeout());
        let ann = cluster.me(ANN);
        let node = NodeId::spawned(ann, 1);
        let (samples, taken) = RingBuffer::new(256);
        cluster.propose(ANN, Mutation::Spawn(cup(node, ann)));
        let feed = TrackerFeed::new(taken);
        cluster.command(ANN, SessionCommand::AttachTracker { node, feed });
        let mut test = Self {
            cluster,
            node,
            samples,
            taken: 0,
        };
        test.swing(1_000);
        test
    }

    /// Moves the hand for `millis` milliseconds.
    fn swing(&mut self, millis: u64) {
        for _ in 0..millis {
            self.cluster.run(ms(1));
            let frame = hand(self.cluster.now(), self.taken * 1_000);
            self.samples.push(frame).unwrap();
            self.taken += 1;
        }
    }

    fn fail_over(&mut self, next: usize) {
        let leader = self.cluster.true_leader().unwrap();
        self.cluster.kill(leader);
        self.swing(ELECTION);
        self.cluster.elect(next);
        self.swing(500);
    }

    /// Returns the longest gap between the samples that the other player received, starting at
    /// session time `from`.
    fn longest_gap(&self, from: Micros) -> Micros {
        let frames = &self.cluster.client(BOB).game.inputs[&self.node];
        let times = frames.iter().map(|frame| frame.sampled_at);
        let times: Vec<_> = times.filter(|at| *at >= from).collect();
        let gaps = times.windows(2).map(|pair| pair[1] - pair[0]);
        gaps.max().unwrap()
    }
}

#[test]
fn a_failover_loses_only_samples_sent_to_the_dead_leader() {
    for next in [1, 4] {
        let mut test = HandFailover::new();
        let begun = test.cluster.session_time();
        test.fail_over(next);
        let newest = test.cluster.client(BOB).game.inputs[&test.node].last();
        let behind = test.cluster.session_time() - newest.unwrap().sampled_at;
        assert!(behind < ms(15), "{behind:?}");
        let gap = test.longest_gap(begun - ms(50));
        assert!(gap <= ms(14 + 13), "{gap:?}");
    }
}

#[test]
fn a_value_sent_to_a_dead_server_is_resent_after_the_failover() {
    let mut test = HandFailover::new();
    let leader = test.cluster.true_leader().unwrap();
    test.cluster.kill(leader);
    let value = Value::Vector3([1.0, 2.0, 3.0]);
    let set = SessionCommand::SetLive {
        mark: TeleportMark::default(),
        node: test.node,
        property: POSE,
        at: test.cluster.now(),
        value: value.clone(),
    };
    test.cluster.command(ANN, set);
    test.swing(5 * ELECTION);
    test.cluster.elect(1);
    test.swing(100);
    let seen = &test.cluster.client(BOB).game.live;
    assert_eq!(seen.get(&(test.node, POSE)).map(|it| &it.1), Some(&value));
}

#[test]
fn a_failover_keeps_the_playout_delay_and_is_not_reported_as_a_loss() {
    let mut test = HandFailover::new();
    let before = test.cluster.client(BOB).game.delays.clone();
    assert_eq!(before.len(), 1);
    for next in [1, 2, 3] {
        test.fail_over(next);
    }
    let game = &test.cluster.client(BOB).game;
    for (player, delay) in before {
        let now = game.delays[&player];
        assert!(now <= delay + ms(2), "{delay:?} became {now:?}");
    }
    assert_eq!((game.joins.len(), game.attempts.len()), (1, 0));
    assert_eq!(game.leaders.len(), 4);
    assert_eq!(game.leaders[3].0, server_id(3));
    test.swing(1_000);
    let counters = test.cluster.client(BOB).game.stats.counters;
    assert_eq!((counters.failovers, counters.live_lost), (3, 0));
}
