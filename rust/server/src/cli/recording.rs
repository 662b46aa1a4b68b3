//! The flags of `synced rooms record` and `synced rooms state`.

use std::{path::PathBuf, str::FromStr};

use clap::Args;
use jiff::Timestamp;
use synced_protocol::time::Micros;

use super::admin::RoomSelector;
use crate::config::values::{self, HumanDuration, YEAR};

const DAY_US: i64 = 86_400_000_000;

#[derive(Debug, Args)]
pub(crate) struct Record {
    /// The file to create, such as match.synrec
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
    /// Also record live values, moving bodies, and hands
    #[arg(long)]
    pub(crate) live: bool,
    /// Stop after this time, such as 90s or 1h30m
    #[arg(long, value_name = "TIME")]
    pub(crate) duration: Option<HumanDuration<YEAR>>,
    #[command(flatten)]
    pub(crate) room: RoomSelector,
}

#[derive(Debug, Args)]
pub(crate) struct State {
    /// A file written by `synced rooms record`; without it, a running server is asked
    #[arg(value_name = "FILE", conflicts_with_all = ["room", "directory"])]
    pub(crate) file: Option<PathBuf>,
    /// The time in the recording: 21:04 (UTC), 23:04:30+02:00, 2026-05-03T21:04:00Z, or 1m30s after
    /// its start; defaults to its end
    #[arg(long, value_name = "TIME", requires = "file")]
    pub(crate) at: Option<RecordedTime>,
    /// Print JSON instead of a tree
    #[arg(long)]
    pub(crate) json: bool,
    #[command(flatten)]
    pub(crate) room: RoomSelector,
}

/// A time in a recording.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RecordedTime {
    SinceStart(Micros),
    /// Microseconds after midnight in UTC. A time zone can move them to the adjacent day.
    OfDay(i64),
    SinceEpoch(Micros),
}

impl RecordedTime {
    /// Returns the session time in a recording that begins at `start`. A time of day means its
    /// first occurrence, and the minute in which the recording begins means its start.
    pub(crate) fn resolve(self, start: Micros) -> Micros {
        let minute = start.0 - start.0 % 60_000_000;
        match self {
            Self::SinceStart(offset) => start + offset,
            Self::OfDay(time) if (time - minute.cast_signed()) % DAY_US == 0 => start,
            Self::OfDay(time) => {
                let from = start.0 - start.0 % 1_000;
                Micros(from).shifted((time - from.cast_signed()).rem_euclid(DAY_US))
            }
            Self::SinceEpoch(time) => time,
        }
    }

    fn parse(text: &str) -> Option<Self> {
        if !text.contains(':') {
            let offset = values::duration_from_now(text)?.as_micros();
            return Some(Self::SinceStart(Micros(offset.try_into().ok()?)));
        }
        let (date, time) = text.split_once(['T', ' ']).unwrap_or(("", text));
        let time = time.trim_end_matches('Z');
        let (time, zone) = time.split_at(time.find(['+', '-']).unwrap_or(time.len()));
        let zone = match zone.split_at_checked(1) {
            Some(("-", behind)) => -micros("1970-01-01", behind)?,
            Some((_, ahead)) => micros("1970-01-01", ahead)?,
            None => 0,
        };
        Some(if date.is_empty() {
            Self::OfDay(micros("1970-01-01", time)? - zone)
        } else {
            Self::SinceEpoch(Micros::ZERO.shifted(micros(date, time)? - zone))
        })
    }
}

impl FromStr for RecordedTime {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::parse(text).ok_or(
            "expected a time of day such as 21:04, a date such as 2026-05-03T21:04:00Z, or the \
             time since the start such as 1m30s",
        )
    }
}

/// Returns the microseconds since the Unix epoch. The seconds of `time` are optional.
fn micros(date: &str, time: &str) -> Option<i64> {
    let (hours, rest) = time.split_once(':')?;
    let seconds = if rest.contains(':') { "" } else { ":00" };
    let time: Timestamp = format!("{date}T{hours:0>2}:{rest}{seconds}Z")
        .parse()
        .ok()?;
    Some(time.as_microsecond()).filter(|micros| *micros >= 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_an_offset_a_time_of_day_or_a_date() {
        // 2026-05-03T21:00:00Z
        let start = Micros::from_secs(1_777_842_000);
        for (text, millis) in [
            ("0s", 0),
            ("1m30s", 90_000),
            ("1500ms", 1_500),
            ("21:00", 0),
            ("21:04", 240_000),
            ("21:04:30.5", 270_500),
            ("0:30", 12_600_000),
            ("23:04+02:00", 240_000),
            ("02:34+05:30", 240_000),
            ("16:04-05:00", 240_000),
            ("2026-05-03T21:04:00Z", 240_000),
            ("2026-05-03 21:04", 240_000),
            ("2026-05-04T06:04:00+09:00", 240_000),
        ] {
            let time = RecordedTime::parse(text).unwrap().resolve(start);
            assert_eq!(time, start + Micros::from_millis(millis), "{text}");
        }
        let later = start + Micros::from_secs(31);
        assert_eq!(RecordedTime::parse("21:00").unwrap().resolve(later), later);
        for text in [
            "",
            "90",
            "25:00",
            "21:4",
            "21:04+2",
            "yesterday 21:04",
            "-5s",
            "é:é",
        ] {
            assert_eq!(RecordedTime::parse(text), None, "{text}");
        }
    }
}
