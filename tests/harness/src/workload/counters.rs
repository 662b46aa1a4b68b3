//! Each writer raises its own counter, and every bot must see each number once and in order.

use std::time::Duration;

use synced_client::{event::SessionEvent, limits::PROPOSALS_PER_SECOND_MAX};
use synced_protocol::{id::NodeId, mutation::Mutation, time::Micros};

use super::{Operation, Rate, Workload};
use crate::{
    Failure, Outcome,
    bot::{
        Bot,
        numbers::{spawn_counter, write_counter},
    },
};

/// How long packets may still arrive from a server after it was killed.
const IN_FLIGHT_TIME_MAX: Micros = Micros::from_millis(50);

/// The writes of a workload with [`Counters`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CounterWrites {
    /// How many of the bots write. The others, which follow them, only watch.
    pub writers: usize,
    /// The size of each write besides its number.
    pub padding_bytes: usize,
    /// The time between two writes of a bot.
    pub interval: Duration,
}

/// The operation, and after the workload's end what its bots have observed.
#[derive(Debug, Default)]
pub struct Counters {
    /// The counter of each writer.
    nodes: Vec<NodeId>,
    padding_bytes: usize,
    written: i64,
    /// When each write of the first writer was confirmed, in local time.
    confirmed_at: Vec<Micros>,
    server_changes: usize,
    reconnects: usize,
}

impl Counters {
    /// Spawns the counters, and starts writing once every bot sees them.
    ///
    /// # Errors
    /// Fails if a spawn is not confirmed, or if the writes exceed the client's rate limit, because
    /// queuing would add latency.
    pub fn start(mut bots: Vec<Bot>, writes: CounterWrites) -> Outcome<Workload<Self>> {
        let interval = writes.interval;
        if interval * PROPOSALS_PER_SECOND_MAX < Duration::from_secs(1) {
            return Err(Failure::new(format_args!(
                "one write every {interval:?} exceeds {PROPOSALS_PER_SECOND_MAX} proposals per \
                 second"
            )));
        }
        let mut counters = Self {
            padding_bytes: writes.padding_bytes,
            ..Self::default()
        };
        for (index, writer) in bots.iter_mut().take(writes.writers).enumerate() {
            let node = writer.new_node();
            writer.confirm(Mutation::Spawn(spawn_counter(node, writer.player(), index)))?;
            counters.nodes.push(node);
        }
        for bot in &mut bots {
            bot.wait_until("the counters", |bot| counters.are_seen_by(bot))?;
        }
        Ok(Workload::start(bots, counters, Rate::every(interval)))
    }

    /// Starts a writer at the first URL and a watcher at the second, with the smallest writes.
    ///
    /// # Errors
    /// Fails if a bot cannot join, or like [`start`](Self::start).
    pub fn start_pair(
        urls: [&str; 2],
        (game, version): (&str, &str),
        interval: Duration,
    ) -> Outcome<Workload<Self>> {
        let join = |url, name| Bot::join(url, Bot::config(game, version, name));
        let bots = vec![join(urls[0], "writer")?, join(urls[1], "watcher")?];
        let writes = CounterWrites {
            writers: 1,
            padding_bytes: 0,
            interval,
        };
        Self::start(bots, writes)
    }

    /// The last number of each counter. The first number is 1.
    #[must_use]
    pub const fn written(&self) -> i64 {
        self.written
    }

    /// How often a bot has moved to another server or seen a new term.
    #[must_use]
    pub const fn server_changes(&self) -> usize {
        self.server_changes
    }

    /// How often a bot has lost its connection.
    #[must_use]
    pub const fn reconnects(&self) -> usize {
        self.reconnects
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

    fn are_seen_by(&self, bot: &Bot) -> bool {
        let is_seen = |node: &NodeId| bot.numbers().has_counted_to(*node, self.written);
        self.nodes.iter().all(is_seen)
    }
}

impl Operation for Counters {
    fn write(&mut self, bots: &mut [Bot]) {
        self.written += 1;
        for (writer, node) in bots.iter_mut().zip(&self.nodes) {
            writer.queue(write_counter(*node, self.written, self.padding_bytes));
        }
    }

    fn observe(&mut self, bot: usize, event: &SessionEvent) -> Outcome {
        match event {
            SessionEvent::CommitEnd(end) if bot == 0 && end.own.is_some() => {
                self.confirmed_at.push(end.received_at);
            }
            SessionEvent::ServerChanged { .. } => self.server_changes += 1,
            SessionEvent::Reconnecting { attempt: 1, .. } => self.reconnects += 1,
            _ => {}
        }
        Ok(())
    }

    fn awaited(&self, bots: &[Bot]) -> Option<String> {
        let bot = bots.iter().find(|bot| !self.are_seen_by(bot))?;
        let (player, written) = (bot.player().0, self.written);
        Some(format!("player {player} to see each of {written} numbers"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn confirmed_at(times: &[Micros]) -> Counters {
        Counters {
            confirmed_at: times.to_vec(),
            ..Counters::default()
        }
    }

    #[test]
    fn gap_after_returns_the_longest_gap_that_ends_after_the_given_time() {
        let history = confirmed_at(&[0, 50, 54, 80, 84].map(Micros));
        assert_eq!(history.gap_after(Micros(60)), Some(Micros(26)));
        assert_eq!(history.gap_after(Micros(90)), None);
        assert_eq!(history.gap_between(Micros(0), Micros(54)), Some(Micros(50)));
        assert_eq!(history.gap_between(Micros(51), Micros(54)), Some(Micros(4)));
    }

    #[test]
    fn the_gap_at_a_kill_ignores_later_gaps() {
        let history = confirmed_at(&[0, 90, 100, 130, 200, 400].map(Micros::from_millis));
        assert_eq!(
            history.gap_at(Micros::from_millis(95)),
            Some(Micros::from_millis(70))
        );
    }
}
