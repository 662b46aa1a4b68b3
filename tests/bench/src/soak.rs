//! The results of a run of `scripts/soak`, which takes too long to be part of the benchmark.

use synced_harness::{Failure, Outcome, quotes::read};

use crate::report::{
    bench::Bench,
    chart::Chart,
    samples::{RunSettings, Sample, distinct},
    section::{Chapter, Section},
};

pub(crate) const SECTION: Section = Section {
    name: "soak",
    seconds: 0,
    measure,
    chapter,
};

/// The most points of a line in the chart.
const POINTS_MAX: usize = 120;

const ABOUT: &str = "\
`scripts/soak` ran separately from the other measurements. The chart shows the resident memory of \
each process. A server's line drops when it is killed and restarted.";

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let folder = bench
        .soak()
        .ok_or_else(|| Failure::new("pass --soak FOLDER"))?;
    let (csv, verdict) = (
        read(folder.join("samples.csv"))?,
        read(folder.join("verdict.md"))?,
    );
    let memory = csv.lines().filter_map(|line| {
        let [second, subject, "memory", value] = line.split(',').collect::<Vec<_>>()[..] else {
            return None;
        };
        Some((subject, second.parse::<f64>().ok()?, value.parse().ok()?))
    });
    let memory: Vec<_> = memory.collect();
    if memory.is_empty() {
        return Err(Failure::new(
            "the soak test's samples.csv has no memory figures",
        ));
    }
    for subject in distinct(memory.iter().map(|reading| reading.0)) {
        let points: Vec<_> = memory
            .iter()
            .filter(|reading| reading.0 == subject)
            .collect();
        for (_, second, value) in points.iter().step_by(points.len().div_ceil(POINTS_MAX)) {
            let values = vec![Sample::new(subject, "memory", "MB", *value)];
            bench.import(&RunSettings::new([("second", second)]), values);
        }
    }
    let demoted = verdict.lines().map(|line| match line.strip_prefix('#') {
        Some(heading) => format!("###{}", heading.trim_start_matches('#')),
        None => line.to_owned(),
    });
    bench.remark(demoted.collect::<Vec<_>>().join("\n"));
    Ok(())
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    let line = |subject: &String| {
        let own = samples.iter().filter(|sample| sample.subject == *subject);
        let points =
            own.filter_map(|sample| Some((sample.settings.number("second")? / 60.0, sample.value)));
        (subject.clone(), points.collect())
    };
    let subjects = distinct(samples.iter().map(|sample| &sample.subject));
    let chart = (!samples.is_empty()).then(|| {
        Chart::linear(
            ("memory-over-time.svg", "Memory of each process"),
            ("minutes", "MB"),
            subjects.into_iter().map(line).collect(),
        )
    });
    Ok(Chapter {
        title: "Soak test",
        text: ABOUT.to_owned(),
        charts: chart.into_iter().collect::<Outcome<_>>()?,
        ..Chapter::default()
    })
}
