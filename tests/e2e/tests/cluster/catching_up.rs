//! A server returns after the others have compacted their logs.

use synced_harness::{
    Outcome,
    bot::{Bot, Tolerance, spawn::spawn_number},
    cluster::SyncedCluster,
    folder,
};
use synced_protocol::{
    id::{NodeId, PropertyId},
    mutation::{Mutation, Transaction},
    value::Value,
};
use synced_server_core::requests::ClusterStatus;
use synced_testbed::builders::{set, steps};

use crate::{GAME, WRITE_INTERVAL, all_caught_up, assert_same_worlds, follower, options};

const ALL: [u16; 3] = [1, 2, 3];

/// Proposes a transaction and waits for its decision. A rate limit may reject it.
fn decide(player: &mut Bot, transaction: impl Into<Transaction>) -> Outcome {
    let seq = player.propose(transaction);
    player.settle()?;
    if player
        .proposals()
        .last_confirmation()
        .is_none_or(|last| last.seq != seq)
    {
        std::thread::sleep(WRITE_INTERVAL);
    }
    Ok(())
}

#[test]
fn a_server_behind_the_compacted_log_reconciles_instead_of_downloading() -> Outcome {
    let mut cluster = SyncedCluster::start(
        &folder::fresh("cluster-catching-up")?,
        &options().servers(3),
    )?;
    let mut player = Bot::join(cluster.url(), Bot::config(GAME.0, GAME.1, "writer"))?
        .tolerating(Tolerance::Rejections);
    let id = player.player();
    for first in (1..=1_000).step_by(50) {
        let spawns = steps(
            (first..first + 50)
                .map(|counter| Mutation::Spawn(spawn_number(NodeId::spawned(id, counter), id))),
        );
        decide(&mut player, spawns)?;
    }
    all_caught_up(&mut cluster, &ALL)?;
    let late = follower(&mut cluster)?;
    cluster.stop(late)?;

    // A server compacts after at least 9 MiB, and keeps only the last 8 MiB of entries.
    let running = cluster.running();
    let is_compacted = |status: &ClusterStatus| {
        running.iter().all(|server| {
            status
                .view_of(*server)
                .is_some_and(|view| view.snapshot > 1)
        })
    };
    for round in 0.. {
        if is_compacted(&cluster.status()?) {
            break;
        }
        assert!(round < 200, "the logs were not compacted");
        for number in 0..100 {
            let text = Value::String(format!("{number:16000}"));
            decide(
                &mut player,
                set(NodeId::spawned(id, 1), PropertyId(0), text),
            )?;
        }
    }

    cluster.run(late)?;
    all_caught_up(&mut cluster, &ALL)?;
    let status = cluster.status()?;
    assert_eq!(status.view_of(late).unwrap().snapshots_received, 0);
    cluster.stop(late)?;
    let stats = cluster.stats(late)?;
    assert_eq!(stats.server.counters.snapshots_reconciled, 1);
    assert_eq!(stats.server.counters.replica_mismatches, 0);

    // The result is on its disk.
    cluster.run(late)?;
    all_caught_up(&mut cluster, &ALL)?;
    let status = cluster.status()?;
    assert_eq!(status.view_of(late).unwrap().snapshots_received, 0);
    cluster.stop(late)?;
    assert_eq!(cluster.stats(late)?.server.counters.snapshots_reconciled, 0);
    player.leave()?;
    cluster.run(late)?;
    assert_same_worlds(cluster)
}
