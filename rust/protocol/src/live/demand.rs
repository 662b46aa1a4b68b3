//! The levels of detail that receivers need, so that senders can send less.

use super::{
    KIND_DEMAND, MAX_UP_DATAGRAM_BYTES,
    positions::{entries, take_player},
};
use crate::{bytes_io::put_varint_u32, error::DecodeError, id::PlayerId, input::Lod, time::Micros};

/// How long a [`Demand`] holds. Servers repeat it several times within this time.
pub const DEMAND_LIFETIME: Micros = Micros::from_secs(1);
/// A player and an LOD.
const ENTRY_BYTES_MAX: usize = 5 + 1;

/// The finest LOD at which the trackers of each listed player are needed. A server reports the
/// needs of its own players to the other servers, and the needs of all players to the sender.
#[derive(Debug, Clone, Copy)]
pub struct Demand<'a> {
    /// The senders of a room time their datagrams to arrive this many milliseconds after each
    /// multiple of their interval, in session time. The server can then bundle them without a wait.
    pub phase_ms: u8,
    pub(super) body: &'a [u8],
}

impl<'a> Demand<'a> {
    /// Replaces `out` with a datagram that holds as many of the next `needs` as fit.
    pub fn write(
        phase_ms: u8,
        needs: &mut impl Iterator<Item = (PlayerId, Lod)>,
        out: &mut Vec<u8>,
    ) {
        out.clear();
        out.extend([KIND_DEMAND, phase_ms]);
        while out.len() + ENTRY_BYTES_MAX <= MAX_UP_DATAGRAM_BYTES
            && let Some((player, lod)) = needs.next()
        {
            put_varint_u32(out, player.0);
            out.push(lod.index() as u8);
        }
    }

    /// Iterates over the senders and their LODs, up to the first error.
    pub fn entries(&self) -> impl Iterator<Item = Result<(PlayerId, Lod), DecodeError>> + 'a {
        entries(self.body, |reader| {
            Ok((take_player(reader)?, Lod::from_code(reader.u8()?)?))
        })
    }
}
