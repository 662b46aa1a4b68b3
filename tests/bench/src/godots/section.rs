//! Two real Godot clients in a crowd of 100 players.

use std::time::Duration;

use synced_harness::Outcome;

use super::CrowdPlan;
use crate::report::{
    bench::Bench,
    samples::{RunSettings, Sample, table},
    section::{Chapter, Section},
};

pub(crate) const SECTION: Section = Section {
    name: "godots",
    seconds: 40,
    measure,
    chapter,
};

const ABOUT: &str = "\
This is the same load test with 100 players, two of which are headless Godot instances running at \
90 fps. An operation counts as received when a script sees it in the scene tree. The playout delay \
of live values is zero. Rows marked *of the crowd* measure writes from the clients without an \
engine, and rows marked *of the other Godot* measure writes from the other Godot instance.";

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let span = Duration::from_secs(bench.by_length(4, 3, 1));
    let headless = bench.by_length(98, 98, 3);
    let settings = |headless: usize| RunSettings::new([("players", headless + 2), ("godots", 2)]);
    bench.repeat(&[headless], settings, |_, headless| {
        let figures = super::measure(&CrowdPlan {
            headless,
            ..CrowdPlan::new(span)
        })?;
        let values = [
            ("confirmed of the crowd", &figures.godot.confirmed),
            (
                "confirmed of the other Godot",
                &figures.godot.confirmed_of_godots,
            ),
            ("live of the crowd", &figures.godot.live),
            ("live of the other Godot", &figures.godot.live_of_godots),
            (
                "confirmed without an engine",
                &figures.headless.confirmed.whole,
            ),
            ("live without an engine", &figures.headless.live),
        ];
        Ok(values
            .into_iter()
            .flat_map(|(subject, times)| Sample::of_histogram(subject, times))
            .collect())
    })
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    Ok(Chapter {
        title: "Load test with Godot clients",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        ..Chapter::default()
    })
}
