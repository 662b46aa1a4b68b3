//! Runs the players of one process through the phases of a measurement.

use std::{
    thread,
    time::{Duration, Instant},
};

use synced_client::SessionConfig;
use synced_harness::{Failure, Outcome, bot::file_limit::raise_file_limit, traffic::Traffic};
use synced_protocol::message::Game;
use synced_transport::{
    ClientThread, ServerAddress,
    process_usage::{cpu_s, resident_bytes},
};

use super::{
    clock::MachineClock,
    joining::JoinQueue,
    player::{CrowdPlayer, JoiningPlayer},
    progress::{CrowdPhase, Progress},
    result::CrowdResult,
    workload::Workload,
};

/// Joining fails if no player sees a new player within this time.
const JOIN_STALL_TIMEOUT: Duration = Duration::from_secs(30);
/// Timeout for receiving the last operations, and for the other processes to finish.
const COOL_DOWN_TIMEOUT: Duration = Duration::from_secs(30);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);
/// The players of a process are split into at most this many groups, whose frames are spread evenly
/// over a frame's time.
const FRAME_GROUPS_MAX: usize = 8;

/// The players of one process, their workload, and the duration of the run.
#[derive(Debug, Clone)]
pub(crate) struct Crowd {
    /// The servers to join.
    pub(crate) server: ServerAddress,
    /// The game that the servers run.
    pub(crate) game: Game,
    /// Players of this process.
    pub(crate) players: usize,
    /// Players of all processes.
    pub(crate) expected: usize,
    /// The operations that each player writes.
    pub(crate) workload: Workload,
    /// Frames of the game per second.
    pub(crate) frames_hz: f64,
    /// How long players write before the measurement.
    pub(crate) warm_up: Duration,
    /// Duration of the measurement.
    pub(crate) span: Duration,
}

impl Crowd {
    /// Joins, waits for all players, plays and leaves; calls `report` about once a second.
    ///
    /// # Errors
    /// Fails if a player cannot join or is disconnected, if joining stalls, or if `report` fails.
    pub(crate) fn run(&self, mut report: impl FnMut(&Progress) -> Outcome) -> Outcome<CrowdResult> {
        let mut run = CrowdRun::new(self, &mut report);
        run.join()?;
        run.play(CrowdPhase::WarmUp, self.warm_up)?;
        run.measure()?;
        run.cool_down()?;
        run.leave()
    }

    fn start_player(&self, network: &ClientThread, number: usize) -> Outcome<JoiningPlayer> {
        // Spreads the writes of all players evenly over the interval.
        let phase = number as f64 / self.players as f64;
        let session = SessionConfig::new(self.game.clone(), format!("player {number}"));
        JoiningPlayer::start(network, &self.server, session, self.workload, phase)
    }
}

struct CrowdRun<'a> {
    crowd: &'a Crowd,
    clock: MachineClock,
    players: Vec<CrowdPlayer>,
    frame_groups: usize,
    next_group: usize,
    next_frame_at: Instant,
    result: CrowdResult,
    report: &'a mut dyn FnMut(&Progress) -> Outcome,
    next_report_at: Instant,
}

impl<'a> CrowdRun<'a> {
    fn new(crowd: &'a Crowd, report: &'a mut dyn FnMut(&Progress) -> Outcome) -> Self {
        Self {
            crowd,
            clock: MachineClock::read(),
            players: Vec::with_capacity(crowd.players),
            frame_groups: crowd.players.clamp(1, FRAME_GROUPS_MAX),
            next_group: 0,
            next_frame_at: Instant::now(),
            result: CrowdResult::new(crowd.players, crowd.span),
            report,
            next_report_at: Instant::now(),
        }
    }

    /// Joins all players, and runs frames until every player sees all others.
    fn join(&mut self) -> Outcome {
        self.result.resident_before_bytes = resident_bytes().unwrap_or_default();
        self.result.joined_from_us = self.clock.now().0;
        raise_file_limit(self.crowd.players)?;
        let crowd = self.crowd;
        let start = |network: &ClientThread, number| crowd.start_player(network, number);
        let mut queue = JoinQueue::new(crowd.players, start)?;
        let (mut seen, mut deadline) = (0, Instant::now() + JOIN_STALL_TIMEOUT);
        while !self.is_complete() {
            queue.poll(&mut self.players)?;
            self.run_frames(CrowdPhase::Gather)?;
            let sees = self.players.iter().map(CrowdPlayer::players_seen).sum();
            if sees > seen {
                (seen, deadline) = (sees, Instant::now() + JOIN_STALL_TIMEOUT);
            }
            if Instant::now() > deadline {
                return Err(self.join_timeout());
            }
        }
        self.result.rejoins += queue.retries();
        self.result.joined_until_us = self.clock.now().0;
        Ok(())
    }

    fn is_complete(&self) -> bool {
        let expected = self.crowd.expected;
        let all_joined = self.players.len() == self.crowd.players;
        all_joined
            && self
                .players
                .iter()
                .all(|player| player.players_seen() >= expected)
    }

    fn join_timeout(&self) -> Failure {
        Failure::new(format_args!(
            "joining stalled: {} of this process's {} players have joined, the slowest sees {} \
             of {} players, and there was no progress for {} s",
            self.players.len(),
            self.crowd.players,
            self.sees_min().unwrap_or_default(),
            self.crowd.expected,
            JOIN_STALL_TIMEOUT.as_secs()
        ))
    }

    fn sees_min(&self) -> Option<usize> {
        self.players.iter().map(CrowdPlayer::players_seen).min()
    }

    fn play(&mut self, phase: CrowdPhase, span: Duration) -> Outcome {
        let end = Instant::now() + span;
        while Instant::now() < end {
            self.run_frames(phase)?;
        }
        Ok(())
    }

    fn measure(&mut self) -> Outcome {
        self.result.counted_from_us = self.clock.now().0;
        let (cpu_before_s, traffic_before) = (cpu_s().unwrap_or_default(), self.traffic());
        self.play(CrowdPhase::Counted, self.crowd.span)?;
        self.result.cpu_s = cpu_s().unwrap_or_default() - cpu_before_s;
        self.result.traffic = self.traffic() - traffic_before;
        self.result.resident_end_bytes = resident_bytes().unwrap_or_default();
        Ok(())
    }

    /// Runs frames until every player has received all operations.
    fn cool_down(&mut self) -> Outcome {
        self.players.iter_mut().for_each(CrowdPlayer::write_last);
        let deadline = Instant::now() + COOL_DOWN_TIMEOUT;
        while self.unseen() > 0 && Instant::now() < deadline {
            self.run_frames(CrowdPhase::CoolDown)?;
        }
        self.result.broken.unseen = self.unseen();
        Ok(())
    }

    /// Counts the missing final operations, summed over all receivers.
    fn unseen(&self) -> u64 {
        let expected = self.crowd.expected;
        let missing =
            |player: &CrowdPlayer| expected.saturating_sub(player.players_seen_to_the_end()) as u64;
        self.players.iter().map(missing).sum()
    }

    /// Runs the next group's frames when they are due. A group that is more than a frame late drops
    /// frames, like a slow game.
    fn run_frames(&mut self, phase: CrowdPhase) -> Outcome {
        let frame = Duration::from_secs_f64(1.0 / self.crowd.frames_hz);
        thread::sleep(self.next_frame_at.saturating_duration_since(Instant::now()));
        let late = self.next_frame_at.elapsed();
        if phase == CrowdPhase::Counted {
            self.result.add_frame_delay(late);
        }
        if late > frame {
            self.next_frame_at = Instant::now();
        }
        self.next_frame_at += frame / self.frame_groups as u32;
        let group = self
            .players
            .iter_mut()
            .skip(self.next_group)
            .step_by(self.frame_groups);
        for player in group {
            player.run_frame(self.clock, phase, &mut self.result)?;
        }
        self.next_group = (self.next_group + 1) % self.frame_groups;
        self.report_progress(phase)
    }

    fn report_progress(&mut self, phase: CrowdPhase) -> Outcome {
        if Instant::now() < self.next_report_at {
            return Ok(());
        }
        self.next_report_at = Instant::now() + PROGRESS_INTERVAL;
        let progress = self.progress(phase);
        (self.report)(&progress)
    }

    fn progress(&self, phase: CrowdPhase) -> Progress {
        let result = &self.result;
        Progress {
            phase,
            joined: self.players.len(),
            sees_min: self.sees_min(),
            confirmed_made: result.confirmed_made,
            confirmed_seen: result.confirmed.whole.count(),
            live_seen: result.live.count(),
            broken: result.broken,
        }
    }

    fn traffic(&self) -> Traffic {
        let mut all = Traffic::default();
        for player in &self.players {
            all += player.traffic();
        }
        all
    }

    fn leave(mut self) -> Outcome<CrowdResult> {
        self.players.iter_mut().for_each(CrowdPlayer::begin_leave);
        for player in self.players {
            player.leave(&mut self.result)?;
        }
        Ok(self.result)
    }
}
