//! Transactions that are cheap to send must not be expensive for the server.

use std::{fs, time::Duration};

use synced_client::event::SessionEvent;
use synced_harness::{
    Outcome,
    bot::{Bot, Tolerance, spawn::spawn_number},
    folder,
    server::SyncedServer,
    workload::counters::Counters,
};
use synced_protocol::{
    id::NodeId,
    limits::MAX_TRANSACTION_STEPS,
    mutation::{Access, Mutation, Policy, Spawn, Transaction, Transfer},
};
use synced_testbed::builders::{below, steps};

use crate::game::{game, server};

/// The number of children of the reparented node.
const TREE: u32 = 20_000;
const PLAYERS: usize = 10;
const TRANSACTIONS_EACH: usize = 5;
/// Frequent writes of the innocent players would cost more than all that is compared.
const WRITE_INTERVAL: Duration = Duration::from_millis(500);

/// Each transaction reparents the tree as often as possible and then fails, so no player gets an
/// event.
#[test]
fn reparenting_a_large_tree_repeatedly_costs_less_than_spawning_it() -> Outcome {
    let server = SyncedServer::start(&folder::fresh("costly")?, &server())?;
    let game = game();
    let config = |name: &str| Bot::config(&game.name, &game.version, name);
    let url = server.url();
    let mut movers = (0..PLAYERS)
        .map(|index| Bot::join(&url, config(&format!("mover {index}"))))
        .collect::<Outcome<Vec<_>>>()?;
    let innocent = Counters::start_pair([&url, &url], (&game.name, &game.version), WRITE_INTERVAL)?;

    let before = processor_time(&server);
    let tree = grow(&mut movers[0])?;
    // Sending the tree to the other players is part of its cost. A confirmation follows all of it.
    for mover in &mut movers[1..] {
        let node = NodeId::spawned(mover.player(), 1);
        mover.propose(Mutation::Spawn(spawn(node, NodeId::ROOT, mover)));
        mover.settle()?;
    }
    let making = processor_time(&server) - before;

    let tolerate = |mover: Bot| mover.tolerating(Tolerance::Rejections);
    let mut movers: Vec<_> = movers.into_iter().map(tolerate).collect();
    let before = processor_time(&server);
    for mover in &mut movers {
        for _ in 0..TRANSACTIONS_EACH {
            mover.propose(moves(tree));
        }
    }
    for mover in &mut movers {
        let mut answers = 0;
        mover.wait_for("every rejection", |event| {
            answers += usize::from(matches!(event, SessionEvent::Rejected { .. }));
            (answers == TRANSACTIONS_EACH).then_some(())
        })?;
    }
    let moving = processor_time(&server) - before;

    println!("making the tree took {making} ticks, moving it {moving}");
    assert!(moving < making, "the moves were not limited");
    innocent.end()?;
    movers
        .into_iter()
        .try_for_each(|mover| mover.leave().map(drop))?;
    server.stop()
}

/// Spawns a node with many children, and waits for the confirmation.
fn grow(player: &mut Bot) -> Outcome<NodeId> {
    let root = NodeId::spawned(player.player(), 1);
    player.propose(Mutation::Spawn(spawn(root, NodeId::ROOT, player)));
    for first in (2..=TREE).step_by(MAX_TRANSACTION_STEPS) {
        let counters = first..TREE.min(first + MAX_TRANSACTION_STEPS as u32);
        let spawns = counters.map(|counter| {
            let node = NodeId::spawned(player.player(), counter);
            Mutation::Spawn(spawn(node, root, player))
        });
        player.propose(steps(spawns));
    }
    player.settle()?;
    Ok(root)
}

fn spawn(node: NodeId, parent: NodeId, owner: &Bot) -> Spawn {
    Spawn {
        parent: below(parent, ""),
        policy: Policy {
            write: Access::Anyone,
            transfer: Transfer::Always,
            ..Policy::default()
        },
        properties: Vec::new(),
        ..spawn_number(node, owner.player())
    }
}

fn moves(tree: NodeId) -> Transaction {
    let to = |index| Mutation::Reparent {
        node: tree,
        parent: below(NodeId::ROOT, &format!("Place{index}")),
    };
    let missing = NodeId::derived(NodeId::ROOT, "Nothing");
    let fails = Mutation::Despawn { node: missing };
    steps((1..MAX_TRANSACTION_STEPS).map(to).chain([fails]))
}

/// Returns the server's CPU time in clock ticks.
fn processor_time(server: &SyncedServer) -> u64 {
    let stat = fs::read_to_string(format!("/proc/{}/stat", server.process_id())).unwrap();
    // The process name, which may contain anything, ends with the last bracket; user and system
    // time are the 12th and 13th field after it.
    let fields = stat.rsplit_once(')').unwrap().1.split_whitespace();
    fields
        .skip(11)
        .take(2)
        .map(|ticks| ticks.parse::<u64>().unwrap())
        .sum()
}
