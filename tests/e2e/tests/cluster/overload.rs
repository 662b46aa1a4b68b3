//! Players write more than the servers can confirm.

use std::{net::Ipv4Addr, thread, time::Duration};

use synced_harness::{
    Outcome,
    attack::{Attacker, Target},
    bot::Bot,
    cluster::SyncedCluster,
    folder,
    workload::{
        Workload,
        counters::{CounterWrites, Counters},
    },
};
use synced_protocol::message::{Game, JoinKey, Refusal};

use crate::{GAME, assert_same_worlds, options, until};

const WRITERS: usize = 8;
/// The election timeout of five such ticks outlasts the stalls of a busy machine, but is far
/// shorter than the time for which the writes queue.
const TICK_US: u32 = 100_000;

/// Each player writes as often as its session allows.
fn flood(cluster: &SyncedCluster) -> Outcome<Workload<Counters>> {
    let join = |index| {
        let config = Bot::config(GAME.0, GAME.1, &format!("writer {index}"));
        Bot::join(cluster.url(), config)
    };
    let writes = CounterWrites {
        writers: WRITERS,
        padding_bytes: 1_024,
        interval: Duration::from_micros(1_300),
    };
    Counters::start((0..WRITERS).map(join).collect::<Outcome<_>>()?, writes)
}

#[test]
fn an_overloaded_cluster_keeps_its_leader_and_every_confirmed_write() -> Outcome {
    let options = options().servers(3).set("cluster_tick_us", TICK_US);
    let mut cluster = SyncedCluster::start(&folder::fresh("cluster-overload")?, &options)?;
    let term = |cluster: &mut SyncedCluster| {
        cluster.until("a leader", |status| {
            Some(status.view_of(status.leader?)?.term)
        })
    };
    let leader = cluster.leader()?;
    let workload = flood(&cluster)?;
    let before = term(&mut cluster)?;
    until("the leader is busy", || {
        Ok(cluster.stats(leader)?.server.budget.busy_percent >= 90)
    })?;
    for _ in 0..10 {
        workload.wait_for_more(2_000)?;
    }
    workload.end()?;
    assert_eq!(term(&mut cluster)?, before);
    assert_same_worlds(cluster)
}

#[test]
fn an_overloaded_server_refuses_new_players_until_the_load_ends() -> Outcome {
    let folder = folder::fresh("cluster-overload-refusal")?;
    let cluster = SyncedCluster::start(&folder, &options().servers(1))?;
    let target = Target {
        server: cluster
            .url()
            .split(['/', '#'])
            .nth(2)
            .unwrap()
            .parse()
            .unwrap(),
        certificate: cluster.directory().join("ca.pem"),
        game: Game {
            name: GAME.0.to_owned(),
            version: GAME.1.to_owned(),
        },
    };
    let mut hosts = 1..=u8::MAX;
    // Each attempt is another player from another address, so that no quota refuses it.
    let mut refusal = || -> Outcome<_> {
        thread::sleep(Duration::from_secs(1));
        let host = hosts.next().unwrap();
        let newcomer = Attacker::new(Ipv4Addr::new(127, 0, 1, host), &target)?;
        let mut hello = newcomer.hello("newcomer");
        hello.key = JoinKey([host; 16]);
        Ok(newcomer.block_on(newcomer.ask(hello))?.err())
    };
    let workload = flood(&cluster)?;
    until("a player is refused", || {
        Ok(refusal()? == Some(Refusal::Overloaded))
    })?;
    workload.end()?;
    until("a player is admitted", || Ok(refusal()?.is_none()))?;
    cluster.end()
}
