//! Headless clients that repeatedly write many properties at once.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use synced_client::{
    SessionConfig,
    event::{SessionEvent, SpawnedNode},
    limits::PROPOSALS_PER_SECOND_MAX,
};
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    limits::MAX_TRANSACTION_STEPS,
    mutation::{Lane, Mutation},
    value::Value,
};
use synced_testbed::builders::steps;
use synced_transport::clock;

use super::load::{ApplyLoad, written_property};
use crate::{
    Failure, Outcome,
    client::HeadlessClient,
    game_session::{GAME_NAME, GAME_VERSION},
    headless::HeadlessPlayer,
    split::split_evenly,
};

/// How often the writers poll for events.
const POLL: Duration = Duration::from_micros(500);
/// How long the writers keep reading events after the last write.
const SETTLE: Duration = Duration::from_millis(500);
/// The percentage of the proposal rate limit that a writer uses.
const SHARE_OF_RATE: u32 = 75;
/// The maximum number of live values per second and writer.
const LIVE_HZ_MAX: u32 = 45_000;
/// A live bandwidth limit that is higher than the writers need.
const LIVE_BYTES_PER_SECOND: u32 = 8_000_000;
/// The values repeat after this many loads.
const VALUES: u32 = 1_000;

/// Players who together own all written nodes.
pub(super) struct Writers {
    load: ApplyLoad,
    writers: Vec<LoadWriter>,
}

/// The writers' thread.
pub(super) struct RunningWriters {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<Outcome>,
}

struct LoadWriter {
    player: HeadlessClient,
    id: PlayerId,
    things: Vec<(NodeId, PropertyId)>,
}

impl Writers {
    /// Connects as many clients as the load needs and requests ownership of the nodes.
    pub(super) fn join(url: &str, load: &ApplyLoad) -> Outcome<Self> {
        let count = needed(load);
        let writers = (0..count).map(|number| {
            let mut writer = LoadWriter::join(url, load, number)?;
            let mut shares = split_evenly(writer.things.len(), count as usize);
            let share = shares.nth(number as usize).unwrap_or_default();
            writer.things = writer.things.drain(share).collect();
            writer.request_ownership();
            Ok(writer)
        });
        let writers: Vec<_> = writers.collect::<Outcome<_>>()?;
        Ok(Self {
            load: *load,
            writers,
        })
    }

    pub(super) fn count(&self) -> u32 {
        self.writers.len() as u32
    }

    /// Starts writing on a background thread.
    pub(super) fn begin(self) -> RunningWriters {
        let stop = Arc::<AtomicBool>::default();
        let should_stop = stop.clone();
        RunningWriters {
            thread: thread::spawn(move || self.write_until(&should_stop)),
            stop,
        }
    }

    fn write_until(mut self, stop: &AtomicBool) -> Outcome {
        let mut interval = Duration::from_secs(1) * self.load.every / self.load.frames_hz;
        // In step with the frames, every load might arrive across the end of one.
        if self.load.every > 1 {
            interval += interval / 32;
        }
        let (mut next, mut number) = (Instant::now(), 0);
        while !stop.load(Ordering::Relaxed) {
            if Instant::now() >= next {
                next = (next + interval).max(Instant::now());
                number += 1;
                for writer in &mut self.writers {
                    writer.write(&self.load, number);
                }
            }
            self.listen()?;
            thread::sleep(POLL);
        }
        let end = Instant::now() + SETTLE;
        while Instant::now() < end {
            self.listen()?;
            thread::sleep(POLL);
        }
        let leave = |writer: LoadWriter| writer.player.leave().map(drop);
        self.writers.into_iter().try_for_each(leave)
    }

    fn listen(&mut self) -> Outcome {
        self.writers.iter_mut().try_for_each(LoadWriter::listen)
    }
}

impl RunningWriters {
    /// Stops writing and leaves the session.
    pub(super) fn end(self) -> Outcome {
        self.stop.store(true, Ordering::Relaxed);
        let ended = self.thread.join();
        ended.map_err(|_| Failure::new("the writers panicked"))?
    }
}

impl LoadWriter {
    fn join(url: &str, load: &ApplyLoad, number: u32) -> Outcome<Self> {
        let address = url.parse();
        let address = address.map_err(|error| Failure::new(format!("{url}: {error}")))?;
        let mut player = HeadlessClient::start(&address, config(number))?;
        let mut things = Vec::new();
        let id = player.join(|event| {
            if let SessionEvent::Spawned(spawned) = event {
                things.extend(written(&spawned, load.lane));
            }
        })?;
        things.sort_unstable();
        Ok(Self { player, id, things })
    }

    fn request_ownership(&mut self) {
        let to = self.id;
        for things in self.things.chunks(MAX_TRANSACTION_STEPS) {
            let transfer =
                |(node, _): &(NodeId, _)| Mutation::TransferOwnership { node: *node, to };
            self.player.propose(steps(things.iter().map(transfer)));
        }
        self.player.flush();
    }

    fn write(&mut self, load: &ApplyLoad, number: u32) {
        match load.lane {
            Lane::Confirmed | Lane::Spawn => self.propose(load.per_commit as usize, number),
            Lane::Live | Lane::Body => self.stream(number),
        }
        self.player.flush();
    }

    fn propose(&mut self, per_commit: usize, number: u32) {
        for things in self.things.chunks(per_commit) {
            let set = |(node, property): &(NodeId, PropertyId)| Mutation::SetProperties {
                node: *node,
                properties: vec![(*property, color(number))],
            };
            self.player.propose(steps(things.iter().map(set)));
        }
    }

    fn stream(&mut self, number: u32) {
        let (now, value) = (clock::now(), transform(number));
        for (node, property) in &self.things {
            self.player.set_live(*node, *property, now, value.clone());
        }
    }

    fn listen(&mut self) -> Outcome {
        while let Some(event) = self.player.next_event() {
            match event {
                SessionEvent::Rejected { reason, .. } => {
                    return Err(Failure::new(format!("a write was rejected: {reason:?}")));
                }
                SessionEvent::Ended(reason) => return Err(self.player.ended(&reason)),
                _ => {}
            }
        }
        Ok(())
    }
}

/// Returns the number of writers needed to stay within the rate limits.
fn needed(load: &ApplyLoad) -> u32 {
    let loads_hz = load.frames_hz.div_ceil(load.every);
    match load.lane {
        Lane::Confirmed | Lane::Spawn => {
            let proposals_hz = load.updates.div_ceil(load.per_commit) * loads_hz;
            (100 * proposals_hz).div_ceil(SHARE_OF_RATE * PROPOSALS_PER_SECOND_MAX)
        }
        Lane::Live | Lane::Body => (load.updates * loads_hz).div_ceil(LIVE_HZ_MAX),
    }
}

/// Returns the node's property that is written on `lane`.
fn written(spawned: &SpawnedNode, lane: Lane) -> Option<(NodeId, PropertyId)> {
    let wanted = written_property(lane);
    let mut numbered = (0..).map(PropertyId).zip(&spawned.spawn.properties);
    let found = numbered.find(|(_, spec)| spec.path == wanted);
    found.map(|(property, _)| (spawned.spawn.node, property))
}

fn config(number: u32) -> SessionConfig {
    let mut config = HeadlessPlayer::config(GAME_NAME, GAME_VERSION, &format!("writer {number}"));
    config.live.bytes_per_second_max = LIVE_BYTES_PER_SECOND;
    config
}

fn color(number: u32) -> Value {
    let counted = (number % VALUES) as f32 / VALUES as f32;
    Value::Color([counted, 1.0 - counted, 0.5, 1.0])
}

/// Returns a transform that moves along a line and rotates about the vertical axis 20 times in
/// [`VALUES`] loads.
fn transform(number: u32) -> Value {
    let counted = (number % VALUES) as f32 / VALUES as f32;
    let (sin, cos) = (20.0 * counted * std::f32::consts::TAU).sin_cos();
    Value::Transform3D([
        cos, 0.0, -sin, 0.0, 1.0, 0.0, sin, 0.0, cos, counted, 1.0, -counted,
    ])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn there_are_enough_writers_for_the_proposal_rate() {
        assert_eq!(needed(&ApplyLoad::transactions(100)), 1);
        assert_eq!(needed(&ApplyLoad::confirmed(100)), 8);
        assert_eq!(needed(&ApplyLoad::live(1_000)), 2);
    }
}
