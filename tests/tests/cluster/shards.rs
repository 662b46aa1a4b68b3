//! Transactions over three shards, while the operator moves their subtrees and their servers are killed.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::{Duration, Instant},
};

use synced_client::event::SessionEvent;
use synced_protocol::{
    id::{ClientSeq, NodeId, PropertyId},
    mutation::{Access, Mutation, Transaction},
    value::Value,
};
use synced_tests::{Outcome, cluster::SyncedCluster, counter_workload, headless::HeadlessPlayer};

use crate::{
    CLUSTER_COMMAND_TIME, all_caught_up, assert_same_worlds,
    linearizable::{join, rounds},
    start_five,
};

const SERVERS: [u16; 5] = [1, 2, 3, 4, 5];
/// A player makes so many transactions at once, and then pauses: less than its rate limit.
const BURST: (usize, Duration) = (4, Duration::from_millis(8));
/// The time between two faults.
const PAUSE: Duration = Duration::from_millis(400);

#[test]
fn transactions_over_three_shards_commit_through_moves_and_kills() -> Outcome {
    let mut cluster = start_five("shards")?;
    let mut owner = join(&cluster, "owner")?;
    let mut rooms = [1, 2, 3].map(|it| NodeId::spawned(owner.player(), it));
    for (number, room) in rooms.iter().enumerate() {
        let mut spawn = counter_workload::spawn(*room, &owner);
        (spawn.parent.path, spawn.name) = ("Main".to_owned(), format!("Room{number}"));
        spawn.policy.write = Access::Anyone;
        let seq = owner.propose(Mutation::Spawn(spawn));
        assert!(is_committed(&mut owner, seq)?);
        cluster.shards_until(&["split", &format!("/root/Main/Room{number}")], |_| true)?;
    }
    let players = [owner, join(&cluster, "second")?, join(&cluster, "third")?];
    let is_over = &AtomicBool::new(false);
    let (faults, played) = thread::scope(|scope| {
        let threads = players.map(|mut player| {
            rooms.rotate_left(1);
            scope.spawn(move || (play(&mut player, rooms, is_over), player))
        });
        let faults = (0..rounds()).try_for_each(|round| move_and_kill(&mut cluster, round));
        is_over.store(true, Ordering::Relaxed);
        (faults, threads.map(|it| it.join().unwrap()))
    });
    faults?;
    let mut outcomes = Vec::new();
    for (committed, player) in played {
        outcomes.extend(committed?);
        player.leave()?;
    }
    let (all, aborted) = (outcomes.len(), outcomes.iter().filter(|it| !**it).count());
    println!("{aborted} of {all} transactions were aborted");
    // A sample of this size shows no commit rate, so none may be aborted.
    assert!(all > 100 && aborted == 0);
    assert_same_worlds(cluster)
}

/// Moves a room, and kills its server, or each other time the leader.
fn move_and_kill(cluster: &mut SyncedCluster, round: usize) -> Outcome {
    let (room, to) = (format!("Main/Room{}", round % 3), SERVERS[round % 5]);
    cluster.shards_until(&["move", &room, "--to", &to.to_string()], |_| true)?;
    thread::sleep(PAUSE);
    let killed = if round.is_multiple_of(2) {
        to
    } else {
        cluster.leader()?
    };
    cluster.kill(killed)?;
    thread::sleep(PAUSE);
    cluster.run(killed)?;
    all_caught_up(cluster, &SERVERS)
}

/// Changes all rooms at once, again and again. Returns for each time whether it was committed.
fn play(
    player: &mut HeadlessPlayer,
    rooms: [NodeId; 3],
    is_over: &AtomicBool,
) -> Outcome<Vec<bool>> {
    let (mut outcomes, mut longest) = (Vec::new(), Duration::ZERO);
    while !is_over.load(Ordering::Relaxed) {
        let set = |node| Mutation::SetProperties {
            node,
            properties: vec![(PropertyId(0), Value::Int(outcomes.len() as i64))],
        };
        let change = Transaction {
            guards: Vec::new(),
            steps: rooms.map(set).into(),
        };
        let start = Instant::now();
        for seq in [(); BURST.0].map(|()| player.propose(change.clone())) {
            outcomes.push(is_committed(player, seq)?);
        }
        longest = longest.max(start.elapsed());
        thread::sleep(BURST.1);
    }
    println!("{} waited {longest:?} at most", player.player());
    Ok(outcomes)
}

/// Waits for the next decision, which has to be that of this proposal.
fn is_committed(player: &mut HeadlessPlayer, expected: ClientSeq) -> Outcome<bool> {
    let decision = |event| match event {
        SessionEvent::CommitEnd(end) => Some((end.own?, Some(true))),
        SessionEvent::Rejected { seq, .. } => Some((seq, Some(false))),
        SessionEvent::OutcomeUnknown { seq } => Some((seq, None)),
        _ => None,
    };
    let (seq, is_committed) = player.wait_for("a decision", CLUSTER_COMMAND_TIME, decision)?;
    assert_eq!(seq, expected);
    assert!(is_committed.is_some(), "the outcome of {seq} is unknown");
    Ok(is_committed == Some(true))
}
