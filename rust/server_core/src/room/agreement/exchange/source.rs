//! The side of an exchange that has the wanted state.

use std::{sync::Arc, vec};

use synced_protocol::{
    hlc::HlcTimestamp,
    id::NodeId,
    replica::{ExchangeStep, ReplicaPart, WantedState},
    sketch::{Decoder, Item, Progress, SketchKey, Slot},
    store::LogSnapshot,
};
use synced_world::{World, WorldSketch};

use super::Channel;
use crate::{
    config::CREATORS_PART_NODES,
    room::{
        io::RoomIo,
        log::{
            restore::SnapshotContent,
            snapshot::{ReplicaParts, ledger_and_end},
        },
    },
};

/// The number of parts that may be unacknowledged.
const PARTS_IN_FLIGHT: usize = 8;

/// Each method consumes the source, and returns it unless the exchange is over.
#[derive(Debug)]
pub(in crate::room::agreement) struct Source {
    key: SketchKey,
    /// Whether the other side has Raft's snapshot to fall back on.
    is_snapshot: bool,
    state: State,
}

#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "the whole exchange is boxed")]
enum State {
    /// Decodes a snapshot, of which this many parts are done.
    Reading(Arc<LogSnapshot>, usize, SnapshotContent),
    Sketching(World, HlcTimestamp, WorldSketch),
    Decoding(World, HlcTimestamp, Decoder),
    Patching(vec::IntoIter<ExchangeStep>),
    Copying(ReplicaParts),
}

impl Source {
    /// Begins to serve a snapshot or the current `world`.
    pub(in crate::room::agreement) fn start(
        wanted: WantedState,
        key: SketchKey,
        world: &World,
        channel: &Channel,
        io: &mut RoomIo<'_>,
    ) -> Option<Self> {
        let hlc = io.cluster.stamp(io.now);
        let state = match wanted {
            WantedState::Snapshot(index) => {
                let offered = io
                    .cluster
                    .consensus()
                    .offered_snapshot(io.cluster.id(), channel.peer());
                match offered.filter(|snapshot| snapshot.index == index) {
                    Some(snapshot) => {
                        State::Reading(Arc::clone(snapshot), 0, SnapshotContent::default())
                    }
                    None => refuse(channel, io)?,
                }
            }
            WantedState::Current => sketching(world.clone(), hlc, key),
            WantedState::Whole => send_parts(
                State::Copying(ReplicaParts::new(world.clone(), hlc)),
                PARTS_IN_FLIGHT,
                channel,
                io,
            )?,
        };
        Some(Self {
            key,
            is_snapshot: matches!(wanted, WantedState::Snapshot(_)),
            state,
        })
    }

    /// Whether [`Self::work`] has something to do.
    pub(in crate::room::agreement) const fn is_busy(&self) -> bool {
        matches!(self.state, State::Reading(..) | State::Sketching(..))
    }

    pub(in crate::room::agreement) fn work(
        self,
        channel: &Channel,
        io: &mut RoomIo<'_>,
    ) -> Option<Self> {
        let state = match self.state {
            State::Reading(snapshot, done, content) => {
                read_part(snapshot, done, content, self.key).or_else(|| refuse(channel, io))?
            }
            State::Sketching(world, hlc, mut sketch) => match sketch.step(&world) {
                Some(complete) => {
                    let decoder = Decoder::new(complete, complete.capacity());
                    channel.send(ExchangeStep::Request(decoder.request()), io);
                    State::Decoding(world, hlc, decoder)
                }
                None => State::Sketching(world, hlc, sketch),
            },
            waiting => waiting,
        };
        Some(Self { state, ..self })
    }

    pub(in crate::room::agreement) fn on_step(
        self,
        step: &ExchangeStep,
        channel: &Channel,
        io: &mut RoomIo<'_>,
    ) -> Option<Self> {
        let state = match (self.state, step) {
            (State::Decoding(world, hlc, mut decoder), ExchangeStep::Cells(cells)) => {
                match decoder.add(cells) {
                    Ok(Progress::Waiting) => State::Decoding(world, hlc, decoder),
                    Ok(Progress::NeedsMore) => {
                        channel.send(ExchangeStep::Request(decoder.request()), io);
                        State::Decoding(world, hlc, decoder)
                    }
                    Ok(Progress::Decoded(items)) => {
                        send_parts(patching(&world, hlc, &items), PARTS_IN_FLIGHT, channel, io)?
                    }
                    Ok(Progress::TooLarge) if !self.is_snapshot => send_parts(
                        State::Copying(ReplicaParts::new(world, hlc)),
                        PARTS_IN_FLIGHT,
                        channel,
                        io,
                    )?,
                    Ok(Progress::TooLarge) | Err(_) => refuse(channel, io)?,
                }
            }
            (state, ExchangeStep::Next) => send_parts(state, 1, channel, io)?,
            _ => refuse(channel, io)?,
        };
        Some(Self { state, ..self })
    }
}

fn refuse(channel: &Channel, io: &mut RoomIo<'_>) -> Option<State> {
    channel.send(ExchangeStep::Refused, io);
    None
}

fn read_part(
    snapshot: Arc<LogSnapshot>,
    done: usize,
    mut content: SnapshotContent,
    key: SketchKey,
) -> Option<State> {
    let Some(part) = snapshot.parts.get(done) else {
        let (world, hlc) = content.finish().ok()?;
        return Some(sketching(world, hlc, key));
    };
    content.take_stored(part).ok()?;
    Some(State::Reading(snapshot, done + 1, content))
}

fn sketching(world: World, hlc: HlcTimestamp, key: SketchKey) -> State {
    let sketch = WorldSketch::new(key, WorldSketch::cells_worth(&world, key.epsilon));
    State::Sketching(world, hlc, sketch)
}

fn patching(world: &World, hlc: HlcTimestamp, items: &[Item]) -> State {
    let mut steps: Vec<_> = world
        .corrections(items)
        .into_iter()
        .map(ExchangeStep::Corrections)
        .collect();
    steps.push(ExchangeStep::Patched {
        log_index: world.log_index(),
        hlc,
        host: world.host(),
    });
    // A corrected node or tombstone arrives without its creator. All others keep theirs.
    let mut creators = world.creators(NodeId::ROOT, usize::MAX);
    creators.retain(|(node, _)| {
        [Slot::HEADER, Slot::TOMBSTONE]
            .into_iter()
            .any(|slot| items.binary_search(&Item { id: node.0, slot }).is_ok())
    });
    let creators = creators
        .chunks(CREATORS_PART_NODES)
        .map(|chunk| ReplicaPart::Creators {
            creators: chunk.to_vec(),
        });
    steps.extend(
        creators
            .chain(ledger_and_end(world))
            .map(ExchangeStep::Part),
    );
    State::Patching(steps.into_iter())
}

fn send_parts(
    mut state: State,
    count: usize,
    channel: &Channel,
    io: &mut RoomIo<'_>,
) -> Option<State> {
    for _ in 0..count {
        let step = match &mut state {
            State::Patching(steps) => steps.next()?,
            State::Copying(parts) => ExchangeStep::Part(parts.next()?),
            _ => return refuse(channel, io),
        };
        channel.send(step, io);
    }
    Some(state)
}
