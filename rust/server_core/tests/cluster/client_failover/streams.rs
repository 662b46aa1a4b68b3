//! Live data continues after a failover.

use glam::{Quat, Vec3};
use rtrb::{Producer, RingBuffer};
use synced_client::{TrackerFeed, command::SessionCommand, teleport::TeleportMark};
use synced_protocol::{
    id::{NodeId, ServerId},
    input::InputFrame,
    time::Micros,
    value::Value,
};

use super::stage::{AFTER_IDLE_TIMEOUT, ANN, SUSPICION, Stage, config, ms};
use crate::{messages::LIVE, net::server};

const BOB: usize = 1;

/// Two players of the leader, the first of whom has a moving hand.
struct HandFailover {
    stage: Stage,
    node: NodeId,
    samples: Producer<InputFrame>,
    taken: u64,
}

/// Returns the sample of a hand that has moved for `t` seconds.
fn hand(sampled_at: Micros, t: f32) -> InputFrame {
    InputFrame {
        sampled_at,
        position: Vec3::new(0.4 * (5.0 * t).sin(), 1.2, -0.3 * t),
        orientation: Quat::from_rotation_y(3.0 * t),
        linear_velocity: Vec3::new(2.0 * (5.0 * t).cos(), 0.0, -0.3),
        angular_velocity: Vec3::new(0.0, 3.0, 0.0),
        ..InputFrame::default()
    }
}

impl HandFailover {
    fn new() -> Self {
        let mut stage = Stage::new();
        for name in ["Ann", "Bob"] {
            let mut config = config(name);
            config.live.thinning = false;
            stage.enter(config, server(1));
        }
        stage.run(AFTER_IDLE_TIMEOUT);
        let node = stage.spawn(ANN, 1);
        let (samples, taken) = RingBuffer::new(256);
        let feed = TrackerFeed::new(taken);
        stage.command(ANN, SessionCommand::AttachTracker { node, feed });
        let mut test = Self {
            stage,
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
            self.stage.run(ms(1));
            let frame = hand(self.stage.now(), self.taken as f32 * 1e-3);
            self.samples.push(frame).unwrap();
            self.taken += 1;
        }
    }

    /// Moves the hand until `next` has won an election, and returns the time that this has taken.
    fn elect(&mut self, next: ServerId) -> Micros {
        let start = self.stage.now();
        self.stage.favor(next);
        while !self.stage.has_won(next) {
            assert!(self.stage.now() < start + ms(500), "{next} is not elected");
            self.swing(1);
        }
        self.stage.heal();
        self.stage.now() - start
    }

    /// Kills the leader, which serves both players. Returns the duration of the election.
    fn fail_over(&mut self, next: ServerId) -> Micros {
        let leader = self.stage.leader().unwrap();
        for player in self.stage.clients() {
            assert_eq!(player.home(), Some(leader));
        }
        self.stage.kill(leader);
        let election = self.elect(next);
        self.swing(500);
        election
    }

    /// Returns the longest gap between the samples that the other player received, starting at
    /// session time `from`.
    fn longest_gap(&self, from: Micros) -> Micros {
        let frames = &self.stage.game(BOB).inputs[&self.node];
        let times = frames.iter().map(|frame| frame.sampled_at);
        let times: Vec<_> = times.filter(|at| *at >= from).collect();
        let gaps = times.windows(2).map(|pair| pair[1] - pair[0]);
        gaps.max().unwrap()
    }
}

#[test]
fn a_failover_loses_only_samples_sent_to_the_dead_leader() {
    for next in [2, 5].map(server) {
        let mut test = HandFailover::new();
        let begun = test.stage.session_time(next);
        let election = test.fail_over(next);
        let newest = test.stage.game(BOB).inputs[&test.node].last();
        let behind = test.stage.session_time(next) - newest.unwrap().sampled_at;
        assert!(behind < ms(15), "{behind:?}");
        let gap = test.longest_gap(begun - ms(50));
        assert!(gap <= election + SUSPICION + ms(6), "{gap:?}, {election:?}");
    }
}

#[test]
fn a_value_sent_to_a_dead_server_is_resent_after_the_failover() {
    let mut test = HandFailover::new();
    test.stage.lose_quorum();
    let value = Value::Int(7);
    let set = SessionCommand::SetLive {
        mark: TeleportMark::default(),
        node: test.node,
        property: LIVE,
        at: test.stage.now(),
        value: value.clone(),
    };
    test.stage.command(ANN, set);
    test.swing(40);
    test.elect(server(2));
    test.swing(100);
    let seen = &test.stage.game(BOB).live;
    assert_eq!(
        seen.get(&(test.node, LIVE)).map(|live| &live.1),
        Some(&value)
    );
}

#[test]
fn a_failover_keeps_the_playout_delay_and_is_not_reported_as_a_loss() {
    let mut test = HandFailover::new();
    let before = test.stage.game(BOB).delays.clone();
    assert_eq!(before.len(), 1);
    for _ in 0..3 {
        let next = test.stage.lead_at_home();
        test.swing(100);
        test.fail_over(next);
        test.stage.start_all();
    }
    let game = test.stage.game(BOB);
    for (player, delay) in before {
        let now = game.delays[&player];
        assert!(now <= delay + ms(2), "{delay:?} became {now:?}");
    }
    assert_eq!((game.joins.len(), game.attempts.len()), (1, 0));
    assert_eq!(game.leaders.len(), 4);
    assert_eq!(Some(game.leaders[3].0), test.stage.client(BOB).home());
    test.swing(1_000);
    let counters = test.stage.game(BOB).stats.counters;
    assert_eq!((counters.failovers, counters.live_lost), (3, 0));
}
