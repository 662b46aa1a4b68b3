//! The formats of stored data.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Features, IS_BASELINE};

/// The features of each format, from [`Format::BASELINE`] on. A row is never changed or removed.
const FORMATS: &[Features] = &[Features::NONE, Features::RELEASES];

/// The number of an encoding of logs, snapshots, backups, saved worlds and recordings. It also
/// fixes the digests in them, and the effect of each log entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "u8")]
pub struct Format(u8);

impl Format {
    /// The first format that every later release reads and writes. `scripts/move-baseline` sets it.
    pub const BASELINE: Self = Self(22);
    /// The format of a new service, and of the files that a game writes.
    pub const NEWEST: Self = if IS_BASELINE {
        Self::BASELINE
    } else {
        Self(Self::BASELINE.0 + FORMATS.len() as u8 - 1)
    };

    /// The byte that names the format in stored data.
    #[must_use]
    pub const fn number(self) -> u8 {
        self.0
    }

    /// The features of messages in this format.
    #[must_use]
    pub const fn features(self) -> Features {
        FORMATS[(self.0 - Self::BASELINE.0) as usize]
    }

    /// Returns the newest format among [encoded](crate::replica::encode) messages, or the baseline
    /// if there are none. Empty messages are skipped.
    ///
    /// # Errors
    /// Returns the first format that this program does not know.
    pub fn of_all(messages: impl IntoIterator<Item: AsRef<[u8]>>) -> Result<Self, UnknownFormat> {
        messages
            .into_iter()
            .filter_map(|message| message.as_ref().first().copied())
            .try_fold(Self::BASELINE, |newest, number| {
                Ok(newest.max(number.try_into()?))
            })
    }
}

impl TryFrom<u8> for Format {
    type Error = UnknownFormat;

    fn try_from(number: u8) -> Result<Self, UnknownFormat> {
        if (Self::BASELINE.0..=Self::NEWEST.0).contains(&number) {
            Ok(Self(number))
        } else {
            Err(UnknownFormat(number))
        }
    }
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "format {}", self.0)
    }
}

/// The number of a format that this program cannot read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub struct UnknownFormat(pub u8);

impl fmt::Display for UnknownFormat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0 < Format::BASELINE.0 {
            return f.write_str(
                "the data is from a development build before SyncedNode's first release, and only \
                 that build can read it",
            );
        }
        write!(
            f,
            "the data has format {} of a newer release, and this release reads up to {}; update \
             SyncedNode",
            self.0,
            Format::NEWEST
        )
    }
}
