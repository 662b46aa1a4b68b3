//! Checks everything that players observe against the committed log: no stale reads, no lost or
//! repeated operations, causality.

use std::collections::{BTreeMap, VecDeque};

use synced_protocol::{hlc::HlcTimestamp, id::LogIndex};

use super::{
    committed_log::CommittedLog,
    violation::{Invariant, Violation},
};
use crate::system::{Observation, Op};

/// The observations of all players of a run.
#[derive(Debug, Default)]
pub struct Observations {
    /// The latest index that any player has seen.
    latest: LogIndex,
    players: BTreeMap<u64, PlayerHistory>,
    /// The reported index of each confirmed proposal.
    confirmed: BTreeMap<Op, LogIndex>,
    /// Number of resolved proposals.
    resolved: u64,
}

#[derive(Debug, Default)]
struct PlayerHistory {
    /// The latest index that this player has seen.
    seen: LogIndex,
    timestamp: Option<HlcTimestamp>,
    /// For each join request in flight, by connection: the latest index that any player had seen
    /// when the request was sent.
    joining: BTreeMap<u32, VecDeque<LogIndex>>,
    /// The lowest log index at which the player may join. It is taken from `joining`, for the first
    /// request that reached a server that could accept it.
    min_index: Option<LogIndex>,
    pending: BTreeMap<Op, Option<HlcTimestamp>>,
    calls: BTreeMap<Op, LogIndex>,
}

impl Observations {
    /// Records that a player has sent a proposal.
    pub fn proposed(&mut self, player: u64, op: Op) {
        let player = self.players.entry(player).or_default();
        player.pending.insert(op, player.timestamp);
    }

    /// Records that a player has sent a join request. The resulting state must include everything
    /// that any player has seen so far. Resuming players are exempt, because they continue from
    /// their own state and catch up later.
    pub fn join_sent(&mut self, player: u64, connection: u32) {
        let latest = self.latest;
        let player = self.players.entry(player).or_default();
        if player.seen == LogIndex::ZERO {
            let joining = player.joining.entry(connection).or_default();
            joining.push_back(latest);
        }
    }

    /// Records that the oldest join request in flight on a connection has reached a server.
    /// `can_accept` is `false` if that server redirects the player. If the player repeats the
    /// request before the response arrives, the response belongs to the first request.
    pub fn join_received(&mut self, player: u64, connection: u32, can_accept: bool) {
        let Some(player) = self.players.get_mut(&player) else {
            return;
        };
        let joining = player.joining.get_mut(&connection);
        let min_index = joining.and_then(VecDeque::pop_front);
        if can_accept {
            player.min_index = player.min_index.into_iter().chain(min_index).min();
        }
    }

    /// Forgets a player who has left.
    pub fn forget(&mut self, player: u64) {
        self.players.remove(&player);
    }

    /// Number of resolved proposals.
    #[must_use]
    pub const fn resolved(&self) -> u64 {
        self.resolved
    }

    /// Checks an observation of a player.
    ///
    /// # Errors
    /// Returns the violated invariant.
    pub fn observe(
        &mut self,
        log: &CommittedLog,
        number: u64,
        observation: Observation,
    ) -> Result<(), Violation> {
        match observation {
            Observation::Joined { index } => self.joined(number, index),
            Observation::Confirmed {
                index,
                own,
                timestamp,
            } => {
                self.saw(log, number, index)?;
                self.check_causality(number, index, own, timestamp)?;
                own.map_or(Ok(()), |op| self.confirmed(log, number, op, index))
            }
            Observation::Settled(op) => self.resolve(number, op),
            Observation::Rejected(op) => self.rejected(log, number, op),
            Observation::Called(op) => self.called(number, op),
        }
    }

    fn joined(&mut self, number: u64, index: LogIndex) -> Result<(), Violation> {
        let player = self.players.entry(number).or_default();
        player.joining.clear();
        let min_index = player.min_index.take().unwrap_or_default().max(player.seen);
        if index < min_index {
            return Err(Violation::new(
                Invariant::NoStaleRead,
                format!(
                    "player {number} joined at {index}, but {min_index} was published before the \
                     join request"
                ),
            ));
        }
        player.seen = index;
        Ok(())
    }

    fn saw(&mut self, log: &CommittedLog, number: u64, index: LogIndex) -> Result<(), Violation> {
        if index > log.last() {
            let last = log.last();
            return Err(Violation::new(
                Invariant::NothingEarly,
                format!("player {number} received {index}, but the last committed index is {last}"),
            ));
        }
        let player = self.players.entry(number).or_default();
        if index < player.seen {
            let seen = player.seen;
            return Err(Violation::new(
                Invariant::NoStaleRead,
                format!("player {number} received {index} after {seen}"),
            ));
        }
        player.seen = index;
        self.latest = self.latest.max(index);
        Ok(())
    }

    fn check_causality(
        &mut self,
        number: u64,
        index: LogIndex,
        own: Option<Op>,
        timestamp: HlcTimestamp,
    ) -> Result<(), Violation> {
        let player = self.players.entry(number).or_default();
        let proposed_after = own.and_then(|op| player.pending.get(&op).copied().flatten());
        if let Some(cause) = proposed_after.filter(|cause| *cause >= timestamp) {
            return Err(Violation::new(
                Invariant::CauseFirst,
                format!("{index} is stamped {timestamp}, but its player had seen {cause} before"),
            ));
        }
        player.timestamp = player.timestamp.max(Some(timestamp));
        Ok(())
    }

    fn confirmed(
        &mut self,
        log: &CommittedLog,
        number: u64,
        op: Op,
        index: LogIndex,
    ) -> Result<(), Violation> {
        let committed = log.index_of(op);
        if committed != Some(index) {
            return Err(Violation::new(
                Invariant::NothingLost,
                format!(
                    "player {number} got a confirmation of proposal {} at {index}, but the log \
                     has it at {committed:?}",
                    op.0
                ),
            ));
        }
        self.confirmed.insert(op, index);
        self.resolve(number, op)
    }

    fn rejected(&mut self, log: &CommittedLog, number: u64, op: Op) -> Result<(), Violation> {
        if let Some(committed) = log.index_of(op) {
            return Err(Violation::new(
                Invariant::NothingLost,
                format!(
                    "player {number} got a rejection of proposal {}, but it was applied at \
                     {committed}",
                    op.0
                ),
            ));
        }
        self.resolve(number, op)
    }

    fn resolve(&mut self, number: u64, op: Op) -> Result<(), Violation> {
        let player = self.players.entry(number).or_default();
        if player.pending.remove(&op).is_none() {
            return Err(Violation::new(
                Invariant::ExactlyOnce,
                format!("player {number} got two results for proposal {}", op.0),
            ));
        }
        self.resolved += 1;
        Ok(())
    }

    fn called(&mut self, number: u64, op: Op) -> Result<(), Violation> {
        let player = self.players.entry(number).or_default();
        let seen = player.seen;
        match player.calls.insert(op, seen) {
            None => Ok(()),
            Some(first) => Err(Violation::new(
                Invariant::ExactlyOnce,
                format!(
                    "player {number} received the call of proposal {} twice, after {first} and \
                     after {seen}",
                    op.0
                ),
            )),
        }
    }

    /// Checks at the end that all confirmed proposals are still in the log.
    ///
    /// # Errors
    /// Returns a violation for the first missing proposal.
    pub fn check_final(&self, log: &CommittedLog) -> Result<(), Violation> {
        for (op, index) in &self.confirmed {
            if log.index_of(*op) != Some(*index) {
                return Err(Violation::new(
                    Invariant::NothingLost,
                    format!(
                        "proposal {} was confirmed at {index}, but is not in the log",
                        op.0
                    ),
                ));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::store::Members;

    use super::*;
    use crate::system::WorldOracle;

    /// Player 2 sends two join requests, and player 1 sees index 5 in between. Returns whether it
    /// is a violation if player 2 then joins at index 3.
    fn is_stale_join(first_reaches_leader: bool) -> bool {
        let mut observations = Observations::default();
        observations.join_sent(2, 7);
        observations.join_received(2, 7, first_reaches_leader);
        observations.latest = LogIndex(5);
        observations.join_sent(2, 7);
        observations.join_received(2, 7, true);
        let log = CommittedLog::new(WorldOracle::default(), Members::default());
        let index = LogIndex(3);
        observations
            .observe(&log, 2, Observation::Joined { index })
            .is_err()
    }

    #[test]
    fn a_join_is_not_stale_if_a_leader_received_its_first_request() {
        assert!(!is_stale_join(true));
        assert!(is_stale_join(false));
    }
}
