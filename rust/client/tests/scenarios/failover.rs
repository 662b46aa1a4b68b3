//! Tests failover: a session continues with the next leader of a simulated cluster.

use crate::common::{
    authored_cup,
    cluster::{LATENCY, SimulatedCluster, after_idle_timeout, server_id},
    game, give,
    mirror::Decision,
    ms, paint,
};
use proptest::prelude::*;
use synced_client::{
    SessionConfig,
    command::SessionCommand,
    event::EndReason,
    limits::{DISCOVERY_CONNECTIONS_MAX, FAILOVER_GRACE, SUSPICION_MIN},
};
use synced_protocol::{
    id::{ClientSeq, Term},
    link::Logic,
    mutation::Mutation,
    time::Micros,
};

/// The time from a leader's failure to the election of the next leader.
const ELECTION: Micros = Micros::from_millis(8);
/// The maximum time that a player waits for the dead leader to respond after the election.
const SUSPICION: Micros = Micros(4 * LATENCY.0 + SUSPICION_MIN.0);

fn config() -> SessionConfig {
    SessionConfig::new(game(), "ann")
}

/// Five servers, and a player who holds a cup.
fn playing() -> SimulatedCluster {
    playing_with(config())
}

fn playing_with(config: SessionConfig) -> SimulatedCluster {
    let mut cluster = SimulatedCluster::new(5);
    let player = cluster.join(config);
    cluster.run(after_idle_timeout());
    cluster.propose(player, Mutation::Spawn(authored_cup()));
    cluster.run(ms(100));
    let me = cluster.me(player);
    cluster.propose(player, give(authored_cup().node, me));
    cluster.run(ms(100));
    assert_eq!(cluster.client(0).game.decisions.len(), 2);
    cluster
}

fn is_decided(cluster: &SimulatedCluster, seq: ClientSeq) -> bool {
    cluster.client(0).game.decisions.contains_key(&seq)
}

/// Kills the leader and elects `next`. Returns the time until the next proposal is confirmed.
fn fail_over(cluster: &mut SimulatedCluster, next: usize) -> Micros {
    let leader = cluster.true_leader().unwrap();
    let killed_at = cluster.now();
    cluster.kill(leader);
    let seq = cluster.propose(0, paint(authored_cup().node, 7));
    cluster.run(ELECTION);
    cluster.elect(next);
    assert!(
        cluster.run_until(cluster.now() + after_idle_timeout(), |cluster| is_decided(
            cluster, seq
        ))
    );
    cluster.now() - killed_at
}

#[test]
fn a_failover_takes_two_round_trips_after_the_election_and_is_not_reported() {
    let mut cluster = playing();
    let before = cluster.client(0).session.poll_deadline();
    assert!(before.is_some());
    let span = fail_over(&mut cluster, 1);
    // Five one-way trips: the announcement, hello, welcome, proposal and confirmation.
    assert_eq!(span, ELECTION + SUSPICION + Micros(5 * LATENCY.0));
    let game = &cluster.client(0).game;
    assert_eq!((game.joins.len(), game.attempts.as_slice()), (1, &[][..]));
    assert_eq!(
        game.leaders,
        [(server_id(0), Term(1)), (server_id(1), Term(2))]
    );
    cluster.run(after_idle_timeout());
    let stats = &cluster.client(0).game.stats;
    let servers = stats.servers;
    assert_eq!((servers.server, servers.term), (2, 2));
    assert_eq!((servers.known, servers.watched), (5, 2));
    assert_eq!(
        (stats.counters.failovers, stats.counters.reconnects),
        (1, 0)
    );
    assert!(stats.failover.count == 1);
}

#[test]
fn consecutive_failovers_do_not_get_slower() {
    let mut cluster = playing();
    for next in [1, 2, 3] {
        let span = fail_over(&mut cluster, next);
        let expected = ELECTION + SUSPICION + Micros(6 * LATENCY.0);
        assert!(span <= expected, "{span:?}");
        cluster.run(ms(600));
        cluster.start(next - 1);
    }
    assert_eq!(cluster.client(0).game.leaders.len(), 4);
}

#[test]
fn a_new_leader_is_joined_as_soon_as_it_is_ready() {
    for next in [1, 2, 4] {
        let mut cluster = playing();
        cluster.kill(0);
        let seq = cluster.propose(0, paint(authored_cup().node, 7));
        let after = ms(40);
        cluster.elect_to_serve(next, after);
        let elected_at = cluster.now();
        assert!(
            cluster.run_until(cluster.now() + after_idle_timeout(), |cluster| is_decided(
                cluster, seq
            ))
        );
        let span = cluster.now() - elected_at;
        assert!(span <= after + Micros(7 * LATENCY.0), "{span:?}");
        assert!(cluster.client(0).attempts < 12);
    }
}

#[test]
fn a_failover_without_a_standby_connection_takes_an_extra_handshake() {
    let mut cluster = playing();
    assert_eq!(cluster.connected_servers(0).len(), 3);
    assert!(!cluster.connected_servers(0).contains(&4));
    let span = fail_over(&mut cluster, 4);
    assert_eq!(span, ELECTION + SUSPICION + Micros((5 + 1 + 2) * LATENCY.0));
    assert_eq!(cluster.client(0).game.attempts, [] as [u32; 0]);
}

#[test]
fn without_standby_connections_a_failover_takes_the_idle_timeout() {
    let mut config = config();
    config.standby_connections = 0;
    let mut cluster = playing_with(config);
    assert_eq!(cluster.connected_servers(0).len(), 1);
    let span = fail_over(&mut cluster, 3);
    assert!(span > ms(1_000) && span < ms(1_400), "{span:?}");
    assert!(cluster.client(0).connections_max <= 2);
}

#[test]
fn a_deposed_leader_redirects_its_players_without_a_reported_disconnect() {
    let mut cluster = playing();
    let seq = cluster.propose(0, paint(authored_cup().node, 7));
    cluster.elect(2);
    assert!(cluster.run_until(cluster.now() + ms(50), |cluster| is_decided(cluster, seq)));
    cluster.run(after_idle_timeout());
    let game = &cluster.client(0).game;
    assert_eq!(game.leaders.last(), Some(&(server_id(2), Term(2))));
    assert_eq!((game.joins.len(), game.attempts.len()), (1, 0));
    game.assert_equals(&cluster.server_world());
}

#[test]
fn proposals_made_without_a_leader_are_decided_once_and_in_order() {
    let mut cluster = playing();
    cluster.kill(0);
    let node = authored_cup().node;
    let seqs: Vec<_> = (0..50)
        .map(|colour| {
            cluster.run(ms(2));
            cluster.propose(0, paint(node, colour))
        })
        .collect();
    cluster.elect(1);
    cluster.run(ms(100));
    let game = &cluster.client(0).game;
    for seq in seqs {
        assert_eq!(game.decisions.get(&seq), Some(&Decision::Confirmed));
    }
    game.assert_equals(&cluster.server_world());
    let world = cluster.server_world();
    let colours = world.node(node).unwrap().properties();
    assert_eq!(*colours[0].value(), synced_protocol::value::Value::Int(49));
}

#[test]
fn a_failover_beyond_the_grace_period_is_reported_as_a_reconnection() {
    let mut cluster = playing();
    cluster.kill(0);
    cluster.run(FAILOVER_GRACE - ms(1));
    assert_eq!(cluster.client(0).game.attempts.len(), 0);
    cluster.run(after_idle_timeout());
    assert_eq!(cluster.client(0).game.attempts.first(), Some(&1));
    cluster.elect(1);
    cluster.run(ms(50));
    let joins = &cluster.client(0).game.joins;
    assert_eq!(
        joins.iter().map(|join| join.resumed).collect::<Vec<_>>(),
        [false, true]
    );
}

#[test]
fn after_losing_all_servers_a_player_can_resume_on_any_of_them() {
    let mut cluster = playing();
    (0..5).for_each(|server| cluster.kill(server));
    cluster.run(Micros::from_secs(3));
    let me = cluster.me(0);
    assert_eq!(cluster.client(0).game.attempts.first(), Some(&1));
    (2..5).for_each(|server| cluster.start(server));
    cluster.elect(3);
    cluster.run(Micros::from_secs(6));
    let game = &cluster.client(0).game;
    assert_eq!(
        game.joins.last().map(|join| (join.resumed, join.player)),
        Some((true, me))
    );
    assert_eq!(game.ended, None);
    game.assert_equals(&cluster.server_world());
}

#[test]
fn without_a_new_leader_the_session_ends_after_the_time_limit() {
    let mut config = config();
    config.retry.give_up_after = Some(Micros::from_secs(20));
    let mut cluster = playing_with(config);
    cluster.kill(0);
    cluster.run(Micros::from_secs(30));
    let player = cluster.client(0);
    assert!(matches!(player.game.ended, Some(EndReason::Closed(_))));
    assert_eq!(
        cluster.connected_servers(0).len(),
        0,
        "no connection remains open"
    );
    assert!(player.attempts < 60, "{}", player.attempts);
}

#[test]
fn a_player_may_connect_to_any_server_and_is_redirected() {
    for leader in 0..5 {
        let mut cluster = SimulatedCluster::new(5);
        cluster.elect(leader);
        cluster.run(ms(10));
        cluster.join(config());
        cluster.run(ms(200));
        let game = &cluster.client(0).game;
        assert_eq!((game.joins.len(), game.attempts.len()), (1, 0));
        assert_eq!(game.leaders, [(server_id(leader), Term(2))]);
        assert_eq!(game.servers.len(), 5);
    }
}

#[test]
fn leaving_closes_every_connection() {
    let mut cluster = playing();
    assert_eq!(cluster.connected_servers(0).len(), 3);
    cluster.command(0, SessionCommand::Leave);
    cluster.run(ms(100));
    assert_eq!(cluster.connected_servers(0).len(), 0);
    assert!(cluster.client(0).session.is_finished());
    assert_eq!(cluster.client(0).game.ended, Some(EndReason::Left));
}

#[test]
fn a_restarted_server_becomes_a_standby_again_without_constant_retries() {
    let mut cluster = playing();
    [1, 2, 3]
        .into_iter()
        .for_each(|server| cluster.kill(server));
    cluster.run(Micros::from_secs(60));
    assert_eq!(
        cluster
            .connected_servers(0)
            .iter()
            .filter(|server| **server == 4)
            .count(),
        1
    );
    let tries = cluster.client(0).attempts;
    assert!(tries < 40, "{tries}");
    cluster.start(2);
    cluster.run(Micros::from_secs(10));
    let mut connected_servers = cluster.connected_servers(0);
    connected_servers.sort_unstable();
    assert_eq!(connected_servers, [0, 2, 4]);
}

#[test]
fn a_rolling_restart_loses_no_proposal_and_is_not_reported() {
    let mut cluster = playing();
    let node = authored_cup().node;
    let mut seqs = Vec::new();
    for server in 0..5 {
        if cluster.true_leader() == Some(server) {
            cluster.elect((server + 1) % 5);
        }
        seqs.push(cluster.propose(0, paint(node, server as i64)));
        cluster.run(ms(30));
        cluster.kill(server);
        seqs.push(cluster.propose(0, paint(node, 10 + server as i64)));
        cluster.run(Micros::from_secs(2));
        cluster.start(server);
        cluster.run(Micros::from_secs(9));
    }
    let game = &cluster.client(0).game;
    assert_eq!((game.attempts.len(), game.joins.len()), (0, 1));
    assert!(
        seqs.iter()
            .all(|seq| game.decisions[seq] == Decision::Confirmed)
    );
    game.assert_equals(&cluster.server_world());
}

/// A fault or an action.
#[derive(Debug, Clone)]
enum Fault {
    Kill(usize),
    Start(usize),
    Elect(usize),
    Propose(i64),
    Wait(u64),
}

fn faults() -> impl Strategy<Value = Vec<Fault>> {
    let fault = prop_oneof![
        2 => (0..5_usize).prop_map(Fault::Kill),
        2 => (0..5_usize).prop_map(Fault::Start),
        3 => (0..5_usize).prop_map(Fault::Elect),
        4 => any::<i64>().prop_map(Fault::Propose),
        4 => (0..20_000_u64).prop_map(Fault::Wait),
        2 => (0..900_000_u64).prop_map(Fault::Wait),
    ];
    prop::collection::vec(fault, 0..60)
}

fn apply_fault(cluster: &mut SimulatedCluster, fault: &Fault) {
    match *fault {
        Fault::Kill(server) if cluster.is_alive(server) => cluster.kill(server),
        Fault::Start(server) if !cluster.is_alive(server) => cluster.start(server),
        Fault::Elect(server) if cluster.is_alive(server) => cluster.elect(server),
        Fault::Propose(colour) => {
            cluster.propose(0, paint(authored_cup().node, colour));
        }
        Fault::Wait(us) => cluster.run(Micros(us)),
        _ => {}
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]
    #[test]
    fn after_any_faults_every_proposal_is_decided_exactly_once(
        faults in faults(), standby in 0..4_usize,
    ) {
        let mut config = config();
        config.standby_connections = standby;
        config.retry.give_up_after = None;
        let mut cluster = playing_with(config);
        faults.iter().for_each(|fault| apply_fault(&mut cluster, fault));
        (0..5).filter(|server| !cluster.is_alive(*server)).collect::<Vec<_>>()
            .into_iter().for_each(|server| cluster.start(server));
        cluster.elect(2);
        cluster.run(Micros::from_secs(9));
        let last = cluster.propose(0, paint(authored_cup().node, 1));
        cluster.run(Micros::from_secs(1));
        let player = cluster.client(0);
        prop_assert_eq!(&player.game.ended, &None);
        prop_assert_eq!(player.game.decisions.len() as u64, last.0);
        player.game.assert_equals(&cluster.server_world());
        prop_assert!(player.connections_max <= standby + DISCOVERY_CONNECTIONS_MAX + 2, "{} connections", player.connections_max);
        prop_assert_eq!(cluster.connected_servers(0).len(), standby + 1);
        prop_assert_eq!(player.game.leaders.last().map(|leader| leader.0), Some(server_id(2)));
    }
}
