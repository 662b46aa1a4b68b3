//! The players of all rooms. They share one network thread.

use std::{
    collections::VecDeque,
    thread,
    time::{Duration, Instant},
};

use synced_client::SessionConfig;
use synced_harness::{
    Failure, Outcome,
    bot::{Bot, file_limit::raise_file_limit},
};
use synced_protocol::{
    message::Game,
    room::{RoomCode, RoomRequest},
    time::Micros,
};
use synced_transport::{ClientThread, ServerAddress, clock};

use super::player::{Pause, RoomPlayer, Writing};
use crate::report::samples::LatencyHistogram;

const FRAME: Duration = Duration::from_millis(1);
/// The timeout for any progress.
const WAIT_MAX: Duration = Duration::from_secs(30);
/// If the servers cannot keep up, joins start more slowly instead of piling up.
const JOINING_MAX: usize = 32;
/// Visitors that have left are kept for a moment, so that no frame waits for them.
const LEAVING_MAX: usize = 32;

pub(super) struct RoomPlayers {
    players: Vec<RoomPlayer>,
    network: ClientThread,
    url: ServerAddress,
    game: Game,
    join_interval: Duration,
}

fn timed_out(what: &str) -> Failure {
    Failure::new(format_args!("{what} within {} s", WAIT_MAX.as_secs()))
}

impl RoomPlayers {
    pub(super) fn new(url: ServerAddress, game: Game, joins_hz: u32) -> Outcome<Self> {
        Ok(Self {
            players: Vec::new(),
            network: ClientThread::start().map_err(Failure::new)?,
            url,
            game,
            join_interval: Duration::from_secs(1) / joins_hz,
        })
    }

    pub(super) fn set_joins_hz(&mut self, joins_hz: u32) {
        self.join_interval = Duration::from_secs(1) / joins_hz;
    }

    /// Adds one player per request.
    pub(super) fn join(&mut self, requests: Vec<RoomRequest>, writing: Writing) -> Outcome {
        raise_file_limit(self.players.len() + requests.len())?;
        self.arrive(requests, writing, |players, player| {
            players.push(player);
            Ok(())
        })
    }

    /// Joins and leaves one room per request. Returns their codes and the times to join them.
    pub(super) fn visit(
        &mut self,
        requests: Vec<RoomRequest>,
    ) -> Outcome<(Vec<RoomCode>, LatencyHistogram)> {
        raise_file_limit(JOINING_MAX + LEAVING_MAX)?;
        let (mut codes, mut times, mut leaving) =
            (Vec::new(), LatencyHistogram::default(), VecDeque::new());
        self.arrive(requests, Writing::NONE, |_, player| {
            if let Some((code, time)) = player.arrival() {
                codes.push(code);
                times.record(time);
            }
            let mut client = player.into_client();
            client.begin_leave();
            leaving.push_back(client);
            let excess = leaving.len().saturating_sub(LEAVING_MAX);
            leaving
                .drain(..excess)
                .try_for_each(|client| client.leave().map(drop))
        })?;
        leaving
            .into_iter()
            .try_for_each(|client| client.leave().map(drop))?;
        Ok((codes, times))
    }

    /// Starts the joins at a steady rate, and passes each player who has arrived to `on_arrived`.
    fn arrive(
        &mut self,
        requests: Vec<RoomRequest>,
        writing: Writing,
        mut on_arrived: impl FnMut(&mut Vec<RoomPlayer>, RoomPlayer) -> Outcome,
    ) -> Outcome {
        let (mut requests, mut joining) = (VecDeque::from(requests), Vec::new());
        let (mut next_join, mut deadline) = (Instant::now(), Instant::now() + WAIT_MAX);
        while !requests.is_empty() || !joining.is_empty() {
            let now = Instant::now();
            if let Some(room) =
                requests.pop_front_if(|_| now >= next_join && joining.len() < JOINING_MAX)
            {
                next_join = (next_join + self.join_interval).max(now);
                joining.push(self.start(room, writing)?);
            }
            joining
                .iter_mut()
                .try_for_each(|player| player.run_frame(drop))?;
            for player in joining.extract_if(.., |player| player.arrival().is_some()) {
                deadline = now + WAIT_MAX;
                on_arrived(&mut self.players, player)?;
            }
            if now > deadline {
                return Err(timed_out("no player has joined"));
            }
            self.run_frame(|_, _| {})?;
        }
        Ok(())
    }

    fn start(&self, room: RoomRequest, writing: Writing) -> Outcome<RoomPlayer> {
        let mut config = SessionConfig::new(self.game.clone(), "player");
        config.room = room;
        // On a busy machine, a slow join is a result rather than a failure.
        config.retry.first_connect = true;
        let started_at = clock::now();
        let client = Bot::start_in(&self.network, &self.url, config)?;
        Ok(RoomPlayer::new(client, started_at, writing))
    }

    fn run_frame(&mut self, mut on_confirmed: impl FnMut(Writing, Micros)) -> Outcome {
        for player in &mut self.players {
            let writing = player.writing();
            player.run_frame(|time| on_confirmed(writing, time))?;
        }
        thread::sleep(FRAME);
        Ok(())
    }

    pub(super) fn play(&mut self, span: Duration) -> Outcome {
        self.play_and_time(span, Writing::NONE).map(drop)
    }

    /// Plays, and returns the times to confirm the writes of the players who write like `timed`.
    pub(super) fn play_and_time(
        &mut self,
        span: Duration,
        timed: Writing,
    ) -> Outcome<LatencyHistogram> {
        let (end, mut times) = (Instant::now() + span, LatencyHistogram::default());
        while Instant::now() < end {
            self.run_frame(|writing, time| {
                if writing == timed {
                    times.record(time);
                }
            })?;
        }
        Ok(times)
    }

    fn play_until_confirmed(&mut self, is_done: impl Fn(&[RoomPlayer]) -> bool) -> Outcome {
        let deadline = Instant::now() + WAIT_MAX;
        while !is_done(&self.players) {
            if Instant::now() > deadline {
                return Err(timed_out("a write was not confirmed"));
            }
            self.run_frame(|_, _| {})?;
        }
        Ok(())
    }

    /// Makes all players write at once, plays for at least `span`, and returns their pauses.
    pub(super) fn probe(&mut self, span: Duration) -> Outcome<Vec<Pause>> {
        self.players.iter_mut().for_each(RoomPlayer::start_probe);
        self.play(span)?;
        self.play_until_confirmed(|players| players.iter().all(|player| player.pause().is_some()))?;
        Ok(self.players.iter().filter_map(RoomPlayer::pause).collect())
    }

    /// Removes all but the first `kept` players, once their writes are confirmed.
    pub(super) fn leave_from(&mut self, kept: usize) -> Outcome {
        self.players[kept..]
            .iter_mut()
            .for_each(RoomPlayer::stop_writing);
        self.play_until_confirmed(|players| players[kept..].iter().all(RoomPlayer::is_settled))?;
        let mut clients: Vec<_> = self
            .players
            .drain(kept..)
            .map(RoomPlayer::into_client)
            .collect();
        clients.iter_mut().for_each(Bot::begin_leave);
        clients
            .into_iter()
            .try_for_each(|client| client.leave().map(drop))
    }

    pub(super) fn leave(&mut self) -> Outcome {
        self.leave_from(0)
    }
}
