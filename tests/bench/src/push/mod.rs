//! Ways of sending live values under packet loss.

mod chart;
mod simulation;

use synced_harness::{Failure, Outcome};

use self::simulation::{FIGURES, LOSS_PERCENTS, STRATEGIES};
use crate::report::{
    bench::Bench,
    chart::Chart,
    samples::{RunSettings, Sample, find, table},
    section::{Chapter, Section},
};

pub(crate) const SECTION: Section = Section {
    name: "push",
    seconds: 15,
    measure,
    chapter,
};

const CHART: (&str, &str) = ("hybrid_push.svg", "Four strategies under packet loss");

const ABOUT: &str = "\
One sender and one receiver run the code of games and servers in virtual time, with a round trip \
of 60 ms. Of 200 objects, about 50 move at a time, 60 times per second. *staleness* is the time \
from a change until the receiver has that value or a newer one. SyncedNode uses *acknowledged \
deltas*.";

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let seconds = bench.by_length(60, 20, 3);
    for loss in LOSS_PERCENTS {
        for strategy in STRATEGIES {
            bench.once(&settings(loss), 1, || {
                let values = FIGURES.into_iter().zip(strategy.measure(loss, seconds));
                let value =
                    |((figure, unit), value)| Sample::new(strategy.name, figure, unit, value);
                Ok(values.map(value).collect())
            })?;
        }
    }
    Ok(())
}

fn settings(loss: u8) -> RunSettings {
    RunSettings::new([("loss_percent", loss)])
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    let results = STRATEGIES.map(|strategy| {
        LOSS_PERCENTS.map(|loss| {
            FIGURES.map(|(figure, _)| {
                find(samples, strategy.name, &settings(loss), figure)
                    .map_or(0.0, |values| values.median())
            })
        })
    });
    let svg = chart::draw(&results)
        .map_err(|error| Failure::new(format!("cannot render {}: {error}", CHART.0)))?;
    Ok(Chapter {
        title: "Hybrid push",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        charts: vec![Chart::of_svg(CHART, &svg)],
        ..Chapter::default()
    })
}
