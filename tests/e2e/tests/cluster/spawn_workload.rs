//! A workload that spawns nodes one after another. Every confirmed spawn must be seen exactly once
//! and in order.

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use synced_client::event::SessionEvent;
use synced_harness::{Failure, Outcome, counter_workload, headless::HeadlessPlayer};
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    mutation::Mutation,
};

use crate::{GAME, WRITE_INTERVAL};

const POLL: Duration = Duration::from_millis(1);
/// The timeout for the last confirmations. Allows for a busy machine.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(30);

/// The two players, who play until the workload ends.
pub(crate) struct SpawnWorkload {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<Outcome<SpawnPlayers>>,
}

impl SpawnWorkload {
    pub(crate) fn begin(url: &str) -> Outcome<Self> {
        let join = |name| HeadlessPlayer::join(url, HeadlessPlayer::config(GAME.0, GAME.1, name));
        let mut players = SpawnPlayers {
            creator: join("creator")?,
            watcher: join("watcher")?,
            proposed: 0,
            confirmed: Vec::new(),
            unknown: BTreeSet::new(),
            seen: Vec::new(),
        };
        let stop = Arc::<AtomicBool>::default();
        let thread = thread::spawn({
            let stop = stop.clone();
            move || players.create_until(&stop).map(|()| players)
        });
        Ok(Self { stop, thread })
    }

    /// Stops the workload and checks that the watcher and a late joiner see exactly the confirmed
    /// spawns.
    pub(crate) fn check(self, url: &str) -> Outcome {
        self.stop.store(true, Ordering::Relaxed);
        let mut players = self.thread.join().unwrap()?;
        let creator = players.creator.player();
        println!("{} nodes created", players.confirmed.len());
        // Spawns with an unknown outcome may or may not exist.
        players.seen.retain(|node| !players.unknown.contains(node));
        let [seen, confirmed] = [&players.seen, &players.confirmed];
        let differ = |(seen, confirmed)| seen != confirmed;
        assert!(
            seen == confirmed,
            "confirmed spawns were not seen exactly once and in order: {} seen, {} confirmed, {} of unknown outcome; the first difference is at {:?}",
            seen.len(),
            confirmed.len(),
            players.unknown.len(),
            seen.iter().zip(confirmed).position(differ)
        );
        let mut found = Vec::new();
        let config = HeadlessPlayer::config(GAME.0, GAME.1, "newcomer");
        let newcomer = HeadlessPlayer::join_with_events(url, config, |event| {
            found.extend(spawned_by(creator, &event));
        })?;
        found.retain(|node| !players.unknown.contains(node));
        found.sort_by_key(|node| node.counter());
        assert!(
            found == players.confirmed,
            "a late joiner does not see the confirmed spawns"
        );
        for player in [newcomer, players.watcher, players.creator] {
            player.leave()?;
        }
        Ok(())
    }
}

struct SpawnPlayers {
    creator: HeadlessPlayer,
    watcher: HeadlessPlayer,
    proposed: u32,
    confirmed: Vec<NodeId>,
    unknown: BTreeSet<NodeId>,
    seen: Vec<NodeId>,
}

impl SpawnPlayers {
    fn create_until(&mut self, stop: &AtomicBool) -> Outcome {
        let mut next = Instant::now();
        while !stop.load(Ordering::Relaxed) {
            if Instant::now() >= next {
                next += WRITE_INTERVAL;
                self.create();
            }
            self.listen()?;
            thread::sleep(POLL);
        }
        let deadline = Instant::now() + ANSWER_TIME_MAX;
        while !self.is_settled() && Instant::now() < deadline {
            self.listen()?;
            thread::sleep(POLL);
        }
        Ok(())
    }

    /// Proposes the next spawn. The node's counter equals the proposal's sequence number.
    fn create(&mut self) {
        self.proposed += 1;
        let node = self.node(ClientSeq(self.proposed.into()));
        let spawn = counter_workload::spawn(node, &self.creator);
        self.creator.propose(Mutation::Spawn(spawn));
    }

    fn node(&self, seq: ClientSeq) -> NodeId {
        NodeId::spawned(self.creator.player(), seq.0 as u32)
    }

    fn is_settled(&self) -> bool {
        self.confirmed.len() + self.unknown.len() == self.proposed as usize
            && self.seen_of_known_outcome() >= self.confirmed.len()
    }

    fn seen_of_known_outcome(&self) -> usize {
        let seen = self.seen.iter();
        seen.filter(|node| !self.unknown.contains(node)).count()
    }

    fn listen(&mut self) -> Outcome {
        while let Some(event) = self.creator.next_event() {
            match event {
                SessionEvent::CommitEnd(end) => {
                    let node = end.own.map(|seq| self.node(seq));
                    self.confirmed.extend(node);
                }
                SessionEvent::OutcomeUnknown { seq } => drop(self.unknown.insert(self.node(seq))),
                SessionEvent::Rejected { seq, reason } => {
                    return Err(Failure::new(format!("{seq} was rejected: {reason}")));
                }
                other => fail_if_ended(&other)?,
            }
        }
        let creator = self.creator.player();
        while let Some(event) = self.watcher.next_event() {
            self.seen.extend(spawned_by(creator, &event));
            fail_if_ended(&event)?;
        }
        Ok(())
    }
}

fn spawned_by(creator: PlayerId, event: &SessionEvent) -> Option<NodeId> {
    match event {
        SessionEvent::Spawned(spawned) => Some(spawned.spawn.node),
        _ => None,
    }
    .filter(|node| node.spawner() == Some(creator))
}

fn fail_if_ended(event: &SessionEvent) -> Outcome {
    match event {
        SessionEvent::Ended(reason) => Err(Failure::new(format!("a session ended: {reason:?}"))),
        _ => Ok(()),
    }
}
