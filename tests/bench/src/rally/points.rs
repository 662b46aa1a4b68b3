//! Computes the figures from what the two screens have shown.

use serde::Deserialize;

use crate::report::samples::{Sample, distinct};

pub(super) const RETURNS_LOST: &str = "returns lost";
pub(super) const CATCHES_LOST: &str = "catches lost";
pub(super) const SCORED: &str = "scored differently";
pub(super) const CONFIRMED: &str = "confirmed wrongly";
pub(super) const JUMP: &str = "largest jump";
pub(super) const PAST_HAND: &str = "past the hand";
const OFFLINE: &str = "offline";
const CATCH: &str = "CATCH";

/// One point on one screen, as `court.gd` reports it.
#[derive(Debug, Default, Deserialize)]
pub(super) struct ShownPoint {
    system: String,
    game: String,
    /// The returns or catches of both players if nobody misses.
    possible: u32,
    /// Those that have counted at this player's side.
    counted: u32,
    /// The flights before the first fault, on the screen and by the confirmed signals.
    good_flights: u32,
    confirmed_flights: Option<u32>,
    jump_m: f64,
    past_hand_m: f64,
}

type Screens<'a> = [&'a ShownPoint; 2];

/// Returns the figures of each system. Both players list the same points in the same order.
pub(super) fn figures(first: &[ShownPoint], second: &[ShownPoint]) -> Vec<Sample> {
    let games = |system: &str| -> (Vec<Screens<'_>>, Vec<Screens<'_>>) {
        let all = first.iter().zip(second).map(Screens::from);
        all.filter(|[point, _]| point.system == system)
            .partition(|[point, _]| point.game != CATCH)
    };
    let (offline_tennis, offline_catch) = games(OFFLINE);
    let of_system = |system: &str| {
        let (tennis, catch) = games(system);
        let lost = |points: &[Screens<'_>], offline: &[Screens<'_>]| {
            let possible = points
                .iter()
                .map(|[point, _]| f64::from(point.possible))
                .sum();
            let due = if system == OFFLINE {
                possible
            } else {
                counted(offline)
            };
            100.0 * (due - counted(points)) / due
        };
        let disputes = tennis.iter().map(|[a, b]| a.good_flights != b.good_flights);
        let jumps = tennis
            .iter()
            .chain(&catch)
            .flatten()
            .map(|point| point.jump_m);
        let past_hand = catch.iter().flatten().map(|point| point.past_hand_m);
        Sample::list(
            system,
            &[
                ("returns", "", counted(&tennis)),
                (RETURNS_LOST, "%", lost(&tennis, &offline_tennis)),
                ("catches", "", counted(&catch)),
                (CATCHES_LOST, "%", lost(&catch, &offline_catch)),
                (SCORED, "%", percent(disputes)),
                (JUMP, "mm", jumps.fold(0.0, f64::max) * 1e3),
                (PAST_HAND, "mm", past_hand.fold(0.0, f64::max) * 1e3),
                (
                    CONFIRMED,
                    "%",
                    percent(tennis.iter().filter_map(is_confirmed_wrongly)),
                ),
            ],
        )
    };
    let systems = distinct(first.iter().map(|point| point.system.as_str()));
    systems.into_iter().flat_map(of_system).collect()
}

fn counted(points: &[Screens<'_>]) -> f64 {
    points
        .iter()
        .flatten()
        .map(|point| f64::from(point.counted))
        .sum()
}

fn is_confirmed_wrongly([a, b]: &Screens<'_>) -> Option<bool> {
    let confirmed = a.confirmed_flights?;
    Some(
        confirmed != b.confirmed_flights? || ![a.good_flights, b.good_flights].contains(&confirmed),
    )
}

/// The share of true values, which is not a number if there are no values.
pub(super) fn percent(values: impl Iterator<Item = bool> + Clone) -> f64 {
    100.0 * values.clone().filter(|holds| *holds).count() as f64 / values.count() as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn returns_are_compared_with_offline_and_scores_between_the_screens() {
        let screen = |points: [(&str, u32, u32); 4]| {
            points.map(|(system, counted, good_flights)| ShownPoint {
                system: system.to_owned(),
                possible: 4,
                counted,
                good_flights,
                confirmed_flights: Some(5),
                ..ShownPoint::default()
            })
        };
        let samples = figures(
            &screen([
                (OFFLINE, 2, 5),
                (OFFLINE, 1, 3),
                ("net", 1, 3),
                ("net", 1, 2),
            ]),
            &screen([
                (OFFLINE, 2, 5),
                (OFFLINE, 1, 3),
                ("net", 1, 3),
                ("net", 0, 1),
            ]),
        );
        let values = |figure: &str| -> Vec<f64> {
            let found = samples.iter().filter(|sample| sample.figure == figure);
            found.map(|sample| sample.value).collect()
        };
        assert_eq!(values(RETURNS_LOST), [25.0, 50.0]);
        assert_eq!(values(SCORED), [0.0, 50.0]);
        assert_eq!(values(CONFIRMED), [50.0, 100.0]);
    }
}
