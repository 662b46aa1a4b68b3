//! Types for setting values, which are validated on construction.

use std::{
    env, fmt,
    net::SocketAddr,
    path::{Path, PathBuf},
    str::FromStr,
    time::{Duration, SystemTime},
};

use clap::ValueEnum;
use jiff::{Span, Timestamp, tz::Offset};
use serde::{Deserialize, Deserializer, Serialize, de};
use synced_protocol::typed;
use synced_protocol::{sketch::Epsilon, store::Durability, time::Micros};
use tracing_subscriber::{EnvFilter, filter::LevelFilter};

use crate::output;

/// An error that names the allowed values and the actual value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(crate) struct InvalidValue(String);

impl InvalidValue {
    pub(crate) fn new(got: impl fmt::Debug, allowed: impl fmt::Display) -> Self {
        Self(format!("must be {allowed}, got {got:?}"))
    }
}

/// Implements `Deserialize` for types that are written as text.
macro_rules! deserialize_from_text {
    ($([$($generics:tt)*] $value:ty),+ $(,)?) => {$(
        impl<'de, $($generics)*> serde::Deserialize<'de> for $value {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
            }
        }
    )+};
}

pub(crate) use deserialize_from_text;

deserialize_from_text!(
    [const MAX: usize] Text<MAX>,
    [const DAYS_MAX: u64, const DAYS_MIN: u64] HumanDuration<DAYS_MAX, DAYS_MIN>,
    [] ListenAddress,
    [] FilePath,
    [] LogFilter,
    [] DurabilitySetting
);

/// A point in time, in microseconds since the Unix epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct UtcTime(pub(crate) Micros);

deserialize_from_text!([] UtcTime);

impl FromStr for UtcTime {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        let time = text.parse::<Timestamp>().ok();
        time.and_then(|time| time.as_second().try_into().ok())
            .map(|seconds| Self(Micros::from_secs(seconds)))
            .ok_or_else(|| InvalidValue::new(text, "a time in UTC, like \"2030-01-31T12:00:00Z\""))
    }
}

/// A whole number within bounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(crate) struct BoundedInt<const MIN: u32, const MAX: u32>(pub(crate) u32);

impl<const MIN: u32, const MAX: u32> BoundedInt<MIN, MAX> {
    fn new(number: Option<i64>, got: impl fmt::Debug) -> Result<Self, InvalidValue> {
        let kind = if number.is_some() {
            ""
        } else {
            "a whole number "
        };
        let number = number.and_then(|number| u32::try_from(number).ok());
        let number = number.filter(|number| (MIN..=MAX).contains(number));
        let invalid = || InvalidValue::new(got, format_args!("{kind}between {MIN} and {MAX}"));
        number.map(Self).ok_or_else(invalid)
    }
}

impl<const MIN: u32, const MAX: u32> FromStr for BoundedInt<MIN, MAX> {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        match text.parse() {
            Ok(number) => Self::new(Some(number), number),
            Err(_) => Self::new(None, text),
        }
    }
}

impl<'de, const MIN: u32, const MAX: u32> Deserialize<'de> for BoundedInt<MIN, MAX> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = toml::Value::deserialize(deserializer)?;
        Self::new(value.as_integer(), format_args!("{value}")).map_err(de::Error::custom)
    }
}

/// A probability, and the [`Epsilon`] that follows from it.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
#[serde(transparent)]
pub(crate) struct EpsilonSetting {
    probability: f64,
    #[serde(skip)]
    pub(crate) epsilon: Epsilon,
}

impl EpsilonSetting {
    fn new(number: Option<f64>, got: impl fmt::Debug) -> Result<Self, InvalidValue> {
        let (probability, epsilon) = number
            .zip(number.and_then(Epsilon::configured))
            .ok_or_else(|| InvalidValue::new(got, Epsilon::ALLOWED))?;
        Ok(Self {
            probability,
            epsilon,
        })
    }
}

impl FromStr for EpsilonSetting {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        Self::new(text.parse().ok(), format_args!("{text}"))
    }
}

impl<'de> Deserialize<'de> for EpsilonSetting {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = toml::Value::deserialize(deserializer)?;
        Self::new(value.as_float(), format_args!("{value}")).map_err(de::Error::custom)
    }
}

/// The number of servers that hold a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "i64")]
pub(crate) struct Replicas(pub(crate) u8);

impl Replicas {
    const ALLOWED: &str = "1, 3 or 5";
}

impl TryFrom<i64> for Replicas {
    type Error = InvalidValue;

    fn try_from(number: i64) -> Result<Self, InvalidValue> {
        let found = [1, 3, 5]
            .into_iter()
            .find(|count| i64::from(*count) == number);
        found
            .map(Self)
            .ok_or_else(|| InvalidValue::new(number, Self::ALLOWED))
    }
}

impl FromStr for Replicas {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        let number: i64 = text
            .parse()
            .map_err(|_| InvalidValue::new(text, Self::ALLOWED))?;
        number.try_into()
    }
}

/// A number of milliseconds within bounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(from = "BoundedInt<MIN, MAX>")]
pub(crate) struct Millis<const MIN: u32, const MAX: u32>(pub(crate) Micros);

impl<const MIN: u32, const MAX: u32> From<BoundedInt<MIN, MAX>> for Millis<MIN, MAX> {
    fn from(millis: BoundedInt<MIN, MAX>) -> Self {
        Self(Micros::from_millis(millis.0.into()))
    }
}

/// The days of the longest year, and of the longest ten years.
pub(crate) const YEAR: u64 = 366;
pub(crate) const TEN_YEARS: u64 = 3_653;

/// Parses a duration that is not negative. Months and years are those of the calendar.
pub(crate) fn duration_from_now(text: &str) -> Option<Duration> {
    let (span, now) = (text.trim().parse::<Span>().ok()?, Timestamp::now());
    span.to_duration(Offset::UTC.to_datetime(now))
        .ok()?
        .try_into()
        .ok()
}

/// A duration such as `90s`, `1h30m`, `2w` or `6mo`, from `DAYS_MIN` to `DAYS_MAX` days.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct HumanDuration<const DAYS_MAX: u64 = 1, const DAYS_MIN: u64 = 0>(
    pub(crate) Duration,
);

impl<const DAYS_MAX: u64, const DAYS_MIN: u64> HumanDuration<DAYS_MAX, DAYS_MIN> {
    const MIN: Duration = Duration::from_secs(DAYS_MIN * 86_400);
    const MAX: Duration = Duration::from_secs(DAYS_MAX * 86_400);

    /// Returns the date at which the duration ends if it begins now.
    pub(crate) fn end(self) -> String {
        output::date(SystemTime::now() + self.0)
    }

    /// Returns the date at which the duration has begun if it ends now.
    pub(crate) fn start(self) -> String {
        output::date(SystemTime::now() - self.0)
    }
}

impl<const DAYS_MAX: u64, const DAYS_MIN: u64> FromStr for HumanDuration<DAYS_MAX, DAYS_MIN> {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        let is_allowed =
            |span: &Duration| span.as_secs() > 0 && (Self::MIN..=Self::MAX).contains(span);
        duration_from_now(text)
            .filter(is_allowed)
            .map(Self)
            .ok_or_else(|| {
                let allowed = match DAYS_MIN {
                    0 => format!("a duration of at most {DAYS_MAX}d, like 90s, 30m or 1h30m"),
                    _ => format!("a duration from {DAYS_MIN}d to {DAYS_MAX}d"),
                };
                let allowed = format!("{allowed} (s, m = minutes, h, d, w, mo = months, y)");
                InvalidValue::new(text, allowed)
            })
    }
}

/// Text of at most `MAX` bytes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Text<const MAX: usize>(pub(crate) String);

impl<const MAX: usize> FromStr for Text<MAX> {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        if text.len() > MAX {
            let allowed = format_args!("text of at most {MAX} bytes");
            return Err(InvalidValue::new(text, allowed));
        }
        Ok(Self(text.to_owned()))
    }
}

/// An address to listen on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(crate) struct ListenAddress(pub(crate) SocketAddr);

impl FromStr for ListenAddress {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        const ALLOWED: &str =
            "an IP address and a port, like \"0.0.0.0:4870\", \"127.0.0.1:0\" or \"[::]:4870\"";
        text.parse()
            .map(Self)
            .map_err(|_| InvalidValue::new(text, ALLOWED))
    }
}

/// A file or folder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct FilePath(pub(crate) PathBuf);

impl FromStr for FilePath {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        if text.is_empty() {
            return Err(InvalidValue::new(text, "a path"));
        }
        // A shell or a file with other line ends has left these, and they would name a new folder.
        let quotes = ['"', '“', '”', '„', '‘'];
        let is_quoted =
            text.starts_with(quotes) || text.starts_with('\'') || text.ends_with(quotes);
        if typed::displayable(text) != text || is_quoted {
            let allowed =
                "a path without quotes, surrounding spaces, line breaks or invisible characters";
            return Err(InvalidValue::new(text, allowed));
        }
        let in_home = Path::new(text).strip_prefix("~").ok();
        match in_home.map(|rest| env::home_dir().map(|home| home.join(rest))) {
            Some(None) => Err(InvalidValue::new(
                text,
                "a full path, as there is no home folder",
            )),
            path => Ok(Self(path.flatten().unwrap_or_else(|| text.into()))),
        }
    }
}

/// The levels and modules that are logged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct LogFilter(pub(crate) String);

impl FromStr for LogFilter {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        const ALLOWED: &str = "error, warn, info, debug, trace, off, or a list like \
            \"info,synced_server_core=debug\"";
        // `EnvFilter` would take a misspelled level for a module name.
        let is_level = |word: &str| word.trim().parse::<LevelFilter>().is_ok();
        let is_clear = text
            .split(',')
            .all(|part| part.contains('=') || is_level(part));
        match EnvFilter::try_new(text) {
            Ok(_) if !text.is_empty() && is_clear => Ok(Self(text.to_owned())),
            _ => Err(InvalidValue::new(text, ALLOWED)),
        }
    }
}

/// The format of the log's lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "lowercase")]
pub(crate) enum LogFormat {
    Text,
    Json,
}

/// A [`Durability`] as the configuration file spells it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct DurabilitySetting(pub(crate) Durability);

impl FromStr for DurabilitySetting {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        match text {
            "quorum-memory" => Ok(Self(Durability::Memory)),
            "quorum-disk" => Ok(Self(Durability::Disk)),
            other => Err(InvalidValue::new(other, "quorum-memory or quorum-disk")),
        }
    }
}

impl fmt::Display for DurabilitySetting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.0 {
            Durability::Memory => "quorum-memory",
            Durability::Disk => "quorum-disk",
        })
    }
}

/// A file with public keys, or the URL of a JSON Web Key Set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub(crate) enum KeyLocation {
    File(PathBuf),
    Address(String),
}

deserialize_from_text!([] KeyLocation);

impl FromStr for KeyLocation {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        if text.starts_with("https://") {
            Ok(Self::Address(text.to_owned()))
        } else if text.is_empty() || text.contains("://") {
            Err(InvalidValue::new(
                text,
                "a file, or a URL that starts with https://",
            ))
        } else {
            text.parse().map(|FilePath(path)| Self::File(path))
        }
    }
}

impl fmt::Display for KeyLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => path.display().fmt(f),
            Self::Address(address) => f.write_str(address),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_may_begin_at_home_but_has_no_quotes_or_line_break() {
        let home = env::home_dir().unwrap();
        assert_eq!("~/worlds".parse(), Ok(FilePath(home.join("worlds"))));
        assert_eq!("~worlds".parse(), Ok(FilePath("~worlds".into())));
        for text in ["worlds\r", "\"worlds\""] {
            assert!(error_of::<FilePath>(text).contains("without quotes"));
        }
    }

    fn error_of<T: FromStr<Err = InvalidValue> + fmt::Debug>(text: &str) -> String {
        text.parse::<T>().unwrap_err().to_string()
    }

    #[test]
    fn a_number_outside_its_bounds_is_refused() {
        type Number = BoundedInt<2, 9>;
        assert_eq!("2".parse(), Ok(BoundedInt::<2, 9>(2)));
        assert_eq!("9".parse(), Ok(BoundedInt::<2, 9>(9)));
        for wrong in ["1", "10", "-3"] {
            let expected = format!("must be between 2 and 9, got {wrong}");
            assert_eq!(error_of::<Number>(wrong), expected);
        }
        for wrong in ["x", "", "2.5", "99999999999999999999"] {
            let expected = format!("must be a whole number between 2 and 9, got {wrong:?}");
            assert_eq!(error_of::<Number>(wrong), expected);
        }
    }

    #[test]
    fn a_duration_needs_units_and_must_be_within_bounds() {
        for (text, seconds) in [
            ("90s", 90),
            ("30m", 1_800),
            ("1h30m", 5_400),
            ("1h0m5s", 3_605),
            ("24h", 86_400),
            (" 1 hour, 30 minutes\r", 5_400),
            ("1.5m", 90),
        ] {
            assert_eq!(
                text.parse(),
                Ok(HumanDuration::<1>(Duration::from_secs(seconds)))
            );
        }
        for wrong in [
            "",
            "0s",
            "30",
            "m",
            "-1m",
            "1m1h",
            "1m1m",
            "500ms",
            "1h ago",
            "24h1s",
            "99999999999999999999h",
        ] {
            assert!(error_of::<HumanDuration>(wrong).contains("like 90s, 30m or 1h30m"));
        }
        assert!(error_of::<HumanDuration<30, 1>>("6m").contains("from 1d to 30d"));
        assert!("24h".parse::<HumanDuration<30, 1>>().is_ok());
        for (text, days) in [
            ("2w", 14..=14),
            ("6mo", 181..=184),
            ("6 months", 181..=184),
            ("10y", 3_651..=3_653),
        ] {
            let span = text.parse::<HumanDuration<TEN_YEARS, 1>>().unwrap().0;
            assert!(days.contains(&(span.as_secs() / 86_400)), "{text}");
        }
        let days = "2d12h".parse::<HumanDuration<3>>();
        assert_eq!(days.map(|span| span.0.as_secs()), Ok(216_000));
    }

    #[test]
    fn an_invalid_value_reports_the_allowed_values() {
        assert!(error_of::<ListenAddress>("localhost").contains("an IP address and a port"));
        assert!(error_of::<LogFilter>("a=b=c").contains("info"));
        assert!(error_of::<LogFilter>("").contains("info"));
        assert!(error_of::<Text<3>>("four").contains("at most 3 bytes"));
        assert!(error_of::<FilePath>("").contains("a path"));
        assert!(error_of::<DurabilitySetting>("disk").contains("quorum-memory or quorum-disk"));
    }
}
