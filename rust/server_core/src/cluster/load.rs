//! The reports with which servers tell each other where players are and can go.

use synced_protocol::{bytes_io::Reader, error::DecodeError, live::Loss};

use super::config::RegionName;

/// The state of a server:
/// `[is drained u8][accepts players u8][has failed u8][region 16][games u64 LE][newest format u8]`.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ServerLoad {
    pub(super) is_drained: bool,
    pub(super) accepts_players: bool,
    pub(super) has_failed: bool,
    pub(super) region: RegionName,
    /// The digest of the games and versions that the server carries.
    pub(super) games: u64,
    /// The number of the newest format that the server reads.
    pub(super) newest_format: u8,
}

impl ServerLoad {
    pub(super) fn encode(self) -> Vec<u8> {
        [
            &[
                self.is_drained.into(),
                self.accepts_players.into(),
                self.has_failed.into(),
            ],
            &self.region[..],
            &self.games.to_le_bytes(),
            &[self.newest_format],
        ]
        .concat()
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let load = Self {
            is_drained: reader.u8()? != 0,
            accepts_players: reader.u8()? != 0,
            has_failed: reader.u8()? != 0,
            region: reader.array()?,
            games: u64::from_le_bytes(reader.array()?),
            newest_format: reader.u8()?,
        };
        reader.finish().map(|()| load)
    }
}

/// A server's players in one room: `[players u32 LE][loss u16 LE]`.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Presence {
    pub(crate) players: u32,
    /// The highest packet loss that any of them reported recently.
    pub(crate) loss: Loss,
}

impl Presence {
    pub(super) fn encode(self) -> Vec<u8> {
        [&self.players.to_le_bytes()[..], &self.loss.0.to_le_bytes()].concat()
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let presence = Self {
            players: reader.u32()?,
            loss: Loss(u16::from_le_bytes(reader.array()?)),
        };
        reader.finish().map(|()| presence)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_survive_encoding_and_reject_other_lengths() {
        let load = ServerLoad {
            is_drained: true,
            accepts_players: false,
            games: 7,
            newest_format: 9,
            has_failed: true,
            region: *b"eu-west\0\0\0\0\0\0\0\0\0",
        };
        let presence = Presence {
            players: 70_000,
            loss: Loss(513),
        };
        assert_eq!(ServerLoad::decode(&load.encode()), Ok(load));
        assert_eq!(Presence::decode(&presence.encode()), Ok(presence));
        assert!(ServerLoad::decode(&presence.encode()).is_err());
        assert!(Presence::decode(&load.encode()).is_err());
    }
}
