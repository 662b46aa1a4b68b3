//! Beside renet, without an engine.

use synced_tests::Outcome;

use super::section::{Chapter, Section};
use crate::{
    headless::Library,
    motion::MovingObjects,
    report::{
        bench::Bench,
        samples::{Sample, ratios, table},
    },
};

pub(super) const SECTION: Section = Section {
    name: "headless",
    measure,
    chapter,
};

const WORKS: [MovingObjects; 2] = [MovingObjects::new(100, 4), MovingObjects::new(20, 100)];

const SMALLEST: [MovingObjects; 1] = [MovingObjects::new(5, 3)];

const ABOUT: &str = "\
The same poses by libraries without an engine: a mover sends that of each object sixty times a second, a server relays all of them to each client. \
Both encrypt. Latency is from sending to arrival; there are no frames. *server CPU* is that of the server alone, in percent of one core.

The second table divides SyncedNode's figures by those of renet: in **bold** where renet is better.";

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let works = bench.by_length(&WORKS[..], &WORKS[..], &SMALLEST);
    bench.repeat(works, MovingObjects::settings, |_, work| {
        Ok([
            Library::Synced.measure(work)?,
            Library::Renet.measure(work)?,
        ]
        .concat())
    })
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    let ratios = ratios(samples, Library::Synced.name(), Library::Renet.name());
    Ok(Chapter {
        title: "Beside renet, without an engine",
        text: format!("{ABOUT}\n\n{}\n{ratios}", table(samples)),
        ..Chapter::default()
    })
}
