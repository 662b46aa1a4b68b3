//! Receives a world: as a snapshot, or as a patch to a world that the client has already.

use std::mem;

use synced_protocol::{
    hlc::HlcTimestamp,
    memory::PROPERTY_BYTES,
    message::{LiveEntry, LivePose, SnapshotPart},
    sketch::{Correction, Epsilon, Sketch, SketchCells, SketchRequest},
};
use synced_world::{PatchReader, SnapshotReader, World, WorldSketch};

use crate::limits::SNAPSHOT_LIVE_MEMORY_MAX;

/// The server's messages are out of order, or do not result in a valid world.
#[derive(Debug)]
pub(crate) struct InvalidTransfer;

#[derive(Debug, Default)]
pub(crate) struct WorldTransfer {
    /// The sketch of the base, and the next cell that the server may ask for. A server can thus
    /// make the client hash its world only once.
    sketch: Option<(Sketch, u32)>,
    patch: Option<PatchReader>,
    reader: SnapshotReader,
    live: Vec<LiveEntry>,
    poses: Vec<LivePose>,
    /// The memory of `live` and `poses`.
    live_memory_bytes: usize,
}

/// A complete world with its live data.
#[derive(Debug)]
pub(crate) struct Transferred {
    pub(crate) world: World,
    pub(crate) hlc: HlcTimestamp,
    pub(crate) live: Vec<LiveEntry>,
    pub(crate) poses: Vec<LivePose>,
    /// The probability with which a patch has missed each difference, or `None` after a snapshot.
    pub(crate) epsilon: Option<Epsilon>,
}

impl WorldTransfer {
    /// Whether the server has asked about the base.
    pub(crate) const fn has_sketch(&self) -> bool {
        self.sketch.is_some()
    }

    /// Returns the requested cells of the sketch of `base`.
    pub(crate) fn answer(
        &mut self,
        request: SketchRequest,
        base: &World,
    ) -> Result<Vec<SketchCells>, InvalidTransfer> {
        let (sketch, next) = self.sketch.get_or_insert_with(|| {
            (
                WorldSketch::of(base, request.key, request.capacity as usize),
                0,
            )
        });
        if request.key != sketch.key()
            || request.start != *next
            || request.end <= request.start
            || request.end as usize > sketch.capacity()
        {
            return Err(InvalidTransfer);
        }
        *next = request.end;
        Ok(sketch.answer(request).collect())
    }

    pub(crate) fn add_corrections(
        &mut self,
        corrections: Vec<Correction>,
        base: &World,
    ) -> Result<(), InvalidTransfer> {
        self.sketch.as_ref().ok_or(InvalidTransfer)?;
        let patch = self.patch.get_or_insert_with(|| PatchReader::new(base));
        corrections
            .into_iter()
            .try_for_each(|correction| patch.add(correction))
            .map_err(|_| InvalidTransfer)
    }

    /// Returns the world after its last part, and is then ready for another one.
    pub(crate) fn add_part(
        &mut self,
        mut part: SnapshotPart,
        base: &World,
    ) -> Result<Option<Transferred>, InvalidTransfer> {
        let values = part
            .live
            .iter()
            .map(|entry| size_of::<LiveEntry>() + entry.value.memory_bytes());
        let poses = part
            .poses
            .iter()
            .map(|pose| PROPERTY_BYTES + pose.batch.len());
        self.live_memory_bytes += values.chain(poses).sum::<usize>();
        if self.live_memory_bytes > SNAPSHOT_LIVE_MEMORY_MAX {
            return Err(InvalidTransfer);
        }
        self.live.append(&mut part.live);
        self.poses.append(&mut part.poses);
        let SnapshotPart {
            log_index,
            hlc,
            host,
            last,
            ..
        } = part;
        if self.patch.is_none() {
            self.reader
                .add_sharing(part, base)
                .map_err(|_| InvalidTransfer)?;
        }
        if !last {
            return Ok(None);
        }
        let Self {
            sketch,
            patch,
            reader,
            live,
            poses,
            ..
        } = mem::take(self);
        let epsilon = sketch
            .filter(|_| patch.is_some())
            .map(|(sketch, _)| sketch.key().epsilon);
        let world = patch.map_or_else(|| reader.finish(), |patch| patch.finish(log_index, host));
        Ok(Some(Transferred {
            world: world.map_err(|_| InvalidTransfer)?,
            hlc,
            live,
            poses,
            epsilon,
        }))
    }
}
