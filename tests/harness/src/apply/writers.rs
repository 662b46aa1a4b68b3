//! Bots that repeatedly write many properties at once.

use std::time::Duration;

use synced_client::{
    SessionConfig,
    event::{SessionEvent, SpawnedNode},
    limits::PROPOSALS_PER_SECOND_MAX,
};
use synced_protocol::{
    id::{NodeId, PropertyId},
    limits::MAX_TRANSACTION_STEPS,
    mutation::{Guard, Lane},
    value::Value,
};
use synced_testbed::builders::{give, set, steps};
use synced_transport::clock;

use super::load::{ApplyLoad, written_property};
use crate::{
    Outcome,
    bot::{Bot, address},
    game_session::{GAME_NAME, GAME_VERSION},
    split::split_evenly,
    workload::{Operation, Rate, Workload},
};

/// How often the writers poll for events.
const POLL: Duration = Duration::from_micros(500);

/// The percentage of the proposal rate limit that a writer uses.
const SHARE_OF_RATE: u32 = 75;
/// The maximum number of live values per second and writer.
const LIVE_HZ_MAX: u32 = 45_000;
/// A live bandwidth limit that is higher than the writers need.
const LIVE_BYTES_PER_SECOND: u32 = 8_000_000;
/// The values repeat after this many loads.
const VALUES: u32 = 1_000;

/// Bots that together own all written nodes.
pub(super) struct Writers {
    bots: Vec<Bot>,
    writes: Writes,
}

/// The operation of the writers' workload.
pub(super) struct Writes {
    load: ApplyLoad,
    /// The properties that each bot writes.
    shares: Vec<Vec<(NodeId, PropertyId)>>,
    number: u32,
}

impl Writers {
    /// Connects as many bots as the load needs and requests ownership of the nodes.
    pub(super) fn join(url: &str, load: &ApplyLoad) -> Outcome<Self> {
        let count = needed(load) as usize;
        let (mut bots, mut shares) = (Vec::new(), Vec::new());
        for number in 0..count {
            let mut bot = Bot::start(&address(url)?, config(number))?;
            let things = find_things(&mut bot, load.lane)?;
            let share = split_evenly(things.len(), count).nth(number);
            let share = things[share.unwrap_or_default()].to_vec();
            let me = bot.player();
            for things in share.chunks(MAX_TRANSACTION_STEPS) {
                bot.propose(steps(things.iter().map(|(node, _)| give(*node, me))));
            }
            bots.push(bot);
            shares.push(share);
        }
        let writes = Writes {
            load: *load,
            shares,
            number: 0,
        };
        Ok(Self { bots, writes })
    }

    pub(super) fn count(&self) -> u32 {
        self.bots.len() as u32
    }

    /// Starts writing on a background thread.
    pub(super) fn begin(self) -> Workload<Writes> {
        let load = self.writes.load;
        let mut interval = Duration::from_secs(1) * load.every / load.frames_hz;
        // In step with the frames, every load might arrive across the end of one.
        if load.every > 1 {
            interval += interval / 32;
        }
        let rate = Rate {
            poll: POLL,
            ..Rate::every(interval)
        };
        Workload::start(self.bots, self.writes, rate)
    }
}

impl Operation for Writes {
    fn write(&mut self, bots: &mut [Bot]) {
        self.number += 1;
        for (bot, share) in bots.iter_mut().zip(&self.shares) {
            match self.load.lane {
                Lane::Confirmed | Lane::Spawn => self.propose(bot, share),
                Lane::Live | Lane::Body => self.stream(bot, share),
            }
            bot.flush();
        }
    }
}

impl Writes {
    fn propose(&self, bot: &mut Bot, share: &[(NodeId, PropertyId)]) {
        let write = |&(node, property)| set(node, property, color(self.number));
        for things in share.chunks(self.load.per_commit as usize) {
            // Without a guard, single writes would share a commit.
            let mut commit = steps(things.iter().map(write));
            commit.guards.push(Guard::Exists { node: things[0].0 });
            bot.queue(commit);
        }
    }

    fn stream(&self, bot: &mut Bot, share: &[(NodeId, PropertyId)]) {
        let (now, value) = (clock::now(), transform(self.number));
        for (node, property) in share {
            bot.channel().set_live(*node, *property, now, value.clone());
        }
    }
}

/// Waits until the bot has joined, and returns the properties that are written on `lane`.
fn find_things(bot: &mut Bot, lane: Lane) -> Outcome<Vec<(NodeId, PropertyId)>> {
    let mut things = Vec::new();
    bot.wait_for_join(|event| {
        if let SessionEvent::Spawned(spawned) = event {
            things.extend(written(&spawned, lane));
        }
    })?;
    things.sort_unstable();
    Ok(things)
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

fn config(number: usize) -> SessionConfig {
    let mut config = Bot::config(GAME_NAME, GAME_VERSION, &format!("writer {number}"));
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
