//! Conflicts between claims to a body, and the checks of a touch's time and reach.

use synced_protocol::{
    id::{LogIndex, NodeId, PropertyId},
    link::{ConnectionId, Event, Measurement, PathStats},
    live::Loss,
    mutation::Mutation,
    simulation::{SimulationClaim, TouchTime},
    time::Micros,
    value::{BodyState, Value},
};

use crate::common::{
    TestSession,
    messages::{free_body, give, live, position_report, steps, timed_touch},
};

struct Court {
    session: TestSession,
    ball: NodeId,
    /// The last entry that the players have seen when they make a claim.
    seen: LogIndex,
}

impl Court {
    fn new() -> (Self, [ConnectionId; 3]) {
        let mut session = TestSession::new();
        let players = ["Ann", "Bob", "Cat"].map(|name| session.join(name));
        let ball = NodeId::spawned(session.player(players[0]), 1);
        session.propose(players[0], free_body(ball));
        let seen = session.log_index();
        (
            Self {
                session,
                ball,
                seen,
            },
            players,
        )
    }

    fn ago(&self, millis: i64) -> Micros {
        self.session.session_time().shifted(-1000 * millis)
    }

    fn touch(&mut self, player: ConnectionId, age_ms: i64) {
        let touch = timed_touch(&[self.ball], self.ago(age_ms), self.seen);
        self.session.propose(player, touch);
    }

    fn claim(&mut self, player: ConnectionId, claim: SimulationClaim) {
        let nodes = vec![self.ball];
        self.session
            .propose(player, Mutation::Simulate { nodes, claim });
    }

    fn grab(&mut self, player: ConnectionId, age_ms: i64) {
        let time = TouchTime {
            at: self.ago(age_ms),
            seen: self.seen,
        };
        let (nodes, claim) = (vec![self.ball], SimulationClaim::Grab { time });
        let take = give(self.ball, self.session.player(player));
        self.session
            .propose(player, steps([take, Mutation::Simulate { nodes, claim }]));
    }

    fn report(&mut self, player: ConnectionId, node: NodeId, x: f32) {
        let report = position_report(self.session.player(player), node, x);
        self.session.send_datagram(player, report);
    }

    /// Whether the player owns or simulates the ball.
    fn has_ball(&self, player: ConnectionId) -> bool {
        let ball = self.session.world_of(player).node(self.ball).unwrap();
        [ball.owner(), ball.simulator().player].contains(&self.session.player(player))
    }
}

#[test]
fn the_earliest_touch_wins_in_every_order_of_arrival() {
    for (ages, winner) in [([20, 30, 10], 1), ([10, 20, 30], 2), ([10, 10, 10], 0)] {
        for order in [
            [0, 1, 2],
            [0, 2, 1],
            [1, 0, 2],
            [1, 2, 0],
            [2, 0, 1],
            [2, 1, 0],
        ] {
            let (mut court, players) = Court::new();
            for index in order {
                court.touch(players[index], ages[index]);
            }
            assert!(court.has_ball(players[winner]), "{ages:?} {order:?}");
            court.session.assert_same_world(&players);
        }
    }
}

#[test]
fn an_answer_takes_the_body_and_the_answered_touch_still_wins_its_conflicts() {
    let (mut court, [ann, bob, cat]) = Court::new();
    let before = court.seen;
    court.touch(ann, 30);
    court.seen = court.session.world_of(bob).log_index();
    court.touch(bob, 10);
    court.seen = before;
    court.touch(cat, 20);
    assert!(court.has_ball(bob));
}

#[test]
fn only_the_last_four_touches_of_two_seconds_decide_conflicts() {
    for (answers, wait_ms, wins) in [
        (3, 0, false),
        (4, 0, true),
        (0, 2000, false),
        (0, 2001, true),
    ] {
        let (mut court, players @ [ann, _, cat]) = Court::new();
        let before = court.seen;
        court.touch(ann, 30);
        for turn in 1..=answers {
            court.seen = court.session.log_index();
            court.touch(players[turn % 2], 10);
        }
        court.session.advance(Micros::from_millis(wait_ms));
        court.seen = before;
        court.touch(cat, 20);
        assert_eq!(court.has_ball(cat), wins, "{answers} {wait_ms}");
    }
}

#[test]
fn a_repeated_touch_by_the_simulator_blocks_nobody() {
    let (mut court, [ann, bob, _]) = Court::new();
    court.touch(ann, 30);
    let first = court.session.log_index();
    court.touch(ann, 20);
    court.seen = first;
    court.touch(bob, 10);
    assert!(court.has_ball(bob));
}

#[test]
fn a_new_stroke_by_the_simulator_beats_a_later_touch_in_both_orders() {
    for order in [[0, 1], [1, 0]] {
        let (mut court, players @ [ann, ..]) = Court::new();
        court.touch(ann, 30);
        court.seen = court.session.log_index();
        for index in order {
            court.touch(players[index], [20, 10][index]);
        }
        assert!(court.has_ball(ann), "{order:?}");
    }
}

#[test]
fn a_touch_of_two_bodies_loses_only_the_contested_one() {
    let (mut court, [ann, bob, _]) = Court::new();
    let other = NodeId::spawned(court.session.player(ann), 2);
    court.session.propose(ann, free_body(other));
    court.touch(ann, 30);
    let both = timed_touch(&[court.ball, other], court.ago(10), court.seen);
    court.session.propose(bob, both);
    assert!(court.has_ball(ann));
    court.ball = other;
    assert!(court.has_ball(bob));
}

#[test]
fn a_teleport_or_push_loses_to_a_touch_until_it_has_seen_it() {
    let claims: [fn(LogIndex) -> SimulationClaim; 2] = [
        |since| SimulationClaim::Touch { since },
        |since| SimulationClaim::Contact { since },
    ];
    for claim in claims {
        let (mut court, [ann, bob, _]) = Court::new();
        court.claim(bob, claim(court.seen));
        court.touch(ann, 0);
        court.claim(bob, claim(court.seen));
        assert!(court.has_ball(ann));
        court.claim(bob, claim(court.session.log_index()));
        assert!(court.has_ball(bob));
    }
}

#[test]
fn a_contact_takes_a_touched_body_after_half_a_second() {
    let (mut court, [ann, bob, _]) = Court::new();
    court.touch(ann, 0);
    court.session.advance(Micros::from_millis(501));
    court.claim(bob, SimulationClaim::Contact { since: court.seen });
    assert!(court.has_ball(bob));
}

#[test]
fn a_grab_loses_only_to_an_earlier_touch_that_arrived_first() {
    for (age_ms, wins) in [(10, false), (30, true)] {
        let (mut court, [ann, bob, _]) = Court::new();
        court.touch(ann, 20);
        court.grab(bob, age_ms);
        assert_eq!((court.has_ball(bob), court.has_ball(ann)), (wins, !wins));
    }
    let (mut court, [ann, bob, _]) = Court::new();
    court.grab(bob, 10);
    court.touch(ann, 20);
    assert!(court.has_ball(bob) && !court.has_ball(ann));
}

#[test]
fn a_touch_that_has_lost_does_not_deny_the_winners_grab() {
    let (mut court, [ann, bob, _]) = Court::new();
    court.touch(ann, 20);
    court.touch(bob, 30);
    court.grab(bob, 10);
    assert_eq!(court.session.client(bob).rejected, []);
}

#[test]
fn a_touch_is_refused_if_the_latency_does_not_explain_its_time() {
    for (round_trip_ms, limit_ms) in [(0, 300_i64), (150, 900), (60_000, 2000), (150, -500)] {
        let (mut court, [connection, ..]) = Court::new();
        let stats = PathStats {
            round_trip: Micros::from_millis(round_trip_ms),
            loss: Loss(0),
            send_rate: 0,
            receive_rate: 0,
        };
        let path = Measurement::Path { connection, stats };
        court.session.handle(Event::Measured(path));
        court.touch(connection, limit_ms + limit_ms.signum());
        assert!(!court.has_ball(connection), "{limit_ms}");
        assert_eq!(court.session.client(connection).rejected.len(), 1);
        court.touch(connection, limit_ms);
        assert!(court.has_ball(connection), "{limit_ms}");
    }
}

#[test]
fn a_touch_out_of_reach_counts_only_as_a_teleport() {
    for (speed, x, is_near) in [
        (None, 3.5, true),
        (None, 4.5, false),
        (Some(15.0), 12.5, true),
        (Some(15.0), -12.5, true),
        (Some(15.0), 13.5, false),
    ] {
        let (mut court, [ann, bob, cat]) = Court::new();
        court.claim(cat, SimulationClaim::Touch { since: court.seen });
        court.report(cat, court.ball, 0.0);
        if let Some(speed) = speed {
            let state = Value::Body(BodyState {
                position: [0.0; 3],
                rotation: [0.0, 0.0, 0.0, 1.0],
                linear_velocity: [speed, 0.0, 0.0],
                angular_velocity: [0.0; 3],
            });
            let datagram = live(1, court.ago(0), &[(court.ball, PropertyId(0), state)]);
            court.session.send_datagram(cat, datagram);
        }
        for (counter, x) in [(1, 100.0), (2, x)] {
            let hand = court.session.spawn(bob, counter);
            court.report(bob, hand, x);
        }
        court.session.advance(Micros::from_millis(320));
        court.touch(bob, 20);
        assert!(court.has_ball(bob), "an uncontested claim succeeds");
        court.touch(ann, 10);
        assert_eq!(court.has_ball(bob), is_near, "{speed:?} {x}");
        court.touch(bob, 20);
        assert_eq!(court.has_ball(bob), is_near, "{speed:?} {x}");
    }
}

#[test]
fn a_distant_gift_does_not_put_its_owner_out_of_reach() {
    let (mut court, [ann, bob, cat]) = Court::new();
    court.claim(cat, SimulationClaim::Touch { since: court.seen });
    court.report(cat, court.ball, 0.0);
    let gift = court.session.spawn(cat, 1);
    court.report(cat, gift, 100.0);
    court
        .session
        .propose(cat, give(gift, court.session.player(bob)));
    court.session.advance(Micros::from_millis(320));
    court.touch(bob, 20);
    court.touch(ann, 10);
    assert!(court.has_ball(bob));
}

#[test]
fn a_touch_of_more_than_64_bodies_has_no_time() {
    for (count, wins) in [(64, true), (65, false)] {
        let (mut court, [ann, bob, _]) = Court::new();
        court.touch(ann, 10);
        let touch = timed_touch(&vec![court.ball; count], court.ago(20), court.seen);
        court.session.propose(bob, touch);
        assert_eq!(court.has_ball(bob), wins);
    }
}
