//! Computes the figures of the duel.

use serde::Deserialize;

use super::points::percent;
use crate::report::samples::{Sample, distinct};

pub(super) const MISJUDGED: &str = "strikes misjudged";
pub(super) const DISPUTED: &str = "strikes disputed";
pub(super) const BIAS: &str = "host's bias";

/// One strike on one screen, as `duel.gd` reports it.
#[derive(Debug, Deserialize)]
pub(super) struct ShownStrike {
    system: String,
    is_attacker: bool,
    outcome: String,
    expected: String,
}

/// Returns the figures of each system. Both players list the same strikes in the same order.
pub(super) fn figures(host: &[ShownStrike], guest: &[ShownStrike]) -> Vec<Sample> {
    let of_system = |system: &str| {
        let pairs = host
            .iter()
            .zip(guest)
            .filter(|(strike, _)| strike.system == system);
        let [by_host, by_guest] = [host, guest].map(|strikes| {
            percent(
                strikes
                    .iter()
                    .filter(|strike| strike.system == system && strike.is_attacker)
                    .map(|strike| strike.outcome != strike.expected),
            )
        });
        Sample::list(
            system,
            &[
                (MISJUDGED, "%", by_host.midpoint(by_guest)),
                (
                    DISPUTED,
                    "%",
                    percent(pairs.map(|(one, other)| one.outcome != other.outcome)),
                ),
                (BIAS, "%", (by_host - by_guest).abs()),
            ],
        )
    };
    distinct(host.iter().map(|strike| strike.system.as_str()))
        .into_iter()
        .flat_map(of_system)
        .collect()
}
