//! A workload for clusters: one player writes increasing numbers, and another checks that each
//! arrives exactly once and in order.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use synced_client::{
    SessionConfig,
    event::{EndReason, SessionEvent},
    limits::PROPOSALS_PER_SECOND_MAX,
};
use synced_protocol::{
    id::{NodeId, PropertyId},
    mutation::{Lane, Mutation, PropertySpec, Spawn},
    time::Micros,
    value::Value,
};

use crate::{Failure, Outcome, headless::HeadlessPlayer, spawn::spawn_own};

/// The timeout for the last confirmations. Allows for a busy machine.
const SETTLE_TIME_MAX: Duration = Duration::from_secs(30);
/// How often the players poll for events.
const POLL: Duration = Duration::from_millis(1);
/// The only property of a node created by [`spawn`].
pub const NUMBER: PropertyId = PropertyId(0);

/// Two players who write and read until the workload ends.
pub struct CounterWorkload {
    stop: Arc<AtomicBool>,
    confirmed: Arc<AtomicU64>,
    thread: JoinHandle<Outcome<CounterHistory>>,
}

/// The events that the two players observed.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct CounterHistory {
    /// When each number was confirmed to its writer, in local time; the first number is 1.
    pub confirmed_at: Vec<Micros>,
    /// The numbers that the watcher saw, in order.
    pub seen: Vec<u64>,
    /// Every event of either player that a game would show as an error.
    pub errors: Vec<String>,
    /// The number of `ServerChanged` events of both players.
    pub server_changes: usize,
    /// How often either player lost its connection and reconnected.
    pub reconnects: usize,
}

impl CounterWorkload {
    /// Joins with the writer at the first URL and the watcher at the second, and writes a number
    /// every `interval`.
    ///
    /// # Errors
    /// Fails if a player cannot join, or if `interval` exceeds the client's proposal rate limit,
    /// because queuing would add latency.
    pub fn begin(urls: [&str; 2], game: (&str, &str), interval: Duration) -> Outcome<Self> {
        if interval * PROPOSALS_PER_SECOND_MAX < Duration::from_secs(1) {
            return Err(Failure::new(format!(
                "one write every {interval:?} exceeds {PROPOSALS_PER_SECOND_MAX} proposals per second"
            )));
        }
        let join = |url, name| HeadlessPlayer::join(url, config(game, name));
        let players = Players {
            writer: join(urls[0], "writer")?,
            watcher: join(urls[1], "watcher")?,
            history: CounterHistory::default(),
            written: 0,
        };
        let (stop, confirmed) = (Arc::<AtomicBool>::default(), Arc::<AtomicU64>::default());
        let thread = thread::spawn({
            let (stop, confirmed) = (stop.clone(), confirmed.clone());
            move || players.play(interval, &stop, &confirmed)
        });
        Ok(Self {
            stop,
            confirmed,
            thread,
        })
    }

    /// Returns how many numbers have been confirmed.
    #[must_use]
    pub fn confirmed(&self) -> u64 {
        self.confirmed.load(Ordering::Relaxed)
    }

    /// Waits until this many more numbers are confirmed.
    ///
    /// # Errors
    /// Fails on timeout or if the workload has stopped.
    pub fn wait_for_more(&self, more: u64) -> Outcome {
        let goal = self.confirmed() + more;
        let deadline = Instant::now() + SETTLE_TIME_MAX;
        while self.confirmed() < goal {
            if self.thread.is_finished() {
                return Err(Failure::new("the players ended early"));
            }
            if Instant::now() > deadline {
                let confirmed = self.confirmed();
                return Err(Failure::new(format!(
                    "only {confirmed} of {goal} writes were confirmed within {} s",
                    SETTLE_TIME_MAX.as_secs()
                )));
            }
            thread::sleep(POLL);
        }
        Ok(())
    }

    /// Stops writing, and waits until every number is confirmed and seen.
    ///
    /// # Errors
    /// Fails if a player's session has ended.
    pub fn end(self) -> Outcome<CounterHistory> {
        self.stop.store(true, Ordering::Relaxed);
        let ended = self.thread.join();
        ended.map_err(|_| Failure::new("the players panicked"))?
    }
}

impl CounterHistory {
    /// Checks that each number was confirmed, and seen once and in order, and that there was no
    /// error.
    ///
    /// # Errors
    /// Describes the first violated condition.
    pub fn check(&self) -> Outcome {
        if !self.errors.is_empty() {
            return Err(
                Failure::new("players were shown errors").with("errors", &self.errors.join("\n"))
            );
        }
        let written = self.confirmed_at.len() as u64;
        let wrong = self
            .seen
            .iter()
            .zip(1..)
            .find(|(seen, number)| *seen != number);
        match wrong {
            Some((seen, number)) => Err(Failure::new(format!("expected {number}, but saw {seen}"))),
            None if self.seen.len() as u64 != written => {
                let seen = self.seen.len();
                Err(Failure::new(format!(
                    "{written} writes were confirmed, but {seen} were seen"
                )))
            }
            None => Ok(()),
        }
    }

    /// Returns the time from the last confirmation of a server killed at `at` to the first
    /// confirmation of the next leader.
    #[must_use]
    pub fn gap_at(&self, at: Micros) -> Option<Micros> {
        self.gap_between(at, at + IN_FLIGHT_TIME_MAX)
    }

    /// Returns the longest gap between two confirmations that ends after `since`.
    #[must_use]
    pub fn gap_after(&self, since: Micros) -> Option<Micros> {
        self.gap_between(since, Micros(u64::MAX))
    }

    /// Like [`gap_after`](Self::gap_after), but only for gaps that begin before `until`.
    #[must_use]
    pub fn gap_between(&self, since: Micros, until: Micros) -> Option<Micros> {
        let pairs = self.confirmed_at.windows(2);
        let gaps = pairs
            .filter(|pair| pair[1] >= since && pair[0] < until)
            .map(|pair| pair[1].since(pair[0]));
        gaps.max()
    }
}

/// How long packets may still arrive from a server after it was killed.
const IN_FLIGHT_TIME_MAX: Micros = Micros::from_millis(50);

struct Players {
    writer: HeadlessPlayer,
    watcher: HeadlessPlayer,
    history: CounterHistory,
    written: u64,
}

impl Players {
    fn play(
        mut self,
        interval: Duration,
        stop: &AtomicBool,
        confirmed: &AtomicU64,
    ) -> Outcome<CounterHistory> {
        let node = NodeId::spawned(self.writer.player(), 1);
        self.writer
            .propose(Mutation::Spawn(spawn(node, &self.writer)));
        let mut next = Instant::now();
        let mut deadline = None;
        loop {
            self.listen(node)?;
            confirmed.store(self.history.confirmed_at.len() as u64, Ordering::Relaxed);
            if stop.load(Ordering::Relaxed) {
                let deadline = *deadline.get_or_insert(Instant::now() + SETTLE_TIME_MAX);
                if self.is_settled() || Instant::now() > deadline {
                    return self.leave();
                }
            } else if Instant::now() >= next {
                next = (next + interval).max(Instant::now());
                self.write(node);
            }
            thread::sleep(POLL);
        }
    }

    fn write(&mut self, node: NodeId) {
        self.written += 1;
        let value = Value::Int(self.written.cast_signed());
        let properties = vec![(NUMBER, value)];
        self.writer
            .propose(Mutation::SetProperties { node, properties });
    }

    fn is_settled(&self) -> bool {
        let [confirmed, seen] = [self.history.confirmed_at.len(), self.history.seen.len()];
        confirmed as u64 == self.written && seen as u64 == self.written
    }

    fn listen(&mut self, node: NodeId) -> Outcome {
        while let Some(event) = self.writer.next_event() {
            match event {
                // The first commit is the node's spawn.
                SessionEvent::CommitEnd(end) if end.own.is_some_and(|seq| seq.0 > 1) => {
                    self.history.confirmed_at.push(end.received_at);
                }
                other => self.history.take("writer", other)?,
            }
        }
        while let Some(event) = self.watcher.next_event() {
            match event {
                SessionEvent::PropertySet {
                    node: of,
                    value: Value::Int(number),
                    ..
                } if of == node => {
                    self.history.seen.push(number.cast_unsigned());
                }
                other => self.history.take("watcher", other)?,
            }
        }
        Ok(())
    }

    fn leave(self) -> Outcome<CounterHistory> {
        self.writer.leave()?;
        self.watcher.leave()?;
        Ok(self.history)
    }
}

impl CounterHistory {
    fn take(&mut self, who: &str, event: SessionEvent) -> Outcome {
        match event {
            SessionEvent::Ended(EndReason::Left) => {}
            SessionEvent::Ended(reason) => {
                return Err(Failure::new(format!("{who} was disconnected: {reason:?}")));
            }
            SessionEvent::Rejected { seq, reason } => self
                .errors
                .push(format!("{who}: {seq} rejected: {reason:?}")),
            SessionEvent::OutcomeUnknown { seq } => self
                .errors
                .push(format!("{who}: the outcome of {seq} is unknown")),
            SessionEvent::ServerChanged { .. } => self.server_changes += 1,
            SessionEvent::Reconnecting { attempt: 1, .. } => self.reconnects += 1,
            SessionEvent::Joined(joined) if joined.resumed => {}
            SessionEvent::Joined(_) => self
                .errors
                .push(format!("{who}: had to rejoin instead of resuming")),
            _ => {}
        }
        Ok(())
    }
}

fn config((game, version): (&str, &str), name: &str) -> SessionConfig {
    HeadlessPlayer::config(game, version, name)
}

/// A node that only its owner writes, and that despawns when the owner leaves.
#[must_use]
pub fn spawn(node: NodeId, owner: &HeadlessPlayer) -> Spawn {
    let number = PropertySpec {
        path: ".:number".to_owned(),
        lane: Lane::Confirmed,
        value: Value::Int(0),
    };
    spawn_own(node, owner.player(), "Steady", vec![number])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn history(confirmed: u64, seen: &[u64]) -> CounterHistory {
        CounterHistory {
            confirmed_at: (0..confirmed).map(|number| Micros(number * 4)).collect(),
            seen: seen.to_vec(),
            ..CounterHistory::default()
        }
    }

    #[test]
    fn missing_repeated_and_reordered_numbers_are_detected() {
        assert!(history(3, &[1, 2, 3]).check().is_ok());
        for seen in [
            &[1, 2][..],
            &[1, 3],
            &[1, 1, 2, 3],
            &[1, 3, 2],
            &[1, 2, 3, 4],
        ] {
            assert!(history(3, seen).check().is_err(), "{seen:?}");
        }
    }

    #[test]
    fn gap_after_returns_the_longest_gap_that_ends_after_the_given_time() {
        let mut history = history(0, &[]);
        history.confirmed_at = [0, 50, 54, 80, 84].map(Micros).to_vec();
        assert_eq!(history.gap_after(Micros(60)), Some(Micros(26)));
        assert_eq!(history.gap_after(Micros(90)), None);
        assert_eq!(history.gap_between(Micros(0), Micros(54)), Some(Micros(50)));
        assert_eq!(history.gap_between(Micros(51), Micros(54)), Some(Micros(4)));
    }

    #[test]
    fn the_gap_at_a_kill_ignores_later_gaps() {
        let mut history = history(0, &[]);
        history.confirmed_at = [0, 90, 100, 130, 200, 400]
            .map(Micros::from_millis)
            .to_vec();
        assert_eq!(
            history.gap_at(Micros::from_millis(95)),
            Some(Micros::from_millis(70))
        );
    }
}
