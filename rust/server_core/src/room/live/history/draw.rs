//! Draws one of the poses that were relayed during an interval.
//!
//! Each pose gets a random ticket that depends only on the pose, and the lowest ticket wins. So a
//! decoy gains nothing from its timestamp, from its place among the others, or from repetition.

use glam::{Quat, Vec3, Vec4};
use synced_protocol::{id::mix, time::Micros};

/// Positions within such a cube share their chance, so that noise does not multiply a decoy.
const COARSE_CELL_M: f32 = 0.2;
/// The same for the components of a quaternion: about 30 degrees.
const ROTATION_CELL: f32 = 0.25;
const FINE_CELL_M: f32 = 0.02;

pub(super) type Ticket = [u64; 3];

/// The random state of one interval.
#[derive(Debug, Default, Clone, Copy)]
pub(super) struct Draw(u64);

impl Draw {
    /// Returns the draw of the next interval. It depends on the microseconds of this server's clock
    /// at which all intervals began, which no player can choose or learn.
    pub(super) fn next(self, now: Micros) -> Self {
        Self(mix(self.0 ^ now.0))
    }

    pub(super) fn ticket(self, position: Vec3, rotation: Quat) -> Ticket {
        let position = position.extend(0.0);
        [
            self.hash_cell(position / COARSE_CELL_M),
            self.hash_cell(Vec4::from(rotation) / ROTATION_CELL.copysign(rotation.w)),
            self.hash_cell(position / FINE_CELL_M),
        ]
    }

    /// The grid has a random offset, or decoys could surround the corner of several cells.
    fn hash_cell(self, point: Vec4) -> u64 {
        let [x, y, z, w, ..] = self.0.to_le_bytes();
        let cell = |at: f32, offset: u8| {
            let steps = ((at * 256.0) as i64).wrapping_add(offset.into());
            u64::from((steps >> 8) as u16)
        };
        let key = cell(point.x, x) << 48 | cell(point.y, y) << 32 | cell(point.z, z) << 16;
        mix(self.0 ^ (key | cell(point.w, w)))
    }
}
