//! Ten players who write properties and count the frames until each write is confirmed.

use std::{
    mem,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use synced_harness::{Failure, Outcome, server::SyncedServer};
use synced_protocol::{
    id::{ClientSeq, NodeId, PropertyId},
    mutation::Lane,
    value::Value,
};

use crate::scripted::ScriptedPlayer;

const PLAYERS: usize = 10;
/// The duration of a frame at 90 Hz.
pub(super) const FRAME: Duration = Duration::from_micros(11_111);
/// The number of frames between two writes of a player.
const FRAMES_PER_WRITE: u64 = 5;
/// Enough writes for a meaningful 99th percentile.
const WRITES_MIN: usize = 2_000;

pub(super) struct HonestCrowd {
    stop: Arc<AtomicBool>,
    /// The number of frames from each write to its confirmation.
    frames: Arc<Mutex<Vec<u64>>>,
    thread: JoinHandle<Outcome>,
}

/// A player with a node, and the writes that are not confirmed yet.
struct HonestPlayer {
    player: ScriptedPlayer,
    node: NodeId,
    writes: Vec<(ClientSeq, u64)>,
}

impl HonestCrowd {
    pub(super) fn join(server: &SyncedServer) -> Outcome<Self> {
        let join = |number| {
            let mut player = ScriptedPlayer::join(server, &format!("honest {number}"))?;
            let node = player.spawn(vec![(Lane::Confirmed, Value::Int(0))]);
            let writes = Vec::new();
            Ok(HonestPlayer {
                player,
                node,
                writes,
            })
        };
        let players: Vec<_> = (0..PLAYERS).map(join).collect::<Outcome<_>>()?;
        let (stop, frames) = (Arc::<AtomicBool>::default(), Arc::default());
        let thread = thread::spawn({
            let (stop, frames) = (stop.clone(), Arc::clone(&frames));
            move || play(players, &stop, &frames)
        });
        Ok(Self {
            stop,
            frames,
            thread,
        })
    }

    /// Runs `act` and returns the 99th percentile of the confirmation latency during that time, in
    /// frames.
    pub(super) fn frames_until_confirmed(&self, act: impl FnOnce() -> Outcome) -> Outcome<u64> {
        self.take();
        act()?;
        let mut frames = Vec::new();
        while frames.len() < WRITES_MIN {
            if self.thread.is_finished() {
                return Err(Failure::new("an honest player was disturbed: see above"));
            }
            frames.extend(self.take());
            thread::sleep(FRAME);
        }
        frames.sort_unstable();
        Ok(frames[frames.len() * 99 / 100])
    }

    fn take(&self) -> Vec<u64> {
        mem::take(&mut *self.frames.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Checks that no player was disconnected and no write was rejected.
    pub(super) fn leave(self) -> Outcome {
        self.stop.store(true, Ordering::Relaxed);
        let ended = self.thread.join();
        ended.map_err(|_| Failure::new("an honest player was disturbed: see above"))?
    }
}

fn play(mut players: Vec<HonestPlayer>, stop: &AtomicBool, frames: &Mutex<Vec<u64>>) -> Outcome {
    let mut frame = 0;
    while !stop.load(Ordering::Relaxed) {
        frame += 1;
        for (turn, honest) in (0..).zip(&mut players) {
            if (frame + turn) % FRAMES_PER_WRITE == 0 {
                let value = Value::Int(frame.cast_signed());
                let seq = honest.player.set(honest.node, PropertyId(0), value);
                honest.writes.push((seq, frame));
            }
            honest.player.frame();
            let seen = &mut honest.player.seen;
            assert_eq!((seen.losses, &seen.end), (0, &None));
            assert_eq!(seen.rejected, []);
            // Discard the recorded values, which are not measured and would keep growing.
            seen.values.clear();
            let confirmed = mem::take(&mut seen.confirmed);
            let last = confirmed.last().copied().unwrap_or_default();
            let taken = honest.writes.iter().filter(|(seq, _)| *seq <= last);
            let taken: Vec<_> = taken.map(|(_, written)| frame - written).collect();
            honest.writes.retain(|(seq, _)| *seq > last);
            let mut frames = frames.lock().unwrap_or_else(PoisonError::into_inner);
            frames.extend(taken);
        }
        thread::sleep(FRAME);
    }
    let mut players = players.into_iter();
    players.try_for_each(|honest| honest.player.leave().map(drop))
}
