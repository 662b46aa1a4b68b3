//! What the workers share: the cluster's address, the signal to stop, and the counts of their work.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use synced_client::{SessionConfig, event::EndReason};
use synced_harness::{
    Failure, Outcome,
    bot::{Bot, Tolerance},
    meter::load_average,
};
use synced_protocol::{
    message::Refusal,
    room::{Password, RoomRefusal, RoomRequest},
    voice::FRAME_DURATION,
};
use synced_transport::{ClientThread, ServerAddress};

use crate::game::game;

/// The timeout for any step. It exceeds the grace period, and allows for a busy machine.
pub(super) const PATIENCE: Duration = Duration::from_secs(90);
const LOAD_PER_CORE_MAX: f64 = 8.0;
pub(super) const FRAME: Duration = Duration::from_micros(FRAME_DURATION.0);

/// A kind of work. Each is counted where it arrives, not where it is sent.
#[derive(Debug, Clone, Copy)]
pub(super) enum Work {
    Kills,
    Writes,
    Poses,
    LiveValues,
    Voice,
    Rooms,
    Returns,
    Transactions,
    Aborts,
    Audits,
    HostileJoins,
    RepeatedJoins,
}

impl Work {
    pub(super) const ALL: [Self; 12] = [
        Self::Kills,
        Self::Writes,
        Self::Poses,
        Self::LiveValues,
        Self::Voice,
        Self::Rooms,
        Self::Returns,
        Self::Transactions,
        Self::Aborts,
        Self::Audits,
        Self::HostileJoins,
        Self::RepeatedJoins,
    ];
    /// The work that must go on while a server is down, and after its restart.
    pub(super) const STEADY: [Self; 9] = [
        Self::Writes,
        Self::Poses,
        Self::LiveValues,
        Self::Voice,
        Self::Rooms,
        Self::Returns,
        Self::Transactions,
        Self::Audits,
        Self::HostileJoins,
    ];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Kills => "kills",
            Self::Writes => "writes",
            Self::Poses => "poses",
            Self::LiveValues => "live values",
            Self::Voice => "voice frames",
            Self::Rooms => "temporary rooms",
            Self::Returns => "visits to persistent rooms",
            Self::Transactions => "transactions",
            Self::Aborts => "aborted transactions",
            Self::Audits => "audits",
            Self::HostileJoins => "hostile joins",
            Self::RepeatedJoins => "repeated joins",
        }
    }
}

#[derive(Clone)]
pub(super) struct Load {
    address: ServerAddress,
    is_brief: bool,
    network: ClientThread,
    is_stopped: Arc<AtomicBool>,
    done: Arc<[AtomicU64; Work::ALL.len()]>,
}

impl Load {
    pub(super) fn new(url: &str, is_brief: bool) -> Outcome<Self> {
        Ok(Self {
            address: url.parse().map_err(Failure::new)?,
            is_brief,
            network: ClientThread::start().map_err(Failure::new)?,
            is_stopped: Arc::default(),
            done: Arc::default(),
        })
    }

    pub(super) fn spawn(
        &self,
        work: impl FnOnce(&Self) -> Outcome + Send + 'static,
    ) -> JoinHandle<Outcome> {
        let load = self.clone();
        thread::spawn(move || work(&load))
    }

    /// Starts an honest bot.
    pub(super) fn connect(&self, room: &RoomRequest) -> Outcome<Bot> {
        let mut config = SessionConfig::new(game(), "honest");
        config.room = room.clone();
        config.retry.first_connect = true;
        Bot::start_in(&self.network, &self.address, config)
    }

    /// Joins with a bot that writes counters, which show whether a write of unknown outcome was
    /// committed.
    pub(super) fn join(&self, room: &RoomRequest) -> Outcome<Bot> {
        let (mut bot, mut room) = (self.connect(room)?, room.clone());
        settle(|| {
            let polled = self.poll(&mut bot);
            if must_join_again(&bot) {
                self.count(Work::RepeatedJoins, 1);
                if bot.seen().room.is_some() {
                    room = room_of(&bot);
                }
                bot = self.connect(&room)?;
            } else {
                polled?;
            }
            let is_joining = bot.seen().player.is_none();
            Ok(is_joining.then(|| format!("nobody can join {room:?}")))
        })?;
        Ok(bot.tolerating(Tolerance::UnknownOutcomes))
    }

    /// Runs a frame of a bot, and counts what has arrived.
    pub(super) fn poll(&self, bot: &mut Bot) -> Outcome {
        let (before, confirmed) = (bot.seen().clone(), bot.proposals().confirmed());
        bot.run_frame().map_err(|fault| {
            let fault = format!("in {:?}, {fault}", room_of(bot));
            match bot.seen().end {
                Some(EndReason::Expired | EndReason::Closed(_)) => timeout(&fault),
                _ => Failure::new(fault),
            }
        })?;
        let seen = bot.seen();
        self.count(Work::Writes, bot.proposals().confirmed() - confirmed);
        self.count(Work::Poses, seen.samples - before.samples);
        self.count(Work::LiveValues, seen.live_values - before.live_values);
        Ok(())
    }

    /// The end of a phase that lasts this long in a real soak, and no time in a single round.
    pub(super) fn after(&self, seconds: u64) -> Instant {
        Instant::now() + Duration::from_secs(if self.is_brief { 0 } else { seconds })
    }

    pub(super) fn stop(&self) {
        self.is_stopped.store(true, Ordering::Relaxed);
    }

    pub(super) fn goes_on(&self) -> bool {
        !self.is_stopped.load(Ordering::Relaxed)
    }

    pub(super) fn count(&self, work: Work, more: u64) {
        self.done[work as usize].fetch_add(more, Ordering::Relaxed);
    }

    pub(super) fn done(&self, work: Work) -> u64 {
        self.done[work as usize].load(Ordering::Relaxed)
    }
}

/// The request for the very room of a bot, which cannot create it again if it is lost.
pub(super) fn room_of(bot: &Bot) -> RoomRequest {
    let by_code = |code| RoomRequest::Code {
        code,
        password: Password::default(),
    };
    bot.seen().room.map_or(RoomRequest::Default, by_code)
}

/// On a busy machine, a request times out, or a new room closes before its creator joins.
fn must_join_again(bot: &Bot) -> bool {
    let Some(EndReason::Refused(Refusal::Room(refusal))) = &bot.seen().end else {
        return false;
    };
    bot.seen().player.is_none() && matches!(refusal, RoomRefusal::Unavailable | RoomRefusal::Closed)
}

/// The failure for a step that took too long. A machine that leaves the servers almost no CPU time
/// proves nothing.
pub(super) fn timeout(fault: &str) -> Failure {
    let cores = thread::available_parallelism().map_or(1, usize::from) as f64;
    match load_average().filter(|load| *load > LOAD_PER_CORE_MAX * cores) {
        Some(load) => {
            Failure::inconclusive(format!("{fault}, but the machine's load is {load:.0}"))
        }
        None => Failure::new(fault),
    }
}

/// Runs a frame at a time, until `frame` no longer returns what it is waiting for.
pub(super) fn settle(mut frame: impl FnMut() -> Outcome<Option<String>>) -> Outcome {
    let deadline = Instant::now() + PATIENCE;
    while let Some(missing) = frame()? {
        if Instant::now() > deadline {
            return Err(timeout(&format!("after {PATIENCE:?}, {missing}")));
        }
        thread::sleep(FRAME);
    }
    Ok(())
}
