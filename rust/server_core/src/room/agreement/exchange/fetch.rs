//! The side of an exchange that obtains the state.

use std::mem;

use synced_protocol::{
    hlc::HlcTimestamp,
    replica::{ExchangeStep, ReplicaPart},
    sketch::{Sketch, SketchRequest},
};
use synced_world::{PatchReader, World, WorldSketch};

use super::Channel;
use crate::room::{
    io::RoomIo,
    log::restore::{RestoreError, SnapshotContent},
};

/// The bytes that a source may send: twice the largest snapshot.
const RECEIVED_BYTES_MAX: usize = 128 * 1024 * 1024;
/// Each message counts as at least this many bytes, which limits their number.
const MESSAGE_BYTES_MIN: usize = 8 * 1024;

/// Why an exchange has failed.
#[derive(Debug, thiserror::Error)]
pub(in crate::room::agreement) enum FetchError {
    #[error("the other server has declined")]
    Refused,
    #[error("the other server is unreachable or too slow")]
    Silent,
    #[error("the other server has sent an unexpected message")]
    Unexpected,
    #[error("the other server is behind this server's log")]
    Outdated,
    #[error("the received state is invalid: {0}")]
    Invalid(#[from] RestoreError),
}

#[derive(Debug)]
pub(in crate::room::agreement) struct Fetch {
    base: World,
    state: State,
    received_bytes: usize,
}

#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "the whole exchange is boxed")]
enum State {
    Asked,
    Sketching(WorldSketch, SketchRequest),
    /// The cells before this one have been sent.
    Answered(Sketch, u32),
    Patching(PatchReader),
    Reading(SnapshotContent),
}

impl Fetch {
    pub(in crate::room::agreement) const fn new(base: World) -> Self {
        Self {
            base,
            state: State::Asked,
            received_bytes: 0,
        }
    }

    /// Whether [`Self::work`] has something to do.
    pub(in crate::room::agreement) const fn is_busy(&self) -> bool {
        matches!(self.state, State::Sketching(..))
    }

    pub(in crate::room::agreement) fn work(&mut self, channel: &Channel, io: &mut RoomIo<'_>) {
        if let State::Sketching(sketch, request) = &mut self.state
            && let Some(complete) = sketch.step(&self.base)
        {
            self.state = answer(complete.clone(), *request, channel, io);
        }
    }

    /// Handles a message of `bytes` bytes. Returns the verified state after the last one.
    pub(in crate::room::agreement) fn on_step(
        &mut self,
        step: ExchangeStep,
        bytes: usize,
        channel: &Channel,
        io: &mut RoomIo<'_>,
    ) -> Result<Option<(World, HlcTimestamp)>, FetchError> {
        self.received_bytes += bytes.max(MESSAGE_BYTES_MIN);
        let is_request = matches!(step, ExchangeStep::Request(_));
        let state = match (mem::replace(&mut self.state, State::Asked), &step) {
            _ if self.received_bytes > RECEIVED_BYTES_MAX => return Err(FetchError::Unexpected),
            (State::Answered(..), ExchangeStep::Corrections(_)) => {
                State::Patching(PatchReader::new(&self.base))
            }
            (State::Asked | State::Answered(..), ExchangeStep::Part(_)) => {
                State::Reading(SnapshotContent::default())
            }
            (state, _) => state,
        };
        self.state = match (state, step) {
            (_, ExchangeStep::Refused) => return Err(FetchError::Refused),
            (State::Asked, ExchangeStep::Request(request)) => State::Sketching(
                WorldSketch::new(request.key, request.capacity as usize),
                request,
            ),
            // No cell is sent twice.
            (State::Answered(sketch, sent), ExchangeStep::Request(request))
                if request.start == sent && request.end > sent =>
            {
                answer(sketch, request, channel, io)
            }
            (State::Patching(mut patch), ExchangeStep::Corrections(corrections)) => {
                corrections
                    .into_iter()
                    .try_for_each(|correction| patch.add(correction))
                    .map_err(RestoreError::from)?;
                State::Patching(patch)
            }
            (
                State::Patching(patch),
                ExchangeStep::Patched {
                    log_index,
                    hlc,
                    host,
                },
            ) => {
                let world = patch.finish(log_index, host).map_err(RestoreError::from)?;
                State::Reading(SnapshotContent::patched(world, hlc))
            }
            (State::Reading(mut content), ExchangeStep::Part(part)) => {
                let is_last = matches!(part, ReplicaPart::End { .. });
                content.take(part)?;
                if is_last {
                    return Ok(Some(content.finish()?));
                }
                State::Reading(content)
            }
            _ => return Err(FetchError::Unexpected),
        };
        if !is_request {
            channel.send(ExchangeStep::Next, io);
        }
        Ok(None)
    }
}

fn answer(sketch: Sketch, request: SketchRequest, channel: &Channel, io: &mut RoomIo<'_>) -> State {
    for cells in sketch.answer(request) {
        channel.send(ExchangeStep::Cells(cells), io);
    }
    State::Answered(sketch, request.end)
}
