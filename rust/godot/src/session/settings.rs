//! Validates the properties and project settings that configure the streams of a session.

use std::ops::RangeInclusive;

use synced_client::{
    config::{LiveConfig, PlayoutConfig},
    limits::{BATCH_INTERVAL_MAX, BATCH_INTERVAL_MIN, REDUNDANCY_MAX, STANDBY_CONNECTIONS_MAX},
    playout::PREDICTION_MAX,
};
use synced_protocol::{
    input::Precision,
    push::{MAX_ALIASES, PushConfig},
    time::Micros,
};

use super::tuning::SECTION;

/// The upper limit of `playout_delay_min_msec` and `playout_delay_max_msec`. Every playout buffer
/// holds this much history.
const PLAYOUT_DELAY_MAX: Micros = Micros::from_millis(500);
/// The playout delay of a player whose stream has not been measured yet.
const PLAYOUT_DELAY_INITIAL: Micros = Micros::from_millis(50);

/// The values of `live_precision`, which the classes export as constants.
pub(crate) const PRECISION_UNROUNDED: i64 = -1;
pub(crate) const PRECISION_EXACT: i64 = 0;
pub(crate) const PRECISION_FINE: i64 = 1;
pub(crate) const PRECISION_COARSE: i64 = 2;

/// The unvalidated properties, as set by the game.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StreamProperties {
    pub playout_delay_min_msec: f64,
    pub playout_delay_max_msec: f64,
    pub max_prediction_msec: f64,
    pub batch_interval_msec: f64,
    pub local_delta_max_count: i64,
    pub local_delta_max_age_msec: f64,
    pub global_data_update_interval_msec: f64,
    pub tracker_redundancy: i64,
    pub live_precision: i64,
}

/// The validated settings of a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct StreamSettings {
    pub live: LiveConfig,
    pub playout: PlayoutConfig,
    pub prediction_max: Micros,
}

impl StreamProperties {
    /// # Errors
    /// Returns a message that names the invalid property and its range.
    pub(crate) fn check(&self) -> Result<StreamSettings, String> {
        Ok(StreamSettings {
            live: self.live()?,
            playout: self.playout()?,
            prediction_max: msec(
                "max_prediction_msec",
                self.max_prediction_msec,
                Micros::ZERO..=PREDICTION_MAX,
            )?,
        })
    }

    fn live(&self) -> Result<LiveConfig, String> {
        let interval = msec(
            &format!("{SECTION}batch_interval_msec"),
            self.batch_interval_msec,
            BATCH_INTERVAL_MIN..=BATCH_INTERVAL_MAX,
        )?;
        let redundancy = u8::try_from(self.tracker_redundancy)
            .ok()
            .filter(|redundancy| *redundancy <= REDUNDANCY_MAX)
            .ok_or_else(|| {
                let given = self.tracker_redundancy;
                format!("{SECTION}tracker_redundancy is {given}: choose 0 to {REDUNDANCY_MAX}")
            })?;
        let default = LiveConfig::default();
        Ok(LiveConfig {
            send_interval: interval,
            push: self.push()?,
            redundancy_min: redundancy,
            redundancy_max: default.redundancy_max.max(redundancy),
            precision: self.live_precision()?,
            ..default
        })
    }

    fn push(&self) -> Result<PushConfig, String> {
        let given = self.local_delta_max_count;
        let count = usize::try_from(given)
            .ok()
            .filter(|count| (1..=MAX_ALIASES).contains(count));
        let ages = Micros::ZERO..=PushConfig::AGE_MAX;
        let intervals = PushConfig::INTERVAL_MIN..=Micros::from_secs(3_600);
        Ok(PushConfig {
            local_delta_max_count: count.ok_or_else(|| {
                format!("{SECTION}local_delta_max_count is {given}: choose 1 to {MAX_ALIASES}")
            })?,
            local_delta_max_age: msec(
                &format!("{SECTION}local_delta_max_age_msec"),
                self.local_delta_max_age_msec,
                ages,
            )?,
            global_data_update_interval: msec(
                &format!("{SECTION}global_data_update_interval_msec"),
                self.global_data_update_interval_msec,
                intervals,
            )?,
        })
    }

    /// `None` for unrounded values.
    fn live_precision(&self) -> Result<Option<Precision>, String> {
        match self.live_precision {
            PRECISION_UNROUNDED => Ok(None),
            PRECISION_EXACT => Ok(Some(Precision::Exact)),
            PRECISION_FINE => Ok(Some(Precision::Fine)),
            PRECISION_COARSE => Ok(Some(Precision::Coarse)),
            given => Err(format!(
                "live_precision is {given}: choose PRECISION_UNROUNDED, PRECISION_EXACT, \
                 PRECISION_FINE or PRECISION_COARSE"
            )),
        }
    }

    fn playout(&self) -> Result<PlayoutConfig, String> {
        let (least, most) = (self.playout_delay_min_msec, self.playout_delay_max_msec);
        let allowed = Micros::ZERO..=PLAYOUT_DELAY_MAX;
        let delay_min = msec("playout_delay_min_msec", least, allowed.clone())?;
        let delay_max = msec("playout_delay_max_msec", most, allowed)?;
        if delay_min > delay_max {
            return Err(format!(
                "playout_delay_min_msec ({least}) is greater than playout_delay_max_msec \
                 ({most}): lower the minimum or raise the maximum"
            ));
        }
        Ok(PlayoutConfig {
            delay_min,
            delay_max,
        })
    }
}

/// The playout delay of a player whose stream has not been measured yet.
pub(crate) fn initial_delay(playout: PlayoutConfig) -> Micros {
    PLAYOUT_DELAY_INITIAL.clamp(playout.delay_min, playout.delay_max)
}

/// Validates the `standby_connections` property.
///
/// # Errors
/// Returns a message with the allowed range if the value is outside it.
pub(crate) fn standby_connections(given: i64) -> Result<usize, String> {
    let wanted = usize::try_from(given).ok();
    wanted
        .filter(|wanted| *wanted <= STANDBY_CONNECTIONS_MAX)
        .ok_or_else(|| {
            format!(
                "{SECTION}standby_connections is {given}: choose 0 to {STANDBY_CONNECTIONS_MAX}"
            )
        })
}

fn msec(name: &str, given: f64, allowed: RangeInclusive<Micros>) -> Result<Micros, String> {
    let [least, most] = [allowed.start(), allowed.end()].map(|time| time.as_secs_f64() * 1e3);
    if (least..=most).contains(&given) {
        Ok(Micros((given * 1e3) as u64))
    } else {
        Err(format!(
            "{name} is {given}: choose {least} to {most} milliseconds"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GIVEN: StreamProperties = StreamProperties {
        playout_delay_min_msec: 10.0,
        playout_delay_max_msec: 200.0,
        max_prediction_msec: 30.0,
        batch_interval_msec: 4.0,
        local_delta_max_count: 256,
        local_delta_max_age_msec: 4.0,
        global_data_update_interval_msec: 1_000.0,
        tracker_redundancy: 2,
        live_precision: 1,
    };

    #[test]
    fn default_settings_match_the_client_defaults() {
        let streams = GIVEN.check().unwrap();
        assert_eq!(streams.live, LiveConfig::default());
        assert_eq!(streams.playout, PlayoutConfig::default());
        assert_eq!(initial_delay(streams.playout), PLAYOUT_DELAY_INITIAL);
    }

    #[test]
    fn settings_at_their_limits_are_accepted() {
        for (interval, redundancy, least, most) in [(1.0, 0, 0.0, 0.0), (50.0, 8, 500.0, 500.0)] {
            let given = StreamProperties {
                playout_delay_min_msec: least,
                playout_delay_max_msec: most,
                batch_interval_msec: interval,
                tracker_redundancy: redundancy,
                ..GIVEN
            };
            let streams = given.check().unwrap();
            assert_eq!(streams.live, streams.live.within_limits());
            assert_eq!(initial_delay(streams.playout), Micros((least * 1e3) as u64));
        }
    }

    #[test]
    fn every_precision_including_unrounded_is_accepted() {
        let precision = |live_precision| {
            let given = StreamProperties {
                live_precision,
                ..GIVEN
            };
            given.check().unwrap().live.precision
        };
        let chosen = [-1, 0, 1, 2].map(precision);
        let [exact, fine, coarse] = [Precision::Exact, Precision::Fine, Precision::Coarse];
        assert_eq!(chosen, [None, Some(exact), Some(fine), Some(coarse)]);
    }

    #[test]
    fn standby_connections_are_limited_to_the_client_maximum() {
        assert_eq!(standby_connections(0), Ok(0));
        assert_eq!(standby_connections(4), Ok(STANDBY_CONNECTIONS_MAX));
        for given in [-1, 5, i64::MAX] {
            let fault = format!("synced_node/tuning/standby_connections is {given}: choose 0 to 4");
            assert_eq!(standby_connections(given), Err(fault));
        }
    }

    #[test]
    fn errors_name_the_property_and_its_range() {
        let fault = |change: fn(&mut StreamProperties)| {
            let mut given = GIVEN;
            change(&mut given);
            given.check().unwrap_err()
        };
        let messages = [
            fault(|given| given.batch_interval_msec = 0.99),
            fault(|given| given.batch_interval_msec = 50.01),
            fault(|given| given.local_delta_max_count = 0),
            fault(|given| given.local_delta_max_age_msec = 101.0),
            fault(|given| given.global_data_update_interval_msec = 1.0),
            fault(|given| given.tracker_redundancy = -1),
            fault(|given| given.tracker_redundancy = 9),
            fault(|given| given.live_precision = 3),
            fault(|given| given.max_prediction_msec = 30.5),
            fault(|given| given.playout_delay_min_msec = -1.0),
            fault(|given| given.playout_delay_max_msec = 500.5),
            fault(|given| given.playout_delay_max_msec = f64::NAN),
            fault(|given| given.playout_delay_min_msec = 201.0),
        ];
        assert_eq!(
            messages,
            [
                "synced_node/tuning/batch_interval_msec is 0.99: choose 1 to 50 milliseconds",
                "synced_node/tuning/batch_interval_msec is 50.01: choose 1 to 50 milliseconds",
                "synced_node/tuning/local_delta_max_count is 0: choose 1 to 16384",
                "synced_node/tuning/local_delta_max_age_msec is 101: choose 0 to 100 milliseconds",
                "synced_node/tuning/global_data_update_interval_msec is 1: choose 100 to 3600000 \
                 milliseconds",
                "synced_node/tuning/tracker_redundancy is -1: choose 0 to 8",
                "synced_node/tuning/tracker_redundancy is 9: choose 0 to 8",
                "live_precision is 3: choose PRECISION_UNROUNDED, PRECISION_EXACT, \
                 PRECISION_FINE or PRECISION_COARSE",
                "max_prediction_msec is 30.5: choose 0 to 30 milliseconds",
                "playout_delay_min_msec is -1: choose 0 to 500 milliseconds",
                "playout_delay_max_msec is 500.5: choose 0 to 500 milliseconds",
                "playout_delay_max_msec is NaN: choose 0 to 500 milliseconds",
                "playout_delay_min_msec (201) is greater than playout_delay_max_msec (200): \
                 lower the minimum or raise the maximum",
            ]
        );
    }
}
