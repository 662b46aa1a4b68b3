//! Ten bots that write properties and count the frames until each write is confirmed.

use std::{
    collections::VecDeque,
    sync::mpsc::{self, Receiver, Sender},
    time::Duration,
};

use synced_client::event::SessionEvent;
use synced_harness::{
    Failure, Outcome,
    bot::{Bot, spawn::NUMBER},
    server::SyncedServer,
    workload::{Operation, Rate, Workload},
};
use synced_protocol::{id::NodeId, mutation::Lane, room::RoomRequest, value::Value};
use synced_testbed::builders::set;

use crate::game::{join_room, spawn};

const PLAYERS: usize = 10;
/// The duration of a frame at 90 Hz.
pub(super) const FRAME: Duration = Duration::from_micros(11_111);
/// The number of frames between two writes of a player.
const FRAMES_PER_WRITE: u64 = 5;
/// Enough writes for a meaningful 99th percentile.
const WRITES_MIN: usize = 2_000;

pub(super) struct LatencyMeter {
    workload: Workload<TimedWrites>,
    /// The number of frames from each write to its confirmation.
    latencies: Receiver<u64>,
}

struct TimedWrites {
    frame: u64,
    nodes: Vec<NodeId>,
    /// For each bot, the frames of its unconfirmed writes.
    written_in: [VecDeque<u64>; PLAYERS],
    latencies: Sender<u64>,
}

impl LatencyMeter {
    pub(super) fn start(server: &SyncedServer, room: &RoomRequest) -> Outcome<Self> {
        let (mut bots, mut nodes) = (Vec::new(), Vec::new());
        for number in 0..PLAYERS {
            let mut bot = join_room(server, &format!("honest {number}"), room.clone())?;
            nodes.push(spawn(&mut bot, vec![(Lane::Confirmed, Value::Int(0))]));
            bot.settle()?;
            bots.push(bot);
        }
        let (sender, latencies) = mpsc::channel();
        let writes = TimedWrites {
            frame: 0,
            nodes,
            written_in: Default::default(),
            latencies: sender,
        };
        // Each round is one frame, however long the machine stalls it.
        let rate = Rate {
            poll: FRAME,
            ..Rate::every(Duration::ZERO)
        };
        Ok(Self {
            workload: Workload::start(bots, writes, rate),
            latencies,
        })
    }

    /// Runs `act` and returns the 99th percentile of the confirmation latency during that time, in
    /// frames.
    pub(super) fn frames_until_confirmed(&self, act: impl FnOnce() -> Outcome) -> Outcome<u64> {
        let mut frames = self.latencies_during(act)?;
        while frames.len() < WRITES_MIN {
            self.workload.wait_for_more(1)?;
            frames.extend(self.latencies.try_iter());
        }
        Ok(percentile_99(&mut frames))
    }

    /// Runs `act` and returns the latency of each write that was confirmed meanwhile, in frames.
    pub(super) fn latencies_during(&self, act: impl FnOnce() -> Outcome) -> Outcome<Vec<u64>> {
        self.latencies.try_iter().for_each(drop);
        act()?;
        // The writes that the end of `act` has delayed count too.
        self.workload.wait_for_more(PLAYERS as u64)?;
        Ok(self.latencies.try_iter().collect())
    }

    /// Checks that no bot was disconnected and that every write was confirmed.
    pub(super) fn end(self) -> Outcome {
        self.workload.end().map(drop)
    }
}

pub(super) fn percentile_99(frames: &mut [u64]) -> u64 {
    frames.sort_unstable();
    frames[frames.len() * 99 / 100]
}

impl Operation for TimedWrites {
    fn write(&mut self, bots: &mut [Bot]) {
        self.frame += 1;
        for (index, bot) in bots.iter_mut().enumerate() {
            if (self.frame + index as u64).is_multiple_of(FRAMES_PER_WRITE) {
                let value = Value::Int(self.frame.cast_signed());
                bot.queue(set(self.nodes[index], NUMBER, value));
                self.written_in[index].push_back(self.frame);
            }
        }
    }

    fn observe(&mut self, bot: usize, event: &SessionEvent) -> Outcome {
        if matches!(event, SessionEvent::CommitEnd(end) if end.own.is_some()) {
            let frames = self.frame - self.written_in[bot].pop_front().unwrap();
            self.latencies.send(frames).map_err(Failure::new)?;
        }
        Ok(())
    }
}
