//! The formats of stored data.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The number of an encoding of logs, snapshots, backups, saved worlds and recordings. It also
/// fixes the digests in them, and the effect of each log entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "u8")]
pub struct Format(u8);

impl Format {
    /// The formats of all releases, in ascending order. None is ever removed.
    pub const ALL: [Self; 5] = [Self(8), Self(9), Self(22), Self(23), Self(24)];
    /// Earlier formats are only read. A service that has one continues in this format.
    pub const OLDEST_WRITTEN: Self = Self(22);
    /// The format of a new service, and of the files that a game writes.
    pub const NEWEST: Self = Self::ALL[Self::ALL.len() - 1];

    /// The byte that names the format in stored data.
    #[must_use]
    pub const fn number(self) -> u8 {
        self.0
    }

    /// Whether this format has what the format with this number has added or changed.
    #[must_use]
    pub const fn includes(self, number: u8) -> bool {
        self.0 >= number
    }

    /// Returns the format in which a service with data of this format continues.
    #[must_use]
    pub const fn continued(self) -> Self {
        if self.includes(Self::OLDEST_WRITTEN.0) {
            self
        } else {
            Self::OLDEST_WRITTEN
        }
    }

    /// Returns the newest format among [encoded](crate::replica::encode) messages, or the first
    /// format if there are none. Empty messages are skipped.
    ///
    /// # Errors
    /// Returns the first format that this program does not know.
    pub fn of_all(messages: impl IntoIterator<Item: AsRef<[u8]>>) -> Result<Self, UnknownFormat> {
        messages
            .into_iter()
            .filter_map(|message| message.as_ref().first().copied())
            .try_fold(Self::ALL[0], |newest, number| {
                Ok(newest.max(number.try_into()?))
            })
    }
}

impl Default for Format {
    fn default() -> Self {
        Self::NEWEST
    }
}

impl TryFrom<u8> for Format {
    type Error = UnknownFormat;

    fn try_from(number: u8) -> Result<Self, UnknownFormat> {
        let known = Self::ALL.into_iter().find(|format| format.0 == number);
        known.ok_or(UnknownFormat(number))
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
        if self.0 < Format::NEWEST.0 {
            return write!(
                f,
                "the data has format {}, which no release has written: it is damaged, or only the \
                 development build that wrote it can read it",
                self.0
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
