//! A session survives any sequence of crashes and elections.

use proptest::prelude::*;
use synced_client::limits::DISCOVERY_CONNECTIONS_MAX;
use synced_protocol::{id::ServerId, time::Micros};

use super::stage::{AFTER_IDLE_TIMEOUT, ANN, Stage, config, ms};

/// The ticks of the servers take most of the time of a run, so they are longer than the default.
const TICK: Micros = ms(10);

/// A fault or an action.
#[derive(Debug, Clone, Copy)]
enum Fault {
    Kill(ServerId),
    Start(ServerId),
    Transfer(ServerId),
    Propose(i64),
    Wait(Micros),
}

fn faults() -> impl Strategy<Value = Vec<Fault>> {
    let server = || (1..=5_u16).prop_map(ServerId);
    let wait = |us_max: u64| (0..us_max).prop_map(|us| Fault::Wait(Micros(us)));
    let fault = prop_oneof![
        2 => server().prop_map(Fault::Kill),
        2 => server().prop_map(Fault::Start),
        3 => server().prop_map(Fault::Transfer),
        4 => any::<i64>().prop_map(Fault::Propose),
        4 => wait(20_000),
        2 => wait(900_000),
    ];
    prop::collection::vec(fault, 0..60)
}

fn apply(stage: &mut Stage, fault: Fault) {
    match fault {
        Fault::Kill(server) if stage.is_alive(server) => stage.kill(server),
        Fault::Start(server) if !stage.is_alive(server) => stage.start(server),
        Fault::Transfer(server) if stage.is_alive(server) => stage.request_transfer(server),
        Fault::Propose(color) => drop(stage.paint(color)),
        Fault::Wait(span) => stage.run(span),
        _ => {}
    }
}

fn assert_recovery(faults: &[Fault], standby: usize) {
    let mut config = config("Ann");
    config.standby_connections = standby;
    config.retry.give_up_after = None;
    let mut stage = Stage::with_tick(TICK).with_ann(config);
    faults.iter().for_each(|fault| apply(&mut stage, *fault));
    stage.start_all();
    let end = stage.now() + Micros::from_secs(9);
    stage.run(AFTER_IDLE_TIMEOUT);
    while stage.connected_servers(ANN).len() <= standby && stage.step(end) {}
    let last = stage.paint(1);
    stage.run(Micros::from_secs(1));
    let log = stage.log(ANN);
    assert_eq!(log.game.ended, None);
    assert_eq!(log.game.decisions.len() as u64, last.0);
    stage.assert_game_equals_world();
    let open_max = log.open_max;
    assert!(
        open_max <= standby + DISCOVERY_CONNECTIONS_MAX + 2,
        "{open_max}"
    );
    assert_eq!(log.open.len(), standby + 1);
    let reported = log.game.leaders.last().map(|(server, _)| *server);
    assert_eq!(reported, stage.client(ANN).home());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]
    #[test]
    fn after_any_faults_every_proposal_is_decided_exactly_once(
        faults in faults(), standby in 0..4_usize,
    ) {
        assert_recovery(&faults, standby);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(160))]
    #[test]
    fn the_same_holds_for_many_more_faults(faults in faults(), standby in 0..4_usize) {
        assert_recovery(&faults, standby);
    }
}
