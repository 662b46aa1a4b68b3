//! A session continues on another server when its own server fails.

use std::assert_matches;

use synced_client::{command::SessionCommand, event::EndReason, limits::FAILOVER_GRACE};
use synced_consensus::TICK;
use synced_protocol::{id::ServerId, link::Logic, time::Micros, value::Value};

use super::stage::{AFTER_IDLE_TIMEOUT, ANN, IDLE_TIMEOUT, SUSPICION, Stage, config, ms, trips};
use crate::{messages::CONFIRMED, mirror::Decision, net::server};

fn playing() -> Stage {
    Stage::new().with_ann(config("Ann"))
}

/// Kills the leader, which serves Ann, and elects `next`. Returns the time from the election until
/// the decision of a proposal that she has sent to the dead leader.
fn fail_over(stage: &mut Stage, next: ServerId) -> Micros {
    let leader = stage.leader().unwrap();
    assert_eq!(stage.client(ANN).home(), Some(leader));
    stage.kill(leader);
    let seq = stage.paint(7);
    stage.elect(next);
    stage.time_decision(seq)
}

#[test]
fn a_failover_takes_two_round_trips_after_the_election_and_is_not_reported() {
    let mut stage = playing();
    assert!(stage.client(ANN).poll_deadline().is_some());
    let first_term = stage.term();
    // The trips are the announcement, hello, welcome, proposal and confirmation.
    assert_eq!(fail_over(&mut stage, server(2)), SUSPICION + trips(5));
    let (game, term) = (stage.game(ANN), stage.term());
    assert_eq!((game.joins.len(), game.attempts.len()), (1, 0));
    // A standby server serves her, because it is next in line if the new leader fails.
    assert_eq!(game.leaders, [(server(1), first_term), (server(3), term)]);
    stage.run(AFTER_IDLE_TIMEOUT);
    let stats = &stage.game(ANN).stats;
    let (servers, counters) = (stats.servers, stats.counters);
    assert_eq!((servers.server, servers.term), (3, term.0));
    assert_eq!((servers.known, servers.watched), (5, 2));
    assert_eq!((counters.failovers, counters.reconnects), (1, 0));
    assert_eq!(stats.failover.count, 1);
}

#[test]
fn consecutive_failovers_do_not_get_slower() {
    let mut stage = playing();
    for _ in 0..3 {
        let next = stage.lead_at_home();
        stage.run(ms(100));
        let span = fail_over(&mut stage, next);
        assert!(span <= SUSPICION + trips(6), "{span:?}");
        stage.run(ms(600));
        stage.start_all();
    }
    assert_eq!(stage.game(ANN).leaders.len(), 4);
}

#[test]
fn a_new_leader_is_joined_as_soon_as_it_is_ready() {
    for next in [2, 3, 5].map(server) {
        let mut stage = playing();
        stage.lose_quorum();
        let seq = stage.paint(7);
        stage.run_until(IDLE_TIMEOUT, |net| net.client(ANN).home().is_none());
        stage.run(ms(40));
        stage.elect(next);
        stage.wait_for_leader();
        let span = stage.time_decision(seq);
        // A lease raises no event, so the servers notice it at their next tick.
        assert!(span <= TICK + trips(7), "{next}: {span:?}");
        assert!(stage.log(ANN).attempts < 12);
    }
}

#[test]
fn a_failover_without_a_standby_connection_takes_an_extra_handshake() {
    let mut stage = playing();
    for standby in [2, 3] {
        stage.drain(server(standby));
    }
    stage.run(ms(100));
    assert_eq!(stage.connected_servers(ANN), [1, 2, 3].map(server));
    let span = fail_over(&mut stage, server(5));
    assert_eq!(span, SUSPICION + trips(5 + 2));
    assert_eq!(stage.game(ANN).attempts.len(), 0);
}

#[test]
fn without_standby_connections_a_failover_takes_the_idle_timeout() {
    let mut config = config("Ann");
    config.standby_connections = 0;
    let mut stage = Stage::new().with_ann(config);
    assert_eq!(stage.log(ANN).open.len(), 1);
    let killed_at = stage.now();
    stage.kill(server(1));
    let seq = stage.paint(7);
    stage.run_until(IDLE_TIMEOUT, |net| net.client(ANN).home().is_none());
    let noticed_after = stage.now() - killed_at;
    assert!(noticed_after.0 >= IDLE_TIMEOUT.0 / 2, "{noticed_after:?}");
    let span = stage.time_decision(seq);
    assert!(span < ms(400), "{span:?}");
    assert!(stage.log(ANN).open_max <= 2);
}

#[test]
fn a_deposed_leader_redirects_its_players_without_a_reported_disconnect() {
    let mut stage = playing();
    let seq = stage.paint(7);
    stage.transfer(server(3));
    stage.drain(server(1));
    assert!(stage.time_decision(seq) <= ms(50));
    stage.run(AFTER_IDLE_TIMEOUT);
    let (game, home) = (stage.game(ANN), stage.client(ANN).home().unwrap());
    assert_ne!(home, server(1));
    assert_eq!(game.leaders.last(), Some(&(home, stage.term())));
    assert_eq!((game.joins.len(), game.attempts.len()), (1, 0));
    stage.assert_game_equals_world();
}

#[test]
fn proposals_made_without_a_leader_are_decided_once_and_in_order() {
    let mut stage = playing();
    stage.lose_quorum();
    let mut paint_later = |color| {
        stage.run(ms(2));
        stage.paint(color)
    };
    let seqs: Vec<_> = (0..50).map(&mut paint_later).collect();
    stage.elect(server(2));
    stage.run(ms(100));
    for seq in seqs {
        assert_eq!(stage.game(ANN).decisions[&seq], Decision::Confirmed);
    }
    stage.assert_game_equals_world();
    let cup = stage.core(server(2)).world().node(stage.own(ANN, 1));
    let color = cup.unwrap().property(CONFIRMED).unwrap();
    assert_eq!(*color.value(), Value::Int(49));
}

#[test]
fn a_failover_beyond_the_grace_period_is_reported_as_a_reconnection() {
    let mut stage = playing();
    stage.lose_quorum();
    stage.run(FAILOVER_GRACE - ms(1));
    assert_eq!(stage.game(ANN).attempts.len(), 0);
    stage.run(AFTER_IDLE_TIMEOUT);
    assert_eq!(stage.game(ANN).attempts.first(), Some(&1));
    stage.elect(server(2));
    stage.run(ms(50));
    let resumed = stage.game(ANN).joins.iter().map(|join| join.resumed);
    assert_eq!(resumed.collect::<Vec<_>>(), [false, true]);
}

#[test]
fn after_losing_all_servers_a_player_can_resume_on_any_of_them() {
    let mut stage = playing();
    (1..=5).for_each(|id| stage.kill(server(id)));
    stage.run(Micros::from_secs(3));
    let me = stage.game(ANN).player();
    assert_eq!(stage.game(ANN).attempts.first(), Some(&1));
    (3..=5).for_each(|id| stage.start(server(id)));
    stage.run(Micros::from_secs(6));
    let game = stage.game(ANN);
    let last = game.joins.last().unwrap();
    assert_eq!((last.resumed, last.player), (true, me));
    assert_eq!(game.ended, None);
    stage.assert_game_equals_world();
}

#[test]
fn without_a_new_leader_the_session_ends_after_the_time_limit() {
    let mut config = config("Ann");
    config.retry.give_up_after = Some(Micros::from_secs(20));
    let mut stage = Stage::new().with_ann(config);
    stage.lose_quorum();
    stage.run(Micros::from_secs(30));
    let log = stage.log(ANN);
    assert_matches!(log.game.ended, Some(EndReason::Closed(_)));
    assert_eq!(log.open.len(), 0, "no connection remains open");
    assert!(log.attempts < 60, "{}", log.attempts);
}

#[test]
fn a_player_may_connect_to_any_server_and_is_redirected() {
    for entry in (1..=5).map(server) {
        let mut stage = Stage::new();
        stage.drain(entry);
        stage.run(ms(100));
        stage.enter(config("Ann"), entry);
        stage.run(ms(200));
        let (game, home) = (stage.game(ANN), stage.client(ANN).home().unwrap());
        assert_ne!(home, entry);
        assert_eq!((game.joins.len(), game.attempts.len()), (1, 0));
        assert_eq!(game.leaders, [(home, stage.term())]);
        assert_eq!(game.servers.len(), 5);
    }
}

#[test]
fn leaving_closes_every_connection() {
    let mut stage = playing();
    assert_eq!(stage.connected_servers(ANN).len(), 3);
    stage.command(ANN, SessionCommand::Leave);
    stage.run(ms(100));
    assert_eq!(stage.log(ANN).open.len(), 0);
    assert!(stage.client(ANN).is_finished());
    assert_eq!(stage.game(ANN).ended, Some(EndReason::Left));
}

#[test]
fn a_restarted_server_becomes_a_standby_again_without_constant_retries() {
    let mut stage = playing();
    stage.kill(server(2));
    stage.kill(server(3));
    // The quorum needs this server, but Ann cannot use it.
    stage.machine_mut(server(4)).is_reachable = false;
    stage.run(Micros::from_secs(60));
    assert_eq!(stage.connected_servers(ANN), [1, 5].map(server));
    let attempts = stage.log(ANN).attempts;
    assert!(attempts < 40, "{attempts}");
    stage.start(server(3));
    stage.run(Micros::from_secs(10));
    assert_eq!(stage.connected_servers(ANN), [1, 3, 5].map(server));
}

#[test]
fn a_rolling_restart_loses_no_proposal_and_is_not_reported() {
    let mut stage = playing();
    let mut seqs = Vec::new();
    for id in 1..=5 {
        if stage.leader() == Some(server(id)) {
            stage.transfer(server(id % 5 + 1));
        }
        seqs.push(stage.paint(id.into()));
        stage.run(ms(30));
        stage.kill(server(id));
        seqs.push(stage.paint((10 + id).into()));
        stage.run(Micros::from_secs(2));
        stage.start(server(id));
        stage.run(Micros::from_secs(9));
    }
    let game = stage.game(ANN);
    assert_eq!((game.attempts.len(), game.joins.len()), (0, 1));
    for seq in seqs {
        assert_eq!(game.decisions[&seq], Decision::Confirmed);
    }
    stage.assert_game_equals_world();
}
