//! The load report of a server: `[players u32 LE][loss u16 LE][accepts players u8][region 16]`.

use synced_protocol::{bytes_io::Reader, error::DecodeError, live::Loss};

use super::config::RegionName;

/// The load that a server reports to its peers.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ServerLoad {
    pub(super) players: u32,
    /// The highest packet loss that any player reported recently.
    pub(super) loss: Loss,
    pub(super) accepts_players: bool,
    pub(super) region: RegionName,
}

impl ServerLoad {
    pub(super) fn encode(self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(4 + 2 + 1 + size_of::<RegionName>());
        bytes.extend(self.players.to_le_bytes());
        bytes.extend(self.loss.0.to_le_bytes());
        bytes.push(self.accepts_players.into());
        bytes.extend(self.region);
        bytes
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let load = Self {
            players: reader.u32()?,
            loss: Loss(u16::from_le_bytes(reader.array()?)),
            accepts_players: reader.u8()? != 0,
            region: reader.array()?,
        };
        reader.finish()?;
        Ok(load)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_load_report_round_trips_and_wrong_lengths_are_rejected() {
        let load = ServerLoad {
            players: 0x0102_0304,
            loss: Loss(0x0506),
            accepts_players: true,
            region: *b"eu-west\0\0\0\0\0\0\0\0\0",
        };
        let bytes = load.encode();
        assert_eq!(bytes[..7], [4, 3, 2, 1, 6, 5, 1]);
        assert_eq!(bytes[7..], load.region);
        assert_eq!(ServerLoad::decode(&bytes), Ok(load));
        assert!(ServerLoad::decode(&bytes[1..]).is_err());
        assert!(ServerLoad::decode(&[bytes, vec![0]].concat()).is_err());
    }
}
