//! Memory use during 30 minutes of play on five servers.

use std::time::Duration;

use synced_tests::{Outcome, meter::Watch};

use super::{
    bench_output::BenchOutput,
    section::{Chapter, Section},
};
use crate::report::{
    bench::Bench,
    chart::Chart,
    samples::{MeasuredValue, RunSettings, Sample, find, table},
    target::FigureTarget,
};

pub(super) const SECTION: Section = Section {
    name: "soak",
    measure,
    chapter,
};

const PLAYERS: u32 = 20;
/// High enough that the servers' bounded buffers fill up in the first half.
const CONFIRMED_HZ: u32 = 6;
/// The time allowed in addition to the measurement itself.
const MARGIN: Duration = Duration::from_secs(120);
/// The number of points in the chart.
const POINTS: u32 = 10;
const GROWTH: &str = "growth in the second half";
/// The growth allowed per process in the second half, for memory that the allocator retains.
const GROWTH_MB_MAX: f64 = 4.0;

const ABOUT: &str = "\
Twenty players use five servers for half an hour. Each player writes six confirmed operations of 1 \
KB and one live operation per second. All players receive every operation, and check for loss and \
reordering. Memory is the resident set size. Servers retain the log, recent frames and a cache up \
to their limits, which they reach in the first half of the run. *growth in the second half* is \
based on a least-squares fit. This section runs only with `--soak`.";

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let seconds = bench.by_length(1_800, 1_800, 4);
    let arguments = [
        ("soak", String::new()),
        ("seconds", seconds.to_string()),
        ("players", PLAYERS.to_string()),
        ("confirmed-hz", CONFIRMED_HZ.to_string()),
    ];
    let watch = Watch::begin();
    let output = BenchOutput::of(&arguments, Duration::from_secs(seconds.into()) + MARGIN)?;
    let surroundings = watch.end();
    if let Some(why) = output.broken() {
        bench.remark(format!("The soak test failed: {why}."));
    }
    let mut values = output.latencies();
    for process in output.processes() {
        let name = &process.name;
        if let Some(trend) = &process.trend {
            values.push(MeasuredValue::new(
                name,
                GROWTH,
                "MB",
                trend.growth_bytes / 1e6,
            ));
        }
        for point in 1..=POINTS {
            let second = f64::from(seconds * point) / f64::from(POINTS);
            if let Some((_, bytes)) = process.samples.iter().rfind(|(at_s, _)| *at_s <= second) {
                let memory = MeasuredValue::new(name, "memory", "MB", bytes / 1e6);
                bench.add(
                    &RunSettings::new([("minute", second / 60.0)]),
                    1,
                    vec![memory],
                    surroundings,
                );
            }
        }
    }
    bench.add(&settings(), 1, values, surroundings);
    Ok(())
}

fn settings() -> RunSettings {
    RunSettings::new([("players", PLAYERS)])
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    let (by_time, whole): (Vec<_>, Vec<_>) = samples
        .iter()
        .cloned()
        .partition(|sample| sample.figure == "memory");
    let chart = Chart::new(
        (
            "memory-over-time.svg",
            "Memory of each process over half an hour",
        ),
        ("minute", "MB"),
        &by_time,
    )?;
    let growths = whole.iter().filter(|sample| sample.figure == GROWTH);
    let most = growths.max_by(|one, other| one.value.total_cmp(&other.value));
    let target = most.map(|most| FigureTarget {
        what: format!("{PLAYERS} players for half an hour: memory of the process that grows most, {}, {GROWTH}", most.subject),
        measured: find(&whole, &most.subject, &settings(), GROWTH),
        unit: "MB",
        at_most: GROWTH_MB_MAX,
    });
    Ok(Chapter {
        title: "Soak test",
        text: format!("{ABOUT}\n\n{}", table(&whole)),
        charts: chart.into_iter().collect(),
        targets: target.into_iter().collect(),
    })
}
