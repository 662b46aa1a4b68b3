//! The comparison with renet, without an engine.

use synced_harness::Outcome;

use super::Library;
use crate::{
    moving_objects::MovingObjects,
    report::{
        bench::Bench,
        samples::{Sample, ratios, table},
        section::{Chapter, Section},
    },
};

pub(crate) const SECTION: Section = Section {
    name: "headless",
    seconds: 45,
    measure,
    chapter,
};

const WORKS: [MovingObjects; 2] = [MovingObjects::new(100, 4), MovingObjects::new(20, 100)];

const SMALLEST: [MovingObjects; 1] = [MovingObjects::new(5, 3)];

const ABOUT: &str = "\
This section replicates the same poses without an engine. One client sends each object's pose 60 \
times per second, and a server relays the poses to every other client. Both libraries encrypt \
their traffic. Latency is measured from sending to arrival, without frames. *server CPU* covers \
only the server, in percent of one core.

The second table shows the ratio of SyncedNode's figures to renet's. Ratios in **bold** favor \
renet.";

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
        title: "Compared with renet, without an engine",
        text: format!("{ABOUT}\n\n{}\n{ratios}", table(samples)),
        ..Chapter::default()
    })
}
