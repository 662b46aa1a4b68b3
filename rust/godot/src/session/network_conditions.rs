//! This game's emulated network conditions, set by a script or by the project settings.

use godot::{
    classes::{Os, ProjectSettings},
    prelude::*,
};
use synced_protocol::time::Micros;
use synced_transport::{NetworkConditioner, NetworkConditions, clock};

use super::options::Options;
use crate::engine::project_settings::add_number;

/// The prefix of the project settings.
const SECTION: &str = "synced_node/network_conditions/";
/// The longest outage, and the longest interval between outages, in milliseconds.
pub(crate) const OUTAGE_MSEC_MAX: f64 = 3_600_000.0;

/// The name, default and maximum of each condition, as an option and as a project setting.
const CONDITIONS: [(&str, f64, f64); 7] = [
    ("round_trip_msec", 0.0, 2_000.0),
    ("jitter_msec", 0.0, 1_000.0),
    ("stall_msec", 0.0, 300.0),
    ("loss_percent", 0.0, 100.0),
    ("bandwidth_kbps", 0.0, 1_000_000.0),
    ("outage_msec", 0.0, OUTAGE_MSEC_MAX),
    ("outage_interval_msec", 10_000.0, OUTAGE_MSEC_MAX),
];

/// Validated values, in the order and units of [`CONDITIONS`].
#[derive(Debug, Clone, Copy, PartialEq)]
struct Values([f64; CONDITIONS.len()]);

/// The network conditioner for this game's server connections. It persists across sessions.
#[derive(Debug)]
pub(crate) struct EmulatedNetwork {
    conditioner: NetworkConditioner,
    /// The values set by a script, which override the project settings.
    scripted: Option<Values>,
}

impl Default for EmulatedNetwork {
    fn default() -> Self {
        Self {
            conditioner: NetworkConditioner::new(clock::unix_now().0),
            scripted: None,
        }
    }
}

impl EmulatedNetwork {
    /// Applies a script's conditions.
    ///
    /// # Errors
    /// Returns a message if an option is unknown or out of range. The conditions are then
    /// unchanged.
    pub(crate) fn set(&mut self, given: &VarDictionary) -> Result<(), String> {
        let values = Values::parse(given)?;
        self.conditioner.set(values.conditions());
        self.scripted = Some(values);
        Ok(())
    }

    /// The current conditions, with all keys present.
    ///
    /// # Errors
    /// Returns a message if a project setting is out of range.
    pub(crate) fn get(&self) -> Result<VarDictionary, String> {
        Ok(self.values()?.dictionary())
    }

    pub(crate) fn begin_outage(&self, msec: f64) {
        self.conditioner.begin_outage(micros(msec));
    }

    /// Returns the conditioner for a new session.
    ///
    /// # Errors
    /// Returns a message if a project setting is out of range.
    pub(crate) fn begin_session(&self) -> Result<NetworkConditioner, String> {
        let values = self.values()?;
        let conditions = values.conditions();
        if self.scripted.is_none() && !conditions.is_perfect() {
            godot_print!(
                "SyncedSession: the project settings in {SECTION} emulate a bad network in every \
                 game that does not run the server: {}",
                values.dictionary()
            );
        }
        self.conditioner.set(conditions);
        Ok(self.conditioner.clone())
    }

    fn values(&self) -> Result<Values, String> {
        Values::choose(self.scripted, Os::singleton().is_debug_build(), || {
            Values::parse(&settings())
                .map_err(|fault| format!("project settings in {SECTION}: {fault}"))
        })
    }
}

impl Values {
    /// A script's values apply in every build, the project settings only in debug builds.
    fn choose(
        scripted: Option<Self>,
        is_debug_build: bool,
        settings: impl FnOnce() -> Result<Self, String>,
    ) -> Result<Self, String> {
        match scripted {
            Some(values) => Ok(values),
            None if is_debug_build => settings(),
            None => Ok(Self(CONDITIONS.map(|(_, default, _)| default))),
        }
    }

    fn parse(given: &VarDictionary) -> Result<Self, String> {
        let options = Options::new(given, &CONDITIONS.map(|(name, ..)| name))?;
        let mut values = [0.0; CONDITIONS.len()];
        for (value, (name, default, max)) in values.iter_mut().zip(CONDITIONS) {
            *value = options.number(name, default, 0.0..=max)?;
        }
        Ok(Self(values))
    }

    fn dictionary(self) -> VarDictionary {
        let entries = CONDITIONS.iter().zip(self.0);
        entries
            .map(|((name, ..), value)| (name.to_variant(), value.to_variant()))
            .collect()
    }

    fn conditions(self) -> NetworkConditions {
        let [round_trip, jitter, stall, loss, bandwidth, outage, interval] = self.0;
        NetworkConditions {
            round_trip: micros(round_trip),
            jitter: micros(jitter),
            stall: micros(stall),
            loss: loss / 100.0,
            loss_burst_packets: 0,
            bits_per_second: (bandwidth * 1e3).ceil() as u64,
            outage: micros(outage),
            outage_interval: micros(interval),
        }
    }
}

/// Adds the conditions to the project settings.
pub(crate) fn add_settings() {
    for (name, default, max) in CONDITIONS {
        let setting = format!("{SECTION}{name}");
        add_number(&setting, &default.to_variant(), &format!("0,{max},0.1"));
        ProjectSettings::singleton().set_as_basic(&setting, true);
    }
}

/// Reads the project settings as options, applying feature tag overrides.
fn settings() -> VarDictionary {
    let settings = ProjectSettings::singleton();
    let entries = CONDITIONS.iter().map(|(name, ..)| {
        let value = settings.get_setting_with_override(&format!("{SECTION}{name}"));
        (name.to_variant(), value)
    });
    entries.collect()
}

fn micros(msec: f64) -> Micros {
    Micros((msec * 1e3) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    const BAD: Values = Values([80.0, 5.0, 40.0, 2.0, 500.0, 1_000.0, 9_000.0]);

    #[test]
    fn release_builds_ignore_project_settings_but_not_scripts() {
        let settings = || Ok(BAD);
        assert_eq!(Values::choose(None, true, settings), Ok(BAD));
        let released = Values::choose(None, false, settings).unwrap();
        assert!(released.conditions().is_perfect());
        assert_eq!(Values::choose(Some(BAD), false, settings), Ok(BAD));
        assert_eq!(Values::choose(Some(released), true, settings), Ok(released));
    }

    #[test]
    fn values_are_converted_from_the_units_in_their_names() {
        let expected = NetworkConditions {
            round_trip: Micros(80_000),
            jitter: Micros(5_000),
            stall: Micros(40_000),
            loss: 0.02,
            loss_burst_packets: 0,
            bits_per_second: 500_000,
            outage: Micros::from_secs(1),
            outage_interval: Micros::from_secs(9),
        };
        assert_eq!(BAD.conditions(), expected);
    }
}
