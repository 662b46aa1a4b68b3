//! Joins a few players at a time, with retries, so that joined players keep their frame rate and
//! the servers are not flooded.

use synced_harness::{Failure, Outcome};
use synced_transport::ClientThread;

use super::player::{CrowdPlayer, JoiningPlayer};

/// How many players of one process join at once.
const CONCURRENT_JOINS_MAX: usize = 4;
/// Attempts per player: during an election there may be no leader to join.
const ATTEMPTS_MAX: u32 = 3;

pub(super) struct JoinQueue<F> {
    players: usize,
    /// Starts the join of the player with the given number.
    start_player: F,
    network: ClientThread,
    started: usize,
    attempts: Vec<JoinAttempt>,
    /// Retries of all players.
    retries: u64,
}

struct JoinAttempt {
    player: JoiningPlayer,
    number: usize,
    attempts: u32,
}

impl<F: Fn(&ClientThread, usize) -> Outcome<JoiningPlayer>> JoinQueue<F> {
    pub(super) fn new(players: usize, start_player: F) -> Outcome<Self> {
        Ok(Self {
            players,
            start_player,
            network: ClientThread::start().map_err(Failure::new)?,
            started: 0,
            attempts: Vec::new(),
            retries: 0,
        })
    }

    /// Starts the next joins, and moves players who have joined to `joined`.
    pub(super) fn poll(&mut self, joined: &mut Vec<CrowdPlayer>) -> Outcome {
        while self.started < self.players && self.attempts.len() < CONCURRENT_JOINS_MAX {
            self.attempts.push(JoinAttempt {
                player: self.start(self.started)?,
                number: self.started,
                attempts: 1,
            });
            self.started += 1;
        }
        let mut index = 0;
        while let Some(attempt) = self.attempts.get_mut(index) {
            match attempt.player.poll_join() {
                Ok(Some(id)) => joined.push(self.attempts.swap_remove(index).player.spawn(id)),
                Ok(None) => index += 1,
                Err(_) if attempt.attempts < ATTEMPTS_MAX => self.retry(index)?,
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    pub(super) const fn retries(&self) -> u64 {
        self.retries
    }

    fn retry(&mut self, index: usize) -> Outcome {
        let player = self.start(self.attempts[index].number)?;
        let attempt = &mut self.attempts[index];
        attempt.player = player;
        attempt.attempts += 1;
        self.retries += 1;
        Ok(())
    }

    fn start(&self, number: usize) -> Outcome<JoiningPlayer> {
        (self.start_player)(&self.network, number)
    }
}
